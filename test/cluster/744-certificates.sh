# shellcheck shell=bash
# nodes 0
# Certificates last 800 days. Nodes that run for longer renew them.

valid_on() { # NODE PORT DAY: what that listener presents now, judged so many days from today
	on "$1" timeout 10 openssl s_client -connect "10.77.0.$1:$2" -CAfile "$C/1/data/ca/cert.pem" \
		-verify_return_error -attime $((EPOCHSECONDS + $3 * 86400)) </dev/null
}

test_they_are_renewed_while_the_nodes_run() {
	local serves day
	[ -x "$ROOT/build/triton-clock" ] || fail "there is no build/triton-clock; run make harness"
	NODES=2 cluster_create
	for i in 1 2; do clock_give $i; done
	on_node 2 web --stop-timeout 0 bb:1 sleep 1000
	serves="$(serve_pid 1) $(serve_pid 2)"
	valid_on 1 2376 790 >/dev/null
	! valid_on 1 2376 810 &>/dev/null || fail "the first certificate does not expire"
	for day in 450 900; do
		for i in 1 2; do clock_set $i $((day * 86400)) 1000; done
		for i in 1 2; do
			for port in 2376 8443 2377; do until_ok 20 valid_on $i $port $((day + 790)); done
		done
		until_ok 20 write_at 2 "day$day"
		until_ok 20 docker_at 1 exec web true # a new connection between the nodes
	done
	is "$(serve_pid 1) $(serve_pid 2)" "$serves"
}
