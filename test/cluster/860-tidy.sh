# shellcheck shell=bash disable=SC2016
# nodes 0
# A node that makes room on its disk, and services that spread to a node that is back.
# shellcheck disable=SC1091
. test/cluster/lib/tenant.sh
# shellcheck disable=SC1091
. test/cluster/lib/registry.sh

tidy_begin() { # the third node is a worker with a disk of its own
	if [ ! -e "$C/3" ]; then
		[ -e /dev/loop-control ] || skip "there are no loop devices"
		NODES=2 cluster_create
		place_create 3
		mkdir -p "$C/3/data"
		mke2fs -q -t ext4 -m 0 -N 65536 -J size=16 -O sparse_super2,^resize_inode "$C/3/disk" 128G
		mount -o loop,noinit_itable,nobarrier "$C/3/disk" "$C/3/data"
		rm -d "$C/3/disk" "$C/3/data/lost+found"
		serve_start 3 --join 10.77.0.1:2377 --token "$(token 1 --worker)"
	fi
	tenant_begin
}

image_with() { # TAG: busybox and a file of that name
	mkdir -p "$C/root/bin"
	cp "$(command -v busybox)" "$C/root/bin/"
	echo "$1" >"$C/root/name"
	tar -C "$C/root" -c . | ann import - "$1"
}
run_on() { ann run --rm -e "constraint:node==$1" "$2" /bin/busybox cat /name; } # NODE IMAGE
is_on() { [ -e "$C/$1/data/fs/layers/$(ann inspect -f '{{index .RootFS.Layers 0}}' "$2" | cut -d: -f2)" ]; }
copies() { operator state dump --json H/ | grep -c "ann/$(ann inspect -f '{{.Id}}' "$1")"; }
after_sweep() { sweep_now && "$@"; }

test_a_node_that_is_short_of_space_gives_up_surplus_copies_only() {
	local image
	tidy_begin
	for image in spare used; do
		image_with $image
		is "$(run_on n2 $image) $(run_on n3 $image)" "$image $image"
		until_is 20 3 after_sweep copies $image
	done
	ann create --name user -e constraint:node==n3 used /bin/busybox cat /name
	ann create --name other -e constraint:node==n2 spare /bin/busybox true
	ann commit user made
	until_is 20 2 after_sweep copies made
	is_on 3 spare

	fallocate -l 112G "$C/3/data/ballast"
	until_ok 30 eval '! after_sweep is_on 3 spare'
	is "$(copies spare) $(copies used) $(copies made)" "2 3 2"
	is "$(ann start -a user) $(run_on n3 made)" "used used"
	has "$(cat "$C/3/serve.err")" "surplus copies of images"
	is "$(run_on n3 spare)" spare "it comes back when it is needed"
	rm "$C/3/data/ballast"
	ann rm user other
}

test_a_node_without_room_for_the_image_gets_no_task() {
	tidy_begin
	mkdir -p "$C/large/bin"
	cp "$(command -v busybox)" "$C/large/bin/"
	head -c 30M /dev/zero >"$C/large/padding"
	tar -C "$C/large" -c . | ann import - large
	for node in n1 n2; do ann create --name "on-$node" -e "constraint:node==$node" bb:1 true; done
	fallocate -l $(($(df -B1 --output=avail "$C/3/data" | tail -1) - (20 << 20))) "$C/3/data/ballast"
	until_ok 20 says '"disk_free": *[0-9]{7,8}\b' operator state dump --json "R/$(cat "$C/3/data/node")"
	ann service create -d --no-resolve-image --name large --init large /bin/busybox sleep 1000
	until_ok 30 says Running tasks large
	is "$(ann service ps -q large | wc -l)" 1 "no attempt has failed"
	rm "$C/3/data/ballast"
	ann rm on-n1 on-n2
	until_ok 20 eval '! says disk_free operator state dump --json "R/$(cat "$C/3/data/node")"'
}

disk_remedy() { operator status --json | jq -r '.problems[]? | select(.type == "disk").text | split("`")[1]'; }

test_the_remedy_for_a_full_disk_finds_a_tasks_own_files() {
	local first
	tidy_begin
	volume_on n3 small
	service hoarder --constraint node.hostname==n3
	until_is 20 n3 nodes_of hoarder
	ann exec "$(task_on hoarder n3)" sh -c 'busybox head -c 64000000 /dev/zero >/hoard; busybox sync /hoard'
	fallocate -l $(($(stat -f -c '(%a - %b / 6) * %S' "$C/3/data") + (32 << 20))) "$C/3/data/ballast"
	until_is 20 "triton node df n3" disk_remedy
	has "$(operator node df n3)" "triton volume move small --account ann"
	is "$(operator node df n3 --json | jq -c '.[0] | [.kind, .account, .bytes >= 64000000]')" '["task","ann",true]'
	first=$(operator node df n3 | sed -n '2s/.* docker //p')
	eval "ann $first"
	until_is 30 '' disk_remedy
	until_is 20 n3 nodes_of hoarder
	rm "$C/3/data/ballast"
}

test_removed_volumes_and_old_copies_go_when_the_disk_is_short() {
	local volume
	names() { laptop volume list --removed --json | jq -r '.[] | "\(.name) \(.state)"' | grep -E "^(older|newer|moving) " | xargs; }
	tidy_begin
	for volume in older newer moving; do volume_on n3 $volume; done
	for volume in older newer; do
		fallocate -l 5G "$C/3/data/fs/volumes/ann/$volume/_data/ballast"
		ann volume rm $volume
	done
	laptop volume move moving n1
	until_is 20 "moving kept newer kept older kept" names
	# This leaves a little less than a sixth, and the goal of a fifth needs 4.3 GiB more.
	fallocate -l $(($(stat -f -c '(%a - %b / 6) * %S' "$C/3/data") + (64 << 20))) "$C/3/data/ballast"
	until_is 20 "newer kept" names
	until_is 20 1 eval 'find "$C/3/data/fs" -name ballast | wc -l'
	laptop volume undelete newer
	is "$(ann run --rm -v newer:/d bb:1 cat /d/file)" newer
	rm "$C/3/data/ballast" "$C/3/data/fs/volumes/ann/newer/_data/ballast"
}

test_a_node_that_is_short_of_space_promises_to_keep_nothing() {
	local said
	tidy_begin
	volume_on n3 diary
	laptop volume snapshot diary s1
	# Less than a sixth is free, and more than the 15 % at which a warning begins.
	fallocate -l $(($(stat -f -c '(%a - %b * 16 / 100) * %S' "$C/3/data"))) "$C/3/data/ballast"
	until_ok 20 says "n3.*lose their removed volumes" operator status
	until_ok 20 says '"pays": *true' operator state dump --json held/ann/
	said=$(laptop volume restore diary s1 2>&1)
	has "$said" "will not be kept: node n3 has less than a sixth of its disk free"
	has "$said" "The files that it had are not kept"
	is "$(laptop volume list --removed --json | jq '[.[] | select(.node == "n3").expires | values] | length')" 0
	until_is 30 0 eval 'laptop volume list --removed | grep -c ^diary || true'
	refused "because their node was short of disk space" laptop volume undelete diary --replace
	rm "$C/3/data/ballast"

	until_ok 20 eval '! says "\"pays\": *true" operator state dump --json held/ann/'
	operator datacenter set keep-removed off
	has "$(laptop volume restore diary s1)" "not kept: keep-removed is off"
	operator datacenter set keep-removed 24h
	has "$(laptop volume restore diary s1)" "list --removed"
}

cache_mounts() {
	curl -sf --unix-socket "$RUN/3/docker.sock" 'http://d/system/df?type=build-cache' |
		jq -r '.BuildCache[] | select(.Type == "exec.cachemount") | .ID'
}

test_unused_pulled_images_and_build_cache_go_after_a_minute() {
	tidy_begin
	registry_on_node_1
	operator node promote n3
	image_with 127.0.0.1:5000/far
	ann push -q 127.0.0.1:5000/far
	ann rmi 127.0.0.1:5000/far
	ann pull -q 127.0.0.1:5000/far
	run_on n3 127.0.0.1:5000/far
	operator node drain n2 # so that the copy is no surplus
	printf 'FROM bb:1\nRUN --mount=type=cache,target=/c echo >/c/file\nRUN echo >/file\n' |
		docker_at 3 build -q -
	is "$(cache_mounts | wc -l) $(docker_at 3 images -qf dangling=true | wc -l)" "1 1"
	fallocate -l 112G "$C/3/data/ballast"
	until_is 90 "" eval 'cache_mounts; docker_at 3 images -qf dangling=true; ann images -q 127.0.0.1:5000/far'
	is "$(run_on n1 127.0.0.1:5000/far) $(ann images -q bb:1 | wc -l)" "127.0.0.1:5000/far 1"
	rm "$C/3/data/ballast"
	operator node activate n2
}

test_a_crowded_service_spreads_unless_that_is_turned_off() {
	local before
	tidy_begin
	refused "on or off" operator datacenter set rebalance maybe
	has "$(operator datacenter set rebalance off)" "rebalance     off"
	operator node drain n2
	operator node drain n3
	service web --replicas 3 --update-monitor 100ms --update-order start-first
	service queue --replicas 3 --update-monitor 100ms --update-order stop-first
	service scratch --replicas 3 --mount dst=/anonymous
	service db --replicas 3 --mount src=db,dst=/db
	until_is 30 "n1 n1 n1 n1 n1 n1 n1 n1 n1 n1 n1 n1" eval 'for s in web queue scratch db; do nodes_of $s; done | xargs'
	before=$(ann service ps -q scratch db | sort)
	operator node activate n2
	operator node activate n3
	is "$(operator state dump --json m/rebalance | jq -r .value)" off
	has "$(operator datacenter set rebalance on)" "rebalance     on"
	until_is 60 "n1 n2 n3 n1 n2 n3" eval 'echo $(nodes_of web) $(nodes_of queue)'
	is "$(ann service ps -q web queue | wc -l) $(ann service ps -q scratch db | sort)" "10 $before"
}
