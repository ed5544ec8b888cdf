# shellcheck shell=bash
# Alternating rounds on pinned CPUs, for figures that are good enough to decide by.
#
#   measure() { ...; echo "$rate $operations"; }       # one round of the case $1
#   rounds_compare "nginx, requests/s" measure bare triton dockerd
#
# The first case is the reference. A ratio is taken within each round, so a slow minute of the
# machine affects both of its sides.

ROUNDS=${ROUNDS:-7}
SERVER_CPU=${SERVER_CPU:-0}
CLIENT_CPU=${CLIENT_CPU:-$(($(nproc) > 1))}

on_client_cpu() { taskset -c "$CLIENT_CPU" "$@"; }

pin_server() { # PID: it and its descendants, with their threads
	local child
	taskset -apc "$SERVER_CPU" "$1" >/dev/null
	for child in $(pgrep -P "$1"); do pin_server "$child"; done
}

# Of both CPUs, with interrupts: the kernel's work on a packet is often charged to no process.
busy_cpu_us() {
	awk -v server="cpu$SERVER_CPU" -v client="cpu$CLIENT_CPU" -v hz="$(getconf CLK_TCK)" '
		$1 == server || $1 == client { ticks += $2 + $3 + $4 + $7 + $8 }
		END { printf "%.0f\n", ticks * 1e6 / hz }' /proc/stat
}

round_run() { # ROUND COMMAND CASE
	local before rate count us
	before=$(busy_cpu_us)
	read -r rate count us < <("$2" "$3")
	awk -v us="${us:-$(($(busy_cpu_us) - before))}" -v n="${count:-0}" \
		-v line="$1 $3 ${rate:-0}" 'BEGIN { print line, (n > 0 ? us / n : 0) }'
}

# Prints "ROUND CASE RATE CPU_US_PER_OPERATION". Each round starts with another case.
rounds_run() { # COMMAND CASE...
	local cases=("${@:2}") round i
	for ((round = 0; round < ROUNDS; round++)); do
		for i in "${!cases[@]}"; do
			round_run "$round" "$1" "${cases[(i + round) % ${#cases[@]}]}"
		done
	done
}

rounds_table() { # TITLE CASE...; stdin: from rounds_run
	python3 -c '
import sys
from statistics import median
title, *cases = sys.argv[1:]
runs = {case: {} for case in cases}
for number, case, rate, cpu in map(str.split, sys.stdin):
    if float(rate) > 0:
        runs[case][number] = float(rate), float(cpu)
row = "{:32} {:>10} {:>7} {:>14} {:>12} {:>20} {:>7}".format
print(row(title, "median", "ratio", "least to most", "CPU us each", "ratio per CPU time", "rounds"))
for case, mine in runs.items():
    pairs = [(mine[n], base) for n, base in runs[cases[0]].items() if n in mine]
    ratios = [this[0] / base[0] for this, base in pairs]
    by_cpu = [base[1] / this[1] for this, base in pairs if this[1] > 0] or [0]
    if not ratios:
        print("bench: no result for", case)
        continue
    rate, cpu = map(median, zip(*mine.values()))
    print(row(". " + case, f"{rate:.6g}", f"{median(ratios):.3f}",
              f"{min(ratios):.2f} to {max(ratios):.2f}", f"{cpu:.2f}",
              f"{median(by_cpu):.2f} ({min(by_cpu):.2f} to {max(by_cpu):.2f})", len(ratios)))' "$@"
}

# COMMAND CASE prints a rate or a time, and then how many operations it did. A third number is
# the CPU time of its own processes in us, which unlike that of the CPUs holds on a busy machine.
rounds_compare() { # TITLE COMMAND CASE...
	local results
	[ -z "${ONLY_AT_ONCE:-}" ] || return 0
	results=$(rounds_run "${@:2}")
	rounds_table "$1" "${@:3}" <<<"$results"
}

# The cases of a round run at the same time on the same CPUs, so that a slow second affects all
# alike. COMMAND must print its own CPU time, and only the ratio per CPU time counts.
# ONLY_AT_ONCE=1 leaves out the alternating rounds.
rounds_compare_at_once() { # TITLE COMMAND CASE...
	local round name
	for ((round = 0; round < ROUNDS; round++)); do
		for name in "${@:3}"; do round_run "$round" "$2" "$name" & done
		wait
	done | rounds_table "$1" "${@:3}"
}
