# shellcheck shell=bash
# nodes 0
# A rack whose addresses all change at once.

renumber() { # SUBNET [COMMAND...]: the command runs while all nodes are down
	local i starts=()
	for i in 1 2 3; do node_stop $i; done
	"${@:2}"
	for i in 1 2 3; do
		on $i ip -4 addr flush dev e0
		on $i ip addr add "$1.$i/24" dev e0
		on $i ip route replace default via "$1.254"
	done
	serve_start 3 --peer "$1.3:2377" &
	starts+=($!)
	for i in 1 2; do
		serve_start $i --peer "$1.$i:2377" --join "$1.3" &
		starts+=($!)
	done
	for i in "${starts[@]}"; do wait "$i"; done
	is "$("$TRITON" node list --json --run-dir "$RUN/1" | jq -r '.[].node.address' | xargs)" \
		"$1.1:2377 $1.2:2377 $1.3:2377"
	for i in 1 2 3; do until_is 20 hello on 3 curl -sf -m 1 "http://$1.$i:8080/"; done
	is "$(docker_at 2 exec web echo reached)" reached
}

test_the_nodes_find_each_other_through_one_peer() {
	cluster_create
	on_node 1 web --stop-timeout 0 -p 8080:80 bb:1 \
		sh -c 'echo hello >/tmp/index.html; exec httpd -f -h /tmp'
	renumber 10.78.0
	renumber 10.79.0 rm -r "$C"/[123]/data/state/db # a power loss: nobody has a record
}
