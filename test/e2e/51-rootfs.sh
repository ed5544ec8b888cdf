# shellcheck shell=bash disable=SC2016,SC2154
# The root file system of a container, from images as they are found in public registries.

# Loads an image of these layers, lowest first: "busybox", or a directory in $TMP.
load_layers() { # NAME LAYER...
	local dir n=10 layer
	dir=$(mktemp -d "$TMP/layers.XXXXXX")
	for layer in "${@:2}"; do
		n=$((n + 1))
		if [ "$layer" = busybox ]; then
			cp "$E2E/busybox.tar" "$dir/$n.tar"
		else
			tar -C "$TMP/$layer" --numeric-owner -cf "$dir/$n.tar" .
		fi
	done
	python3 test/e2e/lib/images.py save "$dir" "$1:latest" | docker load -q >/dev/null
}

build_image() { DOCKER_BUILDKIT=0 docker build -q -t "$1" - >/dev/null; } # NAME <DOCKERFILE
file_of() { docker cp "$1" - | tar -xO; }                                 # CONTAINER:PATH

test_an_image_may_repeat_a_layer() {
	mkdir "$TMP"/{empty,a,b}
	echo a >"$TMP/a/f"
	echo b | tee "$TMP/b/f" >"$TMP/b/g"
	load_layers repeats busybox empty a empty b a empty
	load_layers twice a a
	is "$(docker run --name c1 --mount type=image,src=twice,dst=/i repeats cat /f /g /i/f | xargs)" \
		"a b a"
	is "$(file_of c1:/f)" a
	build_image on-top <<<$'FROM repeats\nCOPY --from=twice /f /h'
	is "$(docker run --rm on-top cat /h)" a
	docker rm c1
	docker rmi on-top repeats twice
}

test_mount_points_may_be_dangling_links() {
	mkdir -p "$TMP/links/etc"
	ln -s ../run/systemd/resolve/stub-resolv.conf "$TMP/links/etc/resolv.conf"
	ln -s passwd "$TMP/links/etc/hostname"
	ln -s ../../../srv/data "$TMP/links/data"
	ln -s /current/src "$TMP/links/app"
	ln -s releases/1 "$TMP/links/current"
	ln -s /opt/conf/group "$TMP/links/conf"
	ln -s missing/../loop "$TMP/links/loop"
	load_layers links busybox links
	exits 0 docker run --name c1 --dns-search example.test --tmpfs /run -v /data/db -w /app \
		--mount type=image,src=busybox,dst=/conf,image-subpath=etc/group links \
		sh -c 'pwd -P; cat /etc/resolv.conf /etc/passwd /opt/conf/group /proc/mounts'
	has "$out" "/releases/1/src*search example.test*root:x:0:0*wheel:* /srv/data/db "
	has_not "$(docker diff c1)" resolv.conf
	refused "loop" docker run --rm -w /loop links true
	docker rm -v c1
	docker rmi links
}

test_relative_volumes_and_ranges_of_ports() {
	local ports='{"80-82/tcp":{},"81/tcp":{},"53/UDP":{}}'
	api POST "/containers/create?name=c1" -f \
		-d '{"Image":"busybox","Cmd":["true"],"ExposedPorts":'"$ports}"
	is "$(inspect c1 '{{range $p, $_ := .Config.ExposedPorts}}{{$p}} {{end}}')" \
		"53/udp 80/tcp 81/tcp 82/tcp "
	api POST "/commit?container=c1&repo=odd" -f \
		-d '{"ExposedPorts":{"90-91/tcp":{}},"Volumes":{"data":{},"[/logs]":{}}}'
	docker run -d -P --name c2 odd sleep 100
	has "$(docker port c2)" "91/tcp -> "
	has "$(docker exec c2 cat /proc/mounts)" ' /data * /\[/logs\] '
	docker rm -fv c1 c2
	docker rmi odd
}

test_tmpfs_mode_and_home_are_as_with_runc() {
	docker create --name c1 --tmpfs /etc --tmpfs /tmp --tmpfs /new/dir:defaults \
		busybox stat -c %a /etc /tmp /new/dir
	is "$(docker start -a c1 | xargs)" "755 1777 1777"
	is "$(docker start -a c1 | xargs)" "755 1777 1777" "modes at the second start"
	is "$(docker run --rm -u user -e HOME= busybox env | grep ^HOME)" HOME=/home
}

test_files_are_copied_before_the_first_start() {
	echo x >"$TMP/f"
	docker create --name c1 -w /work/dir --dns-search example.test busybox stat -c %u:%g:%a . f
	docker cp c1:/etc/resolv.conf "$TMP/resolv.conf"
	tar -C "$TMP" --owner=1001 --group=200513 --mode=600 -c f | docker cp -a - c1:/work/dir
	is "$(docker start -a c1 | xargs)" "0:0:755 1001:200513:600"
	has "$(file_of c1:/etc/resolv.conf)" "search example.test"
	has_not "$(docker diff c1)" /etc
}

test_volumes_from_copies_only_the_owners_image() {
	mkdir -p "$TMP/files/data"
	touch "$TMP/files/data/f"
	load_layers files busybox files
	docker create --name empty -v /data busybox true
	docker create --name full -v /data files true
	is "$(docker run --rm --volumes-from empty files ls /data)" ""
	is "$(docker run --rm --volumes-from full busybox ls /data)" f
	docker rm -v empty full
	docker rmi files
}

test_a_tmpfs_volume_lives_as_long_as_its_users() {
	docker volume create -o type=tmpfs -o device=tmpfs -o o=size=4m mem
	exits 0 docker run -d --name c1 -v mem:/ro:ro -v mem:/s busybox sleep 100
	if [[ $out == *"needs Linux 6.3"* ]]; then
		docker rm -f c1 && docker volume rm mem
		skip "sharing a tmpfs needs Linux 6.3"
	fi
	is "$(docker exec -u user c1 sh -c 'umask 77; echo shared >/s/f; cat /ro/f')" shared
	refused "Read-only" docker exec c1 touch /ro/g
	docker run -d --name c2 -v mem:/s busybox sleep 100
	docker rm -f c1
	is "$(docker run --rm -u user -v mem:/s busybox cat /s/f)" shared
	is "$(as other docker run --rm \
		--mount src=mem,dst=/s,volume-opt=type=tmpfs,volume-opt=device=tmpfs busybox ls /s)" ""
	docker restart -t 0 c2
	is "$(docker exec c2 ls /s)" ""
	docker rm -f c2
	docker volume rm mem
	as other docker volume rm mem
}

test_high_ids_in_images_and_builds() {
	mkdir -p "$TMP/far/far" "$TMP/context"
	chown 1000680000:2147483647 "$TMP/far/far"
	load_layers far busybox far
	tar -C "$TMP/far" --owner=197609 --group=718322462 -cf "$TMP/context/a.tar" far
	cat >"$TMP/context/Dockerfile" <<-'END'
		FROM far
		COPY --chown=100000:100001 a.tar /
		RUN tar -C /tmp --numeric-owner -xf /a.tar && echo app:x:300000:300001::/: >>/etc/passwd
		USER app
	END
	tar -C "$TMP/context" -c . | build_image built
	is "$(docker run --rm -v /far built stat -c %u:%g /far /a.tar /tmp/far /proc/1 | xargs)" \
		"1000680000:2147483647 100000:100001 197609:718322462 300000:300001"
	docker rmi built far
}

test_high_ids_of_processes() {
	host_uid() { stat -c %u "/proc/$(inspect "$1" '{{.State.Pid}}')"; }
	docker run -d --name c1 -u 1000680000:0 --group-add 200513 busybox sleep 100
	docker run -d --name c2 -u 1000680000:0 busybox sleep 100
	is "$(docker exec c1 sh -c 'touch /tmp/f; stat -c %u /tmp/f; id -G' | xargs)" \
		"1000680000 0 200513"
	is "$(docker exec -u 65536 c1 id -u)" 65536
	has "$(docker top c1)" 1000680000
	[ "$(host_uid c1)" != "$(host_uid c2)" ] || fail "two containers are one user of the host"
	refused "in range 0-2147483647" docker run --rm --group-add 2147483648 busybox true
}

test_docker_init_has_the_commands_rights_and_streams() {
	local user rights='^(Uid|Cap|Seccomp)'
	for user in root user; do
		docker run -d --init --name $user -u $user --cap-add SYS_PTRACE busybox \
			sh -c 'echo ready >/proc/1/fd/1; exec sleep 100'
		ready $user
		is "$(docker exec $user grep -E "$rights" /proc/1/status)" \
			"$(docker exec $user grep -E "$rights" /proc/self/status)"
		is "$(docker exec $user ls /proc/1/fd | xargs)" "0 1 2"
	done
	has "$(docker run --rm --pid container:user --cap-add SYS_PTRACE busybox cat /proc/1/maps)" \
		docker-init
	# Its process group is the terminal's foreground group.
	has "$(docker run --rm -t --init busybox cut -d ' ' -f 5,8 /proc/self/stat)" "2 2"
	exits 127 docker run --rm --init busybox missing
}

test_harmless_options_are_granted_or_clamped() {
	exits 0 docker run --name c1 --cap-drop ALL --cap-add SYS_NICE --cap-add IPC_LOCK \
		--cap-add SYS_RESOURCE --security-opt apparmor=docker-default \
		--log-opt max-size=200m --log-opt max-file=10 busybox \
		grep -hE 'CapEff|locked' /proc/1/status /proc/1/limits
	has "$out" "max-file is set to 5*SYS_RESOURCE has no effect*0000000001804000"
	[[ $out == *"memlock is limited to"* ]] || has "$out" "locked memory *unlimited"
	exits 0 docker create --name c2 --log-driver local --log-opt max-size=5g busybox true
	has "$out" "max-size is set to 536870912*max-file is set to 2"
	is "$(inspect c2 '{{.HostConfig.LogConfig.Config}}')" "map[max-size:5g]"
	refused "SYS_ADMIN needs a grant" \
		docker create --cap-add SYS_NICE --cap-add SYS_ADMIN busybox true
}

test_network_options_may_restate_defaults() {
	local o=com.docker.network
	docker network create -o $o.enable_ipv6=False -o $o.bridge.gateway_mode_ipv4=nat \
		-o $o.bridge.enable_ip_masquerade=1 plain
	docker network rm plain
	refused "is not supported" docker network create -o $o.bridge.gateway_mode_ipv4=routed routed
}

test_a_command_that_cannot_run_is_126_with_every_client() {
	local client command
	for client in $(type -ap docker | xargs realpath | sort -u); do
		for command in /etc /etc/passwd /.dockerenv; do
			exits 126 "$client" run --rm busybox $command
		done
	done
}
