# shellcheck shell=bash
# The power switch of a node. What it has written stays, even if it was not synced.

processes_of() { # NODE
	ip netns pids "$NS-$1"
	grep -ls "/triton-cl$$-$1/" /proc/[0-9]*/cgroup | cut -d/ -f3
}

# Fails while there are any. A frozen process must be thawed to die.
processes_kill() { # NODE
	local pids state
	pids=$(processes_of "$1")
	xargs -r kill -9 <<<"$pids"
	for state in "/sys/fs/cgroup/freezer/triton-cl$$-$1"/*/freezer.state; do echo THAWED >"$state"; done
	find /sys/fs/cgroup/{,*/}"triton-cl$$-$1" -depth -type d -exec rmdir {} +
	! compgen -G "/sys/fs/cgroup/*/triton-cl$$-$1" && [ ! -e "/sys/fs/cgroup/triton-cl$$-$1" ] &&
		[ -z "$(ip netns pids "$NS-$1")" ]
}

power_off() { # NODE: nobody hears that its connections end
	link_down "$1"
	until_ok 10 processes_kill "$1"
	place_remove "$1"
	grep -o " $RUN/$1/[^ ]*" /proc/self/mountinfo | sort -r | xargs -r umount -l
	rm -rf "${RUN:?}/$1"
}
power_on() { place_create "$1" && link clear && serve_start "$1"; }
