# shellcheck shell=bash
# Sessions of served volumes outlive triton, but not their right to the files.
# test/long/shared runs this file.
# nodes 0
# shellcheck disable=SC1091
. test/cluster/608-shared.sh

is_lost() { t node list | grep -w "$1" | grep -qw lost; } # NAME

test_a_session_ends_with_a_move_its_container_or_its_volume() {
	cluster_create
	d create --name beside -e constraint:node==n1 -v moved:/v bb:1 true
	idle writer 2 -v moved:/v --stop-timeout 0
	sh_in writer 'until [ -e /tmp/stop ]; do dd if=/dev/zero of=/v/f bs=64k count=400; done' &
	until_ok 30 test -s "$(files 1 moved)/f"
	for _ in 1 2 3; do t volume snapshot moved; done # with write-behind in flight
	sh_in writer ': >/tmp/stop'
	wait $!
	servers 1 | xargs kill -STOP
	kill -9 "$(role_pid 1 node)"
	until_ok 30 t volume move moved n3
	is "$(servers 1)" ""
	d rm -f beside writer

	idle home 1 -v kept:/v
	d run -d --name zombie -e constraint:node==n2 -v kept:/v bb:1 sh -c \
		'until [ -e /v/go ]; do sleep 0.1; done; while echo >>/v/a && echo >>/v/z; do :; done'
	kill -9 "$(role_pid 1 node)"
	node_stop 2
	until_ok 60 is_lost n2
	[ "$(servers 1)" ]
	t volume snapshot kept
	sh_in home ': >/v/go'
	until_ok 20 test -s "$(files 1 kept)/z"
	if t volume snapshot kept busy 2>"$C/said"; then # between two of its writes
		d volume create -o from=kept@busy -o node=n3 copy
		[[ $(($(wc -c <"$(files 3 copy)/a") - $(wc -c <"$(files 3 copy)/z"))) == [01] ]]
	else
		has "$(cat "$C/said")" "container zombie cannot be frozen"
	fi
	d rm -f zombie home
	until_is 30 "" servers 1
	serve_start 2

	d create -e constraint:node==n1 -v kept:/v bb:1 true # or the volume moves to its only user
	idle user 3 -v kept:/v
	[ "$(servers 1)" ]
	sh_in user 'echo old >/v/f'
	node_stop 1
	until_ok 60 is_lost n1
	is "$(sh_in user 'cat /v/f')" old
	while t volume remove-snapshot kept@latest; do :; done # or the removal would restore it
	t node remove n1 --force
	until_is 30 "" servers 1
	refused "Input/output error" sh_in user 'cat /v/f'
}
