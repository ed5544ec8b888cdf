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
	python3 test/e2e/images.py save "$dir" "$1:latest" | docker load -q >/dev/null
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
