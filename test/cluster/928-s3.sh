# shellcheck shell=bash
# nodes 1
# S3 on the Manta listener, through its real clients.
# shellcheck source=/dev/null
. "$ROOT/test/cluster/lib/s3.sh"

make_tree() {
	mkdir -p 'tree/a b/deep' tree/a
	random_file tree/big 5300000
	random_file 'tree/a b/deep/ü+%?#&<.bin' 3000
	echo small | tee tree/a.txt >tree/a/b
	: >tree/empty
}

test_rclone_syncs_checks_and_purges() {
	command -v rclone >/dev/null || skip "rclone is missing; run packaging/deps"
	s3_begin
	make_tree
	s3_rclone sync tree :s3:files
	s3_rclone check --fast-list --s3-list-chunk 2 tree :s3:files
	intact tree/big files/big
	rm -r tree/a
	mv tree/big tree/moved
	s3_rclone sync --track-renames tree :s3:files
	s3_rclone check --download tree :s3:files
	is "$(outcome /ann/stor/files/a)" "ResourceNotFound 404"
	s3_rclone purge :s3:files
	is "$(outcome /ann/stor)" 200
}

test_restic_backs_up_checks_and_restores() {
	local restic=(s3_client restic -q --no-cache -r "s3:$S3_URL/backups")
	command -v restic >/dev/null || skip "restic is missing; run packaging/deps"
	s3_begin
	make_tree
	"${restic[@]}" init
	"${restic[@]}" backup tree
	"${restic[@]}" check --read-data
	"${restic[@]}" restore latest --target out
	diff -r tree out/tree
}

test_boto3_lists_copies_and_gets_errors() {
	local python=${BOTO_PYTHON:-/usr/bin/python3}
	"$python" -c 'import botocore' 2>/dev/null || skip "boto3 is missing; run packaging/deps"
	s3_begin
	s3_client "$python" "$ROOT/test/cluster/lib/s3.py"
}

test_boto3_serves_a_web_application() {
	local eve bob
	s3_begin
	ssh-keygen -q -t ed25519 -N '' -f eve
	admin account rm eve >/dev/null 2>&1 || true
	admin account add eve --key eve.pub >/dev/null
	PORT=8443 manta /ann/users -f --json \
		'{"login":"bob","email":"bob@example.test","password":"a long password 1"}' >/dev/null
	key_of() (eval "$(admin accesskey add --account "$@")" && echo "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY")
	eve=$(key_of eve) bob=$(key_of ann bob)
	s3_boto3 s3_web.py "$eve" "$bob"
	admin account rm eve >/dev/null
}

test_the_aws_cli_copies_and_presigns() {
	aws() { s3_aws_client "$AWS_BIN/aws" --output text "$@"; }
	[ -x "$AWS_BIN/aws" ] || skip "conda-forge's AWS CLI is missing; run packaging/deps"
	s3_begin
	is "$(s3_curl /cli -X PUT)" 200
	random_file big 8400000
	aws s3 cp --quiet --acl public-read big s3://cli/big
	anonymous -f "$S3_URL/cli/big" -H 'x-amz-checksum-mode: ENABLED' -D headers | cmp - big
	has "$(cat headers)" x-amz-checksum-crc64nvme
	[ -n "${TEST_LONG:-}" ] || return 0
	aws s3 cp --quiet s3://cli/big s3://cli/copy
	aws s3 cp --quiet s3://cli/copy back
	cmp back big
	anonymous -f "$(aws s3 presign s3://cli/copy)" | cmp - big
}

test_the_javascript_sdk_and_a_page_upload() {
	local modules=$ROOT/build/cache/npm-aws/node_modules
	# shellcheck source=/dev/null
	. "$ROOT/test/portal/lib.sh"
	{ has_browser && [ -d "$modules" ]; } || skip "chromium or a package is missing; run packaging/deps"
	s3_begin
	mkdir -p "$RUN/.tmp"
	s3_aws_client env NODE_PATH="$modules:$BROWSER_MODULES" NODE_NO_WARNINGS=1 TMPDIR="$RUN/.tmp" \
		node "$ROOT/test/cluster/lib/s3_web.js"
}

portal() { # PATH ARGUMENT...: as the portal's page asks; prints [CODE] STATUS
	anonymous -H "X-Auth-Token: $TOKEN" -w '%{http_code}' "https://127.0.0.1:8443/--manta$1" "${@:2}" |
		sed -z 's/^{"code":"\([^"]*\)".*\n/\1 /'
}

test_keys_are_flat_and_locked_versions_survive_every_api() {
	local kept secret api at=/ann/stor/vault
	s3_begin
	s3_boto3 s3_versions.py
	is "$(manta /ann/stor/plain/docs)" page
	mkdir -p site/docs
	echo chapter >site/docs/intro
	s3_aws_client "$AWS_BIN/aws" s3 sync --quiet --delete site s3://plain
	is "$(manta /ann/stor/plain/docs/intro) $(manta /ann/stor/plain | cut -d'"' -f4,8)" 'chapter docs"directory'

	kept="/vault/backup?versionId=$(cat kept)"
	secret=$(PORT=8443 manta /my/portal -f --json '{}' | sed 's/.*#login=\([^"]*\).*/\1/')
	TOKEN=$(anonymous -f https://127.0.0.1:8443/--portal/session -d "{\"secret\":\"$secret\"}" | cut -d'"' -f4)
	for api in outcome portal; do
		is "$($api "$at/backup?metadata=true" -X PUT -H 'Content-Encoding: gzip')" "AuthorizationFailed 403"
		is "$($api $at/backup -X PUT -d ransom) $($api $at/backup -X DELETE)" "204 204"
		is "$($api $at -X DELETE)" "DirectoryNotEmpty 400"
		is "$($api $at -X PUT -d ransom)" "OperationNotAllowedOnDirectory 400"
		is "$($api $at -X PUT -H 'Content-Type: application/json; type=directory')" 204
		is "$($api $at/backup -X PUT -H 'Content-Type: application/json; type=link' \
			-H 'Location: /ann/stor/plain/docs/intro')" 204
	done
	is "$(s3_curl "$kept" -X DELETE) $(s3_curl /vault -X DELETE)" "AccessDenied 403 BucketNotEmpty 409"
	is "$(s3_curl "$kept" -o back)" 200
	cmp back backup
	blob_files | xargs rm
	admin storage scrub >/dev/null || true
	has "$(admin storage check)" "/ann/stor$kept"
}

test_a_document_is_xml_whatever_its_content_type() {
	local type i=0
	s3_begin
	for type in application/json 'application/json; type=directory' application/x-www-form-urlencoded; do
		i=$((i + 1))
		is "$(s3_curl "/b$i" -X PUT)" 200
		is "$(s3_curl "/b$i?versioning=" -X PUT -H "Content-Type: $type" -d "$VERSIONING")" 200
		has "$(s3_curl "/b$i?versioning=")" Enabled
		has "$(s3_curl "/b$i?delete=" -H "Content-Type: $type" -d '<Delete><Object><Key>k</Key></Object></Delete>')" \
			'<DeleteMarker>true'
		is "$(s3_curl "/b$i?versioning=" -X PUT -H "Content-Type: $type" -d '{"Status":"Enabled"}')" "MalformedXML 400"
	done
}

test_versions_count_in_the_limits_and_the_bill() {
	local first
	stored() { admin state dump --json obj/usage/ann | jq -r '.value | "\(.objects) \(.bytes)"'; }
	billed() { admin bill --account ann --csv | grep '^ann,manta:GiB,stored,'; }
	s3_begin
	random_file f 400000
	s3_versioned_bucket b
	admin account limit ann --storage 1m --objects 5 >/dev/null
	first=$(s3_put_version /b/k f)
	is "$(s3_curl /b/k -T f) $(s3_curl /b/k -X DELETE) $(stored)" "200 204 4 800000"
	is "$(s3_curl /b/k -T f)" "QuotaExceeded 403"
	is "$(outcome /ann/stor/b/k -T f)" "NotEnoughSpace 507"
	admin storage price 60 --from today >/dev/null
	until_ok 10 billed # with no current object
	is "$(s3_curl "/b/k?versionId=$first" -X DELETE) $(stored)" "204 3 400000"
	is "$(s3_curl /b/k -T f)" 200
	is "$(s3_curl /b/k -T f)" "QuotaExceeded 403" "what it replaces stays, and is not credited"
	until_is 30 2 blob_count
}

test_a_user_who_may_write_and_delete_destroys_no_version() {
	local id path
	cloud() { PORT=8443 manta "/ann/$1" -f --json "$2" >/dev/null; }
	s3_begin
	s3_versioned_bucket b
	echo kept >f
	id=$(s3_put_version /b//k f)
	cloud users '{"login":"bob","email":"bob@example.test","password":"a long password 1"}'
	cloud policies '{"name":"use","rules":["CAN getobject, putobject, deleteobject and getdirectory /ann/stor/b*"]}'
	cloud roles '{"name":"staff","policies":[{"name":"use"}],"members":[{"type":"subuser","login":"bob","default":true}]}'
	eval "$(admin accesskey add --account ann bob)"
	is "$(s3_curl /b//k -X PUT -d new) $(s3_curl /b//k -X DELETE)" "200 204"
	is "$(s3_curl "/b//k?versionId=$id" -X DELETE)" "AccessDenied 403"
	has "$(s3_curl '/b?delete=' -d "<Delete><Object><Key>/k</Key><VersionId>$id</VersionId></Object></Delete>")" AccessDenied
	for path in '?versioning=' '?lifecycle=' '?object-lock=' '//k?retention=' '//k?legal-hold='; do
		is "$(s3_curl "/b$path" -X PUT -d '<x/>')" "AccessDenied 403" "$path"
	done
	has "$(s3_curl '/b?versions=')" "$id"
	s3_intact "/b//k?versionId=$id" f
}

test_the_manuals_vault_frees_its_versions_after_30_days() {
	local day
	[ "${TEST_LONG:-}" ] || skip "only with TEST_LONG"
	entries() { admin state dump --json obj/entry/ann/ | jq -r ".value | $1" | wc -l; }
	on_day() { # DAY: a node that starts applies the rules at once
		node_stop 1
		clock_set 1 $(($1 * 86400)) 1000
		TRITON=$(clock_of 1) serve_start 1
	}
	s3_begin
	s3_aws_client env PATH="$AWS_BIN:$PATH" sh -ec "$(sed -n '/^## Versions/,$p' "$ROOT/docs/data/s3.md" |
		awk '/^```/ { n++; next } n == 1')"
	random_file f 5000
	is "$(s3_curl /vault/gone -T f) $(s3_curl /vault/gone -X DELETE) $(s3_curl /vault/k -T f)" "200 204 200"
	is "$(s3_curl /vault/held -T f -H 'x-amz-object-lock-legal-hold: ON') $(s3_curl /vault/held -X DELETE)" "200 204"
	is "$(s3_curl /parts -X PUT) $(s3_curl '/parts?lifecycle=' -X PUT -d '<LifecycleConfiguration><Rule>
		<Filter><Prefix>a</Prefix></Filter><Status>Enabled</Status><AbortIncompleteMultipartUpload>
		<DaysAfterInitiation>1</DaysAfterInitiation></AbortIncompleteMultipartUpload></Rule></LifecycleConfiguration>')" "200 200"
	has "$(s3_curl '/parts/a?uploads=' -X POST) $(s3_curl '/parts/b?uploads=' -X POST)" UploadId
	clock_give 1
	on_day 3
	until_is 30 1 entries 'select(.upload.result == "aborted") | 1'
	is "$(blob_count)" 3
	for day in 32 33; do # the version, and then its marker
		on_day $day
		until_is 30 2 blob_count
	done
	until_is 30 1 entries 'select(.version.marker) | 1'
	node_stop 1
	serve_start 1
}

test_a_key_has_its_owners_rights_until_it_is_removed() {
	local made
	cloud() { PORT=8443 manta "/ann/$1" --fail-with-body "${@:2}"; }
	laptop() { on 1 env -i HOME="$C/home" PATH="$PATH" "$TRITON" "$@"; }
	s3_begin
	is "$(s3_curl /private -X PUT)" 200
	is "$(s3_curl /private/x -X PUT -d old)" 200
	is "$(s3_curl /private/x -X PUT)" "MissingContentLength 411"
	is "$(PAYLOAD=$(sha256sum <<<other | cut -c1-64) s3_curl /private/x -X PUT -d new)" "XAmzContentSHA256Mismatch 400"
	is "$(AWS_SECRET_ACCESS_KEY=wrong s3_curl /private/x)" "SignatureDoesNotMatch 403"
	manta /ann/stor/private/y -f -X PUT -d manta
	is "$(admin audit --json --match /private/ | tac | jq -r '"\(.api):\(.account):\(.status)"' | xargs)" \
		"s3:ann:200 s3:ann:411 s3:ann:400 s3:null:403 manta:ann:204"
	has "$(admin audit --json --match /private/x)" "\"key\":\"$AWS_ACCESS_KEY_ID\""
	{ admin state dump && admin accesskey list --account ann --json && cloud accesskeys; } >shown
	has "$(cloud accesskeys)" "$AWS_ACCESS_KEY_ID"
	is "$(grep -c "$AWS_SECRET_ACCESS_KEY" shown)" 0
	has "$(admin accesskey remove "$AWS_ACCESS_KEY_ID" 2>&1)" "no such access key"
	cloud "accesskeys/$AWS_ACCESS_KEY_ID" -X DELETE
	is "$(s3_curl /private/x)" "InvalidAccessKeyId 403"

	laptop setup -k "$KEY" --account ann "https://10.77.0.1:8443#sha256:$(openssl x509 -in "$C/ca.pem" -outform der |
		sha256sum | cut -c1-64)"
	eval "$(laptop accesskey add --as ann)"
	is "$(s3_curl /private/x)" old200
	has "$(laptop accesskey add --as ann --account admin 2>&1)" "only an operator"
	laptop accesskey remove --as ann "$AWS_ACCESS_KEY_ID"

	cloud users --json '{"login":"bob","email":"bob@example.test","password":"a long password 1"}'
	cloud policies --json '{"name":"use","rules":["CAN getobject, putobject and getdirectory"]}'
	cloud roles --json '{"name":"staff","policies":[{"name":"use"}],
		"members":[{"type":"subuser","login":"bob","default":true}]}'
	manta /ann/stor/inbox -f -X PUT -H 'Content-Type: application/json; type=directory' \
		-H 'Role-Tag: staff'
	made=$(cloud users/bob/accesskeys -X POST)
	AWS_SECRET_ACCESS_KEY=$(cut -d'"' -f4 <<<"$made") AWS_ACCESS_KEY_ID=$(cut -d'"' -f8 <<<"$made")
	is "$(s3_curl /inbox/d/x -X PUT -d new) $(s3_curl /inbox/d/y -X PUT -d new)" "200 200"
	has "$(s3_curl /inbox)" "<Key>d/y</Key>"
	is "$(s3_curl /inbox/d/x -X DELETE)" "AccessDenied 403"
	is "$(s3_curl /private) $(s3_curl /private/x)" "AccessDenied 403 AccessDenied 403"
	is "$(s3_curl /inbox/c -X PUT -H 'x-amz-copy-source: private/x')" "AccessDenied 403"
	has "$(s3_curl '/inbox/d/z?uploads=' -X POST)" "<UploadId>"
	has "$(s3_curl '/inbox?uploads=')" "<Key>d/z</Key>"
	manta '/ann/stor/inbox/d?metadata=true' -f -X PUT -H 'Role-Tag;'
	is "$(s3_curl '/inbox?uploads=')" "AccessDenied 403"
	cloud users/bob -X DELETE
	is "$(admin accesskey list --account ann --json)" "[]"

	eval "$(admin accesskey add --account ann)"
	manta_begin # another account with the same login
	is "$(s3_curl /)" "InvalidAccessKeyId 403"
}

test_aes256_is_accepted_on_encrypted_disks() {
	local ask='x-amz-server-side-encryption: AES256'
	local rule='<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>'
	s3_begin
	echo state >state
	is "$(s3_curl /sealed -X PUT)" 200
	if ! lsblk -sno TYPE "$(findmnt -no SOURCE -T "$C")" 2>/dev/null | grep -q crypt; then
		is "$(s3_curl /sealed/state -T state -H "$ask")" "NotImplemented 501"
		is "$(s3_curl '/sealed?encryption=' -X PUT -d "$rule")" "NotImplemented 501"
		is "$(s3_curl '/sealed?encryption=')" "ServerSideEncryptionConfigurationNotFoundError 404"
	fi
	has "$(admin storage set encrypted-disks maybe 2>&1 || true)" "takes yes or no"
	has "$(admin storage set encrypted-disks yes)" "encrypted-disks yes"
	has "$(s3_curl /sealed/state -T state -H "$ask" -D -)" "$ask"
	has "$(s3_curl /sealed/state -I)" "$ask"
	is "$(s3_curl /sealed/state -T state -H "${ask/AES256/aws:kms}")" "NotImplemented 501"
	is "$(s3_curl '/sealed?encryption=' -X PUT -d "$rule")" 200
	has "$(s3_curl '/sealed?encryption=')" "<SSEAlgorithm>AES256<"
	admin storage set encrypted-disks no

	has "$(s3_curl '/sealed?continuation-token=61&list-type=2&start-after=b')" \
		"<ContinuationToken>61</ContinuationToken><StartAfter>b</StartAfter>"
	s3_curl '/sealed/big?uploads=' -X POST -H 'Content-Length: 0'
	has "$(s3_curl '/sealed?uploads=')" "<Initiator><ID>"
}

test_no_bucket_answers_for_the_public_objects_of_a_removed_account() {
	local publish=(/ann -X PUT -H 'x-amz-acl: public-read')
	s3_begin
	manta /ann/public/install.sh -f -X PUT -d text
	admin account rm ann
	admin account add mallory
	eval "$(admin accesskey add --account mallory)"
	is "$(s3_curl "${publish[@]}")" "BucketAlreadyExists 409"
	admin account rm mallory
	s3_begin
	is "$(s3_curl "${publish[@]}")" 200
}

# It stalls after its first byte, until the file NAME.go exists.
download_open() { # NAME PORT COMMAND...
	("${@:3}" --local-port "$2" -o >(head -c 1 >"$1.first" && until_ok 60 test -e "$1.go" && cat >"$1.rest") &&
		echo whole || echo cut) >"$1.end" 2>/dev/null &
	until_ok 10 test -s "$1.first"
}
open_ports() { on 1 ss -Htn state established 'sport = :8444 and dport < :20000' | sed 's/.*://' | sort | xargs; }
download_end() { touch "$1.go" && until_ok 20 test -s "$1.end" && cat "$1.end"; } # NAME
allow_or_deny() { # BUCKET EFFECT LOGIN
	is "$(s3_curl "/$1?policy=" -X PUT -d '{"Version": "2012-10-17", "Statement": [{"Effect": "'"$2"'", "Action": "s3:GetObject",
		"Principal": {"AWS": "arn:aws:iam::'"$3"':root"}, "Resource": "arn:aws:s3:::'"$1"'/*"}]}')" 204
}

test_an_open_transfer_ends_with_the_right_that_admitted_it() {
	local name eve ann
	s3_begin
	admin account rm eve >/dev/null 2>&1 || true
	admin account add eve >/dev/null
	ann=(anonymous -f --aws-sigv4 aws:amz:us-east-1:s3 -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD')
	eve=("${ann[@]}" -H 'x-amz-expected-bucket-owner: ann'
		-u "$(eval "$(admin accesskey add --account eve)" && echo "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY")")
	ann+=(-u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY")
	head -c 32M /dev/zero >big
	put big
	for name in open acl lent taken denied; do
		is "$(s3_curl /$name -X PUT)" 200
		manta /ann/stor/$name/big -f -X PUT -H 'Content-Type: application/json; type=link' -H 'Location: /ann/stor/big'
	done
	for name in kept gone; do
		manta /ann/public/$name -f -X PUT -H 'Content-Type: application/json; type=link' -H 'Location: /ann/stor/big'
	done
	for name in open acl; do is "$(s3_curl "/$name/big?acl=" -X PUT -H 'x-amz-acl: public-read')" 200; done
	for name in lent taken; do allow_or_deny $name Allow eve; done

	download_open survivor 10000 anonymous -f "$S3_URL/open/big"
	download_open open 10001 anonymous -f "$S3_URL/open/big"
	download_open kept 10002 anonymous -f "$S3_URL/ann/public/kept"
	download_open lent 10003 "${eve[@]}" "$S3_URL/lent/big"
	download_open acl 10004 anonymous -f "$S3_URL/acl/big"
	download_open gone 10005 anonymous -f "$S3_URL/ann/public/gone"
	download_open taken 10006 "${eve[@]}" "$S3_URL/taken/big"
	download_open denied 10007 "${ann[@]}" "$S3_URL/denied/big"
	is "$(s3_curl '/acl/big?acl=' -X PUT -H 'x-amz-acl: private') $(s3_curl '/taken?policy=' -X DELETE)" "200 204"
	manta /ann/public/gone -f -X DELETE
	allow_or_deny denied Deny ann
	until_is 10 "10000 10001 10002 10003" open_ports
	is "$(download_end survivor)" whole
	has "$(manta /ann/stor/denied/big)" "the policy of bucket denied denies s3:GetObject"

	# An upload that is complete before its connection is closed is not stored either.
	is "$(s3_curl /drop -X PUT -H 'x-amz-acl: public-read-write')" 200
	{ until_ok 10 grep -qs '100 Continue' trace && s3_curl '/drop?acl=' -X PUT -H 'x-amz-acl: private' >closed && echo late; } |
		anonymous -v -T - "$S3_URL/drop/late" 2>trace >/dev/null || true
	is "$(cat closed) $(s3_curl /drop/late)" "200 NoSuchKey 404"

	admin account suspend ann
	until_is 10 "" open_ports
	for name in open kept lent acl gone taken denied; do is "$(download_end $name)" cut $name; done
	admin account resume ann
}
