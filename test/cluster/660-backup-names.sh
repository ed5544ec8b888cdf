# shellcheck shell=bash
# nodes 0
# A restore on machines that have the names of the lost ones.
. test/cluster/lib/people.sh

t() { "$TRITON" "${@:2}" --run-dir "$RUN/$1"; } # NODE ARGUMENT...
homes() { t "$1" volume list --json | jq -r '.[] | select((.node // "") != "") | "\(.name)@\(.node)"' | sort | xargs; }
running() { docker_at "$1" service ps -f desired-state=running --format '{{.Node}} {{.CurrentState}}' pinned | cut -d' ' -f1,2; }

# n1 has no successor, so its volume must not take the place of one that comes after it.
test_each_volume_returns_to_the_node_of_its_name() {
	local i pid task out
	command -v restic >/dev/null || skip "restic is missing; run packaging/deps"
	NODES=3 cluster_create
	cd "$C" || return
	echo secret >key
	docker_at 1 volume create -o scope=node data
	for i in 1 2 3; do
		docker_at 1 run --rm -e "constraint:node==n$i" -v data:/d -v "plain$i:/p" bb:1 sh -c "echo n$i >/d/home"
		[ $i = 3 ] || docker_at 1 volume rm "plain$i"
	done
	docker_at 1 service create -d --no-resolve-image --name pinned --init --restart-delay 100ms \
		--constraint node.hostname==n2 --mount type=volume,source=data,target=/d bb:1 sleep 1000
	until_is 30 "n2 Running" running 1
	people_begin
	trap - EXIT # it would tidy up on a node that is gone by then
	(
		project_begin live <<<'services: {web: {<<: *idle, volumes: [/rows]}}'
		by owner deploy --yes && by owner deploy --yes -p trial --from live
	)
	t 1 backup --data dest --key key
	for i in 3 2 1; do
		pid=$(serve_pid $i)
		kill -KILL "$pid"
		until_ok 60 test ! -e "/proc/$pid"
	done
	cluster_sweep
	for i in 3 2 1; do node_forget $i; done

	for i in 4 5 6; do place_create $i && mkdir "$C/$i"; done
	"$TRITON" restore dest --key key --data-dir "$C/4/data"
	NAME=n3 serve_start 4
	NAME=n2 join 5 4
	NAME=other join 6 4
	refused "waits for the data of backup" t 4 volume restore plain3 --if-down
	until_ok 30 eval "docker_at 4 service ps --no-trunc pinned | grep 'brings it back from backup'"
	out=$(t 4 restore --data dest --key key 2>&1) || fail "$out"
	is "$(grep -o 'is gone with project [a-z]*' <<<"$out")" "is gone with project trial"
	is "$(homes 4)" "data.n1@other data.n2@n2 data.n3@n3 plain3@n3"
	is "$(grep -c -- '-old".*"state":"up"' "$C/4/serve.err")" 0
	until_is 60 "n2 Running" running 4
	task=$(docker_at 4 ps -q -f name=^pinned -f status=running)
	docker_at 4 kill "$task"
	until_ok 60 eval "docker_at 4 ps -q -f name=^pinned -f status=running | grep -v $task"
	is "$(docker_at 4 exec "$(docker_at 4 ps -q -f name=^pinned -f status=running)" cat /d/home)" n2
}
