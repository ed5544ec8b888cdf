# The two promises: what any release has stored opens whole, and what the last one has documented
# is still there.
# nodes 0

. test/compat/lib.sh

unpack() { # COMMIT
	use_release "$1"
	[ -e "$C/link.pid" ] || places_create
	for node in 1 2; do node_halt $node && node_forget $node && mkdir "$C/$node"; done
	tar -C "$C/1" --xattrs --xattrs-include '*' --numeric-owner -xf "$FIXTURES/stored.tar.xz"
	rm -rf "$RUN/.home" && mv "$C/1/.home" "$RUN"
}

interface_is_there() {
	# A key that was null may have any type now.
	# The fixtures' machine had no disk quotas, and so a warning. Without one, Warnings has always been null.
	interface build/apitable "$ROOT" | sed -E 's,^json /info Warnings$,& array,; /^json/{p; s/ [a-z]+$//}' | LC_ALL=C sort -u >"$C/interface"
	is "$(LC_ALL=C comm -23 test/compat/interface "$C/interface")" '' "these are gone"
}

stack_is_served() {
	door_needs
	door_open
	diff "$FIXTURES/sites" <(site_contents)
}

worker_and_stack_return() {
	mv "$C/1/worker" "$C/2/data"
	worker_serve
	stack_is_served
}

the_same_stack_file_changes_nothing() {
	local before
	before=$(client ann docker service inspect shop_{front,store} | jq '.[] | del(.Version)')
	stack_deploy
	diff <(echo "$before") <(client ann docker service inspect shop_{front,store} | jq '.[] | del(.Version)')
}

data_directory_opens() { # COMMIT
	unpack "$1" && fixture_serve
	since_bca0cb5 worker_and_stack_return
	diff "$FIXTURES/records" <(records)
	diff "$FIXTURES/contents" <(contents)
	is "$(client boss docker start -a job | xargs)" "x x y y"
}

backup_opens() { # COMMIT
	unpack "$1"
	mv "$C/1/data" "$C/1/old"
	"$TRITON" restore "$C/1/backup" --data-dir "$C/1/data"
	NAME=restored fixture_serve
	diff "$FIXTURES/records" <(records)
}

test_the_data_of_fa1a50a_are_whole() { data_directory_opens fa1a50a; }

test_the_backup_of_fa1a50a_opens_whole() { backup_opens fa1a50a; }

test_the_data_of_cdd0c31_are_whole() {
	data_directory_opens cdd0c31
	diff "$FIXTURES/objects" <(object_contents)
}

test_the_backup_of_cdd0c31_opens_whole() {
	backup_opens cdd0c31
	admin storage adopt "$C/1/old"
	diff "$FIXTURES/objects" <(object_contents)
}

test_the_data_of_bca0cb5_are_whole() {
	data_directory_opens bca0cb5
	the_same_stack_file_changes_nothing
	diff "$FIXTURES/objects" <(object_contents)
}

test_the_snapshot_and_log_of_bca0cb5_rebuild_the_database() {
	unpack bca0cb5
	rm -r "$C/1/data/state/db"
	fixture_serve
	diff "$FIXTURES/records" <(records)
}

test_the_backup_of_bca0cb5_opens_whole() {
	backup_opens bca0cb5
	admin storage adopt "$C/1/old"
	diff "$FIXTURES/objects" <(object_contents)
}

single_things_come_back() { # DEST
	local restore=(admin restore --data "$1" --key "$BACKUP_KEY")
	has "$(admin backup list "$1" --key "$BACKUP_KEY" --volumes)" ann/notes
	"${restore[@]}" --volume ann/notes --to again
	client ann docker create --pull never --name again -v again:/notes base /app
	is "$(client ann docker cp again:/notes/from-volume - | tar -xO)" "in the volume"
	sign_in
	"${restore[@]}" --objects /ann/stor/large --to /ann/stor/again
	is "$(cloud "$OBJECTS/again" | sha256sum)" "$(head -1 "$FIXTURES/objects")"
}

backup_with_data_opens() { # COMMIT
	command -v restic >/dev/null || skip "restic is missing; run packaging/deps"
	unpack "$1"
	rm -r "$C/1/data"
	"$TRITON" restore "$C/1/backup-with-data" --key "$BACKUP_KEY" --data-dir "$C/1/data"
	NAME=restored fixture_serve
	admin restore --data "$C/1/backup-with-data" --key "$BACKUP_KEY"
	diff "$FIXTURES/records" <(records)
	diff "$FIXTURES/objects" <(object_contents)
	stack_is_served
	single_things_come_back "$C/1/backup-with-data"
}

test_the_backup_with_data_of_bca0cb5_opens_whole() { backup_with_data_opens bca0cb5; }

test_the_data_of_dc2e7c4_are_whole() {
	data_directory_opens dc2e7c4
	until_is 20 "shop_more_report" client ann docker ps -a -f volume=shop_more_reports --format '{{.Label "com.docker.swarm.service.name"}}'
	has "$(client ann docker volume rm shop_more_naps 2>&1)" "volume is in use"
	diff "$FIXTURES/objects" <(object_contents)
	standby_is_current
	ledger_snapshot third
	cmp "$C/entries" "$C"/2/data/fs/moves/*/volumes/ledger/_data/entries
	as_boss volume remove-snapshot ledger@first
	as_boss volume restore ledger second
	is "$(tail -c 7 "$(find "$C/1/data/fs/volumes" -name entries)")" second
}

# That release kept no task of a service that sleeps.
test_a_prune_spares_the_idle_services_of_dc2e7c4() {
	unpack dc2e7c4 && fixture_serve
	client ann docker system prune -f
	client ann docker volume prune -f --filter all=1
	client ann docker volume inspect shop_more_naps
	worker_and_stack_return
}

# Kept logs and removed volumes expire, so the node lives on the day after they were written.
serve_on_the_next_day() {
	cp build/triton-clock "$(clock_of 1)"
	clock_set 1 $(($(cat "$FIXTURES/written") + 86400 - EPOCHSECONDS)) 1000
	TRITON=$(clock_of 1) fixture_serve
}

test_the_kept_logs_of_dc2e7c4_are_read() {
	unpack dc2e7c4 && serve_on_the_next_day
	until_is 20 "in the kept log" docker_at 1 service logs --raw greeter
}

test_the_backup_with_data_of_dc2e7c4_opens_whole() { backup_with_data_opens dc2e7c4; }

test_the_data_of_44c8dfe_are_whole() {
	data_directory_opens 44c8dfe
	diff "$FIXTURES/objects" <(object_contents)
	standby_is_current
}

test_the_authors_of_44c8dfe_keep_their_rights_and_get_no_more() {
	unpack 44c8dfe && fixture_serve
	client ann docker start agent
	socket_is_sams agent
	client ann docker service scale -d shop_agent=1
	until_ok 20 task_of agent
	socket_is_sams "$(task_of agent)"
}

test_the_removed_volumes_and_kept_logs_of_44c8dfe_come_back() {
	unpack 44c8dfe && serve_on_the_next_day
	until_is 20 "in the kept log" docker_at 1 service logs --raw greeter
	as_ann volume undelete drafts
	is "$(client ann docker volume inspect -f '{{.Labels.kept}}' drafts)" too
	client ann docker create --pull never --name reader -v drafts:/v base /app
	is "$(client ann docker cp reader:/v/draft - | tar -xO)" "in the removed volume"
}

test_the_backup_with_data_of_44c8dfe_opens_whole() { backup_with_data_opens 44c8dfe; }

test_the_data_of_b4716d2_are_whole() {
	data_directory_opens b4716d2
	diff "$FIXTURES/objects" <(object_contents)
	standby_is_current
}

test_the_projects_of_b4716d2_keep_their_data_through_a_rollback_and_a_deploy() {
	unpack b4716d2 && serve_on_the_next_day
	mv "$C/1/worker" "$C/2/data"
	TRITON=$(clock_of 1) worker_serve
	project_serves blog 2
	project_serves wiki 1
	is "$(default_snapshot_content blog_rows)" "written in blog"
	folder_write blog 2
	project_deploy blog --rollback
	project_serves blog 1
	folder_write wiki 3
	project_deploy wiki
	project_serves wiki 3
	project_serves blog 1
}

test_the_users_of_b4716d2_keep_their_roles() {
	unpack b4716d2 && fixture_serve
	has "$(as_role read-only service ls)" blog_web
	refused "may not" as_role read-only volume create scratch
	as_role deploy volume create scratch
	refused "may not" as_role deploy volume rm scratch
	as_role admin volume rm scratch
}

test_the_backup_with_data_of_b4716d2_opens_whole() {
	backup_with_data_opens b4716d2
	project_serves blog 2
	project_serves wiki 1
}

pages_are_whole() {
	diff "$FIXTURES/objects" <(object_contents)
	standby_is_current
	table_snapshots_are_whole 0 1 2
	table_snapshot 3
	table_standby_has page3
	cmp "$C"/2/data/fs/moves/*/volumes/tables/_data/table <(table_after 3)
	as_boss volume remove-snapshot tables@page0
	as_boss volume remove-snapshot tables@page1
	as_boss volume restore tables page2
	cmp "$(table_file)" <(table_after 2)
}

releases_work() { # COMMIT
	unpack "$1" && serve_on_the_next_day
	mv "$C/1/worker" "$C/2/data"
	TRITON=$(clock_of 1) worker_serve
	copy_serves 2
	folder_write blog 3
	project_deploy blog -p $COPY
	copy_serves 3
	refused "is a copy of blog" client ann docker service update -d --publish-add 8099:8080 ${COPY}_web
	project_deploy blog --rollback --to 1
	project_serves blog 1
	client ann docker cp "$(project_task blog):/data/later" "$C/later"
	as_ann project restore blog kept --yes
	project_serves blog 2
	refused "Could not find the file" client ann docker cp "$(project_task blog):/data/later" "$C/later"
	folder_write wiki 1
	project_deploy wiki --rollback
	project_serves wiki 2
}

backup_with_projects_opens() { # COMMIT
	backup_with_data_opens "$1"
	project_serves blog 2
	project_serves wiki 1
	table_snapshots_are_whole 0 1 2
	cmp "$(table_file)" <(table_after 2)
	as_ann project restore blog kept --yes
	project_serves blog 2
	is "$(as_ann project list --json | jq -r 'map(.name) | join(" ")')" "blog wiki"
}

test_the_data_of_156f5c1_are_whole() {
	data_directory_opens 156f5c1
	pages_are_whole
}
test_the_releases_snapshot_and_copy_of_156f5c1_work() { releases_work 156f5c1; }
test_the_backup_with_data_of_156f5c1_opens_whole() { backup_with_projects_opens 156f5c1; }

# A mock and curl play the worker, which has not been upgraded.
test_a_node_of_156f5c1_is_refused_until_it_is_upgraded() {
	local peer=$C/1/worker/peer advice="runs a release before 0.8.0.*upgrade all nodes at once"
	unpack 156f5c1
	nsenter --net="/run/netns/$NS-2" timeout 100 python3 test/cluster/lib/old-peer.py "$peer" &
	mock=$!
	trap 'kill $mock' EXIT
	until_ok 10 eval 'on 2 ss -ltn | grep :2377'
	fixture_serve
	until_ok 20 grep "cannot be reached.*$advice" "$C/1/serve.err"
	admin status | grep "$advice"
	on 2 curl -sk --noproxy '*' --cert "$peer/cert.pem" --key "$peer/key.pem" -X POST \
		https://10.77.0.1:2377/link | grep "$advice"
	is "$(admin status --json | jq .records)" 14

	trap - EXIT
	kill $mock && { wait $mock || :; }
	mv "$C/1/worker" "$C/2/data"
	worker_serve
	until_ok 30 eval 'admin status --json | jq -e ".records > 14"'
}

test_the_data_and_interface_of_8c67e3e_are_whole() {
	data_directory_opens 8c67e3e
	interface_is_there
	pages_are_whole
}
test_the_releases_snapshot_and_copy_of_8c67e3e_work() { releases_work 8c67e3e; }
test_the_backup_with_aliases_of_8c67e3e_opens_whole() { backup_with_projects_opens 8c67e3e; }

# Losses are listed for a week, so the managers live an hour after they were stored.
managers_unpack() { # COMMIT
	local node
	unpack "$1"
	[ -e "/run/netns/$NS-3" ] || place_create 3
	rm -rf "$C"/[123]/* "$RUN/.home"
	tar -C "$C" --xattrs --xattrs-include '*' --numeric-owner -xf "$FIXTURES/managers.tar.xz"
	mv "$C/.home" "$RUN"
	for node in 1 2 3; do
		cp build/triton-clock "$(clock_of $node)"
		clock_set $node $(($(<"$FIXTURES/managers-written") + 3600 - EPOCHSECONDS)) 1000
		TRITON=$(clock_of $node) manager_launch $node
	done
	for node in 1 2 3; do serve_await $node; done
}

test_the_failover_losses_and_suspension_of_8c67e3e_go_on() {
	local rescue
	managers_unpack 8c67e3e
	trap 'node_halt 3' EXIT
	project_serves news 2
	diff "$FIXTURES/managers" <(managers_records)
	until_is 60 "up to date" news_listed .copies

	news_write 3
	rescue=$(as_ann status --json | jq -r '.losses[0].recovery')
	project_deploy news
	project_serves news 3
	# shellcheck disable=SC2086
	project_deploy news ${rescue#triton deploy}
	until_is 30 "news settings 3 page 3 sent written in news written in news" project_page "$(cut -d ' ' -f 4 <<<"$rescue")"

	refused "suspended" client sue docker start app
	admin account resume sue
	until_is 30 true client sue docker inspect -f '{{.State.Running}}' app
	is "$(client sue docker cp app:/data/row - | tar -xO)" "of sue"
}
