# shellcheck shell=bash disable=SC1091,SC2016,SC2154,SC2164
# nodes 0
# With default settings, planned work loses nothing, and each account is told what a dead node has
# cost it (src/model/account/loss.h).
. test/cluster/lib/people.sh
. test/cluster/lib/door.sh
. test/cluster/lib/power.sh
. test/cluster/lib/shutdown.sh

bob() { as bob "$@"; }
node_of() { bob ps -a -f "name=^$1$" --format '{{.Label "com.triton.node"}}'; }
losses() { by "$1" status --json | jq -r '.losses[] | "\(.kind) \(.name) \(.effect)"' | sort | paste -sd,; } # PERSON
loss_of() { by "$1" status --json | jq -r --arg name "$2" "first(.losses[] | select(.name == \$name)) | $3"; } # PERSON NAME FILTER
alerted() { jq -r '.body.problems[] | select(.loss) | "\(.type):\(.name)"' "$C/hooks/requests" | sort | xargs; }

accounts_open() {
	people_begin
	account bob
	mkdir "$PEOPLE/bob"
	cp "$A/bob/key.pem" "$PEOPLE/bob/key" && cp "$A/bob/line" "$PEOPLE/bob/key.pub"
	by bob setup -q -y -k "$PEOPLE/bob/key" https://10.77.0.1:8443
	place_create 9
	mkdir "$C/hooks"
	laptop_job python3 "$ROOT/test/cluster/lib/receiver.py" "$C/hooks"
	trap 'as_log by owner status; as_log by bob status; laptop_jobs_end' EXIT
	by bob alert add http://10.77.0.9:8099/bob --after 5s
	operator system add "$(door_image)"
	operator door enable --acme none
}

# The worker holds the database open, as a server's pool does, which WAL mode needs on one machine.
shop_deploy() {
	local sqlite
	sqlite=$(command -v sqlite3) || skip "no sqlite3; run packaging/deps"
	mkdir -p "$PEOPLE/owner/shop"/{uploads,root/www/cgi-bin} && cd "$PEOPLE/owner/shop"
	{ echo "$sqlite"; ldd "$sqlite" | grep -o '/[^ ]*'; } | xargs cp --parents -L -t root
	printf 'FROM bb:1\nCOPY root /\n' >Dockerfile
	echo shop >root/www/index.html
	cat >root/www/cgi-bin/order <<-'END'
		#!/bin/sh -e
		echo "$QUERY_STRING" >"/uploads/$QUERY_STRING"
		sqlite3 -cmd '.timeout 5000' /storage/db "INSERT INTO orders VALUES ('$QUERY_STRING')"
		printf 'Content-Length: 6\r\nConnection: close\r\n\r\nstored'
	END
	chmod +x root/www/cgi-bin/order
	cat >compose.yaml <<-'END'
		x-app: &app {build: ., init: true, volumes: [storage:/storage]}
		x-after: &after {depends_on: {migrate: {condition: service_completed_successfully}}}
		services:
		  cache: {image: "bb:1", init: true, command: sleep 900}
		  migrate:
		    <<: *app
		    command: [sqlite3, /storage/db, "PRAGMA journal_mode=WAL; CREATE TABLE IF NOT EXISTS orders (id)"]
		    depends_on: [cache]
		  worker:
		    <<: [*app, *after]
		    command: sh -c "{ echo 'SELECT count(*) FROM orders;'; exec sleep 900; } | sqlite3 /storage/db"
		  web:
		    <<: [*app, *after]
		    command: httpd -f -h /www
		    volumes: [storage:/storage, ./uploads:/uploads]
		volumes: {storage: {}}
	END
	by owner deploy --yes --host shop.example.test=web:80
}

order() { # NAME: notes when it was acknowledged
	is "$(on 9 curl -ksS -m 10 --connect-to ::10.77.0.1: "https://shop.example.test/cgi-bin/order?$1")" stored
	echo "$1 $(date +%s.%N)" >>"$C/orders"
}
rows() { inside shop_worker 'sqlite3 /storage/db "SELECT id FROM orders"' | xargs; }
uploads() { inside shop_web 'cat /uploads/*' | xargs; }
shop_answers() { [ "$(on 9 curl -ksf -m 2 --connect-to ::10.77.0.1: https://shop.example.test/)" = shop ]; }

# It notes each of its starts in its own root and in its log.
diary_run() { # NAME NODE FLAG...
	bob run -d --name "$1" --init -e "constraint:node==~$2" "${@:3}" bb:1 sh -c 'echo start >>/diary; echo start; exec sleep 900'
	is "$(node_of "$1")" "$2"
}
diary_of() { echo "$(bob exec "$1" cat /diary | wc -l) $(bob logs "$1" | wc -l)"; } # NAME: its starts, by both
has_left() { [ "$(node_of "$1")" != "$2" ]; }                                        # NAME NODE

# The clients use node 1, so it must not get the data of the node that is to die.
a_node_is_drained_and_rebooted() { # NODE
	[ "$1" = n1 ] || operator node drain n1
	operator node drain "$1" --move-data
	shut_down "${1#n}"
	boot "${1#n}"
	until_ok 20 operator node activate "$1"
	operator node activate n1
	until_ok 30 shop_answers
	until_is 20 "1 2, 1 2" eval 'echo "$(rows), $(uploads)"'
	until_is 20 "2 2" diary_of diary
	is "$(losses owner)$(losses bob)" ""
}

# An order that is missing was acknowledged after the time that the loss names.
missing_orders_are_recorded() { # PROJECT PRESENT
	local name time since
	since=$(loss_of owner "$1" .since)
	while read -r name time; do
		[[ " $2 " != *" $name "* ]] || continue
		awk "BEGIN { exit !($time > $(date -d "$since" +%s.%N)) }" || fail "order $name of $time is missing from $1, but the loss begins at $since"
	done <"$C/orders"
}

a_node_dies_and_is_removed() { # NODE
	diary_run second "$1" --restart always
	diary_run plain "$1"
	barrier
	is "$(only_copies_total)" 0
	order 3
	power_off "${1#n}"
	until_ok 30 has_left second "$1"
	until_is 20 "1 1" diary_of second
	is "$(by owner status | grep -c '^critical.*shop')" 1 "lines about the shop"
	has "$(by owner status)" "Project shop of account ann: " " services are down, see \`triton project show shop\`. Of shop_w"
	has "$(by owner project show shop)" $'\nweb: 0 of 1' $'\nworker: 0 of 1'
	operator node remove "$1"
	until_ok 60 shop_answers
	is "$(home_of shop_storage)" "$(home_of triton-binds.shop)"
	until_ok 20 inside shop_worker true
	missing_orders_are_recorded shop "$(rows)"
	missing_orders_are_recorded shop "$(uploads)"
	order 4
}

test_every_write_is_there_or_in_a_loss_record() {
	local home expected
	NODES=3 cluster_create
	accounts_open
	shop_deploy
	home=$(home_of shop_storage)
	is "$(home_of triton-binds.shop)" "$home"
	order 1 && order 2
	diary_run diary "$home" --restart always
	a_node_is_drained_and_rebooted "$home"

	home=$(home_of shop_storage)
	[ "$(node_of diary)" != "$home" ] || expected=diary
	a_node_dies_and_is_removed "$home"
	is "$(losses owner)" "project shop rolled-back"
	is "$(losses bob)" "${expected:+container diary emptied,}container plain deleted,container second emptied"
	has "$(by bob status)" "Losses of the last week:" "Container plain of account bob: it was deleted with its files and its log when node $home was removed"
	until_is 20 "${expected:+loss:diary }loss:plain loss:second" alerted
}
