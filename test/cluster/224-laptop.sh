# shellcheck shell=bash
# nodes 1
# triton builds its own Dockerfile. Containers have no network here, so the two base images are
# stand-ins that already have what the build would download.
# shellcheck disable=SC1091,SC2016
. vendor/mirrors.sh

BUILDX=$ROOT/build/cache/clients/bin/docker-buildx
BASE=$C/base

on_node() { DOCKER_HOST=unix://$RUN/1/docker.sock timeout 5400 "$@"; }
base_import() { tar -C "$1" -c . | on_node docker import - "$2"; } # TREE IMAGE

sources_copy() {
	[ -x "$BUILDX" ] || skip "buildx is not installed (it needs micromamba)"
	rm -rf --one-file-system "$C"/{sources,mamba,prefix} "$BASE"
	mkdir -p "$C/sources/build"
	cp -r Dockerfile .dockerignore Makefile triton.c packaging src test vendor "$C/sources"
	echo 'of another machine' >"$C/sources/build/triton"
	install -D /bin/false "$C/mamba/bin/micromamba"
	base_import "$C/mamba" "$(awk '$4 == "micromamba" { print $2 }' Dockerfile)"
}

dockerfile_build() { # FLAG...
	base_import "$BASE" debian:13
	cd "$C/sources" || return 1
	on_node "$BUILDX" build --progress plain -o build/laptop "$@" .
}

test_the_dockerfile_exports_the_folder() {
	sources_copy
	install -D "$(command -v busybox)" "$BASE/bin/sh"
	echo '#!/bin/sh' >"$C/sources/packaging/deps"
	printf '#!/bin/sh\nmkdir build build/laptop && echo "$*" >build/laptop/goal\n' |
		install /dev/stdin "$BASE/bin/make"
	dockerfile_build --build-arg MAC=arm64
	is "$(cat build/laptop/*)" "laptop MAC=arm64"
}

debian_with_downloads() {
	local build=$BASE/src/build packages arch
	packages=$(awk '$1 == "build" || $1 == "for-aarch64" { print $2 }' packaging/deps | paste -sd,)
	test/online unshare --mount mmdebstrap --quiet --variant=apt --include="$packages" \
		--dpkgopt=force-unsafe-io --aptopt='APT::Sandbox::User "root"' trixie "$BASE" "$(debian_mirror)" ||
		skip "Debian 13 is not available"
	test/online packaging/deps cross
	mkdir -p "$build"/{cache,aarch64}
	for arch in x86_64 aarch64; do
		test/online make -s ARCH=$arch compiler
		cp -a build/cache/gcc-$arch "$build/cache"
	done
	vendor/pinned-files | tar -c -C build/cache/ -T - | tar -x -C "$build/cache"
	cp -r "$(test/online packaging/image-layers x86_64)" \
		"$(test/online packaging/image-layers aarch64)" "$build/cache"
	DEBIAN_ARCH=arm64 test/online packaging/unpack-debian "$build/aarch64/sysroot" trixie musl-dev
	printf '#!/bin/sh\n' >"$C/sources/packaging/foreign"
}

# test/long/client builds the client for macOS.
test_the_dockerfile_builds_for_both_kinds_of_server() {
	[ "$(uname -m)" = x86_64 ] || skip "its base image is for x86-64"
	sources_copy
	debian_with_downloads
	dockerfile_build
	has "$(sh build/laptop/install.sh --prefix "$C/prefix")" "Installed triton "
	cd "$C/prefix/lib/triton" || return 1
	has "$(file triton-linux-aarch64)" "ARM aarch64"
	tar -xzOf triton-door-aarch64.tar.gz layer.tar | tar -xO ./triton | cmp - triton-linux-aarch64
	has "$("$C/prefix/bin/triton" system add triton-door-x86_64.tar.gz --json --run-dir "$RUN/1")" triton-door
}
