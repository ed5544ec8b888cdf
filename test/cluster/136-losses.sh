# shellcheck shell=bash
# nodes 0
# The guide's shop on three servers changes its backup provider, loses two servers, and then the
# third. Each time it comes back by the advised commands, with exactly the orders that were announced.
# shellcheck disable=SC1091,SC2016,SC2034,SC2154
. test/cluster/lib/life.sh
. test/cluster/lib/reader.sh
. test/cluster/shop/images.sh

shop_deploy() { laptop env -C shop "$TRITON" deploy --yes "$@"; }

order_place() { # SERVER PICTURE: prints the line that the shop will list for it
	local order
	order=$(site "$1" /orders -d "$2") || return
	echo "$order $(printf %s "$2" | sha256sum | cut -c 1-64)"
}

# Those are the rows of the database, and the files of the other volume.
shop_has_exactly() { # SERVER FILE
	until_is 60 "$(<"$2")" site "$1" /orders
	is "$(laptop "$TRITON" service exec --as deploy shop_web -- sh -c 'cd /uploads && sha256sum *' |
		awk '{ print $2, $1 }' | sort -n)" "$(<"$2")"
}

backup_is_announced() { # TEXT
	has "$1" "volume deploy/shop_"{db,uploads}" loses the writes since its last backup"
}

backup_began_after() { [[ $(last_backup) = 2* && $(last_backup) > $1 ]]; } # TIME

backups_set_up() {
	local began
	began=$(date -u +%FT%T)
	converge --backup "$BUCKET"
	backup_began_after "$began" || fail "install has ended before its backup"
}

# The third server is drained until the loss, which makes that the worst: it has no copy of anything.
shop_opens() {
	export AWS_ENDPOINT_URL=https://s3.first.example
	LIVING=(1 2 3)
	backups_set_up
	cp "$(jq -r .backup_key <<<"$result")" "$C/backup.key"
	t node drain n3
	t datacenter set default-snapshot 24h
	dns_points_at 1
	cp -r "$ROOT/docs/examples/shop" "$LAPTOP"
	echo DB_PASSWORD=secret >"$LAPTOP/shop/.env"
	shop_deploy --host shop.example.test=web
	order_place 1 first >"$C/orders"
}

provider_changes() {
	export AWS_ENDPOINT_URL=https://s3.second.example AWS_ACCESS_KEY_ID=other AWS_SECRET_ACCESS_KEY=other
	backups_set_up
	is "$(t backup schedule --json | jq .former)" null
	: >"$C/outside/log"
	order_place 1 second >>"$C/orders"
	laptop "$TRITON" project snapshot shop saved --as deploy
	backup_now
	grep -q '^PUT .*second.example' "$C/outside/log" || fail "the new provider has got nothing"
}

two_servers_are_lost() {
	local out
	sed -i 's/VERSION = 1/VERSION = 2/' "$LAPTOP/shop/app/web.py"
	shop_deploy
	order_place 1 "after the backup"
	t volume snapshot shop_db by-hand --account deploy
	server 3 triton node activate n3
	servers_lose 1 2
	dns_points_at 3

	until_is 40 "triton install --remove n1,n2 root@198.51.100.3" advised_removal
	refused "deploy each site that is down again" advice_paste
	backup_is_announced "$out"
	has "$out" "shop_db/by-hand has no copy" "shop_db/by-hand is deleted, since no scheduled backup has it" \
		"The change of servers is complete."
	shop_deploy
	until_is 30 "Poster Shop, version 2" site 3
	shop_has_exactly 3 "$C/orders"
	laptop "$TRITON" project restore shop saved --yes --as deploy
	shop_has_exactly 3 "$C/orders"
}

the_third_is_lost() {
	order_place 3 third >>"$C/orders"
	shop_deploy -p staging --from shop
	backup_now
	order_place 3 "after the backup"
	servers_lose 3
	servers_add 4
	dns_points_at 4

	restore
	backup_is_announced "$result"
	is "$(t status --json | jq -c .services_down)" null
	shop_has_exactly 4 "$C/orders"
	refused "staging" laptop "$TRITON" project show staging --as deploy
}

losses_begin() {
	skip_unless_shop_packages
	shop_images_publish
	world_create 1 2 3
	compose_install "$LAPTOP"
}

test_the_shop_outlives_its_provider_and_all_its_servers() {
	local event
	losses_begin
	for event in shop_opens provider_changes two_servers_are_lost the_third_is_lost; do
		echo "=== after $SECONDS s: $event"
		$event
	done
	! grep first.example "$C/outside/log" || fail "the former provider is still in use"
	until_is 60 '' problems
}

# The laptop has never heard of the survivor, and a volume without a copy stops the second plan.
test_two_servers_are_lost_before_the_new_provider_has_a_backup() {
	losses_begin
	shop_opens
	backup_now
	deploy run --rm -v unsaved:/v busybox touch /v/file
	AWS_ENDPOINT_URL=https://s3.second.example t backup schedule "$BUCKET" --key "$C/backup.key"
	until_ok 30 eval 't status | grep "one is running"'
	server 3 triton node activate n3
	servers_lose 1 2
	dns_points_at 3
	sed -i 's/100\.3:/100.2:/' "$LAPTOP"/.triton/docker/*/setup.json

	until_ok 40 eval 'server 3 triton status 2>&1 | grep "NO QUORUM"'
	refused "deploy/unsaved loses everything" triton_install --yes --remove n1,n2 root@198.51.100.3
	backup_is_announced "$out"
	has "$(t backup schedule)" "Before       $BUCKET at https://s3.first.example"
	has "$(t backup schedule --restore-images 2>&1)" "Images restored"
	converge --force
	shop_has_exactly 3 "$C/orders"
	is "$(t backup schedule --json | jq .former)" null
}
