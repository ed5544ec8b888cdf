# shellcheck shell=bash disable=SC2016,SC2154,SC2164
# nodes 0
# Projects of 0.6.0: its data center with this client, and then this data center with its client.
. test/cluster/lib/people.sh

older() { CLIENT=$OLDER by "$@"; }
version_set() { echo "$1" | tee static/page data/code >/dev/null; }
seen() { inside "$1_web" 'cat /static/page /data/code /data/upload' | xargs; }

old_site_begin() { # NAME
	project_begin "$1" <<<'services: {web: {<<: *idle, volumes: [./static:/static:ro, ./data:/data]}}'
	mkdir static data
	version_set 1
	older owner deploy --yes
	inside "$1_web" 'echo early >/data/upload'
}

compose_site_begin() {
	project_begin wiki <<<'services: {web: {<<: *idle, volumes: [./static:/static:ro, ./data:/data]}}'
	mkdir static data
	version_set 1
	older owner sync .
	ann run --rm -v "$PWD:/f" bb:1 sh -c 'echo early | tee /f/data/upload /f/stray'
	older owner volume snapshot triton-binds composed
	older owner deploy --yes
}

# A user who may sync, and nothing else. Only CloudAPI can write such a rule.
syncer_add() {
	local key=$C/signer date signature id
	person_add syncer --role read-only
	ssh-keygen -q -t ecdsa -m PEM -N '' -f "$key"
	operator key add ann "$key.pub"
	date=$(LC_ALL=C date -u '+%a, %d %b %Y %T GMT')
	signature=$(printf 'date: %s' "$date" | openssl dgst -sha256 -sign "$key" | base64 -w0)
	id=/ann/keys/$(ssh-keygen -lE md5 -f "$key.pub" | sed 's/.*MD5:\([^ ]*\).*/\1/')
	on 1 curl -sk --fail-with-body https://10.77.0.1:8443/my/policies/read-only -H "Date: $date" \
		--json '{"rules":["CAN syncfiles everything"]}' \
		-H "Authorization: Signature keyId=\"$id\",algorithm=\"ecdsa-sha256\",signature=\"$signature\""
}

# Its specs name the path of the folder, which must go on leading to the data.
compose_site_moves() {
	local parent=$PEOPLE/owner
	cd "$parent/wiki"
	inside wiki_web 'echo late >/data/upload'
	ann create --name above -v "$parent:/p" bb:1 true
	has "$(by owner deploy --dry-run)" "in no snapshot or copy of the project" "binds $parent"
	ann rm above
	has "$(by owner deploy --dry-run)" "triton bind remove $PWD/stray"
	by owner bind remove --force "$PWD/stray"
	version_set 2
	has "$(by owner deploy --yes)" "moves from the account's tree to the volume triton-binds.wiki"
	is "$(ann run --rm -v triton-binds:/t -v "$PWD/data:/d" bb:1 sh -c "ls /t$parent; cat /d/upload")" late
	echo stale >data/upload
	refused "data/upload is live data of project wiki" by owner sync .
	syncer_add
	refused "data/upload is live data of project wiki" by syncer sync .
	rm data/upload
	has "$(by owner bind list "$parent")" "$PWD"
	has "$(by owner bind remove /deploy/wiki/files 2>&1)" "binds $PWD/data"
	has "$(older owner bind remove --force /deploy/wiki 2>&1)" "in use"
	has "$(by guest bind list "$PWD" 2>&1)" "host names"
	by ci deploy --yes -p trial --from wiki
	inside trial_web 'echo copy >>/data/upload'
	is "$(seen trial), $(seen wiki)" "2 2 late copy, 2 2 late"
	by owner deploy --yes --rollback
	is "$(seen wiki)" "1 1 late"
	by owner deploy --yes
	older owner volume snapshot triton-binds moved
	is "$(older owner volume get triton-binds@moved "$PWD/data/upload" | tar -xO)" late
	by owner project remove blog --yes # it is younger than that snapshot
	older owner volume restore triton-binds composed
	is "$(ann run --rm -v "$PWD/data:/d" bb:1 cat /d/upload)" early
	has "$(by owner volume undelete triton-binds --replace)" "undelete triton-binds.wiki --replace"
	version_set 3 && by owner deploy --yes
	is "$(seen wiki)" "3 3 early"
}

test_data_rollbacks_and_snapshots_outlast_the_takeover() {
	older_need
	cp "$OLDER" "$TRITON-last"
	NODES=1 TRITON=$TRITON-last cluster_create
	people_begin
	compose_site_begin
	old_site_begin blog
	version_set 2 && refused "runs 0.6.0" by owner deploy --yes
	is "$(seen blog)" "1 1 early" "with an older data center"
	older owner deploy --yes
	old_site_begin shop
	version_set 2 && older ci deploy --yes
	older owner volume snapshot triton-binds before
	node_stop 1
	serve_start 1
	until_ok 30 eval 'operator status --json | jq -e ".records >= 13"'
	by owner deploy --yes --rollback -p blog
	is "$(seen blog)" "1 1 early"

	# The node is killed in the move, while a container counts the writes that it has made.
	inside shop_web 'echo late >/data/upload; ln /data/upload /data/link; head -c 30000000 /dev/urandom >/data/large'
	ann run -d --init --name writer -v /deploy/shop/files/data:/d bb:1 sh -c 'while echo >>/d/count; do echo; usleep 20000; done'
	version_set 3
	by owner deploy --yes >"$C/said" 2>&1 &
	until_ok 30 grep -q '^Moving' "$C/said"
	kill -KILL "$(role_pid 1 api)"
	wait $! || by owner deploy --yes
	has "$(cat "$C/said")" "moves from the account's tree to the volume triton-binds.shop"
	ann stop writer
	[ "$(inside shop_web 'wc -l </data/count')" -ge "$(ann logs writer | wc -l)" ] || fail "writes were lost"
	ann rm writer
	is "$(seen shop) $(inside shop_web 'stat -c %h /data/link')" "3 3 late 2"
	is "$(ann run --rm -v triton-binds:/t bb:1 sh -c 'ls /t/deploy' | xargs)" "blog wiki"
	by owner deploy --yes --rollback
	is "$(seen shop)" "2 2 late"

	version_set 4 && older ci deploy --yes
	is "$(seen shop)" "4 4 late"
	has "$(older owner bind list /deploy)" /deploy/blog /deploy/shop
	older owner volume snapshot triton-binds after
	is "$(older owner volume get triton-binds@after /deploy/shop/files/data/upload | tar -xO)" late
	is "$(older owner volume get triton-binds@before /deploy/shop/files/data/upload | tar -xO)" early
	version_set 5 && by owner deploy --yes

	has "$(by owner volume restore triton-binds before 2>&1)" "blog, shop" "triton-binds.PROJECT"
	until_is 20 "5 2 early" seen shop
	has "$(by owner deploy --yes)" "web  restart  files; pauses"
	is "$(seen shop)" "5 5 early"
	older owner volume restore triton-binds after
	until_is 20 "5 4 late" seen shop

	ann stack rm shop
	by owner bind remove /deploy/shop
	by owner volume undelete triton-binds.shop
	by owner deploy --yes
	is "$(seen shop)" "5 5 late"
	compose_site_moves
}
