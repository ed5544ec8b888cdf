# shellcheck shell=bash
# nodes 0
# `triton install` on servers that are in use or hardened, and from laptops with other keys.
# shellcheck disable=SC1091,SC2016,SC2154
. test/cluster/lib/install.sh

SERVE='echo $0 >/tmp/index.html; exec httpd -f -p 8000 -h /tmp'

page() { on 9 curl -sSf -m 3 "http://198.51.100.$1/"; } # I:PORT
plan() { triton_install "$@" 2>&1 || :; }               # without a terminal it stops at the question
fingerprint() { ssh-keygen -l -f "$1" | cut -d ' ' -f 2; }

sshd_set() { # I LINE
	server "$1" sh -c 'echo "$0" >/etc/ssh/sshd_config.d/more.conf && systemctl restart ssh' "$2"
	server_await "$1"
}

both_engines_work() {
	local theirs
	until_is 30 theirs page 1:8081
	until_is 30 ours page 1:8082
	server 1 docker exec theirs nc -w 5 $OUTSIDE 53 -e true
	deploy exec ours nc -w 5 $OUTSIDE 53 -e true
	is "$(server 1 iptables -S FORWARD | head -n 1)" '-P FORWARD DROP'
	until_is 10 1 server 1 sh -c 'iptables -S FORWARD | grep -c TRITON'

	theirs=$(server 1 docker inspect -f '{{.NetworkSettings.Networks.own.IPAddress}}' private)
	until_is 10 private on 1 curl -sSf -m 3 "http://$theirs:8000"
	refused 'Connection refused' deploy exec ours nc -w 1 "$theirs" 8000
}

test_beside_docker_and_a_web_server() {
	servers_want_docker
	world_create 1
	server 1 docker network create own
	server 1 docker run -d --init --restart always --name theirs -p 8081:8000 busybox sh -c "$SERVE" theirs
	server 1 docker run -d --init --restart always --name private --network own busybox sh -c "$SERVE" private
	server 1 docker run -d --init --name proxy -p 443:8000 busybox sh -c "$SERVE" proxy

	refused "port 80, but nginx has it" triton_install --domain example.test --yes $N1
	has "$out" "port 443, but Docker's container proxy has it" "Nothing was changed."
	is "$(traces 1)$(server 1 iptables -S | grep TRITON)" ''

	is "$(triton_install --yes --json $N1 | jq -c '.warnings | map(select(test("firewall")))')" '[]'
	deploy run -d --init --restart always --name ours -p 8082:8000 busybox sh -c "$SERVE" ours
	both_engines_work
	has "$(page 1:80)" nginx
	refused 'in use' deploy run --rm -p 8081:8000 busybox true
	server 1 sh -c 'iptables -F && systemctl restart docker'
	both_engines_work

	server 1 systemctl disable --now nginx
	triton_install --domain example.test --yes $N1
	site_deploy
	server_reboot 1
	both_engines_work
	until_is 30 hello site 1
	is "$(server 1 triton status | grep -c firewall)" 0

	server 1 sh -ec 'mkdir /run/systemd/system/triton.service.d && cd /run/systemd/system/triton.service.d
		printf "[Service]\nRestart=no\n" >once.conf && systemctl daemon-reload
		kill -USR1 "$(cat /run/triton/serve.pid)"'
	until_is 60 0 server 1 sh -c '{ iptables -S; ip6tables -S; } | grep -c TRITON'
	is "$(page 1:8081)" theirs
}

test_nodes_with_docker_reach_each_other() {
	servers_want_docker
	world_create 1 2
	server 1 sh -ec 'for it in iptables ip6tables; do update-alternatives --set $it /usr/sbin/$it-legacy; done'
	server_reboot 1
	ufw_enable 2
	RELEASE=$(release_bare) triton_install --yes $N1 $N2
	is "$(nodes)" "n1 10.77.0.1:2377, n2 10.77.0.2:2377"
	deploy run -d --name one -p 8081:8000 -e constraint:node==n1 busybox sh -c "$SERVE" one
	deploy run -d -p 8082:8000 -e constraint:node==n2 busybox sh -c "$SERVE" two
	until_is 20 one page 2:8081
	until_is 20 two page 1:8082
	has "$(server 1 iptables-legacy -S FORWARD)" '-P FORWARD DROP' TRITON
	is "$(server 2 iptables -S | grep -c TRITON)" 0
}

# SSH only from the laptop, two sessions, and a sudo that reads ahead as sudo-rs 0.2.5 does.
test_hardened_servers() {
	local i RELEASE
	world_create 1 4
	RELEASE=$(release_bare)
	sshd_set 1 'MaxSessions 1'
	refused 'set MaxSessions to 2' triton_install --yes $N1
	for i in 1 4; do
		sshd_set $i 'MaxSessions 2'
		server $i sh -c 'ufw allow from 198.51.100.9 to any port 22 && ufw --force enable'
	done
	server 4 install /dev/stdin /usr/local/bin/sudo <<-'END'
		#!/bin/bash
		[ "$1" != -n ] || exec /usr/bin/sudo "$@"
		password=$(dd bs=8192 count=1 status=none | head -n 1)
		exec /usr/bin/sudo "$@" < <(echo "$password" && exec cat 2>/dev/null)
	END
	server 4 iptables -t raw -A PREROUTING -p udp --dport 4789 -j DROP # as a provider's firewall
	refused "UDP port 4789 of 10.77.0.4: no answer" install_typing 'secret y' $N1 $N4
	server 1 test ! -e /var/lib/triton/ca
	server 4 iptables -t raw -R PREROUTING 1 -p icmp -j DROP
	install_typing 'secret y' $N1 $N4
	is "$(nodes)" "n1 10.77.0.1:2377, n4 10.77.0.4:2377"
}

test_what_ssh_says_at_the_login_is_shown() {
	world_create 1
	server 1 sh -c 'echo To authenticate, visit the link >/etc/banner'
	sed -i /LogLevel/d "$LAPTOP/.ssh/config"
	sshd_set 1 'Banner /etc/banner'
	has "$(plan $N1)" 'To authenticate, visit the link' 'Plan:'
	sshd_set 1 'ForceCommand echo Please login as the user debian.; exit 142'
	refused 'must work, but fails: Please login as the user debian.' triton_install $N1
}

test_the_operator_gets_the_key_that_ssh_uses() {
	local key ssh=$LAPTOP/.ssh
	world_create 1
	key=$(fingerprint "$ssh/id_ed25519")
	with_agent() { # KEY: the plan
		laptop ssh-agent sh -c 'ssh-add -q "$0"; setsid -w "$1" install "$2"; ssh-agent -k' \
			"$1" "$TRITON" $N1 2>&1
	}
	cp "$ssh/id_ed25519" "$ssh/work"
	ssh-keygen -q -p -N passphrase -f "$ssh/id_ed25519"
	has "$(with_agent "$ssh/work")" "admin, with the key $key (ssh-agent)"
	rm "$ssh"/id_ed25519*
	has "$(with_agent "$ssh/work")" "admin, with the key $key (ssh-agent)"
	echo 'IdentityFile ~/.ssh/work' >>"$ssh/config"
	has "$(plan $N1)" "admin, with the key $key ($ssh/work)"

	touch "$ssh/token" && echo 'sk-ssh-ed25519@openssh.com AAAA' >"$ssh/token.pub"
	has "$(plan -k "$ssh/token" $N1)" "admin, with the new key $ssh/triton-admin"
	rm "$ssh/work" # now only a password logs in
	has "$(RELEASE=$(release_bare) install_typing 'secret secret y' bob@198.51.100.1)" \
		"admin, with the new key $ssh/triton-admin"
	has "$(laptop "$TRITON" key list admin --as admin --json)" "$(fingerprint "$ssh/triton-admin")"
}

test_dns_records_have_a_public_address() {
	world_create 1
	server 1 sh -c 'echo TRITON_SERVE=--peer=10.77.0.1:2377 >/etc/default/triton'
	is "$(triton_install --domain example.test --yes --json root@10.77.0.1 | jq -r '.dns_records[0]')" \
		'example.test. A 198.51.100.1'
	on 1 ip addr del 198.51.100.1/24 dev e0
	server 1 systemctl restart triton
	has "$(triton_install --domain example.test --yes root@10.77.0.1)" "a public address in place of 10.77.0.1"
}

test_another_build_with_the_same_name_is_an_upgrade() {
	local RELEASE image
	world_create 1
	triton_install --yes $N1
	server 1 perl -e 'do "/etc/needrestart/conf.d/triton.conf" or die;
		grep { "triton.service" =~ $_ && !$nrconf{override_rc}{$_} } keys %{$nrconf{override_rc}} or die'
	image=$(api /images/triton-door/json | jq -er .Id)
	echo | cat "$TRITON" - | install /dev/stdin "$LAPTOP/triton"
	RELEASE=$LAPTOP/other
	release_make "$RELEASE" "$LAPTOP/triton"
	has "$(triton_install --yes $N1)" "to another build of it"
	server 1 sh -c 'cmp - /proc/$(cat /run/triton/serve.pid)/exe' <"$RELEASE/triton"
	is "$(api /images/triton-door/json | jq ".Id == \"$image\"")" false
	has "$(triton_install $N1)" "There is nothing to do."
}

test_the_ca_bundle_is_missed_or_found_where_fedora_has_it() {
	world_create 1
	server 1 mv /etc/ssl/certs/ca-certificates.crt /root/bundle
	has "$(plan $N1)" "remedy: install the package ca-certificates"
	server 1 install -D -m 644 /root/bundle /etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem
	RELEASE=$(release_bare) triton_install --yes $N1
	deploy pull busybox
}
