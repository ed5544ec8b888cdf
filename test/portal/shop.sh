# shellcheck shell=bash disable=SC1091,SC2154
# nodes 0
# For `make screenshots`: photographs the page of docs/examples/shop, with customers, as docs/portal.png.
. test/cluster/500-deploy.sh

shop_commit() { git -C "$SHOP" add -A && git -C "$SHOP" -c user.name=test -c user.email=test@example.test commit -qm change; }

test_picture() {
	skip_unless_shop_packages
	world_create 1 2 3
	compose_install "$LAPTOP"
	echo 198.51.100.1 >"$C/outside/site"
	triton_install --domain example.test --yes root@198.51.100.{1,2,3}
	shop_prepare
	git init -q "$SHOP" && shop_commit
	shop_deploy --host shop.example.test=web
	customers_run 1 2 3 &
	version_set 2 && shop_commit
	shop_deploy
	laptop "$TRITON" project snapshot shop before-sale
	sleep 45
	mkdir -p "$RUN/.tmp"
	laptop env NODE_PATH="$ROOT/build/cache/npm-browser/node_modules" TRITON="$TRITON" TMPDIR="$RUN/.tmp" \
		"$(command -v node)" "$ROOT/test/portal/shop.js" "$ROOT/build/screenshots"
	touch "$LAPTOP/closed"
	cp "$ROOT/build/screenshots/project-light.png" "$ROOT/docs/portal.png"
}
