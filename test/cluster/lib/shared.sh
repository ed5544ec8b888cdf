# shellcheck shell=bash
# Helpers for the tests of served volumes.

d() { docker_at 3 "$@"; }
t() { timeout 200 "$TRITON" "$@" --run-dir "$RUN/3"; }
files() { echo "$C/$1/data/fs/volumes/operator/$2/_data"; } # NODE VOLUME
sh_in() { d exec "$1" sh -ec "$2"; }                        # CONTAINER SCRIPT
steps() { if [ "${TEST_LONG:-}" ]; then echo 5000; else echo 500; fi; }

python_in() { # NODE CONTAINER ARGUMENT...
	DOCKER_HOST=unix://$RUN/$1/docker.sock timeout 600 \
		docker exec "$2" /usr/bin/python3 -S /test.py "${@:3}"
}

idle() { # NAME NODE FLAG...
	d run -d --name "$1" -e "constraint:node==n$2" "${@:3}" bb:1 sleep 1000
}

with_python() { # NAME NODE FLAG...: the machine's
	local dir binds=(-v "$ROOT/test/cluster/lib/shared-files.py:/test.py:ro")
	for dir in /usr /lib /lib64; do [ ! -e $dir ] || binds+=(-v "$dir:$dir:ro"); done
	idle "$@" --memory 512m "${binds[@]}"
}

says() { # CONTAINER EXPRESSION RESULT: after obedient
	local result
	echo "$2" >"$C/$1.in"
	read -r -t $((20 * PATIENCE)) result <"$C/$1.out" || fail "$1 does not answer: $2"
	is "$result" "$3" "$1: $2"
}

servers() { # NODE
	local pid
	for pid in $(pgrep -x triton-share); do
		! grep -qs "/triton-cl$$-$1/" "/proc/$pid/cgroup" || echo "$pid"
	done
}

counted() { grep -c '^[0-9]' "$1" || true; }
counted_beyond() { [ "$(counted "$1")" -gt "$2" ]; }
all_count() { for f in "$C"/count.*; do until_ok 90 counted_beyond "$f" $(($(counted "$f") + 2)); done; }

obedient() { # NAME NODE FLAG...: with a Python process that evaluates what `says` sends it
	local fd
	with_python "$@"
	mkfifo "$C/$1".{in,out}
	# shellcheck disable=SC2034 # holds the FIFOs open
	exec {fd}<>"$C/$1.in" {fd}<>"$C/$1.out"
	DOCKER_HOST=unix://$RUN/$2/docker.sock timeout 600 \
		docker exec -i "$1" /usr/bin/python3 -S /test.py obey <"$C/$1.in" >"$C/$1.out" &
}
