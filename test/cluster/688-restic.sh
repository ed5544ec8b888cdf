# shellcheck shell=bash
# nodes 1
# Backups with Debian 12's restic and with 0.18, whose locks and retries differ.
# shellcheck source=/dev/null
. "$ROOT/test/cluster/lib/s3.sh"

in_dest() { restic --no-cache --repo dest --password-file key "$@"; }

scenario() {
	local remote other
	s3_begin
	echo secret >key
	docker_at 1 run --rm -v data:/v bb:1 sh -c 'echo first >/v/a'
	admin backup --key key --data dest
	docker_at 1 run --rm -v data:/v bb:1 sh -c 'echo second >/v/b'
	mkfifo input
	in_dest backup --stdin <input &
	other=$!
	exec 7>input
	until_ok 20 compgen -G 'dest/locks/*'
	admin backup --key key --data dest
	is "$(admin backup --key key list dest --json | jq -c '[.[].complete]')" "[true,true]"
	echo end >&7
	exec 7>&-
	wait $other
	admin backup --key key --data dest --keep 1
	is "$(in_dest snapshots --json --path /triton.tar | jq length)" 1
	docker_at 1 volume rm data
	admin restore --key key --data dest --volume operator/data
	is "$(docker_at 1 run --rm -v data:/v bb:1 cat /v/a /v/b | xargs)" "first second"
	docker_at 1 volume rm data

	remote=(AWS_ENDPOINT_URL="$S3_URL" timeout 60 "$TRITON" backup --key key)
	refused signature s3_client env AWS_SECRET_ACCESS_KEY=wrong "${remote[@]}" list s3://offsite/dc1
	refused "there are no backups" s3_client env "${remote[@]}" list s3://offsite/dc1
}

test_a_foreign_lock_and_a_wrong_bucket_with_0_18() {
	[ -x "$ROOT/build/cache/restic/bin/restic" ] || skip "restic 0.18 needs micromamba"
	PATH=$ROOT/build/cache/restic/bin:$PATH
	scenario
}

test_a_foreign_lock_and_a_wrong_bucket_with_debians() {
	command -v restic >/dev/null || skip "restic is missing; run packaging/deps"
	[ "${TEST_LONG:-}" ] || skip "only with TEST_LONG"
	scenario
}
