# shellcheck shell=bash
# nodes 1
# Edits of a service's spec: the options of its volumes, and the image that its tag means.
# shellcheck source=/dev/null
. "$ROOT/test/cluster/lib/registry.sh"

ann() { as ann "$@"; }
d() { docker_at 1 "$@"; }
volume() { "$TRITON" volume "$@" --account ann --run-dir "$RUN/1"; }
options() { ann volume inspect -f '{{range $k, $v := .Options}}{{$k}}={{$v}} {{end}}' "$@" | xargs; }
snapshots() { volume snapshots "$1" --json | jq length; }
update_state() { ann service inspect -f '{{with .UpdateStatus}}{{.State}}{{end}}' app_db; }
runs() { [ "$(ann ps -q)" ]; }

deploy() { # OPTIONS [COMMAND]
	ann stack deploy --resolve-image never --detach -c - app 2>&1 <<END
version: "3.8"
services:
  db:
    image: bb:1
    init: true
    command: "${2:-sleep 1000}"
    volumes: ["data:/data"]
    deploy:
      restart_policy: {delay: 100ms}
      update_config: {monitor: 20s, failure_action: rollback}
      rollback_config: {monitor: 100ms}
volumes:
  data: {name: "data-{{.Task.Slot}}", driver_opts: {$1}}
END
}

test_a_schedule_follows_the_stack_file_and_volume_set() {
	accounts_begin
	account ann
	ann volume create data-7
	ann volume create data-other
	deploy "snapshot: 1h"
	until_ok 30 runs
	has "$(deploy "snapshot: 1s, keep: 2")" "Volume data-1 now has snapshot=1s keep=2"
	is "$(options data-7 data-other)" "keep=2 snapshot=1s"
	until_is 30 2 snapshots data-1

	has "$(volume set data-1 snapshot=15m,keep=9 failover=snapshot 2>&1)" "15m of them"
	until_ok 30 runs
	ann rm -f "$(ann ps -q)"
	until_is 30 rollback_completed update_state
	ann service scale -d app_db=1
	until_ok 30 runs
	is "$(options data-1)" "failover=snapshot keep=9 snapshot=15m"
	refused 'cannot set "copies=2"' volume set data-1 copies=2
	refused "from 1s to 366d" volume set data-1 snapshot=0
	refused "keep needs snapshot" volume set data-other keep=3
	refused 'option "size" cannot change' deploy "snapshot: 2h, size: 1g"
	refused "cannot restore" ann service create -d --no-resolve-image \
		--mount src=new,dst=/v,volume-opt=from=data-1@latest bb:1 true

	deploy "snapshot: 2h"
	deploy "snapshot: 3h" false
	until_is 30 rollback_completed update_state
	is "$(options data-1)" snapshot=2h
	has "$(deploy "")" "now has snapshot=default"
	ann service rollback -d app_db
	is "$(options data-1)" snapshot=2h
	has "$(deploy "snapshot: 'off'")" "now has snapshot=off"
	volume set data-1 snapshot=1d
	is "$(volume set data-1 snapshot=off) $(options data-1)" "Volume data-1 has snapshot=off. snapshot=off"
	is "$(volume set data-1 snapshot=default)$(options data-1)" "Volume data-1 has snapshot=default."
	(($(snapshots data-1) >= 2)) || fail "snapshots went with their schedule"
	ann stack rm app
}

IMAGE=127.0.0.1:5000/app:latest
make_version() { d commit -c "ENV VERSION=$1" -c 'LABEL app=' base "$IMAGE"; }
publish() { # VERSION: prints its digest. The account is left as if another had pushed it
	d commit -c "ENV VERSION=$1" -c 'LABEL app=' base localhost:5000/app >/dev/null
	d push localhost:5000/app | grep -o 'sha256:[0-9a-f]*'
	d rmi localhost:5000/app >/dev/null
}
version() { d exec "$(d ps -q)" sh -c 'echo $VERSION'; }
update() { d service update -d --no-resolve-image "$@" web 2>&1; }

test_a_tag_never_means_an_older_image_and_needed_images_stay() {
	local previous
	command -v docker-registry >/dev/null || skip "docker-registry is missing; run packaging/deps"
	registry_on_node_1
	d create --name base bb:1 true
	publish 1
	d service create -d --no-resolve-image --name web --init --update-monitor 100ms \
		--rollback-monitor 100ms "$IMAGE" sleep 1000
	publish 2
	update --env-add A=1
	until_is 30 1 version
	update --force
	until_is 30 2 version
	make_version own
	update --force
	until_is 30 own version
	has "$(update --image "$IMAGE@$(publish 3)")" "not the one of this account"
	# shellcheck disable=SC2154
	kill "$registry"
	trap - EXIT
	has "$(update --image "$IMAGE")" "may be out of date"
	has "$(update --force)" "may be out of date"
	until_is 30 3 version

	previous=$(make_version 4)
	update --force --replicas 0
	make_version 5
	update --force
	until_is 30 "" d ps -aqf name=^web
	d image prune -af --filter label=app
	is "$(d images -qf label=app | wc -l)" 2
	is "$(d system df --format '{{.Active}}' | head -n 1)" 3
	refused "image of service web" d rmi "$IMAGE"
	refused "image of service web" d rmi -f "$previous"
	d service rollback -d web
	d service scale -d web=1
	until_is 30 4 version
	d service rm web
	d rmi "$previous"
}

test_a_stack_on_the_network_of_the_host_follows_its_tag() {
	local v
	d create --name base bb:1 true || true
	for v in 1 2; do
		make_version $v
		d stack deploy --resolve-image never --detach -c - app <<END
version: "3.8"
services: {web: {image: "$IMAGE", init: true, command: sleep 1000, networks: [host]}}
networks: {host: {external: true}}
END
		until_is 30 $v version
	done
	make_version 3
	d service scale -d app_web=1
	is "$(d service ps -q app_web | wc -l)" 2
	d stack rm app
}
