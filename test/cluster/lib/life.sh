# shellcheck shell=bash
# The life of one to five servers. After each event, one `triton install` must bring the data center
# to its end state, with every write that the event need not have cost.
# shellcheck disable=SC1091,SC2016,SC2046
. test/cluster/lib/install.sh

export AWS_ACCESS_KEY_ID=id AWS_SECRET_ACCESS_KEY=key AWS_DEFAULT_REGION=us-east-1
unset SSL_CERT_FILE AWS_CA_BUNDLE
BUCKET=s3://bucket/triton
LIVING=()     # the servers that are nodes, or are about to be
GONE=()       # what --remove gets
KILL_AT=''    # the number of the step at which the next install is interrupted once

t() { laptop "$TRITON" "$@" --as admin; }
at_manager() { server "$(managers | head -n 1)" triton "$@"; }
logins_of() { printf 'root@198.51.100.%s\n' "$@"; } # I...
managers() { local i; for i in "${LIVING[@]}"; do [ -e "$C/server$i/data/worker" ] || echo "$i"; done; }
home_of() { at_manager volume list --all --json | jq -r ".[] | select(.name == \"$1\").node[1:]"; } # VOLUME
is_living() { [[ " ${LIVING[*]} " = *" $1 "* ]]; } # I
server_wipe() { server_off "$1" && rm -r "$C/server$1"; } # I

servers_add() { servers_create "$@" && LIVING+=("$@"); } # I...
servers_forget() { # I...
	local i
	for i; do
		mapfile -t LIVING < <(printf '%s\n' "${LIVING[@]}" | grep -vx "$i")
		GONE+=("n$i")
	done
}
servers_lose() { # I...
	local i
	for i; do kill -KILL "$(server_pid "$i")"; done
	for i; do until_ok 20 server_is_off "$i" && server_wipe "$i"; done
	servers_forget "$@"
}

# --- the application: a plain container and a task, each with a volume ---

application_start() {
	: >"$C/acknowledged"
	deploy run -d --name plain --init --restart always -v files:/v busybox sleep 1d
	deploy service create -q --name task --init --mount src=rows,dst=/v busybox sleep 1d
	deploy exec plain dd if=/dev/urandom of=/v/bulk bs=1M count="${LIFE_MB:-1}"
	BULK=$(deploy exec plain md5sum /v/bulk)
}

inside() { # plain|task COMMAND...
	deploy exec "$(deploy ps -q -l -f status=running -f "name=^$1")" "${@:2}"
}

write_once() { # plain|task
	local line=$1-$EPOCHREALTIME
	inside "$1" sh -c "echo $line >>/v/log" && echo "$line" >>"$C/acknowledged"
}

write_while() { # FILE
	while [ -e "$1" ] && [ -d "$LAPTOP" ]; do
		write_once plain || :
		write_once task || :
		sleep 1
	done
}

last_backup() { at_manager backup schedule --json | jq -r .last_good; }
backup_is_after() { [ "$(last_backup)" != "$1" ]; } # TIME
backup_now() {
	local before
	before=$(last_backup)
	at_manager backup schedule --now >/dev/null
	until_ok 120 backup_is_after "$before"
}

# These take the place of the five minutes between two default snapshots.
snapshots_now() {
	at_manager volume snapshot files --account deploy
	at_manager volume snapshot rows --account deploy
}

# --- the one command ---

interrupted_install() { # STEP ARGUMENT...
	: >"$LAPTOP/out"
	laptop sh -c 'echo $$ >pid; exec setsid "$@" >out 2>&1' - "$C/release/triton" install "${@:2}" &
	until_ok 120 awk -v step="$1" '/^\[[0-9]/ && ++n == step || /^({|triton install:)/ { found = 1 }
		END { exit !found }' "$LAPTOP/out"
	sleep $((1 - $1 % 2)) # before the step has reached its host, or in the middle of it
	kill -TERM -- "-$(<"$LAPTOP/pid")" || :
	wait $! || :
	cat "$LAPTOP/out"
	! grep -q '^triton install:' "$LAPTOP/out" || fail "it has failed by itself"
}

# Leaves the result in $result.
converge() { # ARGUMENT...
	local began
	set -- --yes --json --domain example.test $(logins_of "${LIVING[@]}") "$@"
	[ ${#GONE[@]} = 0 ] || set -- --remove "$(IFS=, && echo "${GONE[*]}")" "$@"
	echo "triton install $*"
	[ -z "$KILL_AT" ] || interrupted_install "$KILL_AT" "$@"
	began=$SECONDS
	result=$(triton_install "$@")
	echo "it took $((SECONDS - began)) s: $result"
	GONE=() KILL_AT=''
}

problems() { t status --json | jq -r '.problems[]? | select(.severity != "notice") | "\(.type): \(.text)"'; }

advised_removal() { # the command, as the laptop's status prints it
	{ t status || :; } | sed -n 's/^critical *Node .*run `\([^`]*\)`.*/\1/p' | sort -u | grep .
}
advice_paste() { laptop env PATH="${RELEASE:-$C/release}:$PATH" setsid -w sh -c "$(advised_removal) --yes"; }

end_state_holds() {
	local status name
	until_is 30 '' problems
	status=$(t status --json 2>&1) # with no warning of another node
	is "$(jq -r '[.nodes[].name[1:]] | join(" ")' <<<"$status")" "$(printf '%s\n' "${LIVING[@]}" | sort | xargs)"
	is "$(jq .state.voters <<<"$status")" $((${#LIVING[@]} < 3 ? 1 : 3))
	is "$(jq '.backup.last_good != null' <<<"$status")" true
	is "$(jq -r '.problems[] | select(test("^(Service|Container)") | not)' <<<"$result")" ''
	[ ${#LIVING[@]} = 1 ] || is "$(t node list --json | jq -c 'map(.node.address[:8]) | unique')" '["10.77.0."]'
	is "$(jq -r '.dns_records[]' <<<"$result" | sed -n 's/^example.test. A 198.51.100.//p' | sort)" "$(managers | sort)"
	for name in plain task; do
		until_ok 30 write_once $name
		is "$(grep "^$name" "$C/acknowledged" | grep -Fxv -e "$(inside $name cat /v/log)")" '' "lost writes"
	done
	is "$(inside plain md5sum /v/bulk)" "$BULK"
}

life_begin() { # I...
	world_create "$@"
	LIVING=("$@")
	converge --backup $BUCKET --alert https://hooks.slack.com/services/T/B/X
	cp "$(jq -r .backup_key <<<"$result")" "$C/backup.key"
	application_start
	end_state_holds
}

# --- events ---

retire() { # I
	local writer
	# For a day, the name of a server that has replaced its namesake means that one.
	servers_forget "$1" && GONE=("$(<"$C/server$1/data/node")")
	touch "$LAPTOP/writing"
	write_while "$LAPTOP/writing" >/dev/null 2>&1 &
	writer=$!
	converge $(logins_of "$1")
	rm "$LAPTOP/writing" && wait $writer
	is "$(server "$1" sh -c 'systemctl is-enabled triton; systemctl is-active triton' | xargs)" "disabled inactive"
	[ -e "$C/server$1/data/worker" ] || has "$(jq .dns_records_to_delete <<<"$result")" "A 198.51.100.$1"
	server_wipe "$1"
}

restore() { GONE=() && converge --restore $BUCKET --backup-key "$C/backup.key"; }
laptop_wipe() { rm -r "$LAPTOP"/{.triton,.docker,.ssh/triton-deploy*}; }

# Sets $drawn. Unlike $RANDOM, it is the same with every bash.
draw() { # CHOICE...
	STATE=$(((STATE * 1103515245 + 12345) % 2147483648))
	shift $(((STATE >> 16) % $#))
	drawn=$1
}

# A place that was just vacated gives a server with an old name and address.
servers_draw() { # COUNT...
	local count i
	draw "$@"
	for ((count = drawn; count > 0 && ${#LIVING[@]} < 5; count--)); do
		draw $(for i in 1 2 3 4 5 6; do is_living $i || echo $i; done)
		servers_add "$drawn"
	done
}

# Prefers the nodes that have the data.
victim_draw() { draw "$(home_of files)" "$(home_of rows)" "${LIVING[@]}"; }

event_grow() {
	servers_draw 1 2
	converge
}

event_retire() {
	local victim
	victim_draw && victim=$drawn
	servers_draw $((${#LIVING[@]} == 1)) 1
	retire "$victim"
}

event_lose_one() {
	snapshots_now
	victim_draw
	servers_lose "$drawn"
	servers_draw 0 1
	converge
}

# Both copies of a snapshot or of a log may be lost with them.
event_lose_majority() {
	backup_now
	draw $(managers)
	servers_lose $(managers | grep -vx "$drawn")
	servers_draw 0 1 2
	converge --force
	backup_now # the objects that were given up must not keep it from being complete
}

event_lose_all() {
	backup_now
	servers_lose "${LIVING[@]}"
	servers_draw 1 2 3
	draw laptop_wipe : && $drawn
	restore
}

event_lose_laptop() {
	laptop_wipe
	converge
}

event_rotate() {
	draw t at_manager
	$drawn datacenter rotate
	converge
}

life() { # SEED EVENTS
	local STATE=$(($1 * 7919)) drawn possible left
	draw 1 2 3 3 4
	life_begin $(seq "$drawn")
	for ((left = $2; left > 0; left--)); do
		possible=(retire retire lose_all lose_laptop rotate)
		[ ${#LIVING[@]} = 5 ] || possible+=(grow grow)
		[ "$(managers | wc -l)" -lt 2 ] || possible+=(lose_one lose_one)
		[ ${#LIVING[@]} -lt 3 ] || possible+=(lose_majority lose_majority)
		draw '' '' '' 1 2 3 4 5 && KILL_AT=$drawn
		draw "${possible[@]}"
		echo "=== seed $1, servers ${LIVING[*]}: $drawn${KILL_AT:+, interrupted at step $KILL_AT}"
		"event_$drawn"
		end_state_holds
	done
	backup_now
}
