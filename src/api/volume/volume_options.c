/* Options of volumes: what Docker's driver "local" takes. */
#include "api/network/ports.h"
#include "base/ip.h"
#include "model/volume/drbd_volume.h"
#include "model/volume/node_volume.h"
#include "model/volume/share.h"
#include "model/volume/volume_snapshot.h"

#include <errno.h>

static struct str option(const struct pairs *options, const char *name)
{
	const struct str *val = pairs_get(options, str_of(name));

	return val ? *val : STR_NONE;
}

static bool is_host_type(struct str type)
{
	return str_is(type, "none") || str_is(type, "bind");
}

bool volume_is_host_path(const struct pairs *options)
{
	return is_host_type(option(options, "type")) || volume_is_nfs(options); /* the node makes the connection */
}

/* "bind", "rbind", "ro", "rw", and nothing else. */
static int host_options_check(struct str type, struct str o, struct str device, struct err *e)
{
	struct str rest = o, word;
	bool bind = str_is(type, "bind");

	while (o.n && str_next(&rest, ',', &word)) {
		bind |= str_is(word, "bind") || str_is(word, "rbind");
		if (!str_is(word, "bind") && !str_is(word, "rbind") && !str_is(word, "ro") && !str_is(word, "rw"))
			return err_set(e, ENOTSUP, "the mount option %.*s of a volume is not supported", STR_ARG(str_head(word, 40)));
	}
	if (!bind)
		return err_set(e, EINVAL, "a volume of type none needs o=bind");
	if (!device.n)
		return err_set(e, EINVAL, "missing required option: \"device\"");
	if (!str_starts(device, STR("/")) || device.n > 4095 || str_has_nul(device))
		return err_set(e, EINVAL, "the device of a volume must be an absolute path: %.*s", STR_ARG(str_head(device, 100)));
	return 0;
}

/* Those of nfs(5) that the kernel takes without mount.nfs. */
static int nfs_options_check(struct arena *a, struct str o, struct str device, struct err *e)
{
	static const char known[] = ",addr,vers,nfsvers,minorversion,port,proto,tcp,udp,mountport,mountproto,mountvers,clientaddr,nconnect,"
		"ro,rw,sync,async,hard,soft,softerr,intr,nointr,timeo,retrans,rsize,wsize,lock,nolock,local_lock,ac,noac,actimeo,acregmin,"
		"acregmax,acdirmin,acdirmax,cto,nocto,lookupcache,acl,noacl,nordirplus,resvport,noresvport,nosharecache,sec,"
		"noatime,nodiratime,relatime,nosuid,nodev,";
	struct str word, key, val, address = STR_NONE;

	if (o.n > 1024 || str_has_nul(o))
		return err_set(e, EINVAL, "invalid NFS options: at most 1024 characters");
	while (o.n && str_next(&o, ',', &word)) {
		str_cut(word, '=', &key, &val);
		if (!strstr(known, arena_printf(a, ",%.*s,", STR_ARG(key)).p))
			return err_set(e, ENOTSUP, "the NFS option \"%.*s\" is not supported", STR_ARG(str_head(key, 40)));
		if (str_is(key, "addr"))
			address = val;
	}
	if (!ip_parse(address, &(struct ip){ 0 }))
		return err_set(e, EINVAL, "an NFS volume needs the server's IP address, as in o=addr=192.0.2.1; names are not resolved");
	if (str_find_str(device, STR(":/")) < 0 || device.n > 255 || str_has_nul(device))
		return err_set(e, EINVAL, "an NFS volume needs the export, as in device=:/srv/data (at most 255 characters)");
	return 0;
}

static int snapshot_options_check(const struct pairs *options, struct err *e)
{
	bool restores = pairs_get(options, STR("from"));
	struct snapshot_schedule schedule;

	if (snapshot_schedule_parse(options, &schedule, e))
		return -1;
	if ((restores || schedule.interval_ns) && pairs_get(options, STR("type")))
		return err_set(e, EINVAL, "snapshot and from are for volumes without a type");
	if (!restores && pairs_get(options, STR("node")))
		return err_set(e, EINVAL, "the option node needs from=SNAPSHOT; place other volumes with `triton volume move`");
	return 0;
}

int volume_options_check(struct arena *a, const struct pairs *options, int64_t *size, int64_t *mode, struct err *e)
{
	static const char *const known[] = { "type", "o", "device", "size", "snapshot", "keep", "keep-hourly", "keep-daily", "from", "failover", "node", "copies", "scope", NULL };
	struct str type = option(options, "type"), o = option(options, "o"), device = option(options, "device"), limit = option(options, "size");
	struct mount_point m = { 0 };
	struct mount_points one = { arena_new_n(a, struct mount_point, 128), 0 };

	for (size_t i = 0; i < options->n; i++) {
		size_t k = 0;

		while (known[k] && !str_is(options->v[i].key, known[k]))
			k++;
		if (!known[k])
			return err_set(e, EINVAL, "invalid option: \"%.*s\"", STR_ARG(str_head(options->v[i].key, 40)));
	}
	*size = *mode = 0;
	if (snapshot_options_check(options, e) || volume_scope_check(options, e))
		return -1;
	if (!type.n && (o.n || device.n))
		return err_set(e, EINVAL, "missing required option: \"type\"");
	if (limit.n && type.n)
		return err_set(e, EINVAL, "size is for volumes without a type; a tmpfs has it in its options (o=size=...)");
	if (limit.n && volume_size_parse(limit, size, e))
		return -1;
	if (drbd_volume_options_check(options, *size, e))
		return -1;
	if (volume_is_nfs(options))
		return nfs_options_check(a, o, device, e);
	if (is_host_type(type))
		return host_options_check(type, o, device, e);
	if (str_is(type, "tmpfs")) {
		if (mounts_tmpfs(a, STR("/volume"), o, &one, e))
			return -1;
		m = one.v[0];
		*size = m.tmpfs_size;
		*mode = m.tmpfs_mode;
		return 0;
	}
	return type.n ? err_set(e, ENOTSUP, "volumes of type %.*s are not supported: tmpfs and none with o=bind are, and nfs and nfs4 for operators",
				STR_ARG(str_head(type, 40))) : 0;
}
