# shellcheck shell=bash
# Services that keep their tasks on different nodes, though all of them use one `local` volume.
# nodes 0

operator() { "$TRITON" "$@" --run-dir "$RUN/1"; }
readers() { # SERVICE: the node of each running task, and what that finds in the volume
	local id node
	docker_at 1 ps --filter "label=com.docker.swarm.service.name=$1" --format '{{.ID}} {{.Label "com.triton.node"}}' |
		while read -r id node; do
			[ "$node" = "${LOST:-}" ] || echo "$node:$(docker_at 1 exec "$id" busybox ls /d 2>&1 </dev/null)"
		done | sort | xargs
}
service() { # NAME FLAG...
	docker_at 1 service create -d --no-resolve-image --name "$1" --init --restart-delay 100ms \
		--mount src=data,dst=/d "${@:2}" bb:1 sleep 1000
}
both_show() {
	until_is 40 "$1" readers apart
	until_is 40 "$1" readers everywhere
}

test_a_volume_changes_its_home_under_tasks_that_cannot_follow() {
	cluster_create
	docker_at 1 run --rm -e constraint:node==n1 -v data:/d bb:1 sh -c ': >/d/file'
	service apart --replicas 3 --replicas-max-per-node 1
	service everywhere --mode global
	both_show "n1:file n2:file n3:file"
	operator volume move data n3
	both_show "n1:file n2:file n3:file"

	operator volume snapshot data
	link_down 3
	until_ok 20 eval 'operator status | grep "triton volume restore data"'
	operator volume restore data
	LOST=n3 both_show "n1:file n2:file"
	link_up 3
	until_ok 20 none_is_lost # its old tasks answer before that
	both_show "n1:file n2:file n3:file"

	operator volume move data n3
	operator node remove n3 --force
	both_show "n1: n2:"
}
