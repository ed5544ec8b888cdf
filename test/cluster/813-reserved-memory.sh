# shellcheck shell=bash disable=SC2016
# With tenants on, a stopped container reserves nothing, and its start finds it a node with room.

operator() { "$TRITON" "$@" --run-dir "$RUN/1"; }
home_of() { as "$1" ps -a --filter "name=^$2$" --format '{{.Label "com.triton.node"}}'; } # LOGIN CONTAINER
fill() { as bob run -d --init --name "$1" "${LARGE[@]}" -e "constraint:node==$1" bb:1 sleep 1000; } # NODE

test_a_start_on_a_full_node_moves_the_container_with_its_files() {
	local memory first second
	accounts_begin
	account ann
	account bob
	memory=$(awk '/^MemTotal/ { print int($2 * 0.6) }' /proc/meminfo)
	operator package add large "${memory}k"
	LARGE=(-l com.joyent.package=large)
	operator datacenter set tenants on
	as ann run --name db "${LARGE[@]}" -v data:/data bb:1 \
		sh -c 'echo x >>/layer; echo y >>/data/file; echo $(cat /layer /data/file)'
	is "$(operator account show ann --json | jq .held.memory)" 0

	first=$(home_of ann db)
	fill "$first"
	is "$(as ann start -a db)" "x x y y" "to a client that attaches"
	second=$(home_of ann db)
	fill "$second"
	as ann start db
	is "$(as ann wait db) $(as ann logs db | xargs)" "0 x y x x y y x x x y y y"

	fill "$(home_of ann db)"
	refused "no other node has room" as ann start db
	as bob stop "$first"
	is "$(as ann start -a db)" "x x x x y y y y"
	is "$(home_of ann db)" "$first"

	as ann create --name new "${LARGE[@]}" bb:1 cat /copied
	echo given >"$C/copied"
	as ann cp "$C/copied" new:/
	as bob start "$first"
	as bob stop "$second"
	is "$(as ann start -a new) $(home_of ann new)" "given $second" "one that has never run"
	is "$(as ann run --rm bb:1 cat /proc/self/oom_score_adj)" 0
	as bob rm -f n1 n2 n3
	as ann rm db new
	operator datacenter set tenants off
}
