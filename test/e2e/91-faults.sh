# One system call of the node fails (fault.c), each in its turn. Then what was asked for fails with a sentence, or is just what it is without the fault: never less
# confined, never a part of it, never without an end. A bystander notices nothing (reliability.md 3.7, D07).
#
# Usually only calls that once broke this are walked. FAULTS is a regular expression of others: FAULTS=. E2E_LIMIT=2000 walks all.

. test/e2e/90-survival.sh

# Where it does not hold (docs/guarantees.md, "Failing system calls").
EXCUSED='shim write .*/log |'                                          # a line that the disk does not take is lost
EXCUSED+='shim (open /proc/self/fd/N|seccomp -|clone -) |'             # a shim that cannot confine itself kills its container, and says so in its log
EXCUSED+='shim (openat|read) (/N/)?(memory|cpu)[.]|top (openat|read) |node (openat|read) .*cgroup.procs|' # a figure or a process is missing for one look
EXCUSED+='archive (dup -|[a-z0-9]+ (.*/)?(etc|hosts|hostname|resolv.conf|mtab)) ' # in doubt /etc counts as changed

bystander_is_well() {
	[ "$(timeout 10 docker exec bystander sh -c 'nslookup -type=a bystander >/dev/null && cat /proc/1/comm')" = httpd ] &&
		curl -sf -m 2 -o /dev/null http://127.0.0.1:28777/hostname
}

# The test has these three: `act` under the fault, `look` at what came of it, `tidy` whatever did. What the first two print must be as without a fault.
look() { :; }
tidy() { docker rm -fv subject; }
followed() { descent "$(role_pid node)"; }

under_fault() { # PATTERN: sets `status`; 1: no call was left
	local tracer
	"$TMP/fault" "$TMP/met" "$1" $(followed) >"$TMP/ready" &
	tracer=$!
	read -r <"$TMP/ready"
	status=0
	act >"$TMP/said" 2>"$TMP/why" || status=$?
	kill $tracer 2>/dev/null || true
	wait $tracer
}

docker() { command timeout -s KILL $((7 * PATIENCE)) docker "$@"; }

faults() { # PATTERN
	local status call broke=
	[ "$(uname -m)" = x86_64 ] || skip "fault.c knows the registers of x86-64 only"
	cp "$ROOT/build/fault" "$TMP/" 2>/dev/null || musl-gcc -static -O1 -o "$TMP/fault" test/e2e/lib/fault.c # an emulated machine has no compiler (test/vm/run)
	mkfifo "$TMP/ready"
	docker run -d --name bystander -p 28777:80 busybox httpd -f -h /etc >/dev/null
	{ act; look; } >"$TMP/usual"
	tidy >/dev/null 2>&1
	while under_fault "${FAULTS:-$1}"; do
		call=$(tail -1 "$TMP/met")
		if [[ $call =~ $EXCUSED ]]; then
			:
		elif [ $status = 0 ]; then
			look >>"$TMP/said" 2>&1 || true
			diff "$TMP/usual" "$TMP/said" >"$TMP/diff" || broke+="$call: $(sed -n 2,4p "$TMP/diff" | xargs | cut -c -150)"$'\n'
		elif [ $status = 137 ] || [ ! -s "$TMP/why" ]; then
			broke+="$call: status $status $(head -c 100 "$TMP/why")"$'\n'
		fi
		until_ok 5 tidy || fail "$broke$call: $(tidy 2>&1)"
		until_ok 3 bystander_is_well || fail "$broke$call: the bystander is not well"
	done
	tidy >/dev/null 2>&1
	echo "${FUNCNAME[1]} $(wc -l <"$TMP/met")" >>"$ROOT/build/faults"
	[ -z "$broke" ] || fail "$broke"
	[ "${FAULTS:-}" ] || [ -s "$TMP/met" ] || fail "no call is $1 any more"
}

CONFINEMENT='id; echo $HOME; grep -E "^(Cap|Seccomp:|NoNewPrivs)" /proc/self/status; wc -l </proc/self/uid_map; grep -c ^NSpid /proc/self/status
	cut -d" " -f2-4 /proc/mounts | cut -d, -f1 | uniq | sort; ls /sys/class/net; head -1 /proc/meminfo; nproc; ulimit -n
	cd /proc/sys/net/ipv4; cat ping_group_range ip_unprivileged_port_start; ip route | wc -l; ls /home'

# limit test_start 120
test_start() {
	EXCUSED+='|shim (socketpair - #[23]|(openat2|read) .*/net/(sockstat|protocols) )' # ip gets no socket when those that there are cannot be counted
	act() { docker run --name subject -u 1000 -m 128m -v /etc busybox sh -c "$CONFINEMENT"; }
	look() { docker logs subject >"$TMP/logged" && grep -c -m 1 ^CapEff "$TMP/logged"; } # no pipe: grep would leave docker with SIGPIPE
	faults 'init (openat2 (/proc/(keys|sys)|proc/meminfo|/etc/passwd)|fsopen sysfs) #1|shim (epoll_create1|signalfd4|openat2 log)|node read .*cpuset.*effective.* #[12]'
}

test_exec() {
	as boss docker run -d --name subject --uts host -u 1000 busybox sleep 1000 >/dev/null
	act() { DOCKER_CERT_PATH=$HOME/.triton/docker/boss docker exec subject sh -c "$CONFINEMENT"; }
	tidy() { :; }
	faults 'exec openat2 /etc/passwd|shim epoll_ctl'
}

# A little of all that a layer can hold.
sample() {
	python3 - "$TMP/sample.tar" <<-'END'
		import io, sys, tarfile
		with tarfile.open(sys.argv[1], "w", format=tarfile.PAX_FORMAT) as tar:
		    for name, kind, link in ("s", tarfile.DIRTYPE, ""), ("s/file", tarfile.REGTYPE, ""), ("s/soft", tarfile.SYMTYPE, "file"):
		        entry = tarfile.TarInfo(name)
		        entry.type, entry.linkname, entry.uid, entry.mode = kind, link, 7, 0o755
		        if entry.isfile():
		            entry.size, entry.pax_headers = 4, {"SCHILY.xattr.user.kept": "yes"}
		        tar.addfile(entry, io.BytesIO(b"text"))
	END
	docker run --name source busybox sh -c 'rm -r /usr /bin/vi; mkdir /usr'
	docker cp - source:/ <"$TMP/sample.tar"
}

files() { # a tar stream, without times
	python3 -c 'import sys, tarfile
for e in sorted(tarfile.open(fileobj=sys.stdin.buffer, mode="r|"), key=lambda e: e.name):
    print(e.name, e.type, e.size, e.mode, e.uid, e.linkname, e.pax_headers.get("SCHILY.xattr.user.kept"))'
}

makes_an_image() {
	look() { docker create --name subject made sh >/dev/null; docker export subject | files; }
	tidy() { docker rm -f subject && docker rmi -f made && docker image prune -f; }
}

# limit test_commit 120
test_commit() {
	sample
	makes_an_image
	act() { docker commit source made >/dev/null; }
	faults 'archive f(get|list)xattr .*/(usr|file) #1'
}

# limit test_build 120
test_build() {
	sample
	docker commit source source >/dev/null
	mkdir "$TMP/context"
	cp "$TMP/sample.tar" "$TMP/context"
	printf 'FROM busybox\nCOPY --from=source /s/* /t/\nADD sample.tar /\n' >"$TMP/context/Dockerfile"
	makes_an_image
	act() { DOCKER_BUILDKIT=0 docker build -q --no-cache -t made "$TMP/context" >/dev/null; }
	faults 'build (openat2 s/soft|read .*sample.tar|fsetxattr .*file) #1'
	docker rmi source >/dev/null
}

# limit test_save_and_load 120
test_save_and_load() {
	sample
	docker import "$TMP/sample.tar" source >/dev/null
	makes_an_image
	act() { docker tag source made && docker save -o "$TMP/saved.tar" made && docker rmi made >/dev/null && docker load -i "$TMP/saved.tar"; }
	faults 'save read .* #1'
	docker rmi source >/dev/null
}

# limit test_push_and_pull 120
test_push_and_pull() {
	need_registry
	. test/e2e/61-push.sh
	login
	sample
	makes_an_image
	act() {
		local name=$REGISTRY/faults/$RANDOM$RANDOM
		docker import "$TMP/sample.tar" $name && docker push $name && docker rmi $name && docker pull $name && docker tag $name made && docker rmi $name
	} >/dev/null
	faults 'pu(sh|ll) connect - #1'
}

# A network that is new on the node: its rules, its names, a port, and a container that joins it while it runs.
# limit test_network 120
test_network() {
	followed() { role_pid node; }
	act() {
		docker network create --subnet 10.67.0.0/24 fresh >"$TMP/id" && docker network connect fresh subject &&
			docker run -d --name serves --network fresh -p 28778:80 busybox httpd -f -h /etc >/dev/null
	}
	look() {
		until_ok 2 curl -sf -m 1 http://127.0.0.1:28778/passwd && docker exec serves ping -c 1 -W 2 subject | grep -c ttl
		local ns=--net=$RUN/netns/$(cat "$TMP/id") last # of its uplink's address, which depends on whether the network before is gone yet
		last=$(nsenter "$ns" ip -4 -o address show up0 | grep -oP '\d+(?=/31)')
		nsenter "$ns" nft -s -t list ruleset | sed "s/198.19.0.$last\b/UPLINK/g; s/198.19.0.$((last - 1))\b/NODE/g"
	}
	tidy() { docker rm -f subject serves && docker network rm -f fresh && docker run -d --name subject busybox sleep 1000; }
	tidy >/dev/null 2>&1
	faults 'node (socket|setns) -'
}

test_cp() {
	sample
	docker create --name subject busybox >/dev/null
	act() { docker cp - subject:/ <"$TMP/sample.tar" && docker diff source && docker cp subject:/s - >"$TMP/out.tar"; }
	look() { files <"$TMP/out.tar"; }
	tidy() { docker rm -f subject && docker create --name subject busybox; }
	faults 'archive (fsetxattr .*file|openat s) #1'
}

test_logs_and_top() {
	docker run -d --name subject --log-opt max-size=1k --log-opt max-file=3 busybox sh -c 'seq 30; echo ready; exec sleep 1000' >/dev/null
	ready subject
	act() { docker logs subject && docker logs --tail 20 subject && docker top subject -o pid,comm; }
	tidy() { :; }
	faults 'logs (openat2?|p?read(64)?) .*log.N #1'
}

test_stop_and_remove() {
	tidy() {
		docker rm -f subject && docker run -d --name subject busybox sh -c 'trap "exit 7" TERM; echo ready; sleep 1000 & wait' && ready subject
	}
	tidy >/dev/null 2>&1
	act() { docker pause subject && docker unpause subject && docker kill -s TERM subject && docker wait subject && docker rm subject; }
	faults 'node connect - #1'
}

roles_of_serve() { pgrep -P "$(serve_pid)" "triton-($1)"; } # not by its file of roles, which a fault leaves old

# limit test_a_new_node_role 120
test_a_new_node_role() {
	followed() { serve_pid; }
	act() { kill -KILL $(roles_of_serve node); until_ok 5 docker top bystander; }
	look() { inspect bystander '{{.State.Pid}}'; }
	tidy() { :; }
	faults 'node (connect -|openat2 shim|openat N|getdents64 .*shim) #1'
}

# limit test_the_other_roles_anew 120
test_the_other_roles_anew() {
	followed() { serve_pid; }
	act() { kill -KILL $(roles_of_serve 'state|api|peer|sched|dns'); until_ok 10 all_roles_work; }
	tidy() { docker rm -f asks && [ "$(roles_of_serve . | wc -l)" = 7 ]; }
	faults 'triton (socketpair - #2|epoll_ctl - #1)$'
}

# It used what it did before it fell asleep, however often that is looked at.
test_usage() {
	. test/e2e/93-usage.sh
	id=$(docker run -d busybox sh -c 'ping -c 1 -s 60000 192.0.2.2; echo ready; exec sleep 10000')
	ready "$id"
	followed() { role_pid node; }
	act() { records; }
	look() { records; usage_sum "$id" .cpu_ns; echo $(($(usage_sum "$id" '.network[0].sent') / 50000)); }
	tidy() { :; }
	faults 'meter (openat2 last|openat cpu(acct.usage|.stat)) #[12]'
}
