# shellcheck shell=bash disable=SC2016,SC2154,SC2164
# Migrations run again when their data goes back (src/sched/rerun.h), and what a deploy key meets.
. test/cluster/lib/people.sh
. test/cluster/lib/power.sh

# The site notes the schema on which it starts, and the migration takes longer than its start.
app_begin() { # NAME VOLUME-OPTIONS
	people_begin
	project_begin "$1" <<-END
		services:
		  migrate:
		    image: bb:1
		    command: sh -c 'sleep 1; echo \$VERSION >/db/schema'
		    volumes: [db:/db]
		    deploy: {placement: {constraints: [node.hostname != n1]}}
		  web:
		    <<: *idle
		    command: sh -c 'cat /db/schema >/started; exec httpd -f'
		    environment: [VERSION]
		    volumes: [db:/db]
		    depends_on: {migrate: {condition: service_completed_successfully}}
		    deploy: {placement: {constraints: [node.hostname != n1]}, update_config: {monitor: 200ms}}
		volumes: {db: {driver_opts: {$2}}}
	END
	echo VERSION=1 >.env
	by owner deploy --yes
}
seen() { inside "$1_web" 'echo v$VERSION on $(cat /started)' 2>/dev/null; }
scheduled() { by owner volume snapshots shop_db --json | jq -r '.[].name | select(startswith("auto-"))'; }
scheduled_count() { scheduled | wc -l; }

test_a_deploy_key_is_refused_early_and_gives_up_no_snapshot() {
	app_begin blog 'snapshot: 1h'
	sed -i 's/snapshot: 1h/snapshot: 2h/' compose.yaml
	refused "volume blog_db has snapshot=1h" by ci deploy --dry-run
	sed -i 's/snapshot: 2h/snapshot: 1h, size: 1g/' compose.yaml
	refused 'its option "size" cannot change' by owner deploy --dry-run
	sed -i 's/, size: 1g//' compose.yaml
	operator account limit ann --memory 1m
	refused "with other, account ann would have 2048 MiB of memory" by owner deploy -p other --dry-run
	operator account limit ann --memory none
	by owner volume set blog_db snapshot=3h
	is "$(by ci deploy --yes --json | jq -r .outcome)" unchanged

	ci() { on 1 env DOCKER_HOST=tcp://10.77.0.1:2376 DOCKER_TLS_VERIFY=1 DOCKER_CERT_PATH="$(echo "$PEOPLE"/ci/.triton/docker/*)" timeout 20 docker "$@"; }
	refused startmachine ci run -d --rm --name stray bb:1 true
	is "$(ann ps -aq -f name=^stray)" ""

	ann service scale -d blog_web=0
	by owner project snapshot blog first
	ci service rm blog_web blog_migrate
	echo VERSION=2 >.env
	by owner deploy --yes
	by owner project restore blog first --yes
	is "$(seen blog)" "v1 on 1"
	by owner project remove blog --yes
}

test_the_refusals_of_a_removed_users_deploy_are_audited_under_that_user() {
	local client
	app_begin diary ''
	person_add leaver --role deploy
	sed -i 's/sleep 1;/until [ -e \/db\/go ]; do sleep 0.2; done;/' compose.yaml
	echo VERSION=2 >.env
	by leaver deploy --yes &
	client=$!
	until_ok 30 eval 'ann ps -q -f name=^diary_migrate | grep .'
	operator user remove leaver --account ann
	inside diary_web ': >/db/go'
	! wait $client || fail "the deploy has succeeded"
	until_ok 60 by owner project remove diary --yes
	is "$(operator audit --json | jq -rs 'flatten | map(select(.origin and .event == "refusal") | .user) | unique[]')" leaver
}

test_the_site_starts_on_its_schema_after_a_restore_and_a_failover() {
	local label home
	app_begin shop 'snapshot: 1h, failover: snapshot'
	until_is 20 1 scheduled_count
	echo VERSION=2 >.env
	label=$(by owner deploy --yes --json | jq -r .snapshot)
	until_is 20 2 scheduled_count

	has "$(by owner volume restore shop_db "$label" 2>&1)" "the migrations of project shop run again"
	is "$(by owner service list shop_migrate --json | jq '.[0].settled')" true "the restore has waited"
	by owner service wait shop
	is "$(seen shop)" "v2 on 2"
	until_is 20 3 scheduled_count

	# The server dies before the snapshot that follows the migration is stored.
	echo VERSION=3 >.env
	by owner deploy --yes
	until_is 20 4 scheduled_count
	by owner volume remove-snapshot "shop_db@$(scheduled | tail -1)"
	home=$(home_of shop_db | tr -d n)
	power_off "$home"
	until_is 90 "v3 on 3" seen shop
	is "$(ann service ps -q shop_migrate | wc -l)" 5 "three deploys, the restore and the failover"
	power_on "$home"
	is "$(by owner deploy --json | jq -r .outcome)" unchanged
}
