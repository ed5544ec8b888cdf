# shellcheck shell=bash
# A file system of its own for a node that has yet to start, so that a test can fill it.

small_disk() { # NODE MIB
	mkdir -p "$C/$1/data"
	mkfs.ext4 -q -m 0 -b 4096 "$C/disk" "$2M"
	mount -o loop "$C/disk" "$C/$1/data" || skip "this kernel cannot mount a file"
	rm "$C/disk"
}
leave_free() { # NODE MIB
	fallocate -l $(($(df -m --output=avail "$C/$1/data" | tail -n 1) - $2))M "$C/$1/data/filler"
}
