# shellcheck shell=bash
# This machine's dockerd in a container of an ordinary account, beside the same program on the node.
# And the start of a container that does not nest, beside the last release without nesting.
# Read by test/bench/run.

nested() { inside env -u DOCKER_TLS_VERIFY -u DOCKER_CERT_PATH DOCKER_HOST=tcp://127.0.0.1:12375 docker "$@"; }

nested_image() {
	local root=$E2E/nested programs
	mkdir -p "$root"/{var/lib,run}
	tar -C "$root" -xf "$E2E/busybox.tar"
	mapfile -t programs < <(command -v dockerd containerd containerd-shim-runc-v2 runc docker-init)
	{ printf '%s\n' "${programs[@]}" && "$ROOT/packaging/libraries" "${programs[@]}"; } |
		sort -u | xargs cp -L --parents -t "$root"
	tar -C "$root" -c . | ours import -c 'ENV PATH=/usr/sbin:/usr/bin:/bin' - dockerd
}

# The release takes dockerd's column. Both are asked over their unix sockets.
nested_plain_starts() (
	local sockets=("triton=$RUN/docker.sock") busybox=$E2E/busybox.tar release
	release=$(test/compat/build-release --optimized dc2e7c4) && root_docker import "$busybox" busybox >/dev/null || return 1
	E2E=$E2E/release RUN=$RUN/release NAME=release-$$ NS=$NS-release OUT=$OUT-release
	. test/e2e/lib/instance.sh
	UID_BASE=$((UID_BASE + 8))
	trap instance_destroy EXIT
	mkdir -m 711 "$E2E" "$RUN" && cp "$release/triton" "$TRITON" && networks_create && serve_start &&
		root_docker import "$busybox" busybox >/dev/null || return 1
	build/bench/api "${sockets[@]}" "dockerd=$RUN/docker.sock" life 100 |
		sed -n 's/^start-/plain-start-/p' >>"$RESULTS"
)

part_nested() {
	local host dir
	nested_plain_starts || return 1
	buildx_install || return 1
	buildkit_contexts
	mkdir -p "$E2E/work"
	cat >"$E2E/work/Dockerfile" <<-'END'
		FROM busybox
		RUN mkdir /in && for i in $(seq 1000); do head -c 20000 /dev/urandom >/in/$i; done
		RUN cp -r /in /out && tar -czf /out.tgz /out && md5sum /out/* >/sums && rm -r /in
	END
	"$TRITON" account allow me nesting --run-dir "$RUN" >/dev/null
	nested_image >/dev/null
	ours run -d --name nested --privileged -m 4g -p 127.0.0.1:12375:2375 -v /var/lib/docker dockerd \
		dockerd -H tcp://0.0.0.0:2375 --tls=false --iptables=false --storage-driver overlay2 >/dev/null 2>&1
	until_ok 60 nested version || { ours logs --tail 5 nested && return 1; }
	nested import -c 'CMD ["sh"]' -c 'ENV PATH=/bin:/usr/bin' "$E2E/busybox.tar" busybox >/dev/null
	for host in nested peer; do
		echo "$host: $($host info -f '{{.Driver}} {{.DriverStatus}}, cgroup v{{.CgroupVersion}}, {{.NCPU}} CPUs')"
	done
	for dir in steps work; do
		for host in nested peer; do $host buildx build -q "$E2E/$dir" >/dev/null || return 1; done
		cli "nested-$dir" "nested peer" "${ROUNDS:-7}" buildx build -q --no-cache "$E2E/$dir"
	done
	# Without making layers, where dockerd takes a slower path of its own in a user namespace.
	cli nested-run "nested peer" "${ROUNDS:-7}" buildx build -q --no-cache -o type=cacheonly "$E2E/work"
	ours rm -fv nested >/dev/null
	buildx_remove
}
