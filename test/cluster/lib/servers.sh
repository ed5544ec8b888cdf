# shellcheck shell=bash
# Empty Debian servers with real systemd and sshd, and a stand-in for the Internet (outside.py).
#
# Server I is the place I with namespaces of every other kind, and with cgroups of its own. It cannot
# write to this machine's files, kernel settings, devices or clock. It has the private address
# 10.77.0.I and the public one 198.51.100.I, and its default route leads only to the stand-in at
# place 8. Place 9 is the laptop. Logins: root; ann, with sudo; bob, whose sudo wants "secret".
# shellcheck disable=SC1091
. test/cluster/lib/resolver.sh

SERVER_SUITE=${SERVER_SUITE:-bookworm}
SERVER_PACKAGES=systemd-sysv,dbus,openssh-server,sudo,ufw,iproute2,ca-certificates,procps
SERVER_TREE=$(realpath "$ROOT/build/cache")/debian-server-$SERVER_SUITE
CURRENT_PEBBLE=$ROOT/build/cache/debian-pebble/usr/bin # with ARI and dns-persist-01, unlike Debian 12's
OUTSIDE=203.0.113.10
LAPTOP=$C/laptop

# Before world_create: the servers also have firewalld and WireGuard, both off.
servers_want_more() {
	SERVER_PACKAGES+=,firewalld,wireguard-tools,wireguard-go
	SERVER_TREE+=-more
}

# Before world_create: the servers run Docker Engine, and nginx at port 80.
servers_want_docker() {
	SERVER_PACKAGES+=,docker.io,nginx-light
	SERVER_TREE+=-docker
}

# Before world_create: the tree can boot as a virtual machine.
servers_want_a_kernel() {
	SERVER_PACKAGES+=,udev,xfsprogs,linux-image-cloud-amd64
	SERVER_TREE+=-vm
}

# Tests that start together wait for one build.
server_tree() { [ -d "$SERVER_TREE" ] || { flock 9 && server_tree_build; } 9>"$SERVER_TREE.lock"; }

server_tree_build() {
	local mirror
	[ ! -d "$SERVER_TREE" ] || return 0
	command -v mmdebstrap >/dev/null || skip "no mmdebstrap; run packaging/deps"
	mirror=${DEBIAN_MIRROR:-$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1)}
	"$ROOT/test/online" timeout 900 unshare --mount mmdebstrap --quiet --variant=apt \
		--include=$SERVER_PACKAGES --dpkgopt=force-unsafe-io --aptopt='APT::Sandbox::User "root"' \
		--hook-dir=/usr/share/mmdebstrap/hooks/merged-usr "$SERVER_SUITE" "$SERVER_TREE.$$" "$mirror" ||
		{ rm -rf --one-file-system "$SERVER_TREE.$$" && skip "Debian $SERVER_SUITE is not available"; }
	mv -T "$SERVER_TREE.$$" "$SERVER_TREE" || rm -rf --one-file-system "$SERVER_TREE.$$"
}

# Writes the files of a release to the directory, as `make dist` names them.
release_make() { # DIRECTORY PROGRAM
	[ ! -d "$1" ] || return 0
	mkdir "$1" && cp "$2" "$1/triton"
	IMAGE_GZIP_LEVEL=1 "$ROOT/test/online" "$ROOT/packaging/images" "$(uname -m)" "$2" "$1" && return
	[ $? != 77 ] || { rm -r "$1" && skip "Debian 13 is not available"; }
	return 1
}

# --- the Internet and the laptop ---

outside_start() {
	place_create 8
	on 8 ip route del default
	on 8 ip addr add 198.51.100.254/24 dev e0
	on 8 ip addr add $OUTSIDE/32 dev e0
	python3 "$ROOT/test/cluster/lib/outside.py" "$C/outside"
	PATH=$CURRENT_PEBBLE:$PATH nsenter --net="/run/netns/$NS-8" timeout 3600 \
		python3 "$ROOT/test/cluster/lib/outside.py" "$C/outside" $OUTSIDE >"$C/outside/errors" 2>&1 </dev/null &
	echo $! >"$C/outside/pid"
	until_ok 20 grep -q ready "$C/outside/log"
}

public_place_create() { # I
	place_create "$1"
	on "$1" ip addr add "198.51.100.$1/24" dev e0
	on "$1" ip route replace default via 198.51.100.254
}

laptop_create() {
	public_place_create 9
	mkdir -p "$LAPTOP/.ssh"
	ssh-keygen -q -t ed25519 -N '' -f "$LAPTOP/.ssh/id_ed25519"
	printf 'StrictHostKeyChecking accept-new\nLogLevel error\n' >"$LAPTOP/.ssh/config"
	echo "nameserver $OUTSIDE" >"$C/laptop.resolv"
	echo "root:x:0:0::$LAPTOP:/bin/sh" >"$C/laptop.passwd" # ssh does not look at $HOME
}

laptop() { # COMMAND...
	# shellcheck disable=SC2016
	on 9 env -C "$LAPTOP" HOME="$LAPTOP" timeout -k 5 $((200 * PATIENCE)) unshare --mount sh -ec '
		mount --bind "$0/laptop.resolv" /etc/resolv.conf
		mount --bind "$0/laptop.passwd" /etc/passwd
		exec "$@"' "$C" "$@"
}

# --- servers ---

server_pid() { pgrep -P "$(cat "$C/server$1/pid")"; } # I: its systemd
server() { # I COMMAND...: as root there
	nsenter --target "$(server_pid "$1")" --mount --uts --ipc --net --pid --cgroup --root --wd \
		env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin "${@:2}"
}

server_boot() { # I
	public_place_create "$1"
	[ ! -e "$C/server$1/vpn" ] || on "$1" ip addr del "10.77.0.$1/24" dev e0
	nsenter --net="/run/netns/$NS-$1" "$ROOT/test/cluster/lib/server-boot" "$C/server$1" \
		"$SERVER_TREE" "triton-cl$$-server$1" >"$C/server$1/console" 2>&1 </dev/null &
	echo $! >"$C/server$1/pid"
}

server_await() { until_ok 30 on 9 timeout 2 bash -c "</dev/tcp/198.51.100.$1/22"; } # I

server_prepare() { # I
	local upper=$C/server$1/upper unit
	mkdir -p "$upper"/etc/{systemd/system,sudoers.d,ssh/sshd_config.d,ssl/certs}
	echo "n$1" >"$upper/etc/hostname"
	echo "127.0.0.1 localhost n$1" >"$upper/etc/hosts"
	printf '%032x\n' "$1" >"$upper/etc/machine-id"
	echo "nameserver $OUTSIDE" >"$upper/etc/resolv.conf"
	cat "$SERVER_TREE/etc/ssl/certs/ca-certificates.crt" "$C/outside/ca.crt" \
		>"$upper/etc/ssl/certs/ca-certificates.crt"
	install -m 644 "$LAPTOP/.ssh/id_ed25519.pub" "$upper/etc/ssh/authorized_keys"
	echo 'AuthorizedKeysFile /etc/ssh/authorized_keys' >"$upper/etc/ssh/sshd_config.d/test.conf"
	printf '%s\n' ann:x:1000:100::/:/bin/sh bob:x:1001:100::/:/bin/sh |
		cat "$SERVER_TREE/etc/passwd" - >"$upper/etc/passwd"
	printf '%s:%s:20000::::::\n' ann '*' bob "$(openssl passwd -6 secret)" |
		cat "$SERVER_TREE/etc/shadow" - >"$upper/etc/shadow"
	printf '%s\n' 'ann ALL=NOPASSWD: ALL' 'bob ALL=ALL' >"$upper/etc/sudoers.d/test"
	for unit in systemd-{sysctl,binfmt,modules-load,remount-fs}.service {console-getty,getty-static}.service \
		firewalld.service timers.target {dev-hugepages,sys-kernel-{config,debug,tracing},sys-fs-fuse-connections}.mount; do
		ln -s /dev/null "$upper/etc/systemd/system/$unit"
	done
}

servers_create() { # I...
	local i
	for i; do server_prepare "$i" && server_boot "$i"; done
	for i; do server_await "$i" || fail "$(tail "$C/server$i/console")"; done
	[ ! -e "$SERVER_TREE/etc/docker" ] || for i; do server "$i" systemctl start docker nginx; done
}

# The servers lose their private network, and get PREFIX.I on wg0 instead. If the kernel has no
# WireGuard, wg-quick runs wireguard-go.
vpn_create() { # PREFIX I...
	local i other
	for i in "${@:2}"; do server "$i" wg genkey >"$C/server$i/vpn"; done
	for i in "${@:2}"; do
		{
			printf '[Interface]\nAddress = %s/24\nListenPort = 51820\nPrivateKey = %s\n' \
				"$1.$i" "$(<"$C/server$i/vpn")"
			for other in "${@:2}"; do
				[ "$other" = "$i" ] || printf '[Peer]\nAllowedIPs = %s\nEndpoint = %s\nPublicKey = %s\n' \
					"$1.$other" "198.51.100.$other:51820" "$(server "$i" wg pubkey <"$C/server$other/vpn")"
			done
		} | server "$i" install -m 600 /dev/stdin /etc/wireguard/wg0.conf
		on "$i" ip addr del "10.77.0.$i/24" dev e0
		server "$i" systemctl enable --now wg-quick@wg0
	done
}

server_is_off() { ! alive "$(cat "$C/server$1/pid")"; }

server_off() { # I: as by a power cut
	server_is_off "$1" || kill -KILL "$(server_pid "$1")"
	until_ok 20 server_is_off "$1"
	[ ! -e "/run/netns/$NS-$1" ] || place_remove "$1"
	server_cgroups_remove "$1"
}

server_reboot() { # I
	server "$1" systemctl reboot || :
	until_ok 120 server_is_off "$1"
	server_off "$1"
	server_boot "$1"
	server_await "$1"
}

server_cgroups_remove() { # I
	until_ok 10 find /sys/fs/cgroup -ignore_readdir_race -depth -type d \
		\( -name "triton-cl$$-server$1" -o -path "*/triton-cl$$-server$1/*" \) -exec rmdir {} +
}

world_describe() {
	local dir
	grep acme "$C/outside/log" | tail -n 8
	if [ -d "$C/server1" ] && ! server_is_off 1; then
		server 1 pgrep -a uacme || :
		server 1 triton door status || :
	fi
	for dir in "$C"/server[0-9]; do
		server "${dir: -1}" journalctl -q -u triton -p warning -n 3 -o cat || :
	done
}

world_destroy() {
	local status=$? dir
	[ $status = 0 ] || world_describe 2>&1 | cut -c 1-300
	[ -z "${CLUSTER_KEEP:-}" ] || return 0
	for dir in "$C"/server[0-9]; do
		[ ! -d "$dir" ] || { server_off "${dir: -1}" && rm -rf "$dir"; }
	done
	xargs kill <"$C/outside/pid"
	resolver_stop
	place_remove 8 && place_remove 9
	rm -rf "$LAPTOP" "$C"/outside/{log,closed,tls,slow,tokenless,sorted}
}

# Each test has a world of its own.
world_create() { # SERVER...
	command -v pebble >/dev/null || skip "no pebble; run packaging/deps"
	server_tree
	release_make "$C/release" "$TRITON"
	[ -e "$C/link.pid" ] || link_start 1
	trap world_destroy EXIT
	outside_start
	laptop_create
	servers_create "$@"
}
