# shellcheck shell=bash
# nodes 0
# The guide's road in a second world: behind NAT and a CDN, with late DNS and a folder from a Mac.
# shellcheck disable=SC1091,SC2016,SC2120,SC2154
. test/cluster/lib/provider.sh

DOOR_FILE=triton-door-$(uname -m).tar.gz

triton() { laptop "$C/release/triton" "$@"; }
orders() { grep -c 'POST .* /order-plz' "$C/outside/log"; }
visit() { laptop curl -sSfL -m 20 --cacert "$C/cdn.pem" http://shop.example.test/; }
folder_deploy() { laptop env -C shop "$@" "$C/release/triton" deploy --yes --host shop.example.test=web:8080; } # VARIABLE...

# Prints a value for RELEASE: the same program, with a door that was built long ago.
old_release() {
	local old=$LAPTOP/old
	mkdir -p "$old/image" && cp "$TRITON" "$old/triton"
	tar -xzf "$C/release/$DOOR_FILE" -C "$old/image"
	sed -i 's/"created":"[^T]*/"created":"2025-01-01/' "$old/image/config.json"
	tar -C "$old/image" -c manifest.json config.json layer.tar | gzip -1 >"$old/$DOOR_FILE"
	echo "$old"
}

a_folder_of_a_mac_is_deployed_before_its_dns_record() {
	mkdir -p "$LAPTOP/shop/uploads"
	echo hello | install -m 600 /dev/stdin "$LAPTOP/shop/key"
	cat >"$LAPTOP/shop/compose.yaml" <<-'END'
		services:
		  web:
		    image: busybox
		    user: "1000"
		    init: true
		    command: sh -c 'cat /key >/uploads/index.html && exec httpd -f -p 8080 -h /uploads'
		    volumes: ["./uploads:/uploads", "./key:/key:ro"]
	END
	chown -R 501:20 "$LAPTOP/shop"
	install -D /bin/false "$LAPTOP/snap/bin/docker"
	printf '#!/bin/sh\nexec %q "$@"\n' "$(command -v docker)" >"$LAPTOP/snap/bin/docker"
	refused "docker is a snap" folder_deploy PATH="$LAPTOP/snap/bin:$PATH"
	has "$(folder_deploy)" "shop.example.test has no certificate yet"
}

has_failed() { triton door status | grep -i 'connection refused'; }

the_certificate_follows_the_record_through_the_cdn() {
	local before
	until_ok 60 has_failed
	before=$(orders)
	has "$(folder_deploy)" "has no certificate yet"
	[ "$(orders)" -gt "$before" ] || fail "the deploy has not retried its name"
	until_ok 60 has_failed # The next attempt is now at least four minutes away.
	echo $CDN >"$C/outside/site"
	is "$(visit)" hello
	until_is 100 hello site 1
	before=$(certificate)
	triton door renew shop.example.test
	until_ok 20 is_renewed "$before"
}

the_door_is_renewed_between_requests() {
	local visitor
	until_is 20 hello site 3
	(until [ -e "$LAPTOP/enough" ]; do site 1 && site 3 && sleep 0.1 || exit; done) >"$C/visits" &
	visitor=$!
	rm "$C/release"/triton-backup-*
	has "$(triton_install --yes $N1)" "replace the door's image of 2025-01-01" \
		"triton setup -a deploy 'https://198.51.100.1:8443,198.51.100."
	touch "$LAPTOP/enough"
	wait $visitor || fail "a request has failed"
	is "$(sort -u "$C/visits")" hello
	is "$(triton status --as admin --json | jq '.problems[] | select(.type == "door-image")')" ""
	has "$(RELEASE=$LAPTOP/old triton_install --yes $N1)" "There is nothing to do."
}

the_first_server_gets_another_address() {
	public_address delete 1 198.51.100.1
	public_address add 1 198.51.100.11
	out=$(triton_install --yes --json root@198.51.100.11)
	is "$(jq -r '.dns_records[0], .dns_records_to_delete[0]' <<<"$out" | xargs)" \
		"example.test. A 198.51.100.11 example.test. A 198.51.100.1"
	has "$(laptop docker context inspect triton-deploy)" tcp://198.51.100.11:2376
	has "$(deploy service ls)" shop_web
	is "$(server 1 grep -o -e '--hosts[^"]*' /etc/default/triton)" "--hosts 198.51.100.11"
}

a_deploy_warns_of_the_door_that_it_cannot_change() {
	mkdir "$LAPTOP/tiny"
	echo 'services: {web: {image: busybox, command: httpd -f, deploy: {update_config: {monitor: 200ms}}}}' \
		>"$LAPTOP/tiny/compose.yaml"
	server 1 systemctl stop triton
	until_ok 60 eval 'triton door status --as deploy | grep "follow no change: n1"'
	has "$(laptop env -C tiny "$TRITON" deploy --yes --host tiny.example.test=web:80)" "Warning: node n1 is down"
}

a_colleague_joins_after_it_has_died() {
	mkdir "$LAPTOP/joe"
	ssh-keygen -q -t ed25519 -N '' -f "$LAPTOP/joe/key"
	triton user add joe --role read-only --key joe/key.pub | grep '^  ' >"$LAPTOP/joe/commands"
	echo 'docker service ls' >>"$LAPTOP/joe/commands"
	a_deploy_warns_of_the_door_that_it_cannot_change
	link_down 1 && server_off 1
	until_ok 60 triton node list --as admin
	has "$(triton status --as admin 2>&1)" "198.51.100.11 does not answer; using tcp://198.51.100."
	has "$(laptop env -C joe HOME="$LAPTOP/joe" PATH="$LAPTOP/joe/.local/bin:$PATH" sh -e commands)" shop_web
	cmp "$TRITON" "$LAPTOP/joe/.local/bin/triton"
}

road_follow() {
	[ -x /usr/sbin/haproxy ] || skip "no haproxy; run packaging/deps"
	[ ! -e "$C/link.pid" ] || link clear
	rm -rf "$C/release" "$C/outside/site"
	world_create 1 2 3
	touch "$C/outside/sorted"
	compose_install "$LAPTOP"
	cdn_start 198.51.100.2
	has "$(RELEASE=$(old_release) triton_install --yes --domain example.test $N1 $N2 $N3)" \
		"example.test. A 198.51.100.3" "no security update since 2025-01-01"
	a_folder_of_a_mac_is_deployed_before_its_dns_record
	the_certificate_follows_the_record_through_the_cdn
	the_door_is_renewed_between_requests
	the_first_server_gets_another_address
	a_colleague_joins_after_it_has_died
}

test_behind_nat_and_a_cdn() { road_follow; }

test_the_same_until_the_dead_server_is_removed() {
	road_follow
	is "$(triton_install --yes --force --json --remove n1 $N2 $N3 | jq -r '.dns_records_to_delete[0]')" \
		"example.test. A 198.51.100.11"
}
