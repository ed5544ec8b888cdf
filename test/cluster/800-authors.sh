# shellcheck shell=bash
# nodes 0
# Services from before every template named its author.

. test/e2e/lib/user.sh

# Its template does not name the user, and the upgrade must not make that a reason to replace tasks.
test_an_older_service_of_a_user_gets_no_rights_of_the_operator() {
	local released task first
	tasks() { as me ps -q --filter name=^web; }
	user() { as me --tlscert "$TMP/cert.pem" --tlskey "$TMP/ci" "$@"; }
	curl_as() { on 1 curl -s --noproxy '*' --cacert "$A/ca.pem" "${@:2}"; }
	released=$("$ROOT/test/compat/build-release" 44c8dfe) || skip "it needs the git history"
	cp "$released/triton" "$TRITON-last"
	NODES=1 TRITON=$TRITON-last cluster_create
	accounts_begin
	account me
	"$TRITON" account operator me on --run-dir "$RUN/1"
	TMP=$C CLOUD_ADDR=127.0.0.1:8443
	RUN=$RUN/1 user_create '"CAN * everything"'
	mkdir "$C/bound" && echo node >"$C/bound/file"
	user run --rm -v "$C/bound:/bound" bb:1 sh -c 'echo tree >/bound/file'
	user service create -d --no-resolve-image --init --name web --mount "type=bind,src=$C/bound,dst=/bound" bb:1 sleep 999
	until_is 20 1 eval 'tasks | wc -l'
	first=$(tasks)

	node_stop 1
	serve_start 1
	until_ok 30 eval '"$TRITON" status --json --run-dir "$RUN/1" | jq -e ".records >= 12"'
	as me service scale -d web=2
	until_is 20 2 eval 'tasks | wc -l'
	is "$(as me service inspect -f '{{.UpdateStatus}}' web)" "<nil>"
	has "$(tasks)" "$first"
	for task in $(tasks); do is "$(as me exec "$task" cat /bound/file)" tree; done
}
