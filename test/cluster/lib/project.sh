# shellcheck shell=bash
# A Compose folder on the laptop of the account ann, which must exist.

at_home() { # COMMAND...
	on 1 env -C "$FOLDER" HOME="$C/home" DOCKER_CONFIG="$C/home/.docker" DOCKER_HOST=tcp://10.77.0.1:2376 \
		DOCKER_TLS_VERIFY=1 DOCKER_CERT_PATH="$C/home/.triton/docker/ann" "$@"
}
project_deploy() { at_home "$TRITON" deploy --yes "$@"; }

project_begin() { # NAME
	local compose=$ROOT/build/cache/compose2/bin/docker-compose
	[ -x "$compose" ] || skip "no current Compose (packaging/deps test needs micromamba)"
	FOLDER=$C/home/$1
	mkdir -p "$FOLDER" "$C/home/.docker/cli-plugins"
	[ ! -e "$C/home/key" ] || return 0
	ln -s "$compose" "$C/home/.docker/cli-plugins/"
	install -m 600 "$A/ann/key.pem" "$C/home/key"
	cp "$A/ann/line" "$C/home/key.pub"
	on 1 env HOME="$C/home" "$TRITON" setup -q -y -k "$C/home/key" https://10.77.0.1:8443 >/dev/null
}

# Prints the tar of an image with all of busybox, these programs in /bin, and what $C/image has.
programs_tar() { # PROGRAM...
	local root=$C/image name
	mkdir -p "$root"/{bin,etc,tmp}
	# ldd does not name the loader of a program that needs no library.
	for name in "$(command -v busybox)" "$@"; do
		cp "$name" "$root/bin"
		"$ROOT/packaging/libraries" "$name" /bin/true | xargs -r cp -L --parents -t "$root"
	done
	for name in $(busybox --list); do [ -e "$root/bin/$name" ] || ln -s busybox "$root/bin/$name"; done
	tar -C "$root" -c .
	rm -r "$root"
}
