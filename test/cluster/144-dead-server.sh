# shellcheck shell=bash
# nodes 0
# A dead server needs nobody: the example shop with ./uploads has failover on, and its server dies
# while a visitor, who asks a resolver for its name, keeps ordering.
# shellcheck disable=SC1091,SC2016,SC2154
. test/cluster/lib/install.sh
. test/cluster/shop/images.sh

owner() { laptop env -C shop "$TRITON" "$@"; }
shown() { owner project show --json | jq -r "$1"; }
visit() { visitor curl -sSf --connect-timeout 2 -m 5 --cacert "$LAPTOP/issuer.crt" "https://shop.example.test$1" "${@:2}"; }
alerts() { jq -r '.body.problems[]?.text' "$C/hooks/requests"; }

# shellcheck disable=SC2034,SC2317
shop_prepare() (
	docker() { deploy "$@"; }
	cd "$LAPTOP" && H=$LAPTOP
	cp -r "$ROOT/docs/examples/shop" . && mkdir -m 777 shop/uploads
	sed -i 's|- uploads:|- ./uploads:|; /^  uploads:$/d' shop/compose.yaml
	echo DB_PASSWORD=secret >shop/.env
	debian_tar && docker import debian.tar debian:trixie-slim
	postgres_import postgres:17
)

# Leaves "TIME ORDER" of each order that the shop has taken in the file `orders`. Its picture is TIME.
customer_run() {
	local time order
	while [ -d "$LAPTOP" ] && [ ! -e "$LAPTOP/closed" ]; do
		time=$(now_ms)
		! order=$(visit /orders -d "$time" 2>/dev/null) || echo "$time $order" >>"$LAPTOP/orders"
		sleep 0.3
	done
}
orders_since() { awk -v since="$1" '$1 > since' "$LAPTOP/orders"; } # TIME
has_ordered_since() { [ -n "$(orders_since "$1")" ]; }

# Prints the times of the orders whose row or picture the project lacks.
orders_lacking() { # PROJECT <ORDERS
	local rows pictures
	rows=$(owner service exec "$1_db" -- psql -U postgres -Atc 'SELECT id FROM orders' </dev/null)
	pictures=$(owner service exec "$1_web" -- sh -c 'cd /uploads; grep -H . *' </dev/null)
	while read -r time order; do
		grep -qx "$order" <<<"$rows" && grep -qx "$order:$time" <<<"$pictures" || echo "$time"
	done
}

test_the_site_goes_on_and_its_lost_writes_come_back() {
	local home customer died first_lost rescue
	skip_unless_shop_packages
	resolver_needs
	world_create 1 2 3
	compose_install "$LAPTOP"
	echo 198.51.100.1 >"$C/outside/site"
	triton_install --domain example.test --dns --yes --json $N1 $N2 $N3 | jq -r '.dns_records[]' | resolver_start
	mkdir "$C/hooks"
	nsenter --net="/run/netns/$NS-9" timeout 900 python3 "$ROOT/test/cluster/lib/receiver.py" "$C/hooks" &
	echo $! >>"$C/outside/pid"
	shop_prepare
	owner alert add http://198.51.100.9:8099/deploy
	owner deploy --yes --host shop.example.test=web
	has "$(site 1) $(visit /)" "version 1 Poster Shop"

	has "$(owner project failover on --dry-run)" "shop_db, triton-binds.shop" "are lost" "disk limit"
	is "$(shown .failover)" false
	has "$(owner project failover on --yes)" "Failover is on for shop; its standby is on n" " second"
	is "$(shown '[.volumes[] | .node + .standby] | unique | length')" 1 "homes and standbys"
	home=$(shown '.volumes[0].node')

	: >"$LAPTOP/orders"
	customer_run &
	customer=$!
	until_ok 30 eval '[ "$(wc -l <"$LAPTOP/orders")" -ge 20 ]'
	link_down "${home#n}" && server_off "${home#n}"
	died=$(now_ms)
	until_ok 90 has_ordered_since "$died"
	echo "the site has taken an order $(($(now_ms) - died)) ms after the death of its server"
	touch "$LAPTOP/closed" && wait $customer
	first_lost=$(orders_lacking shop <"$LAPTOP/orders" | head -n 1)
	is "$(orders_since "$died" | orders_lacking shop)" '' "orders after the failover"
	[ "${first_lost:-$died}" -gt $((died - 30000)) ] || fail "an order of $((died - first_lost)) ms before is lost"
	is "$(shown '[.volumes[].node] | unique | length')" 1 "homes"

	until_ok 60 eval 'alerts | grep -q "went back to.*without the writes of the last"'
	rescue=$(alerts | grep -o 'deploy -p rescue-shop --from shop@[a-z.0-9-]*[0-9]' | sort -u)
	is "$(wc -l <<<"$rescue")" 1 "commands in the alerts: $(alerts)"
	# shellcheck disable=SC2086
	refused "node $home, which is lost" owner $rescue --yes
	has "$(server $((${home#n} % 3 + 1)) triton node remove "$home" --dry-run)" \
		"the writes that project deploy/shop has lost in its failover (${rescue##* })"
	server_boot "${home#n}" && link_up "${home#n}"
	until_is 60 true shown '.lost_writes[0].reachable'
	# shellcheck disable=SC2086
	owner $rescue --yes
	is "$(awk -v died="$died" '$1 < died' "$LAPTOP/orders" | orders_lacking rescue-shop)" '' "orders in the copy"
	is "$(owner project list --json | jq -r '.[] | "\(.name) \(.health) \(.failover)"' | xargs)" \
		"rescue-shop running false shop running true"
	is "$(orders_since "$died" | orders_lacking shop)" '' "orders after the server's return"

	server $((${home#n} % 3 + 1)) triton node demote "$home"
	until_ok 30 eval 'owner project show | grep "Failover on, but a failover needs 3 managers"'
	until_ok 30 eval 'owner status | grep "shop.*its failover is on, but.*failover shop off"'
}
