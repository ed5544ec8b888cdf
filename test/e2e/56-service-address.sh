# shellcheck shell=bash
# A service's address on one node. The LAN is 192.0.2.0/24; `outside` is another machine on it.

op() { "$TRITON" "$@" --run-dir "$RUN"; }
services_clear() {
	docker service ls -q | xargs -r docker service rm >/dev/null
	docker ps -aq | xargs -r docker rm -f >/dev/null
	docker network prune -f >/dev/null
	op network remove lan >/dev/null 2>&1 || true
	rm -rf "$TMP"
}

# shellcheck disable=SC2016
WHO='mkdir -p /tmp/cgi-bin; cd /tmp
	printf "#!/bin/sh\necho; echo \$(hostname) \$REMOTE_ADDR\n" >cgi-bin/who; chmod +x cgi-bin/who
	httpd -p 81; exec httpd -f'
site() { docker service create -d --no-resolve-image --init --hostname 't{{.Task.Slot}}' --name "$@" busybox sh -c "$WHO"; }
plain() { sed 's/::ffff://; s/[][]//g'; }
who() { outside curl -gsf -m 3 "${@:2}" "http://$1/cgi-bin/who" | plain; } # ADDRESS [CURL FLAG...]
who_from() { docker exec "$1" timeout "${3:-10}" wget -qO- "http://$2/cgi-bin/who" | plain; }
both() { # FROM ADDRESS: what the two tasks see
	[ "$(docker exec "$1" sh -c "for i in \$(seq 24); do wget -qO- http://$2/cgi-bin/who || echo failed; done" |
		plain | sort -u | xargs)" = "t1 $3 t2 ${4:-$3}" ]
}
address_of() { docker inspect -f "{{range .NetworkSettings.Networks}}{{.${2:-IPAddress}}}{{end}}" "$1"; }

test_the_name_gives_one_address_for_the_ready_tasks() {
	local task vip vip6
	trap services_clear EXIT
	docker network create --ipv6 --subnet 10.9.0.0/24 shop
	site web --network name=shop,alias=www --replicas 2 -p 8080:80 -p 81
	docker run -d --name client --network shop busybox sleep 300
	vip=$(docker exec client nslookup -type=a www. | sed -n 's/^Address: //p')
	is "$(docker service inspect -f '{{range .Endpoint.VirtualIPs}}{{.Addr}}{{end}}' web)" "$vip/24"
	wait_for 20 both client "$vip" "$(address_of client)"
	vip6=$(docker exec client nslookup -type=aaaa web. | sed -n 's/^Address: //p')
	both client "[$vip6]" "$(address_of client GlobalIPv6Address)"
	task=$(docker ps -q --filter name=web.1)
	both "$task" "$vip" 10.9.0.1 "$(address_of "$task")"
	has "$(who 192.0.2.1:8080) $(who 192.0.2.1:30000)" " 192.0.2.2 t"
	is "$(docker service ls --format '{{.Ports}}')" "*:8080->80/tcp, *:30000->81/tcp"

	refused "port 8080/tcp is already in use" site second -p 8080:80
	refused "already allocated" docker run -d -p 8080:80 busybox true
	refused "in use by triton" site second -p "${DOCKER_ADDR#*:}:80"
	refused "not internal, host or none" site second -p 80:80 --network none

	docker service scale -d web=0
	wait_for 20 eval '[ -z "$(docker ps -q --filter name=web)" ]'
	refused "Connection refused" docker exec client wget -qO- http://web/
	exits 7 outside curl -s -m 3 192.0.2.1:8080
}

test_a_service_publishes_a_range_of_ports() {
	trap services_clear EXIT
	refused "at most 1024 ports" site calls -p 20000-21024:20000-21024/udp
	site calls -p 20000-21000:20000-21000/udp -p 21001:80
	wait_for 20 who 192.0.2.1:21001
	is "$(docker service inspect -f '{{len .Endpoint.Ports}}' calls)" 1002
}

test_the_firewall_sees_the_client() {
	trap services_clear EXIT
	docker network create shop
	site web --network shop --container-label com.triton.firewall=on --container-label web -p 8080:80
	docker run -d --name friend --network shop -l friend busybox sleep 300
	docker run -d --name foe --network shop busybox sleep 300
	op fwrule add 'FROM tag friend TO tag web ALLOW tcp PORT 81' --account me
	wait_for 20 who 192.0.2.1:8080
	is "$(who_from friend web:81)" "t1 $(address_of friend)"
	is "$(who_from foe web:81 1 || true)" ""
}

test_a_pool_gives_a_service_one_address() {
	trap services_clear EXIT
	op network add lan --subnet 192.0.2.0/24 --range 192.0.2.100-192.0.2.102
	site web -p 80:80 -l triton.network.address=192.0.2.101
	wait_for 20 who 192.0.2.101
	is "$(who 192.0.2.101)" "t1 192.0.2.2"
	exits 7 outside curl -s -m 3 192.0.2.101:81
	has "$(op network show lan)" "192.0.2.101*service:me/web"
	refused "in use by a service" op network remove lan
	refused "already in use" site second -p 80 -l triton.network.address=192.0.2.101
	refused "no IPv4 address of an address pool" site second -p 80 -l triton.network.address=192.0.2.2
	refused "already in use" as other docker create -p 192.0.2.101:80:80 busybox

	# The default networks of two accounts have the same subnet.
	as other docker run -d --name client busybox sleep 300
	has "$(as other docker exec client wget -qO- http://192.0.2.101/cgi-bin/who)" t1
	refused "" as other docker exec client timeout 1 wget -qO- "http://$(
		docker service inspect -f '{{(index .Endpoint.VirtualIPs 1).Addr}}' web | cut -d/ -f1)/cgi-bin/who"
	as other docker rm -f client

	op account limit me --addresses 1
	refused "limit of 1 own addresses" site second -p 80:80
	refused "limit of 1 own addresses" docker create -p 80:80 busybox
	op account limit me --addresses none
	docker service update -d --no-resolve-image --label-rm triton.network.address --label-add triton.network.public=none web
	wait_for 20 who 192.0.2.1
	is "$(ip neigh show proxy)" ""
}
