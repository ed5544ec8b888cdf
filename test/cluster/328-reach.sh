# shellcheck shell=bash
# A task runs wherever its data can be reached, and the commands say so when it cannot.

. test/cluster/lib/tenant.sh

test_binds_work_on_every_node() {
	local node task
	tenant_begin
	mkdir -p "$C/project/conf"
	echo info >"$C/project/conf/level"
	echo private >"$C/project/other"
	laptop sync "$C/project"
	service agent --mode global --mount "type=bind,src=$C/project/conf,dst=/conf,ro" \
		--mount "type=bind,src=$C/project/conf/level,dst=/level,ro"
	until_is 20 "n1 n2 n3" nodes_of agent
	echo debug >"$C/project/conf/level"
	laptop sync "$C/project"
	has "$(laptop volume move triton-binds)" "2 of its users kept running"
	for node in n1 n2 n3; do
		task=$(task_on agent $node)
		until_is 5 "debug debug" ann exec "$task" sh -c 'echo $(cat /conf/level /level)'
		refused "Read-only" ann exec "$task" sh -c ': >/conf/new'
		refused "No such file" ann exec "$task" cat /conf/../other
	done

	service writer --mode global --mount "type=bind,src=$C/project/conf,dst=/conf"
	until_ok 10 says "Pending.*use a read-only bind" tasks writer
	ann service rm agent writer
	ann volume rm triton-binds

	docker_at 1 service create -q --no-resolve-image --name each --mode global-job \
		--mount "type=bind,src=$C/project,dst=/host" bb:1 cat /host/other
	is "$(docker_at 1 service logs --raw each | xargs)" "private private private"
	docker_at 1 service rm each
}

test_users_of_a_shared_volume_are_spread_and_drained() {
	tenant_begin
	volume_on n1 uploads -d tritonnfs
	service web --replicas 3 --mount src=uploads,dst=/d --mount dst=/scratch --update-monitor 100ms
	service apart --replicas 3 --replicas-max-per-node 1 --mount src=uploads,dst=/d
	until_is 20 "n1 n2 n3" nodes_of web
	ann service update -q --force --no-resolve-image web
	is "$(nodes_of web)" "n1 n2 n3"

	refused "most replicas" operator node drain n2 --move-data
	says "task apart.* stays: .*most replicas" echo "$out"
	until_ok 10 says '^n1 n[13] n3$' nodes_of web
	refused "cannot leave" operator node remove n2
	says "task apart.* cannot leave" echo "$out"
	ann service update -d --no-resolve-image --replicas-max-per-node 2 apart
	until_ok 20 says '^n1 n[13] n3$' nodes_of apart
	has "$(operator node drain n2 --move-data)" "no containers or volumes left"
	operator node activate n2
	has "$(operator node drain n1)" "volume uploads stays"
	operator node activate n1
}

test_tasks_stay_with_a_local_volume_on_a_drained_node() {
	local first
	tenant_begin
	volume_on n2 tables
	service db --mount src=tables,dst=/d --update-monitor 100ms --update-order start-first
	until_is 20 n2 nodes_of db
	first=$(task_on db n2)
	operator node drain n2
	ann kill "$first"
	until_ok 20 eval 'ann ps -q | grep -v "$first"'
	until_is 10 n2 nodes_of db
	ann service update -q --force --no-resolve-image db
	barrier # the old task may outlast the command
	is "$(nodes_of db)" n2
	has "$(operator node drain n2 --move-data)" "no containers or volumes left"
	until_ok 20 says '^n[13]$' nodes_of db
	operator node activate n2
}

test_a_lost_node_strands_only_what_has_its_data_there_and_that_says_so() {
	local remedy='volume pgdata is on node n3, which is lost.*`triton volume restore pgdata --if-down`'
	tenant_begin
	volume_on n1 files -d tritonnfs
	volume_on n3 pgdata
	volume_on n3 media -d tritonnfs -o snapshot=1h -o failover=snapshot
	volume_on n3 queue -o snapshot=1h -o failover=snapshot
	for volume in pgdata media queue; do laptop volume snapshot $volume; done
	service web --replicas 3 --mount src=files,dst=/d
	service db --mount src=pgdata,dst=/d
	service apart --replicas 3 --replicas-max-per-node 1 --mount src=media,dst=/d
	until_is 20 "n1 n2 n3 n3 n1 n2 n3" eval 'echo $(nodes_of web) $(nodes_of db) $(nodes_of apart)'

	link_down 3
	until_ok 20 says '^n1 n[12] n2$' nodes_of web
	says "^n3 Pending.*$remedy" tasks db
	says "db of account ann: 0 of 1 tasks run: ${remedy%?} --account ann" operator status
	says "$remedy" laptop volume list
	says "ann/pgdata would be restored from its last snapshot" operator node remove n3 --dry-run
	service late --mount src=queue,dst=/d # it has no container, and yet its volume fails over
	laptop volume restore pgdata --if-down
	until_ok 20 says '^n[12]$' nodes_of db
	refused "which is up, so nothing was restored" laptop volume restore pgdata --if-down
	is "$(ann exec "$(task_on db "$(nodes_of db)")" cat /d/file)" pgdata

	until_ok 30 says '^n[12]$' nodes_of late
	until_ok 30 says "Pending.*most replicas.*bring node n3 back" tasks apart
	until_is 20 "n1 n2" nodes_of apart
	link_up 3
	until_is 30 "n1 n2 n3" nodes_of apart
	is "$(ann exec "$(task_on apart n3)" cat /d/file)" media
}

test_one_command_restores_a_projects_volumes() {
	local said shop=(--label com.docker.compose.project=shop)
	homes() { laptop volume list --json | jq -r 'sort_by(.name)[] | select(.name | test("^(shop|blog)_")).node' | xargs; }
	tenant_begin
	volume_on n3 blog_rows --label com.docker.compose.project=blog
	volume_on n3 shop_cache "${shop[@]}" -o snapshot=off
	volume_on n3 shop_files "${shop[@]}"
	volume_on n3 shop_rows "${shop[@]}"
	volume_on n1 shop_up "${shop[@]}"
	for volume in blog_rows shop_files shop_rows shop_up; do laptop volume snapshot $volume; done
	service till --mount src=shop_rows,dst=/rows --mount src=shop_files,dst=/files
	until_is 20 n3 nodes_of till

	link_down 3
	until_ok 30 says "till of account ann.*volume restore" operator status
	said=$(operator status | grep "till of account ann" || true)
	has "$(laptop volume restore shop_rows --if-down)" "Restored shop_rows" "Restored shop_files"
	is "$(grep -o "triton volume restore" <<<"$said" | wc -l)" 1
	is "$(homes)" "n3 n3 n1 n1 n1"
	has "$(laptop volume restore shop_files --if-down)" "nothing was changed"
	until_is 20 n1 nodes_of till
	link_up 3
	until_ok 30 none_is_lost
	has "$(laptop volume restore shop_files --if-down)" "nothing was changed"
	refused "which is up" laptop volume restore shop_up --if-down
	is "$(ann exec "$(task_on till n1)" cat /rows/file /files/file | xargs)" "shop_rows shop_files"
}

test_a_spec_that_no_node_takes_keeps_nothing_from_running() {
	local first
	tenant_begin
	service db --mount src=rows,dst=/d --update-monitor 100ms
	until_ok 20 says n nodes_of db
	first=$(task_on db "$(nodes_of db)")
	ann service update -d --no-resolve-image --constraint-add node.labels.disk==ssd db
	ann kill "$first"
	until_ok 20 eval 'ann ps -q | grep -v "$first"'
	until_ok 20 says "1 of 1 tasks run: .*constraints" operator status
	operator node label "$(nodes_of db)" disk=ssd
	until_is 20 completed ann service inspect -f '{{.UpdateStatus.State}}' db
}

test_a_pinned_task_restarts_where_its_volume_has_taken_it() {
	local home
	tenant_begin
	has "$(service db --constraint node.hostname==n3 --update-monitor 100ms \
		--mount src=rows,dst=/d,volume-opt=snapshot=1h,volume-opt=failover=snapshot 2>&1)" "follow it and restart there"
	until_is 20 n3 nodes_of db
	ann exec "$(task_on db n3)" sh -c 'echo kept >/d/file'
	laptop volume snapshot rows
	link_down 3
	until_ok 60 says '^n[12]$' nodes_of db
	home=$(nodes_of db)
	ann kill "$(task_on db "$home")"
	until_ok 20 says '^Failed' ann service ps --format '{{.CurrentState}}' db
	until_is 20 "$home" nodes_of db
	ann service update -q --no-resolve-image --env-add A=b db
	is "$(ann exec "$(task_on db "$home")" sh -c 'echo $A $(cat /d/file)')" "b kept"

	# Only another constraint takes it away from its volume.
	link_up 3
	until_ok 20 none_is_lost
	is "$(tasks db | wc -l) $(nodes_of db)" "1 $home"
	ann service update -d --no-resolve-image --constraint-rm node.hostname==n3 \
		--constraint-add "node.hostname==n$((3 - ${home#n}))" db
	until_is 20 "n$((3 - ${home#n}))" nodes_of db
}
