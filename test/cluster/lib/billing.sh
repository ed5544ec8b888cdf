# shellcheck shell=bash
# Bills on three nodes whose clocks (clock_give) are SKIPPED seconds ahead, from FIRST_DAY on.

skip_seconds() {
	local i
	SKIPPED=$((SKIPPED + $1))
	for i in 1 2 3; do clock_set "$i" "$SKIPPED" 1000; done
}
billed_minutes() { # NODE SIZE
	"$TRITON" bill --run-dir "$RUN/$1" --from "$FIRST_DAY" --json |
		jq --arg package "t4-standard-$2" \
			'[.lines[] | select(.package == $package and .kind == "running").minutes] | add'
}
lost_nodes() { status_at "$1" | jq '[.nodes[] | select(.state == "lost")] | length'; } # NODE
