# Log drivers besides json-file: local, and those that send: syslog, gelf, fluentd.

listen() { # KIND PORT: what comes is in $TMP/got.PORT; its pid in $listener
	nsenter --net="/run/netns/$OUT" -- python3 test/e2e/lib/listener.py "$1" 192.0.2.2 "$2" "$TMP/got.$2" >/dev/null 2>&1 &
	listener=$!
	wait_for 10 test -e "$TMP/got.$2.ready"
}

deaf() { kill "$listener"; wait "$listener" 2>/dev/null || true; rm -f "$TMP"/got.*.ready; }
came() { grep -aq -- "$2" "$TMP/got.$1"; }             # PORT PART

test_local() {
	docker run --name loc --log-driver local --log-opt max-size=10k --log-opt max-file=2 --log-opt compress=true busybox \
		sh -c 'for i in $(seq 2000); do echo line $i of many; done; echo bad >&2' >/dev/null 2>&1
	is "$(inspect loc '{{.HostConfig.LogConfig.Type}}')" local
	is "$(docker logs --tail 2 loc 2>/dev/null)" "line 2000 of many"
	is "$(docker logs loc 2>&1 >/dev/null)" bad
	[ "$(docker logs loc | wc -c)" -lt 21000 ]
	has "$(docker info -f '{{.Plugins.Log}}')" "syslog"
	refused "no log driver named 'journald'" docker create --log-driver journald busybox
	refused "unknown log opt 'nosuch'" docker create --log-driver local --log-opt nosuch=1 busybox
	refused "needs its syslog-address" docker create --log-driver syslog busybox
	refused "unix:// is not supported" docker create --log-driver syslog --log-opt syslog-address=unix:///dev/log busybox
	docker rm loc >/dev/null
}

test_syslog() {
	listen udp 5514
	docker run --name sys --log-driver syslog --log-opt syslog-address=udp://192.0.2.2:5514 --log-opt tag='{{.Name}}' --log-opt syslog-facility=local0 \
		busybox sh -c 'echo to syslog; echo bad >&2' >/dev/null 2>&1
	wait_for 10 came 5514 '^<134>... .. ..:..:.. sys\[[0-9]*\]: to syslog$'
	wait_for 10 came 5514 '<131>.*: bad$'
	is "$(docker logs sys 2>/dev/null)" "to syslog"
	deaf
	docker rm sys >/dev/null
}

test_gelf() {
	listen udp 12201
	docker run --name gel --log-driver gelf --log-opt gelf-address=udp://192.0.2.2:12201 busybox \
		sh -c 'echo to gelf; head -c 5000 /dev/zero | tr "\0" x; echo' >/dev/null
	wait_for 10 came 12201 '"short_message":"to gelf"'
	is "$(tr '\0' '\n' <"$TMP/got.12201" | grep -a '"to gelf"' | jq -c '[._container_name, ._image_name, .level, ._container_id]')" \
		"[\"gel\",\"busybox\",6,\"$(inspect gel '{{.Id}}')\"]"
	wait_for 10 eval '[ "$(grep -ao xxxx "$TMP/got.12201" | wc -l)" -ge 1240 ]'       # in chunks
	deaf
	docker rm gel >/dev/null
}

# What --log-opt labels and env name goes with each line, and messages are compressed where that is asked for.
test_details_and_compression() {
	local what=(--label a=1 --label b.c=2 --label d=3 -e E=4 -e F=5 --log-opt labels=a --log-opt labels-regex='^b' --log-opt env=E --log-opt env-regex='^$')
	listen udp 12202
	docker run --rm --log-driver gelf --log-opt gelf-address=udp://192.0.2.2:12202 --log-opt gelf-compression-type=gzip --log-opt gelf-compression-level=9 \
		"${what[@]}" busybox echo squeezed >/dev/null
	wait_for 10 test -s "$TMP/got.12202"
	is "$(python3 -c 'import sys, zlib; print(zlib.decompress(sys.stdin.buffer.read(), 31).decode())' <"$TMP/got.12202" |
		jq -c '[.short_message, ._a, ."_b.c", ._d, ._E, ._F]')" '["squeezed","1","2",null,"4",null]'
	deaf
	listen tcp 24225
	docker run --rm --log-driver fluentd --log-opt fluentd-address=192.0.2.2:24225 --log-opt fluentd-retry-wait=1s --log-opt fluentd-max-retries=9 \
		"${what[@]}" busybox echo carried >/dev/null
	wait_for 10 came 24225 carried
	has "$(tr -c 'a-zA-Z0-9._' ' ' <"$TMP/got.24225" | xargs)" "E 4 a 1 b.c 2 container_id"
	deaf
	refused "is not supported" docker create --log-driver fluentd --log-opt fluentd-address=192.0.2.2 --log-opt fluentd-request-ack=true busybox
	refused "only supported on UDP" docker create --log-driver gelf --log-opt gelf-address=tcp://192.0.2.2:1 --log-opt gelf-compression-type=gzip busybox
}

# Each child of the node role is held up at the first file that it opens, as on a busy machine.
test_a_container_that_is_gone_at_once_has_its_log_sent() {
	local tracer
	command -v strace >/dev/null || skip "there is no strace"
	listen udp 12203
	strace -f -e trace=openat2 -e inject=openat2:delay_enter=1s:when=1 -o /dev/null -p "$(role_pid node)" 2>"$TMP/strace" &
	tracer=$!
	wait_for 10 grep -q attached "$TMP/strace"
	docker run --rm --log-driver gelf --log-opt gelf-address=udp://192.0.2.2:12203 busybox echo brief >/dev/null
	kill -KILL $tracer
	wait $tracer 2>/dev/null || true
	wait_for 10 came 12203 brief
	deaf
}

test_a_container_that_ends_while_the_node_role_is_away_has_its_log_sent() {
	local pid node
	listen tcp 24226
	docker run -d --rm --name last --log-driver fluentd --log-opt fluentd-address=192.0.2.2:24226 busybox \
		sh -c 'trap "echo farewell; exit" TERM; echo hello; while :; do sleep 0.1; done' >/dev/null
	wait_for 10 came 24226 hello
	pid=$(inspect last '{{.State.Pid}}') node=$(role_pid node)
	kill -STOP "$node" $(pgrep -P "$node" -x triton-logsend)
	kill -TERM "$pid"
	wait_for 10 not_alive "$pid"
	kill -KILL "$node"
	wait_for 20 came 24226 farewell
	deaf
}

# Over TCP nothing is lost while the other side is away, nor when the node role dies; nothing comes twice.
# limit test_fluentd 120
test_fluentd() {
	local n
	listen tcp 24224
	docker run -d --name flu --log-driver fluentd --log-opt fluentd-address=192.0.2.2:24224 --log-opt tag=mine busybox \
		sh -c 'mkfifo /tmp/in; while :; do cat /tmp/in; done' >/dev/null
	wait_for 10 docker exec flu test -p /tmp/in
	docker exec flu sh -c 'echo "line 1." >/tmp/in'
	wait_for 20 came 24224 'line 1\.'
	came 24224 mine
	kill -KILL "$(role_pid node)"
	wait_for 20 docker exec flu sh -c 'echo "line 2." >/tmp/in'
	wait_for 30 came 24224 'line 2\.'
	deaf
	docker exec flu sh -c 'echo "line 3." >/tmp/in'
	sleep 32 # longer than a container that has ended is waited for
	listen tcp 24224
	docker exec flu sh -c 'echo "line 4." >/tmp/in'
	wait_for 30 came 24224 'line 4\.'
	for n in 1 2 3 4; do is "$(grep -ao "line $n\." "$TMP/got.24224" | wc -l)" 1 "line $n"; done
	deaf
	docker rm -f flu >/dev/null
}

# A container never waits for who gets its log: one that does not read, one that is not there. And this machine itself is nobody's target.
test_a_listener_that_does_not_read_holds_up_nobody() {
	listen mute 6514
	timeout 30 docker run --name mute --log-driver syslog --log-opt syslog-address=tcp://192.0.2.2:6514 busybox \
		sh -c 'head -c 4000000 /dev/zero | tr "\0" "\n"; echo the end' >/dev/null
	is "$(docker logs --tail 1 mute)" "the end"
	timeout 10 docker run --rm --log-driver fluentd --log-opt fluentd-address=192.0.2.2:9 busybox echo x >/dev/null
	timeout 10 docker run --rm --log-driver fluentd --log-opt fluentd-address=127.0.0.1:9 busybox echo x >/dev/null
	timeout 10 docker run --rm --log-driver syslog --log-opt syslog-address=udp://no.such.host.invalid busybox echo x >/dev/null
	deaf
	docker rm mute >/dev/null
}

# What is long is put together once, not once for each of its parts: that took gigabytes of the roles that all share.
test_long_command_and_details() {
	local role peak
	for role in node api; do echo 5 >"/proc/$(role_pid $role)/clear_refs"; done   # peaks of this test, not of those before
	docker run -d --name long --log-driver gelf --log-opt gelf-address=udp://192.0.2.2:12203 busybox sh -c 'sleep 1000' $(yes a | head -n 15000) >/dev/null
	docker run --name wide --log-opt env-regex=. $(seq -f '-e v%.0f=' 8000) busybox echo said >/dev/null
	has "$(docker logs --details wide)" "v8000="
	for role in node api; do
		peak=$(awk '/^VmHWM/ { print $2 }' "/proc/$(role_pid $role)/status")
		[ "$peak" -lt 120000 ] || fail "the $role role needed $peak KiB"
	done
	docker rm -f long wide >/dev/null
}

test_logs_fails_if_its_reader_dies() {
	local follower
	docker run -d --name talker busybox sh -c 'echo one; sleep 99'
	docker logs -f talker >"$TMP/followed" 2>&1 &
	follower=$!
	wait_for 10 grep -q one "$TMP/followed"
	kill -KILL "$(pgrep -n -P "$(role_pid node)" -x triton-logs)"
	if wait "$follower"; then fail "the log has looked complete"; fi
	is "$(docker logs talker)" one
	docker rm -f talker
}
