# shellcheck shell=bash
# CloudAPI through npm's triton and smartdc, beside the docker command.

test_the_original_clients_manage_instances() {
	local modules=$ROOT/build/cache/cloudapi/node_modules home=$C/home
	[ -d "$modules/smartdc" ] || skip "npm's triton and smartdc are missing; run packaging/deps"
	accounts_begin
	account ann
	account bob
	mkdir -p "$home/.ssh"
	ssh-keygen -q -t rsa -b 2048 -m PEM -N '' -C laptop -f "$home/.ssh/id_rsa"
	"$TRITON" key add ann "$home/.ssh/id_rsa.pub" --run-dir "$RUN/1"
	"$TRITON" account limit ann --containers 3 --run-dir "$RUN/1" >/dev/null
	on 1 env -u SSH_AUTH_SOCK HOME="$home" NODE_PATH="$modules" NODE_NO_WARNINGS=1 \
		NODE_EXTRA_CA_CERTS="$A/ca.pem" NO_PROXY='*' no_proxy='*' \
		SDC_URL=https://10.77.0.2:8443 SDC_ACCOUNT=ann \
		SDC_KEY_ID="$(ssh-keygen -l -E md5 -f "$home/.ssh/id_rsa.pub" | grep -o '\(..:\)\{15\}.. ' | tr -d ' ')" \
		DOCKER_HOST=tcp://10.77.0.3:2376 DOCKER_TLS_VERIFY=1 DOCKER_CERT_PATH="$A/ann" \
		timeout 240 node "$ROOT/test/cluster/cloudapi.js" "$A/bob" "$C/busybox.tar"
	is "$("$TRITON" ssh-keys --run-dir "$RUN/1" | grep -cF "$(cut -d' ' -f2 "$A/bob/line")")" 1 \
		"ann has added bob's key, which must stay his for SSH"
	"$TRITON" account rm ann --run-dir "$RUN/1"
	is "$("$TRITON" state dump --run-dir "$RUN/1" | grep '^[lLk]/ann/')" ""
}
