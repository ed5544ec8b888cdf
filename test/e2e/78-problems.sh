# shellcheck shell=bash
# What a user of an account sees of its problems, and may do with its alerts.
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
