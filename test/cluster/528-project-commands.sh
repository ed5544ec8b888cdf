# shellcheck shell=bash disable=SC2016,SC2154,SC2164
# `triton project`, and the copies of `triton deploy --from`.
. test/cluster/lib/people.sh

# Each version's migration appends to the schema. The other volumes are of each kind that there is.
app_begin() { # NAME
	people_begin
	ann volume create "$1-external"
	project_begin "$1" <<-END
		services:
		  migrate:
		    image: bb:1
		    command: sh -c 'echo \$VERSION >>/db/schema'
		    volumes: [db:/db]
		  web:
		    <<: *idle
		    command: httpd -f -h /db
		    environment: [VERSION]
		    ports: [80]
		    volumes: [db:/db, fixed:/fixed, external:/external, /anonymous, ./data:/data]
		    depends_on: {migrate: {condition: service_completed_successfully}}
		  agent: {<<: *idle, deploy: {mode: global, update_config: {monitor: 200ms}}}
		  mail: {image: bb:1, command: "true", labels: {triton.schedule: "0 3 1 1 *"}}
		volumes: {db: {}, fixed: {name: $1-fixed}, external: {name: $1-external, external: true}}
	END
	mkdir data && echo 1 >data/sent
	echo VERSION=1 >live.env
	by owner deploy --yes --env-file live.env --host "$1.example.test=web:80" --publish 80
	write "$1" a
}
write() { inside "$1_web" "for d in db fixed external anonymous data; do echo $2 >/\$d/row; done"; }
state_of() { inside "$1_web" 'echo v$VERSION $(cat /db/schema) / $(cat /data/sent /*/row)'; }
shown() { by owner project show "$1" --json | jq -rc "$2"; }
outcome() { "$@" --yes --json | jq -r .outcome; }
all_names() { # a service's random id may spell a word
	local kind
	for kind in service volume network secret; do ann $kind ls --format '{{.Name}}'; done
	ann image ls
}

test_a_restore_takes_code_and_data_back_and_can_be_undone() {
	local label undo service
	app_begin shop
	has "$(by ci project snapshot shop first)" "triton project restore shop first"
	refused "is taken" by owner project snapshot shop first
	write shop b
	echo VERSION=2 >live.env && echo 2 >data/sent
	label=$(by ci deploy --yes --json | jq -r .snapshot)
	write shop c
	is "$(shown shop '[.health, .release, .addresses[0], [.releases[].author], [.snapshots[].release]]')" \
		'["running",2,"https://shop.example.test",["ann","ci"],[1,1]]'
	by owner project show
	has "$(by owner project list | xargs)" "shop https://shop.example.test (+1) running 2"
	is "$(by guest project list --json)" "[]"

	refused "add --yes" by owner project restore "$label" </dev/null
	refused "has no snapshot other" by owner project restore shop other --yes
	refused "no scheduled backup" by owner project restore shop --backup --yes
	refused "account" by ci project restore shop first --yes
	is "$(outcome by owner project restore first --dry-run)" planned
	is "$(state_of shop)" "v2 1 2 / 2 c c c c c"

	service=$(ann service inspect -f '{{.ID}}' shop_web)
	undo=$(by owner project restore "$label" --yes --json | jq -r .undo)
	is "$(ann service inspect -f '{{.ID}}' shop_web)" "$service"
	is "$(state_of shop)" "v1 1 / 1 b b b b b"
	is "$(shown shop '[.health, .release, [.services[].running]]')" '["running",1,[3,0,0,1]]'
	ann create --name other -v shop-external:/v bb:1 true
	has "$(by owner project restore shop "$undo" --yes)" "shop-external stays as it is, since container other" \
		"Saving most of triton-binds.shop before the pause"
	is "$(by owner volume snapshots triton-binds.shop | grep -c before-restore)" 2
	ann rm other
	is "$(state_of shop)" "v2 1 2 / 2 c c c b c"
	is "$(outcome by owner deploy)" unchanged

	by owner project remove-snapshot first --yes
	is "$(by owner volume snapshots | grep -c @first)" 0
}

# The writer adds a line to one volume and then to the other, as fast as it can.
pair_deploy() { # NAME
	project_begin "$1" <<-'END'
		services:
		  web:
		    <<: *idle
		    command: sh -c 'trap exit TERM; while :; do echo >>/uploads/n; echo >>/rows/n; done'
		    volumes: [uploads:/uploads, rows:/rows]
		volumes: {uploads: {}, rows: {}}
	END
	by owner deploy --yes --no-snapshot
}
lines_in() { by owner volume get "$1" n | tar xO | wc -l; } # VOLUME@SNAPSHOT
counts_fit() { (($2 > 0 && $1 - $2 <= 1 && $1 >= $2)) || fail "there are $1 uploads and $2 rows"; }
is_of_one_instant() { counts_fit "$(lines_in "$1_uploads@$2")" "$(lines_in "$1_rows@$2")"; } # PROJECT LABEL

test_a_snapshot_is_of_one_instant_even_on_two_nodes() {
	people_begin
	volume_on n1 pair_uploads && volume_on n2 pair_rows
	pair_deploy pair
	is "$(shown pair '[.volumes[].node] | unique | length')" 2 homes
	by owner project snapshot pair both
	is_of_one_instant pair both
	by owner project remove pair --yes
}

test_default_snapshots_and_backups_are_of_one_instant() {
	local label volume
	command -v restic >/dev/null || skip "restic is missing; run packaging/deps"
	people_begin
	pair_deploy twin
	operator datacenter set default-snapshot 2s
	until_ok 30 says default- by owner volume snapshots twin_rows
	operator datacenter set default-snapshot 24h
	label=$(by owner volume snapshots twin_rows --json | jq -r 'map(select(.default))[-1].name')
	until_ok 10 says "$label" by owner volume snapshots twin_uploads
	is_of_one_instant twin "$label"

	echo secret >"$C/key"
	operator backup --key "$C/key" --data "$C/dest"
	by owner volume snapshot twin_rows base # the second backup builds on that, and on the first
	operator backup --key "$C/key" --data "$C/dest"
	by owner project remove twin --yes
	for volume in uploads rows; do
		operator restore --key "$C/key" --data "$C/dest" --volume "ann/twin_$volume" --to "saved_$volume"
	done
	# shellcheck disable=SC2046
	counts_fit $(ann run --rm -v saved_uploads:/u -v saved_rows:/r bb:1 sh -c 'wc -l </u/n; wc -l </r/n')
}

test_a_port_that_a_program_of_the_server_has_is_a_problem_and_no_address() {
	people_begin
	project_begin taken <<<'services: {web: {<<: *idle, command: httpd -f, ports: ["${PORT:-8123}:80", "8124:80"]}}'
	PORT=8122 by owner deploy --yes
	on 1 sh -c 'echo $$ >../pid; exec timeout 120 busybox httpd -f -p 8123' &
	until_ok 10 says :8123 on 1 ss -ltn
	is "$(by owner deploy --dry-run | grep -o 'answers on port [0-9]*')" "answers on port 8123"
	is "$(by owner deploy --yes --json | jq -c .addresses)" '["10.77.0.1:8124"]'
	has "$(by owner status)" "another program has its port 8123/tcp on n1"
	is "$(by owner project list | grep -o ':812.')" :8124
	kill "$(<../pid)"
	until_ok 30 eval 'sweep_now; by owner project list | grep :8123'
}

test_flags_outlast_an_unchanged_deploy_and_the_stack() {
	people_begin
	project_begin flags <<<'services: {web: {<<: *idle, command: httpd -f, environment: [DB], volumes: [/data]}}'
	echo DB=live >.env && cp .env other.env
	by owner deploy --yes
	is "$(outcome by owner deploy --env-file other.env)" unchanged
	ann stack rm flags
	echo DB=other >other.env
	has "$(by owner deploy --yes --pull)" "bb:1 is not pulled"
	is "$(inside flags_web 'echo $DB')" other
	by owner project snapshot flags last
	by owner project remove --yes
	by owner deploy --yes
	is "$(inside flags_web 'echo $DB')" live
	refused "with --to N" by owner project restore last --yes
	sed -i 's|\[/data\]|[/data, /more]|' compose.yaml
	by owner deploy --yes --host flags.example.test=web:80
	has "$(by owner project restore last --to 1 --dry-run)" "No longer open: https://flags.example.test" \
		"written outside their mounts is lost" "no longer see the data that it has in /more"
}

# The project's own snapshot cannot end before the tree's has been asked for.
tree_snapshot_beside_that_of() { # PROJECT LABEL
	local own tree
	blobs_signal STOP
	by owner volume snapshot "triton-binds.$1" own &
	own=$!
	until_ok 20 is_being_taken "triton-binds.$1"
	by owner volume snapshot triton-binds "$2" &
	tree=$!
	until_ok 20 is_being_taken triton-binds
	sleep 0.5
	blobs_signal CONT
	wait $own
	wait $tree
	by owner volume remove-snapshot "triton-binds.$1@own"
}

test_the_snapshot_of_a_copy_is_restored_only_into_a_copy() {
	people_begin
	project_begin live <<<'services: {web: {<<: *idle, volumes: [rows:/rows]}}
volumes: {rows: {}}'
	by owner deploy --yes
	inside live_web 'echo customer >/rows/file'
	by owner deploy --yes -p test --from live
	by owner project snapshot test kept
	by owner project restore test kept --yes
	by owner project remove test --yes
	by owner deploy --yes -p test
	refused "has the data of live" by owner project restore test kept --to 1 --yes
	is "$(inside test_web 'ls /rows')" ""
	by owner deploy --yes -p opened --from test@kept
	is "$(inside opened_web 'cat /rows/file')" customer
	for project in opened test live; do by owner project remove $project --yes; done
}

test_a_copy_is_apart_and_a_removal_can_be_undone() {
	local address removal
	app_begin blog
	by owner project snapshot blog early
	write blog b
	refused "usehostname" by guest deploy --yes -p trial --from blog --host staging.example.test=web:80
	refused "has no snapshot late" by ci deploy --yes -p trial --from blog@late
	echo VERSION=2 >live.env
	out=$(by ci deploy --yes -p trial --from blog --host trial.example.test=web:80)
	has "$out" "reaches nothing outside" "sign in as copy with the password" "mail     create"
	is "$(state_of trial)" "v2 1 2 / 1 b b b b b"
	write trial c
	is "$(state_of blog)" "v1 1 / 1 b b b b b"
	is "$(shown trial '[.copy_of, .online, .ports, .health]')" '["blog",false,[],"running"]'
	is "$(by owner service list --json | jq -r '.[] | select(.name == "trial_mail") | .schedule // ""')" ""
	address=$(shown blog '.addresses[1]')
	refused "refused" inside trial_web "wget -qO- http://$address/row"
	refused "cannot publish a port" ann service update -d --publish-add 8099:80 trial_web
	refused "cannot share" ann service update -d --mount-add src=blog_db,dst=/live trial_web
	refused "trial is a copy" ann create -l com.docker.compose.project=trial -l com.docker.compose.oneoff=True bb:1 true
	refused "cannot join" ann service update -d --network-add blog_default trial_web
	refused "cannot join" ann network connect blog_default "$(ann ps -qf name=^trial_web)"
	refused "cannot get the host name" ann service update -d --label-add triton.http.b.host=b.example.test trial_web
	refused "cannot have the label" ann service update -d --container-label-add triton.cns.services=web trial_web
	refused "cannot send its log" ann service update -d --log-driver syslog --log-opt syslog-address=udp://10.77.0.9:514 trial_web
	refused "cannot have name servers" ann service update -d --dns-add 10.77.0.9 trial_web
	refused "cannot leave" ann service update -d --label-rm com.docker.stack.namespace trial_web
	ann import -c 'LABEL triton.http.host=image.example.test' - labelled:1 <"$C/busybox.tar"
	echo 'services: {agent: {image: "labelled:1"}}' >labelled.yaml
	refused "image.example.test from its image" by ci deploy --yes -p trial -f compose.yaml -f labelled.yaml
	is "$(outcome by ci deploy -p trial --from blog)" unchanged
	refused "is not the copy" by ci deploy --yes -p blog --from trial

	tree_snapshot_beside_that_of blog all
	is "$(by owner volume snapshots | grep -oE 'triton-binds.(blog|trial)@all')" triton-binds.blog@all
	by owner volume remove-snapshot triton-binds@all

	by owner deploy --yes -p old --from blog@early --online
	is "$(state_of old) $(inside old_web "wget -qO- http://$address/row")" "v2 1 2 / 1 a a a a a b"
	refused "no copy that this key has made" by ci project remove old --yes
	refused "no copy that this key has made" by ci project remove blog --yes
	by ci project remove trial --yes
	by owner project remove old --yes
	removal=$(by owner project remove --yes)
	has "$removal" "blog-external stays, since it is external"
	is "$(all_names | grep -oE '(blog|trial|old)\S*' | xargs)" blog-external
	refused "blog was removed" by owner project show blog
	has "$removal" "triton deploy -p blog --host 'blog.example.test=web:80'"
	has "$(by owner deploy --dry-run)" "blog_db starts empty"

	awk '$3 == "undelete" { print $4 }' <<<"$removal" | while read -r volume; do by owner volume undelete "$volume"; done
	by owner deploy --yes
	is "$(state_of blog)" "v2 1 2 / 1 b b b b b"
}
