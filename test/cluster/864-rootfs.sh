# shellcheck shell=bash
# Volumes and file owners of an ordinary account, on other nodes than the one that it talks to.

test_volumes_and_high_ids_across_nodes() {
	accounts_begin
	account rita
	as rita run --name made bb:1 \
		sh -c 'mkdir /data; touch /data/f; chown 1000680000:200513 /data/f'
	as rita commit made data:1
	for node in n1 n2 n3; do # one of them has no copy of the image yet
		as rita create --name new -e constraint:node==$node data:1 true
		has "$(as rita cp new:/data/f - | tar --numeric-owner -tv)" 1000680000/200513
		as rita rm new
	done
	as rita create --name data -e constraint:node==n3 -v /data data:1 true
	is "$(as rita run --rm --volumes-from data bb:1 sh -c 'stat -c %u:%g /data/f')" \
		1000680000:200513
	as rita rm -v made data
	as rita rmi data:1
	as rita network rm net
}

test_a_tmpfs_volume_outlives_the_node_role() {
	printf '6.3\n%s\n' "$(uname -r)" | sort -CV || skip "sharing a tmpfs needs Linux 6.3"
	accounts_begin
	account tim
	as tim volume create -o type=tmpfs -o device=tmpfs mem
	as tim run -d --name holder -e constraint:node==n2 -v mem:/s bb:1 sleep 1000
	as tim exec holder sh -c 'echo shared >/s/f'
	kill -9 "$(role_pid 2 node)"
	until_ok 30 as tim exec holder true
	is "$(as tim run --rm -v mem:/s bb:1 cat /s/f)" shared
	as tim rm -f holder
	as tim volume rm mem
	as tim network rm net
}
