# shellcheck shell=bash
# --privileged of an ordinary account, without and with the grant nesting.

account() { "$TRITON" account "$@" --run-dir "$RUN"; }
REMEDY="triton account allow me nesting"

test_privileged_gives_nothing_without_the_grant() {
	local flags usual socket=/var/run/docker.sock
	local view='grep -E "^(Cap|Seccomp:)" /proc/self/status; ls /dev
		cut -d " " -f 5,6 /proc/self/mountinfo; awk "NR == 1 { print \$2 != 0 }" /proc/self/uid_map'
	usual=$(run sh -c "$view")
	for flags in --privileged "--privileged --userns host" "--security-opt seccomp=unconfined" \
		"--security-opt seccomp:unconfined"; do
		# shellcheck disable=SC2086
		is "$(docker run --rm $flags busybox sh -c "$view" 2>"$TMP/said")" "$usual" "$flags"
		has "$(cat "$TMP/said")" "WARNING*gives this container nothing*$REMEDY"
	done
	exits 0 docker run --rm --privileged -v $socket:$socket busybox test -S $socket # a reaper

	exits 0 docker run --name fine --privileged busybox true
	is "$(inspect fine '{{.HostConfig.Privileged}} {{.State.Error}}')" "false "
	exits 1 docker run --name mounts --privileged busybox mount -t tmpfs none /tmp
	has "$(inspect mounts '{{.State.Error}}')" "--privileged gives*$REMEDY"
	docker run -d --name stopped --privileged busybox sleep 100
	docker stop -t 0 stopped
	is "$(inspect stopped '{{.State.ExitCode}} {{.State.Error}}')" "137 "
}
