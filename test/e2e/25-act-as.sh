# shellcheck shell=bash
# An operator acts as an account, and removes one. test/cluster/808-suspension.sh has suspensions.

on_node() { "$TRITON" "$@" --run-dir "$RUN"; }
acting() { (eval "$("$TRITON" env sh -a "$1" --act-as "$2")" && "${@:3}"); } # OPERATOR LOGIN COMMAND...
web() { curl -sS --noproxy '*' --cacert "$DATA/ca/cert.pem" "${@:2}" "https://$1"; }
code() { web "$@" -o /dev/null -w '%{http_code}'; }
token_of() { # FLAG...
	local link
	link=$("$TRITON" portal --no-open "$@" 2>/dev/null)
	web "$CLOUD_ADDR/--portal/session" -d "{\"secret\":\"${link#*=}\"}" | cut -d'"' -f4
}
signed() { # KEY-ID-PREFIX KEY ADDRESS/PATH FLAG...
	local date id
	date=$(LC_ALL=C date -u '+%a, %d %b %Y %T GMT')
	id=$1/keys/$(ssh-keygen -lE md5 -f "$2.pub" | sed 's/.*MD5:\([^ ]*\).*/\1/')
	code "${@:3}" -H "Date: $date" -H "Authorization: Signature keyId=\"$id\",algorithm=\"ecdsa-sha256\",signature=\"$(
		printf 'date: %s' "$date" | openssl dgst -sha256 -sign "$2" | base64 -w0)\""
}
person() { # LOGIN FLAG...: with the key $TMP/LOGIN
	trap people_remove EXIT
	ssh-keygen -q -t ecdsa -m PEM -N '' -C key -f "$TMP/$1"
	on_node account add "$1" --key "$TMP/$1.pub" "${@:2}"
	"$TRITON" setup -q -k "$TMP/$1" -a "$1" "$(cloud_url)" >/dev/null
}
people_remove() {
	for login in ann chief eve; do
		! on_node account show $login >/dev/null 2>&1 || on_node account rm $login --force
		rm -rf "$HOME/.triton/docker/$login"
	done
	rm -rf "$TMP"
}
manta_address() { jq -r '.manta[8:]' "$HOME/.triton/docker/boss/setup.json"; }

test_an_operator_works_as_a_disabled_account() {
	local line
	person ann --containers 5
	busybox_tar | as ann docker import - bb
	as ann docker run -d --init --name web -m 128m -v data:/d bb sleep 1000
	on_node account disable ann
	refused "account ann is disabled" as ann docker ps
	is "$(acting boss ann docker ps --format '{{.Names}}')" web
	has "$(acting boss ann docker stats --no-stream)" "web*128MiB"
	has "$(acting boss ann "$TRITON" volume list)" data
	has "$("$TRITON" volume list --as boss --act-as ann)" data
	has "$(on_node account list)" "ann*disabled*1/5*1*128*"
	is "$(on_node account list --json | jq -c '.[] | select(.login == "ann") | [.held.memory, .running, .cpu_percent < 100]')" \
		"[134217728,1,true]"

	refused "operator accounts only" acting boss ann docker create --pid host bb true
	refused "gives no operator's rights; use --as boss" acting boss ann "$TRITON" account list
	has "$(acting boss ann "$TRITON" account list --as boss)" boss
	is "$(curl_as ../act-as/boss/ann -X POST -o /dev/null -w '%{http_code}' "https://$DOCKER_ADDR/triton/v1/portal")" 403
	refused "no account nobody to act as" "$TRITON" env -a boss --act-as nobody
	refused "needs the SSH key of an operator" on_node volume list --act-as ann

	acting boss ann docker stop web
	on_node account enable ann
	for line in "$(on_node audit --json --match /stop)" "$("$TRITON" audit --as ann --json --match /stop)"; do
		is "$(jq -r '"\(.account) \(.owner)"' <<<"$line")" "boss ann"
	done
}

test_the_original_clients_act_too() {
	local client=$ROOT/build/cache/cloudapi/node_modules/.bin/triton id
	[ -x "$client" ] || skip "npm's triton is missing; run packaging/deps"
	person chief --operator
	install -D -m 600 -t "$TMP/.ssh" "$TMP"/chief{,.pub}
	npm() {
		HOME=$TMP NO_PROXY='*' NODE_EXTRA_CA_CERTS=$DATA/ca/cert.pem SDC_URL=https://$CLOUD_ADDR SDC_ACCOUNT=chief \
			SDC_KEY_ID=$(ssh-keygen -lf "$TMP/chief.pub" | cut -d' ' -f2) \
			env -u SSH_AUTH_SOCK "$client" --act-as me "$@"
	}
	id=$(docker create --name mine busybox)
	npm instance rename mine yours
	is "$(inspect "$id" '{{.Name}}')" /yours
	has "$(npm instance audit -j yours)" '"keyId":"/chief/keys/'
	npm profile docker-setup -y
	is "$(DOCKER_CERT_PATH=$(echo "$TMP"/.triton/docker/*) docker ps -aq --no-trunc)" "$id"
	is "$(signed /me "$TMP/chief" "$(manta_address)/me/stor")" 200
}

test_nobody_else_acts() {
	local token key manta path
	manta=$(manta_address)
	person chief --operator
	person eve
	ssh-keygen -q -t ecdsa -m PEM -N '' -f "$TMP/ci"
	"$TRITON" user add ci --key "$TMP/ci.pub" --role admin --as chief
	is "$(signed /chief "$TMP/chief" "$CLOUD_ADDR/me/machines")" 200

	refused "needs an SSH key of an operator" "$TRITON" env -a eve --act-as me
	refused "needs an SSH key of an operator" "$TRITON" env -a eve --act-as nobody
	refused "needs an SSH key of an operator" "$TRITON" env -a chief --act-as me -k "$TMP/ci"
	refused "no key of an account" "$TRITON" env -a chief --act-as me -k "$TMP/eve"
	for key in eve ci; do
		openssl req -x509 -key "$TMP/$key" -subj /CN=me -days 2 -out "$TMP/cert"
		is "$(code "$DOCKER_ADDR/info" --cert "$TMP/cert" --key "$TMP/$key")" 401 $key
		is "$(signed /me "$TMP/$key" "$manta/me/stor")" 403 $key
	done
	is "$(signed /eve "$TMP/eve" "$CLOUD_ADDR/me/machines")" 404
	is "$(signed /chief/users/ci "$TMP/ci" "$CLOUD_ADDR/me/machines")" 404

	for token in "$(token_of --as eve)" "$(token_of --run-dir "$RUN")"; do
		for path in /me/machines /--docker/info /--manta/me/stor; do
			is "$(code "$CLOUD_ADDR$path" -H "X-Auth-Token: $token~me")" 403 $path
		done
	done
	token=$(token_of --as chief)
	is "$(code "$CLOUD_ADDR/--manta/me/stor/secret" -X PUT -H "X-Auth-Token: $token~me" \
		-H 'Content-Type: application/json; type=directory')" 204
	is "$(code "$CLOUD_ADDR/other/machines" -H "X-Auth-Token: $token~me")" 404 "it is no operator then"

	key=$("$TRITON" accesskey add --as chief --json | jq -r '"\(.accesskeyid):\(.accesskeysecret)"')
	s3() { code "$manta$1" --aws-sigv4 aws:amz:us-east-1:s3 -u "$key" -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD'; }
	is "$(s3 /) $(s3 /secret) $(s3 /me/stor/secret)" "200 404 404"
	has "$(on_node account show chief)" "S3 KEY*${key%:*}*Users*ci"
	is "$(code "$CLOUD_ADDR/--manta/me/stor/secret" -X DELETE -H "X-Auth-Token: $token~me")" 204

	busybox_tar | as chief docker import - bb
	on_node account operator chief off # an operator's bind would be the node's own file
	as chief docker run -d --init --name agent -v /var/run/docker.sock:/s bb sleep 1000
	on_node account operator chief on
	has "$(curl -sS --unix-socket "/proc/$(as chief docker inspect -f '{{.State.Pid}}' agent)/root/s" \
		-H "X-Auth-Token: $token~me" http://d/containers/json)" '"/agent"'
}

test_it_ends_with_the_key_or_the_right() {
	local take
	person chief --operator
	"$TRITON" env -a chief --act-as me
	for take in "account operator chief off" "account suspend chief" "key rm chief key"; do
		rm -f "$TMP/head"
		curl_as ../act-as/chief/me -N -D "$TMP/head" "https://$DOCKER_ADDR/events" &
		wait_for 10 grep -q ' 200 ' "$TMP/head"
		# shellcheck disable=SC2086
		on_node $take
		is "$(curl_as ../act-as/chief/me -o /dev/null -w '%{http_code}' "https://$DOCKER_ADDR/info")" 401 "$take"
		wait_for 10 not_alive $!
		on_node account operator chief on
		on_node account resume chief
	done
}

test_a_removal_names_the_data_and_leaves_nothing_to_the_next_account() {
	local id
	used() { sweep_now && [ "$(on_node usage --account "$1" --json | jq '.totals | length')" != 0 ]; }
	on_terminal() { echo "$1" | script -qec "$TRITON account rm ann --force --run-dir $RUN" /dev/null; }
	person ann
	id=$(on_node account show ann --json | jq -r .account.id)
	busybox_tar | as ann docker import - bb
	as ann docker run -d --name web --restart always -v letters:/d bb sleep 1000
	as ann docker service create -d --no-resolve-image --name shop bb sleep 1000
	"$TRITON" volume snapshot letters --as ann
	wait_for 20 used ann
	refused "account rm ann --force" on_node account rm ann
	exits 1 on_terminal n
	has "$out" "2 containers*1 service*1 volume*letters*objects*1 image*Remove it?*not removed"
	is "$(as ann docker ps -q | wc -l)" 2
	has "$(on_terminal y)" "Account ann is gone"

	on_node account add ann --key "$TMP/ann.pub"
	sweep_now # the last seconds of the former account come in after this one was added
	sleep 1
	is "$(as ann docker ps -aq)$(as ann docker volume ls -q)$("$TRITON" volume snapshots --as ann --json | jq '.[]')" ""
	is "$(web "$CLOUD_ADDR/my/usage" -H "X-Auth-Token: $(token_of --as ann)" | jq '.totals | length')" 0
	is "$(on_node usage --account ann --json | jq '.totals | length')" 0
	is "$(on_node bill --account ann --json | jq '.lines | length')" 0
	is "$(on_node usage --account "$id" --json | jq -r '[.totals[].account_id] | unique[]')" "$id"
	is "$(on_node bill --account "$id" --json | jq -r '[.lines[].account_id] | unique[]')" "$id"
	on_node account rm ann
	has "$(on_node bill --account ann --csv)" "$id"
}

test_the_list_of_accounts_has_the_cpus_that_were_used() {
	cpus() { on_node account list --json | jq '.[] | select(.login == "eve").cpu_percent'; }
	counted() { kill -USR1 "$(role_pid node)" && [ "$(cpus)" -gt 0 ]; }
	person eve
	docker save busybox | as eve docker load
	as eve docker run -d busybox sleep 600
	is "$(cpus)" 0 "while it sleeps"
	as eve docker run busybox sh -c 'ulimit -t 1; while :; do :; done' || :
	wait_for 20 counted
	[ "$(cpus)" -le 100 ] || fail "one busy process has used $(cpus) percent"
}
