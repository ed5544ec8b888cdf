# shellcheck shell=bash
# The parts of test/bench/run that show what files cost in a container: storm, page, fio. The same
# ten layers are an image of triton and of dockerd, a chroot with all of them copied together, and
# a chroot on a plain overlay mount. The last is the floor for any runtime that uses overlayfs.

FILES=$E2E/files
STORM_DIRS=$(echo /usr/lib/app/{0..9})

files_layers() {
	local i
	mkdir -p "$FILES"/{0..9} && tar -C "$FILES/0" -xf "$E2E/busybox.tar" &&
		cp build/bench/storm "$FILES/0" || return 1
	{ printf '%s\n' /usr/sbin/nginx /usr/bin/fio
	  "$ROOT/packaging/libraries" /usr/sbin/nginx /usr/bin/fio; } | sort -u |
		xargs cp -L --parents -t "$FILES/0"
	head -c 4096 /dev/urandom >"$FILES/0/home/page"
	cat >"$FILES/0/nginx.conf" <<-END
		daemon off; pid /dev/shm/pid; error_log stderr; events {}
		http {
			$(printf '%s_temp_path /dev/shm; ' client_body proxy fastcgi uwsgi scgi)
			access_log off;
			server { listen 7000; root /home; }
		}
	END
	for i in {0..9}; do
		mkdir -p "$FILES/$i/usr/lib/app/$i" && build/bench/storm make "$FILES/$i/usr/lib/app/$i" ||
			return 1
	done
}

files_archive() { # to stdout, as `docker save` writes it
	local i
	for i in {0..9}; do tar -C "$FILES/$i" -cf "$FILES/$i.tar" .; done
	(cd "$FILES" && sha256sum {0..9}.tar | jq -Rn '{ architecture: "amd64", os: "linux", config: {},
		rootfs: { type: "layers", diff_ids: [inputs | "sha256:" + .[:64]] } }' >config.json &&
		jq -n '[{ Config: "config.json", RepoTags: ["files:latest"],
			Layers: [range(10) | "\(.).tar"] }]' >manifest.json &&
		tar -c manifest.json config.json {0..9}.tar)
}

files_prepare() {
	local i
	[ ! -d "$FILES" ] || return 0
	files_layers && files_archive >"$E2E/files.tar" && ours load -qi "$E2E/files.tar" >/dev/null &&
		peer load -qi "$E2E/files.tar" >/dev/null || return 1
	mkdir "$FILES"/{chroot,overlay,upper,work}
	for i in {0..9}; do cp -a "$FILES/$i/." "$FILES/chroot"; done
	sync -f "$FILES"
}

files_bare() { # chroot|overlay COMMAND...: replaces the shell
	# shellcheck disable=SC2016
	exec setpriv --pdeathsig KILL unshare --net --mount --pid --kill-child sh -c '
		cd "$1" && root=$2 && shift 2 && ip link set lo up || exit
		[ "$root" = chroot ] ||
			mount -t overlay -o lowerdir=9:8:7:6:5:4:3:2:1:0,upperdir=upper,workdir=work none overlay
		mount --rbind /dev "$root/dev" && mount -t tmpfs shm "$root/dev/shm" &&
		chroot --userspec "$0:$0" "$root" "$@"; exit' "${files_user:-1000}" "$FILES" "$@"
}

# A second dockerd, whose containers have a user namespace as triton's do. The machine's own
# /etc/subuid stays as it is.
remapped() { peer -H "unix://$RUN/remapped.sock" "$@"; }

# It has a network namespace of its own, since --bridge none deletes docker0.
remapped_start() {
	printf '%s:900000000:65536\n' nobody nogroup >"$E2E/subuid"
	# shellcheck disable=SC2016
	in_peer setsid unshare -m -n --propagation private sh -c '
		mount --bind "$0" /etc/subuid && mount --bind "$0" /etc/subgid && exec "$@"' "$E2E/subuid" \
		dockerd --config-file "$E2E/dockerd.json" --data-root "$E2E/remapped" --exec-root "$RUN/remapped" \
		--pidfile "$RUN/remapped.pid" -H "unix://$RUN/remapped.sock" --cgroup-parent "/$PEER" \
		--storage-driver overlay2 --log-level error --userns-remap nobody:nogroup --bridge none \
		--iptables=false >"$E2E/remapped.log" 2>&1 </dev/null &
	until_ok 20 remapped version && remapped load -qi "$E2E/files.tar" >/dev/null && return 0
	tail -5 "$E2E/remapped.log"
	return 1
}

remapped_stop() { # which also stops its containers
	local pid
	pid=$(cat "$RUN/remapped.pid" 2>/dev/null) || return 0
	kill "$pid" && until_ok 20 not_alive "$pid"
}

files_docker() { # CASE ARGUMENT...
	case $1 in
	dockerd) peer "${@:2}" ;;
	dockerd-userns) remapped "${@:2}" ;;
	*) ours "${@:2}" ;;
	esac
}

# --- stat and open: each round in a new container, for the first lookups ---

storm_round() { # CASE
	# shellcheck disable=SC2206
	local storm=(/bin/taskset -c "$SERVER_CPU" /storm $STORM_DIRS)
	case $1 in
	chroot) (files_bare "$1" "${storm[@]}") ;;
	*) files_docker "$1" run --rm --network none -m 2g -u "$files_user" files "${storm[@]}" ;;
	esac >>"$E2E/storm.$files_user.$1"
}

# Root owns the directories. For other users the kernel looks for ACLs, which is dearer on idmapped layers.
part_storm() {
	local call name files_user cases=(dockerd triton chroot)
	for files_user in 0 1000; do
		files_prepare && rounds_run storm_round "${cases[@]}" >/dev/null || return 1
		for call in first stat miss open read; do
			for name in "${cases[@]}"; do
				awk -v call=$call -v name="$name" '$1 == call { print n++, name, 1e6 / $2, $2 / 1000 }' \
					"$E2E/storm.$files_user.$name"
			done | rounds_table "$call by uid $files_user, per CPU ms" "${cases[@]}"
		done
	done
}

# --- nginx opens and reads its page for each request; over loopback, so only the root differs ---
# Rates here are per second of the server's own CPU time: neither the client nor other load limits that.

declare -A page_pid
page_ready() { nsenter -n -t "${page_pid[$1]}" curl -sf -m 1 --noproxy '*' http://127.0.0.1:7000/page; }
page_cpu_ns() { # PID: of its last descendant, the worker
	local child
	if child=$(pgrep -n -P "$1"); then page_cpu_ns "$child"; else cut -d' ' -f1 "/proc/$1/schedstat"; fi
}

page_round() { # CASE
	local before count ns
	before=$(page_cpu_ns "${page_pid[$1]}")
	count=$(on_client_cpu nsenter -n -t "${page_pid[$1]}" wrk -t 1 -c 32 -d 3 http://127.0.0.1:7000/page |
		awk '/ requests in / { print $1 }')
	ns=$(($(page_cpu_ns "${page_pid[$1]}") - before))
	echo "$((count * 1000000000 / ns)) $count $((ns / 1000))"
}

page_start() { # CASE
	local nginx=(/usr/sbin/nginx -e stderr -p /dev/shm -c /nginx.conf) volume=()
	[ "$1" != triton-volume ] || volume=(-v /home)
	case $1 in
	chroot | overlay)
		files_bare "$1" "${nginx[@]}" &
		page_pid[$1]=$! ;;
	*)
		files_docker "$1" run -d --name "page-$1" --network none -m 2g -u 1000 "${volume[@]}" \
			files "${nginx[@]}" >/dev/null &&
			page_pid[$1]=$(files_docker "$1" inspect -f '{{.State.Pid}}' "page-$1") || return 1 ;;
	esac
	until_ok 10 page_ready "$1" && pin_server "${page_pid[$1]}"
}

part_page() {
	local name cases=(chroot overlay dockerd dockerd-userns triton triton-volume) failed=
	files_prepare && remapped_start || return 1
	for name in "${cases[@]}"; do page_start "$name" || failed=$name; done
	if [ "$failed" ]; then
		echo "bench: nginx did not start in $failed"
	else
		rounds_compare_at_once "nginx, requests per CPU second" page_round "${cases[@]}"
	fi
	{
		kill -KILL "${page_pid[chroot]}" "${page_pid[overlay]}"
		wait "${page_pid[chroot]}" "${page_pid[overlay]}"
		ours rm -fv page-triton page-triton-volume
		peer rm -f page-dockerd
		remapped rm -f page-dockerd-userns
		remapped_stop
	} &>/dev/null
}

# --- fio on one file: in a volume, and by the volume's path on the node ---

fio_round() { # CASE; the job is $fio_job
	# shellcheck disable=SC2206
	local job=(/usr/bin/fio --name=bench --size=64m --bs=4k --time_based --thread
		--runtime="${fio_time:-500ms}" --invalidate=0
		--cpus_allowed="$SERVER_CPU" --output-format=json $fio_job)
	if [ "$1" = bare ]; then
		"${job[@]}" --filename="$(echo "$DATA"/fs/volumes/*/fio/_data)/file"
	else
		ours exec fio "${job[@]}" --filename=/volume/file
	fi | jq -r '.jobs[0] | "\(.read.iops + .write.iops) \(.read.total_ios + .write.total_ios) " +
		"\(.job_runtime * 10 * (.usr_cpu + .sys_cpu) | floor)"'
}

part_fio() {
	local fio_job
	files_prepare && ours run -d --name fio -m 2g -v fio:/volume files /bin/sleep 1000 >/dev/null &&
		ours exec fio /bin/dd if=/dev/urandom of=/volume/file bs=1M count=64 conv=fsync 2>/dev/null ||
		return 1
	for fio_job in --rw=randread "--rw=randread --direct=1" "--rw=randwrite --direct=1"; do
		rounds_compare "IOPS, ${fio_job//--/}" fio_round bare triton
		fio_time=3s rounds_compare_at_once "${fio_job//--/}, at once" fio_round bare triton
	done
	ours rm -f fio >/dev/null && ours volume rm fio >/dev/null
}
