# shellcheck shell=bash
# Part "backup" of test/bench/nodes: what later backups send, beside restic on the same directory.
# BACKUP_MIB lists the sizes, such as "1024 10240".

# Prints the growth of DEST in KiB, the seconds, and the peak MiB of the command and of restic.
backup_measure() { # DEST COMMAND...
	local before
	before=$(du -sk "$1" | cut -f1)
	python3 - "${@:2}" >"$C/peaks" <<-'END' || fail "the backup failed"
		import resource, subprocess, sys, time
		began = time.time()
		child, own = subprocess.Popen(sys.argv[1:], stdout=subprocess.DEVNULL), 0
		while child.poll() is None:
		    status = open(f"/proc/{child.pid}/status").read().partition("VmHWM:")[2].split()
		    own = int(status[0]) if status else own
		    time.sleep(0.05)
		print(round(time.time() - began, 1), round(own / 1024, 1),
		      resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss // 1024)
		sys.exit(child.returncode)
	END
	echo "$(($(du -sk "$1" | cut -f1) - before)) $(cat "$C/peaks")"
}

backup_both() { # TEXT FILE: backs it up with triton, and its directory with restic alone
	local kib=$(($(stat -c %s "$2") / 1024)) ours theirs
	read -ra ours < <(backup_measure "$C/dest" \
		"$TRITON" backup --run-dir "$RUN/1" --data "$C/dest" --key "$C/key")
	read -ra theirs < <(backup_measure "$C/peer" \
		restic --no-cache --repo "$C/peer" --password-file "$C/key" backup "${2%/*}")
	figure "$1" "$(awk "BEGIN { printf \"%.1f (%.1f)\", \
		100 * ${ours[0]} / $kib, 100 * ${theirs[0]} / $kib }")"
	figure ". . seconds (restic alone)" "${ours[1]} (${theirs[1]})"
	figure ". . peak MiB of triton, goal 64; of its restic (restic alone)" \
		"${ours[2]}; ${ours[3]} (${theirs[3]})"
}

backup_change() { # FILE PLACES: rewrites 1% of it
	local kib=$(($(stat -c %s "$1") / 1024)) i
	for ((i = 0; i < $2; i++)); do
		dd if=/dev/urandom of="$1" bs=1K count=$((kib / 100 / $2)) seek=$((kib * i / $2)) \
			conv=notrunc status=none
	done
}

part_backup() {
	local file=$C/1/data/fs/volumes/operator/saved/_data/file mib
	command -v restic >/dev/null || fail "there is no restic (packaging/deps installs it)"
	echo secret >"$C/key"
	for mib in ${BACKUP_MIB:-1024}; do
		mkdir "$C/dest"
		restic --no-cache --repo "$C/peer" --password-file "$C/key" init >/dev/null
		docker_at 1 run --rm -e constraint:node==n1 -v saved:/d bb:1 true
		head -c "${mib}M" /dev/urandom >"$file"
		backup_both "backup of $mib MiB, % sent (restic alone)" "$file"
		backup_both ". unchanged" "$file"
		backup_change "$file" 1
		backup_both ". after a change of 1% in one place" "$file"
		backup_change "$file" 100
		backup_both ". after a change of 1% in 100 places, goal 5" "$file"
		docker_at 1 volume rm saved >/dev/null
		rm -r "$C/dest" "$C/peer"
	done
}
