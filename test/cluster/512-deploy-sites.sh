# shellcheck shell=bash
# nodes 1
# A deploy succeeds when its site answers, also behind a proxy of the project's own.
# shellcheck disable=SC1091,SC2016,SC2154
. test/cluster/lib/door.sh
. test/cluster/lib/project.sh

site_begin() { # PROJECT
	door_prepare
	trap 'as ann stack rm "${FOLDER##*/}"; laptop_jobs_end; operator door disable >/dev/null' EXIT
	touch "$C/laptop.pids"
	project_begin "$1"
	programs_tar | as ann import - box
	cat >"$FOLDER/compose.yaml" <<-'END'
		x-quick: &quick {stop_signal: SIGKILL, deploy: {update_config: {monitor: "${MONITOR:-300ms}"}}}
		services:
		  app:
		    <<: *quick
		    image: box
		    environment:
		      PAGE: |
		        #!/bin/sh
		        echo it says ${STATUS:-200} >&2
		        printf 'Status: ${STATUS:-200} So\r\nLocation: /\r\nContent-Length: 3\r\nConnection: close\r\n\r\napp'
		    labels: {triton.ready.path: "${ASK:-/}"}
		    working_dir: /tmp
		    command: sh -c 'mkdir cgi-bin; echo "$$PAGE" | tee well >cgi-bin/index.cgi; chmod +x cgi-bin/*; sleep ${DELAY:-0}; httpd -f'
	END
}

acme_begin() {
	pebble_start 10.77.0.1
	operator door enable --acme "$ACME" --acme-ca "$C/pebble.crt"
}

operation_problem() { operator status --json | jq -r ".problems[] | select(.name | startswith(\"$1/\")).text"; }

test_a_site_that_answers_5xx_is_no_success_even_without_a_certificate() {
	site_begin errors
	operator door enable --acme none
	STATUS=500 refused "errors stays as it is now" project_deploy --host errors.example.test=app
	has "$out" "app | it says 500" "https://errors.example.test/ fails: it answers with status 500"
	project_deploy
	STATUS=500 refused "errors is back at the version before" project_deploy
	has "$out" "app | it says 500"
	is "$(project_deploy --json | jq -r .outcome)" unchanged
	STATUS=308 refused "redirects to itself" project_deploy
	STATUS=500 ASK=/well project_deploy
	STATUS=500 ASK=none project_deploy
	ASK=well refused "takes a path such as /health" project_deploy
}

# A proxy takes the name over and the networks are split, while a visitor goes on.
test_a_service_hands_over_only_what_its_successor_is_ready_for() {
	local visitor
	site_begin relay
	operator door enable --acme none
	cat >"$FOLDER/compose.yaml" <<-'END'
		x-quick: &quick {image: box, stop_signal: SIGKILL, expose: [80], deploy: {update_config: {monitor: 300ms}}}
		services:
		  db: {<<: *quick, command: httpd -f -h /bin, networks: ["${BACK:-default}"]}
		  app:
		    <<: *quick
		    depends_on: [db]
		    networks: ["${BACK:-default}"]
		    working_dir: /tmp
		    environment:
		      PAGE: |
		        #!/bin/sh
		        wget -qO /dev/null db/sh && echo Status: ${STATUS:-200} || echo Status: 500
		        printf 'Location: http://relay.example.test/\r\n\r\napp'
		    command: sh -c 'mkdir cgi-bin; echo "$$PAGE" >cgi-bin/index.cgi; chmod +x cgi-bin/*;
		      for i in $$(seq ${STEPS:-0}); do echo migrating; sleep 1; done; httpd -f -p ${LISTEN:-80}'
		  proxy: {<<: *quick, profiles: [proxy], command: "sh -c 'sleep 2; echo app >/tmp/index.html; httpd -f -h /tmp'"}
		networks: {back: {}}
	END
	project_deploy --host relay.example.test=app
	STATUS=301 refused "relay is back at the version before" project_deploy
	has "$out" "redirect to each other"
	LISTEN=127.0.0.1:80 refused "127.0.0.1:80" project_deploy --timeout 3s
	until [ -e "$C/visited" ]; do get 1 relay.example.test / -k || :; echo; sleep 0.2; done >"$C/visits" &
	visitor=$!
	BACK=back STEPS=6 project_deploy --timeout 4s
	BACK=back STEPS=6 project_deploy --profile proxy --host relay.example.test=proxy
	touch "$C/visited" && wait $visitor
	is "$(sort -u "$C/visits" | xargs)" app
}

test_a_deploy_waits_for_a_late_route_and_tells_if_going_back_has_not_helped() {
	local agent
	site_begin late
	operator door enable --acme none
	agent=$(docker_at 1 inspect -f '{{.State.Pid}}' "$(docker_at 1 ps -qf label=com.triton.door)")
	kill -STOP "$agent"
	{ until_ok 30 eval 'as ann service ls | grep "late_app.*1/1"' || :; sleep 2; kill -CONT "$agent"; } &
	STATUS=500 refused "it answers with status 500" project_deploy --host late.example.test=app
	wait $!
	has "$(operation_problem late)" "the deploy of late has failed"
	STATUS=500 DELAY='0; exit 1' MONITOR=1m refused "before, but late.example.test still fails" project_deploy
	has "$(operation_problem late)" "late is back at the version before. See"
	as ann service rm late_app
	has "$(project_deploy --dry-run)" "Open to the world: https://late.example.test"
	sed -i 's/^  app:/  renamed:/' "$FOLDER/compose.yaml"
	has "$(project_deploy --dry-run)" "add --host late.example.test=SERVICE"
}

test_an_offline_copy_answers_the_door_and_the_portal_shows_both() {
	local password
	site_begin live
	acme_begin
	project_deploy --host live.example.test=app
	password=$(project_deploy -p preview --from live --host preview.example.test=app --json | jq -r .password)
	visit() { on 9 curl -sk -o /dev/null -w '%{http_code}' --resolve preview.example.test:443:10.77.0.1 "$@" https://preview.example.test/; }
	until_is 30 401 visit
	is "$(visit -u copy:wrong) $(visit -u "copy:$password")" "401 200"
	is "$(project_deploy -p preview --json | jq -c '[.outcome, .password]')" '["unchanged",null]'
	refused "--public is for a copy" project_deploy --public
	has "$(project_deploy -p preview --public)" "preview.example.test will no longer ask for a password"
	is "$(project_deploy -p preview --json | jq -r .outcome)" unchanged
	until_is 30 app get 1 preview.example.test
	project_deploy -p preview --rollback --yes
	until_is 30 401 visit
	is "$(visit -u "copy:$password")" 200
	project_deploy -p preview --rollback --yes
	refused "bad address" at_home "$TRITON" service exec preview_app -- wget -q http://manta.dc1.triton.local/
	if command -v chromium >/dev/null && [ -d "$ROOT/build/cache/npm-browser" ]; then
		mkdir -p "$RUN/.tmp"
		on 9 env HOME="$C/home" NODE_PATH="$ROOT/build/cache/npm-browser/node_modules" TRITON="$TRITON" \
			TMPDIR="$RUN/.tmp" node "$ROOT/test/portal/projects.js"
	fi
	at_home "$TRITON" project remove preview --yes
}

site_problems() { get 1 alert.example.test >/dev/null && sleep 1 && { at_home "$TRITON" status || :; } | grep -c 5xx; }

test_a_site_with_mostly_5xx_for_a_minute_is_a_problem() {
	site_begin alert
	acme_begin
	STATUS=500 ASK=none project_deploy --host alert.example.test=app
	until_is 120 1 site_problems
	project_deploy
	until_is 60 0 site_problems
}

test_behind_its_own_nginx_a_pause_fails_no_request() {
	local load
	site_begin own
	acme_begin
	nginx_tar >/dev/null
	sed -i 's|server {.*|server { listen 80; location / { proxy_pass http://app; } }|' "$C/nginx/nginx.conf"
	tar -C "$C/nginx" -c . | as ann import - nginx
	cat >>"$FOLDER/compose.yaml" <<-END
		    volumes: [data:/data]
		  proxy: {<<: *quick, image: nginx, command: ${NGINX[*]}, ports: ["80:80"], depends_on: [app]}
		volumes: {data: }
	END
	project_deploy --host own.example.test=proxy
	until_is 20 app get 1 own.example.test
	resolving own.example.test 10.77.0.1 wrk -t1 -c2 -d100 --timeout 60 https://own.example.test/well >"$C/wrk" &
	load=$!
	has "$(DELAY=2 project_deploy --no-snapshot)" "pauses, since it writes to /data"
	load_end $load
}

# The servers wait for their clients, and a download is complete only once the streams have ended.
test_a_pause_closes_streams_and_lets_a_download_finish() {
	local name path pids=()
	site_begin pause
	operator door enable --acme none
	nginx_tar >/dev/null
	sed -i 's|server {.*|server { listen 80; location / { proxy_pass http://back; proxy_buffering off; } }|' "$C/nginx/nginx.conf"
	tar -C "$C/nginx" -c . | as ann import - nginx
	cat >"$FOLDER/compose.yaml" <<-'END'
		x-quick: &quick {deploy: {update_config: {monitor: 300ms, order: stop-first}}}
		x-server: &server
		  <<: *quick
		  image: box
		  stop_grace_period: 20s
		  working_dir: /tmp
		  environment:
		    V: $V
		    PAGE: |
		      #!/bin/sh
		      case $$0 in
		      *events) printf 'Content-Type: text/event-stream; charset=utf-8\r\n\r\n' ;;
		      *socket) printf 'Status: 101 So\r\nConnection: Upgrade\r\nUpgrade: chat\r\n\r\n' ;;
		      *) printf 'Content-Type: text/plain\r\n\r\n' ;;
		      esac
		      while pidof events socket; do sleep 0.1; done
		      echo complete
		  command: sh -c 'mkdir cgi-bin; echo "$$PAGE" | tee index.html cgi-bin/events cgi-bin/socket >cgi-bin/download;
		    chmod +x cgi-bin/*; trap "while pidof events socket download; do sleep 0.1; done; sleep 0.2; exit" TERM; httpd -f & wait'
		services:
		  app: {<<: *server, expose: [80]}
		  back: *server
	END
	echo "  proxy: {<<: *quick, image: nginx, command: ${NGINX[*]}, expose: [80], depends_on: [back]}" >>"$FOLDER/compose.yaml"
	V=1 project_deploy --host app.example.test=app --host back.example.test=proxy
	for path in app/events app/socket app/download back/events back/download; do
		name=${path/\//-}
		get 1 "${path%/*}.example.test" "/cgi-bin/${path#*/}" -kNv -m 30 --http1.1 \
			-H 'Connection: Upgrade' -H "Upgrade:$([ $path != app/socket ] || echo ' chat')" &>"$C/$name" &
		pids+=($!)
		until_ok 10 grep -q '^< HTTP/1.1 \(200\|101\)' "$C/$name"
	done
	V=2 project_deploy
	wait "${pids[@]}" || :
	is "$(cd "$C" && grep -lx complete {app,back}-* | xargs)" "app-download back-download"
}

# The proxy's configuration is on the standard input, and becomes /config.yaml.
own_proxy() { # PROGRAM ARGUMENTS
	local name=${1##*/}
	[ -x "$1" ] || skip "no $name (packaging/deps test needs micromamba)"
	cat >"$C/config"
	site_begin "$name"
	acme_begin
	install -D "$C/config" "$C/image/config.yaml" && cp "$C/pebble.crt" "$C/image"
	programs_tar "$1" | as ann import - "$name"
	cat >>"$FOLDER/compose.yaml" <<-END
		  proxy:
		    stop_signal: SIGKILL
		    image: $name
		    command: $name $2
		    environment: {HOME: /data, SSL_CERT_FILE: /pebble.crt}
		    ports: ["80:80", "443:443"]
		    volumes: [data:/data]
		volumes: {data: }
	END
	refused "--host NAME=proxy:443" project_deploy
	project_deploy --host "$name.example.test=proxy:443"
	until_is 20 app get 1 "$name.example.test"
	refused "redirects to itself; use --host $name.example.test=proxy:443" project_deploy --host "$name.example.test=proxy"
	until_is 20 app get 1 "$name.example.test"
}

test_a_project_with_caddy_goes_live() {
	own_proxy "$ROOT/build/cache/caddy/bin/caddy" "run --adapter caddyfile --config /config.yaml" <<-END
		{
		  acme_ca $ACME
		}
		caddy.example.test {
		  reverse_proxy app:80
		}
	END
}

test_a_project_with_traefik_goes_live() {
	own_proxy "$ROOT/build/cache/swarm-clients/bin/traefik" "--configFile=/config.yaml" <<-END
		global: {checkNewVersion: false, sendAnonymousUsage: false}
		entryPoints:
		  web: {address: ":80", http: {redirections: {entryPoint: {to: secure}}}}
		  secure: {address: ":443"}
		certificatesResolvers:
		  ca: {acme: {caServer: "$ACME", storage: /data/acme.json, httpChallenge: {entryPoint: web}}}
		providers: {file: {filename: /config.yaml}}
		http:
		  routers: {app: {rule: 'Host("traefik.example.test")', service: app, tls: {certResolver: ca}}}
		  services: {app: {loadBalancer: {servers: [{url: "http://app"}]}}}
	END
}
