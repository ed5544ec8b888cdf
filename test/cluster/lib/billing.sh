# shellcheck shell=bash
# Bills on three nodes whose clocks (clock_give) are SKIPPED seconds ahead, from FIRST_DAY on.

skip_seconds() {
	local i
	SKIPPED=$((SKIPPED + $1))
	for i in 1 2 3; do clock_set "$i" "$SKIPPED" 1000; done
}
billed_minutes() { # NODE SIZE [KIND]
	"$TRITON" bill --run-dir "$RUN/$1" --from "$FIRST_DAY" --json |
		jq --arg package "t4-standard-$2" --arg kind "${3:-running}" \
			'[.lines[] | select(.package == $package and .kind == $kind).minutes] | add'
}
lost_nodes() { status_at "$1" | jq '[.nodes[] | select(.state == "lost")] | length'; } # NODE
