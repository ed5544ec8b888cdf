# shellcheck shell=bash disable=SC2154,SC2016,SC2164
# `triton deploy`, and `triton service exec` and `logs`. The story is test/cluster/500-deploy.sh.
. test/e2e/lib/deploy.sh

versions() { docker service ls -q | xargs docker service inspect -f '{{.Spec.Name}} {{.Version.Index}}' | sort; }

# limit test_a_version_has_its_files_and_secrets_and_returns_from_any_laptop 150
test_a_version_has_its_files_and_secrets_and_returns_from_any_laptop() {
	local before look='cat /built /app.conf /run/secrets/key /static/* /state/* /shared/* | tr -d "\0" | sed "s/SQLite format 3//"; echo $WORD'
	folder_begin site
	compose_file <<-'END'
		services:
		  web:
		    <<: *idle
		    image: site
		    build: image
		    environment: [WORD]
		    secrets: [key]
		    volumes: [./app.conf:/app.conf, static:/static:ro, ./state:/state, ../shared:/shared:ro]
		  other: *idle
		volumes: {static: {driver: local, driver_opts: {type: none, o: bind, device: ./static}}}
		secrets: {key: {environment: KEY}}
	END
	mkdir image static state ../shared
	printf 'FROM busybox\nCOPY built /\nVOLUME /db\n' >image/Dockerfile
	version_write() {
		echo "$1" | tee image/built app.conf static/page state/{counter,page,zone.db} ../shared/page >/dev/null
		printf 'WORD=word%s\nKEY="key%s\\n"\n' "$1" "$1" >.env
	}
	version_write 1
	echo old >state/removed
	printf 'SQLite format 3\0seed\n' >state/app
	echo 1 >state/CURRENT
	refused "add --yes" setsid -w "$TRITON" deploy
	exits 0 deploy
	has "$out" "../shared is sent from outside the folder: $TMP/shared*./app.conf is writable"
	is "$(in_service web "$look" | xargs)" "1 1 key1 1 1 seed 1 1 old 1 1 word1"
	in_service web 'echo live | tee /state/counter /state/upload /db/row'
	refused "no earlier deploy" deploy --rollback

	mkdir "$TMP/my colleague (2)" && cp -r . "$TMP/my colleague (2)/site" && cp -r ../shared "$TMP/my colleague (2)"
	cd "$TMP/my colleague (2)/site"
	before=$(versions)
	is "$(deploy --json | jq -r .outcome)" unchanged
	is "$(versions)" "$before"

	version_write 2
	rm state/removed
	printf 'SQLite format 3\0development\n' >state/app
	echo development >state/app-wal
	refused "both this folder and a container have changed ./state/counter*.tritonignore" deploy
	echo state/counter >.tritonignore
	exits 0 deploy --prune
	has "$out" "other  unchanged*web    update   new image, files, WORD, *pauses, since it writes to /"
	has "$out" "deletes 1 file in ./state: ./state/removed"
	has_not "$out" word2
	is "$(in_service web "$look; cat /db/row" | xargs)" "2 2 key2 2 1 seed live 2 live 2 2 word2 live"
	has "$("$TRITON" volume snapshots)" "site_web_*before-deploy."

	(cd / && "$ROOT/build/client/triton-linux" deploy --yes --rollback -p site)
	is "$(in_service site_web "$look" | xargs)" "1 1 key1 1 1 seed live 1 old live 1 1 word1"

	version_write 3
	deploy --no-snapshot
	is "$(docker secret ls -q | wc -l) $(docker images -q site-web | wc -l)" "3 3"
	docker stack rm site
	is "$(docker secret ls -q; docker config ls -q)" ""
}

# limit test_a_failure_takes_the_whole_stack_back 150
test_a_failure_takes_the_whole_stack_back() {
	folder_begin back
	compose_file <<-'END'
		services:
		  db: {<<: *idle, environment: [V], volumes: [data:/data, ./seed:/seed]}
		  migrate:
		    image: busybox
		    command: sh -c 'echo >>/data/runs; echo migrating; exit ${MIGRATION:-0}'
		    volumes: [data:/data]
		    depends_on: [db]
		  web:
		    <<: *idle
		    command: sh /code/start
		    volumes: [./code:/code]
		    deploy: {update_config: {monitor: "${MONITOR:-2s}"}}
		    depends_on: {migrate: {condition: service_completed_successfully}}
		  once: {image: busybox, command: echo prepared}
		  extra: {<<: *idle, profiles: [extra]}
		volumes: {data: }
	END
	mkdir code seed && echo 'sleep 1000' >code/start && echo row >seed/rows
	docker volume create back_data # it has no files for a snapshot
	V=1 MIGRATION=3 exits 1 deploy
	has "$out" "migrate | migrating*non-zero exit (3)*A first deploy stays"
	has "$(V=1 planned)" "db unchanged"
	V=1 deploy
	is "$(V=1 planned)" "db unchanged, migrate unchanged, once unchanged, web unchanged"

	echo 'echo out of order; exit 7' >code/start
	V=2 MONITOR=1m exits 1 deploy --profile extra
	has "$out" "web | out of order*triton project restore back before-deploy.*back is back at"
	is "$(in_service db 'echo $V; wc -l </data/runs' | xargs)" "1 3"
	is "$(in_service web 'cat /code/start')" "sleep 1000"
	"$TRITON" service wait back_web
	has "$("$TRITON" service wait back_migrate)" "back_migrate: idle"
	echo 'sleep 1000' >code/start
	is "$(V=1 planned)" "db unchanged, migrate unchanged, once unchanged, web unchanged"

	has "$("$TRITON" service logs back)" "back_once.1*prepared*back_web.1*out of order"
	refused "put -- before a command*unknown flag -l" "$TRITON" service exec db ls -l
	exits 5 in_service db 'exit 5'
	is "$(echo in | "$TRITON" service exec -i db -- cat)" in
	refused "back is a stack; name one of back_db" in_service back true
	refused "no task of back_once runs" in_service once true
	refused "no service or stack nobody" "$TRITON" service logs nobody
}

test_a_repeated_deploy_follows_the_first_and_a_changed_one_waits_for_it() {
	local first logs again changed
	folder_begin twice compose2
	compose_file <<-'END'
		services:
		  migrate:
		    image: busybox
		    command: sh -c 'echo >>/data/runs; echo begun; until [ -e /data/go ]; do sleep 0.1; done'
		    volumes: [data:/data]
		  twice:
		    <<: *idle
		    volumes: [data:/data]
		    depends_on: {migrate: {condition: service_completed_successfully}}
		volumes: {data: }
	END
	"$TRITON" deploy --yes >"$TMP/first" 2>&1 &
	first=$!
	wait_for 30 grep -q 'migrate | begun' "$TMP/first"
	"$TRITON" service logs -f twice >"$TMP/logs" &
	logs=$!
	deploy >"$TMP/again" 2>&1 &
	again=$!
	wait_for 10 grep -q 'Operation 1, a deploy by me, is under way' "$TMP/again"
	echo 'services: {other: {image: busybox, command: sleep 1000, stop_signal: SIGKILL}}' >compose.override.yaml
	deploy >"$TMP/changed" 2>&1 &
	changed=$!
	wait_for 10 grep -q 'Waiting for operation 1' "$TMP/changed"
	wait_for 10 grep -q begun "$TMP/logs"
	kill $logs
	kill -TERM $first
	wait_for 5 grep -q 'Operation 1 goes on' "$TMP/first"
	docker run --rm -v twice_data:/data busybox touch /data/go
	wait $again
	wait $changed
	is "$(in_service twice 'wc -l </data/runs') $(in_service other 'echo runs')" "1 runs"
	refused "a failover needs 3 managers" "$TRITON" project failover on --yes
}

test_a_version_that_does_not_listen_gives_way_to_one_whose_deploy_was_interrupted() {
	folder_begin deaf
	compose_file <<-'END'
		services:
		  web:
		    <<: *idle
		    command: httpd -f -p ${PORT}
		    ports: ["18083:80"]
		    deploy: {update_config: {monitor: 2s, order: stop-first}}
	END
	PORT=80 "$TRITON" deploy --yes &
	wait_for 30 docker service inspect deaf_web
	kill $! || true
	"$TRITON" service wait deaf
	PORT=81 exits 1 deploy --timeout 5s
	has "$out" "it listens on port 81, not 80*deaf is back at the version before"
	is "$(PORT=80 planned)" "web unchanged"
}

test_all_refusals_come_at_once_and_change_nothing() {
	local reason
	folder_begin bad
	docker run -d -p 18079:80 busybox sleep 1000
	compose_file <<-'END'
		services:
		  a: {<<: *idle, privileged: true, cap_add: [NET_ADMIN], ports: ["18079:80"], secrets: [lost, key]}
		  b: {<<: *idle, network_mode: "service:a", labels: {triton.scale.mx: 2}, volumes: [old:/old]}
		  c: {build: nowhere}
		volumes: {old: {external: true}}
		secrets: {lost: {file: lost.txt}, key: {external: true}}
	END
	exits 1 deploy --publish 18079 --host shop.example.com=c --host x.example.com=nobody --host nonsense
	for reason in "a.privileged*docker compose up" "triton account allow me net-admin" \
		"port 18079/tcp is already in use" "cannot read $PWD/lost.txt" "docker secret create key" \
		"network_mode service:a" "triton.scale.max" "docker volume create old" "nowhere/Dockerfile" \
		"triton account domain add me" "service nobody, which the file lacks" "write NAME=SERVICE"; do
		has "$out" "$reason"
	done
	is "$(docker service ls -q; docker config ls -q; docker network ls -qf name=bad)" ""

	echo 'services: [' >compose.yaml
	refused "Compose cannot read the project" deploy
	refused "needs the docker command with Compose 2.20" env PATH=/nowhere "$TRITON" deploy
	mkdir impatient && printf '#!/bin/sh\nkill -INT $PPID\n' >impatient/docker && chmod +x impatient/docker
	refused "interrupted before it has changed any service" env PATH="$PWD/impatient" "$TRITON" deploy
	exits 2 deploy compose.yaml
}

# limit test_a_container_sees_what_it_saw_under_compose_and_keeps_its_data 120
test_a_container_sees_what_it_saw_under_compose_and_keeps_its_data() {
	local before look='env | sort; id; pwd; hostname; cat /proc/1/cmdline | tr "\0" "|"; ulimit -n
		cat /conf /inline /run/secrets/* /named/f /anonymous/f /bound/f /settings.json
		stat -c "%a %u" /scratch; df -k /dev/shm /scratch | awk "{ print \$2 }"; grep far /etc/hosts
		for name in db database store alias; do wget -qO- $name/name; done'
	folder_begin taken
	compose_file <<-'END'
		services:
		  app:
		    <<: *idle
		    entrypoint: [sh, -c, "sleep 1000; :", "{{.Task.ID}} $$0"]
		    hostname: app
		    working_dir: /bin
		    group_add: [77]
		    env_file: app.env
		    environment: {A: "$$HOME $$$$ {{.Node.ID}} {{{ }}", B: "two\nlines \"'\\", C: "", D: }
		    ulimits: {nofile: 777}
		    shm_size: 100m
		    tmpfs: ["/scratch:size=1m,uid=5,mode=750"]
		    extra_hosts: ["far:192.0.2.7"]
		    links: [db:database]
		    ports: ["18080:80", "127.0.0.1:18081:81"]
		    secrets: [file, empty]
		    configs: [inline]
		    healthcheck: {test: "true", interval: 200ms}
		    volumes: [named:/named, /anonymous, ./bound:/bound, ./app.env:/conf:ro, ./settings.json:/settings.json]
		  db:
		    <<: *idle
		    command: sh -c 'echo db >/name; exec httpd -f -h /'
		    container_name: store
		    expose: [80]
		    networks: {default: {aliases: [alias]}}
		volumes: {named: }
		secrets: {file: {file: app.env}, empty: {file: empty}}
		configs: {inline: {content: "{{ $$1 }}"}}
	END
	echo "E='\$2y\$10\$x {{'" >app.env
	echo '{}' >settings.json
	touch empty
	"$TRITON" sync .
	docker compose up -d --wait
	docker compose exec -T app sh -c 'echo kept | tee /named/f /anonymous/f /bound/f /settings.json'
	wait_for 10 docker compose exec -T app wget -qO- db/name
	before=$(docker compose exec -T app sh -c "$look")

	echo 'services: {check: {image: busybox, command: "false", restart: "no", expose: [80], depends_on: [app]}}' >"$TMP/check.yaml"
	refused "taken is back at the version before" deploy --no-snapshot -f compose.yaml -f "$TMP/check.yaml"
	is "$(docker compose ps -q | wc -l) $(docker service ls -q)" "2 "

	exits 0 deploy
	has "$out" "takes over from*Open to the world: port 18080/tcp (app:80)?Note*triton forward taken_app:81"
	has "$out" "Snapshots first: *(app:/anonymous)"
	is "$(in_service app "$look")" "$before"
	is "$(docker ps -aqf label=com.docker.compose.project=taken)" ""
	is "$(planned)" "db unchanged, app unchanged"
	"$TRITON" project snapshot taken first
	in_service app 'echo later >/bound/f'
	"$TRITON" project restore taken first --yes

	refused "already runs this as service taken_*docker stack rm taken" docker compose up -d
	is "$(docker ps -aqf label=com.docker.compose.project=taken)" ""
	docker stack rm taken
	wait_for 30 sh -c '! docker ps -aqf name=^taken_ | grep .'
	deploy --no-snapshot
	is "$(in_service app 'cat /anonymous/f')" kept
	docker stack rm taken
	wait_for 30 docker compose up -d
	is "$(docker compose exec -T app cat /named/f /bound/f | xargs)" "kept kept"
	docker compose down
}

# limit test_builds_private_images_networks_and_modes 120
test_builds_private_images_networks_and_modes() {
	need_registry
	folder_begin kinds
	ln -s "$ROOT/build/cache/clients/bin/docker-buildx" "$DOCKER_CONFIG/cli-plugins/"
	export PRIVATE=$REGISTRY/deploy/private:1
	echo secret | docker login -u pusher --password-stdin "$REGISTRY"
	printf 'FROM busybox\nENV FROM=registry\n' | docker build -q -t "$PRIVATE" -
	docker push -q "$PRIVATE" && docker rmi "$PRIVATE"
	compose_file <<-'END'
		services:
		  app:
		    <<: *idle
		    image: kinds-app
		    extra_hosts: ["host.docker.internal:host-gateway"]
		    build:
		      additional_contexts: {base: "service:base"}
		      args: {TEXT: "a$$b, {{c}}"}
		      secrets: [token]
		      dockerfile_inline: |
		        FROM base
		        ARG TEXT
		        RUN --mount=type=secret,id=token echo "$$TEXT" $$(cat /base /run/secrets/token) >/built
		  base:
		    build: {dockerfile_inline: "FROM busybox\nRUN echo base >/base"}
		    scale: 0
		  pulled:
		    <<: *idle
		    image: ${PRIVATE}
		    networks: [inner]
		    volumes: [/cache]
		    deploy: {mode: global, update_config: {monitor: 200ms}}
		  offline: {<<: *idle, network_mode: none}
		  nightly: {image: kinds-app, command: "false", labels: {triton.schedule: "0 3 29 2 *"}}
		networks: {inner: {internal: true, ipam: {config: [{subnet: 172.29.79.0/24}]}}}
		secrets: {token: {environment: TOKEN}}
	END
	echo TOKEN=token >.env
	deploy
	is "$(in_service app 'cat /built')" 'a$b, {{c}} base token'
	has "$(in_service pulled 'echo $FROM; ip a')" "registry*172.29.79."
	has "$(docker service inspect kinds_pulled)" "$PRIVATE@sha256:"
	is "$(deploy --json | jq -r .outcome)" unchanged
	sed -i 's/RUN echo base/RUN false/' compose.yaml
	refused "the image of base could not be built; no service has changed" deploy
}

# The registry gets a newer image under the tag, while the account keeps the older one.
test_pull_updates_tags_and_base_images_with_a_way_back() {
	local tag version
	need_registry
	folder_begin pull
	ln -sf "$ROOT/build/cache/clients/bin/docker-buildx" "$DOCKER_CONFIG/cli-plugins/"
	echo secret | docker login -u pusher --password-stdin "$REGISTRY"
	for version in 1 2; do printf 'FROM busybox\nENV V=%s\n' $version | docker build -q -t pull-v$version -; done
	for tag in "$REGISTRY"/deploy/{plain,base}:1; do
		for version in 1 2; do docker tag pull-v$version "$tag" && docker push -q "$tag"; done
		docker tag pull-v1 "$tag"
	done
	compose_file <<-END
		services:
		  plain: {<<: *idle, image: "$REGISTRY/deploy/plain:1", volumes: [/data]}
		  built: {<<: *idle, image: pull-built, build: {dockerfile_inline: "FROM $REGISTRY/deploy/base:1"}}
	END
	versions() { echo "$(in_service plain 'echo $V') $(in_service built 'echo $V')"; }
	deploy
	is "$(versions)" "1 1"
	has "$(deploy --pull)" "Snapshots first: pull_plain_"
	is "$(versions)" "2 2"
	deploy --rollback
	is "$(versions)" "1 1"

	ssh-keygen -q -t ed25519 -N '' -f "$TMP/tagger"
	"$TRITON" user add tagger --role deploy --key "$TMP/tagger.pub"
	docker tag busybox "$REGISTRY/deploy/plain:1"
	refused "not from its registry; add --pull" deploy
	"$TRITON" user remove tagger
}

test_only_the_folders_own_project_gets_the_data_that_compose_has_left() {
	folder_begin left
	compose_file <<<'services: {app: {<<: *idle, volumes: []}}'
	docker run --rm -v "$PWD/data:/data" busybox touch /data/precious
	PROJECT=staging
	deploy -p staging
	sed -i 's|\[\]|[./data:/data]|' compose.yaml
	deploy -p staging
	is "$(in_service staging_app 'ls /data')" ""
	docker stack rm staging
	# shellcheck disable=SC2034
	PROJECT=left
	deploy --no-snapshot
	is "$(in_service app 'ls /data')" precious
}

test_the_guard_stays_when_compose_recreates_a_container() {
	local old
	folder_begin kept
	compose_file <<<'services: {db: {<<: *idle, environment: [VERSION]}, web: *idle}'
	VERSION=1 docker compose up -d
	"$TRITON" fwrule guard kept-db-1 --as me
	old=$(docker ps -qf name=kept-db-1)
	VERSION=2 docker compose up -d
	[ "$(docker ps -qf name=kept-db-1)" != "$old" ] || fail "it was not recreated"
	is "$("$TRITON" fwrule containers --as me --json | jq -r '.[].name')" kept-db-1
	docker compose down
}

# Like nginx, the proxy looks the name up once.
test_a_proxy_finds_a_renamed_service_again_after_going_back() {
	folder_begin found
	compose_file <<-'END'
		services:
		  app: {<<: *idle, command: httpd -f -h /etc}
		  loose: {<<: *idle, command: httpd -f, ports: ["18173:80"]}
		  proxy:
		    <<: *idle
		    depends_on: [app]
		    command: sh -c 'until wget -O- app/hosts 2>/said; do sleep 0.2; done; httpd -f'
	END
	deploy
	sed -i 's/ app:/ site:/; s/\[app/[site/' compose.yaml
	deploy
	has "$(deploy --rollback)" "proxy  restart*app gets a new address*update --force found_loose"
	wait_for 20 in_service found_proxy 'timeout 2 wget -O- "$(grep -o "[0-9.]*:80" /said)/hosts"'
}

test_changes_by_hand_and_renamed_services() {
	folder_begin names
	compose_file <<-'END'
		services:
		  old: {<<: *idle, command: httpd -f, ports: ["18082:80"], volumes: [./page:/page:ro]}
	END
	echo page >page
	has "$(deploy)" "names is at *:18082"
	docker service scale -d names_old=2
	is "$(planned)" "old unchanged"
	docker service update -d --env-add DEBUG=1 names_old
	has "$(deploy --dry-run)" "old  update   DEBUG; no pause"
	sed -i s/old:/new:/ compose.yaml
	refused "none of the services that names has (old)*-p*--prune" deploy
	exits 0 deploy --prune
	has "$out" "new  create*old  remove"
	has_not "$out" "No longer open"
	is "$(docker service ls --format '{{.Name}}')" names_new
	deploy --rollback
	is "$(docker service ls --format '{{.Name}} {{.Replicas}}')" "names_old 2/2"
}

# limit test_an_update_names_what_it_costs_and_waits_for_dependencies 120
test_an_update_names_what_it_costs_and_waits_for_dependencies() {
	folder_begin chain
	compose_file <<-'END'
		services:
		  app:
		    <<: *idle
		    command: sh -c 'sleep 2; echo $V >/data/version; exec httpd -f -h /data'
		    expose: [80]
		    volumes: [data:/data]
		    deploy: {update_config: {monitor: 2s}}
		  proxy:
		    <<: *idle
		    command: sh -c 'echo $V $$(wget -qO- app/version) >/seen; sleep 1000'
		    depends_on: [app]
		volumes: {data: }
	END
	V=1 deploy
	"$TRITON" fwrule guard "$(docker ps -qf name=chain_proxy)" --as me
	echo 'services: {proxy: {labels: [com.triton.firewall=on]}, app: {deploy: {update_config: {order: start-first}}}}' >mended.yaml
	V=2 exits 0 deploy --dry-run -f compose.yaml -f mended.yaml
	has_not "$out" Note:

	V=2 exits 0 deploy
	has "$out" "app *pauses, since it writes to /data"
	has_not "$out" "connections fail"
	has "$("$TRITON" fwrule containers --json --as me)" "$(docker ps -lqf name=chain_proxy)"
	local opened updated
	opened=$(in_service app 'stat -c %Y /data/version')
	updated=$(date +%s -d "$(docker inspect -f '{{.Created}}' "$(docker ps -lqf name=chain_proxy)")")
	[ "$updated" -ge "$opened" ] || fail "proxy was replaced $((opened - updated)) s before app listened"
	wait_for 10 in_service proxy 'test -s /seen'
	is "$(in_service proxy 'cat /seen')" "2 2"
}

test_a_deploy_opens_only_the_ports_that_are_meant() {
	opened() { deploy --json "$@" | jq -r '.public | join(", ")'; }
	named() { "$TRITON" status --json | jq '[.. | objects | select(.type == "open-port")] | length'; }
	folder_begin closed
	compose_file <<-'END'
		services:
		  web: {<<: *idle, command: httpd -f, ports: ["18071:80"]}
		  db: {<<: *idle, command: httpd -f -p 5432, ports: ["18072:5432"]}
	END
	echo 'services: {web: {ports: ["18073:81"]}}' >compose.override.yaml
	has "$(deploy)" "Open to the world: port 18071/tcp (web:80)?Note" "a database*--publish 18072" \
		"override file*--publish 18073"
	is "$(opened --dry-run -f compose.yaml -f compose.override.yaml)" "port 18071/tcp (web:80), port 18073/tcp (web:81)"
	docker service update -d --publish-add 18072:5432 closed_db
	is "$(named)" 1
	"$TRITON" project snapshot closed open
	is "$(opened --publish 18072 --unpublish 18071)" "port 18072/tcp (db:5432)"
	is "$(named)" 0
	is "$(opened)" "port 18072/tcp (db:5432)"
	local task
	task=$(docker service ps -q -f desired-state=running closed_web)
	has "$(deploy --rollback)" "port 18071 stays closed*--publish 18071"
	is "$(docker service ps -q -f desired-state=running closed_web)" "$task"
	is "$(docker service inspect -f '{{len .Endpoint.Ports}}' closed_web)" 0
	has_not "$(opened --dry-run)" 18071
	deploy
	has "$("$TRITON" project restore closed open --yes)" "port 18071 stays closed"
	is "$(docker service inspect -f '{{len .Endpoint.Ports}}' closed_web)" 0
	has_not "$(opened --dry-run)" 18071
	has "$(opened --publish 18071)" "port 18071/tcp"
	refused "--publish 5432: no service" deploy --publish 5432
}

test_sync_names_or_spares_what_a_container_has_changed() {
	mkdir "$TMP/state" && cd "$TMP/state"
	echo 1 | tee changed gone plain
	"$TRITON" sync .
	docker run --rm -v "$PWD:/s" -w /s busybox sh -c 'echo x | tee changed gone made'
	echo 22 | tee made plain && rm gone
	exits 0 "$TRITON" sync --keep-changed --delete .
	has "$out" "Keeping $PWD/changed*Keeping $PWD/made*Sent 1 file"
	is "$(docker run --rm -v "$PWD:/s" busybox sh -c 'cat /s/*' | xargs)" "x x x 22"
	echo 333 >plain
	refused "has written*/changed and 1 more*--overwrite" "$TRITON" sync --delete .
	is "$(docker run --rm -v "$PWD:/s" busybox sh -c 'cat /s/*' | xargs)" "x x x 22"
	refused "either" "$TRITON" sync --keep-changed --overwrite .
	exits 0 "$TRITON" sync --overwrite .
	has "$out" "Overwriting $PWD/changed*Overwriting $PWD/made"
	has_not "$out" plain
	"$TRITON" sync --delete .
	is "$(docker run --rm -v "$PWD:/s" busybox sh -c 'cat /s/*' | xargs)" "1 x 22 333"
	"$TRITON" sync --delete --overwrite .
	is "$(docker run --rm -v "$PWD:/s" busybox sh -c 'cat /s/*' | xargs)" "1 22 333"
}

test_a_failed_health_check_is_shown_with_its_output() {
	folder_begin sick
	compose_file <<-'END'
		services:
		  web:
		    <<: *idle
		    healthcheck: {test: "$CHECK", interval: 200ms, retries: 2}
	END
	CHECK=true deploy
	CHECK='echo no database; exit 1' refused "sick is back at the version before" deploy
	has "$out" "web: its health check has failed with status 1?  web | no database"
}

test_named_services_are_deployed_alone() {
	folder_begin part
	compose_file <<-'END'
		services:
		  cache: *idle
		  db: {<<: *idle, environment: [V], volumes: ["data$V:/data"], depends_on: [cache]}
		  web: {<<: *idle, environment: [V], volumes: [./site:/site], depends_on: [db], links: ["db:sql"]}
		volumes: {data1: , data2: }
	END
	mkdir site && echo 1 >site/page && export V=1
	refused "the file has no service dv" deploy dv
	has "$(deploy db --host part.example.test=web)" "part.example.test is served once web is deployed"
	is "$(docker service ls --format '{{.Name}}' | sort | xargs)" "part_cache part_db"
	has "$(deploy --dry-run 2>&1)" part.example.test
	is "$(planned --host part.example.test=)" "cache unchanged, db unchanged, web create"
	deploy --host part.example.test=

	echo 2 >site/page && V=2
	refused "changes web; name that service too" deploy db --host part.example.test=web
	has "$(deploy db)" "Deployed db, cache of part"
	is "$(in_service db 'echo $V') $(in_service web 'echo $V $(cat /site/page)')" "2 1 1"
	is "$(planned)" "cache unchanged, db unchanged, web update"
}

test_a_label_added_with_docker_replaces_no_task() {
	local task
	folder_begin relabel
	compose_file <<-'END'
		services:
		  db:
		    <<: *idle
		    restart: always
		    environment: {B: 1, A2: 2, A: 3}
		    healthcheck: {test: "true", interval: 1s}
		    extra_hosts: [b=192.0.2.2, a=192.0.2.1]
		    volumes: [rows:/a, logs:/a/b, /c]
		volumes: {rows: , logs: }
	END
	deploy
	task=$(docker service ps -q relabel_db)
	docker service update -d --label-add note=1 relabel_db
	has "$(deploy)" "labels; no pause"
	is "$(docker service ps -q relabel_db)" "$task"
	in_service relabel_db 'touch /a/b/inner'
	is "$(docker run --rm -v relabel_logs:/v busybox ls /v)" inner
}
