# shellcheck shell=bash
# nodes 0
# Only a complete backup is restored unasked, so no account may keep backups from being complete.

t() { "$TRITON" "$@" --run-dir "$RUN/1"; }

begin() {
	command -v restic >/dev/null || skip "restic is missing; run packaging/deps"
	[ -e "$C/1" ] || NODES=1 cluster_create
	cd "$C" || return
	echo secret >key
}

test_a_project_with_more_volumes_than_one_request_reads() {
	local i mounts=()
	begin
	for i in $(seq 257); do mounts+=(--mount "src=many$i,dst=/v$i,volume-label=com.docker.compose.project=many"); done
	for i in 0 200 400; do docker_at 1 run --rm "${mounts[@]:i:200}" bb:1 true; done
	has "$(t backup --data many --key key 2>&1)" "warning: volume" "more than 256"
	is "$(t backup list many --key key --json | jq -c 'map(.complete)')" "[true]"
	docker_at 1 volume prune -af
}

# A proxy has a new volume written whenever the backup asks for a volume.
test_volumes_that_are_created_all_the_time() {
	local pid
	begin
	docker_at 1 run --rm -v kept:/v bb:1 sh -c 'echo row >/v/file'
	mkdir proxy
	python3 - "$RUN/1/docker.sock" <<-'END' &
		import asyncio, itertools, subprocess, sys
		jobs = itertools.count(1)
		async def pour(source, sink):
		    while data := await source.read(65536):
		        if data.startswith(b"POST /triton/v1/backup/trees"):
		            subprocess.run(["docker", "-H", "unix://" + sys.argv[1], "run", "--rm", "-v", f"job{next(jobs)}:/v", "bb:1", "true"])
		        sink.write(data)
		    sink.close()
		async def serve(asks, answers):
		    reader, writer = await asyncio.open_unix_connection(sys.argv[1])
		    await asyncio.gather(pour(asks, writer), pour(reader, answers))
		async def main():
		    await (await asyncio.start_unix_server(serve, "proxy/docker.sock")).serve_forever()
		asyncio.run(main())
	END
	proxy=$!
	trap 'kill $proxy' EXIT
	until_ok 10 test -S proxy/docker.sock
	"$TRITON" backup --run-dir proxy --data dest --key key
	t backup verify dest --key key

	pid=$(serve_pid 1)
	kill -USR1 "$pid"
	until_ok 60 test ! -e "/proc/$pid"
	node_forget 1
	mkdir "$C/1"
	"$TRITON" restore dest --key key --data-dir "$C/1/data"
	NAME=restored serve_start 1
	until_ok 30 docker_at 1 ps
	has "$(t restore --data dest --key key 2>&1)" "job3 was new when the backup ended"
	t node remove n1
	is "$(docker_at 1 volume ls -q | xargs)" "job1 job2 kept"
	is "$(t status --json | jq .no_content.volumes)" 0
	is "$(docker_at 1 run --rm -v kept:/v bb:1 cat /v/file)" row
}
