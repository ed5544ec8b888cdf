# shellcheck shell=bash
# A service that sleeps, and a job between its runs, count as if their tasks were there.
# shellcheck disable=SC1091
. test/cluster/lib/door.sh
. test/cluster/lib/tenant.sh
. test/cluster/lib/shutdown.sh

ROOTS=$C/own.crt
NEVER='triton.schedule=0 0 29 2 *'

sleep_begin() {
	door_needs
	tenant_begin
	[ ! -e "$ROOTS" ] || return 0
	place_create 9
	operator system add "$(door_image)"
	operator account domain add ann example.test
	operator door enable --acme none
	self_signed "$C/own" '*.example.test'
	cat "$C/own.crt" "$C/own.key" | ann secret create tls -
	ann import --change 'VOLUME /d/image' - bb:volume <"$C/busybox.tar"
}

# Each start adds a line to the file "starts" of each volume below /d.
sleeper() { # NAME IMAGE FLAG...
	# shellcheck disable=SC2016
	ann service create -d --no-resolve-image --init --name "$1" -l "triton.http.host=$1.example.test" \
		-l triton.http.port=80 -l triton.http.certificate=tls -l triton.scale.min=0 -l triton.scale.idle=1s \
		--update-monitor 100ms "${@:3}" "$2" sh -c 'for v in /d/*; do echo start >>$v/starts; done; exec httpd -f -h /d'
}
job() { ann service create -d --no-resolve-image --mode replicated-job --name "$1" "${@:2}" bb:1 true; } # NAME FLAG...
starts() { get 1 "$1.example.test" "/$2/starts" -f -m 40 --retry 20 --retry-delay 1 --retry-connrefused | wc -l; }                                     # SERVICE DIRECTORY
containers() { ann ps -a -f "label=com.docker.swarm.service.name=$1" --format "$2"; }                   # SERVICE FORMAT
falls_asleep() { until_is 40 exited containers "$1" '{{.State}}'; }
place_of() { containers "$1" '{{.Label "com.triton.node"}}'; }
listed() { laptop volume list --json | jq -r ".[] | select(.name == \"$1\") | $2"; } # VOLUME FILTER
failover_volume_on() { # NODE NAME
	volume_on "$1" "$2" -o snapshot=1h -o failover=snapshot
}

test_no_prune_and_no_removal_takes_what_they_need() {
	local before volume
	sleep_begin
	has "$(sleeper wiki bb:volume --mount src=pages,dst=/d/named --mount dst=/d/anonymous -p 8022:22 2>&1)" \
		"A published port neither wakes the service"
	volume_on n1 dumps
	job dump -l "$NEVER" --mount src=dumps,dst=/d
	for volume in old-1 old-2 old-x unused; do ann volume create $volume; done
	service app --replicas 0 --network net --mount 'src=old-{{.Task.Slot}},dst=/d'
	ann service update -d --no-resolve-image --network-rm net --mount-add src=new,dst=/d app
	volume_on n1 new
	falls_asleep wiki
	is "$(containers dump '{{.State}}') $(ann service ps -q dump)" "created "
	barrier
	is "$(operator account show ann --json | jq -c '[.held.containers, .held.memory]')" "[0,0]"

	before=$(ann ps -aq)
	is "$(ann volume ls -qf dangling=true | xargs)" "old-x unused"
	ann system prune -f --volumes
	is "$(ann volume prune -af | grep -v : | xargs)" "old-x unused"
	is "$(ann ps -aq)" "$before"
	ann network inspect net >/dev/null
	refused "its service sleeps" ann volume rm pages
	refused "waits for its next run" ann volume rm dumps
	refused "docker service rm wiki" ann rm "$(containers wiki '{{.ID}}')"
	refused "task of a service" ann start "$(containers dump '{{.ID}}')"
	ann volume rm new old-2

	# The first request wakes it; a later one may do so again.
	for volume in named anonymous image; do
		[ "$(starts wiki $volume)" -ge 2 ] || fail "the volume at /d/$volume is new"
	done
	falls_asleep wiki
	ann service scale -d dump=0
	until_ok 20 ann volume rm dumps
}

test_their_volumes_are_handed_over_or_waited_for() {
	sleep_begin
	failover_volume_on n3 pages
	failover_volume_on n3 dumps
	ann volume create -o scope=node cache
	ann run --rm -e constraint:node==n3 -v cache:/d bb:1 sh -c 'echo start >/d/starts'
	sleeper wiki bb:1 --mount src=pages,dst=/d/pages
	sleeper proxy bb:1 --mount src=cache,dst=/d/cache
	job dump -l "$NEVER" --mount src=dumps,dst=/d
	falls_asleep wiki
	falls_asleep proxy
	shut_down 3
	[[ $(listed pages .node)$(listed dumps .node) == n[12]n[12] ]] || fail "a volume has stayed"
	is "$(starts wiki pages)" 2

	get 1 proxy.example.test / -m 1 || :
	until_ok 20 says "volume cache.n3 is on node n3" tasks proxy
	boot 3
	[ "$(starts proxy cache)" -ge 3 ] || fail "it has woken without its files"
	is "$(place_of proxy | sort -u)" n3
}

test_a_drain_and_the_loss_of_a_node_treat_them_as_tasks() {
	sleep_begin
	volume_on n2 notes
	sleeper notes bb:1 --mount src=notes,dst=/d/notes --mount dst=/d/anonymous
	job plain -l "$NEVER" --constraint node.hostname!=n1
	falls_asleep notes
	operator node drain n3
	until_is 20 n2 place_of plain
	operator node activate n3
	operator node drain n1
	has "$(operator node drain n2 --move-data)" "no containers or volumes left"
	operator node activate n1
	operator node activate n2
	is "$(place_of notes) $(place_of plain) $(starts notes anonymous)" "n3 n3 2"

	failover_volume_on n3 pages
	sleeper wiki bb:1 --mount src=pages,dst=/d/pages
	falls_asleep wiki
	falls_asleep notes
	laptop volume snapshot pages
	link_down 3
	until_ok 60 says '^n[12]$' listed pages .node
	says "ann/notes would be restored" operator node remove n3 --dry-run
	until_is 20 n2 place_of plain
	is "$(starts wiki pages)" 2
}
