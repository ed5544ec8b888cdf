# shellcheck shell=bash
# The Manta API, through npm's tools and on the wire.
# shellcheck source=/dev/null
. "$ROOT/test/cluster/lib/s3.sh"

test_the_manta_tools_work_on_any_node() {
	local name='/ann/stor/a b/ü+%?#.bin' id etags
	[ -d "$MANTA_BIN" ] || skip "npm's manta is missing; run packaging/deps"
	manta_begin
	random_file big 5300000
	mkdir -p tree/deep && echo small >tree/deep/small && : >tree/empty
	tar -cf tree.tar tree
	m mput -p -H 'm-color: red' -f big "$name"
	AT=3 m mget "$name" | cmp - big
	on 1 env -i PATH="$PATH" HOME="$C/home" sh -ec "$TRITON setup -q -y -k $KEY https://10.77.0.2:8443
		eval \"\$($TRITON env)\"; timeout 120 node $MANTA_BIN/mmkdir -p /ann/stor/x/y"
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
	manta_sign /ann "$KEY" rsa-sha256
	manta /ann/stor/x/joined -r 5299990-5300009 | cmp - <(tail -c +5299991 joined | head -c 20)
	has "$(manta "/ann/uploads/$id/state" -L)" '"result":"committed"'

	m mrm -r /ann/stor/x
	has "$(manta /ann/stor -I)" "Result-Set-Size: 1"
	intact big 'a%20b/%C3%BC%2B%25%3F%23.bin'
}

DIRECTORY=(-X PUT -H 'Content-Type: application/json; type=directory')
LINK=(-X PUT -H 'Content-Type: application/json; type=link')
names() { manta "$1" -f | cut -d'"' -f4 | xargs; }                                   # PATH
header() { manta "$2" -D - -o /dev/null "${@:3}" | sed -n "s/^$1: \(.*\)\r/\1/p"; } # NAME PATH ARGUMENT...

test_a_failed_write_gets_mantas_error_and_leaves_the_old_object() {
	local f=/ann/stor/f
	manta_begin
	random_file f 300000
	random_file new 2000000
	put f
	is "$(outcome $f -T new -H 'Content-MD5: 1B2M2Y8AsgTpgAmY7PhCfg==')" "ContentMD5Mismatch 400"
	is "$(outcome $f -T new -H 'If-None-Match: *')" "PreconditionFailed 412"
	is "$(outcome $f -T new -H 'If-Match: other')" "PreconditionFailed 412"
	is "$(outcome $f -T new -H 'Durability-Level: 10')" "InvalidDurabilityLevel 400"
	is "$(outcome $f -T new -H 'Role-Tag: nobody')" "InvalidRoleTag 409"
	is "$(outcome $f -T new -H "m-long: $(printf %05000d 0)")" "InvalidArgument 400"
	is "$(outcome $f -T - -H 'Max-Content-Length: 500000' <new)" "MaxContentLengthExceeded 413"
	is "$(outcome $f -T new -H 'Content-Length: 3000000' -m 1 2>/dev/null | tr 1 0)" 000 "cut off"
	is "$(outcome $f "${DIRECTORY[@]}")" "EntityAlreadyExists 409"
	is "$(outcome $f "${LINK[@]}" -H 'Location: /ann/stor/no')" "SourceObjectNotFound 404"
	is "$(outcome $f "${LINK[@]}" -H 'Location: /ann/stor')" "LinkNotObject 400"
	is "$(outcome $f/x -T new)" "ParentNotDirectory 400"
	is "$(outcome "$f$(printf %0255d 0)" -T new)" "InvalidResource 400"
	is "$(manta /ann/stor/no/x -T new -o /dev/null -w '%{http_code} %{size_upload}' \
		--expect100-timeout 60)" "404 0"
	is "$(outcome /ann/stor -X DELETE)" "OperationNotAllowedOnRootDirectory 400"

	has "$(admin account limit ann --storage 1m --objects 2)" "Objects     1; limit 2"
	has "$(manta $f -T new)" "would exceed its storage limit"
	is "$(outcome $f -T - <new)" "NotEnoughSpace 507"
	is "$(outcome $f -T f -H "If-Match: $(header Etag $f)")" 204 "what it replaces is credited"
	is "$(outcome /ann/stor/link "${LINK[@]}" -H "Location: $f")" 204 "a link is free"
	has "$(manta /ann/stor/d "${DIRECTORY[@]}")" "limit of 2 objects"
	intact f
	admin storage price 60 --from today >/dev/null
	billed() { admin bill --account ann --csv | grep '^ann,manta:GiB,stored,.*,\([12]\),60,\1.00,'; }
	until_ok 10 billed
	admin account rm ann
	until_is 60 0 blob_count
}

test_ranges_conditions_and_pages() {
	local size name times
	manta_begin
	for size in 0 1024 1025 122880 122881 131072 131073 400000; do
		random_file f $size
		put f -H 'Durability-Level: 1'
		AT=2 intact f
	done
	AT=2 manta /ann/stor/f -r 131071-262144 | cmp - <(tail -c +131072 f | head -c 131074)
	manta /ann/stor/f -r -5 | cmp - <(tail -c 5 f)
	is "$(header Content-Range /ann/stor/f -r 9-400000)" "bytes 9-399999/400000"
	is "$(outcome /ann/stor/f -r 400000-)" "RequestedRangeNotSatisfiable 416"
	is "$(outcome /ann/stor/f -r 1-2 -H 'If-Range: old' -o /dev/null)" 200
	is "$(outcome /ann/stor/f -H "If-None-Match: \"$(header Etag /ann/stor/f)\"")" 304
	is "$(outcome /ann/stor/f -H 'If-Match: old')" "PreconditionFailed 412"
	for name in z a m; do manta /ann/stor/$name -f "${DIRECTORY[@]}"; done
	is "$(names /ann)" "jobs public reports stor uploads"
	is "$(names '/ann/stor?marker=f&limit=2')" "f m"
	is "$(names '/ann/stor?marker=n&limit=2&sort_order=reverse')" "m f"
	is "$(names '/ann/stor?dir=true&limit=2')" "a m"
	is "$(names '/ann/stor?sort=mtime')" "m a z f"
	is "$(names '/ann/stor?sort=mtime&sort_order=reverse')" "f z a m"

	# The top-level directories have one time, as have objects that are written together.
	mapfile -t times < <(manta '/ann?sort=mtime' | cut -d'"' -f12 | uniq)
	is "${#times[@]}" 5
	is "$(names "/ann?sort=mtime&marker=${times[3]}")" "$(names '/ann?sort=mtime' | cut -d' ' -f4-)"
	is "$(names "/ann?sort=mtime&sort_order=reverse&marker=${times[3]}" | wc -w)" 4
	is "$(names "/ann?sort=mtime&marker=${times[3]:0:23}Z" | wc -w)" 5
	manta /ann/stor/z/%C3%BC%E6%97%A5%F0%9F%98%80%22 -f "${DIRECTORY[@]}"
	has "$(manta /ann/stor/z)" '"name":"\u00fc\u65e5\ud83d\ude00\u0022"'
}

signed_url() { # METHOD PATH EXPIRES
	local query
	query="algorithm=RSA-SHA256&expires=$3&keyId=%2Fann%2Fkeys%2F$(key_id "$KEY.pub" | sed 's/:/%3A/g')"
	echo "https://127.0.0.1:8444$2?$query&signature=$(printf '%s\n127.0.0.1:8444\n%s\n%s' "$1" "$2" "$query" |
		openssl dgst -sha256 -sign "$KEY" | base64 -w0 | sed 's/+/%2B/g')"
}

test_who_may_read_and_write() {
	local base=https://127.0.0.1:8444 url
	manta_begin
	echo secret >f
	put f
	manta /ann/public/f -f -T f
	has "$(anonymous -fi $base/ann/public/f)" "Content-Security-Policy: sandbox"
	for url in ann/stor/f ann/stor/none nobody/public ann; do
		has "$(anonymous $base/$url)" AuthorizationFailed
	done
	has "$(anonymous -T f $base/ann/public/g)" AuthorizationFailed
	is "$(outcome /operator/public/f -T f)" "AuthorizationFailed 403"
	is "$(SIGNED_AT=$(LC_ALL=C date -ud +1min '+%a, %d %b %Y %T GMT') outcome /ann/stor/f)" \
		"InvalidSignature 403"
	has "$(anonymous "$(signed_url GET /ann/stor/f $((EPOCHSECONDS - 5)))")" "has expired"
	url=$(signed_url PUT /ann/public/drop $((EPOCHSECONDS + 600)))
	anonymous -f -T f "$url"
	has "$(anonymous -X DELETE "$url")" InvalidSignature
	has "$(anonymous -T f "${url/drop/other}")" InvalidSignature
	has "$(anonymous "${LINK[@]}" -H 'Location: /ann/stor/f' "$url")" "cannot make a link"
	admin account disable ann >/dev/null
	has "$(anonymous $base/ann/public/f)" AuthorizationFailed
	is "$(outcome /ann/stor/f)" "AuthorizationFailed 403"
}

test_users_need_a_role_tag() {
	[ -d "$MANTA_BIN" ] || skip "npm's manta is missing; run packaging/deps"
	manta_begin
	cloud() { PORT=8443 manta "/ann/$1" --fail-with-body --json "$2"; }
	ssh-keygen -q -t ecdsa -m PEM -N '' -f bob
	cloud users '{"login":"bob","email":"bob@example.test","password":"a long password 1"}'
	cloud users/bob/keys "{\"key\":\"$(cat bob.pub)\"}"
	cloud policies '{"name":"use","rules":["CAN getobject, putobject and putlink"]}'
	cloud roles '{"name":"staff","members":[{"type":"subuser","login":"bob","default":true}],
		"policies":[{"name":"use"}]}'
	cloud policies '{"name":"drop","rules":["CAN putobject and putdirectory /ann/stor/drop*",
		"CAN setroletags /ann/stor/drop/open"]}'
	cloud roles '{"name":"writers","members":[{"type":"subuser","login":"bob"}],
		"policies":[{"name":"drop"}]}'
	echo text | tee shared >private
	manta /ann/stor/drop -f "${DIRECTORY[@]}"
	manta '/ann/stor/drop/{open,closed}' -f -T private
	put shared -H 'm-kept: yes'
	put private
	manta /ann/stor/inbox -f "${DIRECTORY[@]}" -H 'Role-Tag: staff'
	m mchmod +staff /ann/stor/shared
	manta_sign /ann/bob bob ecdsa-sha256
	is "$(header m-kept /ann/stor/shared)" yes
	is "$(outcome /ann/stor/private)" "AuthorizationFailed 403"
	is "$(outcome /ann/stor/shared -X DELETE)" "AuthorizationFailed 403"
	is "$(outcome /ann/stor/new -T shared)" "AuthorizationFailed 403"
	is "$(outcome /ann/uploads --json '{"objectPath":"/ann/stor/private"}')" "AuthorizationFailed 403"
	is "$(outcome /ann/stor/inbox/l "${LINK[@]}" -H 'Location: /ann/stor/private')" \
		"AuthorizationFailed 403"
	is "$(outcome /ann/stor/inbox/new -T shared)" 204
	is "$(header Role-Tag /ann/stor/inbox/new)" staff

	tag() { outcome "/ann/stor/$1" -X PUT -H 'Role: writers' -H 'Role-Tag: staff' "${@:2}"; }
	is "$(tag 'drop/closed?metadata=true')" "AuthorizationFailed 403"
	is "$(tag drop "${DIRECTORY[@]}")" "AuthorizationFailed 403"
	is "$(outcome /ann/stor/drop/closed)" "AuthorizationFailed 403"
	is "$(tag 'drop/open?metadata=true') $(tag drop/own -T shared)" "204 204"
	is "$(tag drop/dir "${DIRECTORY[@]}") $(tag drop/dir "${DIRECTORY[@]}")" "204 204"
	is "$(manta '/ann/stor/drop/{open,own}' | xargs)" "text text"

	random_file slow 2000000
	manta /ann/stor/inbox/slow -v --http1.1 -m 40 --limit-rate 20k -T slow 2>upload &
	until_ok 20 grep -q '100 Continue' upload
	m mchmod -- -staff /ann/stor/inbox
	! wait $! || fail "an upload outlives its directory's tag"
	! grep 'curl: (28)' upload || fail "the upload was not cut off"
}

flip() { # FILE OFFSET: one bit
	printf '%b' "\\0$(printf %o $(($(od -An -tu1 -j "$2" -N1 "$1") ^ 1)))" |
		dd of="$1" bs=1 seek="$2" conv=notrunc status=none
}

test_versions_locks_and_lifecycle_rules_hold_on_every_node() {
	local kept node first rules='<LifecycleConfiguration><Rule><Filter/><Status>Enabled</Status>
		<Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration></Rule></LifecycleConfiguration>'
	s3_begin
	random_file f 5000
	kept="/vault/k?versionId=$(s3_put_locked /vault/k f)"
	if [ "${TEST_LONG:-}" ]; then # the node that applies the rules is lost
		first=$(status_at 1 | jq -r '.nodes | min_by(.id).name[1:]')
		node_stop "$first"
	fi
	for node in 1 2 3; do
		[ "$node" != "${first:-}" ] || continue
		S3_URL=https://10.77.0.$node:8444
		until_is 30 "AccessDenied 403" s3_curl "$kept" -X DELETE
		s3_intact "$kept" f
	done
	is "$(s3_curl '/vault?lifecycle=' -X PUT -d "$rules")" 200
	until_is 90 "NoSuchKey 404" s3_curl /vault/k -r 5000-
	is "$(s3_curl '/vault?versions=' | grep -o '<\(Version\|DeleteMarker\)>' | xargs)" "<DeleteMarker> <Version>"
	s3_intact "$kept" f
}

test_a_drained_node_has_the_second_copy_while_one_node_is_active() {
	manta_begin
	random_file f 200000
	admin node drain n2
	admin node drain n3
	put f
	admin status --wait
	is "$(admin storage status --json | jq -c '[.nodes[].only_copies]')" "[0,0,0]"
	manta /ann/stor/f -f -X DELETE
	admin node activate n2
	admin node activate n3
}

test_a_flipped_bit_is_never_served_and_is_repaired() {
	local copies
	manta_begin
	until_is 60 0 blob_count
	random_file f 600000
	put f -H 'Durability-Level: 3'
	mapfile -t copies < <(blob_files)
	cp "${copies[0]}" good
	whole() { for c in "${copies[@]}"; do cmp good "$c" || return 1; done; [ "$(health)" = "0 0 0" ]; }

	flip "${copies[0]}" 200000 # found by a read
	intact f
	until_ok 30 whole
	flip "${copies[1]}" 1 # found by the scrub
	rm "${copies[2]}"
	admin storage scrub
	until_ok 30 whole
	flip "${copies[0]}" 100 # no copy is whole, but every block is somewhere
	flip "${copies[1]}" 300000
	flip "${copies[2]}" 500000
	intact f
	admin storage scrub
	until_ok 30 whole

	for c in "${copies[@]}"; do flip "$c" 300000; done
	! manta /ann/stor/f -o got || fail "a damaged object came whole"
	cmp -n "$(stat -c %s got)" got f
	until_is 10 "0 0 1" health
	has "$(admin status)" "1 lost"
	has "$(admin storage check)" "lost        /ann/stor/f"

	cp -p "${copies[0]}" "${copies[0]%????????}00000000" # as if its commit never came
	manta /ann/stor/f -f -X DELETE
	admin storage scrub
	until_is 60 0 blob_count
}
