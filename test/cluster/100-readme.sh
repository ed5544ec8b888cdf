# shellcheck shell=bash
# nodes 0
# Types the README's commands from `triton install` to a site and from `triton serve` to a bill, with
# only the addresses and the domain replaced. The user has a Compose folder and an RSA key of 4096
# bits, and has got triton with a release's install.sh.
#
# With LAPTOP_TREE (test/long/debian13), the user is an ordinary one in that tree, which has the
# package, and the servers already run Docker.
# shellcheck disable=SC1091,SC2016
. test/cluster/lib/reader.sh
. test/cluster/lib/door.sh

# Like the official image, it listens on port 80 and says so.
nginx_publish() {
	nginx_tar >/dev/null
	sed -i 's/listen 7000/listen 80/; s/events {}/events { worker_connections 1024; }/
		s/\$server_protocol/welcome/' "$C/nginx/nginx.conf"
	tar -C "$C/nginx" -cf "$C/nginx.tar" .
	printf '%s\n' "${NGINX[@]}" |
		jq -Rn '{Cmd: [inputs], ExposedPorts: {"80/tcp": {}}}' |
		registry_add nginx:latest "$C/nginx.tar"
}

key_replace() { # SERVER...
	local i
	rm "$LAPTOP"/.ssh/id_*
	ssh-keygen -q -t rsa -b 4096 -N '' -f "$LAPTOP/.ssh/id_rsa"
	for i; do server "$i" sh -c 'cat >/etc/ssh/authorized_keys' <"$LAPTOP/.ssh/id_rsa.pub"; done
}

tree_user_create() {
	grep -q ^user: "$LAPTOP_TREE/etc/passwd" || chroot "$LAPTOP_TREE" useradd -m -u 1000 user
	chown -R 1000:1000 "$LAPTOP"
}

user_types() { # COMMAND...
	local enter=(env -C shop "PATH=$LAPTOP/.local/bin:$PATH")
	[ -z "${LAPTOP_TREE:-}" ] || enter=(sh -ec '
		mount --bind . "$0/home/user" && mount --bind /etc/resolv.conf "$0/etc/resolv.conf"
		mount -t proc proc "$0/proc" && mount --rbind /dev "$0/dev"
		exec chroot --userspec=1000:1000 "$0" env -i -C /home/user/shop HOME=/home/user PATH=/usr/bin "$@"
	' "$LAPTOP_TREE")
	on_terminal "${enter[@]}" "$@"
}

# A further server has only the two programs and a key. Its shell keeps its variables.
lone_server_create() {
	servers_create 4
	server 4 install /dev/stdin /usr/local/bin/triton <"$TRITON"
	server 4 install /dev/stdin /usr/local/bin/docker <"$(command -v docker)"
	server 4 sh -c 'ssh-keygen -q -t ed25519 -N "" -f /root/.ssh/id_ed25519 && touch /root/shell'
}

# Through ssh, since `triton serve` must start in that server's cgroups.
root_types() { laptop ssh root@198.51.100.4 ". ./shell; $1"$'\n''status=$?; export -p >shell; exit $status'; } # COMMAND

readme_follow() (
	set -o pipefail
	triton() { user_types triton "$@"; }
	shell_run() { if [ "$HOST" = 4 ]; then root_types "$1"; else eval "$1"; fi; }
	page_follow README.md
)

test_two_commands_serve_a_site_that_answers_a_burst() {
	local i
	[ -x /usr/sbin/nginx ] || skip "no nginx; run packaging/deps"
	nginx_publish
	[ -z "${LAPTOP_TREE:-}" ] || servers_want_docker
	world_create 1 2 3
	lone_server_create
	key_replace 1 2 3 4
	mkdir "$LAPTOP/shop"
	echo 'services: {web: {image: nginx, ports: ["80:80"]}}' >"$LAPTOP/shop/compose.yaml"
	if [ "${LAPTOP_TREE:-}" ]; then
		tree_user_create
		for i in 1 2 3; do
			server $i systemctl disable --now nginx
			server $i systemctl is-active docker
		done
	else
		compose_install "$LAPTOP" "$DEBIAN_PLUGINS"
		release_publish
		laptop sh -c "curl -fsS $RELEASE_URL/install.sh | sh"
	fi
	dns_points_at 1

	readme_follow
	for i in 1 2 3; do until_is 60 welcome site $i; done
	# The door gives a handshake 10 s, which on a busy machine is too little for many more clients.
	on 9 python3 "$ROOT/test/cluster/lib/burst.py" https://shop.example.test/ \
		--address 198.51.100.1 --cacert "$LAPTOP/issuer.crt" --clients 100
}
