# shellcheck shell=bash
# Network names, IPAM settings, host ports and network modes as other Docker clients use them.

idle() { docker run -d --name "$@" busybox sleep 1000 >/dev/null; } # NAME FLAG...

test_network_names() {
	local name
	for name in _app_default -app_default 'my "net"/ü@1'; do
		docker network create -- "$name" >/dev/null
		docker run --rm --name own --network="$name" busybox ip link show eth0 >/dev/null
		is "$(docker network inspect -f '{{.Name}}' -- "$name")" "$name"
		docker network rm -- "$name" >/dev/null
	done
	refused "invalid network name" docker network create ' '
	refused "invalid network name" docker network create container:x
}

test_ipam_settings_of_compose_files() {
	has "$(api POST /networks/create -d '{"Name":"off","IPAM":{"Config":[{"Subnet":"fd00:3::/64"}]}}')" \
		"IPv6 subnet is not used"
	is "$(api GET /networks/off | jq -c '[.EnableIPv6, .IPAM.Options, .IPAM.Config[1].Subnet]')" \
		'[false,null,"fd00:3::/64"]'
	docker network create -o com.docker.network.enable_ipv6=true --ipam-opt a=b \
		--subnet fe80::/64 --gateway fe80::1001:1 six >/dev/null
	is "$(api GET /networks/six | jq -c '[.EnableIPv6, .IPAM.Options]')" '[true,{"a":"b"}]'
	idle one --network name=six,ip6=fe80::1001:102,link-local-ip=169.254.8.8,driver-opt=k=v
	is "$(api GET /containers/one/json | jq -c '.NetworkSettings.Networks.six | .IPAMConfig + .DriverOpts')" \
		'{"IPv6Address":"fe80::1001:102","LinkLocalIPs":["169.254.8.8"],"k":"v"}'
	docker run --rm --network six --link-local-ip 169.254.8.9 busybox \
		sh -c 'ping -c 1 169.254.8.8 && ping -c 1 -I eth0 fe80::1001:102'
	refused "needs a network with --ipv6" docker create --network off --link-local-ip fe80::9 busybox true
	docker rm -f one >/dev/null
	docker network rm off six >/dev/null
}

test_random_ports_avoid_named_and_busy_ones() {
	local next
	host_port() { docker port "$1" "$2" | sed -n '1s/.*://p'; }
	idle first -p 80
	next=$(($(host_port first 80) + 1))
	idle named -p 80/udp -p "$next:81/udp" -p 18180-18181:82 -p 127.0.0.1:18180:83
	is "$(host_port named 81/udp) $(host_port named 82)" "$next 18181"
	next=$(($(host_port named 80/udp) + 1))
	busybox httpd -f -p "$next" -h "$E2E/www" &
	server=$!
	trap 'kill "$server"; rm -rf "$TMP"' EXIT
	wait_for 10 curl -sf "http://127.0.0.1:$next/"
	is "$(docker run --rm -p 80 busybox echo ran)" ran
	is "$(docker run --rm -p "$next-$((next + 9)):80" busybox echo ran)" ran
}

test_a_taken_port_sets_the_error() {
	idle holder -p 18182:80
	refused "port is already allocated" idle second -p 18182:80
	has "$(inspect second '{{.State.ExitCode}} {{.State.Error}}')" "128 *port is already allocated"
	docker rm -f holder >/dev/null
	docker start second >/dev/null
	is "$(inspect second '{{.State.Error}}')" ""
}

test_options_that_conflict_with_the_network_mode() {
	set -- docker create --network container:other
	refused "container type network can't be used with links" "$@" --link a:b busybox true
	refused "port publishing and the container type" "$@" -P busybox true
	refused "hostname and the network mode" "$@" -h name busybox true
	refused "invalid container format" docker create --network container: busybox true
	refused "host type networking can't be used with links" \
		as boss docker create --network host --link a:b busybox true
}
