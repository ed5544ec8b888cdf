# shellcheck shell=bash
# The parts of test/bench/run that compare a container with the bare machine: view, nginx, redis,
# pgbench. Each prints its own table.

# Calls that ask about the machine. The goal is three times the bare time plus 30 microseconds.
part_view() {
	ours create --name view busybox /view >/dev/null &&
		ours cp build/bench/procview view:/view >/dev/null &&
		ours start -a view >"$E2E/view.inside" &&
		inside build/bench/procview >"$E2E/view.bare" || return 1
	ours rm view >/dev/null
	printf '%-32s %10s %10s %10s\n' "call, microseconds" triton bare goal
	paste "$E2E"/view.{inside,bare} | awk '{ goal = 3 * $4 + 30
		printf "%-32s %10.1f %10.1f %10.1f  %s\n", $1, $2, $4, goal, $2 <= goal ? "ok" : "missed" }'
}

# --- servers ---
# The same files run in a container, and by chroot in a network namespace that has no firewall. The
# client runs on the machine: over the server's loopback, which shows the container's own cost, and
# from another namespace, where the container's published port adds NAT, a bridge and a veth pair.

METAL=$E2E/metal
METAL_PORT=7000
METAL_ROUNDS=${METAL_ROUNDS:-7} # each is a second for each of the four cases

metal_root() { # FILE...: busybox, these files and their libraries; the script /serve is on stdin
	rm -rf "$METAL"
	mkdir "$METAL" && tar -C "$METAL" -xf "$E2E/busybox.tar" && cat >"$METAL/serve" || return 1
	{ printf '%s\n' "$@"; "$ROOT/packaging/libraries" "$@"; } | sort -u |
		xargs cp -rL --parents -t "$METAL"
}

metal_start() { # sets metal_ours and metal_bare to a process in each network namespace
	tar -C "$METAL" -c . | ours import - metal >/dev/null &&
		ours run -d --name metal -m 2g -u 1000 -p $METAL_PORT:$METAL_PORT metal \
			/bin/sh /serve >/dev/null || return 1
	metal_ours=$(ours inspect -f '{{.State.Pid}}' metal)
	# shellcheck disable=SC2016
	setpriv --pdeathsig KILL unshare --net --mount --ipc --pid --kill-child sh -c '
		ip link set lo up && ip link add bare type veth peer name bare netns "$2" &&
		ip addr add 198.51.100.1/24 dev bare && ip link set bare up &&
		mount --rbind /dev "$1/dev" && mount -t tmpfs shm "$1/dev/shm" &&
		chroot --userspec 1000:1000 "$1" /bin/sh /serve; exit' - "$METAL" "$OUT" &>"$E2E/bare.log" &
	metal_bare=$!
	until_ok 5 outside ip addr add 198.51.100.2/24 dev bare && outside ip link set bare up
}

metal_stop() {
	ours rm -f metal && ours rmi metal
	outside ip link del bare
	[ ! "$metal_bare" ] || { kill -KILL "$metal_bare" && wait "$metal_bare"; }
} &>/dev/null

metal_median() { sort -g | awk '{ v[NR] = $1 } END { print v[int(NR / 2) + 1] }'; }

metal_row() { # TITLE; stdin: a line "OURS BARE" for each round
	local rounds ratio
	rounds=$(awk '$1 > 0 && $2 > 0 { print $1, $2, $1 / $2 }')
	[ "$rounds" ] || { echo "bench: no result for $1"; return 1; }
	ratio=$(cut -d' ' -f3 <<<"$rounds" | metal_median)
	printf '%-32s %10.0f %10.0f %10.3f  %s\n' "$1" "$(cut -d' ' -f1 <<<"$rounds" | metal_median)" \
		"$(cut -d' ' -f2 <<<"$rounds" | metal_median)" "$ratio" \
		"$(awk "BEGIN { print ($ratio >= 0.97 ? \"ok\" : \"missed\") }")"
}

# NAME_ready and NAME_rate take the server's address and a command that enters the client's
# network namespace.
metal_compare() { # NAME
	local metal_ours metal_bare=
	if metal_start && until_ok 10 "$1_ready" 192.0.2.1 outside &&
		until_ok 10 "$1_ready" 198.51.100.1 outside; then
		printf '%-32s %10s %10s %10s\n' "$1, requests/s" triton bare ">= 0.97"
		for _ in $(seq "$METAL_ROUNDS"); do
			echo "$("$1_rate" 127.0.0.1 nsenter -n -t "$metal_ours")" \
				"$("$1_rate" 127.0.0.1 nsenter -n -t "$metal_bare")"
		done | metal_row ". over loopback"
		for _ in $(seq "$METAL_ROUNDS"); do
			echo "$("$1_rate" 192.0.2.1 outside) $("$1_rate" 198.51.100.1 outside)"
		done | metal_row ". through a published port"
	else
		echo "bench: $1 did not start"
		ours logs --tail 5 metal
		tail -5 "$E2E/bare.log"
	fi
	metal_stop
}

nginx_ready() { "${@:2}" curl -sf -m 1 --noproxy '*' "http://$1:$METAL_PORT/page"; }
nginx_rate() {
	"${@:2}" wrk -t 1 -c 32 -d 1 "http://$1:$METAL_PORT/page" | awk '/^Requests.sec/ { print $2 }'
}

part_nginx() {
	metal_root /usr/sbin/nginx <<<"exec /usr/sbin/nginx -e stderr -p /tmp -c /nginx.conf" || return 1
	head -c 4096 /dev/urandom >"$METAL/home/page"
	cat >"$METAL/nginx.conf" <<-END
		daemon off; pid /tmp/pid; error_log stderr; events {}
		http {
			$(printf '%s_temp_path /tmp; ' client_body proxy fastcgi uwsgi scgi)
			access_log off;
			server { listen $METAL_PORT; root /home; }
		}
	END
	metal_compare nginx
}

redis_ready() { "${@:2}" redis-cli -h "$1" -p $METAL_PORT ping; }
redis_rate() {
	"${@:2}" redis-benchmark -h "$1" -p $METAL_PORT -t set -n 60000 --csv |
		awk -F '"' '$2 == "SET" { print $4 }'
}

part_redis() {
	metal_root /usr/bin/redis-server <<-END && metal_compare redis
		LC_ALL=C exec /usr/bin/redis-server --port $METAL_PORT --protected-mode no --save ''
	END
}

pgbench_ready() { "${@:2}" pgbench -h "$1" -p $METAL_PORT -U user -i postgres; }
pgbench_rate() {
	"${@:2}" pgbench -h "$1" -p $METAL_PORT -U user -n -N -c 4 -T 1 postgres |
		awk '$1 == "tps" { print $3 }'
}

# Without fsync, which would measure the disk.
part_pgbench() {
	local dir
	dir=$(printf '%s\n' /usr/lib/postgresql/* | sort -V | tail -1)
	metal_root "$dir"/bin/{initdb,postgres} "$dir"/lib/{plpgsql,dict_snowball}.so \
		"/usr/share/postgresql/${dir##*/}" /usr/share/zoneinfo/UTC <<-END && metal_compare pgbench
		export LC_ALL=C TZ=UTC
		$dir/bin/initdb --no-sync -A trust /tmp/db
		echo 'host all all all trust' >>/tmp/db/pg_hba.conf
		exec $dir/bin/postgres -D /tmp/db -F -h '*' -k /tmp -p $METAL_PORT -c jit=off
	END
}
