# shellcheck shell=bash
# --privileged of an ordinary account, without and with the grant nesting.

account() { "$TRITON" account "$@" --run-dir "$RUN"; }
REMEDY="triton account allow me nesting"

test_privileged_gives_nothing_without_the_grant() {
	local flags usual socket=/var/run/docker.sock
	local view='grep -E "^(Cap|Seccomp:)" /proc/self/status; ls /dev
		cut -d " " -f 5,6 /proc/self/mountinfo; awk "NR == 1 { print \$2 != 0 }" /proc/self/uid_map'
	usual=$(run sh -c "$view")
	for flags in --privileged "--privileged --userns host" "--security-opt seccomp=unconfined" \
		"--security-opt seccomp:unconfined"; do
		# shellcheck disable=SC2086
		is "$(docker run --rm $flags busybox sh -c "$view" 2>"$TMP/said")" "$usual" "$flags"
		has "$(cat "$TMP/said")" "WARNING*gives this container nothing*$REMEDY"
	done
	exits 0 docker run --rm --privileged -v $socket:$socket busybox test -S $socket # a reaper
	has "$(api POST /services/create -d '{"Name": "job", "Mode": {"Replicated": {"Replicas": 0}}, "TaskTemplate":
		{"ContainerSpec": {"Image": "busybox", "Privileges": {"Seccomp": {"Mode": "unconfined"}}}}}')" "$REMEDY"
	docker service rm job

	exits 0 docker run --name fine --privileged busybox true
	is "$(inspect fine '{{.HostConfig.Privileged}} {{.State.Error}}')" "true "
	exits 1 docker run --name mounts --privileged busybox mount -t tmpfs none /tmp
	has "$(inspect mounts '{{.State.Error}}')" "--privileged gives*$REMEDY"
	docker run -d --name stopped --privileged busybox sleep 100
	docker stop -t 0 stopped
	is "$(inspect stopped '{{.State.ExitCode}} {{.State.Error}}')" "137 "
}

nesting_begin() {
	grep -q ' cgroup2 ' /proc/mounts || skip "there is no cgroup v2"
	account allow me nesting >/dev/null
	trap 'account deny me nesting >/dev/null; rm -rf "$TMP"' EXIT
}
box() { docker run -d --name box "$@" sleep 300 >/dev/null 2>"$TMP/said"; } # OPTION... IMAGE
within() { docker exec box sh -ec "$1"; }
capabilities() { docker run --rm "$@" busybox awk '/^CapEff/ { print $2 }' /proc/self/status 2>/dev/null; }
groups_of() { find /sys/fs/cgroup -type d -name "$1" 2>/dev/null || true; } # ID

test_the_grant_opens_mounts_and_namespaces_until_it_is_denied() {
	local flags all
	for flags in "--cap-add SYS_ADMIN" "--cap-add ALL" "--device /dev/fuse" \
		"--security-opt systempaths=unconfined"; do
		# shellcheck disable=SC2086
		refused "needs a grant*$REMEDY" docker create $flags busybox
	done
	nesting_begin
	has "$(account show me)" "Grants*nesting"
	refused "allow other nesting" as other docker create --cap-add SYS_ADMIN busybox
	for flags in "--device /dev/null" "--network host" "--pid host"; do
		# shellcheck disable=SC2086
		refused "operator accounts" docker create --privileged $flags busybox
	done
	all=$(printf %016x $(((2 << $(cat /proc/sys/kernel/cap_last_cap)) - 1)))
	is "$(capabilities --privileged) $(capabilities --security-opt seccomp=unconfined)" "$all $all"
	is "$(capabilities --cap-add SYS_ADMIN)" 00000000a82425fb
	is "$(capabilities)" 00000000a80425fb
	exits 0 docker run --rm --cap-add SYS_ADMIN busybox mount -t tmpfs none /tmp

	box --privileged --userns host --security-opt seccomp=unconfined --restart always -v /v busybox
	has_not "$(cat "$TMP/said")" "gives this container nothing"
	is "$(inspect box '{{.HostConfig.Privileged}} {{.HostConfig.SecurityOpt}}')" "true [seccomp=unconfined]"
	within 'cd /v; mkdir upper work root
		mount -t overlay -o userxattr,lowerdir=/bin,upperdir=upper,workdir=work none root
		rm root/ls; test -c upper/ls
		ip link add bridge0 type bridge; tunctl -t tap0; : <>/dev/fuse
		echo 1 >/proc/sys/net/ipv4/ip_forward
		unshare -rmpnf sh -ec "mount -t proc none /proc; mount -t sysfs none /sys"
		mkdir /new; mount -o bind /bin /new; unshare -m pivot_root /new /new
		mkdir /sys/fs/cgroup/job; echo $$ >/sys/fs/cgroup/job/cgroup.procs
		grep -qx 0::/job /proc/self/cgroup'
	exits 0 docker exec --privileged box true
	docker cp box:/bin/busybox "$TMP/busybox"
	docker cp "$TMP/busybox" box:/copied
	docker create --name plain busybox
	for flags in --network --pid --ipc; do
		refused "this container uses the grant" docker create --privileged $flags container:plain busybox
		refused "join container box, because it uses the grant" docker create $flags container:box busybox
	done

	has "$(account deny me nesting)" "killed*: box"
	wait_for 20 eval '[ "$(inspect box {{.State.Status}})" = exited ]' # despite its restart policy
	has "$(inspect box '{{.State.Error}}')" "down until docker start*$REMEDY"
	has "$("$TRITON" status --run-dir "$RUN")" "Container box of account me: *lost the right to nest"
	refused "$REMEDY" docker restart -t 0 box
	docker rm -fv box plain
}

test_a_service_can_be_scaled_to_0_after_a_deny() {
	nesting_begin
	docker service create -d --no-resolve-image --name job --init --cap-add ALL busybox sleep 300
	account deny me nesting
	refused "$REMEDY" docker service scale -d job=2
	docker service scale -d job=0
	refused "$REMEDY" docker service scale -d job=1
	docker service rm job
	wait_for 20 eval '[ ! "$(docker ps -aq)" ]'
}

# The rows of 85-breakout.sh that are not what the grant is for.
test_the_node_stays_closed() {
	local user
	nesting_begin
	. test/e2e/85-breakout.sh
	probe_image
	box --privileged -v kept:/kept:ro probe
	is "$(within 'awk "NR == 1 { print (\$2 >= 65536), \$3 }" /proc/self/uid_map')" "1 65536"
	set -- b14 b15 b16 b19 b20 b22 b25 audit reboot_ swapon_ acct_ quotactl_ quotactl_fd iopl_ \
		userfaultfd_ vhangup_ fanotify mount_named
	[ "$(uname -m)" != x86_64 ] || set -- "$@" i386_{keyctl,bpf,perf,syslog,handle,socketcall_{alg,vsock}}
	for user in 0 1000; do
		exits 0 docker run --rm --privileged -u $user probe probe "$@"
		exits 0 docker exec -u $user box probe "$@"
	done
	exits 0 docker exec box probe write /proc/sysrq-trigger /proc/sys/kernel/{core_pattern,modprobe,panic} \
		/proc/sys/vm/drop_caches /proc/sys/fs/file-max /sys/kernel/uevent_helper /sys/power/state
	exits 0 docker exec box probe read /proc/{kcore,kmsg,timer_list} /sys/kernel/debug/sched
	is "$(within 'find /dev -xdev -name .spare -prune -o -type b -print -o -type c -print | sort' | xargs)" \
		"$(printf '/dev/%s\n' full fuse net/tun null random tty urandom zero | xargs)"
	is "$(docker exec box ps -o comm | tail -n +2 | sort | xargs)" "ps sleep"
	refused "denied" within 'mount -o remount,bind,rw /kept'
	refused "Invalid argument" within 'umount /kept'
	refused "Read-only" within 'touch /kept/x'
	docker rm -f box
	docker volume rm kept
}

test_the_package_holds_for_all_groups_inside() {
	local id file
	nesting_begin
	box --privileged -m 128m --memory-swap 128m --pids-limit 30 busybox
	id=$(inspect box '{{.Id}}')
	if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
		is "$(within 'cat /sys/fs/cgroup/cgroup.controllers')" "cpuset cpu memory pids"
		within 'cd /sys/fs/cgroup; mkdir job; echo 1G >job/memory.max'
	else
		has "$(cat "$TMP/said")" "no limits of their own: its node has cgroup v1"
	fi
	for file in memory.max pids.max cpu.max cgroup.max.depth cgroup.freeze init.scope/cgroup.freeze; do
		exits 1 within "echo 1 >/sys/fs/cgroup/$file"
	done
	refused "Resource temporarily" within 'mkdir -p /sys/fs/cgroup/1/2/3/4/5/6/7/8'
	JOB='mkdir -p /sys/fs/cgroup/job; echo $$ >/sys/fs/cgroup/job/cgroup.procs'
	exits 137 within "$JOB"'; dd if=/dev/zero of=/dev/null bs=180M count=1'
	docker update -m 256m --memory-swap 256m box
	exits 0 within "$JOB"'; dd if=/dev/zero of=/dev/null bs=180M count=1'
	refused "fork" within "$JOB"'; trap "kill 0" EXIT; for i in $(seq 40); do sleep 9 & done'
	docker pause box
	docker unpause box
	# A frozen group at the greatest depth, with the first process in it.
	within 'cd /sys/fs/cgroup/1/2/3/4/5/6/7; echo 1 >cgroup.procs; echo 1 >cgroup.freeze; chmod 1000 ..'
	docker rm -f box
	wait_for 10 eval '[ ! "$(groups_of "$id")" ]'
}

test_filters_hold_for_a_network_inside() {
	nesting_begin
	docker network create --subnet 10.63.0.0/24 n
	docker run -d --name open --network n --ip 10.63.0.2 busybox httpd -f -p 80
	docker run -d --name db --network n --ip 10.63.0.3 -l com.triton.firewall=on busybox httpd -f -p 80
	box --privileged --network n busybox
	wait_for 10 within 'nc -w 1 10.63.0.2 80 -e true'
	# The filters are outside, so they still hold when the interface moves to an inner namespace.
	is "$(within 'ip=$(hostname -i)
		reaches() { nsenter -t $inner -n nc -w 1 $1 80 -e true 2>/dev/null && echo yes || echo no; }
		take() { nsenter -t $inner -n sh -ec "ip addr add $2/24 dev $1; ip link set $1 up"; }
		unshare -n sleep 100 >/dev/null 2>&1 &
		inner=$!
		while [ "$(readlink /proc/$inner/ns/net)" = "$(readlink /proc/1/ns/net)" ]; do sleep 0.1; done
		ip link set eth0 netns $inner
		take eth0 10.63.0.77
		reaches 10.63.0.2
		nsenter -t $inner -n ip addr flush dev eth0
		take eth0 $ip
		reaches 10.63.0.2
		reaches 10.63.0.3' | xargs)" "no yes no" "another's address, its own, a guarded port"
	docker rm -f box open db
	docker network rm n
}

test_the_disk_quota_holds_below_an_overlay() {
	nesting_begin
	findmnt -no OPTIONS -T "$DATA" | grep -q prjquota || skip "the data directory has no quotas"
	box --privileged --storage-opt size=32m -v /v busybox
	within 'cd /v; mkdir upper work root
		mount -t overlay -o userxattr,lowerdir=/bin,upperdir=upper,workdir=work none root'
	refused "quota" within 'fallocate -l 64M /v/root/large'
	refused "quota" within 'fallocate -l 64M /large'
	docker rm -fv box
}

test_execs_go_on_without_the_agent() {
	local agent
	nesting_begin
	box --privileged busybox
	agent=$(pgrep -P "$(shim_of box)" -x triton-agent)
	kill -KILL "$agent"
	wait_for 10 test ! -e "/proc/$agent"
	within 'mount -t tmpfs none /tmp; mkdir /sys/fs/cgroup/job; echo $$ >/sys/fs/cgroup/job/cgroup.procs'
	docker rm -f box
}

# A FUSE server that waits for its own answer outlives SIGKILL. Ids above 65535 are shared by all
# containers, so they do not say whose a mount is.
# limit test_a_hung_fuse_mount_does_not_keep_it_from_being_removed 60
test_a_hung_fuse_mount_does_not_keep_it_from_being_removed() {
	hang() { docker run -d --name "$1" --privileged probe probe hang /tmp "user_id=$2,group_id=$3"; }
	nesting_begin
	[ -c /dev/fuse ] || skip "there is no /dev/fuse"
	. test/e2e/85-breakout.sh
	probe_image
	hang low 0 65535
	hang high 100000 100000
	hang neighbour 100000 100000
	ready low && ready high && ready neighbour
	SECONDS=0
	timeout 60 docker rm -f low high
	[ $SECONDS -ge 4 ] || fail "they did not hang"
	exits 0 docker exec neighbour true # its server would end with its connection
	timeout 60 docker rm -f neighbour
}

test_what_runs_in_inner_groups_is_counted_and_billed() {
	local id billed='any(.lines[]; .package == "nests" and .kind == "running" and .minutes > 0)'
	nesting_begin
	. test/e2e/93-usage.sh
	"$TRITON" package add nests 100m --run-dir "$RUN"
	box --privileged -l com.joyent.package=nests busybox
	id=$(inspect box '{{.Id}}')
	within 'mkdir /sys/fs/cgroup/job; echo $$ >/sys/fs/cgroup/job/cgroup.procs
		dd if=/dev/zero of=/dev/shm/held bs=1M count=40
		until [ "$(cut -d " " -f 14 /proc/$$/stat)" -ge 20 ]; do
			i=0; while [ $((i += 1)) -lt 20000 ]; do :; done
		done'
	records
	is "$(usage_lines "$id" | tail -n 1 | jq '.memory.used >= 40 * 1048576')" true memory
	is "$(usage_sum "$id" .cpu_ns | awk '{ print ($1 >= 200000000) }')" 1 "processor time"
	docker rm -f box
	is "$("$TRITON" bill --as me --from "$(date -u -d yesterday +%F)" --json | jq "$billed")" true
	"$TRITON" package remove nests --run-dir "$RUN"
}

# Runs tests of another file, with --privileged for each container that they run.
nested_too() { # FILE TEST...
	local name
	nesting_begin
	docker() {
		[ "$1" != run ] || set -- run --privileged "${@:2}"
		command docker "$@"
	}
	exits 0 run mount -t tmpfs none /tmp
	# shellcheck source=/dev/null
	. "test/e2e/$1"
	for name in "${@:2}"; do
		"test_$name"
		containers_purge
	done
}

# limit test_the_tests_of_breakouts_hold 300
test_the_tests_of_breakouts_hold() {
	nested_too 85-breakout.sh b05_root_is_nobody_outside b06_nothing_of_the_machine_is_seen \
		b13_a_block_device_is_not_readable b28_a_memory_bomb_is_contained \
		b29_a_fork_bomb_is_contained b31_no_process_is_left
}

# limit test_the_tests_of_attacks_on_neighbours_hold 300
test_the_tests_of_attacks_on_neighbours_hold() {
	nested_too 56-attacks.sh n01_arp_replies_with_a_neighbours_address \
		n02_packets_with_a_neighbours_source_address n03_stealing_a_neighbours_mac_in_the_bridge \
		n04_promiscuous_sniffing n06_the_nodes_own_services
}

# limit test_the_tests_of_quotas_hold 300
test_the_tests_of_quotas_hold() {
	nested_too 54-quotas.sh a_container_fills_its_own_disk_only files_are_counted_as_well \
		a_volume_holds_what_its_container_may a_container_does_not_leave_its_quota
}
