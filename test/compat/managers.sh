# shellcheck shell=bash
# From release 0.8.0 on, a second fixture has what needs three managers: a project that has failed
# over, its operations and loss records, and a suspended account. See make-managers.
. "$ROOT/test/cluster/lib/power.sh"

manager_launch() { serve_launch "$1" --uid-base $((99000 + 16 * ($1 - 1))) "${@:2}"; } # NODE FLAG...

news_write() { # VERSION: node 1 has the client, so the project lives on the others
	folder_write news "$1"
	sed -i 's/!= n2/!= n1/' "$FOLDERS/news/compose.yaml"
}

news_shown() { as_ann project show news --json | jq -rc "$1"; }
news_listed() { as_ann volume list --json | jq -r ".[] | select(.name == \"news_rows\") | $1"; }
news_home() { news_listed .node; }
losses_of() { client "$1" "$TRITON" status --json --as "$1" | jq -c '.losses[] | [.id, .kind, .name, .effect, .cause]'; }

managers_records() {
	news_shown '[.failover, .release, [.releases[].number]]'
	{ as_ann project wait news --json 2>/dev/null || :; } | jq -c '[.outcome, .operation, .error]'
	losses_of ann
	admin account list --json | jq -c '.[] | [.login, .suspended]'
	admin status --json | jq -c '[.losses[].id]'
}
