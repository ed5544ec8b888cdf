# shellcheck shell=bash
# Scheduled jobs, `triton service`, and the page "Deploying from CI", as an ordinary account.
# shellcheck disable=SC1091
. test/cluster/lib/manual.sh

ann() { as ann "$@"; }
at_home() { on 1 env -u SSH_AUTH_SOCK HOME="$C/$1" timeout -k 5 120 "${@:2}"; } # NAME COMMAND...
service() { at_home laptop "$TRITON" service --as ann "$@"; }
status_of() { "$@" >"$C/out" 2>"$C/err" && echo 0 || echo $?; }
create() { ann service create -d --no-resolve-image --init "$@" >/dev/null; }
fingerprint() { openssl x509 -in "$A/ca.pem" -outform der | sha256sum | cut -d' ' -f1; }

jobs_begin() {
	if [ ! -e "$A/ann" ]; then
		accounts_begin
		account ann
		mkdir -p "$C/laptop/.ssh"
		cp "$A/ann/key.pem" "$C/laptop/.ssh/id_ecdsa"
		cp "$A/ann/line" "$C/laptop/.ssh/id_ecdsa.pub"
		at_home laptop "$TRITON" setup -q "https://10.77.0.1:8443#sha256:$(fingerprint)"
	fi
	trap 'ann service ls -q | while read -r id; do ann service rm "$id"; done' EXIT
}

test_run_has_what_the_service_has_but_none_of_its_traffic() {
	local pid
	jobs_begin
	echo sesame | ann secret create word -
	echo '{{.Service.Name}}.{{.Task.Slot}}' | ann config create --template-driver golang who -
	create --name app --secret word --config who --publish mode=host,target=80,published=8490 \
		--network name=net,alias=www -e 'SLOT={{.Task.Slot}}' \
		--constraint node.hostname==n2 --mount 'src=data-{{.Task.Slot}},dst=/data' \
		--container-label triton.cns.services=shop --update-monitor 100ms \
		bb:1 sh -c 'echo rows >/data/index.html; exec httpd -f -h /data'
	has "$(service wait app)" "app: running: 1 of 1 tasks run"
	is "$(status_of service run app -- sh -c \
		'echo $SLOT $(cat /who /run/secrets/word /data/index.html; wget -qO- www); echo oh >&2; exit 7')" 7
	is "$(cat "$C/out")|$(cat "$C/err")" "1 app.1 sesame rows rows|oh"
	head -c 3000000 /dev/urandom >"$C/input"
	service run app -i -- cat <"$C/input" | cmp - "$C/input"
	has "$(at_home laptop script -qec "$TRITON service run --as ann app -it -- busybox tty" /dev/null)" /dev/pts/0
	ann import --change 'ENV V=two' - bb:2 <"$C/busybox.tar"
	is "$(service run app --image bb:2 -- sh -c 'echo $V')" two
	is "$(status_of service run nothing -- true) $(cat "$C/err")" "1 triton service: service nothing not found"
	is "$(status_of service run app --json)" 2
	is "$(status_of at_home laptop env PATH=/none "$TRITON" service run --as ann app)" 1
	has "$(cat "$C/err")" "needs the docker command"

	nsenter --net="/run/netns/$NS-1" env HOME="$C/laptop" "$TRITON" service run --as ann app -- sleep 1000 &
	pid=$!
	until_ok 20 eval '[ "$(ann ps -qf name=^app.run)" ]'
	is "$(ann exec "$(ann ps -qf name=^app.run)" nslookup -type=a www. | grep -c '^Address: ')" 1
	is "$(ann ps -qf label=triton.cns.services | wc -l) $(ann service ps -q app | wc -l)" "1 1"
	kill -TERM $pid
	wait $pid && fail "it succeeded" || is $? 143
	until_is 20 "" ann ps -aqf name=^app.run

	docker_at 1 service create -d --no-resolve-image --name own --replicas 0 bb:1 true
	trap 'docker_at 1 service rm own; ann service rm app' EXIT
	is "$("$TRITON" service run --run-dir "$RUN/1" own -- echo local)" local
}

test_wait_fails_with_a_job_or_a_task_that_fails() {
	local stack=(--label com.docker.stack.namespace=shop)
	jobs_begin
	create "${stack[@]}" --name good --mode replicated-job --replicas 2 bb:1 true
	create "${stack[@]}" --name nightly --mode replicated-job -l 'triton.schedule=0 0 29 2 *' bb:1 true
	is "$(service wait shop | tail -n 1)" "good: succeeded"
	create "${stack[@]}" --name bad --mode global-job --restart-condition none bb:1 sh -c 'exit 4'
	create --name again --mode replicated-job --restart-delay 100ms bb:1 sh -c 'exit 5'
	create --name later --mode replicated-job --restart-delay 1h bb:1 sh -c 'exit 7'
	create --name loop --restart-delay 100ms bb:1 sh -c 'exit 6'
	create --name once --restart-condition none bb:1 true
	create --name nowhere --constraint node.hostname==n9 bb:1 true
	is "$(status_of service wait shop --json) $(jq -r '[.[].state] | join(" ")' "$C/out")" "1 failed succeeded scheduled"
	has "$(cat "$C/err")" "non-zero exit (4)"
	refused "again: failing: task" service wait again
	refused "loop: failed: 0 of 1 tasks run: task: non-zero exit (6)" service wait loop
	until_ok 20 eval 'service list later | grep "starting.*non-zero exit (7)"'
	refused "once: failed" service wait once
	is "$(status_of at_home laptop timeout 3 "$TRITON" service wait --as ann nowhere)" 124
	has "$(cat "$C/out")" "nowhere: starting: 0 of 1 tasks run: "
	refused "no service or stack sho" service wait sho
}

test_the_page_deploys_with_a_key_that_cannot_delete() {
	jobs_begin
	mkdir "$C/ci" "$C/project" && cd "$C/project" || return 1
	printf 'FROM bb:1\nCOPY migrate.sh /\nCMD ["sleep", "1000"]\n' >Dockerfile
	echo 'cat /run/secrets/password >/data/table' >migrate.sh
	echo sesame >password.txt
	HOSTS[ci]=ci HOSTS[laptop]=laptop VALUES['<FINGERPRINT>']=$(fingerprint)
	docker() { at_home "$HOST" docker "$@"; }
	triton() { at_home "$HOST" "$TRITON" "$@"; }
	follow_part "$ROOT/docs/applications/services.md" '/^## Deploying a stack file from CI/,$p'
	HOST=ci
	is "$(triton service run shop_web -- sh -c 'echo /data/*')" '/data/*' "the restore undid the migration"
	triton volume snapshot shop_data kept
	refused "may not" triton volume remove-snapshot shop_data@kept
	refused "may not" triton volume restore shop_data kept
	refused "may not deletevolume" docker volume rm shop_data
	refused "may not execmachine" docker exec "$(docker ps -qf name=^shop_web)" true
	unset -f docker
}

has_runs() { [ "$(ann service inspect -f '{{.JobStatus.JobIteration.Index}}' tick)" -ge "$1" ]; }

test_a_schedule_holds_across_a_wrong_clock_and_a_change_of_leader() {
	local job=(--mode replicated-job --no-resolve-image) lost next
	jobs_begin
	refused 'invalid hour "25"' ann service create "${job[@]}" -l 'triton.schedule=0 25 * * *' bb:1 true
	refused 'unknown time zone' ann service create "${job[@]}" -l triton.schedule=@daily -l triton.schedule.zone=Mars bb:1 true
	refused 'needs the mode' ann service create --no-resolve-image -l triton.schedule=@daily bb:1 true
	at_home laptop env DOCKER_HOST=tcp://127.0.0.1:2376 DOCKER_TLS_VERIFY=1 DOCKER_CERT_PATH="$A/ann" \
		docker service create "${job[@]}" --name nightly \
		-l "triton.schedule=0 $(TZ=Asia/Kathmandu date -d '6 hours' +%-H) * * *" -l triton.schedule.zone=Asia/Kathmandu bb:1 true
	next=$(service list nightly --json | jq -r '.[0].next_run')
	[[ $next == *T??:15:00Z ]] || fail "the next run is at $next"
	has "$(ann service inspect --pretty nightly)" "it has a schedule"
	has "$(service list)" "$next"

	lost=$(leader)
	create --name tick --mode replicated-job -l 'triton.schedule=@every 2s' --constraint node.hostname==n$((lost % 3 + 1)) \
		--mount src=ticks,dst=/v bb:1 sh -c 'busybox mkdir /v/lock || echo overlap >>/v/log; echo run >>/v/log; sleep 2.5; busybox rmdir /v/lock'
	until_ok 30 has_runs 1
	clock_give "$lost"
	clock_set "$lost" 86400 1000
	until_ok 40 has_runs 3
	ann service update -d --no-resolve-image --label-add 'triton.schedule=0 0 29 2 *' tick
	has "$(service wait tick)" "tick: succeeded"
	is "$(service run tick -- cat /v/log | uniq -c | xargs)" "$(ann service inspect -f '{{.JobStatus.JobIteration.Index}}' tick) run"
	is "$(service list nightly --json | jq -r '.[0] | .state + .next_run') $(ann service ps -q nightly)" "scheduled$next "
	is "$("$TRITON" status --json --run-dir "$RUN/1" | grep -c 'nightly\|tick')" 0 "a job between runs is no problem"
	clock_set "$lost" 0 1000
}
