# shellcheck shell=bash
# The audit log of one node. 24-ssh.sh and the cluster's tests have SSH, S3 and several nodes.
# shellcheck disable=SC1091
. test/e2e/lib/user.sh

on_node() { "$TRITON" "$@" --run-dir "$RUN"; }
begin() { since=$(date -u +%FT%T.%NZ); }
lines() { "$TRITON" audit --json --since "$since" "${@:2}" | tac | jq -r "$1"; } # FILTER FLAG...
web() { curl -s --noproxy '*' --cacert "$DATA/ca/cert.pem" "${@:2}" "https://$CLOUD_ADDR$1"; }

test_changes_and_entries_are_recorded_without_secrets() {
	local id
	begin
	id=$(docker create --name web -e PASSWORD=hunter2 busybox sleep 100)
	docker start web
	docker ps
	docker exec web echo hunter2
	docker cp web:/bin/sh "$TMP/sh"
	api POST '/containers/web/attach?logs=1&stdout=1'
	refused "" docker pull ann:hunter2@localhost/x
	api POST '/images/create?fromImage=ann:hunter2@localhost/x&changes=ENV+A=hunter2'
	api POST '/build?buildargs=%7B%22A%22:%22hunter2%22%7D&t=app' -d hunter2
	docker rm -f web
	is "$(lines .event --as me --match "${id:0:12}" | uniq | xargs)" "change exec change"
	is "$(lines .event --as me --match web | uniq | xargs)" "change exec copy attach change"
	is "$(lines '"\(.account) \(.key) \(.api) \(.status) \(.changes[0] | .command, .id)"' --as me \
		--match create | sed -n 2p)" \
		"me $(ssh-keygen -lE md5 -f "$E2E/keys/me.pub" | sed 's/.*MD5:\([^ ]*\).*/\1/') docker 201 $id"
	is "$(lines .query.path --as me --event copy)" /bin/sh
	has "$(lines .path --as me)" /build
	has_not "$(lines .path --as me)" /json
	has "$("$TRITON" audit --as me --match create)" " me *:* docker *change *201 *POST /containers/create?name=web (container.create web)"
	has_not "$(cat "$DATA"/audit/*.log)" hunter2
}

test_an_account_sees_only_its_own() {
	local token
	begin
	as other docker volume create theirs
	refused "not an operator" "$TRITON" account list --as me
	"$TRITON" account limit me --containers 500 --as boss
	web '/me/machines?signature=hunter2'
	token=$(web /--portal/session -d "{\"secret\":\"$("$TRITON" portal --no-open --as me 2>/dev/null | sed 's/.*#login=//')\"}" | jq -r .token)
	web /--docker/volumes/none -X DELETE -H "X-Auth-Token: $token"
	is "$(lines '"\(.account):\(.api):\(.event):\(.status):\(has("address"))"' --as me | xargs)" \
		"me:docker:refusal:403:true boss:docker:change:200:false null:cloudapi:refusal:401:true me:docker:change:201:true me:portal:login:201:true me:portal:change:404:true"
	is "$(lines '.changes[0].name' --as boss --account other)" theirs
	refused "only an operator" "$TRITON" audit --as me --account other
	is "$(sed -n "/hunter2\|$token/p" "$DATA"/audit/*.log)" ""
	as other docker volume rm theirs

	user_create '"CAN * /my/*"'
	has "$(curl -s --cacert "$DATA/ca/cert.pem" --cert "$TMP/cert.pem" --key "$TMP/ci" \
		"https://$DOCKER_ADDR/triton/v1/audit")" "needs a key of account me itself"
	is "$(lines '"\(.user) \(.path)"' --as me --event refusal -n 1)" "ci /triton/v1/audit"
	has "$(lines 'select(.api == "cloudapi") | .changes[]?.name' --as me)" ci
	user_remove
}

test_a_login_inherits_no_lines() {
	begin
	account_create heir ed25519 && setup_account heir
	as heir docker volume rm -f former
	on_node account rm heir
	on_node account add heir --key "$E2E/keys/heir.pub"
	has_not "$(lines .path --as heir)" former
	has "$(lines .path --run-dir "$RUN" --account heir)" former
	on_node account rm heir
	rm -r "$HOME/.triton/docker/heir"
}

test_bad_queries_are_rejected() {
	refused "neither a time" on_node audit --since soon
	refused 'no event "read"' on_node audit --event read
	refused "cannot be empty" on_node audit --account ''
	refused "nowhere" on_node audit --node nowhere
	exits 2 on_node audit --tail -3
	refused "is not tcp://" on_node datacenter set audit-syslog 192.0.2.2
	api_refused 403 "not an operator" PUT /triton/v1/audit/syslog -d '{}'
	has "$(curl_as boss -X POST "https://$DOCKER_ADDR/triton/v1/audit/ssh" -H 'Triton-Ssh: me - -')" "only \`triton ssh-command"
	is "$(on_node audit --json -n 1 | jq -r '.account, .api' | xargs)" "boss docker"
}

test_files_rotate_and_a_flood_is_counted() {
	local files
	dropped() { web /my/flood >/dev/null && [ "$(lines '.dropped // empty' --run-dir "$RUN")" ]; }
	rotated() { api DELETE /volumes/none >/dev/null && [ ! -e "$1" ]; }
	begin
	docker volume rm -f kept
	api DELETE /volumes/early >/dev/null
	web '/my/flood?[1-1300]' >/dev/null
	wait_for 10 dropped
	files=("$DATA"/audit/refusals.*.log)
	truncate -s 8M "${files[-1]}"
	wait_for 10 eval 'rotated none; files=("$DATA"/audit/refusals.*.log); [ ${#files[@]} = 2 ]'
	truncate -s 8M "${files[1]}"
	wait_for 10 rotated "${files[0]}"
	is "$(lines .path --as me --match kept)" /volumes/kept
	is "$(lines .path --as me --match early)" /volumes/early # its file has gone
	rm -r "$DATA/audit"
	wait_for 10 eval 'docker volume rm -f anew; lines .path --as me | grep anew'
}

test_syslog_gets_every_line_across_an_outage() {
	listen() {
		rm -f "$TMP/got.ready"
		python3 test/e2e/lib/listener.py tcp 127.0.0.1 5514 "$TMP/got" &
		listener=$!
		wait_for 10 test -e "$TMP/got.ready"
	}
	no_sender() { ! instance_processes | xargs ps -o comm= | grep triton-syslog; }
	docker volume rm -f before
	listen
	trap 'kill $listener; rm -rf "$TMP"' EXIT
	has "$(on_node datacenter set audit-syslog tcp://127.0.0.1:5514)" "audit-syslog  tcp://127.0.0.1:5514"
	docker volume rm -f first
	wait_for 15 grep -q '^<86>1 20.*Z .* triton-audit .* {"time":.*/volumes/first' "$TMP/got"
	kill $listener
	wait $listener || true
	docker volume rm -f second
	wait_for 10 grep -q "cannot send the audit log" "$LOG"
	[ -z "${TEST_LONG:-}" ] || kill "$(role_pid node)"
	listen
	wait_for 15 grep -q /volumes/second "$TMP/got"
	on_node datacenter set audit-syslog none
	wait_for 15 no_sender
	is "$(sed 's/^[^{]*//' "$TMP/got" | jq -r '.path | split("/")[-1]' | xargs)" "syslog first second syslog"
}
