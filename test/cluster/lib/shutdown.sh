# shellcheck shell=bash
# Nodes that shut down in good order, as the systemd unit has them do, and boot again.

shutdown_await() { # NODE: the run directory does not outlast a boot
	until_ok 60 test ! -e "$RUN/$1/serve.pid"
	flock -w 30 "$C/$1/data/lock" true
	grep -o " $RUN/$1/[^ ]*" /proc/self/mountinfo | sort -r | xargs -r umount -l
	rm -rf "${RUN:?}/$1"
}

shut_down() { # NODE...: at once
	local i
	for i; do serve_pid "$i"; done | xargs kill -USR1
	for i; do shutdown_await "$i"; done
}

boot() { # NODE...
	local i
	for i; do serve_launch "$i"; done
	for i; do serve_await "$i"; done
}
