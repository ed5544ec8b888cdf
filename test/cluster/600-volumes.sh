# shellcheck shell=bash disable=SC2016
# Moving volumes and containers between nodes, and snapshots of volumes.

d() { docker_at 3 "$@"; }
t() { timeout 200 "$TRITON" "$@" --run-dir "$RUN/3"; }
laptop() { on 1 env HOME="$C/laptop" timeout 200 "$TRITON" "$@" --as ann; }
files() { echo "$C/$1/data/fs/volumes/${3:-operator}/$2/_data"; } # NODE VOLUME [ACCOUNT]
trees() { python3 -S "$ROOT/test/cluster/lib/trees.py" "$@"; }
place() { d inspect -f '{{.Node.Name}} {{.State.Status}}' "$@" | sort -u; }
moves_say() { [[ $(t volume moves) == *"$1"* ]]; }
swept() { sweep_now && ! compgen -G "$1"; } # PATTERN
IDLE='trap exit TERM; echo up; sleep 1000 & wait'

tenant() {
	[ ! -d "$C/laptop" ] || return 0
	mkdir -p "$C/laptop/.ssh"
	accounts_begin
	account ann
	install -m 600 "$A/ann/key.pem" "$C/laptop/.ssh/id_ecdsa"
	cp "$A/ann/line" "$C/laptop/.ssh/id_ecdsa.pub"
	on 1 env HOME="$C/laptop" "$TRITON" setup -q -y -k "$C/laptop/.ssh/id_ecdsa" \
		https://10.77.0.1:8443
}

test_a_tenant_moves_a_volume_with_all_that_is_tied_to_it() {
	local identity='{{.Id}} {{.NetworkSettings.IPAddress}} {{.State.Status}}' before listing
	tenant
	as ann run -d --rm --name web -e constraint:node==n1 -v data:/d -p 8080:80 bb:1 \
		sh -c "httpd -h /tmp; $IDLE"
	as ann run -d --name side --network container:web -v other:/o bb:1 sh -c "$IDLE"
	as ann create --name never -v other:/o -v /srv/site:/site bb:1 true
	as ann exec web sh -c 'echo layer >/tmp/x; busybox rm /bin/ping /bin/dd'
	as ann cp "$A/ca.pem" never:/site
	trees make "$(files 1 data ann)/t"
	listing=$(trees list "$(files 1 data ann)")
	before=$(as ann inspect -f "$identity" web side never)

	has "$(laptop volume move data n2 2>&1)" "3 volumes and 3 containers"
	diff <(echo "$listing") <(trees list "$(files 2 data ann)")
	is "$(as ann inspect -f "$identity" web side never)" "$before"
	is "$(as ann inspect -f '{{.Node.Name}}' web side never | sort -u)" n2
	until_is 20 layer on 3 curl -s -m 2 http://10.77.0.3:8080/x
	until_is 20 $'up\nup' as ann logs web
	has "$(as ann diff web)" "D /bin/ping"
	cmp "$A/ca.pem" "$(files 2 triton-binds ann)/srv/site/ca.pem"

	until_ok 20 swept "$(files 1 data ann)"
	compgen -G "$C/1/data/fs/removed/*/_data/t"
	has "$(t volume moves --all | tr -s ' ')" "ann data n1 n2"
	laptop volume finalize data
	until_ok 20 swept "$C/1/data/fs/removed/*/_data/t"
	refused "only an operator" laptop volume moves --account operator
	refused "no such volume in account operator" t volume move data n1
	has "$(t volume list --all | tr -s ' ')" "ann data n2 ready"
	refused "only an operator" laptop volume list --all
	as ann rm -f side web never
	as ann volume rm data other triton-binds
}

test_the_npm_client_migrates_an_instance_and_shares_a_volume() {
	local modules=$ROOT/build/cache/cloudapi/node_modules key
	[ -d "$modules/triton" ] || skip "npm's triton is missing; run packaging/deps"
	tenant
	mkdir -p "$C/system/sbin"
	printf '#!/bin/sh\ntrap exit TERM PWR USR2 37 38; sleep 1000 & wait\n' >"$C/system/sbin/init"
	chmod +x "$C/system/sbin/init"
	tar -c -C "$C/busybox" . -C "$C/system" ./sbin | as ann import - system:1
	as ann create --name anchor -e constraint:node==n3 bb:1 true
	key=$(ssh-keygen -l -f "$A/ann/line" | cut -d' ' -f2)
	on 1 env -u SSH_AUTH_SOCK HOME="$C/laptop" NODE_PATH="$modules" NODE_NO_WARNINGS=1 \
		TRITON_CONFIG_DIR="$C/npm" NODE_EXTRA_CA_CERTS="$A/ca.pem" NO_PROXY='*' no_proxy='*' \
		SDC_URL=https://10.77.0.2:8443 SDC_ACCOUNT=ann SDC_KEY_ID="$key" \
		DOCKER_HOST=tcp://10.77.0.3:2376 DOCKER_TLS_VERIFY=1 DOCKER_CERT_PATH="$A/ann" \
		timeout 240 sh -c 'node "$0/migration.js" && node "$0/volumes.js"' "$ROOT/test/cluster/lib"
	as ann rm -f app anchor
}

test_two_copies_are_refused_without_drbd() { # test/long/mirror has the rest
	refused "needs a size" d volume create -o copies=2 two
	refused "cannot hold a copy: " d volume create -o copies=2,size=1g two
	refused "copies=2 needs the module drbd" \
		d create --mount dst=/v,volume-opt=copies=2,volume-opt=size=1g bb:1 true
	is "$(d volume ls -q -f name=two)" ""
}

test_a_move_is_refused_before_anything_stops() {
	local small=$C/2/data/fs/moves node said
	d run -d --name app -e constraint:node==n1 -e 'constraint:node!=n3' -v big:/d bb:1 sh -c "$IDLE"
	d create --name host -v big:/d -v "$C/busybox:/h" bb:1 true
	refused "host cannot move: it mounts the host path" t volume move big n2
	d rm host
	refused "already on node n1" t volume move big n1
	refused "no node n9" t volume move big n9
	refused "node n3 cannot take container app" t volume move big n3

	head -c 3M /dev/zero >"$(files 1 big)/file"
	node=$(role_pid 2 node)
	mkdir -p "$small"
	if d info -f '{{json .DriverStatus}}' | grep -q '"Disk quotas","project"'; then # the copy gets one
		mke2fs -q -t ext4 -I 256 -O quota,project,^has_journal -E quotatype=prjquota "$C/small.img" 2M
		nsenter -m -t "$node" mount -o loop,prjquota "$C/small.img" "$small"
	else
		nsenter -m -t "$node" mount -t tmpfs -o size=2m small "$small"
	fi
	! said=$(t volume move big n2 2>&1) || said="it succeeded"
	nsenter -m -t "$node" umount -l "$small"
	has "$said" "no room for the copy on node n2"
	is "$(d logs app) $(place app)" "up n1 running"

	d volume create unused
	t volume move unused n2
	has "$(t volume list | tr -s ' ')" "unused n2 ready"
}

test_a_drain_moves_data_and_names_what_stays() {
	d run -d --name stateless --restart always -e 'constraint:node==~n1' bb:1 sh -c "$IDLE"
	d exec stateless sh -c 'echo kept >/tmp/x'
	d run --rm -e constraint:node==n1 -v alone:/d -v second:/2 -v third:/3 bb:1 \
		sh -c 'echo alone >/d/x'
	d create -e constraint:node==n2 -v alone:/d -v second:/2 -v third:/3 bb:1 true # in three moves
	d create --name host -e constraint:node==n1 -v "$C/busybox:/h" bb:1 true
	refused "container host cannot move" t node drain n1 --move-data
	d rm host
	has "$(t node drain n1 --move-data)" "no containers or volumes left"
	is "$(d exec stateless cat /tmp/x) $(d run --rm -v alone:/d bb:1 cat /d/x)" "kept alone"
	is "$(t volume moves | grep -cE '^(alone|second|third) ')" 3
	is "$(t node show n1 --json | jq .room.containers)" 0
	t node activate n1
}

test_compose_services_start_in_order_after_a_move() {
	local compose=com.docker.compose
	d run -d --name db -e constraint:node==n1 -v ordered:/d -l $compose.service=db \
		--health-cmd 'cat /d/ready' --health-interval 100ms --health-retries 1000 bb:1 sh -c \
		'trap "busybox rm /d/ready; exit" TERM; sleep 0.3; echo ready >/d/ready; sleep 1000 & wait'
	until_ok 20 test -s "$(files 1 ordered)/ready"
	d run -d --name web -v ordered:/d -l $compose.depends_on=cache,db:service_healthy:false \
		bb:1 sh -ec "cat /d/ready; $IDLE"
	until_is 20 $'ready\nup' d logs web
	t volume move ordered n2
	until_is 20 $'ready\nup\nready\nup' d logs web
}

# It logs each number after writing it, and does not stop while /d/gate exists.
COUNTER='trap "stop=1" TERM; n=$(busybox wc -l </d/numbers)
	while [ -z "$stop" ] || [ -e /d/gate ]; do
		n=$((n + 1)); echo $n >>/d/numbers; echo $n; sleep 0.1
	done'

crash_during() { # copy|stop|rest FROM TO NODE ROLE
	local dir count staged="$C/$3/data/fs/moves/*/volumes/counted/_data" mark=mark$RANDOM
	dir=$(files "$2" counted)
	touch "$dir/gate"
	until_ok 20 test "$dir/numbers" -nt "$dir/gate"
	slow_file() {
		link set "$1" "$2" rate=2000
		head -c 2M /dev/urandom >"$dir/$mark"
		cp "$dir/$mark" "$C/expected"
	}
	[ "$1" != copy ] || slow_file "$2" "$3"
	t volume move counted "n$3" &
	[ "$1" = copy ] || until_ok 60 moves_say stopping
	[ "$1" = copy ] || slow_file "$2" "$3"
	count=$(wc -l <"$dir/numbers")
	[ "$1" != rest ] || rm "$dir/gate"
	arrives() { compgen -G "$staged/$mark" || [ -e "$(files "$1" counted)/$mark" ]; }
	[ "$1" = stop ] || until_ok 60 arrives "$3"
	kill -9 "$(role_pid "$4" "$5")"
	link clear
	rm -f "$dir/gate"
	wait $!
	is "$(place counter)" "n$3 running" "$*"
	dir=$(files "$3" counted)
	cmp "$C/expected" "$dir/$mark"
	rm "$dir/$mark"
	d logs counter | awk -v n="$count" '$1 != NR { exit 1 } END { if (NR < n) exit 1 }'
	awk -v n="$count" '$1 != NR { exit 1 } END { if (NR < n) exit 1 }' "$dir/numbers"
}

test_a_move_survives_a_crash_at_each_step() {
	local step role
	d run -d --name counter --init --stop-timeout 60 -e constraint:node==n1 -v counted:/d bb:1 \
		sh -c ": >>/d/numbers; $COUNTER"
	until_ok 20 test -s "$(files 1 counted)/numbers"
	crash_during copy 1 2 2 peer
	crash_during stop 2 1 2 node
	crash_during rest 1 2 1 api
	crash_during rest 2 1 1 node
	for step in ${TEST_LONG:+copy stop rest}; do
		for role in api node peer state; do
			crash_during "$step" 1 2 1 $role
			crash_during "$step" 2 1 1 $role
		done
	done

	touch "$(files 1 counted)/gate"
	until_ok 20 test "$(files 1 counted)/numbers" -nt "$(files 1 counted)/gate"
	refused "stays on node n1" t volume move counted n2 &
	until_ok 60 moves_say stopping
	refused "is switching to another node" d create -v counted:/d bb:1 true
	refused "copy the files again" d cp "$ROOT/README.md" counter:/d
	t volume abort counted
	rm "$(files 1 counted)/gate"
	wait $!
	until_is 20 "n1 running" place counter
	until_ok 20 swept "$C/2/data/fs/moves/*/volumes/counted"
}

test_a_snapshot_is_exact_and_of_one_instant() {
	local listing first last
	tenant
	# Whenever it is frozen, /d/a is as long as /d/z or one byte longer.
	as ann run -d --name writer -e constraint:node==n1 -v live:/d bb:1 \
		sh -c 'busybox mkfifo /nap; while :; do echo >>/d/a; echo >>/d/z; read -t 0.002 <>/nap; done'
	until_ok 20 test -s "$(files 1 live ann)/z"
	trees make "$(files 1 live ann)/t"
	rm "$(files 1 live ann)/t/null" # a tenant has no device nodes
	listing=$(trees list "$(files 1 live ann)/t")
	is "$(laptop volume snapshot live first)" live@first
	as ann exec writer true
	as ann rm -f writer
	refused "live@first exists" laptop volume snapshot live first
	refused "remove it first" as ann volume create -o from=live@first live
	refused "cannot restore" as ann create --mount dst=/d,volume-opt=from=live@first bb:1 true
	refused "no such snapshot" d volume create -o from=live@first theirs

	as ann volume create -o from=live@first -o node=n3 copy
	diff <(echo "$listing") <(trees list "$(files 3 copy ann)/t")
	first=$(wc -c <"$(files 3 copy ann)/a") last=$(wc -c <"$(files 3 copy ann)/z")
	[[ $((first - last)) == [01] ]] || fail "a has $first bytes and z has $last"

	mknod "$(files 1 live ann)/null" c 1 3
	laptop volume snapshot live
	refused "not permitted" as ann volume create -o from=live@latest device
	is "$(as ann volume ls -q -f name=device)" ""
	laptop volume remove-snapshot live@first
	is "$(laptop volume snapshots live | grep -c live@)" 1
	as ann volume rm live copy
}

frozen() { # CONTAINER_ID
	grep -qsxE 'FROZEN|1' /sys/fs/cgroup{,/freezer}/triton-cl$$-2/"$1"/{freezer.state,cgroup.freeze}
}

test_an_exec_waits_for_the_freeze_of_a_snapshot() {
	local id client loops=() loop
	id=$(d run -d --stop-timeout 0 -v written:/d bb:1 sh -c 'dd if=/dev/urandom of=/d/big bs=1M count=32
		busybox mkfifo /nap; while :; do echo >>/d/big; read -t 0.01 <>/nap; done')
	until_ok 20 d exec "$id" busybox test -p /nap
	(for loop in 1 2 3; do t volume snapshot written; done) &
	client=$!
	for loop in 1 2 3; do
		while alive $client; do d exec "$id" busybox true; done &
		loops+=($!)
	done
	wait $client
	for loop in "${loops[@]}"; do wait "$loop"; done
	d rm -f "$id"
}

# A freeze may last only milliseconds, so the node role is held up once it has begun one.
freeze_prolong() { # CONTAINER_ID: sets $tracer
	: >"$C/strace.err"
	strace -o /dev/null -p "$(role_pid 2 node)" -e trace=write -e inject=write:delay_exit=60s \
		--trace-path=/sys/fs/cgroup{,/freezer}/triton-cl$$-2/"$1"/{freezer.state,cgroup.freeze} 2>"$C/strace.err" &
	tracer=$!
	until_ok 10 grep -q attached "$C/strace.err"
}

test_only_a_pause_outlives_serve() {
	local id paused copy pids client tracer
	paused=$(d run -d -e constraint:node==n2 -v busy:/d bb:1 sh -c "$IDLE")
	id=$(d run -d -e constraint:node==n2 -v busy:/d bb:1 sh -c 'dd if=/dev/urandom of=/big bs=1M count=16
		busybox cp /big /d/big; busybox mkfifo /nap; while :; do echo >>/d/big; read -t 0.01 <>/nap; done')
	d pause "$paused"
	until_ok 20 d exec "$id" busybox test -p /nap
	for copy in "d commit $id" "t volume snapshot busy"; do
		pids=$(serve_pid 2 && awk '$2 { print $2 }' "$RUN/2/roles")
		freeze_prolong "$id"
		$copy &
		client=$!
		until_ok 15 frozen "$id"
		# shellcheck disable=SC2086
		kill -9 $pids $tracer
		until_ok 5 eval "! frozen $id"
		frozen "$paused"
		serve_start 2
		wait $client || [[ $copy == d* ]]
		until_is 20 "n2 running" place "$id"
	done
	until_is 5 "" ls "$RUN/2/frozen"
}

# The container's node ends a commit's pause, some time before the client's node hears of it.
test_a_commit_ends_no_pause_but_its_own() {
	local id client
	id=$(d run -d -e constraint:node==n2 bb:1 sh -c "dd if=/dev/zero of=/big bs=1M count=300; $IDLE")
	until_is 60 up d logs "$id"
	d commit "$id" late:1 &
	client=$!
	until pgrep -P "$(role_pid 2 node)" -x triton-archive; do alive $client; done
	kill -STOP "$(role_pid 3 api)"
	until_is 40 running docker_at 2 inspect -f '{{.State.Status}}' "$id"
	docker_at 2 pause "$id"
	kill -CONT "$(role_pid 3 api)"
	wait $client
	is "$(place "$id")" "n2 paused"
	d rm -f "$id"
	d rmi late:1
}

test_a_schedule_deletes_only_its_own_old_snapshots() {
	local oldest
	names() { t volume snapshots | grep -o '^timed@[^ ]*'; }
	scheduled() { names | grep auto-; }
	rotated() { [ "$(scheduled | wc -l)" = 2 ] && [[ $(names) != *"$oldest"* ]]; }
	refused "as in snapshot=1h,keep=24" d volume create -o snapshot=hourly timed
	d volume create -o snapshot=1s,keep=2 timed
	refused "without this schedule" d volume create -o snapshot=2h timed
	d run --rm -v timed:/d bb:1 true
	t volume snapshot timed mine
	until_ok 30 scheduled
	has "$(t volume list --json)" next_snapshot
	oldest=$(scheduled | sed -n 1p)
	until_ok 60 rotated
	d volume rm timed
	has "$(names)" timed@mine
}

postgres() { # NODE SCRIPT: this machine's, through bind mounts; an image would cost seconds
	local dir mounts=()
	for dir in /usr /lib /lib64 /etc/passwd; do [ ! -e $dir ] || mounts+=(-v "$dir:$dir:ro"); done
	d run -d --name db -e "constraint:node==~$1" -v pgdata:/data "${mounts[@]}" -u 65534 \
		--tmpfs /var/run/postgresql:mode=1777 -e "PATH=/bin:$PG/bin" -e PGDATA=/data -e TZ=UTC \
		bb:1 sh -ec "$2; exec postgres -c fsync=off"
}

test_postgresql_comes_back_after_its_node_is_lost() {
	sql() { d exec db psql -qAt -d template1 -c "$1"; }
	unreachable() { [[ $(t volume list) == *unreachable* ]]; }
	PG=$(printf '%s\n' /usr/lib/postgresql/* | sort -V | tail -n 1)
	[ -x "$PG/bin/postgres" ] || skip "PostgreSQL is missing; run packaging/deps"
	d run --rm -e constraint:node==n1 -v pgdata:/data bb:1 busybox chown 65534 /data
	postgres n1 'initdb --no-sync --wal-segsize 1; busybox rm -r /data/base/[2-9]*'
	until_ok 120 test -e "$(files 1 pgdata)/postmaster.opts"
	until_ok 60 sql 'create table orders as select generate_series(1, 1000) as n'
	t volume snapshot pgdata
	sql "create table late as select 'after the snapshot'"
	d run -d --name counter --init --stop-timeout 60 -e constraint:node==n2 -v counted:/d bb:1 \
		sh -c ": >>/d/numbers; $COUNTER"
	until_ok 20 test -s "$(files 2 counted)/numbers"
	d run --rm -e constraint:node==n2 --volume-driver tritonnfs -v served:/d bb:1 true
	d create -e constraint:node==n1 -v served:/d bb:1 true
	touch "$(files 2 counted)/gate"
	refused "" t volume move counted n1 & # a move towards the node is half way through
	until_ok 60 moves_say stopping
	link_down 1
	rm "$(files 2 counted)/gate"
	wait $!
	until_ok 60 moves_say "node n1 is lost"
	until_is 60 "n2 running" place counter
	until_ok 60 unreachable
	t volume snapshot served # although one of its users cannot be frozen
	refused "volume pgdata is on node n1, which is lost" d create -v pgdata:/d bb:1 true

	until_ok 20 d rm -f db
	d volume rm pgdata
	d volume create -o from=pgdata@latest -o snapshot=1h,keep=24 pgdata
	postgres n3 true
	until_is 60 "500500|" sql "select sum(n), to_regclass('late') from orders"

	link_up 1
	until_ok 60 swept "$(files 1 pgdata)"
	grep -rq 'after the snapshot' "$C"/1/data/fs/removed/*/_data/pg_wal
	until_ok 60 sh -c "! '$TRITON' node list --run-dir '$RUN/3' | grep lost"
}
