# shellcheck shell=bash
# nodes 2
# What a second backup reads, and single volumes and objects out of a backup.
# shellcheck source=/dev/null
. "$ROOT/test/cluster/lib/s3.sh"

backup() { admin backup --key key "$@"; }
restore() { admin restore --key key --data dest "$@"; }
in_volume() { as bob run --rm -v "$1:/v" -w /v "${@:3}" bb:1 sh -c "$2"; } # NAME SCRIPT FLAG...
contents() { # VOLUME
	in_volume "$1" 'find . | sort | xargs stat -c "%N %F %a %u %h %Y"
		find . -type f | sort | xargs md5sum; du -k sparse'
}
begin() {
	command -v restic >/dev/null || skip "restic is missing; run packaging/deps"
	s3_begin
	[ -e "$A/bob" ] || { accounts_begin && account bob; }
	echo secret >key
}

test_a_volume_comes_back_from_either_of_two_backups() {
	local before after first second
	begin
	admin account limit bob --storage 1m >/dev/null # neither a backup nor a restore counts against it
	as bob volume create --label team=shop -o snapshot=24h data
	in_volume data 'head -c 20000000 /dev/urandom >table; mkdir -p a/empty z; echo old >z/gone
		ln z/gone a/link; ln -s table symlink; mkfifo fifo; chown 7:8 z; chmod 1750 z
		echo end | dd of=sparse bs=1k seek=9000; head -c 600000 /dev/zero >zeros' \
		-e constraint:node==n2
	before=$(contents data)
	first=$(backup --data dest --json)
	is "$(blob_count)" 0 "blobs that the backup has left"
	in_volume data 'rm z/gone; echo new >a/new; cp table twin
		for at in 10 9000; do dd if=/dev/urandom of=table bs=1k count=50 seek=$at conv=notrunc; done'
	after=$(contents data)
	second=$(backup --data dest --json)
	jq -e '.read > 20e6' <<<"$first"
	jq -e '.read < 2e6 and .sent < 2e6 and .bytes > 20e6' <<<"$second"
	is "$(backup list dest --volumes --json | jq -c '[.[] | [.account, .name, .size > 20e6]]')" \
		'[["bob","data",true],["bob","data",true]]'

	refused "volume bob/data exists" restore --volume bob/data
	refused "write ACCOUNT/NAME" restore --volume data
	refused "has no volume bob/other" restore --volume bob/other
	restore --volume bob/data --to copy
	is "$(contents copy)" "$after"
	is "$(as bob volume inspect -f '{{.Labels.team}} {{.Options.snapshot}}' copy)" "shop 24h"
	as bob run -d --name user --stop-timeout 0 -v data:/v bb:1 sleep 1000
	restore --volume bob/data --force --backup "$(jq -r .name <<<"$first")"
	is "$(contents data)" "$before"
	is "$(as bob exec user cat /v/z/gone)" old
	is "$(admin volume snapshots --account bob --json)" '[]'
	as bob rm -f user
	as bob volume rm data copy
}

test_objects_come_back_and_those_that_exist_stay() {
	begin
	manta /ann/stor/files -f -X PUT -H 'Content-Type: application/json; type=directory'
	random_file parts 11000000
	random_file big 300000
	echo tiny >tiny
	s3_rclone copyto parts :s3:files/deep/parts
	is "$(s3_curl /files/big -T big -H 'x-amz-meta-color: red') $(s3_curl /files/a//b -T tiny)" "200 200"
	is "$(s3_curl /files/tiny -T tiny) $(s3_curl /files2 -X PUT)" "200 200"
	backup --data dest
	is "$(s3_curl /files/deep/parts -X DELETE) $(s3_curl /files/a//b -X DELETE)" "204 204"
	is "$(s3_curl /files/tiny -T big)" 200

	is "$(restore --objects /ann/stor/files --json | jq -c '[.objects, .kept]')" "[2,2]"
	intact parts files/deep/parts
	intact big files/tiny
	s3_intact /files/a//b tiny
	refused "exists; choose another path" restore --objects /ann/stor/files/tiny
	restore --objects /ann/stor/files/tiny --force
	intact tiny files/tiny
	restore --objects /ann/stor/files/big --to /ann/stor/new/name
	intact big new/name
	has "$(manta /ann/stor/new/name -I)" "m-color: red"
	refused "has nothing at /ann/stor/file" restore --objects /ann/stor/file
	refused "is no path like" restore --objects stor
}

test_snapshots_and_layers_are_read_once() {
	local release snapshots=/bob/stor/volume-snapshots/shared
	begin
	admin account limit bob --storage 1g >/dev/null
	backup --data dest
	mkdir image
	random_file image/base 5000000
	for release in 1 2 3; do
		printf 'FROM bb:1\nCOPY base /\nRUN echo %s >/version\n' $release >image/Dockerfile
		DOCKER_BUILDKIT=0 as bob build -q -t app:$release image
	done
	in_volume shared 'head -c 5000000 /dev/urandom >file'
	for release in 1 2 3; do
		in_volume shared "echo $release >version"
		admin volume snapshot shared s$release --account bob
	done
	# These are two times 5 MB: the base layer, and the volume with its snapshots.
	is "$(backup --data dest --json | jq '.read / 5e6 | floor')" 2

	restore --objects $snapshots/s2 --to $snapshots/again
	as bob volume create -o from=shared@again again
	is "$(in_volume again 'cat version; md5sum file' | xargs)" "2 $(in_volume shared 'md5sum file' | xargs)"

	# The backup keeps what the volume shares with a snapshot that is gone.
	as bob volume rm again
	for release in s1 s2 s3 again; do admin volume remove-snapshot shared@$release --account bob; done
	in_volume shared 'echo 4 >version'
	backup --data dest --json | jq -e '.read < 2e6'
	restore --volume bob/shared --to again
	is "$(in_volume again 'cat version; md5sum file' | xargs)" "4 $(in_volume shared 'md5sum file' | xargs)"

	# A damaged snapshot does not keep its volume out of the backup.
	in_volume shared 'echo to-be-damaged >version'
	admin volume snapshot shared damaged --account bob
	grep -rl to-be-damaged "$C"/[12]/data/objects | xargs sed -i s/to-be-damaged/was-destroyed/
	refused "incomplete (1 missing): object" backup --data dest
	restore --volume bob/shared --to again --force --backup "$(backup list dest --json | jq -r 'map(.name) | max')"
	is "$(in_volume again 'cat version')" to-be-damaged
	admin volume remove-snapshot shared@damaged --account bob
	as bob volume rm shared again
}

# While the file "spoil" is there, a proxy spoils each request that asks for several volumes at once.
# While "hold" is there, it holds back the request that follows such a one, and makes "held".
test_a_project_of_several_instants_makes_a_backup_incomplete() {
	local saving
	shop_volume() {
		as bob volume create --label com.docker.compose.project=shop "$1"
		in_volume "$1" 'echo row >file' -e constraint:node==n1
	}
	begin
	shop_volume shop_db
	shop_volume shop_files
	mkdir proxy
	python3 - "$RUN/1/docker.sock" <<-'END' &
		import asyncio, os, sys
		has_read = False
		async def pour(source, sink, asks):
		    global has_read
		    while data := await source.read(65536):
		        while asks and has_read and data.startswith((b"GET", b"POST")) and os.path.exists("hold"):
		            open("held", "w").close()
		            await asyncio.sleep(0.05)
		        has_read |= b"&volumes=" in data
		        sink.write(data.replace(b"&volumes=s", b"&volumes=x") if os.path.exists("spoil") else data)
		    sink.close()
		async def serve(asks, answers):
		    reader, writer = await asyncio.open_unix_connection(sys.argv[1])
		    await asyncio.gather(pour(asks, writer, True), pour(reader, answers, False))
		async def main():
		    await (await asyncio.start_unix_server(serve, "proxy/docker.sock")).serve_forever()
		asyncio.run(main())
	END
	proxy=$!
	trap 'kill $proxy; as bob volume rm shop_db shop_files' EXIT
	until_ok 10 test -S proxy/docker.sock

	touch hold
	"$TRITON" backup --run-dir proxy --key key --data replaced &
	saving=$!
	until_ok 30 test -e held
	as bob volume rm shop_files
	shop_volume shop_files
	in_volume shop_db 'echo later >file'
	rm hold
	wait $saving
	admin restore --key key --data replaced --volume bob/shop_db --force
	is "$(in_volume shop_db 'cat file')" later

	touch spoil
	refused "volume bob/shop_db is not of the same instant" "$TRITON" backup --run-dir proxy --key key --data apart
	is "$(backup list apart --json | jq -c 'map(.complete)')" "[false]"
}

test_nothing_of_a_removed_account_goes_to_the_next_with_its_login() {
	local policy='{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:GetObject",
		"Principal": {"AWS": "arn:aws:iam::carl:root"}, "Resource": "arn:aws:s3:::granted/*"}]}'
	begin
	account carl
	as carl run --rm -v notes:/v bb:1 sh -c 'echo private >/v/file'
	admin volume snapshot notes kept --account carl
	is "$(s3_curl /granted -X PUT) $(s3_curl '/granted?policy=' -X PUT -d "$policy")" "200 204"
	backup --data dest
	admin account rm carl --force --yes
	admin account add carl

	refused "was removed" restore --volume carl/notes --force
	refused "was removed" restore --volume carl/notes --to other
	refused "was removed" restore --objects /carl/stor/volume-snapshots --to /carl/stor/old
	is "$(s3_curl '/granted?policy=' -X PUT -d "$policy")" "MalformedPolicy 400"
	restore --volume carl/notes --to carl/notes
	is "$(s3_curl '/granted?policy=' -X DELETE) $(s3_curl '/granted?policy=' -X PUT -d "$policy")" "204 204"
	admin account rm carl --force --yes
}
