# shellcheck shell=bash
# Volumes with scope=node, of which each node has its own.

. test/cluster/lib/tenant.sh

homes() { laptop volume list --json | jq -r --arg name "$1." '.[] | select(.name | startswith($name)) | "\(.name)@\(.node)"' | sort | xargs; }
marked_service() { # NAME FLAG...: each task adds its node's name to /d/marks
	ann service create -d --no-resolve-image --name "$1" --init --restart-delay 100ms --update-monitor 100ms \
		-e 'NODE={{.Node.Hostname}}' "${@:2}" bb:1 sh -c 'echo $NODE >>/d/marks; exec sleep 1000' >/dev/null
}
marks() { ann exec "$(task_on "$1" "$2")" cat /d/marks | xargs; }

test_each_node_has_its_own_files() {
	local node said
	tenant_begin
	marked_service agent --mode global --mount src=state,dst=/d,volume-opt=scope=node,volume-opt=snapshot=1h
	until_is 20 "n1 n2 n3" nodes_of agent
	ann service update -q --force --no-resolve-image agent
	for node in n1 n2 n3; do until_is 5 "$node $node" marks agent $node; done
	is "$(homes state)" "state.n1@n1 state.n2@n2 state.n3@n3"
	is "$(ann volume ls -q)" state
	is "$(ann volume ls -qf dangling=true)" ""
	is "$(ann inspect -f '{{(index .Mounts 0).Name}}' "$(task_on agent n2)")" state
	is "$(ann ps -qf volume=state | wc -l)" 3
	is "$(ann run --rm -e constraint:node==n2 -v state:/d bb:1 cat /d/marks | xargs)" "n2 n2"
	is "$(ann run --rm -v state.n3:/d bb:1 cat /d/marks | xargs)" "n3 n3"
	! says "scope=node" tasks agent || fail "it warns of a volume that is not shared"

	laptop volume set state snapshot=2h
	is "$(ann volume inspect -f '{{.Options.snapshot}}' state.n2)" 2h
	refused "leave out failover" laptop volume set state failover=snapshot
	refused "state.NODE" laptop volume snapshot state
	refused "state.NODE" laptop volume move state n2
	refused "this one has state.n2" laptop volume move state.n1 n2
	laptop volume snapshot state.n2
	ann exec "$(task_on agent n2)" sh -c ': >/d/marks'
	laptop volume restore state.n2 latest
	until_is 10 "n2 n2 n2" marks agent n2

	volume_on n3 common
	ann service create -d --no-resolve-image --name sweep --mode global-job --mount src=state,dst=/d \
		--mount src=common,dst=/common,ro bb:1 true
	laptop service wait sweep
	said=$(operator node drain n3 --move-data)
	has "$said" "global services have on each node: ann/state.n3"
	refused "0 containers and 1 volumes" operator node remove n3
	operator node activate n3
	until_is 20 "n3 n3 n3" marks agent n3

	refused "in use" ann volume rm state
	ann service rm agent sweep
	until_ok 20 ann volume rm state
	is "$(homes state)" ""
}

test_a_replica_stays_with_its_files() {
	local first second spare
	tenant_begin
	marked_service db --replicas 2 --mount src=rows,dst=/d,volume-opt=scope=node
	until_ok 20 says '^n. n.$' nodes_of db
	read -r first second <<<"$(nodes_of db)"
	[ "$first" != "$second" ] || fail "both replicas are on $first"
	spare=$(printf 'n%s\n' 1 2 3 | grep -vx "$first\|$second")
	ann service update -q --force --no-resolve-image db
	ann service rm db
	marked_service db --replicas 2 --mount src=rows,dst=/d
	until_is 20 "$first $second" nodes_of db
	until_is 5 "$first $first $first" marks db "$first"

	operator node drain "$first"
	ann kill "$(task_on db "$first")"
	until_is 20 "$first $first $first $first" marks db "$first"
	has "$(operator node drain "$first" --move-data)" "no containers or volumes left"
	operator node activate "$first"
	until_is 20 "$first $first $first $first $first" marks db "$spare"
	is "$(homes rows | tr ' ' '\n' | grep -c "@$spare")" 1

	# Its former node gets a new volume, under a name that is free.
	is "$(ann run --rm -e "constraint:node==$first" -v rows:/d bb:1 ls /d)" ""
	has "$(homes rows)" "rows.$first-2@$first"
}

test_a_replica_waits_for_the_files_on_its_lost_node() {
	tenant_begin
	ann volume create -o scope=node queue
	ann run --rm -e constraint:node==n3 -v queue:/d bb:1 sh -c 'echo first >/d/marks'
	marked_service db --mount src=queue,dst=/d
	until_is 20 "first n3" marks db n3
	link_down 3
	until_ok 20 says "Pending.*volume queue.n3 is on node n3, which is lost" tasks db
	ann rm -f "$(ann ps -aq -f volume=queue.n3)"
	until_ok 20 says "^ Pending.*volume queue.n3 is on node n3, which is lost" tasks db
	ann volume rm queue.n3
	until_ok 20 says '^n[12]$' nodes_of db
	until_is 5 "$(nodes_of db)" marks db "$(nodes_of db)"
}

test_what_cannot_be_on_each_node_is_refused() {
	tenant_begin
	ann volume create plain
	refused "exists without scope=node" ann volume create -o scope=node plain
	refused "write scope=node" ann volume create -o scope=rack new
	refused "needs a name" ann volume create -o scope=node
	refused "use the driver local" ann volume create -o scope=node -d tritonnfs new
	refused "leave out copies=2" ann volume create -o scope=node -o copies=2 -o size=1g new
	refused 'invalid option: "of"' ann volume create -o of=plain plain.n1
	refused '"scope" cannot change' service late --mount src=plain,dst=/d,volume-opt=scope=node
}

test_tasks_that_share_a_local_volume_are_pointed_out() {
	local advice='volume logs.*scope=node.*tritonnfs'
	tenant_begin
	volume_on n1 logs
	service reader --mode global --mount src=logs,dst=/d,ro
	until_is 20 "n1 n2 n3" nodes_of reader
	! says "$advice" tasks reader || fail "it warns of tasks that only read"
	service writer --mode global --mount src=logs,dst=/d
	until_is 20 "n1 n2 n3" nodes_of writer
	says "^n2 Running.*$advice" tasks writer
	says "writer of account ann.*$advice" operator status
	says "writer.*$advice" laptop status
}
