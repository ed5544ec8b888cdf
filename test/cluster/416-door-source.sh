# shellcheck shell=bash
# The address at which applications see the door.
# shellcheck disable=SC1091
. test/cluster/lib/door.sh

peer_in() { grep -oP "^REMOTE_ADDR='(\[::ffff:)?\K\d+[.]\d+"; } # its first two bytes
peer_of() { get "$1" "$2.example.test" /cgi-bin/env | peer_in; }  # NODE SITE
all_doors_come_from() { for node in 1 2 3; do until_is 20 "$1" peer_of $node "$2"; done; } # PREFIX SITE

test_applications_see_the_door_in_their_own_network() {
	local ROOTS=$C/source.crt tls=(-l triton.http.certificate=source)
	door_prepare
	trap 'operator door disable >/dev/null' EXIT
	operator door enable --acme none
	self_signed "$C/source" '*.example.test'
	cat "$C"/source.{crt,key} | as ann secret create source -
	app ann plain 1 "${tls[@]}" -l triton.http.host=plain.example.test -p 8099:8080
	all_doors_come_from 172.18 plain
	as ann exec plain busybox dd if=/dev/zero of=/tmp/large bs=1M count=4
	for node in 1 2; do is "$(get $node plain.example.test /large | wc -c)" $((4 << 20)); done
	is "$(as bob run --rm bb:1 wget -qO- http://10.77.0.1:8099/cgi-bin/env | peer_in)" 198.19 "another account"

	as ann service create -d --no-resolve-image --init --name tasks --network net "${tls[@]}" \
		-l triton.http.host=tasks.example.test -l triton.http.port=8080 bb:1 sh -c "$APP" tasks
	all_doors_come_from 172.18 tasks

	app ann guarded 2 "${tls[@]}" -l triton.http.host=guarded.example.test -l com.triton.firewall=on
	rule=$(operator fwrule add --account ann 'FROM subnet 198.19.0.0/16 TO all vms ALLOW tcp PORT 8080')
	all_doors_come_from 172.18 guarded
	operator fwrule remove --account ann "$rule"
	is_closed() { ! get "$1" guarded.example.test / -f -m 1; }
	for node in 1 2; do until_ok 10 is_closed $node; done

	refused "private or uplink" operator datacenter set door-source public
	has "$(operator datacenter set door-source uplink)" "door-source   uplink"
	all_doors_come_from 198.19 plain
	operator datacenter set door-source private
	all_doors_come_from 172.18 plain
	as ann service rm tasks
	as ann rm -f plain guarded
}
