# shellcheck shell=bash
# nodes 0
# `triton datacenter rotate` with three managers and a worker: all that is sealed, clients, nodes
# that are down or removed, crashes and backups. 740-workers.sh has the plain case.
# shellcheck disable=SC1091
. test/cluster/lib/s3.sh
# shellcheck disable=SC1091
. test/cluster/lib/door.sh

t() { "$TRITON" "$@" --run-dir "$RUN/${AT:-1}"; }
ann() { as ann "$@"; }
laptop() { on 1 env HOME="$C/${HOUSE:-laptop}" timeout 300 "$TRITON" "$@"; }
authority() { curl -sf --unix-socket "$RUN/1/docker.sock" http://d/triton/v1/authority | jq -c "$1"; }
step() { curl -sS --unix-socket "$RUN/1/docker.sock" -H 'Content-Type: application/json' -d "$(authority '{fingerprint}')" "http://d/triton/v1/authority/$1"; }
new_url() { authority '.cloudapi + "#" + .fingerprint' | jq -r .; }
has_new_ca() { cmp "$C/1/data/ca/cert.pem" "$C/$1/data/ca/cert.pem"; }
private_keys() { grep -c 'BEGIN EC' "$C/$1/data/ca/key.pem"; }
trust_new_ca() { for to in "$A/ca.pem" "$A/ann/ca.pem" "$C/ca.pem"; do cp "$C/1/data/ca/cert.pem" "$to"; done; }
starts() { ann ps -q --filter label=stays | while read -r id; do ann inspect -f '{{.Name}} {{.State.StartedAt}} {{.State.Pid}}' "$id"; done | sort; }
early_has_moved() { ann inspect -f '{{.Node.Name}}' early | grep -vx n2; }
site() { on 9 curl -sS -m 5 --noproxy '*' --cacert "$C/issuer.crt" --connect-to ::10.77.0.1: "https://$1.ann.apps.test/"; }

# It loses its database too, as after a power failure, and so knows no other node's key.
node_cut() { # NODE
	node_stop "$1"
	rm -r "$C/$1/data/state/db"
}

secret_is_read_on() { # NODE
	local name=job$RANDOM
	until_ok 30 ann service create -d --no-resolve-image --name $name --mode replicated-job --constraint "node.hostname==$1" \
		--secret word --config plain bb:1 cat /run/secrets/word /plain
	until_is 30 "whisper"$'\n'"aloud" ann service logs --raw $name
	ann service rm $name
}

site_start() { # NAME
	ann run -d --name "$1" --init -l stays -e constraint:node==n1 -l "triton.http.host=$1.ann.apps.test" -l triton.http.port=80 \
		bb:1 sh -c "echo $1 >/index.html; exec httpd -f"
	until_is 40 "$1" site "$1"
}

rotation_begin() {
	local i
	door_needs
	NODES=3 cluster_create
	place_create 4
	serve_start 4 --join 10.77.0.1:2377 --token "$(token 1 --worker)"
	accounts_begin
	account ann
	t account operator ann on
	trust_new_ca
	mkdir "$C"/{laptop,early,other}
	for i in laptop other; do HOUSE=$i laptop setup -q -y -k "$A/ann/key.pem" https://10.77.0.1:8443; done
	for i in 1 2 3 4; do ann run -d --init -l stays --network net -e "constraint:node==n$i" bb:1 sleep 1000; done
	echo whisper | ann secret create word -
	echo aloud | ann config create plain -
	echo early >"$C/file"
	ann create --name early --restart always --init -e constraint:node==~n2 bb:1 sleep 1000
	ann cp "$C/file" early:/early
	ann start early
	eval "$(t accesskey add --account ann)"
	is "$(s3_curl /bucket -X PUT)" 200
	place_create 9
	trap 'laptop_jobs_end' EXIT
	pebble_start 10.77.0.1
	t system add "$(door_image)"
	t door enable --domain apps.test --acme "$ACME" --acme-ca "$C/pebble.crt"
	site_start before
	t backup "$C/backup-before"
}

clients_get_time() {
	local token former
	former=$(authority .fingerprint | jq -r .)
	token=$(token)
	has "$(laptop datacenter rotate --keep-old)" "The APIs still show the former CA."
	has "$(t status)" "a rotation is unfinished"
	is "$(authority '[.unfinished, .to_reseal]') $(private_keys 2)" "[true,0] 2"
	ann version # with the former CA
	is "$(s3_curl /bucket -I -o /dev/null)" 200
	HOUSE=early laptop setup -q -k "$A/ann/key.pem" "https://10.77.0.1:8443#$former"
	HOUSE=other refused "is not finished" laptop setup -k "$A/ann/key.pem" "$(new_url)"
	has "$(laptop datacenter rotate)" "Resuming"
	cmp "$C/laptop/.triton/docker/ann/ca.pem" "$C/1/data/ca/cert.pem"
	HOUSE=early laptop status
	HOUSE=early laptop setup -q -k "$A/ann/key.pem" https://10.77.0.1:8443 # no question
	cmp "$C/early/.triton/docker/ann/ca.pem" "$C/1/data/ca/cert.pem"
	is "$(private_keys 1)$(private_keys 2)$(private_keys 3) $(ls "$C/4/data/ca")" "111 cert.pem"
	laptop status
	refused "unknown authority" ann ps
	HOUSE=other refused "if the CA has been rotated" laptop status
	HOUSE=other laptop setup -q -k "$A/ann/key.pem" "$(new_url)"
	HOUSE=other laptop status
	trust_new_ca
	place_create 5
	refused "the CA has been rotated" on 5 timeout 20 "$TRITON" serve --data-dir "$C/5/data" --run-dir "$RUN/5" --peer 10.77.0.5:2377 \
		--instance "cl$$-5" --join 10.77.0.1:2377 --token "$token"
	node_forget 5
}

all_that_was_sealed_opens() {
	local id version
	for i in 1 4; do secret_is_read_on n$i; done
	is "$(s3_curl /bucket -I -o /dev/null)" 200
	site_start after # the ACME account's key
	t door disable
	t door enable
	until_is 20 before site before # a certificate's key
	read -r id version < <(ann secret inspect -f '{{.ID}} {{.Version.Index}}' word)
	on 1 curl -sSf --cacert "$A/ca.pem" --cert "$A/ann/cert.pem" --key "$A/ann/key.pem" -H 'Content-Type: application/json' \
		-d "{\"Name\":\"word\",\"Data\":\"$(echo whisper | base64)\"}" "https://127.0.0.1:2376/secrets/$id/update?version=$version"
	has "$(t state dump "secret/ann/$id" | xargs)" 'version 2 revision 1 ' # the same bytes are no change
}

nodes_that_are_down_follow_later() {
	node_cut 3
	node_cut 4
	has "$(t datacenter rotate)" "given the new CA when back: n"
	is "$(t datacenter rotate --json | jq -c '.down | sort')" '["n3","n4"]'
	trust_new_ca
	for i in 3 4; do serve_start $i; done
	until_is 30 '[[],[]]' authority '[.waiting, .down]'
	for i in 3 4; do has_new_ca $i && secret_is_read_on n$i; done
	is "$(private_keys 3)" 1
}

# The node that made the keys ends before any other has installed them.
a_crash_loses_nothing() {
	for i in 2 3; do kill -STOP "$(serve_pid $i)"; done
	has "$(step rotate)" '"unfinished":true'
	until_is 20 2 private_keys 1
	until_ok 20 sh -c "'$TRITON' backup --run-dir '$RUN/1' '$C/backup-during'"
	AT=2 refused "has not got the new keys" t backup "$C/backup-stale"
	has "$(step finish)" "still need the former key"
	for i in 1 2 3; do kill -KILL "$(serve_pid $i)"; done
	for i in 2 3; do serve_start $i & done
	wait $!
	until_ok 30 write_at 2 crashed
	AT=2 t datacenter rotate --force
	serve_start 1
	until_is 30 '[false,[],[]]' authority '[.unfinished, .waiting, .down]'
	trust_new_ca
	secret_is_read_on n1
}

a_removed_node_says_so() {
	node_stop 2
	t node remove n2 --force
	t datacenter rotate
	trust_new_ca
	t node remove n4 --force
	on 2 setsid "$TRITON" serve --data-dir "$C/2/data" --run-dir "$RUN/2" --peer 10.77.0.2:2377 --instance "cl$$-2" \
		--uid-base $((UID_BASE + 32)) >"$C/2/serve.out" 2>>"$C/2/serve.err" </dev/null &
	for i in 2 4; do
		until_ok 30 grep -q "this node was removed" "$C/$i/serve.err"
		AT=$i refused "REMOVED" t status
	done
	refused "this node was removed" docker_at 2 volume create late
	! has_new_ca 2 || fail "a removed node has got the new CA"
	join 5
	has_new_ca 5
	secret_is_read_on n5
}

restored_from() { # BACKUP
	local i pid
	for i in 1 2 3 4 5; do
		pid=$(serve_pid $i) || continue
		kill -USR1 "$pid"
		until_ok 30 test ! -e "/proc/$pid"
	done
	node_forget 1
	mkdir "$C/1"
	"$TRITON" restore --data-dir "$C/1/data" "$C/$1"
	NAME=restored serve_start 1
	[ "$1" = backup-after ] || t datacenter rotate
	trust_new_ca
	ann import - bb:1 <"$C/busybox.tar"
	secret_is_read_on restored
	is "$(s3_curl /bucket -I -o /dev/null)" 200
}

more_records_than_one_request_takes() {
	local i
	for i in $(seq 600); do
		curl -sf -o /dev/null --unix-socket "$RUN/1/docker.sock" -H 'Content-Type: application/json' \
			-d "{\"Name\":\"s$i\",\"Data\":\"eA==\"}" http://d/secrets/create
	done
	is "$(t datacenter rotate --json | jq -c '[.unfinished, .to_reseal]')" "[false,0]"
	trust_new_ca
	secret_is_read_on restored
}

test_the_ca_and_the_secrets_key_are_replaced() {
	local before backup
	[ "${TEST_LONG:-}" ] || skip "only with TEST_LONG"
	rotation_begin
	before=$(starts)
	clients_get_time
	is "$(starts)" "$before"
	all_that_was_sealed_opens
	nodes_that_are_down_follow_later
	a_crash_loses_nothing
	t node drain n2
	until_ok 30 early_has_moved
	until_is 30 early ann exec early cat /early
	a_removed_node_says_so
	laptop setup -q -y -k "$A/ann/key.pem" https://10.77.0.1:8443
	laptop backup "$C/backup-after"
	for backup in before during after; do restored_from backup-$backup; done
	more_records_than_one_request_takes
}
