# shellcheck shell=bash
# nodes 2
# What an account can use up in the door, it shares with the others.
# shellcheck disable=SC1091
. test/cluster/lib/shares.sh

large_site() { # 16 names, each with two secrets of nearly 32 KiB
	if ! as ann secret inspect large-tls >/dev/null 2>&1; then
		cat "$C"/own.{crt,key} | padded | as ann secret create large-tls -
		htpasswd -nbm ann word | padded | as ann secret create large-users -
	fi
	site ann large "host=$(seq -s, -f 'n%g.example.test' 16)" certificate=large-tls users=large-users
}

test_large_secrets_hold_up_no_change_and_a_silent_door_is_a_problem() {
	shares_begin
	large_site
	site bob first
	until_is 10 first get 1 first.bob.test
	until_is 10 large get 1 n16.example.test / -u ann:word
	until_is 10 large get 1 n9.example.test / -u ann:word

	# A new node role learns from the door what it has, and takes away what has gone meanwhile.
	until_is 10 first get 2 first.bob.test
	node_stop 2
	as bob rm -f first
	serve_start 2
	site bob second
	until_is 20 second get 2 second.bob.test
	until_ok 10 eval '! get 2 first.bob.test'

	agent=$(door_pid 1)
	trap 'kill -CONT $agent; shares_end' EXIT
	kill -STOP "$agent"
	site bob third
	until_ok 20 eval 'problems door | grep "n1: its door does not answer"'
	has "$(operator door status)" "its door does not answer"
	kill -CONT "$agent"
	until_is 10 third get 1 third.bob.test
	until_is 10 "" problems door
}

test_requests_on_few_connections_leave_room_for_another_account() {
	local i
	shares_begin --connections 64
	site ann open
	site bob mine
	never_answer ann open
	as ann service create -d --no-resolve-image --name held --constraint node.hostname==nowhere \
		-l triton.http.host=held.example.test -l triton.http.certificate=tls bb:1 true
	until_is 10 mine get 1 mine.bob.test
	until_is 10 open get 1 open.example.test
	until_ok 10 on 9 openssl s_client -connect 10.77.0.1:443 -servername held.example.test

	streams held.example.test / 3
	until_ok 10 has_answered held.example.test $((300 - 64 / 16)) 503
	streams open.example.test /cgi-bin/never 4
	until_ok 10 has_answered open.example.test $((400 - 64 * 3 / 4)) 503
	for i in {1..10}; do is "$i $(get 1 mine.bob.test)" "$i mine"; done
	(($(answered open.example.test) < 400)) || fail "none of ann's requests was let in"
}

test_wrong_passwords_wait_for_other_logins() {
	local before
	shares_begin
	htpasswd -nbB -C 10 ann word | as ann secret create slow -
	site ann guarded users=slow
	until_is 10 401 code guarded.example.test / -u ann:other
	streams guarded.example.test / 2 ann
	until_ok 20 has_answered guarded.example.test 1 401
	before=$(answered guarded.example.test 401)
	is "$(on 2 curl -sS -m 60 --cacert "$ROOTS" --connect-to ::10.77.0.1: -u ann:word https://guarded.example.test/)" guarded
	(($(answered guarded.example.test 401) - before <= 20)) || fail "the login waited for the guesses"
}

secret_change() { # NAME TEXT
	as ann secret inspect "$1" | jq --arg text "$2" '.[0].Spec + {Data: ($text | @base64)}' |
		on 1 curl -sSf --cacert "$A/ca.pem" --cert "$A/ann/cert.pem" --key "$A/ann/key.pem" --json @- \
			"https://127.0.0.1:2376/secrets/$1/update?version=$(as ann secret inspect -f '{{.Version.Index}}' "$1")"
}

test_a_password_file_works_or_says_why_not() {
	shares_begin
	printf '%s \r\n' "$(htpasswd -nbm ann word | head -n 1):of the night shift" | iconv -t UTF-16 | as ann secret create saved -
	# shellcheck disable=SC2016
	{ htpasswd -nbm ann word | head -n 1; htpasswd -nbB -C 4 bob word | sed 's/\$04\$/$17$/'; } | as ann secret create costly -
	site ann saved users=saved
	site ann costly users=costly
	until_is 10 saved get 1 saved.example.test / -u ann:word
	until_is 10 costly get 1 costly.example.test / -u ann:word
	is "$(code costly.example.test / -m 60 -u bob:word)" 503
	until_ok 10 eval 'problems certificate | grep "^costly: .*line 2 has a hash that takes too long"'
	has "$(operator door status)" "password file costly: line 2"
	is "$(problems certificate | grep -c '^saved:')" 0
	secret_change saved ann:word
	until_ok 10 eval 'problems certificate | grep "^saved: .*line 1 has no hash"'
	secret_change saved "$(htpasswd -nbm ann new)"
	until_is 10 saved get 1 saved.example.test / -u ann:new
	until_ok 10 eval '! problems certificate | grep ^saved:'
	as ann rm -f costly && as ann secret rm costly
	is "$(operator state dump --json htpasswd/ | grep -c costly)" 0
}

test_a_busy_account_erases_no_line_of_another() {
	shares_begin
	site ann busy redirect=old.example.test
	site bob quiet
	until_is 10 quiet get 1 quiet.bob.test '/?early'
	until_is 10 308 code old.example.test
	streams old.example.test "/$(printf %0900d 0)" 120
	until_is 60 12000 answered old.example.test 308
	! get 1 unknown.example.test || fail "the door serves a name that nobody has"
	code old.example.test /last
	until_ok 10 eval 'operator door log old.example.test | grep "GET /last"'
	has "$(operator door log quiet.bob.test)" "GET /?early"
	operator door log --json --tail 5 | jq -e '.status == 308'
}

asks() { # ADDRESS NAME COMMAND...: prints the status
	"${@:3}" curl -s -m 10 --cacert "$ROOTS" --connect-to "::10.77.0.$1:" -o /dev/null -w '%{http_code}' "https://$2.example.test/"
}

test_a_container_does_not_pass_for_its_node() {
	local inside name
	shares_begin
	site ann subnet allow=10.77.0.0/24
	site ann single allow=10.77.0.1
	site ann containers allow=198.19.0.0/16
	site bob visitor
	inside=(nsenter -n -t "$(as bob inspect -f '{{.State.Pid}}' visitor)")
	for name in subnet single; do
		until_is 10 200 asks 2 $name on 1
		until_is 10 200 asks 1 $name on 1
		is "$name $(asks 1 $name "${inside[@]}") $(asks 2 $name "${inside[@]}")" "$name 403 403"
	done
	until_is 10 200 asks 1 containers "${inside[@]}"
	until_is 10 200 asks 2 containers "${inside[@]}"
	is "$(asks 2 containers on 1) $(asks 2 subnet on 9)" "403 200"

	operator network add lan --subnet 10.77.0.0/24 --gateway 10.77.0.254 --range 10.77.0.100-10.77.0.109
	operator door disable
	until_ok 30 operator door enable --address 10.77.0.100
	until_is 20 200 asks 100 subnet on 9
	as bob run -d --init --name far --network net -e constraint:node==n2 bb:1 sleep 600
	for name in visitor far; do
		inside=(nsenter -n -t "$(as bob inspect -f '{{.State.Pid}}' $name)")
		until_is 10 200 asks 100 containers "${inside[@]}"
		is "$name $(asks 100 subnet "${inside[@]}")" "$name 403"
	done
}

test_a_door_of_release_0_4_0_serves_beside_this_one() {
	door_prepare
	"$ROOT/packaging/door" "$(test/compat/build-release dc2e7c4)/triton" >"$C/old-door.tar"
	operator system add "$C/old-door.tar"
	shares_begin
	trap 'shares_end; operator system add "$(door_image)"' EXIT
	large_site
	site bob first allow=10.77.0.9
	until_is 10 first get 1 first.bob.test
	until_is 10 large get 1 n9.example.test / -u ann:word
	! get 1 unknown.example.test || fail "the door serves a name that nobody has"
	operator door log --json | jq -e '.status > 0'
	is "$(problems door)" ""
	site bob any 'host=*.bob.test'
	until_ok 10 eval 'problems door | grep "too old for wildcards"'
	is "$(get 1 first.bob.test)" first

	operator system add "$(door_image)"
	operator door enable
	until_is 10 any get 1 unknown.bob.test
	is "$(get 1 first.bob.test) $(get 2 n9.example.test / -u ann:word)" "first large"
}
