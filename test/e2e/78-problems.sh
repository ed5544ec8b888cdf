# shellcheck shell=bash
# What a user of an account sees of its problems, logs and routes, and may do with its alerts.
# shellcheck disable=SC1091
. test/e2e/lib/user.sh

as_user() { # PATH FLAG...
	curl -sS --cacert "$DATA/ca/cert.pem" --cert "$TMP/cert.pem" --key "$TMP/ci" "https://$DOCKER_ADDR/triton/v1/$1" "${@:2}"
}
both_are_listed() { [ "$("$TRITON" status --json --run-dir "$RUN" | jq '.service_problems | length')" = 2 ]; }

test_a_user_sees_only_the_problems_of_what_it_may_inspect() {
	local name
	for name in ours theirs; do
		docker service create -d --no-resolve-image --name $name --constraint node.labels.gpu==yes busybox true
	done
	user_create '"CAN getservice /me/services/ours","CAN silencealert /me/alerts","CAN create* /me/alerts"'
	wait_for 20 both_are_listed
	is "$(as_user problems | jq -c '[.operator, .problems[].name]')" '[false,"ours"]'
	has "$(as_user alerts --json '{"url":"http://receiver.invalid/"}')" "needs a key of account me itself"
	has "$(as_user alerts)" "may not listalerts"
	is "$(as_user silences --json '{"name":"ours","seconds":1}' | jq -r .name)" ours
	docker service rm ours theirs
	user_remove
}

test_a_user_needs_rules_for_the_door_and_for_the_last_lines_of_a_task() {
	docker service create -q --no-resolve-image --name failing --init --update-monitor 1s busybox sleep 999
	has "$(docker service update -q --no-resolve-image --entrypoint echo failing 2>&1 || :)" "its last lines: sleep 999"
	user_create '"CAN getservice /me/services/failing","CAN listmachines /me/machines"'
	is "$(as_user ../../services/failing | jq -r '.UpdateStatus | "\(.State) \(.Message | test("last lines"))"')" "paused false"
	is "$(as_user door | jq .enabled)" false
	has "$(as_user door/log)" "may not getdoorlog"
	has "$(as_user door/renew/www.example.test -X POST)" "may not renewcertificate"
	docker service rm failing
	user_remove
}
