# shellcheck shell=bash disable=SC2016,SC2154,SC2164
# A project's volumes share one node (src/store/project/places.h). The unit tests of that file have
# the cases of room, lost nodes and reboots.
. test/cluster/lib/people.sh
. test/cluster/lib/shutdown.sh

homes() { # PROJECT
	by owner volume list --json | jq -r --arg p "$1" \
		'[.[] | select(.name | startswith($p + "_") or . == "triton-binds." + $p).node] | unique | join(" ")'
}
notices() { operator status --json | jq -r '.problems[]? | select(.type == "divided").text'; }
is_local() { # SERVICE...: none of their mounts is served
	local service
	for service; do is "$(inside "$service" 'grep " fuse" /proc/mounts | grep -v " /proc\| /sys"; :')" "" "served mounts of $service"; done
}

# A cache starts first, so that spreading would send the migration elsewhere.
app_begin() { # NAME [MORE OF WEB]
	project_begin "$1" <<-END
		x-after: &after {depends_on: {migrate: {condition: service_completed_successfully}}}
		services:
		  cache: {<<: *idle}
		  migrate: {<<: *idle, command: busybox touch /storage/db, volumes: [storage:/storage], depends_on: [cache]}
		  worker: {<<: [*idle, *after], volumes: [storage:/storage]}
		  search: {<<: *idle, image: with-volume}
		  web: {<<: [*idle, *after], volumes: [storage:/storage, ./uploads:/uploads]${2:+, $2}}
		volumes: {storage: {}, mail: {}}
	END
	mkdir uploads
	ann import -c 'VOLUME /index' - with-volume <"$C/busybox.tar"
}

test_deploys_moves_and_drains_keep_them_together() {
	local said
	people_begin
	app_begin shop 'deploy: {placement: {constraints: [node.hostname == n3]}, update_config: {monitor: 200ms}}'
	said=$(by owner deploy --yes)
	refused "" grep "over the network" <<<"$said"
	is "$(homes shop)" n3
	is_local shop_{web,worker,search}
	app_begin blog
	by ci deploy --yes
	[[ $(homes blog) = n[12] ]] || fail "blog is on $(homes blog)"
	sed -i 's|  cache: {<<: \*idle|&, volumes: [mail:/mail]|' compose.yaml
	by ci deploy --yes
	[[ $(homes blog) = n[12] ]] || fail "a later volume has gone to another node: $(homes blog)"

	inside blog_web 'echo post >/uploads/new'
	has "$(by owner volume move blog_mail n3)" "in 4 volumes"
	is "$(homes blog)" n3
	operator node drain n3 --move-data
	[[ "$(homes shop) $(homes blog)" = n[12]\ n[12] ]] || fail "the drain has left $(homes shop), and $(homes blog)"
	operator node activate n3
	until_is 30 post inside blog_web 'cat /uploads/new'
	is_local {blog,shop}_{web,worker}
	is "$(notices)" ""

	ann volume create --label com.docker.compose.project=blog blog_old
	ann run --rm -v blog_old:/v bb:1 sh -c 'echo old >/v/file'
	ann volume rm blog_old
	by owner volume move blog_mail n3
	has "$(by owner volume undelete blog_old)" "Moved blog_old to node n3"
	is "$(homes blog)" n3
}

test_a_divided_project_is_told_and_gathered() {
	local said
	people_begin
	project_begin split <<-'END'
		services:
		  db: {<<: *idle, volumes: [rows:/data], deploy: {placement: {constraints: [node.hostname==n1]}, update_config: {monitor: 200ms}}}
		  web: {<<: *idle, volumes: [./uploads:/data], deploy: {placement: {constraints: [node.hostname==n2]}, update_config: {monitor: 200ms}}}
		  mail: {<<: *idle, volumes: [mail:/data], deploy: {placement: {constraints: [node.hostname==n3]}, update_config: {monitor: 200ms}}}
		volumes: {rows: {}, mail: {}}
	END
	mkdir uploads backups
	by owner deploy --yes
	inside split_db 'echo row >/data/table'
	is "$(homes split) $(notices)" "n1 n2 n3 "
	refused "a constraint keeps" by owner volume gather split

	sed -i '/^  [a-z]*: {/s/, deploy: .*/}/; s|rows:/data|&, ./backups:/backups|' compose.yaml
	said=$(by owner deploy --yes)
	has "$said" "db runs on node n2, and gets the volume split_rows over the network from node n1" \
		"SQLite's WAL mode and sockets will not work there" 'first run `triton volume gather split n'
	has "$(inside split_db 'grep " /data " /proc/mounts')" fuse
	has "$(by owner deploy --dry-run)" "gets the volume split_rows over the network"
	until_ok 20 says 'nodes n., n. and n.*`triton volume gather split --account ann`' notices
	refused "no project or stack other" by owner volume gather other
	refused "may not" by ci volume gather split
	is "$(operator volume gather split --account ann --json | jq '.moves | length')" 2
	[[ $(homes split) = n? ]] || fail "it is still on $(homes split)"
	until_is 30 row inside split_db 'cat /data/table'
	is_local split_{db,web,mail}
	until_is 20 "" notices
	refused "" grep "over the network" <<<"$(by owner deploy --dry-run)"

	has "$(by owner volume move split_mail --alone)" "in 1 volume"
	until_ok 20 says gather notices
	has "$(by owner volume gather split)" "The volumes of split are on one node."
}

# It prints the homes, standbys and failovers that its volumes have, each only once.
standbys() { by owner project show "$1" --json | jq -r '[.volumes[] | "\(.node)>\(.standby) \(.fails_over)"] | unique | join(", ")'; }

test_failover_gathers_them_and_covers_all_that_the_project_gets() {
	people_begin
	app_begin safe
	echo '  own: {driver_opts: {snapshot: 1h, keep: 2}}' >>compose.yaml
	sed -i 's|^volumes: .*|volumes:\n  storage:|' compose.yaml
	by owner deploy --yes
	by owner volume move "$(by owner project show --json | jq -r '.volumes[] | select(.mounts == ["search:/index"]).name')" --alone
	by owner project snapshot safe before
	refused "needs the word on or off" by owner project failover safe
	refused "add --yes" by owner project failover on
	has "$(by owner project failover on --yes)" "First they move" "Moving" "its standby is on n"
	[[ $(standbys safe) = n?\>n?\ true ]] || fail "they have $(standbys safe)"

	sed -i 's|  cache: {<<: \*idle|&, volumes: [own:/own]|' compose.yaml
	by ci deploy --yes
	by ci deploy --yes --rollback
	by owner project restore before --yes
	until_ok 40 eval '[[ $(standbys safe) = n?\>n?\ true ]]'
	has "$(by owner project show)" "Failover on; its standby is on n"
	is "$(by owner project failover on --json | jq -r .outcome)" unchanged
	by owner deploy --yes -p twin --from safe
	has "$(standbys twin)" ">null false"

	by owner project failover off --yes
	has "$(standbys safe)" ">null false"
	is "$(ann volume inspect -f '{{json .Options}}' safe_own)" '{"keep":"2","snapshot":"1h"}'
	by owner project remove twin --yes && by owner project remove --yes
}

test_a_stack_keeps_them_together_but_spreads_its_replicas() {
	people_begin
	ann stack deploy --detach --resolve-image never -c - pile <<-'END'
		version: "3.8"
		x-idle: &idle {image: "bb:1", command: sleep 1000, init: true}
		services:
		  one: {<<: *idle, volumes: ["one:/v"]}
		  two: {<<: *idle, volumes: ["two:/v"]}
		  six: {<<: *idle, volumes: ["six:/v"]}
		  ring: {<<: *idle, volumes: ["ring:/v"], deploy: {replicas: 3}}
		volumes: {one: {}, two: {}, six: {}, ring: {name: "ring-{{.Task.Slot}}"}}
	END
	until_is 30 "n1 n2 n3" nodes_of pile_ring
	for service in one two six; do until_ok 30 says Running tasks pile_$service; done
	[[ $(homes pile) = n? ]] || fail "it is on $(homes pile)"
	is "$(notices)" ""
}

# After its stop signal, the worker makes a new connection to the database, which it needs only through a job.
test_they_stop_after_their_dependents_whatever_stops_them() {
	local to
	people_begin
	project_begin order <<-'END'
		services:
		  db: {<<: *idle, command: httpd -f -h /data, expose: [80], volumes: [data:/data]}
		  migrate: {<<: *idle, command: busybox touch /data/index.html, volumes: [data:/data], depends_on: [db]}
		  worker:
		    <<: *idle
		    depends_on: {migrate: {condition: service_completed_successfully}}
		    volumes: [jobs:/jobs]
		    stop_signal: SIGTERM
		    command: sh -c 'trap "sleep $$PAUSE; busybox timeout 3 wget -qO- db; echo \$$? >>/jobs/log; exit" TERM; echo up >>/jobs/log; sleep 900 & wait'
		    environment: {PAUSE: 2.5}
		volumes: {data: {}, jobs: {}}
	END
	by owner deploy --yes
	[ "$(homes order)" = n3 ] && to=n2 || to=n3
	by owner volume move order_data $to
	by owner service wait order
	shut_down 1 2 3
	boot 1 2 3
	until_is 60 "up 0 up 0 up" inside order_worker 'echo $(cat /jobs/log)'
	by owner service wait order
	ann stack rm order
	is "$(ann network ls -qf name=^order_)$(ann ps -aqf name=^order_)" ""
	is "$(ann run --rm -v order_jobs:/jobs bb:1 cat /jobs/log | xargs)" "up 0 up 0 up 0"
}

# The database takes 2 s to listen. At the default interval, its health check would take 30 s.
test_they_start_after_their_dependencies_when_they_have_moved() {
	local to began
	people_begin
	project_begin late <<-'END'
		services:
		  db:
		    <<: *idle
		    command: sh -c 'echo up >/data/index.html; sleep 2; exec httpd -f -h /data'
		    healthcheck: {test: busybox wget -qO- 127.0.0.1, start_period: 3s, start_interval: 1s}
		    volumes: [data:/data]
		  migrate: {<<: *idle, command: busybox true, depends_on: {db: {condition: service_healthy}}}
		  web:
		    <<: *idle
		    depends_on: {migrate: {condition: service_completed_successfully}}
		    volumes: [pages:/pages]
		    command: sh -c 'busybox timeout 1 wget -qO- db >>/pages/log || echo down >>/pages/log; exec sleep 900'
		volumes: {data: {}, pages: {}}
	END
	by owner deploy --yes
	[ "$(homes late)" = n3 ] && to=n2 || to=n3
	began=$SECONDS
	by owner volume move late_data $to
	until_is 20 "up up" inside late_web 'echo $(cat /pages/log)'
	((SECONDS - began < 28)) || fail "it has waited for the interval of the health check"
}
