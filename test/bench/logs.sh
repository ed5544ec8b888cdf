# shellcheck shell=bash
# Part of test/bench/run: `retention`, what keeping a service's logs costs, and a search of them.
# LOG_SECONDS (120; a multiple of 30) and LOG_MB (1000) make it smaller.

CHATTY_LINE=100 # bytes

# Microseconds of these processes, with their threads and the children that they have reaped.
cpu_us() { # PID...
	python3 - "$@" <<-'END'
		import os, sys, time
		total = 0
		for pid in map(int, sys.argv[1:]):
		    children = open(f"/proc/{pid}/stat").read().rsplit(")", 1)[1].split()[13:15]
		    total += time.clock_gettime(~pid << 3 | 2) + sum(map(int, children)) / os.sysconf("SC_CLK_TCK")
		print(round(total * 1e6))
	END
}

role_pids() { awk '$2 > 0 { print $2 }' "$RUN/roles"; }
kept() { "$TRITON" state dump --json --run-dir "$RUN" obj/entry/me/ | jq -s "map(.value | select(.meta.headers[\"m-log\"]) | $1) | add // 0"; }
kept_lines() { kept '.meta.headers["m-log"] | split(" ")[0] | tonumber'; }
set_size() {
	local date key=$E2E/logs-key
	[ -e "$key" ] || { ssh-keygen -q -t ecdsa -m PEM -N '' -C logs -f "$key" && "$TRITON" key add me "$key.pub" --run-dir "$RUN" >/dev/null; }
	date=$(LC_ALL=C date -u '+%a, %d %b %Y %T GMT')
	inside curl -sf --noproxy '*' --cacert "$HOME/.triton/docker/me/ca.pem" -X PUT -H "m-size: $1" -H "Date: $date" \
		-H 'Content-Type: application/json; type=directory' \
		-H "Authorization: Signature keyId=\"/me/keys/logs\",algorithm=\"ecdsa-sha256\",signature=\"$(
			printf 'date: %s' "$date" | openssl dgst -sha256 -sign "$key" | base64 -w0)\"" \
		"https://${DOCKER_ADDR%:*}:8444/me/reports/logs"
}
has_kept() { [ "$(kept_lines)" -ge "$1" ]; }
api_kb() { awk -v name="$1:" '$1 == name { print $2 }' "/proc/$(awk '$1 == "api" { print $2 }' "$RUN/roles")/status"; }

chatty() { # REPLICAS RATE LINES
	ours service create -d --no-resolve-image --name chatty --stop-signal KILL --replicas "$1" \
		--log-driver json-file --log-opt max-size=100m --log-opt max-file=10 chatty /chatty "$2" "$3" >/dev/null &&
		until_ok 20 has_replicas ours chatty "$1"
}

# Prints the CPU time of the roles, which do the keeping, and that of the task and its shim.
logging_us() { # SIZE
	local task roles writers
	set_size "$1" && chatty 1 1000 100000000 || return 1
	task=$(ours inspect -f '{{.State.Pid}}' "$(ours ps -q --filter name=chatty)")
	task="$task $(ps -o ppid= "$task")"
	[ "$1" = 0 ] || until_ok 30 has_kept 1
	sleep 2
	# shellcheck disable=SC2046,SC2086
	{
		roles=$(cpu_us $(role_pids)) writers=$(cpu_us $task)
		sleep "${LOG_SECONDS:-120}"
		echo $(($(cpu_us $(role_pids)) - roles)) $(($(cpu_us $task) - writers))
	}
	ours service rm chatty >/dev/null
}

part_retention() {
	local off on writers ignored before began lines=$((${LOG_MB:-1000} * 1000000 / CHATTY_LINE / 4))
	tar -C build/bench -c chatty | ours import - chatty >/dev/null || return 1
	read -r off writers <<<"$(logging_us 0)"
	read -r on ignored <<<"$(logging_us 1g)"
	[ "$off" ] && [ "$on" ] || return 1
	echo "CPU time in us of the roles: $off without keeping, $on with it; of task and shim: $writers, $ignored"
	put keep-cpu triton "$(mega "100 * ($on - $off) / ($off + $writers)")"
	put keep-share triton "$(mega "($on - $off) / ${LOG_SECONDS:-120} / 10000")"

	before=$(kept_lines)
	chatty 4 0 $lines && until_ok 200 has_kept $((before + 4 * lines)) || return 1
	ours service scale -d chatty=0 >/dev/null
	until_ok 30 has_no_container ours
	echo "$(kept .size) bytes are kept"
	echo 5 >"/proc/$(awk '$1 == "api" { print $2 }' "$RUN/roles")/clear_refs"
	before=$(api_kb VmRSS) began=$EPOCHREALTIME
	inside curl -sf --cacert "$HOME/.triton/docker/me/ca.pem" --cert "$HOME/.triton/docker/me/cert.pem" \
		--key "$HOME/.triton/docker/me/key.pem" "https://$DOCKER_ADDR/services/chatty/logs?stdout=1&match=/products/000042" |
		awk 'END { print NR, "lines match" }'
	put search triton "$(mega "${LOG_MB:-1000} / ($EPOCHREALTIME - $began)")"
	put search-memory triton "$(mega "($(api_kb VmHWM) - $before) / 1000")"
	# shellcheck disable=SC2046
	put keep-idle triton "$(mega "$(pss_kb $(instance_processes)) / 1000")"
	ours service rm chatty >/dev/null
}
