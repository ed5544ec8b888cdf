# shellcheck shell=bash
# --link: legacy links on the default network, and aliases on user-defined ones.

idle() { docker run -d --name "$@" busybox sleep 1000 >/dev/null; } # NAME FLAG...

test_variables_and_hosts() {
	local ip said line
	idle db -h box -e A=1 -e B=2 --expose 80-82 --expose 53/udp
	ip=$(inspect db '{{.NetworkSettings.Networks.bridge.IPAddress}}')
	said=$(docker run --rm --name app --link db:my-db -e MY_DB_ENV_B=own busybox \
		sh -c 'env; cat /etc/hosts')
	for line in NAME=/app/my-db ENV_A=1 ENV_B=own "PORT=tcp://$ip:80" "PORT_81_TCP_ADDR=$ip" \
		"PORT_53_UDP=udp://$ip:53" PORT_53_UDP_PROTO=udp PORT_80_TCP_PORT_END=82; do
		has "$said" "MY_DB_$line"
	done
	has_not "$said" MY_DB_ENV_PATH
	has "$said" "$ip"$'\tmy-db box db'
	docker kill db >/dev/null
	refused "non running container: /db AS /app/db" docker run --name app --link db busybox true
	idle wide --expose 1-3000
	refused "more than 256 KiB" docker run --link wide busybox true
}

test_rename_and_rm_link() {
	idle db
	idle app --link db:sql --link db:kept
	docker rename db db2
	docker rename app app2
	has "$(inspect app2 '{{.HostConfig.Links}}')" /db2:/app2/sql
	is "$(inspect app2/sql '{{.Name}}')" /db2
	has "$(docker ps --no-trunc --format '{{.Names}}')" "db2,*app2/sql"
	docker restart -t 0 app2 >/dev/null
	has "$(docker exec app2 sh -c 'nslookup -type=a sql. && env')" SQL_NAME=/app2/sql
	refused "cannot remove the default link name" docker rm --link app2
	docker rm --link /app2/sql >/dev/null
	refused "No such container" docker rm --link app2/sql
	is "$(inspect app2 '{{.HostConfig.Links}}')" "[/db2:/app2/kept]"
	has_not "$(docker exec app2 sh -c 'env; cat /etc/hosts')" sql
	refused NXDOMAIN docker exec app2 nslookup -type=a sql.
	docker exec app2 ping -c 1 kept >/dev/null
}

test_to_a_container_that_comes_later() {
	docker network create lan >/dev/null
	idle app --network lan --link later:sql
	is "$(inspect app '{{.NetworkSettings.Networks.lan.Links}}')" "[later:sql]"
	idle later --network lan
	docker exec app ping -c 1 sql >/dev/null
	docker rm -f app later >/dev/null
	docker network rm lan >/dev/null
}
