# shellcheck shell=bash
# A visitor's view of DNS, at place 9: Debian's unbound as a recursive resolver, and a second one as
# the root and the user's DNS provider in one. The resolver knows no other root, and the place has
# no route to the Internet.
#
#   triton_install --dns --json ... | jq -r '.dns_records[]' | resolver_start
#   visitor curl https://shop.example.test/
#
# world_destroy (servers.sh) stops both. Other tests must call resolver_stop, also when they fail.

PARENT=127.53.0.1
RESOLVER=127.53.0.2
UNBOUND=/usr/sbin/unbound

resolver_needs() { [ -x $UNBOUND ] || skip "no unbound; run packaging/deps"; }

unbound_start() { # NAME ADDRESS <MORE_CONFIGURATION
	cat >"$C/resolver/$1.conf" <<-END
		server:
		  interface: $2
		  directory: "$C/resolver"
		  username: ""
		  chroot: ""
		  pidfile: ""
		  use-syslog: no
		  do-ip6: no
		  module-config: "iterator"
		  local-zone: "test." nodefault
		  root-hints: "hints"
		$(cat)
	END
	nsenter --net="/run/netns/$NS-9" timeout 1800 $UNBOUND -d -c "$C/resolver/$1.conf" \
		>"$C/resolver/$1.log" 2>&1 </dev/null &
	echo $! >>"$C/resolver/pids"
	until_ok 10 grep -q 'start of service' "$C/resolver/$1.log" || fail "$(<"$C/resolver/$1.log")"
}

# A second call replaces the records, and empties the resolver's cache.
resolver_start() { # <RECORDS: lines such as "example.test. A 192.0.2.1", with a TTL of an hour
	resolver_needs
	resolver_stop
	mkdir "$C/resolver"
	printf '%s\n' ". 3600 NS root." "root. 3600 A $PARENT" >"$C/resolver/hints"
	{
		printf '%s\n' "\$TTL 3600" ". SOA root. nobody.invalid. 1 3600 600 86400 60"
		cat "$C/resolver/hints" -
	} >"$C/resolver/zone"
	echo "nameserver $RESOLVER" >"$C/resolver/resolv.conf"
	unbound_start parent $PARENT <<-END
		  access-control: 127.0.0.0/8 refuse_non_local
		auth-zone:
		  name: "."
		  zonefile: "zone"
	END
	unbound_start resolver $RESOLVER <<<'  do-not-query-localhost: no'
}

resolver_stop() {
	local pid
	[ -d "$C/resolver" ] || return 0
	for pid in $(cat "$C/resolver/pids" 2>/dev/null); do
		! alive "$pid" || kill "$pid"
		until_ok 10 eval "! alive $pid"
	done
	rm -r "$C/resolver"
}

# Prints the addresses that the resolver gives for the name, sorted, on one line.
resolved() { on 9 dig -r +short +time=5 +tries=1 @$RESOLVER "$1" | grep -E '^[0-9.]+$' | sort | xargs; } # NAME

visitor() { # COMMAND...: it asks the resolver for names
	# shellcheck disable=SC2016
	on 9 unshare --mount sh -ec 'mount --bind "$0" /etc/resolv.conf; exec "$@"' \
		"$C/resolver/resolv.conf" "$@"
}
