# shellcheck shell=bash
# nodes 0
# A data center that is built and inspected from a laptop.

laptop() { on 1 env HOME="$C/laptop" "$TRITON" "$@" --as boss; }
serve_fourth() {
	on 4 timeout 20 "$TRITON" serve --data-dir "$C/4/data" --run-dir "$RUN/4" \
		--instance "cl$$-4" --uid-base $((UID_BASE + 64)) --join 10.77.0.2 "$@"
}

join_with_one_token() {
	local token
	refused "1 to 10000 machines" laptop token --uses 0
	token=$(laptop token --uses 2 --json | jq -r .token)
	serve_start 2 --join 10.77.0.1 --token "$token"
	serve_start 3 --join 10.77.0.1 --token "$token"
	refused "used already" serve_fourth --token "$token"
}

join_with_a_code() { # at another node than the laptop's
	local code
	refused "another authority" serve_fourth --authority "sha256:$(printf %064d 0)"
	has "$(laptop node accept)" "No machine is waiting"
	serve_start 4 --join 10.77.0.2 &
	until_ok 20 grep -q "waiting to be accepted" "$C/4/serve.out"
	code=$(sed -n 's/.*triton node accept //p' "$C/4/serve.out")
	has "$(laptop node accept | tr -s ' ')" "$code n4 10.77.0.4"
	refused "no waiting machine has the code" laptop node accept "${code%?}"
	[ ! -e "$C/4/data/ca/key.pem" ]
	is "$(laptop node accept "${code,,}")" "Node n4 (10.77.0.4) has joined as a worker."
	wait $!
	until_ok 20 write_at 1 joined
	until_ok 20 docker_at 4 volume inspect joined
	[ ! -e "$C/4/data/ca/key.pem" ]
	is "$(laptop node accept --json)" "[]"
}

inspect_without_a_quorum() {
	local jobs=() job
	link_down 1
	until_is 20 false sh -c "'$TRITON' status --json --run-dir '$RUN/1' | jq .quorum"
	# Side by side, because each waits for a leader first.
	refused "NO QUORUM" laptop status & jobs+=($!)
	has "$(laptop log)" '"msg":"ready"' & jobs+=($!)
	has "$(laptop backup "$C/backup" 2>&1)" "may be old" & jobs+=($!)
	refused "" laptop account add late & jobs+=($!)
	for job in "${jobs[@]}"; do wait "$job"; done
	"$TRITON" restore --data-dir "$C/restored" "$C/backup"
}

test_a_data_center_is_run_from_a_laptop() {
	NODES=1 cluster_create
	for i in 2 3 4; do place_create $i; done
	mkdir "$C/laptop"
	ssh-keygen -q -t ed25519 -N '' -f "$C/laptop/key"
	"$TRITON" account add boss --operator --key "$C/laptop/key.pub" --run-dir "$RUN/1"
	on 1 env HOME="$C/laptop" "$TRITON" setup -q -y -k "$C/laptop/key" https://10.77.0.1:8443
	join_with_one_token
	join_with_a_code
	is "$(laptop status --node n2 --json | jq '.roles[0].pid')" "$(serve_pid 2)"
	is "$(laptop log --node n3 | sed -n 1p)" "$(head -1 "$RUN/3/log/triton.log")"
	until_is 30 3 voters 1
	inspect_without_a_quorum
}
