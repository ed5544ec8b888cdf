# shellcheck shell=bash disable=SC2154,SC2016,SC2164
# A deployed service behaves as Compose's container does (docs/applications/deploy.md).
. test/e2e/lib/deploy.sh

test_a_name_on_a_shared_network_means_the_own_projects_service() {
	local ask='for i in $(seq 12); do wget -qO- db; done | sort -u'
	folder_begin live
	trap 'docker stack rm staging live >/dev/null 2>&1' EXIT
	docker network create common
	compose_file <<-'END'
		services:
		  db:
		    <<: *idle
		    command: sh -c 'echo $COMPOSE_PROJECT_NAME >/index.html; exec httpd -f -h /'
		    expose: [80]
		  web: *idle
		networks: {default: {name: common, external: true}}
	END
	deploy
	deploy -p staging
	is "$(in_service live_web "$ask") $(in_service staging_web "$ask")" "live staging"
	is "$(in_service live_web 'wget -qO- staging_db')" staging
	refused "several stacks have a service web" env -C / "$TRITON" service run web -- true
	is "$(in_service db 'cat /index.html') $(COMPOSE_PROJECT_NAME=staging in_service db 'cat /index.html')" "live staging"

	docker service rm staging_db
	mkdir -p ../blog/dumps && cd ../blog/dumps
	echo 'services: {db: {image: "${UNSET:?}"}}' >../compose.yaml
	refused "blog, the project of this folder, has no service db*live_db" in_service db true
	echo 'services: {db: {image: busybox}, live: {image: busybox}}' >../compose.yaml
	refused "blog, the project of this folder" "$TRITON" service run db -- true
	refused "blog, the project of this folder" in_service live true
	has "$("$TRITON" service list live)" live_db
	is "$(cd / && in_service db 'cat /index.html')" live
}

test_the_plan_says_that_a_network_keeps_its_options_and_what_to_type() {
	folder_begin nets
	network() { compose_file <<<"services: {web: *idle}"$'\n'"networks: {default: {$1}}"; } # KEYS
	network 'labels: {a: b}, driver_opts: {com.docker.network.driver.mtu: 1400}, ipam: {config: [{subnet: 172.29.72.0/24, gateway: 172.29.72.9}]}'
	deploy
	has_not "$(deploy --dry-run)" "network nets_default"
	network 'labels: {a: c}, enable_ipv6: true, ipam: {config: [{subnet: 172.29.73.0/24}]}'
	has "$(deploy --dry-run)" "has no effect: *driver_opts, ipam, labels; run ?docker stack rm nets"
	network 'internal: true'
	has "$(deploy)" "nets_default stays as it is*no effect: internal*name: nets_default-2"
	network 'internal: true, name: nets_default-2'
	has_not "$(deploy)" "no effect"
	has_not "$(in_service web 'ip route')" default
}

test_the_plan_says_that_a_port_is_open_on_both_families() {
	folder_begin families
	compose_file <<<'services: {web: {<<: *idle, ports: ["0.0.0.0:18090:80", "18091:81"]}}'
	exits 0 deploy --dry-run
	has "$out" "port 18090 is open on both IPv4 and IPv6"
	has_not "$out" "18091 is open"
}

serves() { [ "$(in_service "$1" "wget -qO- $2")" = "$3" ]; } # SERVICE URL TEXT
healthy() { [ "$(docker inspect -f '{{.State.Health.Status}} {{.RestartCount}}' "$1")" = "healthy $2" ]; }

# limit test_a_container_outlasts_a_crash_and_a_long_recovery 120
test_a_container_outlasts_a_crash_and_a_long_recovery() {
	local id
	folder_begin crash
	compose_file <<-'END'
		services:
		  db:
		    <<: *idle
		    init: true
		    restart: always
		    command: sh -c 'echo >>/starts; [ ! -e /index.html ] || sleep 3; hostname >/index.html; httpd -f -h /'
		    healthcheck: {test: "wget -qO- db", interval: 300ms, retries: 2}
	END
	deploy
	id=$(docker ps -qf name=crash_db)
	docker exec -d "$id" sh -c 'kill -9 $(pidof httpd)'
	wait_for 30 healthy "$id" 1
	is "$(docker exec "$id" sh -c 'wc -l </starts; cat /index.html' | xargs)" "2 $id"

	"$TRITON" service wait crash
	docker exec "$id" rm /index.html # a check that it has passed now fails
	wait_for 30 serves db db "$id"
	is "$(docker ps -aqf name=crash_db) $(docker exec "$id" sh -c 'wc -l </starts')" "$id 3"
}

# limit test_a_first_deploy_starts_what_compose_starts 120
test_a_first_deploy_starts_what_compose_starts() {
	local long=consumer-of-the-subscriptions-for-all-the-generic-counters-too
	folder_begin first
	compose_file <<-END
		services:
		  db:
		    <<: *idle
		    command: sh -c 'nc -l -p 7000 -e true; echo ready >/index.html; exec httpd -f -h /'
		    healthcheck: {test: "wget -qO- 127.0.0.1", interval: 300ms, retries: 1}
		    networks: {default: {ipv4_address: 172.29.71.2}}
		  setup: {<<: *idle, command: "sh -c 'until nc db 7000; do sleep 0.2; done'", depends_on: [db, helper]}
		  helper:
		    image: busybox
		    command: sh -c 'echo it exists; exit 1'
		    deploy: {update_config: {monitor: 1m}}
		  extra: {<<: *idle, healthcheck: {test: "false", interval: 200ms, retries: 1}}
		  $long:
		    <<: *idle
		    command: sh -c 'httpd -f -h /data -p \$\$(ping -c1 -W1 $long | grep -om1 "172[.0-9]*"):80'
		    platform: linux/s390x
		    environment: {A: a}
		    volumes: [data:/data]
		    networks: {default: {ipv4_address: 172.29.71.3}}
		    depends_on: {extra: {condition: service_healthy, required: false}}
		    deploy: {restart_policy: {condition: unless-stopped}, update_config: {monitor: 200ms}}
		    pre_start:
		      - {command: "sh -c 'echo -n \$\$A\$\$B >/data/index.html'", environment: {B: b}}
		      - {command: "sh -c 'echo c >>/data/index.html'", image: busybox}
		networks: {default: {ipam: {config: [{subnet: 172.29.71.0/24}]}}}
		volumes: {data: }
	END
	exits 0 deploy --timeout 40s
	has "$out" "no node runs the platform linux/s390x"
	has "$out" "helper: warning: *non-zero exit (1)*helper | it exists"
	has "$out" "extra: warning: *its health check fails"
	wait_for 10 serves extra 172.29.71.3 abc
	is "$(in_service extra "wget -qO- 172.29.71.2 $long" | xargs)" "ready abc"
	is "$(docker service logs --raw first_helper)" "it exists"
	has_not "$("$TRITON" status --as me 2>&1 || true)" first_helper
}

test_a_fixed_ipv6_address_leads_to_each_version() {
	local version
	folder_begin six
	compose_file <<-'END'
		services:
		  db:
		    <<: *idle
		    command: sh -c 'echo $V >/index.html; exec httpd -f -h /'
		    networks: {default: {ipv6_address: "fd29:71::2"}}
		  client: *idle
		networks: {default: {enable_ipv6: true, ipam: {config: [{subnet: "fd29:71::/64"}]}}}
	END
	for version in 1 2; do
		V=$version deploy
		wait_for 10 serves client 'http://[fd29:71::2]/' $version
	done
}

test_a_first_deploy_that_keeps_crashing_fails_at_the_time_limit() {
	folder_begin loop
	compose_file <<<'services: {app: {image: busybox, restart: always, command: "sh -c \"echo no key; exit 3\""}}'
	exits 1 deploy --timeout 5s
	has "$out" "app | no key"
	has "$out" "app has failed: *status 3"
	is "$(docker ps -aqf name=loop_app | wc -l)" 1
}

# limit test_an_update_fails_no_connection_and_leaves_time_to_stop 150
test_an_update_fails_no_connection_and_leaves_time_to_stop() {
	folder_begin next
	compose_file <<-'END'
		services:
		  slow: &slow {<<: *idle, command: "sh -c 'sleep 2; echo $V >/index.html; exec httpd -f -p 5000 -h /'"}
		  writer: {<<: *slow, volumes: [data:/data]}
		  proxy: *idle
		  worker:
		    <<: *idle
		    command: sh -c 'trap "sleep $$((24 - $V * 12)); exit" TERM; sleep 900 & wait'
		    stop_signal: SIGTERM
		    stop_grace_period: 1m
		volumes: {data: }
	END
	V=1 deploy
	wait_for 20 serves proxy "slow:5000 writer:5000" $'1\n1'
	docker exec -d next-proxy-1 sh -c 'for name in slow writer; do
		while sleep 0.1; do wget -qO- $name:5000; done >/$name 2>&1 & done; wait'
	wait_for 10 in_service proxy 'test -s /slow -a -s /writer'
	V=2 deploy --timeout 10s
	wait_for 20 in_service proxy 'grep -x 2 /slow && grep -x 2 /writer'
	is "$(in_service proxy 'sort -u /slow /writer' | xargs)" "1 2"
	is "$(docker ps -aqf name=next_worker | xargs docker inspect | jq '.[0].State.StartedAt > .[1].State.FinishedAt')" true
}

listening_of() { # SERVICE
	docker service ps -q "$1" | head -n 1 | xargs docker inspect --type task | jq -r '.[0].Status.Listening | join(" ")'
}

# limit test_a_slow_start_an_ended_service_and_a_wrong_address_are_told_apart 120
test_a_slow_start_an_ended_service_and_a_wrong_address_are_told_apart() {
	folder_begin told
	compose_file <<-'END'
		services:
		  bucket: {image: busybox, restart: on-failure, command: "true"}
		  web:
		    <<: *idle
		    command: sh -c '${FIRST:-:}; exec httpd -f -h /etc -p 5000'
		    ports: ["18092:5000"]
		    healthcheck: {test: "wget -qO- 127.0.0.1:5000/passwd", interval: 300ms, retries: 3, timeout: "${LIMIT:-30s}"}
	END
	deploy
	has "$("$TRITON" service wait told)" "told_bucket: ended: it has ended with status 0"
	# Its port opens a while before a check passes, as it does with a long interval.
	local migrate='for i in 1 2 3; do echo migrating; sleep 1; done' unwell='httpd -f -h /tmp -p 5000'
	FIRST="$migrate; timeout 2 $unwell" deploy
	FIRST="$migrate; $unwell -v" LIMIT=1s refused "unhealthy container" deploy
	FIRST='sleep 900' refused "unhealthy container" deploy
	docker service create -d --name told_local --label com.docker.stack.namespace=told -p 18093:5000 \
		--stop-signal KILL busybox sh -c 'httpd -p [::1]:3000; httpd -f -p 127.0.0.1:5000'
	wait_for 20 eval '[ "$(listening_of told_local)" = "[::1]:3000 127.0.0.1:5000" ]'
	has "$("$TRITON" service list told_local)" "it listens only on 127.0.0.1:5000, which nothing outside"
}

test_compose_run_gets_the_deployed_files() {
	folder_begin once
	compose_file <<<'services: {web: {<<: *idle, volumes: [./data:/data, ./static:/static:ro, ./conf:/conf:ro]}}'
	mkdir data static && echo page >static/index && echo setting >conf
	docker run --rm -v "$PWD/data:/data" busybox true
	has_not "$(deploy)" "account's tree"
	in_service once_web 'echo order >/data/row'
	is "$(docker compose run --rm -T web sh -c 'cat /data/row /static/index /conf; echo new >/data/row' | xargs)" "order page setting"
	is "$(in_service once_web 'cat /data/row')" new
	refused "triton service run once_web" docker compose run --rm -T -v "$PWD/other:/data" web true

	# So does a plain container, unless it could write there, or the path could mean other files too.
	backup() { docker run --rm -v "$PWD/data:/d:ro" busybox tar -c -C /d . | tar -xO; }
	is "$(backup)" new
	is "$(docker run --rm --mount "type=bind,src=$PWD/data/row,dst=/f,ro" busybox cat /f)" new
	has "$(docker run --rm -v "$PWD:/all" busybox true 2>&1)" "lacks the data of project once*/deploy/once/files/data"
	has "$(docker run --rm -v "$PWD/data:/d" busybox rm -f /d/row 2>&1)" "for that, bind /deploy/once/files/data"
	is "$(backup)" new
	echo stale >data/row && "$TRITON" sync data && rm data/row
	has "$(backup 2>&1)" stale "for that, bind /deploy/once/files/data"
	"$TRITON" bind remove "$PWD/data"
	cp -r "$PWD" ../once-in-ci
	(cd ../once-in-ci && echo more >static/more && deploy -p once --no-snapshot && is "$(backup)" new)

	docker stack rm once
	is "$(backup)" new
	docker create --name once-web-1 --label=com.docker.compose.{project=once,service=web,oneoff=False} busybox true
	refused "the project's data is in the volume triton-binds.once" deploy
	docker rm once-web-1
	deploy
	is "$(in_service once_web 'cat /data/row')" new
}

test_a_tool_in_a_profile_shares_the_projects_files() {
	folder_begin kit
	compose_file <<-'END'
		services:
		  web: {<<: *idle, volumes: [./certs:/certs:ro, ./conf:/conf:ro], secrets: [key]}
		  tool:
		    image: busybox
		    profiles: [tools]
		    secrets: [key]
		    volumes: [./sql:/sql, ./certs:/out, ./conf:/settings:ro, ./dumps:/dumps, ../common:/common:ro]
		  whole: {image: busybox, profiles: [tools], volumes: [.:/all]}
		secrets: {key: {file: key.txt}}
	END
	tool() { docker compose run --rm -T tool sh -c "$1" | xargs; } # SCRIPT
	mkdir sql certs ../common && echo 1 | tee sql/{a,b} conf ../common/c key.txt
	has "$(deploy)" "./sql is sent for ?docker compose run tool"
	is "$(tool 'cat /sql/* /settings /common/c /run/secrets/key; echo new | tee /out/cert >/dumps/d')" "1 1 1 1 1"
	is "$(in_service web 'cat /certs/cert')" new
	is "$(deploy --json | jq -r .outcome)" unchanged
	echo 2 >sql/a && rm sql/b
	has "$(deploy --no-snapshot)" "web  unchanged"
	is "$(tool 'cat /sql/* /dumps/d')" "2 new"
	refused 'kit lacks ./other; run `triton deploy`' docker compose run --rm -T -v "$PWD/other:/other" tool true
	refused 'kit lacks .; *triton sync .' docker compose run --rm -T whole true
}

has_started() { [ "$(docker exec "$1" sh -c 'wc -l </starts')" = "$2" ]; } # CONTAINER TIMES

# limit test_the_commands_of_compose_work_or_say_what_to_type 150
test_the_commands_of_compose_work_or_say_what_to_type() {
	local id compose name starts=1
	folder_begin tools
	compose_file <<-'END'
		services:
		  web: {<<: *idle, command: "sh -c 'echo hello; echo >>/starts; httpd; sleep 900'", container_name: front, ports: ["18092:80"]}
		  once: {image: busybox, command: echo prepared}
		  worker: {<<: *idle, depends_on: [web]}
	END
	exits 0 deploy
	has "$out" 'Note: once*run only once'
	has_not "$out" 'docker compose'
	has_not "$(deploy --dry-run)" Note:
	id=$(docker ps -qf name=tools_web)
	wait_for 10 has_started "$id" $starts
	for compose in "$ROOT"/build/cache/{clients,compose2}/bin/docker-compose; do
		is "$($compose ps -a --format '{{.Name}} {{.State}}' | xargs)" "front running tools-once-1 exited tools-worker-1 running"
		has "$($compose logs web)" "front*hello"
		is "$($compose port web 80)" 0.0.0.0:18092
		is "$($compose ls -q 2>&1)" tools
		$compose cp compose.yaml web:/copied
		$compose exec -T web rm /copied
		is "$($compose run --rm -T web echo alone)" alone
		is "$($compose run --rm -T --no-deps worker echo alone)" alone
		refused "docker compose run --no-deps" "$compose" run --rm -T worker true
		$compose restart
		wait_for 10 has_started "$id" $((++starts))
		refused "docker service scale tools_web=0" "$compose" stop web
		refused "docker stack rm tools" "$compose" down
		refused "triton deploy" "$compose" up -d
		refused "docker service update --force tools_once" "$compose" start once
	done
	is "$("$TRITON" service run worker -- echo short)" short
	has "$("$TRITON" service wait worker) $("$TRITON" service list worker)" "tools_worker: *tools_worker "
	for name in front "$id" "$(docker ps -f name=tools_web --format '{{.Names}}')"; do
		refused "docker service scale tools_web=0" docker stop "$name"
		refused "docker service scale tools_web=0" docker kill "$name"
		refused "docker service scale tools_web=0" docker rm -f "$name"
		docker kill -s WINCH "$name"
	done
	is "$(docker exec front sh -c 'hostname; wc -l </starts' | xargs)" "$id 3"
	is "$(planned)" "once unchanged, web unchanged, worker unchanged"
}

test_the_table_of_keys_has_all_of_composes_schema() {
	folder_begin schema
	python3 - "$DOCKER_CONFIG/cli-plugins/docker-compose" "$ROOT/docs/applications/compose-keys.md" <<-'END'
		import json, sys
		program = open(sys.argv[1], "rb").read()
		begin = program.rindex(b"{", 0, program.index(b'"$id": "compose_spec.json"'))
		schema = json.JSONDecoder().raw_decode(program[begin : begin + 500000].decode("latin-1"))[0]
		rows = [line.split("|") for line in open(sys.argv[2]) if line.startswith("|")]
		parts = {"services.*": "service", "services.*.pre_start": "pre_start_hook", "services.*.deploy": "deployment"}
		for section, part in parts.items():
		    listed = "".join(row[2] for row in rows if row[1].strip(" `") == section)
		    lacking = [key for key in schema["$defs"][part]["properties"] if f"`{key}`" not in listed]
		    assert not lacking, (section, lacking)
	END
	compose_file <<<'services: {app: {build: {context: ., ssh: [id=/key]}}}'
	refused "load the key with ssh-add" deploy
}

test_a_failed_deploy_says_if_the_version_before_does_not_run_either() {
	folder_begin both
	compose_file <<-'END'
		services:
		  db: {<<: *idle, restart: "no", command: "sh -c 'until [ -e /end ]; do sleep 0.1; done; exit 1'"}
	END
	deploy
	in_service both_db 'touch /end' || true # the container's end may kill the command
	wait_for 10 eval 'docker service ps both_db | grep -q Failed'
	refused "both_db: failed" "$TRITON" service wait both_db
	printf 'services: {gate: {image: busybox, command: "false"}, db: {depends_on: {gate: {condition: service_completed_successfully}}}}' >gate.yaml
	refused "the version before, in which these do not run: db" deploy -f compose.yaml -f gate.yaml
}
