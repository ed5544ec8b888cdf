# shellcheck shell=bash
# Many connections to a published port, from clients at place 6.
# nodes 1

idle_container() { # NAME PUBLISHED-PORT: prints its network namespace
	docker_at 1 run -d --name "$1" -p "$2:80" bb:1 sleep 1000 >/dev/null
	echo "/proc/$(docker_at 1 inspect -f '{{.State.Pid}}' "$1")/ns/net"
}

# An entry that outlives its connection leads that client port to this container for hours.
tracked_as_open() {
	local network
	network=$(docker_at 1 network inspect -f '{{.Id}}' bridge)
	nsenter --net="$RUN/1/netns/$network" grep -c ' ESTABLISHED ' /proc/net/nf_conntrack || true
}

test_a_burst_that_fills_the_backlog_is_served() {
	local netns
	place_create 6
	netns=$(idle_container slow 8080)
	nsenter --net="$netns" python3 test/cluster/lib/slow-server.py &
	server=$!
	trap 'kill $server' EXIT
	until_is 10 slow on 6 curl -sf -m 5 --noproxy '*' http://10.77.0.1:8080/
	link set '*' '*' delay=10
	is "$(on 6 python3 test/cluster/lib/burst.py http://10.77.0.1:8080/)" "600 served"
	until_is 10 0 tracked_as_open
	until_is 10 0 eval "on 1 grep -c ' ESTABLISHED src=10.77.0.6 ' /proc/net/nf_conntrack || true"
}
