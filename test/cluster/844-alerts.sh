# shellcheck shell=bash
# The list of problems, and the alerts that follow from it.

ann() { as ann "$@"; }
operator() { "$TRITON" "$@" --run-dir "$RUN/${AT:-1}"; }
laptop() { on 1 env HOME="$C/laptop" timeout 120 "$TRITON" "${@:2}" --as "$1"; } # LOGIN ARGUMENT...
says() { "${@:2}" 2>&1 | grep -qE -- "$1"; }                                     # PATTERN COMMAND...
listed() { "$@" status --json | jq -r '[.problems[] | select(.account != "") | "\(.severity):\(.type):\(.name)"] | sort | join(" ")'; }
service() { # LOGIN NAME SCRIPT FLAG...
	as "$1" service create -d --no-resolve-image --name "$2" --init --restart-delay 100ms "${@:4}" bb:1 sh -c "$3" >/dev/null
}

HOOK=http://10.77.0.9:8099
receiver_start() { # PLACE
	rm -rf "$C/hooks$1" && mkdir "$C/hooks$1"
	nsenter --net="/run/netns/$NS-$1" timeout 900 python3 test/cluster/lib/receiver.py "$C/hooks$1" >&2 &
	mocks+=($!)
	until_ok 10 test -e "$C/hooks$1/requests"
}
requests() { jq -c --arg to "$1" "select(.to == \$to) | ${2:-.}" "$C/hooks9/requests"; } # RECEIVER [FILTER]
# One word for each message, of what it says of services and nodes. The test machine's own disk may be full.
# A message lists services by their random ids, so they are sorted here.
told() { # RECEIVER
	requests "$1" '[.body.problems[] | select(.type | IN("service", "job", "node")) | "\(.status):\(.name)"] | select(length > 0) | sort | join(",")' | xargs
}
beats() { requests beat | wc -l; }

clean_up() {
	local login name
	link clear
	kill "${mocks[@]}"
	for login in ann bob operator; do
		for name in $(operator alert list --account $login --json | jq -r '.receivers[].name'); do
			operator alert remove "$name" --account $login
		done
	done
	for login in ann bob; do
		for id in $(as $login service ls -q); do as $login service rm "$id"; done
	done
}

begin() {
	local login
	trap clean_up EXIT
	[ -e "$A/ann" ] || place_create 9
	receiver_start 9
	[ ! -e "$A/ann" ] || return 0
	accounts_begin
	for login in ann bob; do
		account $login
		install -D -m 600 "$A/$login/key.pem" "$C/laptop/$login"
		cp "$A/$login/line" "$C/laptop/$login.pub"
		on 1 env HOME="$C/laptop" "$TRITON" setup -q -y -k "$C/laptop/$login" https://10.77.0.1:8443
	done
}

test_an_account_sees_its_own_problems_and_an_operator_all() {
	begin
	has "$(laptop ann status)" "No problems."
	service ann nowhere "sleep 1000" --constraint node.labels.gpu==yes
	service bob loop "sleep 1; exit 3"
	until_is 20 critical:service:nowhere listed laptop ann
	has "$(laptop ann status)" "critical     Service nowhere of account ann: 0 of 1 tasks run: "
	until_ok 30 says "loop of account bob: 1 of 1 tasks run: it is in a crash loop.*docker service logs loop" laptop bob status
	is "$(operator status --json | jq -c '[.problems, .service_problems | map(select(.kind == "service").name) | sort]')" \
		'[["loop","nowhere"],["loop","nowhere"]]'
	is "$(laptop ann audit --event refusal --json)" ""
	as bob service update -d --no-resolve-image --args "sleep 1000" loop
	until_is 20 "" listed laptop bob
}

test_a_problem_is_sent_once_when_it_begins_and_ends_whoever_leads() {
	local old
	begin
	laptop ann alert add - --name chat --after 5s <<<"$HOOK/ann/s3cret"
	laptop bob alert add "$HOOK/bob" --after 5s
	operator alert add "$HOOK/boss" --name boss --after 5s
	laptop ann alert silence hushed 1h
	echo 503 >"$C/hooks9/boss"
	service ann hushed "sleep 1000" --constraint node.labels.gpu==yes
	service ann web "sleep 1000" --constraint node.labels.gpu==yes
	until_is 20 firing:web told ann
	is "$(requests ann '[.path, .headers."X-Message", .body.content == .body.text]')" '["/ann/s3cret","{{.message}}",true]'
	has "$(requests ann .body.text)" 'critical: Service web of account ann: 0 of 1 tasks run'
	until_ok 20 says "Receiver boss of account operator: 10.77.0.9 answered with status 503" operator status
	rm "$C/hooks9/boss"
	until_is 30 "firing:hushed,firing:web" told boss
	until_ok 10 eval 'operator alert list --json | jq -e ".receivers[0].error == null"'

	old=$(leader)
	node_stop "$old" && serve_start "$old"
	until_ok 20 laptop ann alert silence hushed off
	until_is 30 "firing:web firing:hushed" told ann
	ann service rm web hushed
	until_is 20 "firing:web firing:hushed resolved:hushed,resolved:web" told ann
	is "$(requests bob)" ""
	! grep -ra s3cret "$C"/[123]/{serve.err,data/{state,log*,audit*}} || fail "the URL is stored in the clear"
}

test_a_failed_job_is_sent_at_once() {
	begin
	service ann migrate "exit 3" --mode replicated-job --restart-condition none
	until_is 20 warning:job:migrate listed laptop ann
	laptop ann alert add "$HOOK/ann" --after 24h
	until_is 30 firing:migrate told ann
	has "$(requests ann .body.message)" "the job has failed"
}

test_receivers_are_checked_and_follow_the_rules_for_outgoing_requests() {
	local host
	begin
	receiver_start 1
	refused "http or https URL" laptop ann alert add hooks.example.test/x
	refused "USER:PASSWORD" laptop ann alert add http://a:100%@10.77.0.9:8099/
	refused "from 5s to 24h" laptop ann alert add "$HOOK" --after 1s
	refused "takes --every" laptop ann alert add --heartbeat "$HOOK" --after 1m
	refused "letters, digits" laptop ann alert add "$HOOK" --name a/b
	refused "not a time" laptop ann alert silence web soon
	refused "no such receiver" laptop ann alert remove chat
	refused "only an operator" laptop ann alert list --account bob
	laptop ann alert add "$HOOK/ann"
	refused "receiver 10.77.0.9 exists" laptop ann alert add "$HOOK/other"
	is "$(laptop ann alert test 10.77.0.9)" Delivered.
	has "$(requests ann .body.title)" ": test"
	laptop ann alert add http://hooks:open%40word@10.77.0.9:8099/locked --name locked
	laptop ann alert test locked
	is "$(requests locked .headers.Authorization)" "\"Basic $(printf hooks:open@word | base64)\""
	refused "no such receiver" laptop bob alert test 10.77.0.9
	echo 302 >"$C/hooks9/ann"
	refused "status 302" laptop ann alert test 10.77.0.9
	is "$(requests redirected)" ""
	for host in 127.0.0.1 10.77.0.1; do
		laptop ann alert add "http://$host:8099/"
		refused "alerts may not go to the address of $host" laptop ann alert test $host
	done
	is "$(cat "$C/hooks1/requests")" ""
}

test_the_last_manager_tells_the_operators_that_the_quorum_is_lost() {
	quorum_told() { requests "$1" '.body.problems[] | select(.type == "quorum" and .name == "n1").status' | xargs; }
	begin
	operator alert add "$HOOK/boss" --after 5s
	laptop ann alert add "$HOOK/ann" --after 5s
	link_down 2 && link_down 3
	kill -KILL "$(role_pid 1 api)" # Its successor has never had a quorum.
	until_is 60 firing quorum_told boss
	link clear
	until_is 60 "firing resolved" quorum_told boss
	is "$(quorum_told ann)" ''
	until_ok 20 none_is_lost
}

test_a_lost_node_is_one_message_and_a_lost_quorum_ends_the_heartbeat() {
	local lost other before name
	begin
	lost=$(leader)
	AT=$((lost % 3 + 1)) other=$((AT % 3 + 1))
	operator alert add "$HOOK/boss"
	operator alert add --heartbeat "$HOOK/beat" --name beat --every 5s
	refused "is a heartbeat" operator alert silence beat 1h
	for name in a b; do service ann $name "sleep 1000" --replicas 2 --constraint "node.hostname==n$lost"; done
	service ann free "sleep 1000" --replicas 3
	until_is 30 7 eval 'ann ps -q | wc -l'
	link_down "$lost"
	until_ok 60 says . told boss
	link_up "$lost"
	until_ok 60 says resolved told boss
	is "$(told boss | tr ' ' '\n' | while read -r one; do tr , '\n' <<<"$one" | sort | xargs; done)" \
		"firing:a firing:b firing:n$lost"$'\n'"resolved:a resolved:b resolved:n$lost"

	link_down "$lost" && link_down "$other"
	until_ok 20 says "NO QUORUM" operator status
	before=$(beats)
	sleep 12
	is "$(beats) $(requests beat .method | uniq)" "$before \"GET\""
	link clear
	until_ok 30 eval '[ "$(beats)" -gt "$before" ]'
	until_ok 20 none_is_lost
	operator datacenter rotate
	operator alert test beat
	trap 'kill "${mocks[@]}"' EXIT # the accounts' clients do not know the new CA
}
