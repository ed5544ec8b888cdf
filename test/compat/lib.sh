# What make-fixtures records of a released binary and test/cluster/236-release.sh compares.

. "$ROOT/test/compat/since-cdd0c31.sh"
. "$ROOT/test/compat/since-bca0cb5.sh"
. "$ROOT/test/compat/since-dc2e7c4.sh"
. "$ROOT/test/compat/since-44c8dfe.sh"
. "$ROOT/test/compat/since-b4716d2.sh"
. "$ROOT/test/compat/since-156f5c1.sh"
. "$ROOT/test/compat/managers.sh"

use_release() { RELEASE=$1 FIXTURES=$ROOT/test/compat/$1; } # COMMIT
since_cdd0c31() { [ "$RELEASE" = fa1a50a ] || "$@"; }       # COMMAND...
has_services() { [[ $RELEASE != fa1a50a && $RELEASE != cdd0c31 ]]; }
since_bca0cb5() { ! has_services || "$@"; }
since_dc2e7c4() { ! has_services || [ "$RELEASE" = bca0cb5 ] || "$@"; }
since_44c8dfe() { [ "$RELEASE" = dc2e7c4 ] || since_dc2e7c4 "$@"; }
since_b4716d2() { [ "$RELEASE" = 44c8dfe ] || since_44c8dfe "$@"; }
since_156f5c1() { [ "$RELEASE" = b4716d2 ] || since_b4716d2 "$@"; }

places_create() { link_start 1 && place_create 1 && place_create 2 && place_create 9; }

node_halt() { # NODE: with its containers
	local pid
	pid=$(serve_pid "$1") && alive "$pid" || return 0
	kill -USR1 "$pid"
	until_ok 60 test ! -e "/proc/$pid"
}

# The stored files belong to these user ids.
fixture_serve() { serve_start 1 --uid-base 99000; }

admin() { "$TRITON" "$@" --run-dir "$RUN/1"; }

client() { # LOGIN COMMAND...: with the stored ~/.triton
	on 1 env HOME="$RUN/.home" \
		sh -c 'eval "$("$0" env sh -a "$1")" && shift && exec timeout 60 "$@"' "$TRITON" "$@"
}

# The image has no program, so that none is stored: an operator's containers borrow busybox.
BUSYBOX=(-v /bin/busybox:/busybox:ro --entrypoint /busybox)

# What a backup keeps.
records() {
	admin account show ann --json | jq -c '(.account | [.id, .limits.memory]), .keys[].sha256'
	admin package list --json | jq -c '.[] | select(.name == "tiny") | [.name, .memory]'
	client ann docker images --no-trunc --format '{{.ID}} {{.Repository}}:{{.Tag}}' | without_the_copy | sort
	client ann docker network inspect -f '{{.Id}} {{(index .IPAM.Config 0).Subnet}}' back
	client ann docker volume inspect -f '{{.Name}} {{.Labels.kept}}' notes
	client ann docker inspect web \
		-f '{{.Id}} {{.Image}} {{.Config.Env}} {{json .HostConfig.PortBindings}} {{.HostConfig.Memory}}'
	client boss docker inspect -f '{{.Id}} {{.State.ExitCode}} {{.State.FinishedAt}}' job
	since_cdd0c31 records_more
	since_bca0cb5 records_services
	since_dc2e7c4 records_unattended
	since_44c8dfe records_kept
	since_b4716d2 records_projects
	since_156f5c1 records_releases
}

# What only a data directory keeps.
contents() {
	local file
	for file in /from-image /from-container /notes/from-volume; do
		client ann docker cp "web:$file" - | tar -xO
	done
	client boss docker logs --timestamps job
	client boss docker run --rm "${BUSYBOX[@]}" -v counts:/v committed \
		sh -c 'stat -c "%n %u:%g %a" /v/runs /written /from-image; cat /written; ls /deleted* 2>&1; :'
}

# Reads pairs of a name and a document; prints each key's path and type. Ids as keys become "ID".
json_keys() {
	jq -r '. as $name | input | paths as $path | (getpath($path) | type) as $type |
		($path | map(if type == "number" then "[]" else sub("^[0-9a-f]{64}$"; "ID") end) | join(".")) |
		"json \($name) \(.)" + if $type == "null" then "" else " \($type)" end' | grep -v '\[\] [a-z]*$'
}

# These depend on the kernel, or on the age of the fixtures.
without_unsteady_keys() {
	grep -vE '[.](drbd|wireguard|io_controller|io_problem) string$|[.]nests boolean$|^json usage totals[.]'
}

# One line for each command, flag, route, parameter, body member and JSON key.
interface() { # APITABLE SOURCE-TREE
	local one
	{
		TRITON_BINARY=$TRITON packaging/reference words | cut -f 1-3 | tr '\t' ' '
		"$1" | jq -r '.[] | "route \(.method) \(.path)" + ("", " ?" + .options[],
			(.body[] | select(.fate != "refused") | " " + .path))'
		routes_more "$2"
		labels "$2"
		{
			for one in status token usage {account,node,package}' list' 'account show ann' \
				'key list ann' 'node show n1'; do
				echo "\"$one\"" && admin $one --json
			done
			echo '"version"' && "$TRITON" version --json
			for one in version info system/df 'containers/json?all=1' containers/web/json images/json \
				images/base/{json,history} networks/back volumes; do
				echo "\"/$one\""
				client ann sh -c 'cd "$DOCKER_CERT_PATH" &&
					curl -sSf --noproxy "*" --cacert ca.pem --cert cert.pem --key key.pem "$0"' \
					"https://10.77.0.1:2376/$one"
			done
			documents_more
			documents_services
			documents_unattended
			documents_kept
			documents_projects
			documents_releases
		} | json_keys | without_unsteady_keys
	} | LC_ALL=C sort -u
}
