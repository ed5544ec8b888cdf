# shellcheck shell=bash
# What the fixtures have from release 0.2.0 on: objects, a snapshot, a user, firewall rules, an
# address pool and a bill. See lib.sh.

OBJECTS=/--manta/ann/stor

as_ann() { client ann "$TRITON" "$@" --as ann; }
https() { on 1 curl -sSf --noproxy '*' --cacert "$C/1/data/ca/cert.pem" "${@:2}" "https://10.77.0.1:8443$1"; }

sign_in() {
	TOKEN=$(https /--portal/session -d "{\"secret\":\"$(as_ann portal --no-open 2>/dev/null |
		sed 's/.*#login=//')\"}" | jq -r .token)
}
cloud() { https "$1" -H "X-Auth-Token: $TOKEN" "${@:2}"; } # PATH [CURL FLAG...]
cloud_post() { cloud "$1" -H 'Content-Type: application/json' -d "$2"; }

populate_more() {
	sign_in
	echo "in the state" | cloud $OBJECTS/small -T - -H 'm-colour: red'
	seq 30000 | cloud $OBJECTS/large -T -
	as_ann volume snapshot notes first
	as_ann accesskey add >/dev/null
	ssh-keygen -q -t ed25519 -N '' -C joe -f "$C/joe"
	cloud_post /my/users '{"login": "joe", "email": "joe@example.com"}'
	cloud_post /my/users/joe/keys "{\"key\": \"$(cat "$C/joe.pub")\"}"
	cloud_post /my/policies '{"name": "read", "rules": ["CAN list* and get* everything"]}'
	cloud_post /my/roles '{"name": "readers", "members": ["joe"], "default_members": ["joe"],
		"policies": ["read"]}'
	mkdir "$RUN/.home/joe"
	on 1 env HOME="$RUN/.home/joe" "$TRITON" setup -y -a ann -k "$C/joe" https://10.77.0.1
	cloud_post /my/machines/web/tags '{"role": "web"}'
	as_ann fwrule add 'FROM any TO tag role = web ALLOW tcp PORT 80' 'the shop'
	as_ann fwrule guard web
	admin network add lan --subnet 10.77.0.0/24 --range 10.77.0.100-10.77.0.109
	client ann docker create --name own -p 80:80 base /app
	admin billing currency EUR
	admin package add billed 40m
	admin package price billed 0.60 --stopped 0.06 --from today
	client boss docker run --rm -l com.joyent.package=billed "${BUSYBOX[@]}" base true
}

as_joe() {
	client ann env DOCKER_CERT_PATH="$RUN/.home/joe/.triton/docker/ann" docker "$@" 2>&1
}

billed_month() { admin billing prices --json | jq -r '.prices[0].from[:7]'; }

records_more() {
	sign_in
	cloud $OBJECTS | jq -c '[.name, .type, .size, .etag]'
	cloud $OBJECTS/small -i | tr -d '\r' | grep -e ^m- -e '^in the'
	as_ann volume snapshots | awk 'NR > 1 { print $1 }' | grep -v @default-
	as_ann accesskey list | awk 'NR > 1 { print $1 }'
	cloud /my/users | jq -c '.[] | [.id, .login, .email]'
	cloud /my/policies | jq -c '.[] | [.id, .name, .rules]'
	as_joe ps -a --format '{{.Names}}' | grep -v ^shop_ | without_the_copy # tasks come and go
	{ as_joe volume create denied || true; } | grep -o 'user joe may not'
	cloud /my/fwrules | jq -c '.[] | [.id, .rule, .enabled, .description]'
	cloud /my/machines/web | jq -c '[.id, .tags.role, .firewall_enabled]'
	cloud /my/machines/own | jq -r .primaryIp
	admin network list | awk 'NR > 1 { print $1, $2 }'
	admin bill --month "$(billed_month)" --json | jq -c '.currency, (.lines[] |
		select(.package == "billed") | [.account, .kind, .minutes, .price_per_hour, .amount])'
}

# The bytes of objects, which a restore has once it has adopted the old files.
object_contents() {
	sign_in
	cloud $OBJECTS/large | sha256sum
	since_bca0cb5 version_contents
	since_dc2e7c4 snapshot_contents
	client ann docker volume create -o from=notes@first restored
	# A backup has no image's files.
	tar -C "$ROOT/test/compat" -c lib.sh | client ann docker import - empty >/dev/null
	client ann docker create --pull never --name reader -v restored:/notes empty /app >/dev/null
	client ann docker cp reader:/notes/from-volume - | tar -xO
	client ann docker rm reader
	client ann docker volume rm restored
	client ann docker rmi empty >/dev/null
}

# The routes and parameters that apitable leaves out, from the tables in the source.
routes_more() { # SOURCE TREE
	cat "$1"/src/*/endpoints.c "$1"/src/web/{metrics,portal}.c | python3 -c '
import re, sys
for methods, path, rest in re.findall(r"\{ ([A-Z| ]+), *\"(/[^\"]*)\",([^}]*)", sys.stdin.read()):
    options = "".join(re.findall(r"\"([^\"]*)\"", rest)[:1]).split()
    for method in re.findall(r"\w+", methods):
        for option in ["", *(" ?" + name for name in options)]:
            print("table", method, re.sub(r"\{\w+", "{", path) + option)'
}

# Pairs of a name and a document, for json_keys.
documents_more() {
	local one
	for one in 'network list' 'network show lan' 'datacenter show' 'storage status' 'billing prices'; do
		# shellcheck disable=SC2086
		echo "\"$one\"" && admin $one --json
	done
	echo '"bill"' && admin bill --month "$(billed_month)" --json
	for one in 'volume list' 'volume snapshots' 'fwrule list' 'fwrule containers' 'accesskey list'; do
		# shellcheck disable=SC2086
		echo "\"$one\"" && as_ann $one --json
	done
	sign_in
	for one in /my /my/{keys,limits,machines,machines/web,images,packages,networks,fwrules} \
		/my/{users,roles,policies,accesskeys}; do
		echo "\"$one\"" && cloud "$one"
	done
	echo '"directory"' && cloud $OBJECTS | jq -s .
}
