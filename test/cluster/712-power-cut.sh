# shellcheck shell=bash disable=SC2016
# What becomes of volumes when their node loses power, and when it comes back.
# shellcheck disable=SC1091
. test/cluster/lib/manual.sh
# shellcheck disable=SC1091
. test/cluster/lib/power.sh

laptop() { on 1 env HOME="$C/laptop" timeout 300 "$TRITON" "$@" --as ann; }
files() { echo "$C/$1/data/fs/volumes/ann/$2/_data"; } # NODE VOLUME

tenant() {
	mkdir -p "$C/laptop/.ssh"
	accounts_begin
	account ann
	install -m 600 "$A/ann/key.pem" "$C/laptop/.ssh/id_ecdsa"
	cp "$A/ann/line" "$C/laptop/.ssh/id_ecdsa.pub"
	on 1 env HOME="$C/laptop" "$TRITON" setup -q -y -k "$C/laptop/.ssh/id_ecdsa" \
		https://10.77.0.1:8443
}

# It appends a line to /d/starts whenever it starts.
keeper() { # NAME VOLUME FLAG...
	as ann create --name "$1" -e constraint:node==n2 -v "$2:/d" "${@:3}" bb:1 \
		sh -c 'trap exit TERM; echo start >>/d/starts; sleep 1000 & wait'
	as ann cp "$A/ca.pem" "$1:/etc/secret"
	as ann start "$1"
	until_ok 20 test -s "$(files 2 "$2")/starts"
}
starts() { as ann exec "$1" cat /d/starts | xargs; }
set_aside() { # VOLUME REASON
	local id
	id=$(laptop volume list --removed --json | jq -r ".[] | select(.name == \"$1\" and .reason == \"$2\").id")
	xargs <"$C/2/data/fs/removed/$id/_data/starts"
}
triton() { laptop "$@"; }

test_volumes_outlive_a_power_cut_of_their_node() {
	local move volume healthy
	tenant
	as ann volume create -o snapshot=1h --label tier=1 shop_pgdata
	as ann volume create -o snapshot=1h -o failover=snapshot auto
	refused "with a schedule" as ann volume create -o failover=snapshot bad
	keeper db shop_pgdata -v /scratch
	has "$(keeper follower auto 2>&1)" "the writes since then are lost: 1h"
	as ann run -d --name web -e constraint:node==n1 bb:1 sleep 1000
	healthy=$(as ann inspect -f '{{.State.StartedAt}}' web)
	for volume in shop_pgdata auto; do laptop volume snapshot $volume first; done

	echo mistake >>"$(files 2 shop_pgdata)/starts"
	refused "no such snapshot" laptop volume restore shop_pgdata nosuch
	has "$(laptop volume restore shop_pgdata first)" "on node n2 from shop_pgdata@first"
	until_is 10 "start start" starts db
	sweep_now
	for volume in shop_pgdata auto; do echo late >>"$(files 2 $volume)/starts"; done

	as ann run --name filler -e constraint:node==n2 -v moving:/d bb:1 \
		dd if=/dev/urandom of=/d/file bs=1M count=4
	cp "$(files 2 moving)/file" "$C/expected"
	link set 2 3 rate=2000
	laptop volume move moving n3 >"$C/said" 2>&1 &
	move=$!
	until_ok 30 compgen -G "$C/3/data/fs/moves/*/volumes/moving/_data/file"
	has "$(set_aside shop_pgdata replaced)" mistake

	power_off 2
	until_ok 30 grep "waiting: node n2 is lost" "$C/said"
	has "$(as ann system df -v)" moving
	has "$(as ann ps -as)" filler
	# It saves the page's Compose file in the working directory.
	(cd "$C" && follow_part "$ROOT/docs/data/volumes.md" '1,/^## Running PostgreSQL/p')
	has "$(cat "$C/output")" "the anonymous volume at /scratch in container db starts empty"
	until_is 10 "start start" starts db
	as ann exec db cat /etc/secret | cmp - "$A/ca.pem"
	is "$(as ann volume inspect -f '{{.Labels.tier}} {{.Options.snapshot}}' shop_pgdata)" "1 1h"
	is "$(as ann inspect -f '{{.State.StartedAt}}' web)" "$healthy"
	until_is 30 "start start" starts follower

	power_on 2
	wait $move || fail "$(cat "$C/said")"
	cmp "$C/expected" "$(files 3 moving)/file"
	until_is 10 "start start late" set_aside shop_pgdata "node lost"
	until_is 10 "start late" set_aside auto "node lost"
	is "$(starts db) $(starts follower)" "start start start start"
	has "$(laptop volume list)" "failover from auto@first"
}
