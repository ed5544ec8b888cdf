# Keys, sizes and URLs as people save and type them.

admin() { "$TRITON" "$@" --run-dir "$RUN"; }
keygen() { ssh-keygen -q -N '' -C '' -f "$TMP/$1" -t "${@:2}"; } # NAME TYPE [FLAG...]
keys_of() { admin key list "$1" --json | jq -r '.[].sha256' | sort; }
fingerprints() { cat "$@" | ssh-keygen -l -f - | cut -d' ' -f2 | sort; }

test_all_keys_of_a_mixed_file_are_added() {
	keygen a ed25519 && keygen b ecdsa && keygen c ecdsa && keygen d rsa -b 2048
	{
		echo "# the team"
		echo "from=\"192.0.2.1\",no-pty $(cat "$TMP/a.pub")"
		ssh-keygen -e -f "$TMP/b.pub"
		ssh-keygen -e -m PKCS8 -f "$TMP/c.pub"
		ssh-keygen -e -m PEM -f "$TMP/d.pub"
	} | sed 's/$/\r/' | iconv -t UTF-16 >"$TMP/keys"
	exits 0 admin account add team --key "$TMP/keys"
	has "$out" "line 2: authorized_keys options are not honoured*the 4 keys"
	is "$(keys_of team)" "$(fingerprints "$TMP"/?.pub)"
	admin account rm team >/dev/null
}

test_a_file_of_keys_is_added_whole_or_not_at_all() {
	keygen a ed25519 && keygen b ed25519 && keygen c ed25519
	admin account add whole --key "$TMP/a.pub" >/dev/null
	cat "$TMP/b.pub" "$E2E/keys/me.pub" >"$TMP/taken"
	refused "on account me already" admin key add whole "$TMP/taken"
	refused "this is a private key" admin key add whole "$TMP/b"
	is "$(keys_of whole)" "$(fingerprints "$TMP/a.pub")"
	cat "$TMP"/?.pub | LC_ALL=C sed 's/$/ j\xfcrgen/' >"$TMP/latin1"
	is "$(admin key add whole "$TMP/latin1" --json | jq -c '[.name, (.keys, .warnings | length)]')" \
		'["jürgen",2,1]'
	is "$(keys_of whole)" "$(fingerprints "$TMP"/?.pub)"
	admin account rm whole >/dev/null
}

test_setup_takes_a_key_and_a_url_from_windows() {
	local key url
	url=$(cloud_url)
	sed 's/$/\r/' "$E2E/keys/me" | iconv -t UTF-16 >"$TMP/utf16"
	{ printf '\xef\xbb\xbf' && cat "$E2E/keys/me"; } >"$TMP/bom"
	ssh-keygen -e -f "$E2E/keys/me.pub" >"$TMP/bom.pub"
	for key in utf16 bom bom.pub; do
		rm -rf "$TMP/.triton"
		HOME=$TMP exits 0 "$TRITON" setup -k "$TMP/$key" " HTTPS${url#https} "$'\r'
		DOCKER_CERT_PATH=$TMP/.triton/docker/me docker image inspect busybox >/dev/null
	done
}

test_sizes_with_fractions_and_long_units() {
	admin account add sized --memory 1.5g --disk '2 GB' >/dev/null
	has "$(admin account show sized --json | jq -c .account.limits)" "1610612736*2147483648"
	has "$(admin account limit sized --memory 1GiB --json | jq -c .account.limits)" 1073741824
	admin account rm sized >/dev/null
}

test_durations_dates_and_ports_as_people_type_them() {
	local span
	for span in 1h30m 1.5h 24H 1w; do
		refused "listens for no others" admin token --expires $span # the node's own objection
		admin usage --last $span
	done
	admin usage --from 2026-1-5 --to '2026-1-6 9:00'
	has "$(admin bill --from 2026-1-5 --to 2026-2-1 --json)" "2026-01-05"
	docker volume create -o snapshot=1w weekly
	docker volume rm weekly
	span=$("$TRITON" fwrule add --as me 'FROM any TO all vms ALLOW tcp PORT 443,80')
	has "$("$TRITON" fwrule list --as me)" "(PORT 80 AND PORT 443)"
	"$TRITON" fwrule remove --as me "$span"
}

label_problems() { api GET /triton/v1/problems | jq -r '.problems[] | select(.type == "label") | "\(.kind) \(.name)"' | xargs; }

test_a_wrong_label_gets_a_warning_and_a_notice() {
	local update=(docker service update -d --no-resolve-image) node
	local misplaced="com.triton.firewall has no effect on a service; give it to its containers"
	refused "did you mean triton.http.host?" docker service create -d --no-resolve-image -l triton.http.hots=a.test busybox
	node=$(admin node list --json | jq -r '.[0].node.name')
	refused "did you mean triton.cns.address?" admin node label "$node" triton.cns.adress=192.0.2.1

	has "$(api POST /services/create -d '{"Name": "old", "Labels": {"com.triton.firewall": "on"},
		"Mode": {"Replicated": {"Replicas": 0}},
		"TaskTemplate": {"ContainerSpec": {"Image": "busybox", "Labels": {"triton.cns.service": "a"}}}}')" "$misplaced"
	exits 0 "${update[@]}" --container-label-add triton.cns.service=b old
	has "$out" "$misplaced*did you mean triton.cns.services?"
	exits 0 "${update[@]}" --label-add triton.shedule=@daily old
	has "$out" "did you mean triton.schedule?"
	"${update[@]}" --label-rm triton.shedule old
	exits 0 "${update[@]}" --label-add triton.network.address=192.0.2.9 --label-add triton.scale.max=2 \
		--container-label-add triton.scale.idle=1h old
	has "$out" "triton.scale.idle has no effect*triton.network.address needs a port"

	docker import -c 'LABEL triton.schedule=@daily' -c 'CMD ["true"]' "$E2E/busybox.tar" labelled
	exits 0 docker create --name plain -l triton.cns.disable=no labelled
	has "$out" '"no" counts as true*it belongs on a service (it comes from the image)'
	refused "did you mean triton.http.host?" docker create -l triton.http.hots=a.test labelled
	docker volume create --label triton.schedule=@daily timed
	is "$(label_problems)" "service old container plain volume timed"

	"${update[@]}" --label-rm com.triton.firewall --container-label-rm triton.cns.service old
	is "$(label_problems)" "container plain volume timed"
	docker service rollback -d old
	is "$(label_problems)" "service old container plain volume timed"
	docker service rm old && docker rm plain && docker volume rm timed && docker rmi labelled
}
