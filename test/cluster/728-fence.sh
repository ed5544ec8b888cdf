# shellcheck shell=bash
# nodes 2
# Who stops the users of a volume while their node's serve is down. Node 1 is the only voter.
# shellcheck disable=SC1091
. test/cluster/lib/tenant.sh

writer() { # NODE NAME FLAG...: with a volume that fails over
	volume_on "n$1" "$2" -o snapshot=1h -o failover=snapshot
	laptop volume snapshot "$2"
	ann run -d --name "$2" -v "$2:/d" "${@:3}" bb:1 sh -c 'while :; do echo >>/d/log; sleep 0.1; done'
}
pid_of() { ann inspect -f '{{.State.Pid}}' "$1"; }
place_of() { ann inspect -f '{{.Node.Name}} {{.State.Status}}' "$1"; }

test_the_only_voter_stops_nothing() {
	local leased fenced
	tenant_begin
	writer 1 leased
	writer 1 fenced -l com.triton.on-partition=stop
	leased=$(pid_of leased) fenced=$(pid_of fenced)
	node_stop 1
	sleep 19 # the lease and its grace period
	serve_start 1
	until_ok 30 none_is_lost
	alive "$leased" && alive "$fenced" || fail "a container was stopped"
	is "$(pid_of leased) $(pid_of fenced)" "$leased $fenced"
	ann rm -f leased fenced
}

test_a_restore_stops_the_users_of_its_volume_and_a_partition_all() {
	local restored other
	tenant_begin
	writer 2 restored
	writer 2 other
	restored=$(pid_of restored) other=$(pid_of other)
	node_stop 2
	until_ok 20 says "n2 .* lost" operator node list
	laptop volume restore restored --if-down
	! alive "$restored" || fail "it writes on to the old copy"
	alive "$other" || fail "the user of another volume was stopped"
	until_is 20 "n1 running" place_of restored

	link_down 2
	until_is 60 "n1 running" place_of other
	! alive "$other" || fail "it runs twice"
	ann rm -f restored other
}
