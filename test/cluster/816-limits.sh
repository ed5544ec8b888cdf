# shellcheck shell=bash
# nodes 0
# One account is at all its limits at once, while another deploys and serves.
# shellcheck disable=SC1091
. test/cluster/lib/limits.sh

# MiB of its own that a role may have at its peak. The files of the state, which all map, do not count.
declare -A BOUND=([serve]=16 [api]=1280 [state]=512 [node]=128 [peer]=256 [scheduler]=64 [dns]=32 [blob]=32 [door]=256)

processes() { # prints lines ROLE PID
	local node
	for node in $(seq "$NODES"); do
		echo "serve $(serve_pid "$node")"
		cut -d' ' -f1,2 "$RUN/$node/roles"
	done
	echo "door $(door_pid 1)"
}

memory_check() {
	local role mib
	while read -r role mib; do
		echo "$role: $mib MiB of ${BOUND[$role]:-no bound}"
		((mib <= ${BOUND[$role]:-0})) || fail "the $role role took too much memory"
	done <"$C/memory"
	is "$(wc -l <"$C/memory")" ${#BOUND[@]} "roles that were measured"
}

neighbour_is_unharmed() { # quick|all
	local version=1 roles client sampler door
	door_needs
	NODES=2
	cluster_create
	limits_begin
	trap 'touch "$C/stop"; grep -v ^failed "$C/limits.out" | tail -n 3; laptop_jobs_end; cluster_destroy; rm -rf "${A:?}" "$C"/{1,2,own.crt,stop,memory} "${RUN:?}"/[12]' EXIT
	roles=$(cat "$RUN"/[12]/roles) door=$(door_pid 1)
	on 9 timeout 3000 python3 test/cluster/lib/door-client.py shop.bob.test "$C/stop" 10.77.0.1 >"$C/outcomes" &
	client=$!
	processes | timeout 3000 python3 test/cluster/lib/peak-memory.py "$C/stop" >"$C/memory" &
	sampler=$!

	limits_take_begin "$1"
	until limits_are_settled; do shop_deploy bob $((++version)) && sleep 2; done
	limits_check
	for _ in 1 2 3; do
		shop_deploy bob $((++version))
		is "$(as bob run --rm bb:1 echo hello)" hello
	done
	limits_check
	has "$(operator door log --tail 100000 shop.bob.test | head -n 1)" " bob shop.bob.test 10.77.0.9 200 "

	touch "$C/stop" && wait $client $sampler
	is "$(cat "$C/outcomes")" "10.77.0.1:200" "what bob's visitors saw"
	is "$(cat "$RUN"/[12]/roles) $(door_pid 1)" "$roles $door" "a role or the door has restarted"
	is "$(problems door)" ""
	memory_check
}

test_a_neighbour_notices_none_of_the_quick_limits() { neighbour_is_unharmed quick; }
test_a_neighbour_notices_no_limit_at_all() { neighbour_is_unharmed all; }
