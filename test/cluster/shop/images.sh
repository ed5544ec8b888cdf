# Images of this machine's Debian packages of nginx, PostgreSQL and Redis, with the traits of the
# public ones: a shared base, repeated empty layers, a dangling resolv.conf, logs linked to stdout.

PG=$(printf '%s\n' /usr/lib/postgresql/* | sort -V | tail -n 1)
MODULES=/usr/lib/python3/dist-packages

layer() { # NAME PATH...: $H/NAME.tar of the directory $H/NAME, these paths and their libraries
	tar -C "$H/$1" -cf "$H/$1.tar" .
	{ printf '%s\n' "${@:2}" && "$ROOT/packaging/libraries" "${@:2}"; } |
		sort -u | cut -c 2- | tar -C / --dereference --hard-dereference -rf "$H/$1.tar" -T -
}

publish() { # NAME CONFIG
	on "$LAPTOP" python3 test/cluster/shop/hub.py push "$H" "https://$HUB" "$1" "$2" \
		"$H/base.tar" empty "$H/$1.tar" empty empty
}

images_publish() {
	local applet
	mkdir -p "$H"/base/{bin,etc,run,tmp,var} "$H"/nginx/{etc,var/lib,var/log}/nginx "$H/redis/data" \
		"$H/postgres/run/postgresql"

	cp "$(command -v busybox)" "$H/base/bin"
	for applet in sh cat chown httpd ls nc tr wget; do ln -s busybox "$H/base/bin/$applet"; done
	printf '%s::/:/bin/sh\n' root:x:0:0 postgres:x:999:999 redis:x:998:998 nobody:x:65534:65534 \
		>"$H/base/etc/passwd"
	printf '%s:\n' root:x:0 postgres:x:999 redis:x:998 nogroup:x:65534 >"$H/base/etc/group"
	ln -s ../run/systemd/resolve/stub-resolv.conf "$H/base/etc/resolv.conf"
	ln -s /run "$H/base/var/run"
	chmod 1777 "$H/base/tmp"
	layer base /usr/bin/setpriv

	ln -s /dev/stdout "$H/nginx/var/log/nginx/access.log"
	ln -s /dev/stderr "$H/nginx/var/log/nginx/error.log"
	layer nginx /usr/sbin/nginx
	publish nginx '{"Cmd": ["nginx", "-g", "daemon off;"], "StopSignal": "SIGQUIT",
		"ExposedPorts": {"80/tcp": {}}}'

	chown 998:998 "$H/redis/data"
	layer redis /usr/bin/redis-{server,cli}
	publish redis '{"Cmd": ["redis-server", "--protected-mode", "no"], "User": "redis",
		"WorkingDir": "/data", "Volumes": {"/data": {}}}'

	cat >"$H/postgres/start" <<-'END'
		chown postgres "$PGDATA" /var/run/postgresql
		exec /usr/bin/setpriv --reuid postgres --regid postgres --clear-groups sh -ec '
			if [ ! -e "$PGDATA/PG_VERSION" ]; then
				initdb --no-sync --auth trust
				echo "host all all all trust" >>"$PGDATA/pg_hba.conf"
			fi
			exec postgres -h "*"'
	END
	layer postgres "$PG"/bin/{postgres,initdb,psql} "$PG"/lib/{plpgsql,dict_snowball}.so \
		"${PG/lib/share}"/{*.*,timezonesets,tsearch_data/english.stop,extension/plpgsql*} \
		/usr/share/zoneinfo/UTC
	publish postgres '{"Cmd": ["sh", "-e", "/start"], "StopSignal": "SIGINT",
		"Env": ["PATH=/bin:'"$PG"'/bin", "PGDATA=/var/lib/postgresql/data", "TZ=UTC"],
		"Volumes": {"/var/lib/postgresql/data": {}}}'

	install -D -t "$H/app/bin" test/cluster/shop/s3
	install -D -t "$H/app/www/cgi-bin" test/cluster/shop/{order,receipt}
	ln -s busybox "$H/app/bin/sleep"
	layer app "$PG/bin/psql" /usr/bin/{sqlite3,curl}
	publish app '{"Cmd": ["httpd", "-f", "-p", "8000", "-h", "/www"], "StopSignal": "SIGKILL",
		"Env": ["PATH=/bin:/usr/bin:'"$PG"'/bin"]}'
}

# The nodes reach no registry, so this machine's PostgreSQL stands in for the public image.
postgres_tar() {
	local applet
	mkdir -p postgres/{bin,etc,var/run/postgresql}
	cp "$(command -v busybox)" postgres/bin
	for applet in sh chown; do ln -s busybox "postgres/bin/$applet"; done
	printf '%s::/:/bin/sh\n' root:x:0:0 postgres:x:999:999 >postgres/etc/passwd
	cat >postgres/start <<-'END'
		chown postgres "$PGDATA" /var/run/postgresql
		exec /usr/bin/setpriv --reuid 999 --regid 999 --clear-groups sh -ec '
			if [ ! -e "$PGDATA/PG_VERSION" ]; then
				initdb --no-sync --pwfile "$POSTGRES_PASSWORD_FILE"
				echo "host all all all scram-sha-256" >>"$PGDATA/pg_hba.conf"
			fi
			exec postgres -h "*"'
	END
	layer postgres /usr/bin/setpriv "$PG"/bin/{postgres,initdb,psql,pg_isready,pg_dump,pg_dumpall} \
		"$PG"/lib/{plpgsql,dict_snowball}.so /usr/share/zoneinfo/UTC \
		"${PG/lib/share}"/{*.*,timezonesets,tsearch_data/english.stop,extension/plpgsql*}
}

postgres_import() { # NAME
	postgres_tar
	docker import -c 'CMD ["sh", "-e", "/start"]' -c 'STOPSIGNAL SIGINT' \
		-c "ENV PATH=/bin:$PG/bin PGDATA=/var/lib/postgresql/data TZ=UTC" \
		-c 'VOLUME /var/lib/postgresql/data' postgres.tar "$1"
}

# The servers reach no mirror, so this stand-in has the example shop's packages already.
debian_tar() {
	local applet library
	library=/usr/lib/$(readlink /usr/bin/python3)
	mkdir -p debian/{bin,etc} && mkdir -m 1777 debian/tmp
	cp "$(command -v busybox)" debian/bin
	for applet in sh chown mkdir rm sha256sum; do ln -s busybox "debian/bin/$applet"; done
	echo '#!/bin/sh' | install /dev/stdin debian/bin/apt-get
	printf '%s::/:/bin/sh\n' root:x:0:0 nobody:x:65534:65534 >debian/etc/passwd
	layer debian /usr/bin/python3 "$MODULES"/psycopg2/*.so "$library"/lib-dynload/_{hashlib,ssl}.*
	tar -C / -rf debian.tar --exclude={test,'config-*',distutils,lib2to3,pydoc_data,unittest} \
		"${library#/}" "${MODULES#/}"/{psycopg2,waitress}
}

skip_unless_shop_packages() {
	[ -x "$PG/bin/postgres" ] && [ -d $MODULES/psycopg2 ] && [ -d $MODULES/waitress ] ||
		skip "the shop's packages are missing (packaging/deps core installs them)"
}

# Before world_create (lib/reader.sh): the default registry gets what the example shop pulls.
shop_images_publish() (
	H=$C/images
	rm -rf "$H" && mkdir "$H" && cd "$H" || exit
	debian_tar
	registry_add debian:trixie-slim debian.tar <<<'{"Env": ["PATH=/usr/bin:/bin"]}'
	postgres_tar
	registry_add postgres:17 postgres.tar <<-END
		{"Cmd": ["sh", "-e", "/start"], "StopSignal": "SIGINT", "Volumes": {"/var/lib/postgresql/data": {}},
		 "Env": ["PATH=/bin:$PG/bin", "PGDATA=/var/lib/postgresql/data", "TZ=UTC"]}
	END
)
