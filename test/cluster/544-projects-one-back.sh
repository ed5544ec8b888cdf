# shellcheck shell=bash disable=SC2016,SC2154,SC2164
# nodes 0
# This client with a data center of 0.7.0. What it leaves unfinished there, the upgraded one ends.
. test/cluster/lib/people.sh

version_set() { echo "$1" | tee static/page data/code >/dev/null; }
seen() { inside "$1_web" 'cat /static/page /data/code /data/upload' | xargs; }

test_the_client_carries_out_the_steps() {
	local last
	last=$("$ROOT/test/compat/build-release" 156f5c1)/triton || skip "it needs the git history"
	cp "$last" "$TRITON-last"
	NODES=1 TRITON=$TRITON-last cluster_create
	people_begin
	project_begin shop <<-'END'
		services:
		  migrate: {image: bb:1, command: "sh -c 'sleep ${SLOW:-0}; cp /data/code /data/schema'", volumes: [./data:/data]}
		  web:
		    <<: *idle
		    command: sh -c 'grep -qv bad /static/page && exec sleep 1000'
		    volumes: [./static:/static:ro, ./data:/data]
		    depends_on: {migrate: {condition: service_completed_successfully}}
	END
	mkdir static data
	version_set 1 && by owner deploy --yes
	inside shop_web 'echo early >/data/upload'
	by owner project snapshot shop first
	version_set 2 && by owner deploy --yes
	version_set bad && refused "shop is back at the version before" by owner deploy --yes
	is "$(seen shop)" "2 2 early"
	by owner deploy --yes --rollback
	is "$(seen shop)" "1 1 early"
	inside shop_web 'echo late >/data/upload'
	by owner project restore shop first --yes
	version_set 3 && by owner deploy --yes -p trial --from shop
	is "$(seen shop), $(seen trial)" "1 1 early, 3 3 early"
	by owner project remove trial --yes
	refused "finish the upgrade" by owner project wait shop

	on 1 env HOME="$PEOPLE/owner" SLOW=3 sh -c 'echo $$ >../pid; exec "$0" deploy --yes' "$TRITON" &
	until_ok 30 says 'sleep 3' ann service inspect shop_migrate
	kill -KILL "$(<../pid)"
	node_stop 1
	serve_start 1
	until_ok 30 eval 'operator status --json | jq -e ".records >= 14"'
	by owner project wait shop
	is "$(seen shop) $(inside shop_web 'cat /data/schema')" "3 3 early 3"
}
