# shellcheck shell=bash
# nodes 0
# A restore in the manual's order, with the data arriving after containers began to wait for it.

t() { "$TRITON" "${@:2}" --run-dir "$RUN/$1"; } # NODE ARGUMENT...

test_machines_get_their_names_and_containers_their_images() {
	local i pid run=(run -d --restart always --stop-timeout 0)
	[ "${TEST_LONG:-}" ] || skip "only with TEST_LONG"
	command -v restic >/dev/null || skip "restic is missing; run packaging/deps"
	NODES=2 cluster_create
	cd "$C" || return
	echo secret >key
	docker_at 1 volume create -o snapshot=1h -o failover=snapshot data1
	for i in 1 2 3 4; do
		docker_at 1 "${run[@]}" --name web$i bb:1 sleep 1000
		docker_at 1 "${run[@]}" --name db$i -v data$i:/v bb:1 sleep 1000
	done
	t 1 backup --data dest --key key
	for i in 2 1; do
		pid=$(serve_pid $i)
		kill -USR1 "$pid"
		until_ok 60 test ! -e "/proc/$pid"
		node_forget $i
	done

	for i in 3 4; do place_create $i && mkdir "$C/$i"; done
	"$TRITON" restore dest --key key --data-dir "$C/3/data"
	NAME=n1 serve_start 3
	NAME=n2 join 4 3
	is "$(status_at 3 | jq -r '.nodes[].name' | sort | xargs)" "n1 n1-old n2 n2-old"
	t 3 node drain n1 # the image is loaded there, and needed on the other
	until_is 60 n2 docker_at 3 inspect -f '{{.Node.Name}}' web1
	t 3 restore --data dest --key key >said 2>&1 &
	pid=$!
	while alive $pid; do # each node has always just failed to fetch the image
		docker_at 3 restart web{1..4} &>/dev/null || true
	done
	wait $pid
	t 3 volume list >>said
	! grep -E 'warning|did not start|failover' said || fail "the restore complains"
	is "$(docker_at 3 ps -qf name=^db | wc -l)" 4
}
