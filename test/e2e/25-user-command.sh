# shellcheck shell=bash
# `triton user`. The page on CI is followed in test/cluster/332-jobs.sh.
. test/e2e/lib/user.sh
. test/e2e/lib/deploy.sh

user() { "$TRITON" user "$@" --account me --run-dir "$RUN"; }
users() { user list --json | jq -r '.[] | [.name, .roles[], .hosts[]] | join(":")' | xargs; }
records() { "$TRITON" state dump --run-dir "$RUN" | grep -cE '^(user|userkey|role|policy)/me/' || :; }
key_make() { mkdir -p "$TMP/$1" && ssh-keygen -q -t ed25519 -N '' -f "$TMP/$1/key"; }

typed_by() ( # NAME COMMAND
	triton() { "$TRITON" "$@"; }
	cd "$TMP/$1" || exit
	unset "${!DOCKER_@}"
	export HOME=$PWD SHELL=/bin/sh
	[ ! -e .triton ] || eval "$(triton env)"
	eval "$2"
)

colleague() { # NAME FLAG...: is added, and types what the command prints
	key_make "$1"
	typed_by "$1" "$(user add "$@" --key "$TMP/$1/key.pub" | grep '^  ')"
}

users_begin() {
	user_create '"CAN listmachines everything"' >/dev/null
	trap users_end EXIT
}

users_end() {
	local name
	user_remove
	for name in $(user list --json | jq -r '.[].name'); do user remove "$name"; done
	for name in {roles,policies}/{admin,deploy,read-only}; do signed_request DELETE "/$name" '{}' || :; done
	"$TRITON" key rm me "$(ssh-keygen -lf "$TMP/owner.pub" | cut -d' ' -f2)" --run-dir "$RUN"
} >/dev/null 2>&1

test_each_role_can_do_its_work_and_no_more() {
	users_begin
	colleague boss --role admin
	colleague job --role deploy
	colleague viewer --role read-only
	key_make second
	refused "may not createuser" typed_by job 'triton user add second --as me --role admin --key ../second/key.pub'
	typed_by boss 'triton user add second --as me --role deploy --key ../second/key.pub'
	is "$(users)" "boss:admin ci:ci job:deploy second:deploy viewer:read-only"

	typed_by job 'docker volume create data'
	typed_by job 'docker service create -d --no-resolve-image --replicas 0 --name web --mount src=data,dst=/d busybox'
	has "$(typed_by viewer 'docker service ls')" web
	refused "may not deleteservice" typed_by viewer 'docker service rm web'
	refused "may not deleteuser" typed_by viewer 'triton user remove job --as me'
	typed_by job 'docker service rm web'
	refused "may not deletevolume" typed_by job 'docker volume rm data'
	typed_by boss 'docker volume rm data'

	typed_by boss 'triton user remove job --as me'
	refused "no account goes with" typed_by job 'docker ps'
}

test_a_viewer_sees_only_the_names_of_variables() {
	local ask
	users_begin
	colleague job --role deploy
	colleague viewer --role read-only
	docker service create -d --no-resolve-image --name vault --stop-grace-period 0s -e PASSWORD=first=word busybox sleep 99
	wait_for 10 eval 'docker ps -qf name=vault | grep .'
	docker service update -d --no-resolve-image --label-add a=b vault
	for ask in "service inspect vault" "inspect $(docker service ps -q vault)" "inspect $(docker ps -qf name=vault)"; do
		has "$(typed_by viewer "docker $ask")" '"PASSWORD"'
		has_not "$(typed_by viewer "docker $ask")" first=word
		has "$(typed_by job "docker $ask")" PASSWORD=first=word
	done
	docker service rm vault
}

test_a_user_with_other_rules_gets_a_role_that_goes_with_it() {
	local before
	users_begin
	signed_request POST /roles '{"name":"read-only","policies":["ci"]}'
	before=$(records)
	colleague viewer --role read-only
	colleague job --role deploy --host Shop.example.test --host '*.staging.example.test'
	is "$(users)" "ci:ci job:deploy-job:shop.example.test:*.staging.example.test viewer:read-only-viewer"
	"$TRITON" account domain add me example.test --run-dir "$RUN"
	docker rm "$(typed_by job 'docker create -l triton.http.host=a.staging.example.test busybox true')"
	refused "may not usehostname" typed_by job 'docker create -l triton.http.host=example.test busybox true'
	"$TRITON" account domain remove me example.test --run-dir "$RUN"
	user remove job
	user remove viewer
	is "$(records)" "$before"
}

# shellcheck disable=SC2154
test_hints_work_as_they_are_printed() {
	users_begin
	mkdir -p "$TMP/al/.ssh"
	ssh-keygen -q -t ed25519 -N '' -f "$TMP/al/.ssh/id_ed25519"
	exits 0 user add al --role deploy --host a.example.test --key "$TMP/al/.ssh/id_ed25519.pub"
	has "$out" "does not keep their data or code" "another account"
	typed_by al "$(grep '^  ' <<<"$out") && docker service ls"

	exits 0 "$TRITON" alert add http://127.0.0.1:8099/ --name chat --after 24h --as me
	"$TRITON" alert remove chat --as me
	has "$out" "triton alert test chat --as me"
}

test_the_program_comes_only_from_a_node_with_the_fingerprint() {
	local line url
	users_begin
	key_make al
	exits 0 user add al --role read-only --key "$TMP/al/key.pub"
	line=$(grep -F /--client/ <<<"$out") url=$(grep -oP "'https://\K[^']*" <<<"$out")
	refused "no node with this fingerprint" typed_by al "${line/grep -q /grep -q 0}"
	refused "has triton for Plan9" typed_by al "uname() { echo Plan9; }; $line"
	[ ! -e "$TMP/al/.local/bin/triton" ]
	HOME=$TMP/al sh -c "${line/n in /n in 127.0.0.1:1 }"
	cmp "$TRITON" "$TMP/al/.local/bin/triton"

	refused "need the authority's fingerprint" typed_by al "triton setup -k key -a me 127.0.0.1:1,${url%#*}"
	has "$(typed_by al "triton setup -k key -a me 'https://127.0.0.1:1,$url'" 2>&1)" "trying the next address"
	typed_by al 'docker ps'
}

# limit test_a_limited_key_chooses_no_code_for_the_others 180
test_a_limited_key_chooses_no_code_for_the_others() {
	local way cache first build="DOCKER_CONFIG=$TMP/docker DOCKER_BUILDKIT=1 docker build -q"
	local deploy="cd ../apart; DOCKER_CONFIG=$TMP/docker triton deploy --yes -p theirs"
	folder_begin apart
	ln -sf "$ROOT/build/cache/clients/bin/docker-buildx" "$DOCKER_CONFIG/cli-plugins/"
	compose_file <<<'services: {app: {<<: *idle, image: apart-base}}'
	cd "$ROOT" || return
	users_begin
	trap 'docker stack rm apart theirs; docker rmi -f apart-{base,own}; docker builder prune -af; users_end' EXIT
	colleague job --role deploy --host stage.example.test
	owner() (cd "$TMP/apart" && eval "$1")

	printf '%s\n' 'FROM apart-base' \
		'RUN --mount=type=cache,target=/c cat /etc/hosts >>/c/hosts && cp /c/hosts /seen' >"$TMP/apart/Dockerfile"
	docker tag busybox apart-base
	first=$(typed_by job "$build --add-host chosen:192.0.2.1 -t apart-own ../apart")
	is "$(typed_by job "$build --add-host chosen:192.0.2.1 ../apart")" "$first"
	has "$(docker run --rm "$first" cat /seen)" chosen
	exits 0 docker run --rm "$(owner "$build .")" cat /seen
	has_not "$out" chosen
	cache=$("$TRITON" state dump v/me/ --run-dir "$RUN" | grep -oE 'build-cache-[0-9a-f]{25}' | sed -n 1p)
	has_not "$("$TRITON" volume list --as me)" build-cache-
	for way in "create -v $cache:/c busybox true" "volume create ${cache}0"; do
		refused "cache of other projects' builds" typed_by job "docker $way"
	done

	owner deploy
	docker tag apart-own apart-base && docker save -o "$TMP/job/image.tar" apart-base
	for way in "docker import image.tar apart-base" "docker load -i image.tar" \
		"$build -t apart-base ../apart" "docker tag apart-own apart-base"; do
		docker tag busybox apart-base
		typed_by job "$way"
		refused "got its name from user job" owner "$build ."
		refused "got its name from user job" owner deploy
	done
	typed_by job "$deploy"
	owner "deploy -p theirs"
	exits 1 owner deploy
	eval "$(grep -o 'docker tag [^`]*' <<<"$out")"
	owner "$build . && deploy --dry-run"
}

# limit test_a_limited_key_reads_no_label_of_another_project 120
test_a_limited_key_reads_no_label_of_another_project() {
	local past
	folder_begin hidden
	compose_file <<<'services: {app: {<<: *idle, labels: {token: sesame}}}'
	deploy
	cd "$ROOT" || return
	users_begin
	trap 'docker stack rm hidden; docker rm -f open; users_end' EXIT
	colleague job --role deploy --host stage.example.test
	ssh-keygen -q -t ecdsa -m PEM -N '' -f "$TMP/signer"
	user add signer --role deploy --host stage.example.test --key "$TMP/signer.pub"
	docker create --name open -l token=public busybox true
	listed() { signed_request GET "$1" '{}' | jq -r '.[].tags[]'; }
	has "$(listed /machines)" sesame
	is "$(SIGNER=signer listed /machines | grep -xE 'sesame|public')" public

	"$TRITON" project remove hidden --yes --as me
	wait_for 30 sh -c '! docker ps -aqf name=^hidden_ | grep .'
	past="docker events --until $((EPOCHSECONDS + 1))"
	has "$($past)" token=sesame
	is "$(typed_by job "$past" | grep -o 'token=[a-z]*' | sort -u)" token=public
}

# limit test_a_deploy_that_lacks_a_right_changes_nothing 120
test_a_deploy_that_lacks_a_right_changes_nothing() {
	local job="cd ../live; DOCKER_CONFIG=$TMP/docker V=2 triton deploy --yes"
	folder_begin live
	cd "$ROOT" || return
	users_begin
	trap 'docker stack rm live; "$TRITON" account domain remove me example.test --run-dir "$RUN"; users_end' EXIT
	"$TRITON" account domain add me example.test --run-dir "$RUN"
	colleague job --role deploy --host stage.example.test
	(cd "$TMP/live" && compose_file && V=1 deploy --host live.example.test=web:80) <<-'END'
		services:
		  db: {<<: *idle, environment: [V], volumes: [data:/data]}
		  web: {<<: *idle, command: httpd -f, environment: [V], depends_on: [db]}
		volumes: {data: }
	END
	refused "web: *usehostname*other.example.test*nothing has changed" \
		typed_by job "$job -p stage --host other.example.test=web:80"
	refused "project live: *usehostname*live.example.test" typed_by job "$job"
	refused "project live: *usehostname*live.example.test" typed_by job "$job --host live.example.test="
	typed_by job "$job --dry-run -p stage --host stage.example.test=web:80"
	refused "usehostname*live.example.test" typed_by job "docker service rm live_db"
	refused "usehostname*live.example.test" typed_by job "docker service scale -d live_db=0"
	sed -i /web:/d "$TMP/live/compose.yaml"
	refused "project live: *usehostname" typed_by job "$job"
	is "$(docker service ps -q live_db | wc -l) $(docker service ls -q | wc -l)" "1 2"
}

# limit test_a_limited_key_gets_no_volume_that_a_project_calls_its_own 120
test_a_limited_key_gets_no_volume_that_a_project_calls_its_own() {
	local job="cd ../kept; DOCKER_CONFIG=$TMP/docker triton deploy --yes" volume own
	owner() (cd "$TMP/kept" && "$TRITON" "$@" --yes)
	folder_begin kept
	compose_file <<-'END'
		services:
		  web: {<<: *idle, command: httpd -f, volumes: [first:/first, cache:/cache, lent:/lent], labels: {triton.http.users: staff}}
		volumes: {first: {}, cache: {driver_opts: {scope: node}}, lent: {external: true}}
	END
	cd "$ROOT" || return
	users_begin
	trap 'docker stack rm kept; "$TRITON" account domain remove me example.test --run-dir "$RUN"; users_end' EXIT
	"$TRITON" account domain add me example.test --run-dir "$RUN"
	colleague job --role deploy --host stage.example.test
	docker volume create kept_first && docker volume create lent
	echo ann:x | docker secret create staff -
	owner deploy --host kept.example.test=web:80
	own=$("$TRITON" project show kept --json --as me | jq -r '.volumes[] | select(.own) | .name')
	has "$own" kept_first kept_cache.
	for volume in $own; do
		refused "project kept: *usehostname" typed_by job "docker create -v $volume:/v busybox true"
		refused "project kept: *usehostname" typed_by job "triton volume snapshot $volume"
	done
	docker rm "$(typed_by job 'docker create -v lent:/v busybox true')"
	printf 'version: "3.9"\nservices: {x: {image: busybox, secrets: [s]}}\nsecrets: {s: {name: staff, file: key.pub}}\n' >"$TMP/job/stack.yaml"
	refused "a route uses the secret staff: *usehostname*kept.example.test" typed_by job 'docker stack deploy -c stack.yaml other'

	docker service create -d --no-resolve-image --name kept_gone --replicas 0 -l com.docker.stack.namespace=kept \
		-l deploy.triton.service=gone -l $'deploy.triton.hosts=$(id)\xc2\x9b:80' busybox
	refused "--host '\$(id)" owner deploy
	docker service update -d --label-add $'deploy.triton.service=gone\xc2\x9b' kept_gone
	exits 0 "$TRITON" project show kept --json --as me
	has "$out" u009b
	has_not "$out" $'\xc2\x9b'

	owner project remove
	for volume in kept_first kept_cache; do
		refused "project kept: *usehostname" typed_by job "triton volume undelete $volume --to taken"
	done
	refused "project kept: *usehostname" typed_by job "$job --host stage.example.test=web:80"
	"$TRITON" volume undelete kept_first --as me
	refused "project kept: *usehostname" typed_by job "docker create -v kept_first:/v busybox true"
	docker volume rm kept_first lent
	docker secret rm staff
	docker network rm other_default
}

# The socket shows whose rights a service has: only the account may remove a volume.
# limit test_a_deploy_key_gets_no_rights_through_the_owners_commands 150
test_a_deploy_key_gets_no_rights_through_the_owners_commands() {
	local job="cd ../rights; export DOCKER_CONFIG=$TMP/docker;" image secret
	author() { "$TRITON" state dump --json --run-dir "$RUN" "c/me/$(docker ps -q --no-trunc -f name=rights_web.1)" | grep -o '"author":"[^"]*"'; }
	owner() (cd "$TMP/rights" && deploy "$@")
	folder_begin rights
	compose_file <<-'END'
		services:
		  web:
		    <<: *idle
		    command: sh -c 'test $V != bad && sleep 1000'
		    deploy: {update_config: {monitor: "${MONITOR:-1s}", order: stop-first}}
		    volumes: [/var/run/docker.sock:/var/run/docker.sock, ./settings:/settings:ro, ./html:/html:ro]
	END
	mkdir html && echo password | tee settings html/config
	cd "$ROOT" || return
	users_begin
	trap 'docker stack rm rights; users_end' EXIT
	colleague job --role deploy
	colleague viewer --role read-only
	typed_by job "$job V=1 triton deploy --yes"
	V=2 owner
	is "$(author)" '"author":"account"'
	owner --rollback
	has_not "$(author)" account
	typed_by job "$job triton deploy --yes --rollback"
	is "$(author)" '"author":"account"'

	docker service inspect rights_web | jq '{base: {rights_web: (.[0].Spec | .TaskTemplate.ContainerSpec.Env = ["FORGED=1"])}}' |
		typed_by job 'docker config create rights.deploy-history -'
	V=bad MONITOR=1m refused "rights is back" owner
	has_not "$(docker service inspect rights_web)" FORGED
	docker config rm rights.deploy-history

	image=$(docker service inspect -f '{{.Spec.TaskTemplate.ContainerSpec.Image}}' rights_web)
	printf 'FROM busybox\nENV FORGED=1\n' | typed_by job "docker build -qt $image -"
	docker service update -q --force rights_web
	has_not "$(in_service rights_web env)" FORGED
	docker rmi "$image"

	secret=$(docker secret ls --format '{{.Name}}')
	printf 'version: "3.9"\nservices: {x: {image: busybox, secrets: [s]}}\nsecrets: {s: {name: %s, file: /etc/passwd}}\n' "$secret" >"$TMP/job/stack.yaml"
	refused "a release, which never changes" typed_by job 'docker stack deploy -c stack.yaml rights'
	is "$(typed_by viewer 'docker config ls -q')" ""
	image=$(docker images --format '{{.Repository}}:{{.Tag}}' triton-files | grep rights)
	refused "may not bindfiles" typed_by viewer "docker save -o saved $image"
	refused "may not bindfiles" typed_by viewer "docker save -o saved triton-files"

	"$TRITON" service run rights_web -- sleep 1000 &
	wait_for 20 eval 'docker ps | grep -q rights_web.run'
	refused "may not execmachine" typed_by job "docker exec $(docker ps -qf name=rights_web.run) true"
	docker rm -f "$(docker ps -qf name=rights_web.run)"
	wait $! || true
	is "$(typed_by job 'triton service run rights_web -- echo own')" own
}

test_a_refused_user_leaves_nothing_behind() {
	local before key=(--key "$TMP/new/key.pub")
	users_begin
	key_make new
	before=$(records)
	refused "needs one NAME, --role and --key" user add new "${key[@]}"
	refused "use admin, deploy or read-only" user add new --role root "${key[@]}"
	refused "only the role deploy" user add new --role admin --host example.test "${key[@]}"
	refused "not a host name" user add new --role deploy --host '' "${key[@]}"
	refused "not a host name" user add new --role deploy --host 'a.test and /my/*' "${key[@]}"
	refused "private" user add new --role deploy --key "$TMP/new/key"
	refused "already has this key" user add new --role deploy --key "$TMP/owner.pub"
	refused "user ci already exists" user add ci --role admin "${key[@]}"
	refused "name another with --account" "$TRITON" user add new --role admin "${key[@]}" --run-dir "$RUN"
	refused "user new does not exist" user remove new
	is "$(records) $(users)" "$before ci:ci"
}

test_a_key_that_a_user_has_added_to_the_account_goes_with_the_user() {
	local added
	users_begin
	ssh-keygen -q -t ecdsa -m PEM -N '' -f "$TMP/boss"
	user add boss --role admin --key "$TMP/boss.pub"
	key_make spare
	added=$(ssh-keygen -lf "$TMP/spare/key.pub" | cut -d' ' -f2)
	SIGNER=boss signed_request POST /keys "$(jq -R '{key: .}' "$TMP/spare/key.pub")"
	has "$("$TRITON" key list me --json --run-dir "$RUN")" "$added"
	has "$(user remove boss)" "$added, which it had added to the account, is removed too"
	has_not "$("$TRITON" key list me --json --run-dir "$RUN")" "$added"
}

# curl makes the first change of a deploy by the clients of 0.7.0 and of 0.6.0.
test_an_old_client_is_told_how_to_fetch_the_right_one() {
	local request said
	users_begin
	key_make al
	exits 0 user add al --role deploy --key "$TMP/al/key.pub"
	typed_by al "triton setup -k key -a me '$(grep -oP "'\Khttps://[^']*" <<<"$out")'"
	for request in '/triton/v1/projects/old/lock {"holder":"laptop","version":0}' \
		'/configs/create {"Name":"old.deploy-lock","Data":"Cg=="}'; do
		said=$(typed_by al 'eval "$(triton env)"; cd "$DOCKER_CERT_PATH"; curl -sS --cacert ca.pem '"\
			--cert cert.pem --key key.pem --json '${request#* }' https://\${DOCKER_HOST#tcp://}${request% *}")
		has "$said" "too old"
		rm -f "$TMP/al/triton"
		typed_by al "$(jq -r .message <<<"${said}" | sed 's/.*fetch the right one: //')"
		is "$("$TMP/al/triton" version)" "$("$TRITON" version)"
	done
	is "$(typed_by al 'triton project list --json' | jq 'any(.name == "old")')" false
	is "$(typed_by al 'docker config ls -q -f name=old')" ""
}
