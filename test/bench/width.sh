# shellcheck shell=bash
# The part `width` of test/bench/accounts: what tenants and operators do, in a data center of a usual
# size and in one of ten times that. A unit is 30 accounts and invitations, and for one tenant 10
# running containers, 20 volumes, 100 images, and a volume with 10,000 files.

width_post() { # COUNT PATH JSON: with %s for a name
	local i
	for ((i = 0; i < $1; i++)); do
		printf "next\nurl http://d/triton/v1/$2\nunix-socket $RUN/1/docker.sock\nfail\njson ${3/\%s/n$UNITS-$i}\n"
	done | sed 1d | curl -sS -K - >/dev/null
}

width_api() { # PATH FLAG...: as WHO or ann, without the start of a docker command
	local keys=$A/${WHO:-ann}
	on 1 curl -sS --fail-with-body --cacert "$A/ca.pem" --cert "$keys/cert.pem" --key "$keys/key.pem" \
		"https://10.77.0.1:2376$1" "${@:2}"
}

width_fill() { # MORE-UNITS
	local i
	width_post $((30 * $1)) accounts '{"login":"%s"}'
	for ((i = 0; i < 30 * $1; i++)); do operator account invite; done
	for ((i = 0; i < 10 * $1; i++)); do as ann run -d --init -m 16m bb:1 sleep 9999; done
	for ((i = 0; i < 20 * $1; i++)); do width_api /volumes/create --json "{\"Name\":\"v$UNITS-$i\"}"; done
	for ((i = 0; i < 100 * $1; i++)); do
		width_api "/commit?container=base&repo=image$UNITS-$i" --json "{\"Cmd\":[\"$UNITS-$i\"]}"
	done
	for ((i = 0; i < 10 * $1; i++)); do
		mkdir "$FILES/$UNITS-$i"
		head -c 100000 /dev/urandom | split -a 3 -b 100 - "$FILES/$UNITS-$i/"
	done
}

# The least of three runs, since other work only ever adds time.
width_time() { # NAME COMMAND...
	local began least='' took round
	for round in 1 2 3; do
		began=${EPOCHREALTIME/[.,]/}
		ROUND=$round "${@:2}" >/dev/null
		took=$((${EPOCHREALTIME/[.,]/} - began))
		((least && least < took)) || least=$took
	done
	printf '%s=%d.%d\n' "$1" $((least / 1000)) $((least / 100 % 10))
}

width_tenant() { at_home "$TRITON" "$@"; }
width_who() { operator network who 10.77.0.1 --port 20000 2>&1 | grep -E "^ann |no account"; }
width_rmi() { width_api "/images/image$UNITS-$ROUND" -X DELETE; }
width_resize() { width_tenant volume set files size=$((ROUND + 1))g; }
width_copy() {
	width_api /containers/base/json | jq '.Config + {HostConfig}' | width_api /containers/create --json @-
}

width_figures() {
	width_time "account invite" operator account invite
	width_time "account invitations" operator account invitations
	width_time "account list" operator account list
	width_time "account group, its plan" curl -sSf --unix-socket "$RUN/1/docker.sock" -X POST \
		"http://d/triton/v1/accounts/ann/group?group=apart&dry-run=1"
	width_time "node group, its plan" curl -sSf --unix-socket "$RUN/1/docker.sock" -X POST \
		"http://d/triton/v1/nodes/n2/group?group=apart&dry-run=1"
	width_time "network who --port" width_who
	# ann's would wait for the second copies of her images, which take a second each.
	WHO=bob width_time "another tenant's status --wait" width_api /triton/v1/barrier
	width_time "a tenant's account show" width_tenant account show
	width_time "a tenant's usage" width_tenant usage
	width_time "a tenant's package list" width_tenant package list
	width_time "the portal's limits" width_api /triton/v1/limits
	width_time "the portal's bill as CSV" width_api "/triton/v1/bill?csv=1"
	width_time "deploy --dry-run, with its cost" width_tenant deploy --dry-run
	width_time "volume set" width_resize
	width_time "volume get" width_tenant volume get files
	width_time "docker create from inspect" width_copy
	width_time "docker run with a Mountpoint" as ann run --rm -m 16m \
		-v "$(as ann volume inspect -f '{{.Mountpoint}}' files):/d" bb:1 sh -c :
	width_time "docker run -p 8080" as ann run --rm -m 16m -p 8080 bb:1 sh -c :
	width_time "docker builder prune" width_api /build/prune -X POST
	width_time "docker rmi" width_rmi
}

measure_width() {
	# shellcheck disable=SC1091
	. test/cluster/lib/project.sh
	{
		accounts_begin && account ann && account bob
		operator package add small 16m --disk 1g
		operator datacenter set tenants on
		project_begin shop
		echo 'services: {web: {image: "bb:1", command: sleep 999, volumes: [./:/src]}}' >"$FOLDER/compose.yaml"
		as ann run --name base -m 16m -v files:/d -e constraint:node==n1 bb:1 sh -c :
	} >&2
	FILES=$C/1/data/fs/volumes/ann/files/_data
	UNITS=1
	width_fill 1 >&2
	width_figures >"$OUT/usual"
	UNITS=10
	width_fill 9 >&2
	width_figures
}
