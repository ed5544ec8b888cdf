# shellcheck shell=bash
# The list of problems, and the alerts that follow from it.

ann() { as ann "$@"; }
operator() { "$TRITON" "$@" --run-dir "$RUN/${AT:-1}"; }
laptop() { on 1 env HOME="$C/laptop" timeout 120 "$TRITON" "${@:2}" --as "$1"; } # LOGIN ARGUMENT...
refused() { has "$("${@:2}" 2>&1 && echo "it succeeded")" "$1"; }                # WORDS COMMAND...
says() { "${@:2}" 2>&1 | grep -qE -- "$1"; }                                     # PATTERN COMMAND...
listed() { "$@" status --json | jq -r '[.problems[] | select(.account != "") | "\(.severity):\(.type):\(.name)"] | sort | join(" ")'; }
service() { # LOGIN NAME SCRIPT FLAG...
	as "$1" service create -d --no-resolve-image --name "$2" --init --restart-delay 100ms "${@:4}" bb:1 sh -c "$3" >/dev/null
}

clean_up() {
	local login
	link clear
	for login in ann bob; do
		for id in $(as $login service ls -q); do as $login service rm "$id"; done
	done
}

begin() {
	local login
	trap clean_up EXIT
	[ ! -e "$A/ann" ] || return 0
	accounts_begin
	for login in ann bob; do
		account $login
		install -D -m 600 "$A/$login/key.pem" "$C/laptop/$login"
		cp "$A/$login/line" "$C/laptop/$login.pub"
		on 1 env HOME="$C/laptop" "$TRITON" setup -q -y -k "$C/laptop/$login" https://10.77.0.1:8443
	done
}

test_an_account_sees_its_own_problems_and_an_operator_all() {
	begin
	has "$(laptop ann status)" "No problems."
	service ann nowhere "sleep 1000" --constraint node.labels.gpu==yes
	service bob loop "sleep 1; exit 3"
	until_is 20 critical:service:nowhere listed laptop ann
	has "$(laptop ann status)" "critical     Service nowhere of account ann: 0 of 1 tasks run: "
	until_ok 30 says "loop of account bob: 1 of 1 tasks run: it is in a crash loop.*docker service logs loop" laptop bob status
	is "$(operator status --json | jq -c '[.problems, .service_problems | map(select(.kind == "service").name) | sort]')" \
		'[["loop","nowhere"],["loop","nowhere"]]'
	is "$(laptop ann audit --event refusal --json)" ""
	as bob service update -d --no-resolve-image --args "sleep 1000" loop
	until_is 20 "" listed laptop bob
}
