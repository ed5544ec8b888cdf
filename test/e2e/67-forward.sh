# shellcheck shell=bash
# triton forward. test/cluster/832-nesting.sh has other nodes and services.

forward() { # [LOCAL:]NAME:PORT [OPTION...]: sets $FORWARD and $PORT
	: >"$TMP/forward"
	"$TRITON" forward "$@" >"$TMP/forward" 2>&1 &
	FORWARD=$!
	trap 'kill $(jobs -p) 2>/dev/null || true; rm -rf "$TMP"' EXIT
	wait_for 10 grep -q Forwarding "$TMP/forward"
	PORT=$(sed -n 's/^Forwarding 127.0.0.1:\([0-9]*\) .*/\1/p' "$TMP/forward")
}
listens() { docker exec db netstat -ltn | grep -q ":$1 "; }
echoes() { # FILE: sends it, ends its side, and compares what came back
	python3 -c 'import socket, sys, threading
s, sent = socket.create_connection(("127.0.0.1", sys.argv[1])), open(sys.argv[2], "rb").read()
threading.Thread(target=lambda: (s.sendall(sent), s.shutdown(socket.SHUT_WR))).start()
sys.exit(s.makefile("rb").read() != sent)' "$PORT" "$1"
}

test_a_port_that_is_not_published_is_reached() {
	local pids=() pid
	docker run -d --name db busybox sh -c 'echo hello >/index.html; httpd -p 127.0.0.1:5432 -h /
		httpd -p "$(hostname -i):81" -h /; exec nc -ll -p 7 -e cat'
	wait_for 10 listens 7
	forward db:5432
	is "$PORT $(curl -s 127.0.0.1:5432)" "5432 hello"
	has "$(ss -Hltn sport 5432)" " 127.0.0.1:5432 "
	refused "cannot listen on local port 5432*in use" "$TRITON" forward db:5432
	TRITON=$ROOT/build/client/triton-linux forward 0:db:81
	is "$(curl -s "127.0.0.1:$PORT")" hello

	forward 7007:db:7
	head -c 5000000 /dev/urandom >"$TMP/bytes"
	for pid in 1 2 3; do
		echoes "$TMP/bytes" &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do wait "$pid"; done
	echoes /dev/null
	docker restart -t 0 db
	wait_for 10 listens 7
	echoes /etc/passwd
	is "$(cat "$TMP/forward")" "Forwarding 127.0.0.1:7007 to db:7"

	forward 0:db:9
	refused "" curl -s "127.0.0.1:$PORT"
	wait_for 10 grep -q "db accepts no connection on port 9: Connection refused" "$TMP/forward"
	has "$("$TRITON" audit --json --run-dir "$RUN" | grep '"port":"5432"')" "attach*$(inspect db '{{.Id}}')"
}

test_a_name_keeps_meaning_the_service_or_the_container() {
	local serve=(--init --name db busybox sh -c 'echo "$0" >/index.html; exec httpd -f -h /') to_container
	page_is() { [ "$(curl -s "127.0.0.1:$1")" = "$2" ]; }
	docker run -d "${serve[@]}" container
	forward 0:db:80
	to_container=$PORT
	docker service create -d --no-resolve-image "${serve[@]}" service
	"$TRITON" service wait db
	forward 0:db:80
	wait_for 10 page_is "$PORT" service
	wait_for 10 page_is "$to_container" container
	docker service rm db
	refused "" curl -s "127.0.0.1:$PORT"
}

# An exec passes through the node role's only thread, so it shows that this does not wait.
test_a_server_that_accepts_nothing_holds_up_nobody() {
	local fd
	knock() { exec {fd}<>"/dev/tcp/127.0.0.1/$PORT" && docker exec db netstat -tn | grep SYN_SENT; }
	docker run -d --name db busybox sh -c 'nc -ll -p 7 -e cat & echo $! >/pid; sleep 300'
	wait_for 10 listens 7
	docker exec db sh -c 'until [ -s /pid ]; do sleep 0.1; done; kill -STOP $(cat /pid)'
	forward 0:db:7
	wait_for 20 knock
	wait_for 10 grep -q "db accepts no connection on port 7: Operation timed out" "$TMP/forward"
}

test_what_cannot_be_forwarded_is_named() {
	local word
	for word in db 5432 db: :5432 db:0 db:65536 db:http x:db:1 -1:db:1 1:2:db:3; do
		exits 2 "$TRITON" forward "$word"
	done
	refused "No such container or service: db" "$TRITON" forward 0:db:1
	docker create --name db busybox
	refused "db is not running" "$TRITON" forward 0:db:1
	refused "No such container or service" "$TRITON" forward --as other "0:$(inspect db '{{.Id}}'):1"
	api_refused 400 "from 1 to 65535" POST "/triton/v1/forward?name=db&port=65536"
	api_refused 404 "No such" POST "/triton/v1/forward?port=1"
}

test_it_ends_with_the_key() {
	local line status=0
	cp -r "$HOME" "$TMP/home" # setup would make the new account the default
	export HOME=$TMP/home
	leaver() { DOCKER_CERT_PATH=$HOME/.triton/docker/leaver "$@"; }
	ssh-keygen -q -t ecdsa -N '' -f "$TMP/key"
	"$TRITON" account add leaver --key "$TMP/key.pub" --run-dir "$RUN"
	"$TRITON" setup -k "$TMP/key" --account leaver "$(cloud_url)" </dev/null
	leaver docker import "$E2E/busybox.tar" busybox
	leaver docker run -d --name db busybox /bin/nc -ll -p 7 -e /bin/cat
	wait_for 10 leaver sh -c 'docker exec db /bin/netstat -ltn | grep -q ":7 "'
	forward --as leaver 0:db:7
	exec 3<>"/dev/tcp/127.0.0.1/$PORT"
	echo one >&3
	read -r -t 10 line <&3
	is "$line" one
	"$TRITON" key rm leaver "$(ssh-keygen -lf "$TMP/key.pub" | cut -d ' ' -f 2)" --run-dir "$RUN"
	read -r -t 30 line <&3 || status=$?
	is "$status" 1 "the end of the connection"
	wait "$FORWARD" || status=$((status + $?))
	is "$status" 2 "the command has failed"
	has "$(tail -n 1 "$TMP/forward")" "key"
	"$TRITON" key add leaver "$TMP/key.pub" --run-dir "$RUN"
	leaver docker rm -f db
	"$TRITON" account rm leaver --run-dir "$RUN"
}
