# shellcheck shell=bash disable=SC2016
# nodes 0
# A suspended account runs and serves nothing, whatever happens, until it is resumed.
# shellcheck disable=SC1091
. test/cluster/lib/door.sh
. test/cluster/lib/tenant.sh

ROOTS=$C/own.crt

boss() { on 1 env HOME="$C/laptop" "$TRITON" "$@" --as boss; }
acting() { (eval "$(on 1 env HOME="$C/laptop" "$TRITON" env sh -a boss --act-as ann)" && on 1 docker "$@"); }
running() { acting ps --format '{{.Names}}' | sed 's/\..*//' | sort | xargs; }
status_of() { get 1 "$1.example.test" / -o /dev/null -w '%{http_code}'; }
public() { on 1 curl -s --cacert "$A/ca.pem" -o /dev/null -w '%{http_code}' https://10.77.0.1:8444/ann/public; }
address_of() { acting inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}} {{.NetworkSettings.Ports}}' "$1"; }
runs() { operator state dump --json service/ | jq 'select(.value.spec.name == "cron") | .value.iteration'; }
has_run_since() { [ "$(runs)" -gt "$1" ]; }
site() { # NAME FLAG...
	ann service create -d --no-resolve-image --init --name "$1" -l "triton.http.host=$1.example.test" \
		-l triton.http.port=80 -l triton.http.certificate=tls "${@:2}" bb:1 \
		sh -c 'echo start >>/d/index.html; exec httpd -f -h /d'
}
idle() { ann run -d --init --name "$1" -m 128m -e "constraint:node==$2" "${@:3}" bb:1 sleep 1000; } # NAME NODE FLAG...

populate() {
	tenant_begin
	trap - EXIT
	certificate "$A/boss" boss
	operator account add boss --operator --key "$A/boss/line"
	on 1 env HOME="$C/laptop" "$TRITON" setup -q -y -k "$A/boss/key.pem" https://10.77.0.1:8443
	place_create 9
	operator system add "$(door_image)"
	operator account domain add ann example.test
	operator door enable --acme none
	operator network add lan --subnet 10.77.0.0/24 --range 10.77.0.50-10.77.0.59
	self_signed "$C/own" '*.example.test'
	cat "$C/own.crt" "$C/own.key" | ann secret create tls -
	site shop --mount dst=/d --constraint node.hostname==n1 --stop-grace-period 1h
	site wiki --mount dst=/d --constraint node.hostname==n1 -l triton.scale.min=0 -l triton.scale.idle=1s
	ann service create -d --no-resolve-image --mode replicated-job --name cron -l 'triton.schedule=@every 2s' \
		--constraint node.hostname==n1 bb:1 true
	idle db n2 -p 5432:5432 --rm -v /data
	ann exec db sh -c 'echo kept >/data/file'
	idle app n2 --link db
	idle spam n2
	idle mover '~n3' --restart always
	ann create --name stopped bb:1 true
	ann run -d --name stubborn -m 128m -e constraint:node==n2 --stop-timeout -1 bb:1 sleep 1000
	until_is 60 200 status_of shop
	until_is 60 "app db mover shop spam stubborn" running
}

test_it_holds_until_the_resumption() {
	local address before pid
	door_needs
	NODES=3 cluster_create
	populate
	address=$(address_of db)
	is "$(ann ps -f 'name=^mover' --format '{{.Label "com.triton.node"}}')" n3
	is "$(public)" 200

	has "$(boss account suspend ann)" "suspended: 5 containers and 3 services are stopped"
	is "$(running)" ""
	before=$(runs)
	refused "account ann is suspended" ann ps
	refused "account ann is suspended" acting start stopped
	refused "account ann is suspended" acting run --rm bb:1 true
	has "$(boss account enable ann 2>&1)" "still suspended"
	is "$(status_of shop) $(status_of wiki) $(public)" "503 503 403"
	is "$(operator status --json | jq -c '[.problems[] | select(.kind == "service")] + .services_down')" "[]"
	acting stop spam

	node_stop 1
	serve_start 1
	link_down 3
	until_ok 60 says 'n3.*lost' operator node list
	is "$(running), $(runs)" ", $before"

	has "$(boss account resume ann)" "resumed: 4 containers and 3 services"
	is "$(laptop status --json | jq -r '[.losses[] | select(.cause == "operator") | "\(.name) \(.effect)"] | unique | join(", ")')" "ann stopped"
	until_is 90 "app db mover shop stubborn" running
	is "$(ann exec db cat /data/file) $(ann inspect -f '{{.HostConfig.AutoRemove}}' db)" "kept true"
	is "$(address_of db) $(public)" "$address 200"
	until_is 30 200 status_of wiki
	is "$(get 1 shop.example.test | xargs)" "start start"
	until_ok 20 has_run_since "$before"

	ann rm -f stubborn
	boss account suspend ann
	"$TRITON" backup --run-dir "$RUN/1" "$C/backup"
	for i in 1 2 3; do
		pid=$(serve_pid $i)
		kill -USR1 "$pid"
		until_ok 60 test ! -e "/proc/$pid"
		node_forget $i
	done
	mkdir "$C/1"
	"$TRITON" restore --data-dir "$C/1/data" "$C/backup"
	NAME=restored serve_start 1
	until_ok 20 says "account ann is suspended" ann ps
	is "$(running)" ""
	is "$(operator state dump --json c/ann/ | jq -r '.value | select(.suspended) | .name')" mover "the others lack their files"
	operator account rm ann --force
	is "$(operator state dump c/ann/ | sed -n '/^c/p')" ""
}
