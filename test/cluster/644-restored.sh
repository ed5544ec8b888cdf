# shellcheck shell=bash disable=SC2016
# The loss of the node that has restored volumes, and that the laptop was set up with.
# shellcheck disable=SC1091
. test/cluster/lib/tenant.sh
# shellcheck disable=SC1091
. test/cluster/lib/power.sh

names() { laptop volume snapshots "$1" --json | jq -r '.[].name'; }

test_a_schedule_keeps_the_first_snapshot_of_the_day_beside_the_latest() {
	local first
	second_is_after() { [[ $(names tiers | sed -n 2p) > $1 ]]; }
	tenant_begin
	refused "give a number from 1 to 1000" ann volume create -o snapshot=1s,keep-daily=0 tiers
	volume_on n2 tiers -o snapshot=1s,keep=1,keep-daily=7
	until_ok 30 second_is_after ""
	first=$(names tiers | head -1)
	until_ok 30 second_is_after "$(names tiers | sed -n 2p)"
	is "$(names tiers | head -1)" "$first"
	has "$(laptop volume set tiers keep-daily=off keep-hourly=3)" "snapshot=1s keep=1 keep-hourly=3 failover=off"
	laptop volume set tiers keep-hourly=off
	until_ok 30 eval '! names tiers | grep -qx "$first"'
}

test_restored_volumes_come_back_with_the_restored_files() {
	local volume far=(on 2 env HOME="$C/laptop" timeout 120 "$TRITON")
	local volumes=(undone by-hand kept)
	ann_at_2() { on 2 env DOCKER_HOST=tcp://127.0.0.1:2376 DOCKER_TLS_VERIFY=1 DOCKER_CERT_PATH="$A/ann" docker "$@"; }
	tenant_begin
	trap 'power_on 1' EXIT
	command -v restic >/dev/null && volumes+=(from-backup)
	for volume in "${volumes[@]}"; do
		volume_on n1 "$volume" -o snapshot=1h
		ann run -d --name "$volume" --init -v "$volume:/d" bb:1 sleep 1000
		laptop volume snapshot "$volume" good
	done
	echo secret >"$C/key"
	[ -z "${volumes[3]:-}" ] || operator backup --key "$C/key" --data "$C/dest"
	for volume in "${volumes[@]}"; do
		ann exec "$volume" sh -c 'echo ruined >/d/file'
		laptop volume snapshot "$volume" ruined
	done
	for volume in undone ${volumes[3]:-}; do laptop volume set "$volume" failover=snapshot; done
	for volume in undone by-hand kept; do laptop volume restore $volume good; done
	for volume in undone by-hand; do laptop volume remove-snapshot $volume@good; done
	[ -z "${volumes[3]:-}" ] || operator restore --key "$C/key" --data "$C/dest" --volume ann/from-backup --force
	ann service create -d --no-resolve-image --name web --init --constraint node.hostname==n3 bb:1 sleep 1000

	power_off 1
	until_ok 90 says "kept +n1 +unreachable" "${far[@]}" volume list --as ann
	has "$("${far[@]}" volume restore by-hand --as ann 2>&1)" "10.77.0.1 does not answer; using tcp://10.77.0."
	"${far[@]}" env sh | grep "DOCKER_HOST=tcp://10.77.0.[23]:" || fail "docker stays on the lost node"
	has "$("${far[@]}" volume restore kept --as ann)" "from kept@good"
	has "$("${far[@]}" service run web --as ann -- echo elsewhere)" elsewhere
	for volume in "${volumes[@]}"; do until_is 60 "$volume" ann_at_2 exec "$volume" cat /d/file; done
}
