# shellcheck shell=bash
# The commands that events type, beyond those of test/cluster/lib. Nodes are numbers here.

LAPTOP=$C/laptop

# --- the laptop of the ordinary account ann, and the operator ---

laptop() { on 9 env HOME="$LAPTOP" timeout -k 5 $((60 * PATIENCE)) "$@"; }
triton() { laptop "$TRITON" "$@" --as ann; }
docker() (
	# shellcheck disable=SC1091
	. "$LAPTOP/env" && laptop docker "$@"
)
operator() { laptop "$TRITON" "$@" --run-dir "$RUN/$(<"$C/via")"; }

connect() { # NODE: both talk to this one from now on
	local authority
	echo "$1" >"$C/via"
	authority=$(openssl x509 -in "$C/$1/data/ca/cert.pem" -outform der | sha256sum)
	until_ok 10 laptop "$TRITON" setup -q -k "$LAPTOP/id" "https://$(address_of "$1"):8443#sha256:${authority%% *}"
	laptop "$TRITON" env sh >"$LAPTOP/env"
}

open_account() {
	ssh-keygen -q -t ed25519 -N '' -f id
	operator account add ann --key id.pub
	operator account domain add ann year.test
	connect 1
	DAYS=90 self_signed door '*.year.test'
	cat door.key door.crt | docker secret create tls -
	openssl rand -hex 32 >backup.key
}

open_door() { # old|new
	local program=$TRITON
	[ "$1" = new ] || program=$C/triton-old
	(cd "$ROOT" && test/online packaging/door "$program") >"$C/door.tar"
	operator system add "$C/door.tar"
	operator door enable --acme none
}

build_image() { # TAG VERSION
	local applet
	if [ ! -d image ]; then
		mkdir -p image/{bin,tmp}
		cp -r "$ROOT/test/year/app" image/
		cp "$(command -v busybox)" image/bin/
		for applet in sh cat dd httpd pidof sleep wget; do ln -s busybox image/bin/$applet; done
	fi
	echo "$2" >image/version
	tar -C image --owner=0 --group=0 -c . | docker import - "$1"
}

# --- machines ---

address_of() { echo "$(<"$C/$1/address")"; }
install_triton() { ln -f "$C/triton-$2" "$(clock_of "$1")"; } # NODE old|new

start_triton() { # NODE FLAG...
	TRITON=$(clock_of "$1") serve_start "$1" --peer "$(address_of "$1"):2377" --no-tuning "${@:2}"
}

set_address() { # NODE ADDRESS
	echo "$2" >"$C/$1/address"
	on "$1" ip -4 addr flush dev e0
	on "$1" ip addr add "$2/24" dev e0
	on "$1" ip route replace default via 10.77.0.254
}

switch_on() { # NODE FLAG...
	place_create "$1"
	set_address "$1" "$(address_of "$1")"
	link_up "$1"
	start_triton "$@"
}

# The disk is sparse. Its size is for placement, which reserves 25 GiB for each container.
new_machine() { # NODE old|new
	mkdir -p "$C/$1/data"
	mke2fs -q -t ext4 -m 0 -N 65536 -J size=16 -O sparse_super2,^resize_inode "$C/$1/disk" 128G
	mount -o loop,noinit_itable,nobarrier "$C/$1/disk" "$C/$1/data"
	rm -d "$C/$1/disk" "$C/$1/data/lost+found"
	echo "10.77.0.$1" >"$C/$1/address"
	install_triton "$1" "$2"
	clock_set "$1" 0 1000
}
discard_machine() { umount -l "$C/$1/data"; }

restore_machine() { "$TRITON" restore backups --key backup.key --data-dir "$C/$1/data"; }
boot_first() { echo "$1" >"$C/via" && switch_on "$1"; }
boot_and_join() { # NODE [--worker]
	switch_on "$1" --join "$(address_of "$(<"$C/via")"):2377" --token "$(token "$(<"$C/via")" "${@:2}")"
}

# The kernel's boot id stays the same here, so the node would not know to rebuild its database.
cut_power() { power_off "$1" && rm -r "$C/$1/data/state/db"; }

fill_disk() { # NODE
	fallocate -l 128G "$C/$1/data/ballast" 2>/dev/null || true
	[ "$(stat -f -c %a "$C/$1/data")" -lt 256 ]
}
free_disk() { rm "$C/$1/data/ballast"; }
