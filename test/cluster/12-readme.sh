# shellcheck shell=bash
# nodes 0
# Types the README's commands from `triton install` to a site, with only the addresses and the
# domain replaced. The user has an RSA key of 4096 bits, and has got triton with a release's install.sh.
#
# With LAPTOP_TREE (test/long/debian13), the user is an ordinary one in that tree, which has the
# package, and the servers already run Docker.
# shellcheck disable=SC1091,SC2016
. test/cluster/lib/manual.sh
. test/cluster/lib/door.sh
. test/cluster/lib/install.sh

# Like the official image, it listens on port 80 and says so.
nginx_publish() {
	mkdir -p "$C/outside"
	nginx_tar >/dev/null
	sed -i 's/listen 7000/listen 80/; s/events {}/events { worker_connections 1024; }/
		s/\$server_protocol/welcome/' "$C/nginx/nginx.conf"
	tar -C "$C/nginx" -cf "$C/outside/nginx.tar" .
	printf '%s\n' "${NGINX[@]}" |
		jq -Rn '{Cmd: [inputs], ExposedPorts: {"80/tcp": {}}}' >"$C/outside/nginx.json"
}

key_replace() { # SERVER...
	local i
	rm "$LAPTOP"/.ssh/id_*
	ssh-keygen -q -t rsa -b 4096 -N '' -f "$LAPTOP/.ssh/id_rsa"
	for i; do server "$i" sh -c 'cat >/etc/ssh/authorized_keys' <"$LAPTOP/.ssh/id_rsa.pub"; done
}

release_download() (
	local url=http://$OUTSIDE:8000
	cp -rl "$C/release" "$C/published"
	mv "$C/published/triton" "$C/published/triton-linux-$(uname -m)"
	"$ROOT/packaging/installer" "$C/published" "$url"
	nsenter --net="/run/netns/$NS-8" timeout 300 busybox httpd -f -p 8000 -h "$C/published" &
	trap 'kill $!' EXIT
	until_ok 10 on 9 curl -sfI "$url/install.sh"
	laptop sh -c "curl -fsS $url/install.sh | sh"
)

tree_user_create() {
	grep -q ^user: "$LAPTOP_TREE/etc/passwd" || chroot "$LAPTOP_TREE" useradd -m -u 1000 user
	chown -R 1000:1000 "$LAPTOP"
}

# Runs a command on a terminal, and answers its question with yes.
user_types() { # COMMAND...
	local enter=(env "PATH=$LAPTOP/.local/bin:$PATH")
	[ -z "${LAPTOP_TREE:-}" ] || enter=(sh -ec '
		mount --bind . "$0/home/user" && mount --bind /etc/resolv.conf "$0/etc/resolv.conf"
		mount -t proc proc "$0/proc" && mount --rbind /dev "$0/dev"
		exec chroot --userspec=1000:1000 "$0" env -i -C /home/user HOME=/home/user PATH=/usr/bin "$@"
	' "$LAPTOP_TREE")
	laptop python3 -c 'import os, pty, sys
def show(fd):
    text = os.read(fd, 4096)
    if text.lower().endswith(b"[y/n] "):
        os.write(fd, b"y\n")
    return text
sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:], show)))' "${enter[@]}" "$@" | tr -d '\r'
}

test_three_commands_serve_a_site_that_answers_a_burst() {
	local i
	[ -x /usr/sbin/nginx ] || skip "no nginx; run packaging/deps"
	nginx_publish
	[ -z "${LAPTOP_TREE:-}" ] || servers_want_docker
	world_create 1 2 3
	key_replace 1 2 3
	if [ "${LAPTOP_TREE:-}" ]; then
		tree_user_create
		for i in 1 2 3; do
			server $i systemctl disable --now nginx
			server $i systemctl is-active docker
		done
	else
		release_download
	fi
	echo 198.51.100.1 >"$C/outside/site" # the DNS record

	sed 's/192\.0\.2\./198.51.100./g; s/example\.com/example.test/g' "$ROOT/README.md" >"$C/README.md"
	(
		set -o pipefail
		cd "$LAPTOP" || exit
		triton() { user_types triton "$@"; }
		docker() { user_types docker "$@"; }
		follow_page "$C/README.md"
	)
	for i in 1 2 3; do until_is 60 welcome site $i; done
	is "$(on 9 python3 "$ROOT/test/cluster/lib/burst.py" https://shop.example.test/ \
		--address 198.51.100.1 --cacert "$LAPTOP/issuer.crt")" "600 served"
}
