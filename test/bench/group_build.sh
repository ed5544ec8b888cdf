# shellcheck shell=bash
# The part `group_build` of test/bench/nodes. Both accounts talk to node 1. `manager` builds there,
# and `worker` on node 4, which is its group. The groups stay, so no part should follow this one.
# shellcheck disable=SC1091
. test/bench/rounds.sh
. test/bench/buildkit.sh

group_build_round() { # LOGIN; runs $build
	local begin
	begin=$(now_ms)
	on 1 env DOCKER_HOST=tcp://127.0.0.1:2376 DOCKER_TLS_VERIFY=1 DOCKER_CERT_PATH="$A/$1" \
		DOCKER_CONFIG="$C/config-$1" BUILDX_GIT_INFO=0 DOCKER_BUILDKIT=0 "${build[@]}" \
		&>"$C/build.out" || { cat "$C/build.out" >&2; return 1; }
	echo $(($(now_ms) - begin)) 1
}

group_build_compare() { # TITLE COMMAND...
	local build=("${@:2}") login
	for login in manager worker; do group_build_round $login >/dev/null; done
	rounds_compare "$1, ms (goal 1.2)" group_build_round manager worker
}

part_group_build() {
	local buildx=$ROOT/build/cache/clients/bin/docker-buildx login
	. test/cluster/lib/groups.sh
	place_create 4
	serve_start 4 --join 10.77.0.1:2377 --token "$(token 1 --worker)"
	accounts_begin
	for login in manager worker; do account $login && as $login tag bb:1 busybox; done
	regroup node n4 apart >/dev/null
	regroup account worker apart >/dev/null
	t status --wait >/dev/null || true
	E2E=$C buildkit_contexts
	group_build_compare classic docker build -q --no-cache "$C/steps"
	group_build_compare buildx "$buildx" build -q --no-cache "$C/steps"
	group_build_compare unchanged "$buildx" build -q "$C/steps"
	ROUNDS=3 group_build_compare "10,000 files" "$buildx" build -q --no-cache "$C/files"
}
