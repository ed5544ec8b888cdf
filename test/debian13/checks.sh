# shellcheck shell=bash
# For the scripts that run inside the machine of test/debian13/run.
set -u
[ "${OWN_MACHINE:-}" ] || { echo "this changes the machine; use test/debian13/run" >&2 && exit 2; }
export GOGC=off

is() { [ "$1" = "$2" ] || { echo "it is \"$1\", not \"$2\"" && return 1; }; }
until_is() { # WANTED COMMAND...
	local until=$((SECONDS + 60)) got
	until got=$("${@:2}" 2>&1) && [ "$got" = "$1" ] || ((SECONDS > until)); do sleep 3; done
	is "$got" "$1"
}

the_kernel_has_not_complained() { ! dmesg | cat ~/first-boot - | grep -A 20 -E 'WARNING: CPU|BUG:|Oops:|apparmor="DENIED"'; }

check() { # NAME
	(set -e; exec 9>/dev/console; BASH_XTRACEFD=9 PS4='+ $SECONDS '; set -x; "$1") >/run/said 2>&1 # not in the condition: there set -e would mean nothing
	# shellcheck disable=SC2181
	[ $? = 0 ] && echo "ok $1" && return
	{ tail -n 25 /run/said && journalctl -u triton -n 10 -o cat; } | cut -c 1-300 | sed 's/^/# /'
	echo "not ok $1"
}
