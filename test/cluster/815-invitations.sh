# shellcheck shell=bash
# Strangers create their own accounts, and then see their own.

operator() { "$TRITON" "$@" --run-dir "$RUN/1"; }
person() { on 1 env HOME="$C/$1" timeout 60 "$TRITON" "${@:2}"; } # NAME ARGUMENT...
joins() { # NAME CODE [LOGIN] [NODE]
	[ -e "$C/$1/key" ] || { mkdir -p "$C/$1" && ssh-keygen -q -t ed25519 -N '' -f "$C/$1/key"; }
	person "$1" setup -q -y -k "$C/$1/key" -a "${3:-$1}" --invite "$2" "https://10.77.0.${4:-1}:8443"
}
invitation() { operator account invite --json "$@" 2>/dev/null | jq -r '.code + " " + .id'; }
made_by() { operator account list --json | jq --arg id "$1" '[.[] | select(.invitation == $id)] | length'; } # ID

test_the_printed_line_creates_an_account_that_sees_only_its_own() {
	local line id
	operator datacenter set tenants on
	line=$(operator account invite --uses 2 --memory 2g | grep 'triton setup')
	id=$(operator account invitations --json | jq -r '.[0].id')
	mkdir -p "$C/ann/.ssh"
	ssh-keygen -q -t ed25519 -N '' -f "$C/ann/.ssh/id_ed25519"
	line=${line/triton setup/setup -q} line=${line/\~/$C/ann}
	refused "the login that you want" eval "person ann $line"
	eval "person ann ${line/LOGIN/ann}"
	eval "person ann ${line/LOGIN/ann}" # as after an interruption
	has "$(operator account invitations)" "$id" "1/2"
	has "$(person ann account show)" "ann (active)" "Invitation  $id" "limit 2.0G" "limit 50"
	has "$(person ann package list)" t4-standard-1G
	is "$(person ann usage --json | jq '[.totals[]? | select(.account != "ann")] | length')" 0
	refused "only its own" person ann account show operator
	refused "only its own" person ann usage --account operator
	refused "not an operator" person ann account invite
	is "$(operator state dump invitation/ | grep -c "$(grep -oE ' [0-9a-f]{32} ' <<<"$line" | xargs)" || :)" 0

	operator account suspend ann
	person ann bill
	refused "is suspended" person ann account show

	operator account revoke "$id"
	mkdir -p "$C/bob/.ssh"
	ssh-keygen -q -t ed25519 -N '' -f "$C/bob/.ssh/id_ed25519"
	line=${line/$C\/ann/$C/bob}
	refused "revoked" eval "person bob ${line/LOGIN/bob}"
	is "$(made_by "$id")" 1
}

test_it_takes_no_other_login_and_ends_with_its_time_or_its_maker() {
	local code id login
	read -r code id < <(invitation)
	operator account add taken
	for login in taken operator admin www; do refused "is taken" joins cat "$code" $login; done
	joins cat " ${code^^} "
	is "$(operator account show cat --json | jq .account.operator)" false
	refused "used up" joins dan "$code"
	read -r code id < <(invitation --expires 1s)
	sleep 1
	refused "expired" joins dan "$code"
	refused "not a duration" operator account invite --expires soon
	refused "1 to 10000" operator account invite --uses 0

	operator account operator cat on
	code=$(person cat account invite --json 2>/dev/null | jq -r .code)
	operator account operator cat off
	refused "revoked" joins dan "$code"
}

test_fifty_at_once_get_no_more_than_it_says() {
	local code id i
	read -r code id < <(invitation --uses 30)
	for i in $(seq 50); do joins "student$i" "$code" "" $((i % 3 + 1)) >/dev/null 2>&1 & done
	wait
	is "$(made_by "$id")" 30
}

test_wrong_codes_tell_nothing_and_are_throttled_and_audited() {
	local code id i wrong=00000000000000000000000000000000
	post() { # JSON: from an address of its own
		on 3 curl -sk -o /dev/null -w '%{http_code}' -H "Date: $(date -uR | sed 's/+0000/GMT/')" \
			-d "$1" "https://10.77.0.2:8443/--invitations/$id"
	}
	read -r code id < <(invitation)
	operator account add known
	is "$(joins eve $wrong known 3 2>&1)" "$(joins eve $wrong unknown 3 2>&1)"
	for i in $(seq 20); do
		is "$(post "$(jq -n --arg code "$code" --rawfile key "$C/eve/key.pub" '{ $code, $key, login: "eve" }')")" 403
	done
	is "$(post '{}') $(made_by "$id")" "429 0"
	until_ok 10 eval "operator audit --event refusal | grep -q -- --invitations/$id"
}
