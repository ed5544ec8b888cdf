# shellcheck shell=bash
# An e2e file that needs cgroup v2. test/long/systemd runs it under qemu.

# shellcheck source=/dev/null
. test/e2e/59-instances.sh

login() {
	outside ssh -q -i "$TMP/key" -o BatchMode=yes -o ConnectTimeout=30 -o StrictHostKeyChecking=no \
		-o ServerAliveInterval=10 \
		-o KexAlgorithms=curve25519-sha256 -o UserKnownHostsFile=/dev/null root@192.0.2.100 "$@"
}
has_booted() { sleep 3 && [ "$(docker logs box | grep -c 'user-script exited with status 0')" = "$1" ]; }

# limit test_debian_boots_and_root_logs_in 170
test_debian_boots_and_root_logs_in() {
	instances_begin
	docker import debian-systemd.tar debian:12
	cloud 'provision({"name": "box", "image": "debian:12", "metadata.user-script":
		"systemd-run --wait -p PrivateTmp=yes mdata-put unit ran"}, 2)'
	wait_for 15 has_booted 1
	echo "booted after $SECONDS s"
	is "$(login 'cat /proc/1/comm; systemctl --failed --no-legend; mdata-get unit' | xargs)" \
		"systemd ran"
	is "$(docker exec box systemctl is-active ssh)" active

	cloud 'call("POST", "/machines/box/snapshots", {"name": "clean"})'
	login 'touch /dirty; systemd-run --on-active=2 --timer-property=AccuracySec=1 reboot' || true
	wait_for 15 has_booted 2
	echo "rebooted after $SECONDS s"
	docker stop box
	is "$(inspect box '{{.State.ExitCode}}')" 130 "systemd halted by itself"
	cloud 'call("POST", "/machines/box/snapshots/clean")'
	docker exec box test ! -e /dirty
}
