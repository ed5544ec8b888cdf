# shellcheck shell=bash disable=SC2154,SC2016,SC2164
# What a deploy does with bound files, and where it stops. test/projects draws whole lives.
. test/e2e/lib/deploy.sh

copy_enter() { mkdir -p "$TMP/ci/$PROJECT" && cp -r "$@" "$TMP/ci/$PROJECT" && cd "$TMP/ci/$PROJECT"; } # FILE...

test_what_a_checkout_lacks_stops_the_deploy_or_stays() {
	folder_begin lacks
	compose_file <<-'END'
		services:
		  web: {<<: *idle, volumes: [./settings:/settings:ro, ./certs:/certs:ro, ./uploads:/uploads]}
		  backup: {<<: *idle, profiles: [backup]}
	END
	mkdir certs uploads && echo kept | tee settings certs/{key,.gitkeep} uploads/{a,b}
	COMPOSE_PROFILES=backup deploy
	rm uploads/a
	has "$(deploy)" "deletes 1 file in ./uploads: ./uploads/a*first: triton-binds.lacks*backup stays as it is"
	rm uploads/b
	refused "./uploads is empty on this machine, and would lose ./uploads/b" deploy

	copy_enter compose.yaml
	refused "./settings is not on this machine*./certs is not on this machine" deploy
	mkdir certs && echo kept | tee settings certs/.gitkeep
	refused "./certs is empty on this machine" deploy
	echo kept >certs/key
	is "$(deploy --json | jq -r .outcome)" unchanged
	is "$(in_service web 'ls /uploads') $(in_service backup 'echo runs')" "b runs"
}

test_the_flags_of_the_last_deploy_hold_but_no_path_outside() {
	folder_begin flags
	compose_file <<<'services: {web: {<<: *idle, environment: ["KEY=${KEY:?}"], profiles: [live]}}'
	mv compose.yaml live.yaml
	echo KEY=live | tee live.env ../outside.env
	deploy -f live.yaml --env-file live.env --profile live
	echo KEY=development >.env
	has "$(deploy)" "Using -f live.yaml --env-file live.env --profile live*web  unchanged"
	has "$(deploy --dry-run --env-file .env)" "from .env, and no longer from live.env"
	ln -sf ../outside.env live.env
	refused "KEY" deploy
	has "$(KEY=live deploy)" "web  unchanged"
}

test_a_file_that_a_container_has_changed_is_data() {
	folder_begin saves
	compose_file <<-'END'
		services:
		  web: {<<: *idle, environment: [V], volumes: [./users.json:/users.json, ./conf:/conf]}
	END
	mkdir conf && echo 1 | tee users.json conf/{edited,touched,deleted}
	V=1 deploy
	in_service web 'echo ann >/users.json; sed -i s/1/x/ /conf/edited; sed -i s/y/z/ /conf/touched; rm /conf/deleted'
	echo 2 | tee conf/{edited,touched,deleted}
	V=2 refused "have changed ./conf/edited; send yours with --overwrite ./conf/edited" deploy
	V=2 refused "--overwrite ./other names no file" deploy --overwrite other
	has "$(V=2 deploy --overwrite conf/edited)" "stays deleted: ./conf/deleted"
	is "$(in_service web 'cat /users.json /conf/*' | xargs)" "ann 2 2"
}

test_the_user_of_the_service_can_use_what_is_sent() {
	folder_begin owners
	compose_file <<-'END'
		services:
		  web:
		    <<: *idle
		    image: owners
		    build: image
		    secrets: [key]
		    volumes: [./uploads:/uploads, ./new:/new, ./private:/private:ro, ./key:/key:ro]
		secrets: {key: {file: ./key}}
	END
	mkdir -m 700 image uploads private
	printf 'FROM busybox\nRUN echo app:x:1000:1001::/:/bin/sh >>/etc/passwd\nUSER app\n' >image/Dockerfile
	(umask 077 && echo secret | tee key private/key uploads/old)
	chown -R 501:20 .
	deploy
	in_service web 'cat /key /private/key && touch /uploads/old /uploads/new /new/file'
	is "$(in_service web 'stat -Lc "%u:%g %a" /run/secrets/key')" "1000:1001 600"
	chown -R 1234:1234 .
	is "$(deploy --json | jq -r .outcome)" unchanged
}

test_ignored_files_and_git_stay_at_home_and_links_are_named() {
	folder_begin hidden
	compose_file <<-'END'
		services:
		  web: {<<: *idle, volumes: [./html:/html:ro, ../app:/app:ro, ./link:/link:ro]}
	END
	mkdir -p html/.git ../app/{a,b,c}
	echo x | tee html/{page,.git/config} ../app/{code,{a,b,c}/dump} ../far
	ln -s ../far link
	printf '*\n!html\n!link\n../app/a\n' >.tritonignore
	echo app/b >../.tritonignore
	printf 'c\r\n' >../app/.tritonignore
	has "$(deploy)" "./link is sent from outside the folder: $TMP/far"
	is "$(in_service web 'find /html /app -type f' | sort | xargs)" "/app/.tritonignore /app/code /html/page"
}

test_a_second_copy_takes_neither_volume_nor_port() {
	folder_begin first
	compose_file <<-'END'
		services:
		  db: {<<: *idle, command: httpd -f, ports: ["18084:80"], volumes: [data:/data]}
		volumes: {data: {name: rows}}
	END
	deploy
	refused "the volume rows belongs to project first*-p first*by service first_db of project first*-p first" deploy -p second
	sed -i 's/name: rows/&, external: true/; s/18084/18085/' compose.yaml
	deploy -p second --dry-run
}

test_the_advice_for_an_absolute_bind_works_as_printed() {
	folder_begin advice
	compose_file <<-'END'
		services:
		  migrate: {image: busybox, command: "sh -c 'echo $ROWS >/d/rows; test $ROWS = good'", volumes: &v ["/srv/a b;c:/d"]}
		  db: {<<: *idle, volumes: *v, depends_on: {migrate: {condition: service_completed_successfully}}}
	END
	has "$(ROWS=good deploy)" "which all projects share, holds /srv/a b;c"
	ROWS=damaged exits 1 deploy
	triton() { "$TRITON" "$@"; }
	eval "$(grep '^ *triton volume get' <<<"$out")"
	is "$(tar -xOf files.tar)" good
}

test_the_plan_has_the_routes_of_an_image_and_no_process_its_build_arguments() {
	folder_begin routed
	trap 'docker stack rm routed; "$TRITON" account domain remove me example.test --run-dir "$RUN"' EXIT
	"$TRITON" account domain add me example.test --run-dir "$RUN"
	compose_file <<<'services: {web: {<<: *idle, image: routed, command: httpd -f, build: {args: [TOKEN]}}}'
	printf 'FROM busybox\nARG TOKEN\nENV GOT=$TOKEN\nLABEL triton.http.host=a.example.test triton.http.port=80\n' >Dockerfile
	echo TOKEN=hunter2 >.env
	mkdir ../bin
	printf '#!/bin/sh\necho "$*" >>"%s/arguments"\nexec "%s" "$@"\n' "$TMP" "$(command -v docker)" >../bin/docker
	chmod +x ../bin/docker
	has "$(PATH=$TMP/bin:$PATH deploy)" "Open to the world: https://a.example.test*is at https://a.example.test"
	has "$(cat "$TMP/arguments")" "--build-arg=TOKEN"
	has_not "$(cat "$TMP/arguments")" hunter2
	is "$(in_service web 'echo $GOT')" hunter2
	exits 1 "$TRITON" volume restore $'\e[31m'
	has_not "$out" $'\e'
}

# limit test_five_releases_are_kept_and_no_more 150
test_five_releases_are_kept_and_no_more() {
	local v
	folder_begin five
	compose_file <<<'services: {web: {<<: *idle, volumes: [./file:/file:ro, ./html:/html:ro]}}'
	mkdir html
	for v in 1 2 3 4 5 6; do
		rm -rf html/* && mkdir html/$v && echo $v | tee file html/$v/page
		deploy
	done
	is "$(docker secret ls -q | wc -l) $(docker images -q 'triton-files:five.*' | wc -l)" "5 5"
	refused "a part of release" sh -c "docker secret ls -q | xargs docker secret rm"
	refused "kept for release 2 of project five" sh -c "docker images -q 'triton-files:five.*' | xargs docker rmi -f"
	refused "release 1 of five is not kept; it has 2, 3" deploy --rollback --to 1
	exits 2 deploy --to 2
	deploy --rollback --to 2
	is "$(in_service web 'cat /file; ls /html' | xargs)" "2 2"
}

test_a_project_too_large_for_its_record_changes_nothing() {
	local i
	folder_begin large
	compose_file <<<$'services:\n  web: {<<: *idle}'
	deploy
	printf 'FILLER=%050000d\n' 0 >filler.env
	for i in {1..24}; do echo "  more$i: {<<: *idle, env_file: filler.env}"; done >>compose.yaml
	refused "1000 KiB" deploy
	is "$(docker stack services large --format '{{.Name}}')" large_web
}

test_data_that_outlives_its_services_keeps_its_variables_and_gets_a_snapshot() {
	folder_begin again
	compose_file <<<'services: {web: {<<: *idle, volumes: [./data:/data], environment: [TOKEN=$TOKEN]}}'
	mkdir data && echo TOKEN=live >.env && echo TOKEN=staging >staging.env
	is "$(deploy --env-file staging.env --json | jq -c .snapshots)" "[]"
	docker stack rm again
	wait_for 30 sh -c '! docker ps -aqf name=^again_ | grep .'
	has "$(deploy --json | jq -r '.snapshots[]')" "triton-binds.again@"
	is "$(in_service web 'echo $TOKEN')" staging
	has "$("$TRITON" project show again)" before-deploy.
}

test_a_snapshot_keeps_its_release_when_the_stack_is_removed() {
	folder_begin paused
	trap '"$TRITON" project remove paused --yes' EXIT
	compose_file <<<'services: {web: {<<: *idle, volumes: [data:/data], secrets: [key]}}'
	printf '%s\n' 'secrets: {key: {file: key.txt}}' 'volumes: {data: {}}' >>compose.yaml
	echo old >key.txt
	deploy
	in_service web 'echo row >/data/f'
	"$TRITON" project snapshot paused kept
	docker stack rm paused
	wait_for 30 sh -c '! docker ps -aqf name=^paused_ | grep .'
	is "$(docker network ls -qf name=paused_)" ""
	echo new >key.txt
	deploy --no-snapshot
	in_service web 'rm /data/f'
	"$TRITON" project restore paused kept --yes --no-snapshot
	is "$(in_service web 'cat /run/secrets/key /data/f' | xargs)" "old row"
	is "$(deploy --rollback --to 1 --dry-run --json | jq -r '.services[].action')" unchanged
	docker stack rm paused
	refused "is a part of release 1 of paused" docker secret rm "$(docker secret ls -f name=paused --format '{{.Name}}')"
	"$TRITON" project remove-snapshot paused kept --yes
}

test_the_guards_hold_after_the_stack_is_removed() {
	folder_begin down
	compose_file <<<'services: {web: {<<: *idle, volumes: [./data:/data, "./site:/site:ro"], env_file: api.env, secrets: [key]}}'
	echo 'secrets: {key: {file: key.txt}}' >>compose.yaml
	mkdir data site && echo word | tee key.txt >site/page && echo KEY=1 >api.env
	deploy
	docker stack rm down
	wait_for 30 sh -c '! docker ps -aqf name=^down_ | grep .'
	slip() { rm -rf ../slip && cp -r . ../slip && (cd ../slip && eval "$1" && deploy -p down --dry-run "${@:2}"); } # SCRIPT FLAG...
	refused "key.txt is empty here" slip ': >key.txt'
	refused "api.env is missing or empty here" slip ': >api.env'
	refused "site is not on this machine" slip 'rm -r site'
	refused "site is empty on this machine" slip 'rm site/page'
	refused "none of the services that down has (web)" slip 'sed -i s/web/other/ compose.yaml'
	has "$(slip 'sed -i s,./data:,./date:, compose.yaml')" "web will no longer see the data that it has in /data"
	has "$(slip 'sed -i "s/web/other/; s,./data:,./date:," compose.yaml' --prune)" "no service will see the data that web has in /data"
	docker image prune -af --filter label=deploy.triton.files-of=down | grep -i deleted
	has "$(slip 'rm site/page')" "site is empty on this machine, and what the last deploy had"
	deploy
	is "$(in_service web 'cat /site/page')" word
}

test_the_plan_says_what_a_service_would_lose() {
	local blank debian=$ROOT/build/cache/debian-clients/usr/libexec/docker/cli-plugins/docker-compose
	folder_begin loses
	compose_file <<<'services: {web: {<<: *idle, volumes: [./data:/data], env_file: [{path: api.env, required: false}], secrets: [key]}}'
	echo 'secrets: {key: {file: key.txt}}' >>compose.yaml && echo word >key.txt
	mkdir data && echo sent >data/settings && echo KEY=1 >api.env
	deploy
	in_service web 'echo precious >/data/settings'
	has "$(deploy --dry-run --overwrite data/settings)" "overwrites what a container has written: ./data/settings"
	mv data storage && sed -i 's|[.]/data|./storage|' compose.yaml
	has "$(deploy --dry-run)" "web will no longer see the data that it has in /data"
	for blank in "" $'\n'; do
		printf %s "$blank" >key.txt
		refused "secret key: ./key.txt is empty here" deploy
		has "$(deploy --dry-run --prune)" /run/secrets/key
	done
	: >api.env
	refused "api.env is missing or empty here, and web would lose the values of KEY" deploy
	rm api.env
	refused "api.env is missing or empty here" deploy
	printf '# keys\rKEY=1\r' | tee api.env >.env
	refused "lines of ./.env end in CR alone" deploy
	rm .env
	refused "lines of ./api.env end in CR alone" deploy

	# Debian 13's Compose cannot print this file as it is written.
	rm api.env && echo word >key.txt && sed -i 's|[.]/storage:/data|"${DATA:-./storage}:/data:rw"|' compose.yaml
	[ ! -x "$debian" ] || ln -sf "$debian" "$DOCKER_CONFIG/cli-plugins/"
	refused "web would lose the values of KEY" deploy
}

test_a_new_user_does_not_take_half_of_the_data() {
	folder_begin handed
	compose_file <<<'services: {web: {<<: *idle, user: "$WHO", volumes: [./data:/data]}}'
	mkdir data && echo 1 >data/sent
	WHO=1000 deploy
	in_service handed_web 'echo 1 >/data/written'
	has "$(WHO=1001 deploy)" "-v /deploy/handed/files/data:/d busybox chown -R 1001:"
	is "$(in_service handed_web 'stat -c %u /data /data/*' | xargs)" "1000 1000 1000"
	docker run --rm -v /deploy/handed/files/data:/d busybox chown -R 1001:0 /d
	is "$(WHO=1001 deploy --json | jq -r .outcome)" unchanged
	in_service handed_web 'touch /data/new /data/*'
}
