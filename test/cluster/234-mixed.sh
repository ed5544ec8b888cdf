# shellcheck shell=bash disable=SC2016,SC2154,SC2164
# nodes 0
# The nodes of the last release upgrade one by one, while both releases' clients use them.
# test/long/mixed-release adds the door, and volumes that are used from other nodes.
. test/cluster/lib/people.sh

upgrade() { node_stop "$1" && serve_start "$1"; }
seen() { inside shop_web 'echo $VERSION $(cat /data/row)'; }
format() { operator status --json | jq .records; }

# A node's API is away while it restarts, so a write goes to the next. A port is never away.
load_run() {
	local number=0
	while [ ! -e "$C/load.end" ]; do
		number=$((number + 1))
		if write_at $((number % 3 + 1)) "load-$number"; then echo "load-$number"; fi
		on 9 curl -sSf -m 10 --noproxy '*' "http://10.77.0.$((number % 3 + 1)):8080/" \
			>/dev/null 2>>"$C/failures" || :
		sleep 0.2
	done >"$C/acknowledged"
}

# Both end with version 1 and the row "kept".
deploy_and_restore() { # PROGRAM NODE
	local CLIENT=$1 label=round-$((++rounds))
	by "owner-$2" project snapshot shop "$label"
	VERSION=2 by "owner-$2" deploy --yes
	inside shop_web 'echo later >/data/row'
	is "$(seen)" "2 later"
	by "owner-$2" project restore shop "$label" --yes
	is "$(seen)" "1 kept"
}

test_deploys_restores_and_requests_go_on_through_the_upgrade_from_8c67e3e() {
	local last=$TRITON-last released node load first second old steady rounds=0
	released=$("$ROOT/test/compat/build-release" 8c67e3e) || skip "it needs the git history"
	cp "$released/triton" "$last"
	NODES=3
	TRITON=$last cluster_create
	place_create 9
	TRITON=$last people_begin
	for node in 1 2 3; do TRITON=$last VIA=$node person_add "owner-$node"; done
	project_begin shop <<-'END'
		services: {web: {<<: *idle, environment: [VERSION], volumes: [data:/data]}}
		volumes: {data: {}}
	END
	VERSION=1 CLIENT=$last by owner deploy --yes
	inside shop_web 'echo kept >/data/row'
	ann run -d --name steady -p 8080:80 bb:1 sh -c 'echo >/tmp/index.html; exec httpd -f -h /tmp'
	for node in 1 2 3; do until_ok 20 on 9 curl -sf -m 2 --noproxy '*' http://10.77.0.$node:8080/; done
	steady=$(ann inspect -f '{{.State.StartedAt}}' steady)
	trap 'touch "$C/load.end"' EXIT
	load_run &
	load=$!

	old=$(leader) first=$((old % 3 + 1)) second=$((first % 3 + 1))
	upgrade $first
	deploy_and_restore "$TRITON" "$old"
	deploy_and_restore "$last" $first
	barrier $first

	upgrade $second
	node_stop "$old"
	until_ok 30 write_at $first elected
	TRITON=$last serve_start "$old"
	deploy_and_restore "$last" "$old"
	deploy_and_restore "$TRITON" $second
	is "$(format)" 14

	upgrade "$old"
	until_ok 30 eval '(($(format) > 14))'
	deploy_and_restore "$last" $first
	touch "$C/load.end" && wait $load
	is "$(cat "$C/failures")" ''
	grep -q load "$C/acknowledged"
	is "$(comm -23 <(sort "$C/acknowledged") <(volumes_at 1))" '' "these writes are lost"
	is "$(ann inspect -f '{{.State.StartedAt}}' steady)" "$steady"
}
