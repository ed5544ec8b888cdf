# shellcheck shell=bash disable=SC2016,SC2164
# nodes 0
# A backup that was taken during a deploy.
. test/cluster/lib/people.sh

# The operation can neither go on nor go back before the images are there.
test_it_ends_with_the_code_and_the_schema_of_one_release() {
	local pid client
	command -v restic >/dev/null || skip "restic is missing; run packaging/deps"
	NODES=1 cluster_create
	people_begin
	trap - EXIT
	project_begin blog <<-'END'
		services:
		  migrate: {image: busybox, environment: [V=1], volumes: [rows:/d], command: sh -c 'sleep $$((V * 12 - 12)); echo $$V >/d/schema'}
		  web: {<<: *idle, environment: [V=1], volumes: [rows:/d], depends_on: {migrate: {condition: service_completed_successfully}}}
		volumes: {rows: {}}
	END
	by owner deploy --yes
	sed -i 's/V=1/V=2/' compose.yaml
	echo secret >"$C/key"
	by owner deploy --yes &
	client=$!
	until_ok 30 eval "ann ps | grep blog_migrate"
	"$TRITON" backup --run-dir "$RUN/1" --data "$C/dest" --key "$C/key"
	pid=$(serve_pid 1)
	kill -KILL "$pid"
	until_ok 20 test ! -e "/proc/$pid"
	cluster_sweep
	wait $client || true
	node_forget 1

	mkdir "$C/1"
	"$TRITON" restore "$C/dest" --key "$C/key" --data-dir "$C/1/data"
	NAME=restored serve_start 1
	until_ok 30 ann ps
	sleep 8 # an operation without a node is taken over sooner
	is "$(grep -c 'operation resumed' "$C/1/serve.err")" 0
	"$TRITON" restore --run-dir "$RUN/1" --data "$C/dest" --key "$C/key"
	by owner project wait blog || by owner project show blog
	is "$(grep -c 'operation resumed' "$C/1/serve.err")" 1
	until_ok 60 inside blog_web true
	until_is 60 0 eval "ann service ps -q -f desired-state=running blog_migrate | wc -l"
	is "$(inside blog_web 'cat /d/schema')" "$(inside blog_web 'echo $V')"
}
