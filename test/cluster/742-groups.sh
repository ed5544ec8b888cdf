# shellcheck shell=bash
# nodes 0
# A worker has nothing of the accounts of other groups. All that Ann makes has the word MARK.
# shellcheck disable=SC1091
. test/cluster/lib/groups.sh

MARK=zqmark

marks_make() { # SUFFIX
	local m=$MARK$1
	ann network create --label "k=$m-network-label" "$m-network"
	ann volume create --label "k=$m-volume-label" "$m-volume"
	echo "$m-config" | ann config create "$m-config-name" -
	echo "$m-secret" | ann secret create "$m-secret-name" -
	ann tag bb:1 "$m-image:1"
	ann run -d --init --name "$m-name" --network "$m-network" --restart always -e "K=$m-variable" \
		-l "k=$m-label" -v "$m-volume:/v" -p 80 --health-cmd "echo $m-health" "$m-image:1" \
		sh -c "echo $m-log; echo $m-file >/v/file; exec httpd -f"
	ann exec "$m-name" echo "$m-exec"
	ann service create -q --no-resolve-image --init --name "$m-service" --network "$m-network" --replicas 2 \
		--config "$m-config-name" --secret "$m-secret-name" -p 8080 --update-monitor 100ms bb:1 httpd -f -p 8080
	ann service update -q --no-resolve-image --env-add "K=$m-update" "$m-service"
	ann commit "$m-name" "$m-committed"
	t volume snapshot "$m-volume" "$m-snapshot" --account ann
	objects_make "$m"
}

# One is kept in its record, and the other in files.
objects_make() { # NAME
	local size
	s3_curl "/$1-bucket" -X PUT
	for size in 100 100000; do
		yes "$1-bytes" | head -c $size >"$C/object"
		is "$(s3_curl "/$1-bucket/$1-$size" -T "$C/object" -H "x-amz-meta-k: $1-meta" -H 'x-durability-level: 4')" 200
	done
}

bob_works() {
	bob run -d --init --name web --network net -p 8000:80 bb:1 sh -c 'echo bobs >/index.html; exec httpd -f'
	until_is 10 bobs bob run --rm --network net bb:1 wget -qO- web
	is "$(bob inspect -f '{{.Node.Name}}' web)" n4
	until_is 5 bobs on 2 curl -s -m 2 10.77.0.4:8000
	until_is 5 bobs on 2 curl -s -m 2 10.77.0.1:8000
	bob rm -f web
}

# Sends a datagram as a container of the network would, from that node to each of the others.
inject() { # FROM NETWORK TEXT
	local vni address mac
	vni=$(t state dump --json N/ann/ | jq -r --arg name "$2" '.. | objects | select(.Name? == $name).vni')
	read -r address mac < <(ann inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}} {{.MacAddress}}{{end}}' ear)
	on "$1" python3 -S "$ROOT/test/cluster/lib/vxlan.py" "$vni" "$address" "$mac" "$3" 10.77.0.{1,2,3}
}

only_its_group_sends_into_a_network() {
	ann run -d --init --name ear --network net -e constraint:node==n2 bb:1 sleep 600
	nsenter -t "$(ann inspect -f '{{.State.Pid}}' ear)" -n timeout 20 python3 -uSc '
from socket import *
ear = socket(type=SOCK_DGRAM)
ear.bind(("", 9))
while True: print(ear.recv(99).decode(), end="")' >"$C/heard" &
	local listener=$!
	until_ok 10 eval 'inject 4 net bob && inject 3 net ann && grep -q ann "$C/heard"'
	kill $listener
	is "$(sort -u "$C/heard")" ann
	has "$(on 2 nft list ruleset)" @group_vnis
	ann rm -f ear
}

closed_at() { on "$1" nft list ruleset | grep -oE '198\.51\.100\.[0-9]+|10\.99\.0\.[0-9]+' | sort -u | xargs; } # NODE

a_worker_closes_no_public_address_to_other_groups() {
	t datacenter set block-outgoing servers
	on 3 ip addr add 198.51.100.7/24 dev e0
	on 3 ip addr add 10.99.0.7/32 dev e0
	until_ok 20 eval '[[ $(closed_at 2) = *10.99.0.7*198.51.100.0*198.51.100.7* ]]'
	until_is 10 10.99.0.7 closed_at 4
	on 3 ip addr del 198.51.100.7/24 dev e0
	on 3 ip addr del 10.99.0.7/32 dev e0
	t datacenter set block-outgoing none
}

test_a_worker_has_only_the_records_of_its_group() {
	workers_create
	t storage set grace 1s
	eval "$(t accesskey add --account ann)"
	cp "$A/ca.pem" "$C/ca.pem"
	t node drain n2 && t node drain n3
	objects_make "$MARK-early"
	t node activate n2 && t node activate n3
	has "$(traces_on 4 $MARK-early-bytes)" data/objects
	regroup account operator managers
	regroup node n1 managers
	regroup node n2 anns
	regroup node n3 anns
	regroup account ann anns
	until_is 20 "" traces_on 4 $MARK
	is "$(s3_curl "/$MARK-early-bucket/$MARK-early-100000" -o /dev/null)" 200

	marks_make 1
	only_its_group_sends_into_a_network
	bob_works
	a_worker_closes_no_public_address_to_other_groups
	[ "$(traces_on 2 $MARK)" ]
	is "$(traces_on 4 $MARK)" ""
	AT=4 t status

	t node promote n4
	[ "$(traces_on 4 $MARK)" ]
	t node demote n4
	ann volume create "$MARK-late"
	until_is 20 "" traces_on 4 $MARK
	bob_works
}
