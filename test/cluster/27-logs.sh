# shellcheck shell=bash
# nodes 0
# The kept logs of an ordinary account's services, on two managers and a worker.

ann() { as ann "$@"; }
t() { "$TRITON" "$@" --run-dir "$RUN/1"; }
refused() { has "$("${@:2}" 2>&1 && echo "it succeeded")" "$1"; } # WORDS COMMAND...
logs() { ann service logs --raw "$@" 2>&1; }
create() { ann service create -d --no-resolve-image --init --restart-delay 0s --name "$@" >/dev/null; }
container_of() { ann ps -q --filter "label=com.docker.swarm.service.name=$1"; }
say() { ann exec "$(container_of "$1")" sh -c "{ $2; } >/proc/1/fd/1"; } # SERVICE COMMAND
keys() { t state dump --json "$1" | grep -c . || true; }
used() { t retention show --account ann --json | jq .used; }
kept_lines() { t state dump --json log/cursor/ | jq -s 'map(.value.lines) | add // 0'; }
same_as() { cmp <("${@:2}") <(eval "$1") || fail "${*:2} is not $1: $("${@:2}" | sed -n '1,3p;$p')"; }

# An api role collects when it starts, and otherwise only twice a minute.
keep_now() { # LINES: that the cursors then count
	kill "$(role_pid 1 api)" "$(role_pid 2 api)"
	until_ok 20 ann version
	until_is 20 "$1" kept_lines
}

logs_begin() {
	if [ ! -e "$C/3" ]; then
		NODES=2 cluster_create
		place_create 3
		serve_start 3 --join 10.77.0.1:2377 --token "$(token 1 --worker)"
		accounts_begin
		account ann
	fi
	trap 'ann service ls -q | while read -r id; do ann service rm "$id"; done' EXIT
}

test_a_crashed_task_keeps_its_log_through_a_drain_and_beyond_its_history() {
	logs_begin
	t account limit ann --storage 1m --objects 1
	create crash --constraint node.hostname==n3 --restart-max-attempts 7 bb:1 sh -c 'echo out; echo "err $$" >&2; exit 3'
	until_is 40 8 eval 'logs crash | grep -c out'
	until_is 20 5 eval 'ann service ps -q crash | wc -l'
	t node drain n3
	until_is 10 "" ann ps -aq
	t node activate n3
	is "$(ann service logs --raw crash 2>/dev/null | xargs)" "out out out out out out out out"
	is "$(ann service logs crash 2>&1 | grep -c '^crash\.1\.[a-z0-9]\{12\}@n3 *| err')" 8
	is "$(logs --tail 1 crash | wc -l) $(logs --tail 12 crash | wc -l)" "5 12"
	is "$(logs "$(ann service ps -q crash | sed -n 1p)" | wc -l)" 2
	is "$(keys log/segment/) $(keys obj/blob/) $(keys obj/usage/) $(keys log/due/)" "1 1 0 0"
	ann service scale -d crash=0
	until_is 10 0 keys log/cursor/
	is "$(logs crash | wc -l) $(logs --tail 3 crash | wc -l)" "16 3"
	t account limit ann --storage none --objects none
}

test_no_line_is_missing_or_doubled_across_rotations_and_a_dead_node() {
	local since follower
	logs_begin
	create count --constraint 'node.hostname==~n3' --log-driver json-file --log-opt max-size=100k --log-opt max-file=2 bb:1 sleep 1000
	until_ok 20 say count 'seq 1 1000'
	keep_now 1000
	say count 'seq 1001 2000'
	keep_now 2000
	since=$(date +%s.%N)
	say count 'seq 2001 3000'
	keep_now 3000
	say count 'seq 3001 3500'
	until_is 10 3500 logs --tail 1 count
	[ "$(ann logs "$(container_of count)" | sed -n 1p)" -gt 1 ] || fail "the node has all lines"
	same_as 'seq 3500' logs count
	same_as 'seq 2001 3500' logs --since "$since" count
	same_as 'seq 3401 3500' logs --tail 100 count
	same_as 'seq 501 3500' logs --tail 3000 count
	is "$(logs --tail 0 count)" ""
	is "$(on 1 curl -s --cacert "$A/ann/ca.pem" --cert "$A/ann/cert.pem" --key "$A/ann/key.pem" \
		"https://127.0.0.1:2376/services/count/logs?stdout=1&match=333" | tr -cd '0-9\n' | xargs)" \
		"$(seq 3500 | grep 333 | xargs)"

	logs -f --tail 1000 count >"$C/followed" &
	follower=$!
	until_is 10 3500 tail -1 "$C/followed"
	say count 'seq 3501 3600'
	until_is 10 3600 tail -1 "$C/followed"
	same_as 'seq 2501 3600' cat "$C/followed"
	keep_now 3600
	wait $follower || true

	link_down 3
	until_ok 40 eval 'ann service ps count | grep -q "its node is lost"'
	until_ok 20 say count 'seq 3601 3700'
	until_is 10 3700 eval 'logs count | tail -1'
	same_as 'seq 3700' logs count
	link_up 3
	until_ok 30 eval '! ann node ls | grep -q Down'
}

test_the_size_is_kept_and_a_failed_update_shows_its_last_lines() {
	local i said
	logs_begin
	refused "invalid size" t retention set lots --account ann
	t retention set 1m --account ann
	create big --constraint node.hostname==n2 --update-monitor 2s bb:1 sleep 1000
	for i in 1 2 3; do
		until_ok 20 say big "head -c 540000 /dev/urandom | busybox xxd -p | tr -d '\n' | busybox fold -w 1080; echo"
		keep_now $((i * 1000))
	done
	[ "$(used)" -gt 500000 ] && [ "$(used)" -le 1048576 ] || fail "$(used) bytes are kept"
	is "$(logs big | wc -l)" 3000 "the node still has all"

	said=$(ann service update -q --no-resolve-image --args "sh -c 'seq 6; printf \"no \\033database\\n\"; exit 3'" big 2>&1) && fail "it succeeded"
	has "$said" "non-zero exit (3); its last lines: 3 | 4 | 5 | 6 | no  database"
	t retention set 0 --account ann
	is "$(used) $(keys obj/blob/)" "0 0"
	t retention set 1g --account ann
	ann service scale -d big=0
	until_ok 10 eval '[ "$(used)" -gt 0 ]'
	ann service rm big
	until_ok 10 t account remove ann
	is "$(keys log/) $(keys obj/blob/)" "0 0"
	trap - EXIT
}
