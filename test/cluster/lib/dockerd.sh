# shellcheck shell=bash
# Debian's dockerd as the source of an import. Host I is 10.77.0.I, with network, mount and UTS
# namespaces, data and cgroups of its own.

old() { DOCKER_HOST=unix://$RUN/old${OLD:-5}.sock timeout -k 5 120 docker "$@"; }
# shellcheck disable=SC2016
dockerd_start() { # I HOSTNAME
	local dir=$C/old$1 applet
	command -v dockerd >/dev/null || skip "there is no dockerd (packaging/deps test installs it)"
	mkdir -p "$dir"/{etc,image/{bin,etc,tmp}}
	cp "$(command -v busybox)" "$dir/image/bin"
	for applet in sh cat ip ping sleep true; do ln -s busybox "$dir/image/bin/$applet"; done
	place_create "$1"
	on "$1" setsid unshare --mount --uts sh -ec '
		hostname "$0"
		mount -t tmpfs own /run
		[ ! -d /etc/docker ] || mount --bind "$1/etc" /etc/docker
		shift
		exec dockerd "$@"' "$2" "$dir" \
		--data-root "$dir/data" --pidfile "$dir/pid" -H "unix://$RUN/old$1.sock" \
		--cgroup-parent "/triton-cl$$-old$1" --exec-opt native.cgroupdriver=cgroupfs \
		--storage-driver overlay2 --shutdown-timeout 1 --log-level error >"$dir/log" 2>&1 </dev/null &
	OLD=$1 until_ok 30 old version || fail "$(tail -n 5 "$dir/log")"
	tar -C "$dir/image" -c . | OLD=$1 old import - busybox:1 >/dev/null
}

dockerd_ended() { ! alive "$1"; }
dockerd_stop() { # I
	local pid id
	pid=$(cat "$C/old$1/pid" 2>/dev/null) || return 0
	OLD=$1 old swarm leave --force >/dev/null 2>&1 || true
	for id in $(OLD=$1 old ps -q); do OLD=$1 old rm -f "$id" >/dev/null 2>&1 || true; done
	kill "$pid"
	until_ok 20 dockerd_ended "$pid" || kill -KILL "$pid"
	place_remove "$1"
	rm -rf "$C/old$1"
}

# Makes the image postgres:1 at the source, of this machine's Debian package.
# shellcheck disable=SC1091,SC2034,SC2317
postgres_image() (
	. test/cluster/shop/images.sh
	[ -x "$PG/bin/postgres" ] || skip "there is no PostgreSQL (packaging/deps test installs it)"
	H=$C/images
	publish() { :; }
	images_publish
	mkdir -p "$H/root" && tar -C "$H/root" -xf "$H/base.tar" && tar -C "$H/root" -xf "$H/postgres.tar"
	tar -C "$H/root" -c . |
		old import -c 'CMD ["sh", "-e", "/start"]' -c 'VOLUME /var/lib/postgresql/data' \
			-c "ENV PATH=/bin:$PG/bin PGDATA=/var/lib/postgresql/data TZ=UTC" - postgres:1 >/dev/null
)
