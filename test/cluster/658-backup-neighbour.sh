# shellcheck shell=bash
# nodes 0
# An incomplete backup is not restored unasked, so no account may keep backups from counting.

t() { "$TRITON" "$@" --run-dir "$RUN/1"; }

begin() {
	command -v restic >/dev/null || skip "restic is missing; run packaging/deps"
	[ -e "$C/1" ] || NODES=1 cluster_create
	cd "$C" || return
	echo secret >key
}

state_restore() { # DEST NAME: onto an empty node of that name, in place of the old one
	local pid
	pid=$(serve_pid 1)
	kill -USR1 "$pid"
	until_ok 60 test ! -e "/proc/$pid"
	node_forget 1
	mkdir "$C/1"
	"$TRITON" restore "$1" --key key --data-dir "$C/1/data"
	NAME=$2 serve_start 1
	until_ok 30 docker_at 1 ps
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

	state_restore dest restored
	has "$(t restore --data dest --key key 2>&1)" "job3 was new when the backup ended"
	t node remove n1
	is "$(docker_at 1 volume ls -q | xargs)" "job1 job2 kept"
	is "$(t status --json | jq .no_content.volumes)" 0
	is "$(docker_at 1 run --rm -v kept:/v bb:1 cat /v/file)" row
}

# limit test_a_volume_that_cannot_be_read_ages_no_other 400
test_a_volume_that_cannot_be_read_ages_no_other() {
	local first
	write() { docker_at 1 run --rm --mount "src=$1,dst=/v,volume-label=com.docker.compose.project=${1%_*}" -w /v bb:1 sh -c "$2"; }
	field() { t status --json | jq -r ".backup.$1"; }
	idle() { [ "$(t status --json | jq '.backup | .runs + [.scheduled.pending // empty] | length')" = 0 ]; }
	backup_again() {
		local before
		before=$(field error)$(field last_good)
		sleep 1 # Backups are named by the second.
		t backup schedule --now
		until_ok 120 eval '[ "$(field error)$(field last_good)" != "$before" ] && idle'
	}
	stored() { t backup list scheduled --key key --json | jq -r "map($1) | join(\" \")"; }
	begin
	"$ROOT/test/online" "$ROOT/packaging/backup" >backup.tar
	t system add backup.tar
	for volume in blog_db shop_db shop_files; do write $volume 'echo 1 >file'; done
	t backup schedule "$PWD/scheduled" --key key --keep 1
	until_ok 120 eval '[ "$(field scheduled.name)" != null ]'
	first=$(stored .name)

	write shop_files 'mkdir d; for i in $(seq 20); do mkdir e; mv d "e/$(printf %0250d 0)"; mv e d; done'
	for version in 2 3 4; do
		for volume in blog_db shop_db; do write $volume "echo $version >file"; done
		backup_again
	done
	has "$(t status)" "shop_files is not in the backup"
	is "$(t volume list --json | jq -r '.[] | select(.name == "blog_db").newest_copy_time')" "$(field scheduled.partial_started)"
	for volume in blog_db shop_db; do write $volume 'echo 5 >file'; done
	t volume restore blog_db
	is "$(write blog_db 'cat file')" 4
	# A project comes back as of one instant, whose backup outlasts --keep.
	t volume restore shop_db
	is "$(write shop_db 'cat file')" 1
	until_is 60 "true false" stored '.complete | tostring'
	is "$(stored .name | cut -d' ' -f1)" "$first"
	t restore --data scheduled --key key --volume operator/shop_files --to picked
	is "$(docker_at 1 run --rm -v picked:/v bb:1 sh -c 'echo /v/*')" /v/file

	state_restore scheduled again
	has "$(t restore --data scheduled --key key 2>&1)" "volume operator/shop_db comes from the older backup $first"
	is "$(for volume in blog_db shop_db shop_files; do write $volume 'cat file'; done | xargs)" "4 1 1"
}
