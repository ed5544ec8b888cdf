# shellcheck shell=bash
# Types the checklist for production and the page on PostgreSQL, and compares the output.
# shellcheck disable=SC1091
. test/cluster/lib/manual.sh
. test/cluster/lib/shutdown.sh
. test/cluster/shop/images.sh

# The laptop of a new account, with the home directory $H.
laptop_create() { # LOGIN FLAG...
	H=$C/$1
	export HOME=$H
	unset "${!DOCKER_@}" SSH_AUTH_SOCK
	[ -e "/run/netns/$NS-9" ] || place_create 9
	mkdir -p "$H/.ssh" && cd "$H" || return 1
	ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519
	"$TRITON" account add "$@" --key .ssh/id_ed25519.pub --run-dir "$RUN/1"
	laptop_connect 1
}

laptop_connect() { # NODE
	on 9 "$TRITON" setup -q -y -k .ssh/id_ed25519 \
		"$(grep -om1 'https:[^ ]*' "$C/$1/serve.out")" >/dev/null
	eval "$("$TRITON" env sh)"
}

test_checklist() {
	laptop_create me --operator
	"$TRITON" account add ann --run-dir "$RUN/1"
	docker_at 1 run --rm -v data:/data bb:1 sh -c 'echo precious >/data/file'
	triton() {
		case $HOST:$1 in
		9:*) on 9 "$TRITON" "$@" ;;
		*:check) on 1 "$TRITON" "$@" --run-dir "$RUN/1" --data-dir "$C/1/data" ;;
		*) on 1 "$TRITON" "$@" --run-dir "$RUN/1" ;;
		esac
	}
	follow_page "$ROOT/docs/setup/install.md"
}

images_short() { status_at 1 | jq '.images_short_of_copies // 0'; }

home_of_the_database() { triton volume list | awk '$1 == "shop_pgdata" { print substr($2, 2) }'; }

reboot_the_home() {
	local home
	home=$(home_of_the_database)
	laptop_connect $((home % 3 + 1))
	shut_down "$home"
	boot "$home"
}

switch_off_the_home() {
	local home
	home=$(home_of_the_database)
	until_is 30 0 images_short
	laptop_connect $((home % 3 + 1))
	switch_off "$home"
}

test_postgresql() {
	[ -x "$PG/bin/postgres" ] || skip "PostgreSQL is missing; run packaging/deps"
	laptop_create shop
	triton() { on 9 timeout -k 5 240 "$TRITON" "$@" --as shop; }
	docker() {
		[ "$2" != deploy ] || set -- "$@" --resolve-image never
		on 9 timeout -k 5 120 docker "$@"
	}
	postgres_import postgres:17
	follow_part "$ROOT/docs/data/volumes.md" '/^## Running PostgreSQL/,$p'
	is "$(docker volume inspect -f '{{.Options.snapshot}}' shop_pgdata)" 15m
	docker stack rm shop
}
