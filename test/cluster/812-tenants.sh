# shellcheck shell=bash disable=SC2016
# The switch for tenants on three nodes. Place 6 is a machine of their LAN, and their router to an
# address outside and to private networks. It answers at the ports 25 and 80, over IPv6 too, and collects logs at 514.

OUTSIDE=203.0.113.10
PRIVATE='192.168.5.6 172.20.0.6 100.64.0.6 fd12:3456::6'
operator() { "$TRITON" "$@" --run-dir "$RUN/1"; }

neighbour_start() {
	local i port address
	place_create 6
	on 6 ip addr add $OUTSIDE/32 dev e0
	on 6 ip addr add 2001:db8:77::6/64 dev e0 nodad
	for i in 1 2 3; do
		on $i ip route add $OUTSIDE via 10.77.0.6
		on $i ip addr add "2001:db8:77::$i/64" dev e0 nodad
	done
	for address in $PRIVATE; do
		if [[ $address == *:* ]]; then
			on 6 ip addr add "$address" dev e0 nodad
			for i in 1 2 3; do on $i ip route add "$address" via 2001:db8:77::6; done
		else
			on 6 ip addr add "$address" dev e0
			for i in 1 2 3; do on $i ip route add "$address" via 10.77.0.6; done
		fi
	done
	mkdir "$C/site" && echo outside >"$C/site/index.html"
	for port in 25 80; do
		nsenter --net="/run/netns/$NS-6" timeout 600 busybox httpd -f -p $port -h "$C/site" &>/dev/null &
		echo $! >>"$C/neighbours"
	done
	nsenter --net="/run/netns/$NS-6" timeout 600 python3 -uc 'import socket
s = socket.socket(type=socket.SOCK_DGRAM)
s.bind(("", 514))
while True: print(s.recv(2000))' >"$C/collected" 2>/dev/null &
	echo $! >>"$C/neighbours"
	trap 'xargs kill <"$C/neighbours"; place_remove 6' EXIT
	until_ok 10 on 1 curl -sf $OUTSIDE:25
}

# Prints a word for each address.
reach_these() { # LOGIN CONTAINER ADDRESS...
	as "$1" exec "$2" sh -c 'for to; do
		said=$(busybox timeout 5 wget -qO- "http://$to/" 2>&1) && echo open && continue
		case $said in *refused*) echo refused ;; *) echo "$said" ;; esac
	done' sh "${@:3}" 2>&1 | paste -s -d ' '
}

# The LAN, the LAN over IPv6, port 25 outside, and port 80 outside.
reach() { reach_these "$1" "$2" 10.77.0.6 '[2001:db8:77::6]' $OUTSIDE:25 $OUTSIDE; }
reach_private() { reach_these ann web 192.168.5.6 172.20.0.6 100.64.0.6 '[fd12:3456::6]'; }

private_ranges_are_closed_until_one_is_opened() {
	local node
	is "$(reach_private)" 'refused refused refused refused'
	refused "not allowed" as ann import http://192.168.5.6/
	for node in 1 2; do
		is "$(on 6 curl -s -m 5 --interface 192.168.5.6 10.77.0.$node:8080)" ann "a private client"
		is "$(as ann exec web wget -qO- 10.77.0.$node:8080)" ann
	done
	as ann run -d --name files -m 128m -e constraint:node==n3 -p 8081:80 -v /www bb:1 \
		sh -c 'tar -cf /www/root.tar /etc/hosts; exec httpd -f -h /www'
	until_ok 10 as ann import http://localhost:8081/root.tar
	as ann rm -fv files
	operator datacenter set block-outgoing private,servers,tcp/25,except:192.168.5.0/24
	until_is 10 'open refused refused refused' reach_private
	is "$(reach_these ann web 192.168.5.6:25)" refused
	until_ok 10 eval '[[ $(as ann import http://192.168.5.6/none 2>&1) == *"status 404"* ]]'
	refused "not allowed" as ann import http://172.20.0.6/
}

# Whether ann's container `talker` is heard within half a second.
log_arrives() {
	local before
	before=$(wc -c <"$C/collected")
	sleep 0.5
	[ "$(wc -c <"$C/collected")" = "$before" ] && echo no || echo yes
}

site() { # LOGIN NODE FLAG...
	as "$1" network create --ipv6 six
	as "$1" run -d --name web --network six -m 128m -e "constraint:node==$2" "${@:3}" bb:1 \
		sh -c "echo $1 >/tmp/index.html; exec httpd -f -h /tmp"
}

test_tenants_are_limited_and_kept_off_the_lan() {
	local open='open open open open' closed='refused refused refused open' pid
	neighbour_start
	accounts_begin
	account ann
	site ann n2 -p 8080:80
	until_is 10 "$open" reach ann web
	is "$(reach_private)" "$open"
	has "$(operator account limit ann --disk 20g 2>&1)" "Warning" "without disk quotas: n1 n2 n3"
	has "$(operator package price t4-standard-1G 1 2>&1)" "cost nothing: t4-standard-128M"
	is "$(operator status --json | jq -c '[.problems[].type] - ["images"]')" '[]'

	has "$(operator datacenter set tenants on 2>&1)" "block-outgoing private,servers,tcp/25" \
		"Account ann: it lacks limits" "Package t4-standard-128M: tenants use it for free" "Pool: there is none"
	sweep_now
	until_is 10 "$closed" reach ann web
	refused "not allowed" as ann pull 10.77.0.6:80/image
	refused "block-outgoing" as ann pull $OUTSIDE:25/image
	refused "not allowed" as ann import "http://$OUTSIDE:25/"
	refused "HTTP" as ann pull $OUTSIDE:80/image
	operator alert add "http://$OUTSIDE:25/" --name mail --account ann
	refused "block-outgoing" operator alert test mail --account ann
	operator alert rm mail --account ann
	private_ranges_are_closed_until_one_is_opened

	operator network add lan --subnet 10.77.0.0/24 --range 10.77.0.100-10.77.0.109
	certificate "$A/bob" bob
	has "$(operator account add bob --key "$A/bob/line" --containers 5)" "triton setup -k" "-a bob"
	is "$(operator account show bob --json | jq -c '.account.limits | [.containers, .memory / 1073741824, .addresses, .objects]')" \
		'[5,8,4,100000]'
	as bob import - bb:1 <"$C/busybox.tar"
	printf 'FROM bb:1\nRUN echo built >/file\n' | DOCKER_BUILDKIT=0 as bob build -t built -
	is "$(as bob run --rm built cat /file)" built
	site bob n3 -p 80:80
	is "$(reach bob web)" "$closed" "from a pool address"
	is "$(as ann exec web wget -qO- 10.77.0.100) $(on 6 curl -s -m 5 10.77.0.100)" "bob bob"
	as ann exec web busybox nc -w 1 10.77.0.1 8444 </dev/null

	operator account allow ann unfiltered
	until_is 10 "$open" reach ann web
	is "$(reach bob web)" "$closed"
	out=$(as ann pull 10.77.0.6:80/image 2>&1) || :
	[[ $out != *"not allowed"* ]] || fail "$out"
	operator account deny ann unfiltered
	until_is 10 "$closed" reach ann web

	# The rules need no process, and come back if another program deletes them.
	pid=$(role_pid 2 node)
	kill -STOP "$pid"
	is "$(nsenter -n -t "$(as ann inspect -f '{{.State.Pid}}' web)" curl -s -m 5 $OUTSIDE:25; echo $?)" 7
	kill -CONT "$pid"
	on 2 nft delete table ip "triton-cl$$-2-out"
	sweep_now
	until_is 10 "$closed" reach ann web

	refused '"smtp"' operator datacenter set block-outgoing smtp
	as ann run -d --name talker -m 128m -e constraint:node==n2 --log-driver syslog \
		--log-opt "syslog-address=udp://$OUTSIDE:514" bb:1 sh -c 'while sleep 0.05; do echo line; done'
	until_is 10 yes log_arrives
	operator datacenter set block-outgoing $OUTSIDE
	until_is 10 "open open refused refused" reach ann web
	refused "block-outgoing" as ann pull $OUTSIDE:80/image
	sweep_now
	until_is 10 no log_arrives
	cp "$C/collected" "$C/before"
	kill -KILL "$(role_pid 2 node)"
	until_ok 20 as ann exec talker true
	is "$(log_arrives)" no
	cmp "$C/before" "$C/collected"
	operator datacenter set block-outgoing none
	until_is 10 "$open" reach bob web
	sweep_now
	until_is 10 yes log_arrives
	as ann rm -f talker
	is "$(on 3 nft list tables | grep -c -- -out)" 0
	operator datacenter set tenants off
}
