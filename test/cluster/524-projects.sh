# shellcheck shell=bash disable=SC2016,SC2154,SC2164
# Several projects, laptops and keys in one account (src/model/project/project.h).
. test/cluster/lib/people.sh

commit() { git add -A && git -c user.name=test -c user.email=test@example.test commit -qm change; }
uploads() { inside "$1_web" 'cd /data && grep -r . *' | sort | xargs; }

site_begin() { # NAME NODE
	project_begin "$1" <<-END
		services:
		  web:
		    <<: *idle
		    image: $1
		    build: image
		    command: httpd -f -h /static
		    environment: [PASSWORD]
		    volumes: [./static:/static:ro, ./data:/data]
		    deploy: {placement: {constraints: [node.hostname == $2]}, update_config: {monitor: 200ms}}
	END
	mkdir image static data
	printf 'FROM bb:1\nCOPY version /\n' >image/Dockerfile
	printf '*.env\n/data/*\n!.gitkeep\n' >.gitignore
	echo "PASSWORD=of-$1" >.env
	echo "$1" >data/old
	touch data/.gitkeep
	git init -q
	version_set 1
}
version_set() { echo "$1" | tee image/version >static/index.html && commit; }
version_of() { inside "$1_web" 'cat /version /static/index.html; echo $PASSWORD' | xargs; }

stager_docker() { on 1 env HOME="$PEOPLE/stager" bash -c 'eval "$("$0" env sh)" && exec docker "$@"' "$TRITON" "$@"; }

# Types the guide's commands, while ann's shop is live.
staging_gets_its_own_account() {
	local home=$PEOPLE/stager name=staging.shop.example.test line words
	mkdir -p "$home/.docker/cli-plugins" && ln -s "$COMPOSE" "$home/.docker/cli-plugins/"
	ssh-keygen -q -t ed25519 -N '' -f "$home/staging-key"
	sed -n '/^## Give staging/,/^## Remove/s/^laptop$ triton \(.*\) --as admin$/\1/p' "$ROOT/docs/guide/5-work-with-others.md" |
		sed s/example.com/example.test/ >"$home/typed"
	is "$(wc -l <"$home/typed")" 3
	while read -ra words; do operator "${words[@]/#\~/"$home"}" </dev/null; done <"$home/typed"
	refused "account ann serves shop.example.test" operator account domain add staging shop.example.test
	refused "may not claim $name" by owner deploy --yes --host "$name=web:80"

	by stager setup -q -y -k "$home/staging-key" -a staging https://10.77.0.1:8443
	stager_docker import - bb:1 <"$C/busybox.tar"
	git clone -q . "$home/shop" && cd "$home/shop"
	refused "may not claim shop.example.test" by stager deploy --yes --host shop.example.test=web:80
	refused "shop" by stager deploy --yes -p stolen --from shop
	for line in "project show shop" "project snapshot shop x" "service logs shop_web" "volume snapshot triton-binds.shop"; do
		# shellcheck disable=SC2086
		refused "shop" by stager $line
	done
	refused "shop_default" stager_docker service create -d --no-resolve-image --network shop_default bb:1 true
	is "$(stager_docker service ls -q)$(stager_docker volume ls -q)$(stager_docker ps -aq)" ""

	# The same project and paths are the account's own.
	has "$(PASSWORD=of-stager by stager deploy --yes --host "$name=web:80")" "https://$name"
	is "$(by stager service run shop_web -- sh -c 'ls /data; echo $PASSWORD; echo spoilt >/data/new' | xargs)" of-stager
	operator account rm staging --force
	cd "$PEOPLE/owner/shop"
	by owner deploy --dry-run --host "$name=web:80"
}

test_two_projects_keep_every_upload() {
	people_begin
	site_begin blog n3
	by owner deploy --yes
	site_begin shop n2
	by owner deploy --yes --host shop.example.test=web:80
	is "$(home_of triton-binds.shop) $(home_of triton-binds.blog)" "n2 n3"
	inside blog_web 'echo post >/data/new'
	inside shop_web 'echo order >/data/new'

	version_set 2
	git clone -q . "$PEOPLE/ci/shop" && cd "$PEOPLE/ci/shop"
	refused "the last deploy had values for PASSWORD" by ci deploy --yes
	has "$(PASSWORD=of-shop by ci deploy --yes)" "what another folder has sent stays: ./data/old"
	is "$(version_of shop)" "2 2 of-shop"

	cd "$PEOPLE/owner/shop"
	is "$(by owner deploy --json | jq -r .outcome)" unchanged
	echo PASSWORD=of-staging >staging.env
	by guest deploy --yes -p staging --env-file staging.env --host staging.example.test=web:80
	inside staging_web 'rm /data/old'
	version_set 3
	has "$(by guest deploy --yes -p staging)" "Using --env-file staging.env, as the last deploy did"
	is "$(version_of staging) $(uploads staging)" "3 3 of-staging "
	refused "usehostname" by guest deploy --yes
	by owner deploy --yes
	staging_gets_its_own_account

	ann image prune -af
	by ci deploy --yes --rollback
	is "$(version_of shop)" "2 2 of-shop"
	by owner deploy --yes --rollback --to 1
	is "$(version_of shop)" "1 1 of-shop"
	is "$(uploads shop), $(uploads blog)" "new:order old:shop, new:post old:blog"
}
