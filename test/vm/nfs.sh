# shellcheck shell=bash
# An e2e file that needs NFS in the kernel, and changes its machine. test/long/nfs runs it under qemu.

server_start() {
	tar -c -C nfs . | tar -x -C / --keep-directory-symlink
	modprobe -a sunrpc auth_rpcgss dns_resolver
	for module in netfs/netfs fscache/fscache nfs_common/{grace,nfs_acl} lockd/lockd nfs/nfs{,v3,v4} nfsd/nfsd; do
		insmod "/lib/modules/$(uname -r)/kernel/fs/$module.ko"
	done
	mount -t nfsd nfsd /proc/fs/nfsd
	mkdir -p /export/sub /var/lib/nfs/v4recovery /run/rpcbind
	chmod 777 /export
	touch /var/lib/nfs/{etab,rmtab}
	echo '_rpc:x:120:65534::/run/rpcbind:/bin/false' >>/etc/passwd
	printf 'sunrpc 111/%s rpcbind\n' tcp udp >>/etc/services
	printf '%s\n' 'tcp 6 TCP' 'udp 17 UDP' >>/etc/protocols
	rpcbind -f &
	exportfs -i -o rw,fsid=0,no_root_squash,no_subtree_check 127.0.0.1:/export
	wait_for 10 rpcinfo -p 127.0.0.1
	rpc.mountd -F &
	rpc.nfsd --grace-time 10 --lease-time 10 2
	wait_for 10 rpcinfo -t 127.0.0.1 100005
}

# limit test_an_operator_mounts_an_export 60
test_an_operator_mounts_an_export() {
	trap 'rpc.nfsd 0; jobs -p | xargs -r kill' EXIT
	server_start
	as boss docker volume create -o type=nfs4 -o o=addr=127.0.0.1,rw,noatime -o device=:/ four
	as boss docker volume create -o type=nfs -o o=addr=127.0.0.1,nolock,soft,ro -o device=:/export three
	as boss docker run --name user --userns host -v four:/4 -v three:/3 busybox sh -ec \
		'echo kept >/4/sub/f; grep kept /3/sub/f; grep " /4 nfs4 rw,nosuid,nodev" /proc/mounts
		! touch /3/x'
	is "$(stat -c %u /export/sub/f)" 0
	refused "only while the container runs" as boss docker cp user:/4/sub/f -
	has "$(as boss docker run --rm --mount src=four,dst=/s,volume-subpath=sub busybox cat /s/f 2>&1)" \
		"--userns=host*kept"
	refused "No such file" as boss docker run --rm --mount \
		dst=/x,volume-opt=type=nfs4,volume-opt=o=addr=127.0.0.1,volume-opt=device=:/none busybox true
	as boss docker rm user
	as boss docker volume rm four three
	is "$(cat /export/sub/f)" kept
}
