# shellcheck shell=bash
# `triton fwrule` on one node. What rules mean is tested in test/cluster/60-firewall.sh.

GUARD=(-l com.triton.firewall=on)
fwrule() { "$TRITON" fwrule "$@" --as me; }
as_root() { "$TRITON" "$@" --run-dir "$RUN"; }
tables() { nsenter --net="$RUN/netns/$(inspect "$1" '{{.Id}}')" nft list tables; } # NETWORK
has_no_filter() { [ "$(tables "$1" | grep -e firewall -e bridge)" = "table bridge triton" ]; }
reaches() { docker exec "$1" nc -w 1 db 5432 -e true; } # CONTAINER
is_blocked() { [[ $(reaches "$1" 2>&1) = *"timed out"* ]]; }

test_a_rule_admits_one_tag() {
	local id
	docker network create shop
	id=$(fwrule add 'FROM tag web TO tag db ALLOW tcp PORT 5432' 'the shop' 2>"$TMP/hint")
	has "$(cat "$TMP/hint")" "names no guarded container yet"
	docker run -d --name web --network shop -l web busybox sleep 300
	docker run -d --name batch --network shop busybox sleep 300
	has_no_filter shop
	docker run -d --name db --network shop -l db "${GUARD[@]}" busybox httpd -f -p 5432
	wait_for 10 reaches web
	is_blocked batch
	has "$(fwrule list)" "${id:0:8}*yes*FROM tag \"web\" TO tag \"db\" ALLOW tcp PORT 5432*the shop"
	is "$(fwrule containers "$id" --json | jq -r '.[].name')" db
	fwrule disable "${id:0:8}"
	wait_for 10 is_blocked web
	fwrule enable "$id"
	wait_for 10 reaches web
	fwrule unguard db
	wait_for 10 has_no_filter shop
	reaches batch
	fwrule guard db
	wait_for 10 is_blocked batch
	fwrule remove "$id"
	docker rm -f web batch db
	docker network rm shop
	is "$(as_root state dump fg/; as_root state dump fr/)" ""
}

test_bad_input_and_other_accounts_are_refused() {
	local id
	refused 'column 21, at "PERMIT*ALLOW or BLOCK' fwrule add 'FROM any TO tag web PERMIT ah'
	refused "at most 255 bytes" fwrule add 'FROM any TO tag a ALLOW ah' "$(printf %0256d 0)"
	refused "use on or off" docker create -l com.triton.firewall=yes busybox
	refused "cannot guard --network host" as boss docker create "${GUARD[@]}" --network host busybox
	refused "No such container" fwrule guard nothing
	refused "only an operator" fwrule list --account other
	refused "no such account" as_root fwrule list --account nobody
	id=$(as_root fwrule add 'FROM any TO all vms ALLOW esp' --account other)
	is "$(fwrule list --json)" "[]"
	refused "no such firewall rule" fwrule remove "$id"
	"$TRITON" fwrule remove "$id" --as other
}

test_an_account_has_at_most_1000_rules_and_they_go_with_it() {
	as_root account add many
	curl -s -Z --unix-socket "$RUN/docker.sock" --json '{"rule": "FROM any TO tag a ALLOW ah"}' \
		"http://d/triton/v1/firewall/rules?account=many#[1-1000]" &>/dev/null
	refused "has 1000 firewall rules" as_root fwrule add 'FROM any TO tag b ALLOW ah' --account many
	refused "give more of the id" as_root fwrule remove a --account many
	as_root account rm many
	is "$(as_root state dump fr/many/)" ""
}

test_the_parser_agrees_with_npm_fwrule() {
	export NODE_PATH=$ROOT/build/cache/npm-fwrule/node_modules
	[ -d "$NODE_PATH/fwrule" ] || skip "npm's fwrule is not installed (packaging/deps test)"
	as_root account add oracle
	node test/e2e/fwrule-oracle.js "$RUN/docker.sock" oracle
	as_root account rm oracle
}
