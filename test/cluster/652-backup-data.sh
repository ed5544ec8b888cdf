# shellcheck shell=bash
# nodes 0
# Backups with data: from one data center to another that has nothing but DEST and the key.
# shellcheck source=/dev/null
. "$ROOT/test/cluster/lib/s3.sh"

backup() { admin backup --key key "$@"; }
lose_node() { # NODE
	local pid
	pid=$(serve_pid "$1")
	kill -USR1 "$pid"
	until_ok 20 test ! -e "/proc/$pid"
	node_forget "$1"
}
bob() { # NODE ARGUMENT...
	on "$1" env DOCKER_HOST=tcp://127.0.0.1:2376 DOCKER_TLS_VERIFY=1 DOCKER_CERT_PATH="$A/bob" \
		docker "${@:2}"
}
in_task() { # NODE SERVICE COMMAND...
	bob "$1" exec "$(bob "$1" ps -lq -f status=running -f "label=com.docker.swarm.service.name=$2")" "${@:3}"
}
instance_create() { # NODE NAME SCRIPT: one of bob's
	on "$1" env PYTHONPATH="$ROOT/test/e2e/lib" python3 -Bc 'import cloudapi, sys
cloudapi.CloudApi(*sys.argv[1:5]).provision(
    {"name": sys.argv[5], "image": "bb:1", "metadata.user-script": sys.argv[6]}, 0.1)' \
		127.0.0.1:8443 "$A/bob" "$A/bob/key.pem" "/bob/keys/$(key_id "$A/bob/line")" "$2" "$3"
}
# bin/restic runs the command after the first megabyte of new data, and before it reads the rest.
restic_after() { # COMMAND
	mkdir -p bin
	{
		echo '#!/bin/bash'
		declare -p C NS SIGNED_AT SIGNATURE
		declare -f on anonymous manta
		echo "case \" \$* \" in *' data.tar '*) ;; *) exec $(command -v restic) \"\$@\" ;; esac"
		echo "head -c 1000000 >${PWD@Q}/first.tar; { $1; } >&2 </dev/null"
		echo "exec $(command -v restic) \"\$@\" < <(cat ${PWD@Q}/first.tar -)"
	} >bin/restic
	chmod +x bin/restic
}

test_objects_images_and_volumes_come_back_on_other_addresses() {
	local flags=(-d --restart always --stop-timeout 0) service node kept snapshots blob
	command -v restic >/dev/null || skip "restic is missing; run packaging/deps"
	NODES=2 cluster_create
	s3_begin
	accounts_begin
	account bob
	echo secret >key
	random_file old 5000
	kept="/vault/x//y?versionId=$(s3_put_locked /vault/x//y old)"
	is "$(s3_curl /vault/x//y -X DELETE)" 204
	bob 1 run "${flags[@]}" --name web -p 8080:80 bb:1 httpd -f -h /
	bob 1 run "${flags[@]}" --name db -v data:/v -v /anonymous -e constraint:node==n2 bb:1 sleep 1000
	bob 1 exec db sh -c 'echo rows >/v/table; echo more >/anonymous/table'
	echo sealed | bob 1 secret create password -
	service=(service create -q --no-resolve-image --secret password --init)
	bob 1 "${service[@]}" --name front bb:1 sleep 1000
	bob 1 "${service[@]}" --name queue --mount src=jobs,dst=/v bb:1 sleep 1000
	in_task 1 queue sh -c 'echo job >/v/file'
	if [ "${TEST_LONG:-}" ]; then
		random_file parts 11000000
		s3_rclone copyto parts :s3:files/parts
	fi
	instance_create 1 box 'echo boot >>/boots'
	until_is 30 boot bob 1 exec box cat /boots
	bob 1 exec box sh -c 'rm /bin/vi; echo first >/file'
	backup --data dest
	bob 1 exec box sh -c 'echo second >/file'
	backup --data dest
	random_file big 3000000
	put big
	random_file a 3000000 # fills the pipe to restic, so that big is read after its deletion
	put a
	admin volume snapshot data first --account bob
	admin volume snapshot data second --account bob
	# Once the state is read, the object is deleted, and collection has time to take its files. The
	# volumes' few bytes can start restic before that, so it waits for those of the object "a".
	restic_after "manta /ann/stor/big -f -X DELETE; sleep 3"
	is "$(PATH=$PWD/bin:$PATH backup --data dest --json | jq -c '[.objects > 0, .volumes, .instances]')" '[true,3,1]'
	has "$(outcome /ann/stor/big)" 404
	has "$(admin status)" "the last good one is"
	snapshots=$(admin volume snapshots --account bob --json)
	is "$(jq -c '[.[].name]' <<<"$snapshots")" '["first","second"]'
	lose_node 2
	lose_node 1

	place_create 3
	mkdir "$C/3"
	refused "--key FILE is missing" "$TRITON" restore dest --data-dir "$C/3/data"
	"$TRITON" restore dest --key key --data-dir "$C/3/data"
	NAME=n1 serve_start 3
	AT=3
	has "$(admin status)" "its data is not restored yet"
	admin restore --data dest --key key
	intact big
	for blob in $(admin state dump --json obj/blob/ | jq -r '.. | select(.packed?).parts[].id'); do
		find "$C/3/data/objects" -name "$blob" -cnewer "$C/3/data/fs/volumes/bob/data/_data/table"
	done | grep . || fail "the snapshots have not come after the volume"
	S3_URL=https://10.77.0.3:8444
	s3_intact "$kept" old
	is "$(s3_curl /vault/x//y) $(s3_curl "$kept" -X DELETE)" "NoSuchKey 404 AccessDenied 403"
	[ ! -e parts ] || intact parts files/parts
	is "$(bob 3 exec db cat /v/table /anonymous/table | xargs)" "rows more"
	is "$(admin volume list --all | grep -c "stays on its lost node")" 0
	until_is 30 'boot boot second' bob 3 exec box sh -c 'echo $(cat /boots /file; ls /bin/vi 2>/dev/null)'
	if [ "${TEST_LONG:-}" ]; then # these wait for the failover
		until_ok 40 on 3 curl -sf -m 1 -o /dev/null http://10.77.0.3:8080/bin/busybox
		until_is 60 sealed in_task 3 front cat /run/secrets/password
	fi
	until_is 60 'job sealed' in_task 3 queue sh -c 'echo $(cat /v/file /run/secrets/password)'
	is "$(bob 3 volume ls -q -f label=com.triton.content)$(bob 3 ps -aq -f label=com.triton.content)" ""
	is "$(admin volume snapshots --account bob --json)" "$snapshots"
	admin volume remove-snapshot data@first --account bob
	bob 3 volume create -o from=data@second copy
	is "$(bob 3 run --rm -v copy:/v bb:1 cat /v/table)" rows
	refused "is now called n1-old" admin node remove --force n1
	for node in $(status_at 3 | jq -r '.nodes[] | select(.state == "lost").name'); do
		admin node remove --force "$node"
	done
	is "$(status_at 3 | jq -c '[.no_content[], .storage.lost]')" "[0,0,0,0]"
	is "$(bob 3 exec db cat /v/table)" rows
	refused "not waiting for data" admin restore --data dest --key key
	admin account operator bob on
	on 3 curl -sSk --noproxy '*' --cert "$A/bob/cert.pem" --key "$A/bob/key.pem" \
		https://127.0.0.1:9163/metrics | grep -E '^triton_backup_last_good_timestamp_seconds.* [0-9]{10}$'
	has "$(backup verify dest)" "is intact"
}
