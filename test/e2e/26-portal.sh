# shellcheck shell=bash
# The portal's links, sessions, files and certificate. test/cluster/912-portal.sh uses a browser.

web() { curl -s --noproxy '*' --cacert "$DATA/ca/cert.pem" "${@:2}" "https://$CLOUD_ADDR$1"; }
status_with() { web "$2" -H "X-Auth-Token: $1" -o /dev/null -w '%{http_code}' "${@:3}"; } # TOKEN PATH
secret_of() { "$TRITON" portal --no-open --as "$@" 2>/dev/null | sed 's/.*#login=//'; }
redeem() { web /--portal/session -d "{\"secret\":\"$1\"}"; }
token_of() { redeem "$(secret_of "$1")" | cut -d'"' -f4; }
on_node() { "$TRITON" "$@" --run-dir "$RUN"; }

test_a_link_works_once_and_expires() {
	local brief secret bad
	brief=$(secret_of me --seconds 1) secret=$(secret_of me)
	is "$(status_with "$secret" /my)" 401 "a link is no token"
	is "$(on_node state dump session/ | sed -n "/${secret#me.}/p")" ""
	is "$({ for _ in 1 2 3 4; do redeem "$secret" & done; wait; } | grep -o '"token"')" '"token"'
	sleep 1.1
	for bad in "$brief" "" me. "$(token_of me)" "$(secret_of me | sed s/^me/boss/)"; do
		has "$(redeem "$bad")" "already used or has expired"
	done
	refused "1 to 600 seconds" "$TRITON" portal --as me --seconds 601
}

test_the_command_opens_the_link() {
	printf '#!/bin/sh\necho "$1" >%s/opened\n' "$TMP" >"$TMP/browser"
	chmod +x "$TMP/browser"
	BROWSER=$TMP/browser "$TRITON" portal --as me >"$TMP/printed"
	has "$(cat "$TMP/printed")" "https://$CLOUD_ADDR/--portal/#login=me."
	until_ok 10 cmp "$TMP/printed" "$TMP/opened"
}

test_the_npm_client_gets_a_link() {
	local client=$ROOT/build/cache/cloudapi/node_modules/.bin/triton answer
	[ -x "$client" ] || skip "npm's triton is missing; run packaging/deps"
	mkdir "$TMP/.ssh"
	cp "$E2E"/keys/other{,.pub} "$TMP/.ssh"
	answer=$(HOME=$TMP NO_PROXY='*' NODE_EXTRA_CA_CERTS=$DATA/ca/cert.pem \
		SDC_URL=https://$CLOUD_ADDR SDC_ACCOUNT=other \
		SDC_KEY_ID=$(ssh-keygen -lf "$TMP/.ssh/other.pub" | cut -d' ' -f2) \
		env -u SSH_AUTH_SOCK "$client" cloudapi -X POST -d "{}" /my/portal)
	has "$(redeem "$(sed -n 's/.*#login=\([^"]*\).*/\1/p' <<<"$answer")")" '"token":"other.'
}

test_a_session_has_the_rights_of_its_key() {
	local token id path
	token=$(token_of me) id=$(as other docker create busybox)
	for path in /my/machines /--docker/v1.41/info /--manta/me/stor; do
		is "$(status_with "$token" $path) $(status_with "" $path)" "200 401" $path
	done
	for path in "/my/machines/$id" /other/machines "/--docker/containers/$id/json"; do
		is "$(status_with "$token" "$path")" 404 "$path"
	done
	for path in containers events status; do
		is "$(status_with "$token" "/--docker/triton/v1/$path")" 403 "$path"
	done
	is "$(status_with "$token" /my/portal -X POST)" 403 "it cannot renew itself"
	has "$(web /--docker/triton/v1/containers -H "X-Auth-Token: $(token_of boss)")" "$id"
	token=$(redeem "$(on_node portal --no-open | sed 's/.*#login=//')" | cut -d'"' -f4)
	has "$(web /my/users -H "X-Auth-Token: $token" -d login=joe)" "operator cannot have users"
}

test_the_sessions_of_root_end_when_an_operator_leaves() {
	local token leaving
	account_create deputy ed25519
	for leaving in "account operator deputy off" "account disable deputy" "account suspend deputy" \
		"key rm deputy deputy@e2e" "account rm deputy"; do
		token=$(redeem "$(on_node portal --no-open | sed 's/.*#login=//')" | cut -d'"' -f4)
		on_node account operator deputy on
		is "$(status_with "$token" /my)" 200 "before $leaving"
		# shellcheck disable=SC2086
		on_node $leaving
		is "$(status_with "$token" /my)" 401 "after $leaving"
	done
}

test_sessions_end() {
	local first second
	account_create visitor ed25519
	setup_account visitor
	first=$(token_of visitor) second=$(token_of visitor)
	is "$(status_with "$first" /--portal/session -X DELETE)" 204
	is "$(status_with "$first" /my) $(status_with "$second" /my)" "401 200"
	"$TRITON" portal --as visitor --sign-out
	is "$(status_with "$second" /my)" 401

	first=$(token_of visitor)
	for _ in {1..17}; do secret_of visitor --seconds 600; done
	is "$(on_node state dump session/visitor/ | grep -c ^session/) $(status_with "$first" /my)" "16 200"
	on_node account disable visitor
	is "$(status_with "$first" /my)" 403
	on_node account enable visitor
	on_node key rm visitor visitor@e2e
	on_node key add visitor "$E2E/keys/visitor.pub"
	is "$(status_with "$first" /my)" 401 "its key was removed once"
	on_node account rm visitor
	is "$(on_node state dump session/visitor/ | sed -n /^session/p)" ""
}

test_streams_end_with_their_session_or_rank() {
	local leaving staying name
	follow() { # NAME TOKEN PATH
		web "$3" -N -m 60 -H "X-Auth-Token: $2" -D "$TMP/$1" >/dev/null || true
		touch "$TMP/$1.ended"
	}
	account_create second ed25519
	setup_account second
	on_node account operator second on
	leaving=$(token_of me) staying=$(token_of me)
	follow leaving "$leaving" /--docker/events &
	follow staying "$staying" /--docker/events &
	follow second "$(token_of second)" /--docker/events &
	for name in leaving staying second; do wait_for 10 grep -q ' 200 ' "$TMP/$name"; done
	on_node account operator second off
	is "$(status_with "$leaving" /--portal/session -X DELETE)" 204
	wait_for 10 ls "$TMP"/{leaving,second}.ended
	[ ! -e "$TMP/staying.ended" ] || fail "another session of the key lost its stream"
	is "$(status_with "$staying" /--portal/session -X DELETE)" 204
	on_node account rm second
	wait
}

test_files_are_served_compressed_and_revalidated() {
	web / -D "$TMP/head" | cmp - src/web/portal/index.html
	web /--portal/main.js -H 'Accept-Encoding: br, gzip' | gunzip | cmp - src/web/portal/main.js
	has "$(cat "$TMP/head")" "Content-Security-Policy: default-src 'self'"
	is "$(status_with "" / -H "$(sed -n 's/\r//; s/^ETag/If-None-Match/p' "$TMP/head")")" 304
	is "$(status_with "" /--portal/absent.js)" 404
	is "$(web / -v 2>&1 | sed -n '/Request CERT/p')" "" "browsers would prompt"
}

test_a_public_certificate_serves_its_names_only() {
	local port=${CLOUD_ADDR#*:} name
	openssl req -x509 -newkey rsa:4096 -nodes -keyout "$TMP/key" -out "$TMP/cert" -subj /CN=portal \
		-addext 'subjectAltName=DNS:portal.test,DNS:*.rack.example.test' 2>/dev/null
	refused "key does not belong" "$TRITON" serve --data-dir "$DATA" --run-dir "$RUN" \
		--tls-cert "$TMP/cert" --tls-key "$DATA/tls/key.pem"
	serve_stop
	serve_start --tls-cert "$TMP/cert" --tls-key "$TMP/key"
	for name in portal.test n1.rack.example.test; do
		has "$(curl -sS --noproxy '*' --cacert "$TMP/cert" --resolve "$name:$port:127.0.0.1" \
			"https://$name:$port/")" "<title>triton"
	done
	has "$("$TRITON" portal --as me --json)" "https://portal.test:$port/"
	has "$(web /--ping)" pong
	serve_stop
	serve_start
}

test_command_lines_and_logs_survive_any_text() {
	node test/portal/text.js
}
