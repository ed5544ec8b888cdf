# shellcheck shell=bash
# nodes 0
# Types the two pages of "Host others", while a second tenant must notice nothing. The server is
# Debian 13 under qemu, which has systemd, cgroup v2 and XFS with quotas on any machine.
# shellcheck disable=SC1091,SC2016
. test/cluster/lib/reader.sh
. test/cluster/lib/machine.sh

ANN=198.51.100.100 BOB=198.51.100.101 GATEWAY=198.51.100.254
PRICE=20.02 # at that of the page, a few minutes would cost 0.00

# --- the server ---

# udev sees only the disks, since all devices would take it long.
root_disk_make() {
	local root=$C/server1/upper
	server_prepare 1
	machine_units_mask "$root" getty.target systemd-{logind,pstore}.service e2scrub_reap.service
	echo 'UsePAM no' >>"$root/etc/ssh/sshd_config.d/test.conf"
	mkdir "$root/etc/systemd/system/multi-user.target.wants"
	ln -s ../devices.service "$root/etc/systemd/system/multi-user.target.wants"
	cat >"$root/etc/systemd/system/devices.service" <<-END
		[Unit]
		Before=ssh.service
		[Service]
		Type=oneshot
		ExecStart=/bin/sh -ec 'modprobe -a virtio_pci virtio_net virtio_blk fuse; ip link set eth0 up; \\
			ip address add 198.51.100.1/24 dev eth0; ip route add default via $GATEWAY'
	END
	machine_disk_make "$root" "$C/root.disk"
	rmdir "$C/server1"
}

# Place 1 is only a bridge between the machine and the wire.
lan_attach() {
	place_create 1
	on 1 ip -batch - <<-END
		address flush dev e0
		tuntap add tap0 mode tap
		link add lan up type bridge
		link set e0 master lan
		link set tap0 up master lan
	END
}

# test/debian13/run explains the flags.
server_start() {
	truncate -s 40G "$C/data.disk"
	nsenter --net="/run/netns/$NS-1" timeout 3600 qemu-system-x86_64 -accel tcg -m 2048 \
		-cpu Nehalem,cx16=off,rdrand=on -nodefaults -no-reboot -display none -serial "file:$C/console" \
		-nic tap,ifname=tap0,script=no,downscript=no,model=virtio-net-pci \
		-drive "file=$C/root.disk,format=raw,if=none,id=root,cache=unsafe" -device nvme,drive=root,serial=1 \
		-drive "file=$C/data.disk,format=raw,if=virtio,cache=unsafe" -kernel "$SERVER_TREE"/boot/vmlinuz-* \
		-append "root=/dev/nvme0n1 rw rootwait rootflags=noinit_itable console=ttyS0 quiet TERM=dumb \
			net.ifnames=0 mitigations=off norandmaps cryptomgr.notests init_on_alloc=0 nowatchdog \
			no_timer_check tsc=reliable transparent_hugepage=never rcupdate.rcu_expedited=1" </dev/null &
	echo $! >>"$C/outside/pid"
	until_ok 100 machine true || fail "$(tail "$C/console")"
}

world_describe() { machine journalctl -q -u triton -n 8 -o cat || tail "$C/console"; }

provider_begins() {
	machine_needs_qemu
	servers_want_debian_13
	server_tree
	link_start 1
	trap 'touch "$C/enough"; world_destroy' EXIT
	outside_start
	laptop_create
	person_create laptop "$LAPTOP"
	install -D "$TRITON" "$LAPTOP/.local/bin/triton" # without the images, which are slow to load
	root_disk_make
	lan_attach
	server_start
}

# --- what the prose asks for ---

ann() { person_types ann "$1"; }                     # COMMAND
admin() { laptop .local/bin/triton "$@" --as admin; } # ARGUMENT...

has_no_problems() { is "$(admin status --json | jq -c '[.problems[].text]')" '[]'; }

tenant_sends_key() { # NAME FILE
	person_create "$1" "$LAPTOP/$1-home"
	mkdir "$LAPTOP/$1-home/.ssh"
	ssh-keygen -q -t ed25519 -N '' -f "$LAPTOP/$1-home/$2"
	cp "$LAPTOP/$1-home/$2.pub" "$LAPTOP/$1.pub"
}

ann_reserves_all_memory() {
	has "$(ann 'for size in 1g 256m 128m; do
		while docker run -d --rm --init -l batch -m $size --storage-opt size=64m busybox sleep 1000; do :; done
		done')" memory
}

ann_loses_her_key() {
	ann "ssh-keygen -q -t ed25519 -N '' -f ci && ssh-keygen -q -t ed25519 -N '' -f .ssh/new_key &&
		triton accesskey add && triton user add ci --role deploy --key ci.pub && rm .ssh/id_ed25519"
	cp "$LAPTOP/ann-home/.ssh/new_key.pub" "$LAPTOP/ann-new.pub"
}

# --- beside the guide ---

usual_commands_fit_the_default_limits() {
	has "$(ann "docker run --rm -it -m 128m busybox sh -c 'tty; cat /sys/fs/cgroup/memory.max'")" \
		/dev/pts/0 $((128 << 20))
	ann 'mkdir app && printf "FROM busybox\nRUN echo built >/file\n" >app/Dockerfile && docker build -t app app'
	is "$(ann 'docker run --rm app cat /file')" built
}

# He types the printed lines as they are. Each request to his site writes to his disk.
bob_moves_in() {
	tenant_sends_key bob bob
	person_types bob "$(person_types laptop 'triton account add bob --key bob.pub --as admin' | grep '^  ')"
	cat >"$LAPTOP/bob-home/site" <<-'END'
		mkdir /tmp/cgi-bin
		cat >/tmp/cgi-bin/write <<-SCRIPT
			#!/bin/sh
			dd if=/dev/zero of=/tmp/data bs=64k count=1 conv=fsync && printf 'Content-Type: text/plain\r\n\r\nbob\n'
		SCRIPT
		chmod +x /tmp/cgi-bin/write
		exec httpd -f -h /tmp
	END
	BOB_ASKED=$EPOCHSECONDS
	person_types bob 'docker run -d -m 128m -p 80:80 busybox sh -ec "$(<site)"'
	until_is 30 bob bob_answers
	BOB_RUNS=$EPOCHSECONDS
}

bob_answers() { on 9 curl -sS -m $((20 * PATIENCE)) "http://$BOB/cgi-bin/write"; }

bob_is_visited() { # until there is $C/enough
	while [ ! -e "$C/enough" ]; do
		bob_answers || :
		sleep 2
	done &>"$C/visits"
}

# Her package has 3 GiB of the disk's 40. Emulated, writing all of them would take minutes.
ann_fills_her_disk() {
	refused "No space left" ann 'docker exec web sh -c "fallocate -l $((3070 << 20)) /most && echo allocated &&
		dd if=/dev/zero of=/rest bs=1M count=8"'
	has "$out" allocated
	is "$(bob_answers) $(on 9 curl -sS "http://$ANN/")" "bob hello"
	ann "docker volume create -o size=16m,snapshot=off small &&
		docker run --rm -m 128m -v small:/small busybox fallocate -l $((15900 << 10)) /small/most"
}

anns_full_quotas() {
	ann 'triton status --json' | jq -r '.problems[] | select(.type == "full") | .name' | sort | xargs
}

ann_is_told_and_makes_room() {
	until_is 30 "small web" anns_full_quotas
	has "$(ann 'triton status' || :)" "of its quota of 16 MiB" "of its quota of 3072 MiB"
	ann 'docker exec web rm /most /rest && docker volume rm small'
}

ann_tries_port_25_and_the_lan() {
	local port
	mkdir "$C/site" && echo open >"$C/site/index.html"
	for port in 25 80; do
		nsenter --net="/run/netns/$NS-8" timeout 3600 busybox httpd -f -p $port -h "$C/site" &>/dev/null &
		echo $! >>"$C/outside/pid"
	done
	until_is 10 $'open\nopen' on 9 curl -s "$OUTSIDE:25" $GATEWAY
	is "$(ann "docker exec web sh -c 'for to in $OUTSIDE:25 $GATEWAY $OUTSIDE; do wget -qO- \$to 2>&1; done'" |
		grep -o 'refused\|open' | xargs)" "refused refused open"
}

# Bob has run one container without a pause, so the clock bounds his minutes.
bill_is_right() { # FIRST DAY
	local least=$(((EPOCHSECONDS - BOB_RUNS) / 60))
	admin bill --from "$1" --json >"$C/bill"
	python3 - "$C/bill" $PRICE $least $(((EPOCHSECONDS - BOB_ASKED) / 60 + 1)) <<-'END' || fail "$(<"$C/bill")"
		import json, sys
		from decimal import ROUND_HALF_UP, Decimal
		bill, price, least, most = json.load(open(sys.argv[1])), *map(Decimal, sys.argv[2:])
		gib = {"t4-standard-128M": Decimal("0.125"), "t4-standard-256M": Decimal("0.25"), "t4-standard-1G": 1}
		lines = [line for line in bill["lines"] if line["kind"] == "running"]
		for line in lines:
		    exact = line["minutes"] * price * gib[line["package"]] / 60
		    assert Decimal(line["amount"]) == exact.quantize(Decimal("0.01"), ROUND_HALF_UP) > 0, line
		assert Decimal(bill["total"]) == sum(Decimal(line["amount"]) for line in lines)
		assert {(line["account"], line["package"]) for line in lines} - {("ann", "t4-standard-256M")} == {
		    ("ann", "t4-standard-128M"), ("ann", "t4-standard-1G"), ("bob", "t4-standard-128M")}
		assert least <= sum(line["minutes"] for line in lines if line["account"] == "bob") <= most
	END
}

test_two_tenants_from_an_empty_server_to_the_bill() {
	local PATIENCE=$((2 * PATIENCE)) first_day visitor
	first_day=$(date -u +%F)
	provider_begins
	set -o pipefail
	shell_run() { person_types "$HOST" "$1"; }

	page_follow docs/hosting/1-first-tenant.md "s,/dev/sdb,/dev/vda,; s/0\.02 /$PRICE /; s/0\.0025/2.5025/"
	usual_commands_fit_the_default_limits
	bob_moves_in
	bob_is_visited &
	visitor=$!
	ann_fills_her_disk
	ann_tries_port_25_and_the_lan
	ann_is_told_and_makes_room
	page_follow docs/hosting/2-look-after-tenants.md "s/2027-01-05T09:30:00Z/$(date -u +%FT%TZ)/"
	touch "$C/enough"
	wait $visitor
	is "$(sort -u "$C/visits")" bob
	bill_is_right "$first_day"
	until_ok 30 has_no_problems
}
