# shellcheck shell=bash
# `triton ssh-keys` and `triton ssh-command` behind dropbear, the SSH server of the boot image.

# A server with a passwd file of its own, and an empty agent.
sshd_prepare() {
	[ -x /usr/sbin/dropbear ] || skip "dropbear is not installed"
	mkdir -m 700 "$TMP/.ssh"
	dropbearkey -t ed25519 -f "$TMP/host" >/dev/null 2>&1
	echo "root:*:0:0::$TMP:/bin/sh" >"$TMP/passwd"
	"$TRITON" ssh-keys --run-dir "$RUN" >"$TMP/.ssh/authorized_keys"
	# shellcheck disable=SC2016
	unshare -m sh -ec 'mount --bind "$1/passwd" /etc/passwd
		exec /usr/sbin/dropbear -FEs -r "$1/host" -P "$1/pid" -p 127.0.0.1:2222' - "$TMP" \
		>"$TMP/sshd.log" 2>&1 &
	servers=($!)
	export SSH_AUTH_SOCK=$RUN/agent.$!
	ssh-agent -D -a "$SSH_AUTH_SOCK" >/dev/null &
	servers+=($!)
	trap 'kill "${servers[@]}"; wait; rm -rf "$TMP"' EXIT
	wait_for 10 test -s "$TMP/pid" -a -S "$SSH_AUTH_SOCK"
}

ssh_as() { # KEY ARGUMENT...
	timeout 30 ssh -F /dev/null -p 2222 -i "$E2E/keys/$1" -o IdentitiesOnly=yes -o BatchMode=yes \
		-o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=error \
		root@127.0.0.1 "${@:2}"
}

test_one_ssh_command_sets_up_docker() {
	sshd_prepare
	refused "ssh with -A" ssh_as me setup
	ssh-add -q "$E2E/keys/boss"
	refused "holds no key of your account" ssh_as me -A setup
	ssh-add -q "$E2E/keys/me"
	has "$(ssh_as boss -A setup powershell)" "boss/cert.pem*env:DOCKER_HOST = '$DOCKER_HOST'"
	docker create --name mine busybox
	unset DOCKER_HOST DOCKER_CERT_PATH DOCKER_TLS_VERIFY
	export HOME="$TMP/a mac"
	eval "$(ssh_as me -A triton setup)"
	is "$DOCKER_CERT_PATH" "$HOME/.triton/docker/me"
	is "$(stat -c %a "$DOCKER_CERT_PATH/key.pem")" 600
	is "$(docker rm mine)" mine
}

test_ssh_runs_operator_commands_and_nothing_else() {
	sshd_prepare
	has "$(ssh_as boss status)" "Data center  e2e"
	refused "no account a b;" ssh_as boss "triton account show 'a b'"
	exits 2 ssh_as boss status --nonsense
	ssh_as boss backup - >"$TMP/backup"
	"$TRITON" restore --data-dir "$TMP/data" "$TMP/backup"
	refused "no shell here" ssh_as boss -T
	refused "not available" ssh_as boss env
	refused "not available" ssh_as boss "version; touch $TMP/ran"
	[ ! -e "$TMP/ran" ]
	refused "not an operator" ssh_as me status
	refused "forwarding failed" ssh_as me -W "$DOCKER_ADDR"
	is "$("$TRITON" audit --run-dir "$RUN" --json --match '"api":"ssh"' -n 7 | tac |
		jq -r '"\(.account):\(.event):\(.query.command)@\(.address)"' | sed 's/@127.0.0.1$//' | xargs)" \
		"boss:login:status boss:login:backup boss:refusal:null boss:refusal:env boss:refusal:null me:login:null me:refusal:null"
}

docker_over_ssh() { # KEY ARGUMENT...
	mkdir -p "$TMP/bin"
	cat >"$TMP/bin/ssh" <<-END
		#!/bin/sh
		exec $(command -v ssh) -F /dev/null -i "$E2E/keys/$1" -o IdentitiesOnly=yes -o BatchMode=yes \\
			-o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=error "\$@"
	END
	chmod +x "$TMP/bin/ssh"
	timeout 60 env -u DOCKER_TLS_VERIFY -u DOCKER_CERT_PATH PATH="$TMP/bin:$PATH" \
		DOCKER_HOST=ssh://root@127.0.0.1:2222 docker "${@:2}"
}

test_docker_works_over_ssh_as_the_keys_account() {
	local request='%s HTTP/1.1\r\nHost: d\r\nTriton-Ssh: boss - -\r\nContent-Length: 0\r\n\r\n'
	sshd_prepare
	is "$(head -c 3000000 /dev/zero | docker_over_ssh me run -i --name piped busybox cat | wc -c)" 3000000
	is "$(docker ps -a --format '{{.Names}}')" piped
	refused "No such container" docker_over_ssh other rm piped
	refused "operator" docker_over_ssh me create --pid host busybox
	docker_over_ssh boss run --rm --pid host busybox true
	docker_over_ssh me rm piped
	is "$("$TRITON" audit --run-dir "$RUN" --json --match '"DELETE"' -n 1 | jq -r '.api, .account, .address' | xargs)" \
		"ssh me 127.0.0.1"
	for route in "GET /triton/v1/access" "POST /triton/v1/access/hand-over"; do
		# shellcheck disable=SC2059
		has "$(printf "$request" "$route" | ssh_as me docker system dial-stdio)" "403*me is not an operator"
	done
	has "$(curl_as boss -X POST "https://$DOCKER_ADDR/triton/v1/access/hand-over" -H 'Triton-Ssh: me - -')" \
		"only*ssh-command"
}

test_ssh_checks_the_key_at_each_login() {
	account_create leaver ed25519 --operator
	sshd_prepare
	"$TRITON" account rm leaver --run-dir "$RUN"
	refused "not on an enabled account" ssh_as leaver status
	# A line without --key, as for the keys of the boot medium, needs no running serve.
	echo "command=\"$TRITON ssh-command --run-dir $TMP\" $(cat "$E2E/keys/leaver.pub")" \
		>"$TMP/.ssh/authorized_keys"
	refused "triton recover: " ssh_as leaver recover --dry-run --data-dir "$TMP/none"
}
