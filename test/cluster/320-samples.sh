# shellcheck shell=bash
# nodes 2
# Compose projects in the manner of Docker's samples (samples/), as an ordinary account. The service
# `check` of each prints the project's name. The client talks to node 1, and the tree is on node 2.

developer() {
	on 1 env HOME="$C/dev" DOCKER_HOST=tcp://10.77.0.1:2376 DOCKER_TLS_VERIFY=1 DOCKER_BUILDKIT=0 \
		DOCKER_CERT_PATH="$C/dev/.triton/docker/dev" NO_PROXY='*' no_proxy='*' timeout 120 "$@"
}

test_sample_projects_run_after_a_sync() {
	local compose project with_buildx=$ROOT/build/cache/compose2/bin/docker-compose
	compose=$(find "$ROOT/build/cache/clients/" -name docker-compose -type f -print -quit) || true
	[ "$compose" ] || skip "conda-forge's docker-compose is missing; run packaging/deps"
	accounts_begin
	mkdir "$C/dev"
	cp -r "$ROOT/test/cluster/samples" "$C/dev/my projects"
	chmod -R a+rX "$C/dev/my projects"
	ssh-keygen -q -t ed25519 -N '' -f "$C/dev/key"
	"$TRITON" account add dev --key "$C/dev/key.pub" --run-dir "$RUN/1"
	developer "$TRITON" setup -q -y -k "$C/dev/key" https://10.77.0.1:8443
	developer docker import - bb:1 <"$C/busybox.tar"
	developer docker create -e constraint:node==n2 -v /first:/first bb:1 true
	for project in "$C/dev/my projects"/*; do
		cd "$project" || return
		developer "$TRITON" sync .
		if [ -e Dockerfile ] && [ -x "$with_buildx" ]; then
			has "$(developer env -u DOCKER_BUILDKIT COMPOSE_BAKE=false "$with_buildx" build 2>&1)" "naming to"
		fi
		is "$(developer "$compose" --progress quiet run --rm -T check </dev/null | tail -1)" "${project##*/}"
	done
	has "$(developer "$TRITON" bind list ../backup)" /backup/backups
	developer docker ps -aq >"$C/dev/ids"
	developer xargs -a "$C/dev/ids" docker rm -fv
	developer docker builder prune -f
	developer docker volume rm triton-binds
	until_ok 20 test ! -e "$C/2/data/fs/volumes/dev/triton-binds"
	developer docker network prune -f
}
