# shellcheck shell=bash
# The data center's own backups: to a directory and to a bucket, and through the loss of a node.
# shellcheck source=/dev/null
. "$ROOT/test/cluster/lib/s3.sh"

schedule() { admin backup schedule "$@"; }
shown() { schedule --json | jq -r "$1"; }
good_after() { [[ $(shown '.last_good // ""') > $1 ]]; } # TIME
secrets() { docker_at "${AT:-1}" secret ls -q | wc -l; }

schedule_begin() {
	command -v restic >/dev/null || skip "restic is missing; run packaging/deps"
	s3_begin
	head -c 32 /dev/urandom | od -An -tx1 >key
	[ -e "$C/backup.tar" ] && return
	refused "that of \`make backup\`" schedule dest --key key
	"$ROOT/test/online" "$ROOT/packaging/backup" >"$C/backup.tar"
	admin system add "$C/backup.tar"
}

test_backups_go_on_without_the_leader() {
	local lost
	schedule_begin
	has "$(schedule)" "takes no backups"
	docker_at 1 run --rm -v data:/v -e constraint:node==n$(($(leader) % 3 + 1)) bb:1 sh -c 'echo rows >/v/table'
	has "$(schedule dest --key key --every 5s --keep 1 2>&1)" "every 5s, keeping the last 1" "Keep a copy of the key"
	is "$(shown '.nodes | split(",") | sort | join(" ")') $(shown .dest)" "n1 n2 n3 $PWD/dest"
	echo other >other
	refused "the key does not open the backups in $PWD/dest" schedule dest --key other
	refused "from 1s to 366d" schedule dest --key key --every 0s
	refused "the destination is s3://" schedule sftp:host:/x --key key
	refused "give either" schedule --off --keep 2
	is "$(shown .every) $(secrets)" "5s 1"
	is "$(admin state dump --json | grep -cF -e "$(head -n 1 key)" -e "$(head -c 16 key | od -An -tx1 | tr -d ' ')")" 0
	until_ok 90 good_after 0

	lost=$(leader)
	AT=$((lost % 3 + 1))
	node_stop "$lost"
	until_ok 120 good_after "$(date -u -d '1 second' +%FT%T)"
	schedule --off
	is "$(secrets) $(docker_at $AT service ls -q)" "0 "
	has "$("$TRITON" backup verify dest --key key)" "volumes: 1"
}

test_a_bucket_is_checked_and_a_directory_that_is_gone_is_an_error() {
	local set=(s3_client env AWS_ENDPOINT_URL="$S3_URL" "$TRITON" backup --key key --run-dir "$RUN/1")
	[ "${TEST_LONG:-}" ] || skip "only with TEST_LONG"
	schedule_begin
	trap 'schedule --off' EXIT
	mkdir mounted
	schedule mounted --key key --every 2s
	until_ok 90 good_after "$(date -u +%FT%T)"
	mv mounted/config config
	docker_at 1 service update -d --no-resolve-image --force triton-backup
	until_ok 90 eval 'shown .error | grep "are gone"'
	[ ! -e mounted/config ] || fail "it has begun another repository"

	AWS_SECRET_ACCESS_KEY=wrong refused "signature" "${set[@]}" schedule s3://offsite/dc1
	has "$("${set[@]}" schedule s3://offsite/dc1)" "any manager"
	is "$(admin state dump --json | grep -cF "$AWS_SECRET_ACCESS_KEY")" 0
	until_ok 120 eval '"${set[@]}" list s3://offsite/dc1 | grep " complete"'
	until_is 30 "succeeded null" eval 'shown "[.state, .error][]" | xargs'
	set[2]=AWS_ENDPOINT_URL=http://127.0.0.1:9
	refused "connection refused" "${set[@]}" schedule s3://offsite/dc1
}

test_a_restored_data_center_takes_no_backups_until_it_is_told_to() {
	local restored
	schedule_begin
	docker_at 1 run --rm -v data:/v bb:1 sh -c 'echo rows >/v/table'
	schedule dest --key key --every 5s --keep 1
	# Not `.state`: if a backup takes longer than the interval, the next one begins at once.
	until_ok 120 good_after "$(date -u -d '1 second' +%FT%T)"
	schedule --off
	place_create 4
	link_down 4
	mkdir "$C/4"
	"$TRITON" restore dest --key key --data-dir "$C/4/data"
	serve_start 4
	AT=4
	is "$(shown .dest)" "$PWD/dest"
	restored=$(shown .last_good)
	admin restore --data dest --key key
	is "$(docker_at 4 run --rm -v data:/v bb:1 cat /v/table)" rows
	until_ok 30 eval 'docker_at 4 service ps triton-backup | grep Pending'
	is "$(shown .paused)" true
	has "$(schedule)" "none, it is paused"
	has "$(admin status)" "the schedule is paused"
	! admin status | grep "triton-backup" || fail "the status blames the job"
	docker_at 4 service update -d --no-resolve-image --force --constraint-rm "$(docker_at 4 service inspect \
		-f '{{index .Spec.TaskTemplate.Placement.Constraints 1}}' triton-backup)" triton-backup
	until_ok 90 eval 'docker_at 4 service logs triton-backup 2>&1 | grep "is paused"'
	has "$(shown .error)" "is paused"
	is "$(shown .last_good)" "$restored"
	schedule dest --key key
	until_ok 120 good_after "$restored"
	is "$(shown .paused)" null
	schedule --off
}

test_only_the_operator_account_gets_the_operators_socket() {
	accounts_begin
	account bob
	refused "bind source path does not exist" \
		as bob run --rm --mount type=bind,src=/proc/triton/operator.sock,dst=/s bb:1 true
}
