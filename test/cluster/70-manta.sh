# shellcheck shell=bash
# The Manta API, through npm's tools and on the wire.
# shellcheck source=/dev/null
. "$ROOT/test/cluster/manta.sh"

test_the_manta_tools_work_on_any_node() {
	local name='/ann/stor/a b/ü+%?#.bin' id etags
	[ -d "$MANTA_BIN" ] || skip "npm's manta is missing; run packaging/deps"
	manta_begin
	random_file big 5300000
	mkdir -p tree/deep && echo small >tree/deep/small && : >tree/empty
	tar -cf tree.tar tree
	m mput -p -H 'm-color: red' -f big "$name"
	AT=3 m mget "$name" | cmp - big
	AT=2 m mmkdir -p /ann/stor/x/y
	m muntar -f tree.tar /ann/stor/x # skips empty files
	m mput -f tree/empty /ann/stor/x/tree
	m mln "$name" /ann/stor/x/link
	is "$(m mfind -t o /ann/stor/x | sort | xargs)" \
		"/ann/stor/x/link /ann/stor/x/tree/deep/small /ann/stor/x/tree/empty"
	is "$(m mls -r /ann/stor/x | xargs)" "y/ tree/ link"
	has "$(m mmd5 /ann/stor/x/link)" "$(md5sum <big | cut -c1-32)"
	m mchattr -H 'm-size: large' "$name"
	is "$(m minfo "$name" | grep -e ^m- -e ^durability | xargs)" "m-size: large durability-level: 2"
	anonymous -f "$(m msign "$name")" | cmp - big
	has "$(m mrmdir /ann/stor/x 2>&1)" DirectoryNotEmpty

	id=$(m mmpu create -c 3 /ann/stor/x/joined)
	etags=("$(m mmpu upload -f big "$id" 0)" "$(AT=2 m mmpu upload -f tree.tar "$id" 1)")
	has "$(m mmpu parts "$id")" "$id/1"
	m mmpu commit "$id" "${etags[@]}"
	cat big tree.tar >joined
	m mget /ann/stor/x/joined | cmp - joined
	manta /ann/stor/x/joined -r 5299990-5300009 | cmp - <(tail -c +5299991 joined | head -c 20)
	has "$(manta "/ann/uploads/$id/state" -L)" '"result":"committed"'

	m mrm -r /ann/stor/x
	has "$(manta /ann/stor -I)" "Result-Set-Size: 1"
	intact big 'a%20b/%C3%BC%2B%25%3F%23.bin'
}
