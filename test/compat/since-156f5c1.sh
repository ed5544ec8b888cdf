# shellcheck shell=bash
# What the fixtures have from release 0.7.0 on: the records and releases of projects, a project's
# snapshot, a copy of a project, and snapshots that patch single pages. See lib.sh.

COPY=trial

# The restore of a backup with data removes the copy, so the records leave it out.
without_the_copy() { grep -v $COPY; }

populate_copy() {
	as_ann project snapshot blog kept
	echo "written after the snapshot" >"$C/later"
	client ann docker cp "$C/later" "$(project_task blog):/data/"
	project_deploy blog -p $COPY --from blog
	echo "written in the copy" >"$C/written"
	client ann docker cp "$C/written" "$(project_task $COPY):/data/"
	copy_serves 2
}

copy_serves() { # VERSION
	until_is 30 "blog settings $1 page $1 sent written in blog written in the copy" project_page $COPY
}

table_file() { echo "$C/1/data/fs/volumes/boss/tables/_data/table"; }

# The table after that many snapshots. Each changes two pages of another block.
table_after() { # COUNT
	python3 - "$1" <<-'END'
		import sys
		table = bytearray(b"".join(b"%4095d\n" % page for page in range(1024)))
		for n in range(1, int(sys.argv[1]) + 1):
		    for page in 70 * n, 70 * n + 9:
		        table[page * 4096:page * 4096 + 8] = b"change %d" % n
		sys.stdout.buffer.write(table)
	END
}

table_snapshot() { # COUNT
	local page
	for page in $((70 * $1)) $((70 * $1 + 9)); do
		printf 'change %d' "$1" | dd of="$(table_file)" bs=4096 seek=$page conv=notrunc,fsync status=none
	done
	as_boss volume snapshot tables "page$1"
}

table_is_patched() { # COUNT
	as_boss volume list --json | jq -e '.[] | select(.name == "tables") | .whole_files == null'
	as_boss volume snapshots tables --json | jq -e ".[] | select(.name == \"page$1\").added < 30000"
}

populate_pages() {
	client boss docker volume create -o snapshot=366d -o failover=snapshot tables
	table_after 0 >"$C/table"
	put_file boss base tables "$C/table"
	fallocate -n -l 256M "$(table_file)" # so the volume counts as large
	as_boss volume snapshot tables page0
	table_snapshot 1 && table_is_patched 1
	table_snapshot 2 && table_is_patched 2
	table_standby_has page2
}

table_standby_has() { # SNAPSHOT
	until_is 60 "tables@$1" eval "as_boss volume list --json | jq -r '.[] | select(.name == \"tables\").standby_snapshot'"
}

table_snapshots_are_whole() { # COUNT...
	local count
	for count; do as_boss volume get "tables@page$count" table | tar -xO | cmp - <(table_after "$count"); done
}

records_releases() {
	local project
	for project in blog wiki; do
		as_ann project show $project --json | jq -c '[.name, .release, [.releases[] | [.number, .kept]]]'
	done
	as_boss volume snapshots tables | awk '$1 ~ /@page[0-2]$/ { print $1, $2 }'
}

# Pairs of a name and a document, for json_keys.
documents_releases() {
	echo '"project list"' && as_ann project list --json
	echo '"project show"' && as_ann project show blog --json
	echo '"project restore --dry-run"' && as_ann project restore blog kept --dry-run --json
	echo '"project remove --dry-run"' && as_ann project remove wiki --dry-run --json
	echo '"node df"' && admin node df n1 --json
}
