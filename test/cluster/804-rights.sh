# shellcheck shell=bash
# nodes 0
# A leader of 0.4.0 has no gate, so the API of an upgraded node must judge for it.

. test/e2e/lib/user.sh

curl_as() { on 2 curl -s --noproxy '*' --cacert "$A/ca.pem" "${@:2}"; }
at_2() { on 2 env DOCKER_HOST=tcp://127.0.0.1:2376 DOCKER_TLS_VERIFY=1 DOCKER_CERT_PATH="$A/me" docker "$@"; }
ci() { at_2 --tlscert "$TMP/cert.pem" --tlskey "$TMP/ci" "$@"; }
refusal_of() { ! "$@" 2>&1 || fail "it was allowed: $*"; }
names() { seq -s, -f "$1%g.example.test" 16; } # PREFIX

test_an_older_leader_leaves_no_user_unguarded() {
	local released n create=(service create -d --no-resolve-image --replicas 0)
	released=$("$ROOT/test/compat/build-release" dc2e7c4) || skip "it needs the git history"
	cp "$released/triton" "$TRITON-released"
	NODES=1 TRITON=$TRITON-released cluster_create
	place_create 2 && join 2
	accounts_begin
	account me
	"$TRITON" account domain add me example.test --run-dir "$RUN/1"
	TMP=$C CLOUD_ADDR=127.0.0.1:8443
	RUN=$RUN/1 user_create '"CAN list* and getservice everything", "CAN createmachine, createservice and updateservice everything",
		"CAN getvolume /my/volumes/ours", "CAN usehostname /my/hostnames/ours.example.test"'
	at_2 volume create theirs
	at_2 volume create -o snapshot=1h ours
	echo x | at_2 secret create word -
	at_2 create --name db bb:1 true

	ci create -v ours:/d -l triton.http.host=ours.example.test bb:1 true
	has "$(refusal_of ci create -v theirs:/d bb:1 true)" "may not getvolume"
	has "$(refusal_of ci create --volumes-from db bb:1 true)" "may not execmachine"
	has "$(refusal_of ci create -l triton.http.host=example.test bb:1 true)" "may not usehostname"
	has "$(refusal_of ci "${create[@]}" --secret word bb:1 true)" "may not usesecret"
	has "$(refusal_of ci "${create[@]}" --mount 'src=the{{.Task.Slot}},dst=/d' bb:1 true)" "may not createvolume"
	has "$(refusal_of ci "${create[@]}" --mount src=ours,dst=/d,volume-opt=snapshot=2h bb:1 true)" "deletevolume"
	ci "${create[@]}" --mount src=ours,dst=/d bb:1 true

	for n in 1 2 3 4 5 6 7 8; do
		at_2 "${create[@]}" -l "triton.http.host=$(names w$n-)" -l "triton.http.redirect=$(names x$n-)" bb:1 true
	done
	has "$(refusal_of at_2 create -l triton.http.host=example.test bb:1 true)" "at most 256 routes"
	is "$(leader)" 1
}
