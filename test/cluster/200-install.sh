# shellcheck shell=bash
# nodes 0
# `triton install` on empty servers, and what only shows under systemd. No command here has a flag
# or a variable that a user would not give.
# shellcheck disable=SC1091
. test/cluster/lib/install.sh

test_three_commands_give_a_site_and_a_repeat_changes_nothing() {
	local out pid
	world_create 1 2 3
	ufw_enable 3
	out=$(install_typing y --domain example.test $N1 $N2 $N3)
	[ "$(grep -vc ^warning: <<<"$out")" -le 32 ] || fail "it prints more than one screen: $out"
	has "$out" "$N3: open ufw"
	has "$out" "*.example.test. A 198.51.100.3"
	has "$out" "docker context use triton-deploy"
	[[ $out != *"and the same for node"* ]] || fail "$out"
	has "$out" "alerts: repeat this command with --alert"
	is "$(logins 1) $(logins 2)" "1 1"
	is "$(nodes)" "n1 10.77.0.1:2377, n2 10.77.0.2:2377, n3 10.77.0.3:2377"
	is "$(laptop "$TRITON" status --as admin --json | jq .state.voters)" 3
	refused "not an operator" laptop "$TRITON" node list --as deploy
	has "$(server 1 triton account show deploy)" "overcommit, unfiltered"
	is "$(server 2 stat -c %a /etc/default/triton)" 600
	is "$(server 2 cat /etc/default/triton)" 'TRITON_SERVE="--peer 10.77.0.2:2377"'
	site_deploy
	until_is 20 hello site 3
	grep -q '^POST acme-v02.api.letsencrypt.org ' "$C/outside/log"

	laptop docker context use triton-deploy
	has "$(laptop "$TRITON" door status)" shop.example.test
	laptop "$TRITON" alert add https://hooks.slack.com/services/T/B/X --as admin

	pid=$(server 1 cat /run/triton/serve.pid)
	out=$(triton_install --domain example.test --json $N3 $N1 $N2)
	is "$(jq -c '.done + (.missing | map(select(test("alert"))))' <<<"$out")" '[]'
	is "$(server 1 cat /run/triton/serve.pid)" "$pid"
	server 1 test ! -e /usr/local/lib/triton-install

	has "$(triton_install --domain example.test $N1)" "and the same for node n3" \
		"triton setup -a deploy 'https://198.51.100.1:8443," ":8443#sha256:"
	has "$(server 1 triton key list deploy)" "@$(hostname | cut -c 1-24)-"

	server_off 1
	has "$(laptop "$TRITON" account list --as admin 2>&1)" "using tcp://198.51.100."
}

test_a_repeat_opens_the_firewalls_between_nodes_and_no_others() {
	world_create 1 2 3
	triton_install --yes $N1 $N2
	ufw_enable 2
	refused "name node n2 too" triton_install --yes $N1 $N3
	is "$(triton_install --yes --json $N1 $N2 | jq -r '.done[]')" "$N2: open ufw to the other nodes"
	triton_install --yes $N1 $N2 $N3
	is "$(server 2 ufw status | awk '/^4789/ { print $3 }' | xargs)" "10.77.0.1 10.77.0.3"
	is "$(server 2 ufw status | grep -c '2376\|tr+')" 0

	server_off 3 && rm -r "$C/server3" && servers_create 3 # its provider installs it anew
	refused "replace the node with --remove n3" triton_install --yes $N1 $N2 $N3
	until_ok 60 server 1 triton node remove n3
	has "$(triton_install --yes $N1 $N2 $N3)" "join as a manager"
	is "$(nodes)" "n1 10.77.0.1:2377, n2 10.77.0.2:2377, n3 10.77.0.3:2377"

	server_off 1 # the one that the profiles lead to
	has "$(until_ok 20 triton_install --yes $N3 $N2 && triton_install $N3 $N2)" "triton setup -a deploy 'https://198.51.100.3:"
	deploy ps
}

test_a_restored_data_center_gets_its_managers_at_the_old_addresses() {
	local i
	world_create 1 2 3
	triton_install --yes $N1 $N2 $N3
	server 1 triton backup /root/state
	server 1 cat /root/state >"$C/state"
	for i in 1 2 3; do server_off $i && rm -r "$C/server$i"; done
	servers_create 1 2 3
	server 1 install /dev/stdin /usr/local/bin/triton <"$TRITON"
	server 1 sh -c 'cat >/root/state && triton restore /root/state' <"$C/state"
	has "$(triton_install --yes $N1 $N2 $N3)" "has 3 nodes"
	is "$(laptop "$TRITON" status --as admin --json | jq .state.voters)" 3
	has "$(laptop "$TRITON" status --as admin)" "Node n2-old: it is known only from the backup"
}

test_firewalld_is_opened_and_stays_so_after_a_reload() {
	local i
	servers_want_more
	world_create 1 2
	for i in 1 2; do server $i sh -c 'systemctl unmask firewalld && systemctl enable --now firewalld'; done
	server 2 sh -c 'firewall-cmd --permanent --zone=internal --add-interface=e0 && firewall-cmd --reload'
	has "$(triton_install --domain example.test --dns --yes $N1 $N2)" "$N2: open firewalld"
	site_deploy
	for i in 1 2; do server $i firewall-cmd --reload; done
	until_is 20 hello site 2
	has "$(on 9 dig -r +short @198.51.100.2 door.dc1.example.test)" 198.51.100.1
	is "$(triton_install --domain example.test --json $N1 $N2 | jq -c .done)" '[]'
	deploy network create both
	deploy run -d --name far --network both -e constraint:node==n2 busybox sleep 1000
	deploy run --rm --network both -e constraint:node==n1 busybox ping -c 1 -w 20 far
	on 9 timeout 5 bash -c '</dev/tcp/198.51.100.1/2377' && fail "the port for nodes is open to all"
	is "$(server 1 triton check --json | jq -r '.checks[] | select(.name == "host-firewall").detail | sub(" to .*"; "")')" \
		"the host's firewall closes TCP 2377 (peer)"
}

test_a_vpn_outlasts_the_handover_at_a_reboot() {
	servers_want_more
	world_create 1
	vpn_create 10.66.0 1
	triton_install --yes $N1
	server_reboot 1
	is "$(server 1 journalctl -q -o cat _PID=1 | grep -oE '^(Stopped triton|Stopping wg-quick@)' | xargs)" \
		"Stopped triton Stopping wg-quick@"
}

test_a_release_needs_current_time_zones_and_names_them() {
	is "$("$TRITON" version --json | jq -r .tzdata)" "$(sed -n '1s/.* //p' /usr/share/zoneinfo/tzdata.zi)"
	mkdir "$C/apt"
	printf '#!/bin/sh\necho "$ANSWER"\n' | install /dev/stdin "$C/apt/apt-get"
	ANSWER='tzdata is already the newest version (2026f-0+deb12u1).' PATH=$C/apt:$PATH "$ROOT/packaging/zones" --current
	ANSWER='Inst tzdata [2025b-0+deb12u1] (2026f-0+deb12u1 Debian:12 [all])' PATH=$C/apt:$PATH \
		refused "run apt-get install tzdata" "$ROOT/packaging/zones" --current
}

test_a_failed_check_changes_nothing() {
	local out
	world_create 1 2
	refused "\`ssh nobody@198.51.100.2\` must work" triton_install --yes $N1 nobody@198.51.100.2
	refused "a user who may use sudo" triton_install --yes $N1 bob@198.51.100.2
	refused "the same machine as $N1" triton_install --yes $N1 root@10.77.0.1
	refused "needs --yes" triton_install $N1
	mkdir -p "$C/other" && cp "$ROOT/build/next/triton" "$C/other/triton-linux-$(uname -m)"
	refused "holds another release" triton_install --yes --from "$C/other" $N1

	refused "you have declined" install_typing 'secret n' $N1 bob@198.51.100.2

	server 2 sh -c 'mount -t ramfs none /var/lib/triton'
	refused "failure: $N2: " triton_install --yes $N1 $N2
	has "$out" "remedy: "
	has "$out" "Nothing was changed."
	server 2 umount /var/lib/triton

	server 2 iptables -A INPUT -p udp --dport 4789 -j DROP
	refused "from $N1: UDP port 4789 of 10.77.0.2: no answer" triton_install --yes $N1 $N2
	is "$(traces 1)$(traces 2)" ''
	[ ! -e "$LAPTOP/.triton" ]
}

test_another_data_center_is_left_alone() {
	world_create 1 2
	triton_install --yes $N1
	refused "name one of its managers too" triton_install --yes $N2
	triton_install --yes --operator root2 --account ann $N2
	refused "$N2: it is a node of another data center than $N1" triton_install --yes $N1 $N2
	is "$(nodes)" "n1 198.51.100.1:2377"
}

test_an_upgrade_stops_at_a_node_that_fails_and_goes_on_when_repeated() {
	local old new RELEASE=$C/bare next=$C/next out
	world_create 1 2
	mkdir -p "$RELEASE" "$next" # without images, which are slow to send and to load
	cp "$TRITON" "$RELEASE" && cp "$ROOT/build/next/triton" "$next"
	old=$("$TRITON" version) new=$("$next/triton" version)
	triton_install --yes $N1
	has "$(triton_install --yes $N1 $N2)" "$N2: install $old, and join as a manager"
	deploy run -d --name web -e constraint:node==n2 busybox sleep 1000

	server 2 sh -c 'mkdir /etc/systemd/system/triton.service.d && cat >$0' \
		/etc/systemd/system/triton.service.d/fault.conf <<-'END'
			[Service]
			ExecStartPre=/bin/sh -c '! triton version | grep next'
		END
	RELEASE=$next refused "$N2: it has $old, which may be newer" triton_install --yes $N1 $N2
	has "$out" "$N2: the new program did not become healthy, so the old one runs again"
	is "$(running 1), $(running 2)" "$old, $old"

	server 2 rm /etc/systemd/system/triton.service.d/fault.conf
	server 2 systemctl stop triton
	RELEASE=$next triton_install --yes $N1 $N2
	is "$(running 1), $(running 2)" "$new, $new"
	is "$(deploy inspect -f '{{.State.Status}} {{.RestartCount}}' web)" "running 0"
}

package_make() { # RELEASE: adds the package to that directory
	DEB_IMAGES=$(echo "$1"/triton-*.tar.gz) DPKG_DEB_COMPRESSOR_TYPE=none "$ROOT/packaging/deb" \
		"$("$1/triton" version --json | jq -r .version)" "$1" "$1/triton"
}
package_install() { server "$1" sh -c 'cat >/tmp/triton.deb && dpkg -i /tmp/triton.deb' <"$2"; } # I FILE

# A node asks the CA about its certificates (ARI) when it starts, and then every six hours.
renewal_urge() { # CERTIFICATE
	jq -n --arg pem "$1" '{certificate: $pem, ariResponse: ({suggestedWindow:
		{start: "2020-01-01T00:00:00Z", end: "2020-01-02T00:00:00Z"}} | tojson)}' |
		on 8 curl -sSkf -d @- https://127.0.0.1:15000/set-renewal-info/
	server 1 systemctl restart triton
}

# All other tests give flags in place of these; docs/internals/contributing.md has the list.
the_defaults_of_serve_hold() {
	local port
	server 1 test -d /var/lib/triton/state -a -S /run/triton/docker.sock
	for port in 2376 2377 8443 8444 9163; do
		server 1 ss -Hltn "sport = $port" | grep -F -e "0.0.0.0:$port" -e "*:$port"
	done
	is "$(server 1 triton node list --json | jq -r '.[].node.name')" n1
	has "$(server 1 find /sys/fs/cgroup -maxdepth 2 -name '*triton*')" main
	server 1 pgrep -u 64000 triton
}

# A company's network: the only way out is a proxy, and its CA is in the servers' trust store.
test_the_package_behind_a_proxy_and_ufw() {
	local out first package
	world_create 1
	touch "$C/outside/closed"
	package=$(package_make "$C/release")
	server 1 install -D /dev/null /usr/local/lib/systemd/system/triton.service
	refused "installed below /usr/local" package_install 1 "$package"
	server 1 rm /usr/local/lib/systemd/system/triton.service
	package_install 1 "$package"
	is "$(server 1 stat -c %a /etc/default/triton)" 600
	server 1 sh -c 'echo HTTPS_PROXY=http://me:secret@proxy.test:3128 >>/etc/default/triton'
	server 1 sh -c 'systemctl enable --now triton && triton account list && triton door enable'

	ufw_enable 1
	out=$(server 1 triton check)
	for port in 80 443 2376 2377 8443 8444 9163; do has "$out" "ufw allow $port/tcp"; done
	has "$out" "UDP 2377, 2378 and 4789"
	until_ok 30 sh -c "[ \"\$(nsenter -t $(server_pid 1) -a journalctl -q -u triton -p warning -g '\"level\":40')\" ]"
	is "$(server 1 journalctl -q -u triton -p warning -g '"level":30')" ''

	server 1 triton door disable
	has "$(triton_install --domain example.test --yes $N1)" "open ufw"
	server 1 test ! -e /usr/local/bin/triton
	is "$(triton_install --domain example.test --json $N1 | jq -c .done)" '[]'
	echo 2 >"$C/outside/tokenless"
	site_deploy 30
	is "$(cat "$C/outside/tokenless")" 0
	grep -q '^proxy acme-v02.api.letsencrypt.org:443 200' "$C/outside/log"
	the_defaults_of_serve_hold
	first=$(certificate 2>/dev/null)
	[ ! -d "$CURRENT_PEBBLE" ] || renewal_urge "$first"
	server 1 sh -c 'echo secret >/root/key; AWS_ACCESS_KEY_ID=id AWS_SECRET_ACCESS_KEY=key \
		AWS_DEFAULT_REGION=us-east-1 triton backup schedule s3://bucket/triton --key /root/key'
	until_ok 60 sh -c "nsenter -t $(server_pid 1) -a triton backup schedule --json | jq -e .last_good"
	server 1 sh -c 'triton alert add https://hooks.slack.com/services/T/B/X --name chat && triton alert test chat'
	[ ! -d "$CURRENT_PEBBLE" ] || until_ok 30 is_renewed "$first"
	echo 1.3 >"$C/outside/tls"
	refused "allow TLS 1.2 there" server 1 triton alert test chat

	server 1 systemctl stop triton
	server 1 dpkg --purge triton
	until_is 10 '' server 1 sh -c 'pgrep -l "triton|httpd|haproxy"; ip -o link | sed -n "/: tr/p"'
}

backup_job() { api /services/triton-backup | jq -c "$1"; } # FILTER

test_the_images_follow_an_upgrade_of_the_package_unless_they_are_ones_own() {
	local new job version
	world_create 1
	release_make "$C/next-release" "$ROOT/build/next/triton"
	new=$("$C/next-release/triton" version)
	package_install 1 "$(package_make "$C/release")"
	triton_install --domain example.test --yes $N1
	server 1 sh -c 'echo secret >/root/key; triton backup schedule /var/backups/dc --key /root/key --keep 3'
	job=$(backup_job .Spec) version=$(backup_job .Version.Index)
	server 1 triton system update
	is "$(backup_job .Version.Index)" "$version"

	package_make "$C/next-release" >/dev/null
	package_install 1 "$C"/next-release/*.deb
	until_is 60 "$new" door_releases
	until_is 20 "$new" release_of triton-backup
	until_is 20 $((version + 1)) backup_job .Version.Index
	is "$(backup_job .Spec)" "$job"

	IMAGE_RELEASE=local "$ROOT/packaging/backup" | server 1 sh -c 'cat >/tmp/own.tar && triton system add /tmp/own.tar'
	has "$(triton_install --yes $N1)" "with the package"
	is "$(server 1 dpkg-query -W -f '${Version}' triton)" "$("$TRITON" version --json | jq -r .version)"
	is "$(door_releases)" "$("$TRITON" version)"
	is "$(release_of triton-backup)" local
}

# An order has failed. A new door must get the retry, pass over a challenge without a token, and wait
# for a CA that takes longer than the pause between two orders.
test_a_new_door_orders_at_once_and_waits_for_a_slow_ca() {
	world_create 1
	triton_install --domain example.test --yes $N1
	on 1 nft 'add table ip test; add chain ip test in { type filter hook prerouting priority -400; }
		add rule ip test in tcp dport { 80, 443 } reject with tcp reset'
	(PATIENCE=1 site_deploy 1) || :
	until_ok 30 eval 'server 1 triton door status | grep "the next order is at"'
	on 1 nft delete table ip test
	IMAGE_RELEASE=local "$ROOT/packaging/door" "$TRITON" >"$LAPTOP/door.tar"
	echo 1 >"$C/outside/tokenless"
	: >"$C/outside/log"
	echo 130 >"$C/outside/slow"
	door_add <"$LAPTOP/door.tar"
	until_ok 10 grep -q '^POST acme.* /finalize-order' "$C/outside/log"
	until_is 200 hello site 1
	is "$(grep -c '^POST acme.* /finalize-order' "$C/outside/log")" 1
}

test_it_goes_on_after_an_interruption_at_each_step() {
	local runs=0 pid
	world_create 1 2
	ufw_enable 2
	until grep -qs '^Data center' "$LAPTOP/out"; do
		[ $((runs += 1)) -lt 20 ] || fail "it does not get anywhere: $(cat "$LAPTOP/out")"
		: >"$LAPTOP/out"
		laptop sh -c 'echo $$ >pid; exec setsid "$@" >out 2>&1' - "$C/release/triton" install \
			--domain example.test --yes $N1 $N2 &
		until_ok 60 grep -qE '^(\[2/|Data center|triton install:)' "$LAPTOP/out"
		! grep '^triton install:' "$LAPTOP/out" || fail "$(cat "$LAPTOP/out")"
		pid=$(cat "$LAPTOP/pid")
		grep -q '^Data center' "$LAPTOP/out" || kill -TERM -- "-$pid" || :
		wait $! || :
	done
	[ $runs -gt 4 ]
	is "$(nodes)" "n1 10.77.0.1:2377, n2 10.77.0.2:2377"
	site_deploy
}
