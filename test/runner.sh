# Shared by the runners of test/e2e and test/cluster: selecting tests, the job queue, timing.

mkdir -p build/test

# The tests use flags that Debian 12's docker 20.10 lacks.
use_recent_docker() {
	[[ $(docker --version 2>/dev/null) != 'Docker version 20.'* ]] || PATH=$PWD/build/cache/debian-clients/usr/bin:$PATH
}
use_recent_docker

speed_up_clients() {
	# A short-lived Go program such as docker spends much of its time collecting garbage.
	export GOGC=${GOGC:-800}
	# Debian 12's jq 1.6 takes eight times as long to start.
	[ ! -x build/cache/jq/bin/jq ] || PATH=$PWD/build/cache/jq/bin:$PATH
	# Otherwise docker-compose 1.29 imports all of setuptools, a third of its start.
	[ ! -e /usr/lib/python3.11/distutils/spawn.py ] || export SETUPTOOLS_USE_DISTUTILS=stdlib
}

# Version managers put a wrapper before python3 that takes eight times as long to start.
use_system_python() { # DIRECTORY: is added to PATH
	[ -x /usr/bin/python3 ] && mkdir "$1" && ln -s /usr/bin/python3 "$1/" && PATH=$1:$PATH
}

# Unlike sed, awk ends the last line. A result that is joined to it would not be counted.
details() { awk '{ print "# " $0 }' "$@"; } # [FILE]

wanted() { # NAME [PART...]: true without parts
	local part
	[ $# = 1 ] && return 0
	for part in "${@:2}"; do [[ $1 == *"$part"* ]] && return 0; done
	return 1
}

# TEST_SET=core selects the tests that test/core names, and TEST_SET=rest the others.
in_set() { # TIER <LINES that end in a test's name
	awk -v tier="$1" -v set="${TEST_SET:-}" '
		NR == FNR { if ($1 == tier) core[$2]; next }
		{ file = $NF; sub("/.*", "/", file) }
		set == "" || (set == "core") == ($NF in core || file in core)
	' test/core -
}

skip_unless_privileged() { # NAME...
	test/privileged && return
	printf 'skip %s needs root and namespaces\n' "$@"
	exit 0
}

skipped_as_long() { # NAME [PART...]: says so, too
	[ ! "${TEST_LONG:-}" ] && [ $# = 1 ] && grep -qxF "$1" test/long-only && echo "skip $1 only in make test-long"
}

tests_in() { # FILE [K/N]: names without "test_"; of every N tests the K-th
	local shard=${2:-1/1}
	sed -n 's/^test_\([a-zA-Z0-9_]*\)().*/\1/p' "$1" | sed -n "${shard%/*}~${shard#*/}p"
}

# Prints "FILE K/N" for each shard: first the files in test/slow-files, in its order.
shards_of() { # FILE...
	printf '%s\n' "$@" | awk '
		NR == FNR { files[NR] = $0; left[$0]; next }
		$1 in left { for (k = 1; k <= $2; k++) print $1, k "/" $2; delete left[$1] }
		END { for (i = 1; i in files; i++) if (files[i] in left) print files[i], "1/1" }
	' - test/slow-files
}

# serve restarts a role so quickly that a test seldom notices.
crashes() { # [TEST] <LOG: lines about roles killed by SIGILL, SIGFPE, SIGSEGV, SIGSYS or SIGABRT
	local signals='4|8|11|31'
	# A role aborts by design when certain calls fail, such as the return from a network namespace.
	[[ ${1:-} = faults/* ]] || signals+='|6'
	grep -E '"role ended.*"status":('"$signals"'),"how":"signal"'
}

run_queue() { # JOBS: runs the commands on stdin, one a line, so many at a time
	xargs -r -L 1 -P "$1" test/job
}

# --- timing: build/test/TIER.times has "SECONDS CPU-SECONDS NAME" for each test ---
#
# The CPU time includes servers and containers. It is known only on machines with both cgroup
# versions: triton uses version 1 there, so all its processes stay in our version 2 group.

timing_begin() { # TIER
	TIMES=$PWD/build/test/$1.times
	CPU_GROUP=/sys/fs/cgroup/unified$(sed -n 's/^0:://p' /proc/self/cgroup)/test-timing-$$
	{ mkdir "$CPU_GROUP" && echo $$ >"$CPU_GROUP/cgroup.procs"; } 2>/dev/null || CPU_GROUP=
	LAST_WALL_US=${EPOCHREALTIME/[.,]/} LAST_CPU_US=0
}

timing_record() { # NAME: what has passed since the last record
	local wall=${EPOCHREALTIME/[.,]/} cpu=0
	[ -z "$CPU_GROUP" ] || read -r _ cpu <"$CPU_GROUP/cpu.stat"
	printf '%.1f %.1f %s\n' $((wall - LAST_WALL_US))e-6 $((cpu - LAST_CPU_US))e-6 "$1" >>"$TIMES"
	LAST_WALL_US=$wall LAST_CPU_US=$cpu
}

timing_end() {
	[ -n "${CPU_GROUP:-}" ] || return 0
	echo $$ >"${CPU_GROUP%/*}/cgroup.procs"
	rmdir "$CPU_GROUP" 2>/dev/null || true
}
