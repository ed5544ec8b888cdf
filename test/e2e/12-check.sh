# shellcheck shell=bash
# triton check, and a node among the other programs of its machine.

spare=(--data-dir "$TMP/data" --run-dir "$TMP/run" --docker 0.0.0.0:23771 --cloudapi "" --peer 0.0.0.0:23772)
check() { "$TRITON" check "${spare[@]}" "$@"; }
finding() { jq -r --arg name "$1" ".checks[] | select(.name == \$name) | $2"; } # NAME FILTER
status() { "$TRITON" status --run-dir "$RUN"; }
warned() { [[ $(status) == *"firewall drops"* ]]; }
not_warned() { ! warned; }

test_this_machine_passes_and_stays_as_it_was() {
	local before
	before=$(ip -o link | cut -d: -f2; nft list tables)
	exits 0 check --json
	is "$(jq -r '.ok, .checks[].name' <<<"$out" | xargs)" \
		"true kernel cgroups network file-system quotas clones io-controller fuse ports address host-firewall clock kvm ca-bundle"
	is "$(finding address .detail <<<"$out")" "other nodes will use 192.0.2.1:23772"
	is "$(ls -A "$TMP")" ""
	is "$(ip -o link | cut -d: -f2; nft list tables)" "$before"
	exits 0 "$TRITON" check --data-dir "$DATA" --run-dir "$RUN" --docker "$DOCKER_ADDR"
	has "$out" "a node runs here*This machine can be a node."
}

test_it_says_whether_files_can_be_cloned() {
	local made verdicts=()
	mkdir "$TMP/data"
	truncate -s 400M "$TMP/disk"
	for made in "xfs -f" "xfs -f -m reflink=0" "ext4 -F"; do
		# shellcheck disable=SC2086
		mkfs -t $made -q "$TMP/disk" 2>/dev/null || skip "mkfs -t $made fails"
		# shellcheck disable=SC2016
		out=$(unshare -m sh -c 'mount -o loop "$0/disk" "$0/data" && { "$@" || :; }' "$TMP" \
			"$TRITON" check "${spare[@]}" --json) || skip "$made cannot be mounted here"
		verdicts+=("$(finding clones .result <<<"$out")")
	done
	is "${verdicts[*]}" "ok warning warning"
	has "$(finding clones .remedy <<<"$out")" "reflink=1"
}

test_failures_name_their_remedy() {
	exits 1 check --docker "$DOCKER_ADDR"
	has "$out" "failure  ports*Address in use*ss -tulpn*This machine cannot be a node."
	exits 1 check --peer 198.51.100.9:23772
	has "$out" "behind NAT, its private one"
	exits 1 check --join 192.0.2.2:9 --json
	has "$(finding join '.result + .detail' <<<"$out")" "failure*refused"
	exits 1 setpriv --reuid 65534 "/proc/self/fd/3" check 3<"$TRITON"
	has "$out" "sudo triton check"
	exits 2 check --nonsense
}

# Before 5.19, seccomp(2) rejects a flag that containers need. ramfs has no idmapped mounts.
test_serve_founds_nothing_where_no_container_could_start() {
	command -v strace >/dev/null || skip "there is no strace"
	refused "cannot be a node: Linux * rejects the seccomp listener*6.1 or newer" \
		strace -fo /dev/null -e trace=seccomp -e inject=seccomp:error=EINVAL "$TRITON" serve "${spare[@]}"
	[ ! -e "$TMP/data/ca/cert.pem" ] || fail "it has made a data center"
	# shellcheck disable=SC2016
	refused "cannot hold the idmapped overlay*ext4 or XFS" \
		unshare -m sh -c 'mount -t ramfs none "$0" && exec "$@"' "$TMP/data" "$TRITON" serve "${spare[@]}"
}

# limit test_a_host_firewall_is_reported_until_its_remedy_is_applied 60
test_a_host_firewall_is_reported_until_its_remedy_is_applied() {
	trap 'nft delete table inet host; rm -rf "$TMP"' EXIT
	nft 'table inet host { chain guard { type filter hook forward priority 0; policy drop; }; }'
	wait_for 10 warned
	has "$(status)" "no egress and no published ports"
	has "$(docker info 2>&1)" "WARNING: On this node, the host's firewall drops"
	eval "$("$TRITON" status --json --run-dir "$RUN" | jq -r '.nodes[0].warnings[0] | sub(".*remedy: "; "")')"
	is "$(run wget -qO- 192.0.2.2)" "hello from outside"
	wait_for 10 not_warned
}

cured_by() { # FIREWALL REMEDY: commands, and a pattern of what check advises
	# shellcheck disable=SC2016
	unshare -n bash -ec "$1"'
		"$@" >"$TMP/before"
		eval "$(jq -r ".checks[] | select(.name == \"host-firewall\").remedy" "$TMP/before")"
		"$@" >"$TMP/after"
		[ -z "$(ip -o link show type veth; nft list tables | grep triton)" ]' - "$TRITON" check "${spare[@]}" --json
	has "$(finding host-firewall .remedy <"$TMP/before" | xargs -d '\n')" "$2"
	is "$(finding host-firewall .detail <"$TMP/after")" "it lets triton's packets through"
}

test_each_firewall_gets_its_own_commands() {
	export TMP
	cured_by "nft 'table inet f { chain in { type filter hook input priority 0; tcp dport 23772 reject; }; }'" \
		"nft insert rule inet f in tcp dport 23772 accept"
	cured_by "nft 'table inet f { chain in { type filter hook input priority 0; tcp dport 443 drop; }; }'" \
		"nft insert rule inet f in tcp dport 443 accept"
	has "$(finding host-firewall .detail <"$TMP/before")" "closes TCP 443 (door-https) to"
	command -v iptables-legacy >/dev/null || return 0
	cured_by "iptables-nft -N DOCKER-USER; iptables-nft -A FORWARD -j DOCKER-USER; iptables-nft -A FORWARD -j DROP" \
		"iptables -I DOCKER-USER -i tr+"
	[ -e /proc/net/ip_tables_names ] || return 0
	cured_by "iptables-legacy -P FORWARD DROP" "iptables-legacy -I FORWARD -i tr+"
}

# The periodic repair comes every 20 s: too seldom to pass twice.
test_flushed_rules_come_back_at_once() {
	docker run -d --name web -p 18080:80 busybox sh -c 'echo here >/tmp/index.html; exec httpd -f -h /tmp' >/dev/null
	for _ in 1 2; do
		nft flush ruleset
		wait_for 2 outside curl -sf -m 1 192.0.2.1:18080
	done
	has "$(nft list chain ip "triton-$NAME" forward)" "169.254.0.0/16*168.63.129.16*100.100.100.200"
}

test_a_full_bridge_is_named() {
	local netns
	[ "${TEST_LONG:-}" ] || skip "only in make test-long"
	netns=$RUN/netns/$(docker network create full)
	docker run -d --network full busybox sleep 100 >/dev/null
	seq 511 | sed 's/.*/link add a& master br0 type veth peer name b&\nlink set b& master br0/' |
		nsenter --net="$netns" ip -batch -
	refused "a bridge has no more ports on this node" docker run --rm --network full busybox true
}

test_a_report_has_the_nodes_state_and_no_secret() {
	local name part
	name=$("$TRITON" node list --json --run-dir "$RUN" | jq -r '.[0].node.name')
	docker create -e PASSWORD=swordfish busybox >/dev/null
	printf swordfish | docker secret create hidden - >/dev/null
	docker secret rm hidden >/dev/null
	cd "$TMP" || exit
	exits 0 "$TRITON" node report "$name" --as boss --json
	is "$(jq -c .missing <<<"$out")" "[]"
	name=$(jq -r .file <<<"$out")
	is "$(grep '^== ' "$name" | xargs)" "== status == nodes == processes == machine == log"
	for part in MemTotal '"msg":"ready"' '"quorum":true'; do grep -q "$part" "$name" || fail "it lacks $part"; done
	! grep -e swordfish -e "$(printf swordfish | base64)" -e 'PRIVATE KEY' "$name" || fail "it has a secret"
	refused "File exists" "$TRITON" node report "$(cat "$DATA/node")" "$name" --as boss
	refused "there is no node nowhere" "$TRITON" node report nowhere --as boss
	refused "operator" "$TRITON" node report x - --as me
}
