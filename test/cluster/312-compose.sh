# shellcheck shell=bash
# A Compose service with two copies, a secret and a config, through deploys, a drain and a failure.

SECRET=hunter2-in-the-state

compose() { # PROGRAM ARGUMENT...: as account ann
	on 1 env -i PATH="$PATH" HOME="$A/ann" DOCKER_CERT_PATH="$A/ann" DOCKER_TLS_VERIFY=1 \
		DOCKER_HOST=tcp://127.0.0.1:2376 \
		KEY=$SECRET "$1" -p shop -f "$C/compose.yaml" "${@:2}" >"$C/compose.log" 2>&1 ||
		fail "$(cat "$C/compose.log")"
}
copies() { # FORMAT: a line for each copy
	as ann ps --filter label=com.docker.compose.service=web --format "$1" | sort
}
nodes_of_copies() { copies '{{.Label "com.triton.node"}}' | uniq | xargs; }
addresses() { copies '{{.Label "com.docker.compose.container-number"}} {{.Ports}}' | xargs; }
node_of() { as ann ps --filter "name=^$1\$" --format '{{.Label "com.triton.node"}}'; }
runs_off() { [[ $(node_of "$2") == n[!$1] ]] && as ann exec "$2" true; } # NODE CONTAINER
operator() { "$TRITON" "$@" --run-dir "$RUN/1"; }

ann_begin() {
	[ ! -e "$A/ann" ] || return 0
	accounts_begin
	account ann
	place_create 6
	operator network add lan --subnet 10.77.0.0/24 --range 10.77.0.100-10.77.0.119
}

write_project() { # RELEASE [MORE]
	cat >"$C/compose.yaml" <<END
version: "3.8"
services:
  web:
    image: bb:1
    restart: always
    stop_grace_period: 0s
    command: sh -c 'cat /run/secrets/key /etc/page >/tmp/index.html; exec httpd -f -h /tmp'
    environment: [RELEASE=$1]
    ports: ["80:80"]
    deploy: {replicas: 2}
${2:-}
END
}

test_copies_keep_their_addresses_and_secrets_and_stay_apart() {
	local current=$ROOT/build/cache/clients/bin/docker-compose client before node address
	local earlier=("$ROOT/build/cache/compose2/bin/docker-compose" /usr/bin/docker-compose)
	[ -x "$current" ] || skip "no current compose (packaging/deps test needs micromamba)"
	ann_begin
	for node in 1 1 2 2; do as ann create -e "constraint:node==n$node" bb:1 true >/dev/null; done

	for client in "${earlier[@]}"; do
		[ -x "$client" ] || continue
		write_project first
		compose "$client" up -d
		before=${before:-$(addresses)}
		write_project second
		compose "$client" up -d
		is "$(addresses)" "$before" "$client"
		[[ $(nodes_of_copies) == n?\ n? ]] || fail "both copies are on one node with $client"
		compose "$client" down
	done
	write_project first
	compose "$current" up -d
	before=${before:-$(addresses)}
	write_project second "    secrets: [key]
    configs: [{source: page, target: /etc/page}]
secrets: {key: {environment: KEY}}
configs: {page: {content: hello}}"
	compose "$current" up -d
	is "$(addresses)" "$before"
	has "$before" "10.77.0.101:80"

	node=$(node_of shop-web-1)
	operator node drain "$node"
	until_ok 20 runs_off "${node#n}" shop-web-1
	operator node activate "$node"
	[[ $(nodes_of_copies) == n?\ n? ]] || fail "both copies are on one node after the drain"
	for address in 10.77.0.100 10.77.0.101; do
		until_is 10 "${SECRET}hello" on 6 curl -sf -m 1 "http://$address/"
	done

	operator state dump --json >"$C/shown"
	has "$(cat "$C/shown")" '"kind":"initial-files"'
	as ann inspect shop-web-1 >>"$C/shown"
	! grep -l $SECRET "$C/shown" "$C"/*/serve.err "$C"/*/data/state/{log,db}/* || fail "the secret is shown"
	compose "$current" down
	until_is 10 "" operator state dump --json f/
}

write_site() { # RELEASE NODE
	cat >"$C/compose.yaml" <<END
version: "3.8"
services:
  web:
    image: bb:1
    stop_grace_period: 0s
    command: sh -c 'echo $1 >/tmp/index.html; exec httpd -f -h /tmp'
    environment: ["constraint:node==$2"]
END
}

test_a_proxy_reaches_each_replacement_at_the_first_address() {
	local client address node release clients=("$ROOT/build/cache/clients/bin/docker-compose")
	[ -x "${clients[0]}" ] || skip "no current compose (packaging/deps test needs micromamba)"
	[ ! -x /usr/bin/docker-compose ] || clients+=(/usr/bin/docker-compose)
	ann_begin
	for client in "${clients[@]}"; do
		release=0
		write_site $release n1
		compose "$client" up -d
		as ann run -d --name proxy --network shop_default -e constraint:node==n1 bb:1 sleep 1000
		address=$(as ann inspect -f '{{.NetworkSettings.Networks.shop_default.IPAddress}}' \
			"$(copies '{{.ID}}')")
		for node in n1 n2 n3 n1; do
			write_site $((++release)) $node
			compose "$client" up -d
			until_is 10 $release as ann exec proxy busybox timeout 2 busybox wget -qO- "http://$address/"
		done
		as ann rm -f proxy
		compose "$client" down
	done
}

test_copied_files_survive_a_dead_node_or_tie_the_container() {
	local name flags=(--restart always --stop-timeout 0 -e 'constraint:node==~n3' -u 7:8)
	local look='cd /tmp; stat -c "%n %a %u:%g" in/* in/*/*; cat in/*/* in/key | busybox md5sum' before
	ann_begin
	mkdir -p "$C/in/sub"
	head -c 3000000 /dev/urandom >"$C/in/sub/blob"
	echo old >"$C/in/key"
	(umask 077 && echo new >"$C/key")
	for name in kept tied; do
		as ann create --name $name "${flags[@]}" bb:1 sleep 1000
		as ann cp "$C/in" $name:/tmp
		tar -cz -C "$C" --owner 7 --group 8 key | as ann cp - $name:/tmp/in
	done
	as ann cp "$C/in/sub/blob" tied:/too-much
	as ann start kept tied
	as ann cp "$C/key" kept:/later
	is "$(as ann ps --filter label=com.triton.initial-files=node-only --format '{{.Names}}')" tied
	before=$(as ann exec kept sh -c "$look")
	has "$before" "in/key 600 7:8"
	has "$before" "$(cat "$C/in/sub/blob" "$C/key" | md5sum)"

	link_down 3
	until_ok 30 runs_off 3 kept
	is "$(as ann exec kept sh -c "$look")" "$before"
	as ann exec kept sh -c "[ ! -e /later ]"
	is "$(node_of tied)" n3

	as ann exec kept sh -c 'echo changed >/tmp/in/key'
	as ann restart kept
	is "$(as ann exec kept cat /tmp/in/key)" changed "a restart unpacks nothing"
	link_up 3
	until_ok 30 as ann exec tied sh -c "[ -s /too-much ]"
	as ann rm -f kept tied
}

test_copied_files_survive_one_drain_after_another() {
	local name round node flags=(--restart always --stop-timeout 0 -e 'constraint:node==~n2')
	[ -n "${TEST_LONG:-}" ] || skip "only with TEST_LONG"
	ann_begin
	head -c 5000000 /dev/urandom >"$C/large"
	echo $SECRET >"$C/small"
	for name in small large; do
		as ann create --name $name "${flags[@]}" --tmpfs /scratch bb:1 sleep 1000
		as ann cp "$C/$name" $name:/file
		as ann start $name
	done
	for round in 1 2 3; do # the second one leads back to n2
		node=$(node_of small)
		operator node drain "$node"
		until_ok 20 runs_off "${node#n}" small
		operator node activate "$node"
		is "$(as ann exec small cat /file)" $SECRET "round $round"
	done
	is "$(node_of large)" n2
	operator node drain n2 --move-data
	operator node activate n2
	until_ok 20 runs_off 2 large
	as ann exec large cat /file | cmp - "$C/large"
	as ann rm -f small large
}
