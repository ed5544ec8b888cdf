# shellcheck shell=bash
# Types the commands of a page of the manual, and compares the output with the page.
#
# In a `console` block, "HOST# " or "HOST$ " starts a command. The lines below it must appear in its
# output, in order. "..." matches anything; <NAME> matches a word, which later commands may use.
# A command with the comment "# this fails" must fail. One that matches the pattern
# $REPEATED_COMMANDS is retried; a page sets that before a block, and it ends with the block.
# A `yaml` block becomes compose.yaml.
# The line "<!-- test: COMMAND -->" does what the prose asks the reader to do by hand.

declare -A HOSTS=([n1]=1 [n2]=2 [n3]=3 [server]=4 [laptop]=9) VALUES=()

switch_off() { link_down "$1" && kill -KILL "$(serve_pid "$1")"; } # NODE

shell_run() { eval "$1"; } # COMMAND: as typed at the prompt of $HOST

ends_as_announced() { # COMMAND
	if shell_run "$1"; then [[ $1 != *'# this fails' ]]; else [[ $1 == *'# this fails' ]]; fi
}

may_be_repeated() { # COMMAND
	[[ -n ${REPEATED_COMMANDS:-} && $1 =~ $REPEATED_COMMANDS ]]
}

output_has() { # LINE...: in stdin
	local want line pattern name
	for want; do
		[ "$want" != ... ] || continue
		name=
		[[ ! $want =~ \<[A-Z]+\> ]] || name=${BASH_REMATCH[0]}
		pattern=$(sed -E 's/[][\\.*+?(){}|^$]/\\&/g; s/(\\\.){3}/.*/g; s/<[A-Z]+>/([^ ]+)/
			s/  +/ +/g' <<<"$want")
		while :; do
			IFS= read -r line || return 1
			[[ ! $line =~ ^$pattern$ ]] || break
		done
		[ -z "$name" ] || VALUES[$name]=${BASH_REMATCH[1]}
	done
}

type_command() { # "PROMPT COMMAND" LINE...
	local typed=${1#* } HOST=${HOSTS[${1%%[#\$]*}]} deadline=$((SECONDS + 30 * PATIENCE)) name
	for name in "${!VALUES[@]}"; do typed=${typed//"$name"/${VALUES[$name]}}; done
	until ends_as_announced "$typed" >"$C/output" 2>&1 </dev/null && output_has "${@:2}" <"$C/output"; do
		{ may_be_repeated "$typed" && [[ $SECONDS -lt $deadline ]]; } ||
			fail "$(tail -n 25 "$C/output"; printf '%s\n' '--- the page says:' "$@")"
		sleep 0.5
	done
}

follow_page() { # FILE
	local prompt='^[a-z0-9]+[#$] ' block='' step=() count=0 lines line
	mapfile -t lines < <(sed -z 's/\\\n//g; s/192\.0\.2\./10.77.0./g' "$1")
	for line in "${lines[@]}"; do
		if [[ ${#step[@]} != 0 && ($line == '```' || $line =~ $prompt) ]]; then
			type_command "${step[@]}"
			step=() count=$((count + 1))
		fi
		case $block:$line in
		console:'```') block='' REPEATED_COMMANDS='' ;;
		*:'```'*) block=${line:3} ;;
		console:*) step+=("$line") ;;
		':<!-- test: '*' -->') eval "${line:11:-4}" ;;
		yaml:*) echo "$line" >>compose.yaml ;;
		esac
	done
	is "$count" "$(grep -E -c "$prompt" "$1")" "commands typed"
	[ "$count" -gt 0 ]
}

follow_part() { # FILE SCRIPT: the lines that this script of sed prints
	sed -n "$2" "$1" >"$C/part.md"
	follow_page "$C/part.md"
}
