# shellcheck shell=bash
# nodes 0
# One manager and two workers: what containers can do on a worker, what the worker cannot, and changing roles.
# shellcheck disable=SC1091
. test/cluster/lib/s3.sh
# shellcheck disable=SC1091
. test/cluster/lib/door.sh

ann() { as ann "$@"; }
t() { "$TRITON" "$@" --run-dir "$RUN/${AT:-1}"; }
roles() { t node list --json | jq -r '[.[].role] | join(" ")'; }
keys_of() { (cd "$C/$1/data" && find ca tls -name 'key*' | sort | xargs); }
listens() { on "$1" ss -Hltn "sport = :$2" | grep -c .; } # NODE PORT

workers_begin() {
	local i token
	NODES=1 cluster_create
	token=$(token 1 --worker --uses 2)
	for i in 2 3; do
		place_create $i
		serve_start $i --join 10.77.0.1:2377 --token "$token"
	done
	accounts_begin
	account ann
}

a_worker_has_no_keys_and_no_say() {
	is "$(roles) $(status_at 1 | jq .state.members)" "manager worker worker 1"
	is "$(keys_of 2)|$(listens 2 2376) $(listens 2 8443) $(listens 2 8444)" "|0 0 0"
	has "$(t status)" "up, worker"
	refused "is for managers" docker_at 2 volume create mine
	AT=2 refused "is for managers" t node promote n2
	AT=2 refused "is for managers" t token
	AT=2 refused "take it on a manager" t backup "$C/backup"
	refused "the last manager" t node demote n1
}

condition_of() { t status --json | jq -r ".nodes[] | select(.name == \"$1\").state"; } # NODE

# A worker is behind for a moment whenever the manager that feeds it has gone.
a_worker_that_is_behind_still_answers() {
	local state
	ann run -d --name checked -e constraint:node==n2 --health-cmd true --health-interval 100ms \
		--init bb:1 sleep 1000
	until_is 10 healthy ann inspect -f '{{.State.Health.Status}}' checked
	state=$(role_pid 2 state)
	kill -STOP "$state"
	ann volume create news
	is "$(condition_of n2)" up
	until_is 3 5 ann inspect -f '{{len .State.Health.Log}}' checked # its record has only the first
	kill -CONT "$state"
	ann rm -f checked
	ann volume rm news
}

containers_work() {
	echo early >"$C/early"
	ann create --name app -e constraint:node==~n2 --restart always --init -v data:/data \
		-v /var/run/docker.sock:/var/run/docker.sock bb:1 sh -c 'cat /early; exec sleep 1000'
	ann cp "$C/early" app:/
	ann start app
	until_is 10 early ann logs app
	ann exec app sh -c 'echo one >/data/file; echo layer >/layer'
	refused "may not ask" docker_at 2 logs "$(docker_at 1 create -e constraint:node==n1 bb:1 true)"
	has "$(on 2 curl -s --unix-socket "/proc/$(ann inspect -f '{{.State.Pid}}' app)/root/var/run/docker.sock" \
		http://d/volumes)" '"Name":"data"'
	ann commit app made:1
	is "$(ann run --rm -l 'com.docker.swarm.constraints=["node==n3"]' -v data:/data made:1 cat /layer /data/file | xargs)" "layer one"
	has "$(ann exec app nslookup -type=a manta.dc1.triton.local.)" "Address: 10.77.0.1"
	ann exec app busybox nc -w 5 10.77.0.1 8444 -e true
}

secrets_are_sealed_again() {
	echo whisper | ann secret create word -
	printf '{{.Node.Hostname}} {{secret "word"}}' | ann secret create --template-driver golang greeting -
	ann service create -q --no-resolve-image --name each --mode global-job --constraint node.role==worker \
		--secret word --secret greeting bb:1 cat /run/secrets/greeting
	is "$(ann service logs --raw each | sort | xargs)" "n2 whisper n3 whisper"
	is "$(ann node ls --format '{{.Hostname}}={{.ManagerStatus}}' | sort | xargs)" "n1=Leader n2= n3="
	ann service rm each
}

volumes_are_saved_and_move() {
	t volume snapshot data first --account ann
	ann exec app sh -c 'echo two >/data/file'
	t volume restore data first --account ann
	t node drain n1
	t node drain n2 --move-data
	is "$(ann inspect -f '{{.Node.Name}}' app) $(ann exec app cat /data/file /layer | xargs)" "n3 one layer"
	t node activate n1
	t node activate n2
}

objects_get_their_copies() {
	local blob
	eval "$(t accesskey add --account ann)"
	cp "$A/ca.pem" "$C/ca.pem"
	random_file "$C/object" 300000
	s3_curl /bucket -X PUT
	is "$(s3_curl /bucket/object -T "$C/object")" 200
	until_ok 10 grep -rqaF "$AWS_ACCESS_KEY_ID" "$C/2/data/state"
	! grep -rqaF -e "$AWS_SECRET_ACCESS_KEY" -e whisper "$C/2/data/state" || fail "a worker can read a secret"
	blob=$(find "$C"/[23]/data/objects/ -type f -size +200k -newer "$C/object" | sed -n 1p)
	rm "$blob"
	t storage scrub
	until_ok 20 test -e "$blob"
}

usage_is_counted() {
	sweep_now
	t usage --json | jq -e '[.. | objects | select(.account? == "ann")] | length > 0'
}

the_door_stays_on_managers() {
	door_needs
	t system add "$(door_image)"
	t account domain add ann example.test
	t door enable --acme none
	self_signed "$C/own" app.example.test
	cat "$C"/own.{key,crt} | ann secret create tls -
	ann run -d --name site --init -e constraint:node==n2 -l triton.http.host=app.example.test \
		-l triton.http.port=80 -l triton.http.certificate=tls bb:1 sh -c 'echo site >/index.html; exec httpd -f'
	until_is 20 site on 3 curl -sS -m 5 --noproxy '*' --cacert "$C/own.crt" --connect-to ::10.77.0.1: https://app.example.test/
	is "$(t door status --json | jq -r '[.nodes[].name] | join(" ")')" n1
}

certificates_are_renewed() {
	local i
	for i in 1 2 3; do clock_give $i; done
	for i in 1 2 3; do clock_set $i $((900 * 86400)) 1000; done # they have expired meanwhile
	until_ok 20 openssl x509 -in "$C/3/data/peer/cert.pem" -noout -checkend $((1600 * 86400))
	until_ok 20 docker_at 2 run --rm -e constraint:node==n3 bb:1 true
	is "$(keys_of 3)" ""
}

roles_change() {
	ann run -d --name stays -e constraint:node==n2 --init bb:1 sleep 1000
	is "$(t node promote n2)" "Node n2 is a manager."
	is "$(keys_of 2) $(listens 2 2376)" "ca/key.pem tls/key.pem 1"
	has "$(t node demote n1)" "triton datacenter rotate" # the leader, and the node that is asked
	is "$(roles)|$(keys_of 1)|$(listens 1 2376) $(leader_now)" "worker manager worker||0 2"
	until_ok 20 write_at 2 afterwards
	until_ok 20 docker_at 3 volume inspect afterwards
	until_ok 20 ann_at_2 exec stays true
}

audit_logs_are_merged() {
	refused "is for managers" docker_at 3 volume create audited
	docker_at 1 volume create audited
	refused "is for managers" docker_at 2 volume create audited
	is "$(t audit --json --match /volumes/create -n 3 | jq -r '"\(.node):\(.event)"' | xargs)" \
		"n2:refusal n1:change n3:refusal"
	AT=2 refused "node n1 are missing" t audit
}

# 748-rotation.sh has the failures, the clients and the backups.
keys_are_rotated() {
	local started ca=$C/2/data/ca/cert.pem i
	started=$(ann_at_2 inspect -f '{{.State.StartedAt}}' stays)
	AT=2 t datacenter rotate
	for i in 1 2 3; do openssl verify -CAfile "$ca" "$C/$i/data/peer/cert.pem"; done
	refused "verification failed" openssl verify -CAfile "$A/ca.pem" "$C/2/data/tls/cert.pem"
	is "$(keys_of 1)$(keys_of 3)|$(grep -c 'BEGIN EC' "$C/2/data/ca/key.pem")" "|1"
	cp "$ca" "$A/ann/ca.pem"
	until_ok 20 ann_at_2 ps
	ann_at_2 service create -d --no-resolve-image --name again --mode global-job --secret word bb:1 cat /run/secrets/word
	until_is 20 "whisper whisper whisper" words_of again
	is "$(ann_at_2 inspect -f '{{.State.StartedAt}}' stays)" "$started"
}
ann_at_2() { on 2 env DOCKER_HOST=tcp://127.0.0.1:2376 DOCKER_TLS_VERIFY=1 DOCKER_CERT_PATH="$A/ann" docker "$@"; }
words_of() { ann_at_2 service logs --raw "$1" | xargs; } # SERVICE

test_containers_run_on_workers_that_have_no_keys() {
	workers_begin
	a_worker_has_no_keys_and_no_say
	audit_logs_are_merged
	a_worker_that_is_behind_still_answers
	containers_work
	secrets_are_sealed_again
	volumes_are_saved_and_move
	objects_get_their_copies
	until_ok 20 usage_is_counted
	[ -z "${TEST_LONG:-}" ] || the_door_stays_on_managers
	NODES=3 roles_change
	keys_are_rotated
	[ -z "${TEST_LONG:-}" ] || certificates_are_renewed
}
