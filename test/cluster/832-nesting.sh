# shellcheck shell=bash
# The grant nesting and `triton forward` of an ordinary account on three nodes.

. test/cluster/lib/tenant.sh

nesting_begin() {
	grep -q ' cgroup2 ' /proc/mounts || skip "there is no cgroup v2"
	tenant_begin
	operator account allow ann nesting
}
node_of() { ann inspect -f '{{.Node.Name}} {{.State.Status}}' "$1"; }
mounts() { ann exec "$1" sh -c 'mount -t tmpfs none /tmp && mkdir -p /sys/fs/cgroup/job'; }
OVERLAY='cd /v; mkdir -p upper work root
	mount -t overlay -o userxattr,lowerdir=/bin,upperdir=upper,workdir=work none root'

test_nesting_containers_drain_and_fail_over() {
	nesting_begin
	service runner --cap-add ALL --mode global
	until_is 30 "n1 n2 n3" nodes_of runner
	mounts "$(task_on runner n2)"
	ann service rm runner

	ann run -d --name free --init --privileged --restart always -e 'constraint:node==~n3' bb:1 sleep 1000
	ann run -d --name tied --init --privileged --restart always -e 'constraint:node==~n3' -v store:/v \
		bb:1 sh -ec "$OVERLAY; rm -f root/cat; touch /ready; exec sleep 1000"
	until_ok 10 ann exec tied busybox test -e /ready || fail "$(ann logs tied 2>&1)"
	operator node drain n3 --move-data
	operator node activate n3
	until_ok 30 ann exec tied busybox test -e /ready
	[[ $(node_of free; node_of tied) != *n3* ]] || fail "they have stayed on n3"
	ann exec tied busybox test -c /v/upper/cat
	mounts free
	ann rm -f tied free

	ann run -d --name free --init --privileged --restart always -e 'constraint:node==~n3' bb:1 sleep 1000
	link_down 3
	until_ok 60 says '^n[12] running' node_of free
	mounts free
	link_up 3
	ann rm -f free
}

test_placement_avoids_a_node_without_cgroup_v2() {
	local i
	[ -d /sys/fs/cgroup/unified ] || skip "this machine has only one version of cgroups"
	nesting_begin
	install /dev/stdin "$C/without-v2" <<-END
		#!/bin/sh
		exec unshare -m --propagation slave sh -c 'umount /sys/fs/cgroup/unified && exec "\$@"' - "$TRITON" "\$@"
	END
	node_stop 3
	TRITON=$C/without-v2 serve_start 3
	until_ok 20 ann run --rm -e constraint:node==n3 bb:1 true
	refused "1 cannot nest containers without cgroup v2" \
		ann create --privileged -e constraint:node==n3 bb:1 true
	for i in 1 2 3 4; do
		ann create --name "job$i" --privileged bb:1 true
		[ "$(node_of "job$i")" != "n3 created" ] || fail "job$i is on n3"
	done
	ann rm job{1..4}
	node_stop 3
	serve_start 3
}

test_forward_follows_a_service_to_other_nodes() {
	local pid
	tenant_begin
	page() { on 1 curl -s -m 5 127.0.0.1:5432; }
	ann service create -d --no-resolve-image --name db --init --constraint node.hostname==n2 \
		-e 'NODE={{.Node.Hostname}}' bb:1 sh -c 'echo $NODE >/tmp/index.html; exec httpd -f -p 127.0.0.1:80 -h /tmp'
	until_is 30 n2 nodes_of db
	nsenter --net="/run/netns/$NS-1" env HOME="$C/laptop" timeout 120 "$TRITON" forward --as ann 5432:db:80 &
	pid=$!
	until_is 10 n2 page
	ann service update -d --constraint-rm node.hostname==n2 --constraint-add node.hostname==n3 db
	until_is 30 n3 page
	kill $pid
	ann service scale -d db=0
	until_ok 20 eval '[ ! "$(nodes_of db)" ]'
	refused "service db has no task that is ready" laptop forward 0:db:80
}
