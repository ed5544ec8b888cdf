# shellcheck shell=bash
# Part of test/bench/run: one TCP stream between two containers with 1,000 firewall rules that apply
# to the server, beside the same with one rule and with the firewall off.

firewall_pair() { # NAME on|off: prints the pids of client and server, and the server's address
	{
		ours network create "$1"
		ours run -d --name "$1-a" --network "$1" -l client busybox sleep 300
		ours run -d --name "$1-b" --network "$1" -l "$1" -l "com.triton.firewall=$2" \
			busybox sleep 300
	} >/dev/null
	ours inspect -f '{{.State.Pid}}' "$1-a" "$1-b"
	ours inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' "$1-b"
}

firewall_api() { # stdin: the lines of a curl configuration, a request on each, split by |
	sed "s,^,next|unix-socket $RUN/docker.sock|fail|,; 1s/^next|//" | tr '|' '\n' |
		curl -Z --no-progress-meter -K - >/dev/null
}

part_firewall() {
	local rules=http://d/triton/v1/firewall/rules pairs
	{
		seq -f 'FROM tag client TO tag many BLOCK tcp PORT %g PRIORITY 1' 999
		echo 'FROM tag client TO all vms ALLOW tcp PORT 7000'
	} | sed "s,.*,url $rules?account=me|json \"{\\\\\"rule\\\\\":\\\\\"&\\\\\"}\"," |
		firewall_api || return 1
	mapfile -t pairs < <(firewall_pair many on; firewall_pair one on; firewall_pair off off)
	python3 test/bench/firewall.py "${FIREWALL_ROUNDS:-21}" "${pairs[@]}"
	ours rm -f {many,one,off}-{a,b} >/dev/null
	ours network rm many one off >/dev/null
	local_api GET "/triton/v1/firewall/rules?account=me" | grep -oP '"id":"\K[^"]+' |
		sed "s,.*,request DELETE|url $rules/&?account=me," | firewall_api
}
