# shellcheck shell=bash
# What the fixtures have from release 0.4.0 on: snapshots that share packs, a standby, kept logs,
# alerts, schedules, a sleeping service and the options of routes. See lib.sh.

as_boss() { client boss "$TRITON" "$@" --as boss; }

second_stack_deploy() {
	echo 'joe:{SHA}qUqP5cyxm6YcTAhz05Hph5gvu9M=' >"$C/htpasswd" # the password is "test"
	client ann docker stack deploy --detach --resolve-image never -c - shop_more <<END
version: "3.8"
services:
  nap:
    image: site
    init: true
    command: /site /data/row
    volumes: ["naps:/data"]
    deploy:
      labels: {triton.http.host: nap.example.test, triton.http.port: 8080, triton.scale.min: 0,
        triton.scale.max: 2, triton.scale.requests: 5, triton.scale.idle: 2s}
      placement: {constraints: [node.hostname != n2]}
  api:
    image: site
    init: true
    command: /site /run/secrets/users
    secrets: [users]
    deploy:
      labels: {triton.http.host: front.example.test, triton.http.port: 8080, triton.http.path: /api,
        triton.http.strip: "true", triton.http.sticky: "true", triton.http.allow: 10.77.0.9,
        triton.http.users: shop_more_users, triton.http.redirect: www.example.test}
      restart_policy: {delay: 100ms}
  report:
    image: site
    command: /site
    volumes: ["reports:/data"]
    deploy:
      mode: replicated-job
      labels: {triton.schedule: "0 3 29 2 *", triton.schedule.zone: Europe/Berlin}
      restart_policy: {condition: none}
volumes: {naps: {}, reports: {}}
secrets: {users: {file: $C/htpasswd}}
END
}

put_file() { # LOGIN IMAGE VOLUME FILE: on node 1, unless the volume has a home
	client "$1" docker create --pull never --name writer -e 'constraint:node==~n1' -v "$3:/v" "$2" /app
	client "$1" docker cp "$4" writer:/v/
	client "$1" docker rm writer
}

ledger_listed() { as_boss volume list --json | jq -r ".[] | select(.name == \"ledger\") | $1"; }
standby_is_current() { until_is 60 "n1 n2 up to date" ledger_listed '"\(.node) \(.standby) \(.copies)"'; }

# Four blocks, of which each snapshot changes one.
ledger_snapshot() { # NAME
	{ head -c 900000 /dev/zero | tr '\0' x && echo "$1"; } >"$C/entries"
	put_file boss base ledger "$C/entries"
	as_boss volume snapshot ledger "$1"
	standby_is_current
}

kept_log_count() { admin state dump --json obj/entry/ | grep -c json.gz; }

# Its container is removed, so the line is only in the object store.
populate_kept_log() {
	client boss docker save base | docker_at 1 load
	docker_at 1 service create -d --no-resolve-image --name greeter --mode replicated-job \
		--constraint node.hostname==n1 --mount type=bind,src=/bin/busybox,dst=/busybox,ro \
		--entrypoint /busybox base echo "in the kept log"
	until_ok 20 kept_log_count
	docker_at 1 rm "$(docker_at 1 ps -aqf name=^greeter)"
	date +%s >"$FIXTURES/written"
}

populate_unattended() {
	client boss docker volume create -o snapshot=366d -o keep=3 -o failover=snapshot ledger
	ledger_snapshot first
	ledger_snapshot second
	as_ann alert add https://chat.example.test/hook --name chat --after 1h
	as_ann alert add --heartbeat https://beat.example.test/ping --name beat --every 1h
	client ann docker volume create --label com.docker.stack.namespace=shop_more shop_more_naps
	echo "in the volume of a service that sleeps" >"$C/row"
	put_file ann site shop_more_naps "$C/row"
	second_stack_deploy
	populate_kept_log
}

nap_sleeps() {
	until_is 60 0/0 client ann docker service ls -f name=shop_more_nap --format '{{.Replicas}}'
}

records_unattended() {
	client ann docker service inspect shop_more_{nap,api,report} | jq -cS '.[] | [.ID, .Spec.Labels]'
	client boss docker volume inspect -f '{{json .Options}}' ledger
	as_boss volume snapshots ledger | awk '$1 ~ /@(first|second)$/ { print $1, $2 }'
	as_ann alert list --json | jq -c '.receivers[] | [.name, .host, .heartbeat]'
}

snapshot_contents() {
	as_boss volume get ledger@first entries | tar -xO | sha256sum
	as_boss volume get ledger@second entries | tar -xO | sha256sum
}

route_answer() { # NAME PATH [CURL FLAG...]
	on 9 curl -sk -m 5 --noproxy '*' --connect-to ::10.77.0.1: "https://$1.example.test$2" "${@:3}"
}

route_contents() {
	local status=(-o /dev/null -w '%{http_code} %{redirect_url}\n')
	until_ok 40 site nap
	site nap
	until_ok 40 route_answer front /api/ -f -u joe:test
	route_answer front /api/ -u joe:test
	route_answer front /api/ -u joe:test -i | grep -ci ^set-cookie
	on 1 curl -sk -m 5 --noproxy '*' --connect-to ::10.77.0.1: -u joe:test "${status[@]}" \
		https://front.example.test/api/
	route_answer front /api/ -u joe:wrong "${status[@]}"
	until_ok 40 route_answer www /api/page
	route_answer www /api/page "${status[@]}"
}

# Pairs of a name and a document, for json_keys.
documents_unattended() {
	echo '"alert list"' && as_ann alert list --json
	echo '"service list"' && as_ann service list --json
	echo '"service wait"' && as_ann service wait shop_more_api --json
	echo '"door log"' && as_ann door log --json | jq -s .
	echo '"volume list with a standby"' && as_boss volume list --json
	echo '"volume snapshots with packs"' && as_boss volume snapshots --json
	echo '"backup schedule"' && admin backup schedule --json
	echo '"job"' && client ann docker service inspect shop_more_report
}
