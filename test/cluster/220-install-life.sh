# shellcheck shell=bash
# nodes 0
# `triton install` retires, replaces and restores servers.
# shellcheck disable=SC1091,SC2154
. test/cluster/lib/life.sh

test_seeded() {
	life "${LIFE_SEED:-11}" "${LIFE_EVENTS:-2}"
}

test_a_server_is_retired_and_a_wiped_one_replaced() {
	local out
	life_begin 1
	grep -q '^POST hooks.slack.com' "$C/outside/log"
	is "$(stat -c %a "$LAPTOP/.triton/backup.key")" 600
	converge --backup $BUCKET --alert https://hooks.slack.com/services/T/B/X
	is "$(jq -c .done <<<"$result")" '[]'
	has "$(triton_install --yes --backup $BUCKET $N1)" "Keep a copy of the backup key"
	refused 'there is no node "n9"' triton_install --yes --remove n9 $N1
	refused "name a manager that stays" triton_install --yes --remove n1 $N1

	servers_add 2 3
	retire 1
	has "$result" "volume deploy/files moves, and loses nothing"
	end_state_holds

	deploy volume create -o snapshot=off cache
	deploy run --rm -v cache:/v -e constraint:node==n3 busybox touch /v/file
	snapshots_now
	servers_lose 3
	servers_add 3
	refused "--remove n3" triton_install --yes $N2 $N3
	refused "volume deploy/cache loses everything" triton_install --yes --remove n3 $N2 $N3
	deploy volume inspect cache
	converge --force
	end_state_holds
	has "$(triton_install --remove n3 $N2 $N3)" "n3 has been replaced already" "There is nothing to do."
}

test_the_majority_is_lost() {
	local out
	life_begin 1
	servers_add 2
	converge
	snapshots_now # both copies will be lost
	servers_add 3
	converge
	end_state_holds
	backup_now
	snapshots_now

	servers_lose 1
	server 2 sh -c 'iptables -A INPUT -s 10.77.0.3 -j DROP'
	until_is 20 false eval 'server 3 triton status --json | jq .quorum'
	refused "Service task of account deploy: 0 of 1 tasks run" server 3 triton status
	has "$out" '`triton install --remove n1,n2 root@198.51.100.3`'
	refused "node n2 still answers" triton_install --yes --remove n1,n2 $N3
	servers_lose 2
	converge
	has "$result" "recover the quorum" "volume deploy/files loses the writes since its last" \
		"has no copy on a node that is up"
	end_state_holds
	backup_now
	t storage check
}

late_image_make() { deploy export plain | deploy import - late; }

test_an_image_and_a_deploys_snapshot_go_with_the_majority() {
	local out
	life_begin 1
	backup_now
	servers_add 2
	converge
	at_manager volume snapshot rows before-deploy.20990101000000000 --account deploy
	late_image_make
	deploy service create -q --name late --init late sleep 1d
	until_is 60 0 eval 't status --json | jq .images_short_of_copies'
	servers_add 3
	converge

	servers_lose 1 2
	refused "images were lost with the nodes" triton_install --yes --remove n1,n2 $N3
	has "$out" "rows/before-deploy.20990101000000000 has no copy" "The change of servers is complete."
	until_ok 60 eval 'problems | grep "went with a removed node"'
	refused "images were lost with the nodes" triton_install --yes --remove n1,n2 $N3
	backup_now
	late_image_make
	deploy service update -d --force --image late late
	until_is 60 '' problems
	converge
	end_state_holds
}

test_a_retired_server_is_named_again() {
	local out RELEASE
	world_create 1 2 3
	RELEASE=$(release_bare)
	triton_install --yes $N1 $N2 $N3
	deploy run --rm -v old:/v -e constraint:node==n3 busybox touch /v/file
	deploy volume rm old
	refused "has the removed volume deploy/old" triton_install --yes --remove n3 $N1 $N2 $N3
	triton_install --yes --force --remove n3 $N1 $N2 $N3
	has "$(triton_install --remove n3 $N1 $N2 $N3)" "warning: $N3: it was removed" "There is nothing to do."
	refused "$N3: it was removed" triton_install --yes $N1 $N2 $N3
	refused "$N3: it was removed" triton_install --yes --remove n2 $N1 $N2 $N3
	has "$out" "and empty /var/lib/triton" "Nothing was changed."
	server 3 find /var/lib/triton -mindepth 1 -delete
	has "$(triton_install --yes $N1 $N2 $N3)" "has 3 nodes"

	server_off 1
	triton_install --yes --remove n1 $N2 $N3
	server_boot 1
	until_ok 30 server 1 triton node list
	refused "$N1: it was removed" triton_install --yes $N1 $N2 $N3
	has "$out" '`systemctl disable triton`'
}

test_a_new_laptop_restores_a_backup() {
	local out
	life_begin 1
	backup_now
	servers_add 2 3
	laptop_wipe
	refused "needs the backup's key" triton_install --yes --restore $BUCKET $N2
	refused "/etc/passwd is not the key of" triton_install --yes --restore $BUCKET --backup-key /etc/passwd $N2
	refused "it is a node already" triton_install --yes --restore $BUCKET --backup-key "$C/backup.key" $N1
	server 2 mount -t tmpfs -o size=8m small /var/lib/triton
	refused "the restore needs" triton_install --yes --restore $BUCKET --backup-key "$C/backup.key" $N2
	has "$out" "node n1 of the backup's data center still answers" "Nothing was changed."
	server 2 umount /var/lib/triton
	is "$(traces 2)" ''

	servers_lose 1
	restore
	has "$result" "volume deploy/rows loses the writes since its last backup"
	has "$(jq .dns_records_to_delete <<<"$result")" "A 198.51.100.1"
	end_state_holds
	restore
	is "$(jq -c .done <<<"$result")" '[]'
}

test_a_restore_names_the_old_delegation() {
	local out
	world_create 1 2
	triton_install --yes --domain example.test --dns --backup $BUCKET $N1
	servers_lose 1
	out=$(triton_install --yes --json --restore $BUCKET $N2)
	is "$(jq -r '.dns_records_to_delete[]' <<<"$out" | xargs)" \
		"door.dc1.example.test. NS ns-198-51-100-1.dc1.example.test. ns-198-51-100-1.dc1.example.test. A 198.51.100.1 example.test. A 198.51.100.1"
	has "$(jq -r '.dns_records[]' <<<"$out")" "door.dc1.example.test. NS ns-198-51-100-2.dc1.example.test."
	is "$(triton_install --yes --json --restore $BUCKET $N2 | jq -c .dns_records_to_delete)" "$(jq -c .dns_records_to_delete <<<"$out")"
}

test_a_kept_snapshot_is_given_up_only_when_told() {
	local out RELEASE
	world_create 1 2 3
	RELEASE=$(release_bare)
	triton_install --yes $N1 $N2
	deploy run --rm -v old:/v busybox touch /v/file
	t volume snapshot old kept --account deploy
	deploy volume rm old
	triton_install --yes $N1 $N2 $N3
	servers_lose 1 2
	refused "goes with --remove" triton_install --yes --give-up-objects $N3
	refused "--give-up-objects" triton_install --yes --remove n1,n2 $N3
	has "$out" "old/kept has no copy"
	has "$(triton_install --yes --remove n1,n2 --give-up-objects $N3)" "has 1 node"
}

test_a_restore_fails_if_a_service_stays_down() {
	local out PATIENCE=$((PATIENCE * 2))
	world_create 1 2
	triton_install --yes $N1
	deploy service create -q --name pinned --constraint node.hostname==n1 --init busybox sleep 1d
	t accesskey add --account deploy
	triton_install --yes --backup $BUCKET $N1
	servers_lose 1
	out=$(triton_install --yes --restore $BUCKET $N2 2>&1 || echo "status $?")
	has "$out" "these services do not run: deploy/pinned" "The change of servers is complete." "status 1"
	has "$out" "account deploy gets in with the key" "account deploy gets in with the S3 key deploy_"
}

context_host() { laptop docker context inspect -f '{{.Endpoints.docker.Host}}' triton-deploy; }
on_other_laptop() { laptop env HOME="$LAPTOP/other" "$TRITON" "$@" --as deploy 2>&1; }

test_the_laptop_follows_the_nodes() {
	local out RELEASE
	world_create 1 2 3 4
	RELEASE=$(release_bare)
	triton_install --yes $N1 $N2 $N3 root@198.51.100.4
	t datacenter rotate
	deploy ps
	server 1 triton datacenter rotate
	triton_install --yes $N1
	deploy ps

	server_off 1
	until_ok 20 t account list
	[[ $(context_host) = tcp://198.51.100.[23]:2376 ]]
	server_boot 1
	until_ok 20 eval 't account list && [ "$(context_host)" = tcp://198.51.100.1:2376 ]'
	until_ok 20 eval '[[ $(t node list) != *lost* ]]'

	refused 'there is no node "n8"' triton_install --yes --remove n8 --remove n9 $N1
	has "$out" 'there is no node "n9"'
	t node remove n1
	[[ $(context_host) = tcp://198.51.100.[23]:2376 ]]
	deploy ps
	has "$(t status)" 'run `triton node promote n4 --as admin`'
	has "$(triton_install --yes -k .ssh/id_ed25519 $N2 $N3 root@198.51.100.4)" "make this worker a manager" \
		",198.51.100.4:8443"
	is "$(t status --json | jq .state.voters)" 3

	server_off "$(context_host | sed 's/.*\.\(.\):.*/\1/')"
	until_ok 20 t account list
	until_ok 20 deploy ps
	is "$(deploy node inspect n4 -f '{{len .Spec.Labels}}')" 0
	until_ok 40 advised_removal
	has "$(t status || :)" "3 voters, 1 manager DOWN"
	[[ $(advised_removal) = "triton install -k ~/.ssh/id_ed25519 --remove n"[23]" "*"root@198.51.100.4" ]]
	mkdir "$LAPTOP/other" && cp -a "$LAPTOP/.triton" "$LAPTOP/other"
	has "$(on_other_laptop account show)" "does not answer"
	has "$(on_other_laptop account show)" "does not answer"
	has "$(advice_paste)" "has 2 nodes"
	has "$(on_other_laptop account show)" "from now on"
	[[ $(on_other_laptop account show) != *"does not answer"* ]]

	server 4 triton key remove deploy "$(server 4 triton key list deploy --json | jq -r '.[0].name')"
	has "$(triton_install --yes root@198.51.100.4)" "Profile deploy: its key is no longer on the account"
	rm -r "$LAPTOP/.triton/docker/deploy"
	refused "was removed from account deploy" triton_install --yes root@198.51.100.4
	is "$(server 4 triton key list deploy --json)" '[]'
}

test_a_node_does_not_grow_over_a_public_network_in_clear_text() {
	local RELEASE
	world_create 1 2
	RELEASE=$(release_bare)
	on 1 ip addr del 10.77.0.1/24 dev e0
	triton_install --yes $N1
	t datacenter set encryption off
	until_is 20 off eval 't status --json | jq -r .encryption'
	refused "only a public network, in clear text" triton_install --yes $N1 $N2
	is "$(traces 2)" ''
}

test_a_restore_admits_a_laptop_that_is_newer_than_the_backup() {
	life_begin 1
	backup_now
	laptop_wipe
	converge --backup $BUCKET
	has "$result" "this machine lacks the backups' key"
	servers_add 2
	servers_lose 1
	restore
	end_state_holds
}
