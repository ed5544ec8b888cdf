# shellcheck shell=bash
# The ordinary account ann, with the docker command and a laptop, for tests of services.

ann() { as ann "$@"; }
operator() { "$TRITON" "$@" --run-dir "$RUN/1"; }
laptop() { on 1 env HOME="$C/laptop" timeout 120 "$TRITON" "$@" --as ann; }
tasks() { ann service ps --no-trunc -f desired-state=running --format '{{.Node}} {{.CurrentState}} {{.Error}}' "$1"; }
nodes_of() { tasks "$1" | awk '$2 == "Running" { print $1 }' | sort | xargs; }
task_on() { ann ps --filter "label=com.docker.swarm.service.name=$1" --format '{{.ID}} {{.Label "com.triton.node"}}' | awk -v n="$2" '$2 == n { print $1; exit }'; }
says() { "${@:2}" 2>&1 | grep -qE -- "$1"; } # PATTERN COMMAND...
service() { # NAME FLAG...
	ann service create -d --no-resolve-image --name "$1" --init --restart-delay 100ms "${@:2}" bb:1 sleep 1000 >/dev/null
}
volume_on() { # NODE NAME FLAG...: with the file /file
	ann volume create "${@:3}" "$2"
	ann run --rm -e "constraint:node==$1" -v "$2:/d" bb:1 sh -c "echo $2 >/d/file"
}

tenant_begin() {
	trap 'link clear; for id in $(ann service ls -q); do ann service rm "$id"; done; ann volume prune -af' EXIT
	[ ! -e "$A/ann" ] || return 0
	accounts_begin
	account ann
	install -D -m 600 "$A/ann/key.pem" "$C/laptop/.ssh/id_ecdsa"
	cp "$A/ann/line" "$C/laptop/.ssh/id_ecdsa.pub"
	on 1 env HOME="$C/laptop" "$TRITON" setup -q -y -k "$C/laptop/.ssh/id_ecdsa" https://10.77.0.1:8443
}

blobs_signal() { kill "-$1" "$(role_pid 1 blob)" "$(role_pid 2 blob)" "$(role_pid 3 blob)"; } # SIGNAL

is_being_taken() { # VOLUME
	on 1 curl -sf --cacert "$A/ca.pem" --cert "$A/ann/cert.pem" --key "$A/ann/key.pem" \
		"https://10.77.0.1:2376/triton/v1/volumes/$1/snapshot" | jq -e .pending
}

# What is written while only one node is active, such as the log of a drained task, gets its second
# copy a moment after another node is activated.
only_copies_total() { operator storage status --json | jq '[.nodes[].only_copies] | add'; }
