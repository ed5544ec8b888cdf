# shellcheck shell=bash
# Part of test/bench/nodes: HTTPS requests through the door to nginx in a container on the same node,
# beside a bare HAProxy of the same version, Caddy and Traefik on that node, with a bare nginx.
# DOOR_ONLY_RATE=1 leaves out the other figures, and DOOR_SLEEPERS=0 the run with more routes.
# shellcheck disable=SC1091
. test/cluster/lib/door.sh

DOOR_SLEEPERS=${DOOR_SLEEPERS:-1000}
CADDY=$ROOT/build/cache/caddy/bin/caddy
TRAEFIK=$ROOT/build/cache/traefik/bin/traefik

door_job() { # NAMESPACE COMMAND...: runs until the part ends
	nsenter --net="/run/netns/$NS-$1" "${@:2}" &
	DOOR_JOBS+=($!)
}

door_rival() { # NAME PORT PID-OF-ITS-NGINX PID
	DOOR_RIVALS+=("$1=https://bench.test:$2/=$3=$4")
	until_ok 20 on 9 curl -kf --connect-to ::10.77.0.1: "https://bench.test:$2/"
}

door_pids() { # on node 1, with commas: the agent, HAProxy and the log's reader
	local agent
	agent=$(docker_at 1 ps -q --filter label=com.triton.door | while read -r id; do docker_at 1 inspect "$id"; done |
		jq '.[] | select(.Node.Name == "n1").State.Pid')
	echo "$agent,$(pgrep -d, -P "$agent")"
}

door_is_idle() {
	local agent before
	agent=/proc/$(door_pids | cut -d, -f1)/schedstat
	before=$(<"$agent")
	sleep 2
	[ "$(<"$agent")" = "$before" ]
}

door_beside_rivals() { # TITLE
	local door
	door="the door=https://bench.test/=$(docker_at 1 inspect -f '{{.State.Pid}}' nginx)=$(door_pids)"
	echo "$1"
	(resolving bench.test 10.77.0.1 python3 test/bench/slices.py "${DOOR_ROUNDS:-60}" "$door" "${DOOR_RIVALS[@]}")
}

# A second nginx is in a namespace of its own, as any container's is.
door_veth_prepare() {
	ip netns add "$NS-nginx"
	ip link add nginx netns "$NS-1" type veth peer name eth0 netns "$NS-nginx"
	on 1 ip addr add 192.168.97.1/24 dev nginx && on 1 ip link set nginx up
	ip -n "$NS-nginx" addr add 192.168.97.2/24 dev eth0 && ip -n "$NS-nginx" link set eth0 up
}

# The HAProxy of the door's image.
door_bare_prepare() {
	local root=$C/bare
	mkdir "$root"
	tar -xOf "$(door_image)" layer.tar | tar -x -C "$root"
	self_signed "$root/bare" bench.test && cat "$root"/bare.{crt,key} >"$root/bare.pem"
	mkdir -p "$root/dev" && mknod "$root/dev/null" c 1 3
}

door_bare_start() { # NAME PORT ADDRESS-OF-NGINX ITS-PID LOG
	cat >"$C/bare/$2.cfg" <<-END
		listen bare
		  mode http
		  option forwardfor
		  timeout connect 1s
		  timeout client 1m
		  timeout server 1m
		  bind :$2 ssl crt /bare.pem alpn h2,http/1.1
		  server nginx $3:7000
		  ${5:+log $5 format raw local0}
		  ${5:+option httplog}
	END
	door_job 1 chroot "$C/bare" /usr/sbin/haproxy -db -f "/$2.cfg" >"$C/logs/$2"
	door_rival "$1" "$2" "$4" $!
}

door_has() { # NAME PROGRAM
	[ -x "$2" ] && return
	figure "$1" "skipped: packaging/deps bench needs micromamba to install it"
	return 1
}

# Caddy and Traefik have their defaults, but for the log and for all that would contact anybody.
door_caddy_start() { # PID-OF-NGINX
	cat >"$C/bare/Caddyfile" <<-END
		{
			admin off
			auto_https off
			ocsp_stapling off
			persist_config off
		}
		https://bench.test:7446 {
			tls $C/bare/bare.crt $C/bare/bare.key
			log {
				output stdout
			}
			reverse_proxy 127.0.0.1:7000
		}
	END
	door_job 1 env -i "HOME=$C/bare" "$CADDY" run --config "$C/bare/Caddyfile" >"$C/logs/7446" 2>"$C/caddy.err"
	door_rival "Caddy $("$CADDY" version | grep -oE '[0-9]+(\.[0-9]+)+' | head -n 1)" 7446 "$1" $!
}

door_traefik_start() { # PID-OF-NGINX
	cat >"$C/bare/routes.yaml" <<-END
		tls: {certificates: [{certFile: $C/bare/bare.crt, keyFile: $C/bare/bare.key}]}
		http:
		  routers: {nginx: {rule: 'Host("bench.test")', service: nginx, tls: {}}}
		  services: {nginx: {loadBalancer: {servers: [{url: "http://127.0.0.1:7000"}]}}}
	END
	door_job 1 env -i "HOME=$C/bare" "$TRAEFIK" --global.checkNewVersion=false --global.sendAnonymousUsage=false \
		--entryPoints.https.address=:7447 "--providers.file.filename=$C/bare/routes.yaml" \
		"--accessLog.filePath=$C/logs/7447" >"$C/traefik.err" 2>&1
	door_rival "Traefik $("$TRAEFIK" version | awk '$1 == "Version:" { print $2 }')" 7447 "$1" $!
}

# Their logs go to memory, as the door's does.
door_rivals_start() {
	local nginx
	mkdir "$C/logs" && mount -t tmpfs logs "$C/logs"
	door_bare_prepare
	door_veth_prepare
	door_job 1 chroot "$C/nginx" "${NGINX[@]}" 2>/dev/null # both remove one pid file
	nginx=$!
	door_bare_start "bare HAProxy" 7444 127.0.0.1 $nginx stdout
	door_bare_start ". without a log" 7443 127.0.0.1 $nginx ""
	door_job nginx chroot "$C/nginx" "${NGINX[@]}" 2>/dev/null
	door_bare_start ". over a veth pair" 7445 192.168.97.2 $! stdout
	if door_has Caddy "$CADDY"; then door_caddy_start $nginx; fi
	if door_has Traefik "$TRAEFIK"; then door_traefik_start $nginx; fi
}

door_other_figures() {
	local quiet
	figure "an upload over 50 ms, by HTTP/2 and HTTP/1.1 (goal 0.8)" "$(door_uploads)"
	figure "the first byte from a sleeping service (goal: 100 ms on one node, 200 on three)" "$(door_wakes)"
	quiet=$(door_idle_cpu)
	door_sleepers "$DOOR_SLEEPERS"
	figure "CPU of an idle node, and with $DOOR_SLEEPERS sleeping services (goal: 1% more)" "$quiet% and $(door_idle_cpu)%"
}

# httpd's CGI program reads the body.
door_uploads() {
	local protocol
	laptop_job python3 test/bench/delay.py 7050 10.77.0.1 443 50
	until_ok 10 on 9 curl -skf -o /dev/null --connect-to ::127.0.0.1:7050 https://bench.test/
	head -c 100M /dev/zero >"$C/upload"
	for protocol in 2 1.1; do
		on 9 curl -skf --connect-to ::127.0.0.1:7050 "--http$protocol" -H Expect: --data-binary "@$C/upload" -o /dev/null -w '%{speed_upload}\n' https://bench.test/upload/cgi-bin/sink
	done | xargs | awk '{ printf "%.1f and %.1f MB/s: %.2f\n", $1 / 1e6, $2 / 1e6, $1 / $2 }'
	rm "$C/upload"
}

sleeper() { # NAME HOST: a spec
	jq -nc --arg name "$1" --arg host "$2" '{Name: $name, Mode: {Replicated: {Replicas: 0}},
		Labels: {"triton.http.host": $host, "triton.http.path": "/\($name)", "triton.http.strip": "true",
			"triton.scale.min": "0", "triton.scale.idle": "15m"},
		TaskTemplate: {ContainerSpec: {Image: "bb:1", Init: true, Command: ["httpd", "-f", "-h", "/bin"]}}}'
}

# From the end of the handshake. Each service is woken once.
door_wakes() {
	local i
	for i in {1..11}; do
		sleeper "wake$i" bench.test | curl -sSf --unix-socket "$RUN/1/docker.sock" --json @- http://docker/services/create >/dev/null
	done
	sleep 2
	for i in {1..11}; do
		on 9 curl -skf --connect-to ::10.77.0.1: -I -o /dev/null -w '%{time_appconnect} %{time_starttransfer}\n' "https://bench.test/wake$i/sh"
		sleep 0.5
	done | awk '{ print ($2 - $1) * 1000 }' | sort -n | xargs | awk '{ printf "%d ms, from %d to %d\n", $6, $1, $11 }'
	docker_at 1 service rm wake{1..11} >/dev/null
}

door_sleepers() { # COUNT, 250 in each account
	local i login spec requests=()
	accounts_begin
	spec=$(sleeper NAME HOST)
	for ((i = 0; i < $1; i++)); do
		login=sleepy$((i / 250))
		if [ $((i % 250)) = 0 ]; then
			account "$login"
			operator account domain add "$login" "$login.test"
		fi
		: "${spec//NAME/s$i}"
		requests+=(--next -sSfk --cert "$A/$login/cert.pem" --key "$A/$login/key.pem"
			--json "${_/HOST/$login.test}" https://10.77.0.1:2376/services/create)
	done >/dev/null
	on 1 curl "${requests[@]:1}" >/dev/null
}

door_idle_cpu() { # of all processes of node 1, also the door's, in percent of a core
	local before
	ticks() {
		{ ip netns pids "$NS-1"; pgrep -f '^/triton door-agent|/run/door/haproxy.cfg'; } | sort -u | sed 's|.*|/proc/&/stat|' |
			xargs cat 2>/dev/null | sed 's/.*) //' | awk '{ sum += $12 + $13 + $14 + $15 } END { print sum }'
	}
	sleep 15
	before=$(ticks)
	sleep 60
	awk -v ticks=$(($(ticks) - before)) 'BEGIN { printf "%.2f", ticks / 60 }'
}

part_door() {
	local DOOR_JOBS=() DOOR_RIVALS=()
	door_needs
	[ -e "/run/netns/$NS-9" ] || place_create 9
	pebble_start 10.77.0.1
	{
		nginx_tar | docker_at 1 import - nginx:1
		"$TRITON" system add "$(door_image)" --run-dir "$RUN/1"
		"$TRITON" door enable --acme "$ACME" --acme-ca "$C/pebble.crt" --run-dir "$RUN/1"
		"$TRITON" account domain add operator bench.test --run-dir "$RUN/1"
		docker_at 1 run -d --name nginx -e constraint:node==n1 -l triton.http.host=bench.test \
			-l triton.http.port=7000 nginx:1 "${NGINX[@]}"
		# shellcheck disable=SC2016
		docker_at 1 run -d --init --name sink -e constraint:node==n1 -l triton.http.host=bench.test \
			-l triton.http.path=/upload -l triton.http.strip=true bb:1 sh -c 'mkdir /tmp/cgi-bin; cd /tmp
				printf "#!/bin/sh\nbusybox head -c \$CONTENT_LENGTH >/dev/null\necho\n" >cgi-bin/sink
				busybox chmod +x cgi-bin/sink; exec httpd -f'
	} >/dev/null 2>"$C/door.err" || cat "$C/door.err"
	door_rivals_start
	until_ok 20 on 9 curl -kf --connect-to ::10.77.0.1: https://bench.test/
	door_beside_rivals "HTTPS requests (goals: 0.86 of a bare HAProxy, 1.7 times Caddy and Traefik)"
	if [ ! "${DOOR_ONLY_RATE:-}" ]; then
		door_other_figures
	elif ((DOOR_SLEEPERS)); then
		door_sleepers "$DOOR_SLEEPERS"
		sleep 10 # for the nodes to take them in
		until_ok 120 door_is_idle
	fi
	((!DOOR_SLEEPERS)) || door_beside_rivals "The same with $DOOR_SLEEPERS more routes at the door"
	kill "${DOOR_JOBS[@]}"
	umount -l "$C/logs"
	ip netns del "$NS-nginx"
	laptop_jobs_end
	docker_at 1 rm -f nginx sink >/dev/null
	"$TRITON" door disable --run-dir "$RUN/1" >/dev/null
}
