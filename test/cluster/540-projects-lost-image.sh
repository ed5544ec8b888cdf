# shellcheck shell=bash disable=SC2016,SC2164
# nodes 0
# A project whose releases have lost their images.
. test/cluster/lib/people.sh

images_lose() {
	local pid
	"$TRITON" backup --run-dir "$RUN/1" "$C/backup"
	pid=$(serve_pid 1)
	kill -USR1 "$pid"
	until_ok 20 test ! -e "/proc/$pid"
	node_forget 1
	mkdir "$C/1"
	"$TRITON" restore --data-dir "$C/1/data" "$C/backup"
	NAME=restored serve_start 1
	until_ok 30 ann ps
}

test_a_restore_can_leave_a_lost_release_and_never_goes_to_one() {
	local task
	NODES=1 cluster_create
	people_begin
	project_begin shop <<<'services: {web: {<<: *idle, environment: [V=1]}}'
	by owner deploy --yes
	by owner project snapshot shop one
	ann save -o "$C/bb.tar" bb:1
	tar -c -C "$C/busybox" . -C "$PWD" compose.yaml | ann import - bb:2
	sed -i 's/bb:1/bb:2/; s/V=1/V=2/' compose.yaml
	by owner deploy --yes
	by owner project snapshot shop two
	images_lose
	ann load -i "$C/bb.tar"

	by owner project restore shop one --yes
	is "$(inside shop_web 'echo $V')" 1
	task=$(inside shop_web hostname)
	refused "an image of release 2 was not in the backup" by owner project restore shop two --yes
	refused "an image of release 2 was not in the backup" by owner deploy --yes --rollback --to 2
	is "$(inside shop_web hostname)" "$task"
}
