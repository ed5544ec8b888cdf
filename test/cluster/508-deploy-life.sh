# shellcheck shell=bash
# A deployed project through a power cut, a drain, a reboot and an upgrade of its database.
# shellcheck disable=SC1091,SC2016,SC2154
. test/cluster/lib/power.sh
. test/cluster/lib/project.sh
. test/cluster/lib/shutdown.sh
. test/cluster/shop/images.sh

db() { as ann ps -qf name=^life_db; }
page() { as ann exec life-web-1 wget -qO- db; }

test_a_project_keeps_its_container_and_runs_its_migration_once() {
	local id node
	[ -e "$A/ann" ] || { accounts_begin && account ann; }
	project_begin life
	programs_tar | as ann import - box
	cat >"$FOLDER/compose.yaml" <<-'END'
		x-box: &box {image: box, init: true, restart: always}
		services:
		  db:
		    <<: *box
		    command: sh -c 'hostname >>/tmp/index.html; exec httpd -f -h /tmp'
		    volumes: [data:/data]
		    deploy: {placement: {constraints: [node.hostname != n1]}}
		  web: {<<: *box, command: sleep 900, environment: [V], depends_on: [db]}
		  migrate: {image: box, command: "true"}
		  worker: {<<: *box, command: sleep 900, depends_on: {migrate: {condition: service_completed_successfully}}}
		volumes: {data: }
	END
	V=1 project_deploy
	id=$(db)
	V=2 project_deploy
	is "$(page)" "$id"
	is "$(as ann service ps -q life_migrate | wc -l)" 1 "runs of the migration"

	node=$(as ann ps -f name=^life_db --format '{{.Label "com.triton.node"}}')
	power_off "${node#n}" && power_on "${node#n}"
	until_is 60 "$id"$'\n'"$id" page
	"$TRITON" node drain "$node" --move-data --run-dir "$RUN/1"
	until_ok 60 page
	V=3 project_deploy
	is "$(at_home "$TRITON" service exec web -- sh -c 'echo $V')" 3
}

test_a_drain_and_a_reboot_keep_the_files_of_a_service_with_one_replica() {
	local id node how
	web() { as ann ps -f name=^files_web --format "$1"; }
	has_left() { [[ $(web '{{.Label "com.triton.node"}}') == n[^"${1#n}"] ]]; }
	uploads() { as ann exec files-client-1 wget -qO- web/upload; }
	[ -e "$A/ann" ] || { accounts_begin && account ann; }
	project_begin files
	programs_tar | as ann import - box
	cat >"$FOLDER/compose.yaml" <<-'END'
		x-box: &box {image: box, init: true, restart: always, command: httpd -f -h /tmp, deploy: {update_config: {monitor: 200ms}}}
		services:
		  web: {<<: *box, deploy: {update_config: {monitor: 200ms}, placement: {constraints: [node.hostname != n1]}}}
		  client: *box
	END
	project_deploy
	id=$(web '{{.ID}}')
	as ann exec "$id" sh -c 'echo kept >/tmp/upload'
	for how in "" --move-data reboot; do
		node=$(web '{{.Label "com.triton.node"}}')
		if [ "$how" = reboot ]; then
			shut_down "${node#n}"
		else
			"$TRITON" node drain "$node" ${how:+"$how"} --run-dir "$RUN/1"
		fi
		until_ok 30 has_left "$node"
		is "$(web '{{.ID}}')" "$id"
		until_is 30 kept uploads
		[ "$how" = reboot ] || "$TRITON" node activate "$node" --run-dir "$RUN/1"
	done
}

# Types the indented commands of these steps of the guide's upgrade.
upgrade_steps() { # FIRST NEXT
	local typed
	typed=$(sed -n '/^## Upgrade PostgreSQL/,/^## /p' docs/guide/3-look-after-it.md |
		sed -n "/^$1\. /,/^$2/s/^       //p" | sed 's/triton deploy/& --yes/')
	[ -n "$typed" ]
	at_home env PATH="${TRITON%/*}:$PATH" sh -ec "$typed"
}

test_the_guides_upgrade_of_postgresql_keeps_all_databases_and_roles() {
	sql() { at_home "$TRITON" service exec db -- psql -U postgres -qAt -v ON_ERROR_STOP=1 "$@"; }
	skip_unless_shop_packages
	[ -e "$A/ann" ] || { accounts_begin && account ann; }
	project_begin shop
	programs_tar | as ann import - box
	(docker() { as ann "$@"; } && cd "$C" && H=$C && postgres_import postgres:17)
	cat >"$FOLDER/compose.yaml" <<-'END'
		x-app: &app {image: box, init: true, command: sleep 900, depends_on: [db], deploy: {update_config: {monitor: 200ms}}}
		services:
		  web: *app
		  worker: *app
		  db:
		    image: postgres:17
		    environment: {POSTGRES_PASSWORD_FILE: /etc/passwd}
		    volumes: [db17:/var/lib/postgresql/data]
		    healthcheck: {test: pg_isready -h 127.0.0.1 -U postgres, interval: 500ms, start_period: 1m, start_interval: 500ms}
		    deploy: {update_config: {monitor: 200ms}}
		volumes: {db17: }
	END
	project_deploy
	sql -c "CREATE ROLE app_postgres LOGIN PASSWORD 'secret'" -c 'CREATE DATABASE archive OWNER app_postgres' \
		-c "CREATE TABLE notes AS SELECT 'CREATE ROLE postgres;' AS line"
	sql -d archive -c 'SET ROLE app_postgres' -c 'CREATE TABLE orders AS SELECT 7 AS n'
	upgrade_steps 1 '2\. '
	sed -i s/db17/db18/ "$FOLDER/compose.yaml"
	upgrade_steps 3 'The old'
	is "$(as ann inspect -f '{{range .Mounts}}{{.Name}}{{end}}' shop-db-1)" shop_db18
	is "$(sql -c 'TABLE notes')" 'CREATE ROLE postgres;'
	is "$(sql -d 'dbname=archive user=app_postgres' -c 'TABLE orders')" 7
	is "$(as ann ps -qf name=^shop_w | wc -l)" 2
}
