# The two promises of a release: what it stored opens whole, and its interface is still there.
# nodes 0

. test/compat/lib.sh

unpack() {
	[ -e "$C/link.pid" ] || { link_start 1 && place_create 1; }
	! alive "$(serve_pid 1)" || node_stop 1
	node_forget 1
	mkdir "$C/1"
	tar -C "$C/1" --xattrs --xattrs-include '*' --numeric-owner -xf "$FIXTURES/stored.tar.xz"
	rm -rf "$RUN/.home" && mv "$C/1/.home" "$RUN"
}

test_its_data_directory_opens_whole() {
	unpack && fixture_serve
	diff "$FIXTURES/records" <(records)
	diff "$FIXTURES/contents" <(contents)
	is "$(client boss docker start -a job | xargs)" "x x y y"
}

test_its_backup_opens_whole() {
	unpack
	rm -r "$C/1/data"
	"$TRITON" restore "$C/1/backup" --data-dir "$C/1/data"
	NAME=restored fixture_serve
	diff "$FIXTURES/records" <(records)
}

test_its_routes_flags_and_json_keys_are_there() {
	unpack && fixture_serve
	# A key that was null may have any type now.
	interface build/apitable | sed -E '/^json/{p; s/ [a-z]+$//}' | LC_ALL=C sort -u >"$C/interface"
	is "$(LC_ALL=C comm -23 "$FIXTURES/interface" "$C/interface")" '' "these are gone"
}
