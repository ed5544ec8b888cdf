# shellcheck shell=bash disable=SC1091,SC2016,SC2164
# nodes 0
# Ann and Bob deploy the same folder into their groups. Ann's has the word MARK wherever it can.
. test/cluster/lib/groups.sh
. test/cluster/lib/power.sh

MARK=zqshop

by() { on 1 env HOME="$C/homes/$1" timeout 300 "$TRITON" "${@:2}"; } # LOGIN ARGUMENT...
page() { on 1 curl -sSf -m 2 "http://10.77.0.1:$1/$2"; }             # PORT PATH
nodes_of() { as "$1" ps -a --format '{{.Label "com.triton.node"}}' "${@:2}" | sort -u | xargs; } # LOGIN FILTER...
home_of() { by "$1" volume list --json | jq -r '.[] | select(.name | endswith("_data")).node'; }  # LOGIN

shop_deploy() { # LOGIN WORD PORT
	local home=$C/homes/$1 compose=$ROOT/build/cache/clients/bin/docker-compose
	[ -x "$compose" ] || compose=$ROOT/build/cache/debian-clients/usr/libexec/docker/cli-plugins/docker-compose
	[ -x "$compose" ] || skip "there is no current Compose"
	mkdir -p "$home/.docker/cli-plugins" "$home/$2" && cd "$home/$2"
	ln -s "$compose" "$home/.docker/cli-plugins/"
	cp "$A/$1/line" "$A/$1/key.pem.pub"
	by "$1" setup -q -y -k "$A/$1/key.pem" -a "$1" https://10.77.0.1:8443 >/dev/null
	echo "$2-password" >password
	echo "$2-page" >page
	printf 'FROM bb:1\nCOPY page /www/\nRUN echo %s-built >/www/built\n' "$2" >Dockerfile
	cat >compose.yaml <<-END
		services:
		  web:
		    build: .
		    init: true
		    command: sh -c 'cp /run/secrets/password /www; exec httpd -f -h /www'
		    environment: {WORD: $2-variable}
		    secrets: [password]
		    volumes: [data:/www/data]
		    ports: ["$3:80"]
		volumes: {data: {}}
		secrets: {password: {file: password}}
	END
	by "$1" deploy --yes --publish "$3"
	by "$1" service exec "$2_web" -- sh -c 'echo $WORD >/www/data/row'
	is "$(for path in page built password data/row; do page "$3" $path; done | xargs)" "$2-page $2-built $2-password $2-variable"
}

test_a_server_gives_away_only_its_own_group() {
	local home
	groups_create
	shop_deploy bob bobshop 8002
	shop_deploy ann $MARK 8001
	by ann project snapshot $MARK good
	by ann service exec ${MARK}_web -- sh -c "echo broken >/www/data/row"
	by ann project restore $MARK good --yes
	until_is 10 $MARK-variable page 8001 data/row
	is "$(nodes_of bob)" n4
	[[ $(nodes_of ann) =~ ^(n2|n3|n2\ n3)$ ]] || fail "Ann's containers are on $(nodes_of ann)"

	home=$(home_of ann)
	power_off "${home#n}"
	until_ok 30 eval 't node list | grep -q "^$home .* lost"'
	t node remove "$home" --force
	until_is 60 $MARK-variable page 8001 data/row
	is "$(home_of ann) $(nodes_of ann -f status=running)" "n$((5 - ${home#n})) n$((5 - ${home#n}))"
	is "$(page 8002 data/row)|$(traces_on 4 $MARK)" "bobshop-variable|"
}
