# shellcheck shell=bash
# What triton is measured against. BENCH_PEER is one of:
#   dockerd     that of Debian's testing suite, the default
#   podman      that of the same suite, with crun, through its Docker API
#   installed   this machine's dockerd

BENCH_PEER=${BENCH_PEER:-dockerd}
PEER_TREE=$ROOT/build/cache/debian-peers
PEER_PROGRAMS=(dockerd containerd containerd-shim-runc-v2 runc docker-proxy)
# crun does not support a machine that has controllers in both versions of cgroups.
PODMAN_RUNTIME=crun
! grep -qs . /sys/fs/cgroup/unified/cgroup.controllers || PODMAN_RUNTIME=runc
case $BENCH_PEER in
dockerd) ;;
podman) PEER_PROGRAMS=(podman conmon "$PODMAN_RUNTIME" netavark aardvark-dns) ;;
installed) PEER_TREE= ;;
*) echo "bench: BENCH_PEER is dockerd, podman or installed" && exit 2 ;;
esac

peer_tree_make() {
	local new=$PEER_TREE.new name
	[ ! -d "$PEER_TREE/usr" ] || return 0
	rm -rf "$new"
	DEPENDENCIES=1 test/online timeout 1800 packaging/unpack-debian "$new" testing \
		docker.io runc podman crun netavark aardvark-dns nftables dash procps ||
		{ echo "bench: the peers cannot be fetched; BENCH_PEER=installed needs no download" && return 1; }
	for name in iptables ip6tables; do ln -s xtables-nft-multi "$new/usr/sbin/$name"; done
	mv -T "$new" "$PEER_TREE"
}

# The command has mounts of its own, with the programs and libraries of the peer's tree.
as_peer() { # COMMAND...
	# shellcheck disable=SC2016
	in_peer setsid unshare -m --propagation private sh -ec '
		if [ "$0" ]; then
			mount -t tmpfs locks /dev/shm
			mount -t tmpfs caches /var/lib
			mount -t overlay -o "lowerdir=$0/etc:/etc" settings /etc
			mount --bind "$0/usr" /usr
		fi
		exec "$@"' "$PEER_TREE" "$@"
}

podman_serve() {
	# shellcheck disable=SC2016
	as_peer sh -c 'echo $$ >"$0" && exec "$@"' "$RUN/dockerd.pid" \
		podman --root "$E2E/dockerd" --runroot "$RUN/dockerd" --runtime "$PODMAN_RUNTIME" --storage-driver overlay \
		--cgroup-manager cgroupfs --events-backend file system service --time 0 "unix://$RUN/dockerd.sock"
}

dockerd_serve() {
	echo '{}' >"$E2E/dockerd.json"
	as_peer dockerd --config-file "$E2E/dockerd.json" --data-root "$E2E/dockerd" --exec-root "$RUN/dockerd" \
		--pidfile "$RUN/dockerd.pid" -H "unix://$RUN/dockerd.sock" --cgroup-parent "/$PEER" \
		--storage-driver overlay2 --log-level error
}

peer_bytes() {
	local name
	for name in "${PEER_PROGRAMS[@]}"; do
		stat -L -c %s "$PEER_TREE"/usr/{sbin,bin,lib/podman,libexec/docker}/"$name" 2>/dev/null | head -n 1
	done | awk '{ sum += $1 } END { print sum }'
}

peer_versions() { peer version --format '{{range .Server.Components}}{{.Name}} {{printf "%.24s" .Version}}; {{end}}' | xargs; }
