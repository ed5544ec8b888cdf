# shellcheck shell=bash
# nodes 0
# docs/examples/shop from empty servers through the deploys of a bad week. Meanwhile no request
# fails, and no order is lost.
# shellcheck disable=SC1091,SC2016,SC2154
. test/cluster/lib/install.sh
. test/cluster/shop/images.sh

SHOP=$LAPTOP/shop

shop_deploy() { laptop env -C shop "$TRITON" deploy --yes "$@"; }
version_set() { sed -i "s/^VERSION = .*/VERSION = $1/" "$SHOP/app/web.py"; }

# shellcheck disable=SC2034,SC2317
shop_prepare() (
	docker() { deploy "$@"; }
	cd "$LAPTOP" && H=$LAPTOP
	cp -r "$ROOT/docs/examples/shop" .
	! grep -ri triton shop || fail "the example is to be an ordinary project"
	debian_tar && docker import debian.tar debian:trixie-slim
	postgres_import postgres:17
)

# Leaves "ORDER CHECKSUM" of each order that the shop has taken in the file `orders`.
customers_run() { # SERVER...
	local i answer picture
	while [ -d "$LAPTOP" ] && [ ! -e "$LAPTOP/closed" ]; do
		for i; do
			picture=$EPOCHREALTIME
			answer=$(site "$i" / 2>&1) && answer=$(site "$i" /orders -d "$picture" 2>&1) &&
				echo "$answer $(printf %s "$picture" | sha256sum | cut -c 1-64)" >>"$LAPTOP/orders" ||
				echo "$(date +%T) n$i: $answer" >>"$LAPTOP/failures"
			sleep 0.2
		done
	done
}

a_new_version() {
	version_set 2
	sed -i 's/Poster/Print/' "$SHOP/shop.ini"
	echo 'ALTER TABLE orders ADD size text' >"$SHOP/app/migrations/002-sizes.sql"
	out=$(shop_deploy)
	has "$out" "db       unchanged"
	has "$out" "migrate | applying 002-sizes.sql"
	is "$(site 1)" "Print Shop, version 2"
}

a_failed_migration() {
	version_set 3
	echo 'ALTER TABLE ordrs ADD paper text' >"$SHOP/app/migrations/003-paper.sql"
	refused 'relation "ordrs" does not exist' shop_deploy
	has "$out" "triton project restore shop before-deploy."
	is "$(site 1)" "Print Shop, version 2"
	sed -i s/ordrs/orders/ "$SHOP/app/migrations/003-paper.sql"
}

a_version_that_crashes() {
	local images
	images=$(deploy service ls --format '{{.Image}}')
	version_set three
	refused "web | NameError: name 'three' is not defined" shop_deploy
	is "$(site 1)" "Print Shop, version 2"
	is "$(deploy service ls --format '{{.Image}}')" "$images"
}

an_interrupted_deploy() {
	version_set 3
	sed -i 's/Print/Art/' "$SHOP/shop.ini"
	laptop sh -c 'cd shop; echo $$ >../pid; exec "$0" deploy --yes' "$TRITON" >"$LAPTOP/said" 2>&1 &
	until_ok 90 grep -q '^Operation' "$LAPTOP/said"
	kill -KILL "$(cat "$LAPTOP/pid")"
	laptop "$TRITON" project wait shop
	is "$(site 1)" "Art Shop, version 3"
}

a_rollback() {
	laptop "$TRITON" deploy --yes --rollback -p shop
	is "$(site 1)" "Print Shop, version 2"
}

a_deploy_from_ci() {
	version_set 4
	mkdir -p "$LAPTOP/ci/.docker"
	cp -r "$SHOP" "$LAPTOP/ci" && cp -a "$LAPTOP/.docker/cli-plugins" "$LAPTOP/ci/.docker"
	ssh-keygen -q -t ed25519 -N '' -f "$LAPTOP/ci/key"
	laptop "$TRITON" user add ci --role deploy --key ci/key.pub --host shop.example.test --as deploy
	laptop env -C ci/shop HOME="$LAPTOP/ci" sh -ec '"$0" setup -q -y -k ../key -a deploy https://198.51.100.1
		"$0" deploy --yes' "$TRITON"
	is "$(site 1)" "Art Shop, version 4"
}

story() { # SERVER...
	local i event customers
	skip_unless_shop_packages
	world_create "$@"
	compose_install "$LAPTOP"
	echo 198.51.100.1 >"$C/outside/site"
	triton_install --domain example.test --yes "${@/#/root@198.51.100.}"
	shop_prepare
	refused "--host NAME=web" shop_deploy
	has "$(shop_deploy --host shop.example.test=web)" "shop is at https://shop.example.test"
	for i; do until_is 5 "Poster Shop, version 1" site "$i"; done

	: >"$LAPTOP/failures"
	customers_run "$@" &
	customers=$!
	for event in a_new_version a_failed_migration a_version_that_crashes an_interrupted_deploy \
		a_rollback a_deploy_from_ci; do
		echo "$(date +%T) $event"
		$event
		is "$(cat "$LAPTOP/failures")" '' "$event"
	done
	is "$(shop_deploy --json | jq -r .outcome)" unchanged
	touch "$LAPTOP/closed" && wait $customers

	is "$(cat "$LAPTOP/failures")" ''
	[ "$(wc -l <"$LAPTOP/orders")" -ge 20 ] || fail "hardly any order was placed"
	until_is 20 "$(cat "$LAPTOP/orders")" site 1 /orders
	awk '{ print $2 "  /uploads/" $1 }' "$LAPTOP/orders" |
		laptop "$TRITON" service exec --as deploy -i web -- sha256sum -cs
}

test_the_shop_on_one_server() { story 1; }
test_the_shop_on_three_servers() { story 1 2 3; }
