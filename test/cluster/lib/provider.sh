# shellcheck shell=bash
# Turns the world of servers.sh into that of a cloud. A server has only its private address, and place
# 8 is a router that translates its public one. The laptop cannot reach the private network.
# shellcheck disable=SC1091
. test/cluster/lib/reader.sh

CDN=203.0.113.20

router_start() {
	on 8 sysctl -q net.ipv4.ip_forward=1 net.ipv4.conf.{all,e0}.send_redirects=0
	on 8 nft -f - <<-'END'
		table ip provider {
			map private { type ipv4_addr : ipv4_addr; }
			map public { type ipv4_addr : ipv4_addr; }
			chain arriving { type nat hook prerouting priority -100; dnat to ip daddr map @private; }
			chain own { type nat hook output priority -100; dnat to ip daddr map @private; }
			chain leaving { type nat hook postrouting priority 100; snat to ip saddr map @public; }
			chain passing { type filter hook forward priority 0; policy drop; ct status dnat accept; }
		}
	END
}

public_address() { # add|delete SERVER ADDRESS
	on 8 ip addr "$1" "$3/32" dev e0
	on 8 nft "$1 element provider private { $3 : 10.77.0.$2 }; $1 element provider public { 10.77.0.$2 : $3 }"
}

public_place_create() { # I
	place_create "$1"
	if [ "$1" = 9 ]; then
		router_start
		on 9 ip addr flush dev e0
		on 9 ip addr add 198.51.100.9/24 dev e0
		on 9 ip route replace default via 198.51.100.254
	else
		on "$1" ip route replace default via 10.77.0.8
		[ "$(on 8 ip addr show to "198.51.100.$1")" ] || public_address add "$1" "198.51.100.$1"
	fi
}

# As Cloudflare with "Always Use HTTPS", in the mode "Full". Its own certificate is $C/cdn.pem.
cdn_start() { # ADDRESS OF THE ORIGIN
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=cdn \
		-addext 'subjectAltName=DNS:*.example.test' -keyout "$C/cdn.pem.key" -out "$C/cdn.pem" 2>/dev/null
	cat >"$C/cdn.cfg" <<-END
		listen cdn
		  mode http
		  bind $CDN:80
		  bind $CDN:443 ssl crt "$C/cdn.pem"
		  http-request redirect location https://%[req.hdr(host),field(1,:)]%[pathq] code 301 unless { ssl_fc }
		  server origin $1:443 ssl verify none sni req.hdr(host),field(1,:)
	END
	on 8 ip addr add $CDN/32 dev e0
	nsenter --net="/run/netns/$NS-8" timeout 3600 /usr/sbin/haproxy -db -n 100 -f "$C/cdn.cfg" &>"$C/cdn.log" &
	echo $! >>"$C/outside/pid"
	until_ok 10 on 9 curl -sf http://$CDN/
}
