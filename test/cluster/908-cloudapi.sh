# shellcheck shell=bash
# CloudAPI through npm's triton and smartdc, beside the docker command.

sshd_image() { # busybox and dropbear, as the operator's sshd:1
	local root=$C/sshd
	mkdir -p "$root/etc/skel"
	tar -xf "$C/busybox.tar" -C "$root"
	# shellcheck disable=SC2046
	cp -L --parents /usr/sbin/dropbear $(ldd /usr/sbin/dropbear | grep -o '/[^ ]*') "$root"
	echo root:x:0:0::/root:/bin/sh >"$root/etc/passwd"
	touch "$root/etc/motd" "$root/etc/skel/profile"
	ln -sf busybox "$root/bin/touch"
	ln -sf busybox "$root/bin/echo"
	tar -c -C "$root" . | docker_at 1 import - sshd:1
}

test_the_original_clients_manage_instances() {
	local modules=$ROOT/build/cache/cloudapi/node_modules home=$C/home
	[ -d "$modules/smartdc" ] || skip "npm's triton and smartdc are missing; run packaging/deps"
	accounts_begin
	account ann
	account bob
	sshd_image
	mkdir -p "$home/.ssh"
	ssh-keygen -q -t rsa -b 2048 -m PEM -N '' -C laptop -f "$home/.ssh/id_rsa"
	"$TRITON" key add ann "$home/.ssh/id_rsa.pub" --run-dir "$RUN/1"
	ssh-keygen -q -t ecdsa -m PEM -N '' -f "$home/.ssh/id_ecdsa"
	"$TRITON" key add bob "$home/.ssh/id_ecdsa.pub" --run-dir "$RUN/1"
	"$TRITON" account limit ann --containers 3 --run-dir "$RUN/1" >/dev/null
	on 1 env -u SSH_AUTH_SOCK HOME="$home" NODE_PATH="$modules" NODE_NO_WARNINGS=1 \
		NODE_EXTRA_CA_CERTS="$A/ca.pem" NO_PROXY='*' no_proxy='*' \
		SDC_URL=https://10.77.0.2:8443 SDC_ACCOUNT=ann TRITON="$TRITON" \
		SDC_KEY_ID="$(ssh-keygen -l -E md5 -f "$home/.ssh/id_rsa.pub" | grep -o '\(..:\)\{15\}.. ' | tr -d ' ')" \
		DOCKER_HOST=tcp://10.77.0.3:2376 DOCKER_TLS_VERIFY=1 DOCKER_CERT_PATH="$A/ann" \
		timeout 400 node "$ROOT/test/cluster/lib/cloudapi.js" "$A/bob" "$C/busybox.tar" "$RUN/1"
	is "$("$TRITON" ssh-keys --run-dir "$RUN/1" | grep -cF "$(cut -d' ' -f2 "$A/bob/line")")" 1 \
		"ann has added bob's key, which must stay his for SSH"
	"$TRITON" account rm ann --run-dir "$RUN/1"
	is "$("$TRITON" state dump --run-dir "$RUN/1" | grep -E '^([lLk]|listing)/ann/')" ""
}
