# shellcheck shell=bash
# What the tests share that boot a tree of servers.sh under qemu, for the sake of Debian's own kernel.

# These would take most of a boot. apparmor.service only compiles the profiles of other programs.
SLOW_UNITS=({apparmor,ufw,ldconfig,modprobe@,kmod-static-nodes}.service timers.target
	systemd-{udev-trigger,udev-load-credentials,hwdb-update,sysusers,binfmt,random-seed}.service
	systemd-{journal-flush,journal-catalog-update,tmpfiles-setup{,-dev,-dev-early},update-done}.service
	{dev-{hugepages,mqueue},sys-kernel-{config,debug,tracing}}.mount)

# Before server_tree: Debian 13 with its kernel and AppArmor.
servers_want_debian_13() {
	SERVER_SUITE=trixie SERVER_TREE=${SERVER_TREE%-*}-trixie
	servers_want_a_kernel
	SERVER_PACKAGES+=,apparmor SERVER_TREE+=-apparmor
}

machine_needs_qemu() {
	command -v qemu-system-x86_64 >/dev/null && [ "$(uname -m)" = x86_64 ] || skip "needs qemu on x86-64"
}

machine_units_mask() { # ROOT [UNIT...]: those, the slow ones, and all generators
	local units=$1/etc/systemd/system name
	mkdir -p "$units" "$units-generators"
	for name in "${SLOW_UNITS[@]}" "${@:2}"; do ln -sf /dev/null "$units/$name"; done
	for name in "$SERVER_TREE"/usr/lib/systemd/system-generators/*; do
		ln -s /dev/null "$units-generators/${name##*/}"
	done
}

# The disk gets the files of ROOT, which is used up, and the rest of the tree.
machine_disk_make() { # ROOT DISK
	cp -aln "$SERVER_TREE/." "$1" 2>/dev/null || cp -an "$SERVER_TREE/." "$1" || :
	rm -rf "${1:?}"/{boot,usr/share/{doc,locale,man}}
	mke2fs -q -t ext4 -L root -d "$1" "$2" 10G >/dev/null
	rm -rf "$1"
}

machine() { laptop ssh -o ConnectTimeout=20 "$N1" "$@"; } # COMMAND...: it is server 1 to the laptop
