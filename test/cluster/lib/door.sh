# shellcheck shell=bash
# The door with a CA of the test's own. Place 9 is a laptop on the nodes' LAN; it also runs pebble,
# and a DNS server for it that gives one address for every name.

ACME=https://10.77.0.9:14000/dir

door_needs() {
	local program
	for program in htpasswd pebble wrk; do
		command -v $program >/dev/null || skip "no $program; run packaging/deps"
	done
}

door_image() { # prints its path
	[ -e "$C/door.tar" ] || "$ROOT/test/online" "$ROOT/packaging/door" "$TRITON" >"$C/door.tar"
	echo "$C/door.tar"
}

self_signed() { # FILE NAME [SUBJECT-ALT-NAME]: writes FILE.crt and FILE.key
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days "${DAYS:-2}" -subj "/CN=$2" \
		-addext "subjectAltName=${3:-DNS:$2}" -keyout "$1.key" -out "$1.crt" 2>/dev/null
}

laptop_job() { # COMMAND...: runs until laptop_jobs_end
	nsenter --net="/run/netns/$NS-9" timeout 600 "$@" >>"$C/laptop.out" 2>&1 &
	echo $! >>"$C/laptop.pids"
}
laptop_jobs_end() { xargs -r kill <"$C/laptop.pids" 2>/dev/null || :; rm "$C/laptop.pids"; }

pebble_start() { # ADDRESS of the door. Writes $C/issuer.crt, the root of what it issues
	[ -e "$C/pebble.crt" ] || self_signed "$C/pebble" pebble IP:10.77.0.9
	cat >"$C/pebble.json" <<-END
		{"pebble": {"listenAddress": "10.77.0.9:14000", "managementListenAddress": "127.0.0.1:15000",
		 "certificate": "$C/pebble.crt", "privateKey": "$C/pebble.key", "httpPort": 80,
		 "certificateValidityPeriod": ${LIFE:-157766400}, "tlsPort": 443${PEBBLE_MORE:-}}}
	END
	laptop_job pebble-challtestsrv -dns01 127.0.0.1:8053 -http01 '' -https01 '' -tlsalpn01 '' \
		-management 127.0.0.1:8055 -defaultIPv4 "$1" -defaultIPv6 ''
	PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0 \
		laptop_job pebble -config "$C/pebble.json" -dnsserver "${PEBBLE_DNS:-127.0.0.1:8053}"
	until_ok 10 on 9 curl -skf -o "$C/issuer.crt" https://127.0.0.1:15000/roots/0
}

# Runs a command on the laptop, where NAME has this address.
resolving() { # NAME ADDRESS COMMAND...
	echo "$2 $1" >"$C/hosts-$1"
	# shellcheck disable=SC2016
	exec nsenter --net="/run/netns/$NS-9" unshare -m \
		sh -c 'mount --bind "$0" /etc/hosts && exec "$@"' "$C/hosts-$1" "${@:3}"
}

# Port 7000 speaks HTTP/1.1 and port 7001 h2c; both answer with the protocol.
NGINX=(/usr/sbin/nginx -e stderr -p /tmp -c /nginx.conf)
nginx_tar() { # also leaves it in $C/nginx
	local root=$C/nginx
	mkdir -p "$root"/{tmp,etc,dev}
	{ echo /usr/sbin/nginx; ldd /usr/sbin/nginx | grep -oP '/\S+(?= \(0x)'; } | xargs cp -L --parents -t "$root"
	cat >"$root/nginx.conf" <<-END
		daemon off; master_process off; user root root; pid /tmp/pid; error_log stderr; events {}
		http {
			$(printf '%s_temp_path /tmp; ' client_body proxy fastcgi uwsgi scgi)
			access_log off; keepalive_requests 1000000;
			server { listen 7000; listen 7001 http2; return 200 \$server_protocol; }
		}
	END
	echo root:x:0:0::/: >"$root/etc/passwd" && echo root:x:0: >"$root/etc/group"
	tar -C "$root" -c .
}

operator() { "$TRITON" "$@" --run-dir "$RUN/1"; }
get() { # NODE NAME [PATH] [FLAG...]
	on 9 curl -sS -m 10 --cacert "${ROOTS:-$C/issuer.crt}" --connect-to "::10.77.0.$1:" "https://$2${3:-/}" "${@:4}"
}

# Serves its first argument, the request's variables at /cgi-bin/env, and its first argument again
# after 0.3 s at /cgi-bin/slow. SIGTERM ends it in the middle of any request.
# shellcheck disable=SC2016
APP='mkdir /tmp/cgi-bin; cd /tmp; echo "$0" >index.html; cat /run/secrets/* >password
printf "#!/bin/sh\necho\nset" >cgi-bin/env
printf "#!/bin/sh\nsleep 0.3\nprintf \"Connection: close\\\\r\\\\nContent-Length: 3\\\\r\\\\n\\\\r\\\\nok.\"" >cgi-bin/slow
busybox chmod +x cgi-bin/*; exec httpd -f -p 8080'

door_prepare() {
	door_needs
	if [ ! -e "$A/ann" ]; then
		place_create 9
		accounts_begin && account ann && account bob
		refused "triton system add" operator door enable --acme none
		operator system add "$(door_image)"
		operator account domain add ann Example.test.
	fi
	trap 'as_log operator door status; laptop_jobs_end; operator door disable >/dev/null' EXIT
}

app() { # LOGIN NAME NODE FLAG...
	as "$1" run -d --init --name "$2" --network net -e "constraint:node==n$3" --expose 8080 "${@:4}" bb:1 sh -c "$APP" "$2"
}

load_end() { # PID of wrk
	kill -INT "$1" && wait "$1"
	cat "$C/wrk"
	grep -qE '^ *[1-9][0-9]* requests in' "$C/wrk" || fail "wrk made no request"
	! grep -E 'Non-2xx|Socket errors' "$C/wrk" || fail "requests failed"
}
