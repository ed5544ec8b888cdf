# shellcheck shell=bash
# A system container and its node. test/cluster/lib/cloudapi.js has the rest.

cloud() { # A CALL OF A METHOD IN cloudapi.py
	PYTHONPATH=test/e2e/lib python3 -Bc "import cloudapi, sys; cloudapi.CloudApi(*sys.argv[1:]).$1" \
		"$CLOUD_ADDR" "$DOCKER_CERT_PATH" "$TMP/key" "/me/keys/$KEY_NAME"
}
instances_begin() { # [RANGE]
	trap 'docker logs --tail 70 box; docker rm -f box
		"$TRITON" network remove lan --run-dir "$RUN"; rm -rf "$TMP"' EXIT
	KEY_NAME=laptop$BASHPID
	ssh-keygen -q -t ecdsa -m PEM -N '' -C "$KEY_NAME" -f "$TMP/key"
	"$TRITON" key add me "$TMP/key.pub" --run-dir "$RUN"
	"$TRITON" network add lan --subnet 192.0.2.0/24 --range "${1:-192.0.2.100-192.0.2.109}" --run-dir "$RUN"
}
serves() { [ "$(outside curl -s -m 1 192.0.2.110:8000/boots)" = "$1" ]; }

test_a_pool_is_a_public_network() {
	instances_begin
	"$TRITON" network add theirs --local --subnet 203.0.113.0/24 --range 203.0.113.9 --accounts other \
		--run-dir "$RUN"
	as other docker create --name theirs -l triton.network.public=lan busybox
	PYTHONPATH=test/e2e/lib python3 -B test/e2e/lib/public-networks.py \
		"$CLOUD_ADDR" "$DOCKER_CERT_PATH" "$TMP/key" "/me/keys/$KEY_NAME"
	as other docker rm theirs
	"$TRITON" network remove theirs --run-dir "$RUN"
}

# limit test_it_boots_again_with_its_node 150
test_it_boots_again_with_its_node() {
	instances_begin 192.0.2.110 # another account has just had an address of the usual range
	cloud 'provision({"name": "box", "image": "busybox",
		"metadata.user-script": "printf x >>/home/boots; httpd -h /home -p 8000"}, 0.1)'
	wait_for 30 serves x
	is "$("$TRITON" state dump --json l/ --run-dir "$RUN" | jq -c .value.metadata)" '{}' "secrets in the dump"
	serve_stop TERM
	serve_start --stop-containers
	is "$(docker exec box mdata-get sdc:alias)" box "a new api role answers the old socket"
	serve_stop TERM
	serve_start
	wait_for 30 serves xx
	kill -KILL "$(shim_of box)"
	wait_for 30 serves xxx
	cloud 'call("POST", "/machines/box?action=enable_firewall")'
	wait_for 30 serves ""
	is "$(docker exec box wget -qO- 127.0.0.1:8000/boots)" xxx
}

root_keys() { docker exec box sh -c 'grep -v ^# /root/.ssh/authorized_keys' | cut -d' ' -f2 | sort; }
keys_are() { # FILE...: besides those that the account always has
	[ "$(root_keys)" = "$(cat "$TMP/usual" "$@" | cut -d' ' -f2 | sort)" ]
}

test_root_follows_the_keys_of_the_account() {
	local name
	"$TRITON" key list me --json --run-dir "$RUN" | jq -r '.[].key' >"$TMP/before"
	instances_begin
	cat "$TMP/before" "$TMP/key.pub" >"$TMP/usual"
	for name in lost later by-hand; do ssh-keygen -q -t ed25519 -N '' -C $name -f "$TMP/$name"; done
	"$TRITON" key add me "$TMP/lost.pub" --run-dir "$RUN"
	cloud 'provision({"name": "box", "image": "busybox"}, 0.1)'
	docker exec -i box sh -c 'cat >>/root/.ssh/authorized_keys' <"$TMP/by-hand.pub"
	keys_are "$TMP"/{lost,by-hand}.pub
	"$TRITON" key rm me lost --run-dir "$RUN"
	"$TRITON" key add me "$TMP/later.pub" --run-dir "$RUN"
	wait_for 20 keys_are "$TMP"/{later,by-hand}.pub
	docker stop box
	"$TRITON" key rm me later --run-dir "$RUN"
	docker start box
	wait_for 20 keys_are "$TMP/by-hand.pub"

	is "$("$TRITON" ssh-keys --operators --run-dir "$RUN")" \
		"$(cut -d' ' -f1,2 "$E2E/keys/boss.pub") $(ssh-keygen -lf "$E2E/keys/boss.pub" | cut -d' ' -f2)"
}
