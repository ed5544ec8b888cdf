# shellcheck shell=bash disable=SC2016
# Compute jobs: mjob and mlogin, errors, rights, and failures of roles and nodes.
# shellcheck source=/dev/null
. "$ROOT/test/cluster/lib/manta.sh"

engine() { # PATH ARGUMENT...: the Docker API, as ann
	anonymous --fail-with-body --cert cert.pem --key "$KEY" "https://127.0.0.1:2376$1" "${@:2}"
}
containers() { engine '/containers/json?all=1' | jq -r '.[].Id'; }

jobs_begin() {
	local applet
	manta_begin
	openssl req -x509 -key "$KEY" -subj /CN=ann -days 2 -out cert.pem
	mkdir -p root/bin
	cp "$(command -v busybox)" root/bin
	for applet in sh cat mkdir rm wc chmod sort sleep head md5sum stty awk uniq cut; do
		ln -s busybox "root/bin/$applet"
	done
	tar -C root -c . | engine '/images/create?fromSrc=-&repo=manta-job' -X POST -T -
}

cloud() { PORT=8443 manta "/ann/$1" --fail-with-body --json "$2" "${@:3}"; } # PATH BODY ARGUMENT...
user_add() { # RULE: of bob's role staff
	ssh-keygen -q -t ecdsa -m PEM -N '' -f bob
	cloud users '{"login":"bob","email":"bob@example.test","password":"a long password 1"}'
	cloud users/bob/keys "{\"key\":\"$(cat bob.pub)\"}"
	cloud policies "{\"name\":\"use\",\"rules\":[\"$1\"]}"
	cloud roles '{"name":"staff","members":[{"type":"subuser","login":"bob","default":true}],
		"policies":[{"name":"use"}]}'
}

submit() { # PHASES NAME...: sets JOB
	JOB=$(manta /ann/jobs --fail-with-body --json "{\"phases\":[$1]}" -w '%header{location}')
	shift
	printf '%s\r\n' "${@/#//ann/stor/}" | manta "$JOB/live/in?end=true" -f --data-binary @-
}
live() { manta "$JOB/live/$1" -f; }                        # REPORT
job() { live status | jq -r "$1" | xargs; }                # FILTER
outputs() { live out | while read -r o; do manta "$o" -f; done; }
account_has() { admin account show ann --json | jq "$1"; } # FILTER
finished() {
	until_is 90 "done" job .state
	is "$(containers)" "" "containers after the job"
}

test_a_job_waits_while_its_account_is_suspended() {
	jobs_begin
	echo text >input
	put input
	submit '{"type":"map","exec":"sleep 3; cat"}' input
	until_is 30 1 account_has .running
	admin account suspend ann
	is "$(outcome "$JOB/live/status" | tail -c 3)" 403
	until_is 30 0 account_has .containers
	admin account resume ann
	finished
	is "$(outputs) $(job .stats.errors)" "text 0"
}

test_a_task_stops_reading_a_public_object_when_its_owner_is_suspended() {
	jobs_begin
	ssh-keygen -q -t rsa -b 2048 -m PEM -N '' -f eve
	admin account add eve --key eve.pub
	head -c 32M /dev/zero >big
	(manta_sign /eve eve rsa-sha256 && manta /eve/public/big -f -T big)
	JOB=$(manta /ann/jobs -f -w '%header{location}' \
		--json '{"phases":[{"type":"reduce","exec":"while head -c 100000 >/dev/null; do sleep 0.2; done"}]}')
	manta "$JOB/live/in?end=true" -f -d /eve/public/big
	until_ok 60 task_runs 'sleep 0.2'
	admin account suspend eve
	finished
	has "$(live err)" "/eve/public/big is no longer public"
	admin account rm eve
}

test_mjob_maps_and_reduces_and_mlogin_gives_a_shell() {
	local id
	[ -d "$MANTA_BIN" ] || skip "npm's manta is missing; run packaging/deps"
	jobs_begin
	random_file big 3000000
	echo small >small
	: >empty
	echo 'md5sum; cat /made >/dev/stdout; md5sum <"$MANTA_INPUT_FILE"' >tool
	put big && put empty && put tool
	manta '/ann/stor/a%20%22$b' -f -T small
	is "$(printf '/ann/stor/%s\n' big empty 'a "$b' | m mjob create -qo -n sums -m cat \
		-s /ann/stor/tool --init 'echo z >/made; sleep 999 &' -m 'sh /assets/ann/stor/tool' \
		--image manta-job --memory 128 -r sort)" \
		"$(for f in big small empty; do md5sum <$f && md5sum <$f && echo z; done | LC_ALL=C sort)"
	is "$(containers)" ""
	id=$(AT=2 m mjob list -n sums -s "done")
	JOB=/ann/jobs/${id%/}
	is "$(job '.stats | .tasks, .tasksDone, .outputs, .errors')" "7 7 1 0"
	has "$(m mjob share -s "${id%/}")" "$(md5sum <big | cut -c1-32)"
	is "$(live in | wc -l)" 3
	is "$(manta "$JOB" | jq -r .name | xargs)" "err.txt fail.txt in.txt job.json out.txt stor"
	is "$(manta '/ann/jobs?state=running')$(manta '/ann/jobs?name=other')" ""

	mkdir bin # m finds this node first
	printf '#!/bin/sh\nexec python3 %q %q "$@"\n' "$ROOT/test/cluster/lib/mlogin.py" "$(command -v node)" >bin/node
	chmod +x bin/node
	put small
	PATH=$PWD/bin:$PATH m mlogin /ann/stor/small
	until_is 60 "" manta '/ann/jobs?state=running'
	is "$(containers)" ""
}

test_msplit_brings_equal_keys_to_one_reducer() {
	jobs_begin
	seq 3000 | awk '{ print $1 ",kü " $1 % 37 ",x" }' >long
	printf '1,kü 5\n2,\n' >short
	put long && put short
	submit '{"exec":"echo dropped; ! msplit -n 3 && ! msplit -j && msplit -d , -f 2 -n 2"},
		{"type":"reduce","count":2,"exec":"cut -d, -f2 | sort | uniq -c"}' long short
	finished
	is "$(live err)" ""
	is "$(outputs | sort)" "$(cut -d, -f2 long short | sort | uniq -c | sort)"
	is "$(manta "$JOB/stor" | jq '.size > 0' | xargs)" "true true"
}

test_errors_name_their_input_and_cause() {
	local bad
	jobs_begin
	for bad in '{}' '{"exec":"a","memory":9999999}' '{"exec":"a","image":"A B"}'; do
		is "$(outcome /ann/jobs --json "{\"phases\":[$bad]}")" "InvalidArgument 400" "$bad"
	done
	is "$(outcome /ann/jobs/none/live/status)" "ResourceNotFound 404"
	echo 0 >good && echo 3 >bad
	put good && put bad

	admin account limit ann --containers 1 # the queues take turns
	submit '{"exec":"read s; echo out; echo oops >&2; exit $s"},
		{"type":"reduce","count":2,"exec":"wc -l"}' good bad missing
	finished
	is "$(outputs | sort | xargs)" "0 1"
	is "$(live fail | xargs)" "/ann/stor/bad /ann/stor/missing"
	is "$(live err | jq -r .code | xargs)" "UserTaskError ResourceNotFoundError"
	is "$(manta "$(live err | jq -r '.stderr // empty')")" oops
	is "$(outcome "$JOB/live/in" -d /ann/stor/good)" "InvalidJobState 409"

	submit '{"exec":"cat","init":"echo broken >&2; exit 4"}' good
	finished
	has "$(live err)" '"TaskInitError","message":"init: exited with code 4: broken'

	submit '{"type":"reduce","exec":"sleep 600"}'
	until_ok 60 task_runs 'sleep 600'
	is "$(outcome "$JOB/live/cancel" -X POST)" 202
	finished
	is "$(job '.cancelled, .stats.outputs')" "true 0"
}

test_a_users_job_reads_only_what_the_user_may_and_is_billed() {
	local day
	day=$(date -u +%F)
	jobs_begin
	admin package price t4-standard-256M 60 --from today
	user_add "CAN getobject, createjob, getjob and managejob"
	echo shared >shared && echo private >private
	put shared -H 'Role-Tag: staff' && put private
	manta '/ann/jobs?metadata=true' -f -X PUT -H 'Role-Tag: staff'

	manta_sign /ann/bob bob ecdsa-sha256
	is "$(outcome /ann/jobs)" "AuthorizationFailed 403"
	is "$(outcome /ann/jobs --json '{"phases":[{"exec":"a","assets":["/ann/stor/private"]}]}')" \
		"AuthorizationFailed 403"
	JOB=$(manta /ann/jobs -f --json '{"phases":[{"exec":"cat","memory":200}]}' -w '%header{location}')
	is "$(outcome "$JOB/live/in" -d /ann/stor/private)" "AuthorizationFailed 403"
	is "$(outcome "$JOB/live/in" -d /ann/stor/shared)" 204
	(
		manta_sign /ann "$KEY" rsa-sha256
		is "$(outcome "$JOB/live/in" -d /admin/stor/any)" "AuthorizationFailed 403"
		is "$(outcome "$JOB/live/in?end=true" -d /ann/stor/private)" 204
	)
	finished
	is "$(outputs)" shared
	is "$(live err | jq -r .code)" AuthorizationError
	is "$(engine "/triton/v1/bill?from=$day" | jq -r '.lines[] | select(.kind == "running") |
		"\(.account) \(.package) \(.minutes > 0 and .minutes == (.amount | tonumber))"' | uniq)" \
		"ann t4-standard-256M true"
}

test_a_user_keeps_its_limits_on_another_node() {
	local name logs
	as_bob() { # PATH ARGUMENT...: prints the status
		anonymous --cert bob.pem --key bob -N -o body -w '%{http_code}' "https://127.0.0.1:2376$1" "${@:2}"
	}
	jobs_begin
	user_add "CAN getmachinelogs /my/machines/open"
	openssl req -x509 -key bob -subj /CN=ann -days 2 -out bob.pem
	for name in open closed; do
		engine "/containers/create?name=$name" --json '{"Image":"manta-job","Tty":true,
			"Env":["constraint:node==n1"],"Cmd":["sh","-c","echo hello; sleep 600"]}'
	done
	engine /containers/open/start -X POST

	export AT=2
	is "$(as_bob '/containers/closed/logs?stdout=1')" 403
	is "$(as_bob '/containers/open/archive?path=/bin')" 403
	is "$(as_bob /containers/open/exec --json '{"Cmd":["sh"]}')" 403
	is "$(as_bob /containers/open/kill -X POST)" 403
	{ as_bob '/containers/open/logs?stdout=1&follow=1' || touch cut; } &
	logs=$!
	until_ok 60 grep -q hello body
	AT=3 cloud users/bob '' -X DELETE
	until_ok 30 test -e cut
	wait $logs
	for name in open closed; do engine "/containers/$name?force=1" -X DELETE; done
}

task_runs() { # COMMAND [FORMER_CONTAINER]: sets CONTAINER
	CONTAINER=$(containers)
	[ "$CONTAINER" != "${2:-}" ] && [[ $(engine "/containers/$CONTAINER/top") == *"$1"* ]]
}

test_a_job_outlives_the_api_role_and_its_node() {
	local victim id
	jobs_begin
	random_file f 300000
	put f
	submit '{"exec":"until [ -e /go ]; do sleep 0.2; done; cat"},{"type":"reduce","exec":"cat"}' f
	until_ok 60 task_runs until
	id=$(engine "/containers/$CONTAINER/json" | jq -r .Node.ID)
	victim=$(cd "$C" && grep -l "$id" [123]/data/node | cut -c1)
	[ "$(blob_count "$victim")" != 0 ] || fail "node $victim has no copy of the input"
	export AT=$((victim % 3 + 1))
	engine /images/manta-job/get -o /dev/null # now this node has the image too

	kill -9 "$(role_pid "$victim" api)"
	until_ok 60 task_runs until "$CONTAINER"
	link_down "$victim"
	until_ok 120 task_runs until "$CONTAINER"
	id=$(engine "/containers/$CONTAINER/exec" --json '{"Cmd":["mkdir","/go"]}' | jq -r .Id)
	engine "/exec/$id/start" --json '{"Detach":true}'
	finished
	link_up "$victim"
	AT=$victim finished
	outputs | cmp - f
	is "$(job '.stats | .tasksDone, .outputs, .errors')" "2 1 0"
}
