# shellcheck shell=bash
# ann at all her limits (test/limits), and bob with a service behind the door.
# shellcheck disable=SC1091
. test/cluster/lib/shares.sh

limits_begin() {
	shares_begin --connections 400
	operator network add lan --subnet 10.77.0.0/24 --gateway 10.77.0.254 --range 10.77.0.100-10.77.0.109
	htpasswd -nbB -C 8 ann word | as ann secret create slow -
	site ann open redirect=old.example.test
	site ann guarded users=slow
	never_answer ann open
	as ann service create -d --no-resolve-image --name held --constraint node.hostname==nowhere \
		-l triton.http.host=held.example.test -l triton.http.certificate=tls bb:1 true
	shop_create bob
	until_is 20 1 get 1 shop.bob.test
}

shop_create() { # LOGIN
	as "$1" service create -d --no-resolve-image --init --name shop --network net --replicas 2 --update-monitor 100ms \
		-l triton.http.host=shop.bob.test -l triton.http.port=8080 -l triton.http.certificate=tls bb:1 sh -c "$APP" 1
}

shop_deploy() { # LOGIN VERSION: returns when the update has completed
	as "$1" service update -d --no-resolve-image --args "sh -c '$APP' $2" shop >/dev/null
	until_is 60 "$2" get 1 shop.bob.test
	until_is 60 completed as "$1" service inspect -f '{{.UpdateStatus.State}}' shop
}

limits_take_begin() { # quick|all
	: >"$C/limits.out"
	nsenter --net="/run/netns/$NS-1" env A="$A" C="$C" RUN="$RUN" TRITON="$TRITON" \
		timeout 3000 test/limits/run "$1" >"$C/limits.out" 2>&1 &
	echo $! >>"$C/laptop.pids"
}
limits_are_settled() { grep -qE '^(at all limits|failed, and ended)' "$C/limits.out"; }
limits_check() { ! grep -q ^failed "$C/limits.out" || fail "$(cat "$C/limits.out")"; }
