# shellcheck shell=bash
# The account ann with three home directories: its owner, a deploy key `ci`, and a key `guest` that is
# limited to staging.example.test.
. test/cluster/lib/tenant.sh
. test/e2e/lib/deploy.sh

PEOPLE=$C/people

by() { on 1 env HOME="$PEOPLE/$1" timeout 300 "${CLIENT:-$TRITON}" "${@:2}"; } # PERSON ARGUMENT...
inside() { by owner service exec "$1" -- sh -c "$2"; }                         # SERVICE SCRIPT
home_of() { by owner volume list --json | jq -r --arg name "$1" '.[] | select(.name == $name) | .node'; }

person_add() { # NAME [FLAG of `user add`...]: whose laptop talks to the node $VIA, or to node 1
	local home=$PEOPLE/$1
	mkdir -p "$home/.docker/cli-plugins"
	ln -s "$COMPOSE" "$home/.docker/cli-plugins/"
	if [ $# -gt 1 ]; then
		ssh-keygen -q -t ed25519 -N '' -f "$home/key"
		operator user add "$@" --key "$home/key.pub" --account ann >/dev/null
	else
		cp "$A/ann/key.pem" "$home/key" && cp "$A/ann/line" "$home/key.pub"
	fi
	by "$1" setup -q -y -k "$home/key" -a ann "https://10.77.0.${VIA:-1}:8443" >/dev/null
}

people_begin() {
	COMPOSE=$ROOT/build/cache/clients/bin/docker-compose
	[ -x "$COMPOSE" ] || COMPOSE=$ROOT/build/cache/debian-clients/usr/libexec/docker/cli-plugins/docker-compose
	[ -x "$COMPOSE" ] || skip "there is no current Compose"
	tenant_begin
	[ ! -e "$PEOPLE" ] || return 0
	operator account domain add ann example.test
	operator account allow ann overcommit
	person_add owner
	person_add ci --role deploy
	person_add guest --role deploy --host staging.example.test
}

project_begin() { # NAME <SERVICES: enters a new folder
	mkdir -p "$PEOPLE/owner/$1" && cd "$PEOPLE/owner/$1" && compose_file && sed -i 's/image: busybox/image: bb:1/' compose.yaml
}
