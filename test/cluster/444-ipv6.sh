# shellcheck shell=bash
# Servers that have IPv6, with default settings.

knows_ipv6() { sweep_now; "$TRITON" state dump d/ --json --run-dir "$RUN/1" | grep -c 2001:db8:77:; } # how many nodes
has_ipv6() { as six network inspect -f '{{.EnableIPv6}}' "$@" | xargs; }
fetch() { on "$1" curl --noproxy '*' -sfk -m 3 "$2"; } # PLACE URL
SERVER=(bb:1 sh -c 'echo hello >/tmp/index.html; exec httpd -f -h /tmp')

addresses_remove() {
	for i in 1 2 3; do on $i ip addr del "2001:db8:77::$i/64" dev e0; done
	place_remove 4
	until_is 30 0 knows_ipv6
}

test_apis_and_published_ports_answer_over_ipv6() {
	trap addresses_remove EXIT
	place_create 4
	for i in 1 2 3 4; do on $i ip addr add "2001:db8:77::$i/64" dev e0 nodad; done
	is "$(fetch 4 'https://[2001:db8:77::2]:2376/_ping')" OK
	until_is 30 3 knows_ipv6
	accounts_begin && account six
	as six network create --internal inner
	as six network create -o com.docker.network.enable_ipv6=false declined
	as six network create -o com.docker.network.driver.mtu=1000 narrow
	is "$(has_ipv6 bridge net inner declined narrow)" "true true false false false"

	as six run -d --init --name plain --network net -p 8061:80 "${SERVER[@]}"
	as six service create -d --no-resolve-image --init --name tasks --network net -p 8062:80 "${SERVER[@]}"
	has "$(as six port plain)" ::
	for i in 1 2 3; do
		until_is 20 hello fetch 4 "http://[2001:db8:77::$i]:8061"
		until_is 20 hello fetch 4 "http://[2001:db8:77::$i]:8062"
	done

	# Programs that listen on IPv4 alone are still found by their names.
	for name in plain tasks tasks.tasks; do
		is "$(as six exec plain busybox nslookup "$name." | sed -n 's/^Address: //p' | cut -d. -f1)" 172
	done
	is "$(as six exec plain cat /etc/hosts | grep -c ^fd)" 0
	is "$(as six run --rm --sysctl net.ipv6.conf.all.disable_ipv6=1 bb:1 cat /proc/net/if_inet6)" ""
	as six service rm tasks
	as six rm -f plain
}

lone_server_remove() {
	local pid
	if pid=$(serve_pid 4); then
		kill -USR1 "$pid"
		until_ok 60 test ! -e "/proc/$pid/exe"
	fi
	node_forget 4
	place_remove 4
}

# It also has a mount namespace of its own, as a hardened unit would give it.
test_a_single_server_needs_no_ipv4() {
	local at='[2001:db8:6::1]'
	trap lone_server_remove EXIT
	place_create 4
	on 4 ip -4 addr flush dev e0
	on 4 ip addr add 2001:db8:6::1/64 dev e0 nodad
	mkdir -p "$C/4"
	on 4 unshare -m setsid "$TRITON" serve --data-dir "$C/4/data" --run-dir "$RUN/4" --instance "cl$$-4" \
		--uid-base $((UID_BASE + 64)) >"$C/4/serve.out" 2>"$C/4/serve.err" </dev/null &
	serve_await 4
	grep -F "tcp://$at:2376" "$C/4/serve.out"
	grep "mount namespace of its own" "$C/4/serve.err"
	is "$(grep -c "mount namespace" "$C/1/serve.err")" 0

	ssh-keygen -q -t ed25519 -N '' -f "$C/4/key"
	until_ok 10 "$TRITON" account add ann --key "$C/4/key.pub" --run-dir "$RUN/4"
	"$TRITON" token --run-dir "$RUN/4" | grep -F "$at:2377"
	laptop() { on 4 env HOME="$C/4" NO_PROXY='*' "$@"; }
	laptop "$TRITON" setup -q -y -k "$C/4/key" -a ann "https://$at:8443"
	docker_at 1 save bb:1 >"$C/4/image.tar"
	(
		eval "$(laptop SHELL=/bin/sh "$TRITON" env)"
		laptop docker load -i "$C/4/image.tar"
		laptop docker run -d --init -p 8063:80 "${SERVER[@]}"
	)
	until_is 10 hello fetch 4 "http://$at:8063"
	is "$(docker_at 4 network inspect -f '{{.EnableIPv6}}' bridge)" true
	has "$(on 4 nft list chain ip6 "triton-cl$$-4" input)" "udp dport 4789 ip6 saddr != @peers"
	is "$("$TRITON" status --json --run-dir "$RUN/4" | jq -c '[.problems[]?]')" "[]"
}
