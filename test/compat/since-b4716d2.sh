# shellcheck shell=bash
# What the fixtures have from release 0.6.0 on: two deployed projects with bound data, of which one
# has been rolled back, default snapshots, and a user of each role. See lib.sh.

FOLDERS=/run/projects # a deploy records its folder; test/isolate has made this /run
ROLES=(admin deploy read-only)

folder_write() { # PROJECT VERSION
	mkdir -p "$FOLDERS/$1"/{pages,uploads}
	echo "$1 settings $2" >"$FOLDERS/$1/settings"
	echo "page $2" >"$FOLDERS/$1/pages/index"
	echo "sent" >"$FOLDERS/$1/uploads/sent"
	cat >"$FOLDERS/$1/compose.yaml" <<-'END'
		services:
		  web:
		    image: site
		    init: true
		    restart: always
		    mem_limit: 128m
		    command: /site /settings /pages/index /uploads/sent /uploads/written /data/written
		    volumes: ["./settings:/settings:ro", "./pages:/pages:ro", "./uploads:/uploads", "rows:/data"]
		    deploy:
		      placement: {constraints: [node.hostname != n2]}
		      restart_policy: {delay: 100ms}
		      update_config: {monitor: 200ms}
		volumes: {rows: {}}
	END
}

project_deploy() { # PROJECT FLAG...
	local plugins=$ROOT/build/cache/debian-clients/usr/libexec/docker/cli-plugins
	[ -d "$plugins" ] || skip "no current Compose; run packaging/deps"
	mkdir -p "$C/docker" && ln -sf "$plugins" "$C/docker"
	client ann env -C "$FOLDERS/$1" DOCKER_CONFIG="$C/docker" "$TRITON" deploy --yes --as ann "${@:2}"
}

project_task() { client ann docker ps -ql -f status=running -f "label=com.docker.swarm.service.name=$1_web" | grep .; }

project_page() { # PROJECT
	local pid
	pid=$(client ann docker inspect -f '{{.State.Pid}}' "$(project_task "$1")") &&
		nsenter -n -t "$pid" curl -sf -m 5 --noproxy '*' http://127.0.0.1:8080/ | xargs
}

project_serves() { # PROJECT VERSION
	until_is 30 "$1 settings $2 page $2 sent written in $1 written in $1" project_page "$1"
}

default_snapshot_of() { as_ann volume snapshots "$1" | grep -o "^$1@default-[^ ]*" | sort | tail -n 1 | grep .; }
default_snapshot_content() { as_ann volume get "$(default_snapshot_of "$1")" written | tar -xO; } # VOLUME

populate_projects() {
	local project path
	put_file ann base /seed "$C/row" # the account's bound files get node 1 as their home
	for project in blog wiki; do
		folder_write $project 1 && project_deploy $project
		echo "written in $project" >"$C/written"
		for path in uploads data; do client ann docker cp "$C/written" "$(project_task $project):/$path/"; done
		folder_write $project 2 && project_deploy $project
	done
	project_deploy wiki --rollback
	project_serves blog 2
	project_serves wiki 1
	admin datacenter set default-snapshot 10s
	until_is 120 "written in blog" default_snapshot_content blog_rows
	admin datacenter set default-snapshot 5m
}

as_role() { client ann env DOCKER_CERT_PATH="$RUN/.home/$1/.triton/docker/ann" docker "${@:2}"; } # ROLE ARGUMENT...

populate_roles() {
	local role
	for role in "${ROLES[@]}"; do
		ssh-keygen -q -t ed25519 -N '' -C "$role" -f "$C/$role"
		as_ann user add "the-$role" --role "$role" --key "$C/$role.pub"
		mkdir "$RUN/.home/$role"
		on 1 env HOME="$RUN/.home/$role" "$TRITON" setup -y -a ann -k "$C/$role" https://10.77.0.1
	done
}

records_projects() {
	admin datacenter show | awk '$1 == "default-snapshot" { print $2 }'
	client ann docker service inspect -f '{{.ID}}' {blog,wiki}_web
	as_ann user list | awk '/^the-/ { print $1, $2 }'
}

# Pairs of a name and a document, for json_keys.
documents_projects() {
	folder_write blog 3
	echo '"deploy --dry-run"' && project_deploy blog --dry-run --json
	echo '"user list"' && as_ann user list --json
}
