# shellcheck shell=bash
# Operator commands over TLS, as from a laptop.

remote() { "$TRITON" "$@" --as boss; }
on_node() { "$TRITON" "$@" --run-dir "$RUN"; }
laptop() { # ARGUMENT...: where no node's directories are
	unshare -m sh -ec 'mount -t tmpfs none /run; mount -t tmpfs none /var/lib; exec "$@"' - \
		"$TRITON" "$@"
}

test_remote_output_equals_local_output() {
	local command shape='[keys, [.roles[] | .name, .pid, .alive]]'
	for command in "account list" "account show me" "key list me" "node list" "package list" \
		"usage --account other" "datacenter show" "state dump a/"; do
		# shellcheck disable=SC2086
		{ remote $command >"$TMP/remote"; on_node $command >"$TMP/local"; }
		diff "$TMP/remote" "$TMP/local"
	done
	is "$(remote status --json | jq -c "$shape")" "$(on_node status --json | jq -c "$shape")"
	has "$(remote status)" "Data center  e2e*scheduler*running"
}

test_every_operator_route_rejects_tenants() {
	local method path n=0
	while read -r method path; do
		[[ "$method $path" =~ /v1/(accesskeys|alerts|forward|managers|silences|portal|projects|secrets|services|users|volumes|removed-volumes|moves|snapshots)|/door/renew/|/v1/ports/|^GET\ /triton/v1/(accounts/me|audit|barrier|bill|door|door/log|limits|packages|prices|problems|usage)$ ]] || # for tenants too
			is "$(api_status "$method" "$path")" 403 "$method $path"
		is "$(curl -s --cacert "$DATA/ca/cert.pem" -o /dev/null -w '%{http_code}' \
			-X "$method" "https://$DOCKER_ADDR$path")" 401 "$method $path"
		n=$((n + 1))
	done < <(sed -nE 's|^\s*\{ (\w+), +"(/triton/v1/[^"]*)".*|\1 \2|p' src/{admin,docker}/endpoints.c |
		sed 's/{[^}]*}/me/g; /firewall/d')
	is $n "$(cat src/{admin,docker}/endpoints.c | grep -cP '"/triton/v1/(?!firewall)')" "routes walked"
	[ $n -gt 90 ] || fail "only $n routes were found: has their table moved?"
	refused "account me is not an operator; ask one*--as" "$TRITON" node list --as me
}

test_the_only_profile_is_the_default() {
	DOCKER_CERT_PATH='' refused "several accounts are set up*--as LOGIN" laptop status
	DOCKER_CONFIG=$TMP/contexts docker context create triton-boss --docker host=tcp://127.0.0.1:9
	has "$(DOCKER_CERT_PATH='' DOCKER_CONFIG=$TMP/contexts laptop account list)" "boss*operator"
	echo '{"auths": {}, "currentContext": "triton-boss"}' >"$TMP/config.json"
	has "$(DOCKER_HOST='' DOCKER_CERT_PATH='' DOCKER_CONFIG=$TMP laptop account list)" "boss*operator"
	has "$(DOCKER_CERT_PATH=$HOME/.triton/docker/boss laptop account list)" "boss*operator"
	refused "account nobody is not set up" laptop status --as nobody
	refused "either --as" remote status --run-dir "$RUN"
	mkdir -p "$TMP/.triton/docker"
	HOME=$TMP refused "triton setup" laptop node list
	cp -r "$HOME/.triton/docker/boss" "$TMP/.triton/docker"
	has "$(HOME=$TMP laptop account list)" "boss*operator"
}

test_operators_are_promoted_and_the_last_one_stays() {
	refused "last operator" remote account operator boss off
	refused "last operator" remote account disable boss
	refused "last operator" remote account rm boss
	refused "last operator" remote key rm boss boss@e2e
	refused "always an operator" remote account operator operator off
	refused "on or off" remote account operator me maybe
	refused "no account" remote account operator nobody on
	remote account operator other on
	"$TRITON" account operator other off --as other
	refused "not an operator" "$TRITON" account list --as other
	wait_for 5 grep -q '"operator request".*"account":"other","key":"..:.*"DELETE"' "$LOG"
}

test_the_log_is_read_and_followed() {
	is "$(remote log --tail 2 | jq -s length)" 2
	is "$(remote log | sed -n 1p)" "$(head -1 "$LOG")"
	has "$(script -qec "'$TRITON' log --as boss" /dev/null)" "INFO  api: request"
	refused "no node" remote log --node nowhere
	exits 2 remote log --tail many
	command timeout 60 "$TRITON" log -f -n 1 --as boss >"$TMP/followed" &
	wait_for 10 test -s "$TMP/followed"
	api_status DELETE /volumes/a-new-line
	wait_for 10 grep -q a-new-line "$TMP/followed"
	kill $!
}

test_the_log_is_followed_across_rotation_without_serve() {
	local log=$TMP/log/triton.log
	mkdir "$TMP/log"
	seq 100000 >"$log"
	is "$("$TRITON" log -n 0 --run-dir "$TMP")" ""
	command timeout 60 "$TRITON" log -f -n 90000 --run-dir "$TMP" >"$TMP/followed" &
	wait_for 10 grep -q 100000 "$TMP/followed"
	echo 100001 >>"$log"
	mv "$log" "$log.1"
	echo 100002 >"$log"
	wait_for 10 grep -q 100002 "$TMP/followed"
	kill $!
	seq 10001 100002 | cmp - "$TMP/followed"
}

test_a_remote_backup_restores() {
	has "$(remote backup "$TMP/backup")" "data center e2e at revision"
	is "$(stat -c %a "$TMP/backup")" 600
	refused "is there already" remote backup "$TMP/backup"
	is "$(remote backup --json "$TMP/next" | jq -c '[.file, .datacenter, .revision > 0]')" \
		"[\"$TMP/next\",\"e2e\",true]"
	refused "name a file" remote backup --json -
	(
		cd "$TMP" || exit
		for name in shedule Schedule list lsit verfy status; do refused "give ./$name" remote backup $name; done
		refused "triton status" remote backup status
		for name in ./shedule last list.1; do remote backup $name; done
		on_terminal() { echo "$1" | script -qec "'$TRITON' ${*:2} --as boss" /dev/null; }
		refused 'a new file named "info"?' on_terminal n backup info
		refused "give ./info" on_terminal n node report "$(cat "$DATA/node")" info
		[ ! -e info ] || fail "a stray word has become a file"
		on_terminal y backup info
		on_terminal n backup ./asked-for
		ls info asked-for
	)
	"$TRITON" restore --data-dir "$TMP/data" "$TMP/backup"
	cmp "$TMP/data/ca/key.pem" "$DATA/ca/key.pem"
	cmp "$TMP/data/ca/cert.pem" "$DATA/ca/cert.pem"
	grep -qa other@e2e "$TMP"/data/state/log/snap-*
	is "$(curl_as boss -o /dev/null -w '%{http_code}' -H 'Content-Type: application/json' \
		-d "{\"point\":\"04$(printf %0128d 1)\"}" "https://$DOCKER_ADDR/triton/v1/backup")" 400
}

test_a_backup_with_data_is_taken_remotely() {
	[ "${TEST_LONG:-}" ] || skip "only with TEST_LONG"
	echo secret >"$TMP/key"
	has "$(remote backup --data "$TMP/dest" --key "$TMP/key")" "is stored"
	has "$(remote status)" "the last good one is"
}
