# shellcheck shell=bash
# nodes 0
# A dead server needs nobody: the example shop with ./uploads has failover on, and its server dies
# while a visitor, who asks a resolver for its name, keeps ordering. Its data is always of one instant.
# shellcheck disable=SC1091,SC2016,SC2154
. test/cluster/lib/install.sh
. test/cluster/shop/images.sh

owner() { laptop env -C shop "$TRITON" "$@"; }
shown() { owner project show --json | jq -r "$1"; }
visit() { visitor curl -sSf --connect-timeout 2 -m 5 --cacert "$LAPTOP/issuer.crt" "https://shop.example.test$1" "${@:2}"; }
alerts() { jq -r '.body.problems[]?.text' "$C/hooks/requests"; }
messages() { jq -r '.body.message | split("\n")[0]' "$C/hooks/requests"; }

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
standby_is_newer_than() { (($(date -d "$(shown '[.volumes[].standby_time] | min')" +%s%3N) > $1)); } # TIME

# Prints the times of the orders whose row or picture the project lacks.
orders_lacking() { # PROJECT <ORDERS
	local rows pictures
	rows=$(owner service exec "$1_db" -- psql -U postgres -Atc 'SELECT id FROM orders' </dev/null)
	pictures=$(owner service exec "$1_web" -- sh -c 'cd /uploads; grep -H . *' </dev/null)
	while read -r time order; do
		grep -qx "$order" <<<"$rows" && grep -qx "$order:$time" <<<"$pictures" || echo "$time"
	done
}

# Orders without a pause, so that two instants would differ. Each leaves its picture, and then its row.
crowd_start() {
	owner service exec shop_web -- sh -c 'setsid timeout 60 python3 -c "
import urllib.request
while True: urllib.request.urlopen(\"http://localhost:8000/orders\", b\"crowd\")" >/dev/null 2>&1 &' </dev/null
}

# Only so many orders, which were under way, may have a picture but no row.
rows_have_their_uploads() { # COUNT
	local rows pictures
	rows=$(owner service exec shop_db -- psql -U postgres -Atc 'SELECT id FROM orders' </dev/null | sort)
	pictures=$(owner service exec shop_web -- sh -c 'cd /uploads; printf "%s\n" *' </dev/null | sort)
	[ "$(wc -l <<<"$rows")" -gt 10 ] || fail "there are hardly any orders: $rows"
	is "$(comm -23 <(echo "$rows") <(echo "$pictures") | xargs)" '' "rows without an upload"
	[ "$(comm -13 <(echo "$rows") <(echo "$pictures") | wc -l)" -le "$1" ] || fail "the uploads are newer than the rows"
}

test_the_site_goes_on_and_its_lost_writes_come_back() {
	local home customer died first_lost rescue copy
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

	has "$(owner project failover on --dry-run)" "shop_db, triton-binds.shop" "are lost" "as much disk as the data"
	is "$(shown .failover)" false
	has "$(owner project failover on --yes)" "Failover is on for shop; its standby is on n" " second"
	is "$(shown '[.volumes[] | .node + .standby] | unique | length')" 1 "homes and standbys"
	home=$(shown '.volumes[0].node')

	: >"$LAPTOP/orders"
	customer_run &
	customer=$!
	crowd_start
	until_ok 30 eval '[ "$(wc -l <"$LAPTOP/orders")" -ge 12 ]'
	until_ok 40 standby_is_newer_than "$(now_ms)"
	until_ok 10 has_ordered_since "$(now_ms)"
	link_down "${home#n}" && server_off "${home#n}"
	died=$(now_ms)
	until_ok 90 has_ordered_since "$died"
	echo "the site has taken an order $(($(now_ms) - died)) ms after the death of its server"
	touch "$LAPTOP/closed" && wait $customer
	first_lost=$(orders_lacking shop <"$LAPTOP/orders" | head -n 1)
	is "$(orders_since "$died" | orders_lacking shop)" '' "orders after the failover"
	[ "${first_lost:-$died}" -gt $((died - 30000)) ] || fail "an order of $((died - first_lost)) ms before is lost"
	is "$(shown '[.volumes[].node] | unique | length')" 1 "homes"

	rows_have_their_uploads 3

	until_ok 60 eval 'messages | grep -q "^shop is up again after .* s, without the writes since 20"'
	is "$(messages | sed 's/ after .*//')" "shop is down: its server $home does not answer (account deploy)
shop is up again"
	is "$(owner status --json | jq -r '.losses[] | "\(.kind) \(.name)"')" "project shop"
	rescue=$(alerts | grep -o 'deploy -p rescue-shop-[0-9]* --from shop@[a-z.0-9-]*[0-9]')
	copy=$(cut -d ' ' -f 3 <<<"$rescue")
	is "$(wc -l <<<"$rescue")" 1 "commands in the alerts: $(alerts)"
	# shellcheck disable=SC2086
	refused "node $home, which is lost" owner $rescue --yes
	has "$(server $((${home#n} % 3 + 1)) triton node remove "$home" --dry-run)" \
		"the writes that project deploy/shop has lost in its failover (${rescue##* })"
	server_boot "${home#n}" && link_up "${home#n}"
	until_is 60 true shown '.lost_writes[0].reachable'
	# shellcheck disable=SC2086
	owner $rescue --yes
	is "$(awk -v died="$died" '$1 < died' "$LAPTOP/orders" | orders_lacking "$copy")" '' "orders in the copy"
	is "$(owner project list --json | jq -r '.[] | "\(.name) \(.health) \(.failover)"' | xargs)" \
		"$copy running false shop running true"
	is "$(orders_since "$died" | orders_lacking shop)" '' "orders after the server's return"

	server $((${home#n} % 3 + 1)) triton node demote "$home"
	until_ok 30 eval 'owner project show | grep "Failover on, but a failover needs 3 managers"'
	until_ok 30 eval 'owner status | grep "shop.*its failover is on, but.*failover shop off"'
}
