# shellcheck shell=bash disable=SC2016,SC2154,SC2164
# nodes 1
# A user can write any request for an operation. Its way back, which may get the rights of the
# account, undoes only what the operation has done.
. test/e2e/lib/user.sh

PROJECTS=https://127.0.0.1:2376/triton/v1/projects
STACK=com.docker.stack.namespace
DEPLOYER='"CAN list* and getservice everything", "CAN createmachine, createservice and updateservice everything"'

me() { as me "$@"; }
operator() { "$TRITON" "$@" --run-dir "$RUN/1"; }
curl_as() { on 1 curl -s --noproxy '*' --cacert "$A/ca.pem" "${@:2}"; }
owner_reads() { curl_as me -f --cert "$A/me/cert.pem" --key "$A/me/key.pem" "$PROJECTS/$1"; }
user_posts() { curl_as ci --fail-with-body --cert "$C/cert.pem" --key "$C/ci" --json "$2" "$PROJECTS/$1"; }
phase_of() { owner_reads "$1/operations/last" | jq -r .phase; }

user_begin() { # RULES
	[ -e "$A/me" ] || { accounts_begin && account me; }
	rm -f "$C"/{owner,ci}{,.pub}
	TMP=$C CLOUD_ADDR=127.0.0.1:8443
	RUN=$RUN/1 user_create "$1" >/dev/null
	trap 'user_remove >/dev/null; for id in $(me service ls -q); do me service rm "$id"; done' EXIT
}

hand_over() { # PROJECT KIND REQUEST, as jq reads it
	local holder=holder-$RANDOM
	user_posts "$1/lock" "{\"holder\":\"$holder\",\"waits\":true}"
	user_posts "$1/operations" "$(jq -n "{holder: \"$holder\", kind: \"$2\", request: ({timeout_ms: 60000} + $3)}")"
}

goal() { # PROJECT SERVICE COMMAND...
	jq -n --arg project "$1" --arg name "$1_$2" '{deploy: {goal: {($name): {
		Name: $name, Labels: {"'$STACK'": $project}, Mode: {Replicated: {Replicas: 1}},
		TaskTemplate: {ContainerSpec: {Image: "bb:1", Init: true, Args: $ARGS.positional},
			RestartPolicy: {Delay: 100000000}}}}}}' --args "${@:3}"
}

test_a_refused_snapshot_deletes_none() {
	local label=before-deploy.20260101000000000
	user_begin '"CAN createservice everything"'
	me run --rm -v other_db:/v bb:1 sh -c 'echo 1 >/v/row'
	operator volume snapshot other_db $label --account me
	hand_over bait snapshot "{volumes: [\"other_db\"], deploy: {snapshot: \"$label\"}}"
	until_is 30 gone-back phase_of bait
	has "$(operator volume snapshots other_db --account me)" "other_db@$label"
}

test_a_container_that_was_stopped_is_not_started() {
	user_begin "$DEPLOYER"
	me create --name blog-db-1 --label=com.docker.compose.{project=blog,service=blog_db,oneoff=False} bb:1 sleep 300
	hand_over blog deploy "$(goal blog db false)"
	until_is 30 gone-back phase_of blog
	is "$(me inspect -f '{{.State.Status}}' blog-db-1)" created
	me rm blog-db-1
}

test_a_label_moves_no_files() {
	local files=/deploy/wiki/files
	user_begin "$DEPLOYER"
	me run --rm -v $files/private:/private -v $files/public:/public bb:1 sh -c 'echo secret >/private/key'
	me service create -d --no-resolve-image --name wiki_web --init -l $STACK=wiki \
		--container-label "deploy.triton.files={\"$files/public\":\"$files/private\"}" bb:1 sleep 300
	hand_over wiki deploy "$(goal wiki web false |
		jq '.checkouts = [{live: $live, version: "/other", changes: true}]' --arg live $files/public)"
	until_is 30 gone-back phase_of wiki
	is "$(me run --rm -v $files:/f bb:1 sh -c 'echo /f/*/*')" /f/private/key
}

test_a_cancellation_removes_only_the_services_that_it_has_created() {
	user_begin "$DEPLOYER"
	hand_over shop deploy "$(goal shop first false)"
	until_is 30 failed phase_of shop
	hand_over shop deploy "$({ goal shop first sleep 300 && goal shop second sleep 300; } |
		jq -s '.[0] * .[1] | .deploy.goal.shop_second.TaskTemplate.ContainerSpec.Healthcheck =
			{Test: ["CMD", "false"], Interval: 1000000001, StartPeriod: 300000000001}')"
	until_ok 10 me service inspect shop_second
	user_posts shop/operations/last '{"cancelled":true}'
	until_is 30 gone-back phase_of shop
	is "$(me service ls -f label=$STACK=shop --format '{{.Name}}')" shop_first
}
