# shellcheck shell=bash
# nodes 0
# A data center of the last release is upgraded, gets a fourth server, and each server reboots.
# Meanwhile no request or write fails, and no write is lost.
# shellcheck disable=SC1091
. test/cluster/lib/install.sh

PRIVATE=10.77.0 # the network of the nodes

# Appends each query to a file on a volume that follows a reboot, and prints the file for "all".
ledger_deploy() {
	cat >"$LAPTOP/ledger.sh" <<-'END'
		#!/bin/sh
		[ "$QUERY_STRING" = all ] || { echo "$QUERY_STRING" >>/data/ledger && sync /data/ledger; } || exit
		answer=$([ "$QUERY_STRING" = all ] && cat /data/ledger || echo written)
		printf 'Content-Type: text/plain\r\nContent-Length: %d\r\n\r\n%s' ${#answer} "$answer"
	END
	cat >"$LAPTOP/ledger.yaml" <<-'END'
		version: "3.8"
		services:
		  app:
		    image: busybox
		    init: true
		    command: httpd -f -p 8080 -h /www
		    volumes: [data:/data]
		    configs: [{source: script, target: /www/cgi-bin/ledger, mode: 0555}]
		    deploy:
		      labels: {triton.http.host: shop.example.test, triton.http.port: 8080, triton.http.path: /cgi-bin}
		configs:
		  script: {file: ledger.sh}
		volumes:
		  data: {driver_opts: {snapshot: 24h, failover: snapshot}}
	END
	deploy stack deploy -c ledger.yaml ledger
	until_is 60 written ledger_write 1 0
	laptop "$(former_program)" volume snapshot ledger_data first
}

ledger_write() { site "$1" "/cgi-bin/ledger?$2" -d '' --connect-timeout 5; } # I NUMBER

volume_create() { # I NUMBER
	local profile=$LAPTOP/.triton/docker/ann
	on 9 curl -sSf -m 40 --connect-timeout 5 --cacert "$profile/ca.pem" --cert "$profile/cert.pem" \
		--key "$profile/key.pem" -H 'Content-Type: application/json' -d "{\"Name\":\"written-$2\"}" \
		"https://198.51.100.$1:2376/volumes/create"
}

load_goes_on() { [ ! -e "$LAPTOP/load.end" ] && [ -d "$LAPTOP" ]; }
has_gone_down() { [ -e "$LAPTOP/rebooting.$1" ]; } # I

# Clients of a server that is off try the name's next address.
requests_run() {
	local i answer
	while load_goes_on; do
		for i in 1 2 3; do
			answer=$(site $i / --connect-timeout 5 2>&1) || ! has_gone_down $i || continue
			[ "$answer" = hello ] || echo "$(date +%T) request to n$i: $answer" >>"$LAPTOP/failures"
		done
		sleep 0.1
	done
}

# A write goes to the next server only if it could not connect, so none is made twice.
ledger_writes_run() {
	local number=0 i answer status
	while load_goes_on; do
		number=$((number + 1))
		for i in $((number % 3 + 1)) $(((number + 1) % 3 + 1)); do
			answer=$(ledger_write $i $number 2>&1) && status=0 || status=$?
			[[ $status =~ ^(7|28|35)$ ]] && has_gone_down $i || break
		done
		if [ "$answer" = written ]; then
			echo $number >>"$LAPTOP/ledger.acknowledged"
		else
			echo "$(date +%T) write $number to n$i: $answer" >>"$LAPTOP/failures"
		fi
		sleep 0.2
	done
}

# A node's API is away while it restarts, so a client asks the next.
api_writes_run() {
	local number=0
	while load_goes_on; do
		number=$((number + 1))
		if volume_create 1 $number || volume_create 2 $number || volume_create 3 $number; then
			echo written-$number >>"$LAPTOP/volumes.acknowledged"
		else
			echo "$(date +%T) no node has created volume $number" >>"$LAPTOP/failures"
		fi >/dev/null 2>&1
		sleep 1
	done
}

none_is_lost() { # FILE of what was acknowledged, <what is there
	[ "$(wc -l <"$1")" -ge 10 ] || fail "hardly anything is in $1"
	is "$(comm -23 <(sort "$1") <(sort) | xargs)" '' "lost of $1"
}

former_release_start() { # I PROGRAM: as its manual says
	local flags="--peer $PRIVATE.$1:2377"
	[ "$1" = 1 ] || flags+=" $(server 1 triton token | grep -o -- '--join .*')"
	server "$1" sh -c 'cat >/usr/local/bin/triton && chmod +x /usr/local/bin/triton' <"$2"
	git -C "$ROOT" show $FORMER_RELEASE:packaging/triton.service | sed s,@PREFIX@,/usr/local, |
		server "$1" install -D -m 644 /dev/stdin /usr/local/lib/systemd/system/triton.service
	server "$1" sh -c "echo 'TRITON_SERVE=\"$flags\"' >>/etc/default/triton; systemctl enable --now triton"
	until_ok 30 server "$1" triton status
}

former_release_serves() {
	local i
	for i in 1 2 3; do former_release_start $i "$(former_program)"; done
	"$ROOT/packaging/door" "$(former_program)" | door_add
	server 1 sh -ec 'cat >/tmp/ca.crt; triton door enable --acme-ca /tmp/ca.crt
		triton account add ann --key /etc/ssh/authorized_keys
		triton account domain add ann example.test' <"$C/outside/ca.crt"
	laptop "$(former_program)" setup -y https://198.51.100.1
	deploy() { laptop sh -c 'eval "$("$0" env sh)"; exec docker "$@"' "$(former_program)" "$@"; }
	site_deploy
	ledger_deploy
	for i in 2 3; do until_is 20 hello site $i && until_is 20 written ledger_write $i 0; done
	deploy run --rm -v data:/d busybox sh -c 'echo precious >/d/file'
}

it_is_upgraded_grows_and_reboots() {
	local i load=() run
	: >"$LAPTOP/failures"
	for run in requests_run ledger_writes_run api_writes_run; do $run & load+=($!); done

	has "$(triton_install --yes $N1 $N2 $N3)" "upgrade $("$(former_program)" version) to"
	is "$(door_releases)" "$("$TRITON" version)"
	has "$(install_typing 'secret y' $N1 $N2 $N3 $N4)" "join as a worker at $PRIVATE.4" $'\r\e'
	is "$(ls "$LAPTOP/.triton/docker")" ann
	for i in 4 3 2 1; do
		echo "$(date +%T) n$i reboots"
		touch "$LAPTOP/rebooting.$i"
		server_reboot $i
		until_ok 60 server $i triton status
		[ $i = 4 ] || until_is 60 hello site $i
		rm "$LAPTOP/rebooting.$i"
	done
	touch "$LAPTOP/load.end" && wait "${load[@]}"

	site 1 '/cgi-bin/ledger?all' | none_is_lost "$LAPTOP/ledger.acknowledged"
	deploy volume ls -q | none_is_lost "$LAPTOP/volumes.acknowledged"
	is "$(deploy run --rm -v data:/d busybox cat /d/file)" precious
	is "$(cat "$LAPTOP/failures")" ''
}

test_behind_a_proxy_and_ufw() {
	local i former
	world_create 1 2 3 4
	for i in 1 2 3 4; do
		server $i sh -c 'echo HTTPS_PROXY=http://me:secret@proxy.test:3128 >/etc/default/triton'
		ufw_enable $i
	done
	for i in 1 2 3; do
		server $i sh -ec 'ufw route allow in on tr+; ufw route allow out on tr+
			ufw allow 80,443,2376,8443/tcp; for i in 1 2 3; do ufw allow from 10.77.0.$i; done' >/dev/null
	done
	former_release_serves
	touch "$C/outside/closed"
	it_is_upgraded_grows_and_reboots
	former=$(certificate 2>/dev/null)
	server 1 triton door renew shop.example.test
	until_ok 10 is_renewed "$former"
}

test_over_a_wireguard_vpn() {
	local PRIVATE=10.66.0
	servers_want_more
	world_create 1 2 3 4
	vpn_create $PRIVATE 1 2 3 4
	former_release_serves
	it_is_upgraded_grows_and_reboots
	is "$(nodes)" "n1 $PRIVATE.1:2377, n2 $PRIVATE.2:2377, n3 $PRIVATE.3:2377, n4 $PRIVATE.4:2377"
}
