# shellcheck shell=bash
# nodes 1
# dockerd as the judge of `triton deploy`: see test/cluster/lib/compose-judge.py.
# shellcheck disable=SC1091
. test/cluster/lib/dockerd.sh
. test/cluster/lib/project.sh

image_make() { # DOCKER...
	install -D test/cluster/lib/compose-program "$C/image/program"
	programs_tar >"$C/judge.tar"
	"$@" import - judge <"$C/judge.tar"
	# shellcheck disable=SC2016
	"$@" import -c 'HEALTHCHECK --interval=3s --retries=10 CMD wget -qO- $(hostname -i):8000' - judge-checked <"$C/judge.tar"
}

judge() { # FIRST-SEED COUNT PER-PROJECT
	local seed
	[ -e "$A/ann" ] || { accounts_begin && account ann; }
	trap 'dockerd_stop 5; for id in $(as ann service ls -q); do as ann service rm "$id"; done >/dev/null' EXIT
	dockerd_start 5 judge
	image_make old
	image_make as ann
	for ((seed = $1; seed < $1 + $2; seed += $3)); do
		project_begin "p$seed"
		at_home python3 "$ROOT/test/cluster/lib/compose-judge.py" "$TRITON" "unix://$RUN/old5.sock" $seed $((seed + $3 - 1))
	done
}

test_a_few_drawn_projects_see_what_they_see_on_dockerd() { judge 1 3 3; }
test_many_drawn_projects_see_what_they_see_on_dockerd() { judge "${FIRST_SEED:-4}" "${SEEDS:-20}" "${PER_PROJECT:-10}"; }

test_the_manual_lists_the_intended_differences() {
	diff <(sed 's/^[^ ]*/-/' test/cluster/lib/compose-differences) \
		<(sed -n '/^##* What differs/,$p' docs/applications/deploy.md | grep '^- ')
}

# Prints what a tool sees that drives the host with DOCKER, and its image IMAGE.
tool_sees() { # IMAGE DOCKER...
	local image=$1 path layers id o=com.docker.network.bridge
	d() { "${DOCKER[@]}" "$@"; }
	local DOCKER=("${@:2}") site=(--init "$image" busybox httpd -f -h /bin)

	d run --rm -v orders:/data "$image" true
	path=$(d volume inspect -f '{{.Mountpoint}}' orders)
	d run --rm -v "$path:/t" -v "$path/below:/b" "$image" sh -c 'echo tea >/t/file; echo milk >/b/file'
	d run --rm -v orders:/data "$image" cat /data/file /data/below/file

	d network create -o $o.host_binding_ipv4=127.0.0.1 -o $o.enable_icc=1 -o note=mine careful >/dev/null
	d network inspect -f '{{json .Options}}' careful
	d run -d --name careful --network careful -p 18080:80 "${site[@]}" >/dev/null
	d port careful
	d run -d --name wiki -p 18081:80 "${site[@]}" >/dev/null
	until_ok 10 d run --rm --network made "$image" busybox timeout 2 busybox wget -qO /dev/null 172.17.0.1:18081/sh
	d run --rm --ipc host "$image" sh -c 'busybox dd if=/dev/zero of=/dev/shm/judged bs=1M count=70 2>&1 | busybox grep out; busybox rm /dev/shm/judged' 2>/dev/null

	layers=$(d image inspect -f '{{json .RootFS.Layers}}' "$image")
	python3 test/e2e/lib/top-layer.py docker "$layers" top:1 | d load -q
	d run --rm top:1 /bin/cat /top
	for id in $(d ps -aq); do d rm -fv "$id" >/dev/null; done
}

test_tools_see_what_they_see_on_dockerd() {
	[ -e "$A/ann" ] || { accounts_begin && account ann; }
	trap 'dockerd_stop 5' EXIT
	dockerd_start 5 judge
	for host in "old" "as ann"; do
		$host network create --subnet 10.77.7.0/24 --ipv6 --subnet fd77::/64 made
	done
	old run -d --init --name donor -v /given busybox:1 sleep 1000
	python3 test/e2e/lib/recreate.py "$RUN/old5.sock" "" busybox:1 0
	tool_sees busybox:1 old >"$C/theirs"
	tool_sees bb:1 as ann | diff "$C/theirs" -
}
