# shellcheck shell=bash disable=SC2016
# The home of a shared volume moves, reboots or is replaced under its users.

# shellcheck disable=SC1091
. test/cluster/lib/shared.sh
# shellcheck disable=SC1091
. test/cluster/lib/shutdown.sh

shared_on() { # NODE VOLUME OPTION...
	d volume create --driver tritonnfs "${@:2}"
	d run --rm -e "constraint:node==n$1" -v "$2:/v" bb:1 true
}

# Two users, on n2 and n3, with all kinds of state in the volume of their name.
state_build() { # NAME
	obedient "$1-a" 2 -v "$1:/v" --tmpfs /v/d/below
	obedient "$1-b" 3 -v "$1:/v"
	says "$1-a" 'os.chdir("/v/d"), os.mkdir("many"), [put(f"many/{i}") for i in range(400)]' ok
	says "$1-a" '(ls := os.scandir("many"), seen := [next(ls).name], put("below/f"))' ok
	says "$1-a" '(f := rw("f"), ino := os.fstat(f).st_ino, fcntl.flock(f, fcntl.LOCK_EX))' ok
	says "$1-a" 'fcntl.lockf(f, fcntl.LOCK_EX, 9), fcntl.lockf(f, fcntl.LOCK_UN, 1, 4)' ok
	says "$1-a" '(gone := rw("gone"), os.write(gone, b"deleted"), os.unlink("/v/gone"))' ok
	says "$1-a" '(ln := rw("old"), os.link("/v/old", "new"), os.unlink("/v/old"))' ok
	says "$1-a" '(put("/v/m"), m := mmap.mmap(rw("m"), 0), m.write(b"DA"))' ok
	says "$1-b" '(f := rw("f"), os.rename("/v/f", "/v/g"))' ok
	echo 'fcntl.flock(f, fcntl.LOCK_EX)' >"$C/$1-b.in" # it waits
}

state_check() { # NAME HOME
	local result
	! read -r -t 0.2 result <"$C/$1-b.out" || fail "the lock was lost: $result"
	says "$1-a" 'fcntl.flock(f, fcntl.LOCK_UN)' ok
	read -r -t 60 result <"$C/$1-b.out"
	is "$result" ok
	says "$1-b" 'str([outcome(fcntl.lockf, f, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, i) for i in (3, 4, 5, 9)])' \
		"['EAGAIN', None, 'EAGAIN', None]"
	says "$1-b" 'get("/v/m")' EPERM
	says "$1-a" 'os.pread(gone, 9, 0) + get("/v/d/below/f")' "b'deleteddata'"
	says "$1-a" 'os.getcwd()' /v/d
	says "$1-a" 'str(os.stat("/v/g").st_ino == os.fstat(f).st_ino == ino)' True
	says "$1-a" 'str(sorted(map(int, seen + [e.name for e in ls])) == list(range(400)))' True
	says "$1-a" 'os.write(f, b"renamed "), os.write(ln, b"linked "), m.write(b"T"), m.close()' ok
	says "$1-a" 'os.rename("new", "many/new"), os.link("many/new", "/v/new")' ok
	d rm -f "$1-a" "$1-b"
	until_is 20 "renamed linked DATa" cat "$(files "$2" "$1")"/{g,new,m}
}

test_open_files_and_locks_survive_an_abort_and_a_move() {
	local stopped move
	shared_on 1 kept
	idle slow 3 -v kept:/v
	stopped=$(servers 1)
	state_build kept
	kill -STOP "$stopped" # which keeps the move from its last pass
	refused "stays on node n1" t volume move kept n3 &
	move=$!
	until_ok 30 compgen -G "$C/1/data/fs/checkpoints/operator/kept/*"
	t volume abort kept
	kill -CONT "$stopped"
	wait $move
	says kept-a 'put("/v/aborted")' ok
	[ -e "$(files 1 kept)/aborted" ]
	d rm -f slow

	has "$(t volume move kept n2)" "2 of its users kept running"
	is "$(servers 1)" ""
	state_check kept 2
}

test_users_wait_for_a_home_that_reboots() {
	local call
	shared_on 1 stays
	d create --name anchor -e constraint:node==n1 -v stays:/v -v /etc:/host:ro bb:1 true
	state_build stays
	d run -d --name impatient -e constraint:node==n2 -v stays:/v bb:1 sh -c 'exec sleep 1000 >/v/out'
	idle patient 3 -v stays:/v
	shut_down 1
	sh_in patient 'echo waited >/v/late' &
	call=$!
	until_ok 20 d stop -t 1 impatient
	[ -z "${TEST_LONG:-}" ] || sleep 35
	boot 1
	wait $call
	is "$(cat "$(files 1 stays)/late")" waited
	state_check stays 1
	d rm -f anchor impatient patient
}

test_writers_lose_nothing_in_a_move() {
	local i how
	shared_on 1 busy
	touch "$(files 1 busy)/flock"
	for i in 2 3; do
		with_python "w$i" $i -v busy:/v
		python_in $i "w$i" flow "/v/flow$i" >"$C/flow$i" &
		for how in flock lockf; do python_in $i "w$i" count $how >"$C/count.$how.$i" & done
	done
	until_ok 30 test -s "$C/count.lockf.3"
	all_count
	t volume move busy n3
	all_count
	for i in 2 3; do sh_in "w$i" ': >/tmp/stop'; done
	wait
	is "$(cat "$C"/flow? | xargs)" "True True"
	for how in flock lockf; do
		is "$(sort -n "$C/count.$how".*)" "$(seq $((10#$(cat "$(files 3 busy)/$how"))))"
	done
	d rm -f w2 w3
}

ann() { as ann "$@"; }
serving() { ann service ps --format '{{.Node}} {{.CurrentState}}' web | awk '$2 == "Running" { print $1 }' | sort | xargs; }
task_on() { ann ps --filter name=^web --format '{{.ID}} {{.Label "com.triton.node"}}' | awk -v n="$1" '$2 == n { print $1 }'; }
started() { ann inspect -f '{{.State.StartedAt}}' "$@"; }

test_no_request_to_a_service_fails() {
	local others before
	accounts_begin && account ann
	ann network create -d overlay --attachable site
	ann volume create --driver tritonnfs pages
	ann run --rm -e constraint:node==n1 -v pages:/v bb:1 sh -c 'echo page >/v/index.html'
	ann service create -d --no-resolve-image --name web --network site --init -p 8080:80 \
		--replicas 3 --replicas-max-per-node 1 --mount src=pages,dst=/v bb:1 \
		sh -c 'sleep 0.5; exec httpd -f -h /v'
	until_is 60 "n1 n2 n3" serving
	ann run -d --name client --network site -e constraint:node==n3 bb:1 sh -c \
		'while :; do wget -qO- http://web/ 2>&1; sleep 0.05; done'
	others=("$(task_on n2)" "$(task_on n3)")
	before=$(started "${others[@]}")
	t volume move --account ann pages n2
	until_is 60 "n1 n2 n3" serving
	t volume move --account ann pages n1
	is "$(started "${others[@]}")" "$before"

	ann service update -d --no-resolve-image --replicas-max-per-node 2 --update-monitor 100ms --force web
	until_is 90 completed ann service inspect -f '{{with .UpdateStatus}}{{.State}}{{end}}' web
	[ "$(task_on n1)" ]
	others=("$(task_on n2)" "$(task_on n3)")
	before=$(started "${others[@]}")
	t node drain n1 --move-data
	until_ok 60 eval '[[ $(serving) == "n2 n"[23]" n3" ]]'
	is "$(started "${others[@]}")" "$before"
	is "$(ann logs client | sort -u)" page
	t node activate n1
	ann rm -f client
	ann service rm web
}

test_a_move_replaces_the_tasks_of_a_service_that_runs_only_on_the_home() {
	[ -e "$A/ann" ] || { accounts_begin && account ann; }
	ann network create -d overlay --attachable crowd
	ann volume create --driver tritonnfs crowd
	ann run --rm -e constraint:node==n1 -v crowd:/v bb:1 sh -c 'echo page >/v/index.html'
	t datacenter set rebalance off
	t node drain n2 && t node drain n3
	ann service create -d --no-resolve-image --name web --network crowd --init -p 8081:80 \
		--replicas 2 --mount src=crowd,dst=/v bb:1 sh -c 'sleep 1; exec httpd -f -h /v'
	until_is 60 "n1 n1" serving
	t node activate n2 && t node activate n3
	ann run -d --name client --network crowd -e constraint:node==n3 bb:1 sh -c \
		'while :; do wget -qO- http://web/ 2>&1; sleep 0.05; done'
	until_ok 30 eval 'ann logs client | grep -q page'
	t volume move --account ann crowd n2
	until_ok 60 eval '[[ $(serving) == n?" n"[23] ]]'
	is "$(ann logs client 2>&1 | sort -u)" page
	t datacenter set rebalance on
	ann rm -f client
	ann service rm web
}

test_a_snapshot_freezes_writers_on_other_nodes() {
	local i
	shared_on 1 instant
	(cd "$(files 1 instant)" && seq -f m%g 2000 | xargs touch) # a pass takes time from a to z
	d run -d --name pairs -e constraint:node==n2 -v instant:/v bb:1 sh -c \
		'exec 3>>/v/a 4>>/v/z; while :; do echo >&3; echo >&4; done'
	until_ok 30 test -s "$(files 1 instant)/z"
	for i in 1 2; do t volume snapshot instant s$i; done
	d rm -f pairs
	for i in 1 2; do
		d volume create -o from=instant@s$i -o node=n3 copy$i
		[[ $(($(wc -c <"$(files 3 copy$i)/a") - $(wc -c <"$(files 3 copy$i)/z"))) == [01] ]]
	done
}

ticking() { # NAME NODE VOLUME: it appends the uptime to a file of its name
	d run -d --name "$1" --stop-timeout 0 -e "constraint:node==n$2" -v "$3:/v" bb:1 sh -c \
		"while :; do cat /proc/uptime >>/v/$1; sleep 0.1; done"
}
ticks() { until_ok 60 counted_beyond "$1" "$(($(counted "$1") + 1))"; } # FILE
longest_pause() { awk 'NR > 1 && $1 - last > most { most = $1 - last } { last = $1 } END { print int(most) }' "$1"; }

readdress() { # NODE HOST: the last part of its address
	node_stop "$1"
	on "$1" ip -4 addr flush dev e0
	on "$1" ip addr add "10.77.0.$2/24" dev e0
	on "$1" ip route replace default via 10.77.0.254
	serve_start "$1" --peer "10.77.0.$2:2377"
}

test_one_mounts_trouble_stays_on_its_node() {
	local pause
	shared_on 1 ticks
	ticking troubled 2 ticks
	ticking healthy 1 ticks
	ticks "$(files 1 ticks)/healthy"
	# Of writers that share a file, one waits for the other in the kernel, and cannot be frozen.
	d exec -d troubled sh -c 'exec >>/v/log; for i in 1 2 3; do while echo; do sleep 0.05; done & done; wait'
	until_ok 30 test -s "$(files 1 ticks)/log"
	readdress 2 22
	until_ok 30 docker_at 1 exec troubled true
	t volume snapshot ticks
	ticks "$(files 1 ticks)/troubled"
	pause=$(longest_pause "$(files 1 ticks)/healthy")
	[ "$pause" -lt $((2 * PATIENCE)) ] || fail "the healthy user paused for $pause s"

	t volume restore ticks latest
	ticks "$(files 1 ticks)/troubled"
	d rm -f troubled healthy
	readdress 2 2
}
