# shellcheck shell=bash
# nodes 0
# test/isolate keeps the tests from a data center with the default paths and ports. Here that data
# center is the test's own: it lives in the namespaces that test/isolate made for this file.

# Prints each way in which the data center can be found.
# shellcheck disable=SC2016
LOOK='exec 2>/dev/null
	[ ! -e /run/triton ] || echo run
	[ ! -e /var/lib/triton/node ] || echo data
	[ ! -e ~/.triton/docker ] && [ ! -e "$1/.triton/docker" ] || echo profile
	! docker context inspect mine >/dev/null || echo context
	! env | grep -qE "^(DOCKER_HOST|TRITON_URL|MANTA_URL)=" || echo environment
	! "$0" status >/dev/null || echo triton
	! docker ps >/dev/null || echo docker
	! curl -sk -m 10 --noproxy "*" https://127.0.0.1:8443/ >/dev/null || echo port'
found() { on 1 "$@" sh -c "$LOOK" "$TRITON" "$HOME" | xargs; } # [WRAPPER]

test_the_data_center_of_the_machine_is_hidden() {
	[ "$(findmnt -no SOURCE /run | tail -n 1)" = isolated ] || skip "runs only under test/isolate"
	mkdir -p "$C/lib" "$C/home" /run/triton
	mount --bind "$C/lib" /var/lib
	trap 'umount -l /var/lib' EXIT
	ln -s /run/triton "$RUN/1"
	export HOME=$C/home
	link_start 1 && place_create 1
	serve_start 1 --data-dir /var/lib/triton --run-dir /run/triton
	ssh-keygen -q -t ed25519 -N '' -f "$C/key"
	"$TRITON" account add me --key "$C/key.pub"
	on 1 "$TRITON" setup -y -k "$C/key" https://10.77.0.1
	docker context create mine --docker host=unix:///run/triton/docker.sock
	eval "$("$TRITON" env sh)"

	is "$(found)" "run data profile context environment triton docker port"
	is "$(found test/isolate)" ""
	has "$(test/isolate touch /var/lib/triton/file 2>&1)" "Read-only file system"
	is "$(on 1 test/isolate test/online readlink /proc/self/ns/net)" "$(on 1 readlink /proc/self/ns/net)"
	node_stop 1
	is "$(found)" "run data profile context environment"
	is "$(found test/isolate)" ""
}

test_every_runner_that_starts_nodes_isolates_itself() {
	is "$(find test -type f -executable -print0 |
		xargs -0 grep -lE '^\. test/cluster/lib/(place|lib).sh|instance_create' |
		xargs grep -L test/isolate)" ""
}
