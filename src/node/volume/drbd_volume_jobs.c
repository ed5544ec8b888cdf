/* What drbd_volumes.c has done to devices, files and ports. */
#include "node/volume/drbd_volumes.h"

#include "base/clock.h"
#include "base/log.h"
#include "node/report.h"
#include "node/volume/fill.h"
#include "node/volume/removed.h"
#include "os/net/nft.h"
#include "os/path.h"
#include "store/view_records.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdio.h>

/* --- actions --- */

static int forget(int run, const char *name, struct err *e)
{
	return unlinkat(run, name, 0) && errno != ENOENT ? err_sys(e, "remove the file %s", name)
	                                                 : 0;
}

static int attach(struct runtime *rt, const struct drbd_volume_job *j, struct err *e)
{
	const struct drbd_volume *m = j->record;
	auto_arena a = ARENA_INIT;
	const char *path = arena_printf(&a, DRBD_VOLUMES_DIR "/%.*s", STR_ARG(m->id)).p;
	struct str name = arena_printf(&a, "%.*s/%.*s\n", STR_ARG(m->account), STR_ARG(m->volume));
	auto_fd made = path_mkdirs(rt->data, path, 0700, e);
	auto_fd dir = made < 0 ? -1 : path_open(made, ".", O_RDONLY | O_DIRECTORY, 0, e);
	bool direct;

	if (dir < 0 || drbd_probe(DRBD_PORT_FIRST, DRBD_PORT_LAST, e) ||
	    forget(j->run, "attached", e) || path_write(j->run, "id", m->id, 0600, false, e))
		return -1;
	path_write(dir, "volume", name, 0600, false, NULL); /* the disk may be full */
	if (drbd_attach(j->minor, dir, m->size, &direct, e))
		return -1;
	if (!direct)
		log_warn("a volume's copy is cached twice: its disk has no direct I/O of 512 bytes",
		         L("account", m->account), L("volume", m->volume));
	return path_write(j->run, "attached", STR(""), 0600, false, e);
}

static int flush(struct runtime *rt, const struct drbd_volume_job *j, struct err *e)
{
	auto_arena a = ARENA_INIT;
	const char *path =
		arena_printf(&a, DRBD_VOLUMES_DIR "/%.*s/data", STR_ARG(j->record->id)).p;
	auto_fd data = path_open(rt->data, path, O_RDONLY, 0, e);

	if (data < 0)
		return -1;
	return fsync(data) ? err_sys(e, "flush %s", path) : 0;
}

bool drbd_volume_peers_read(int run, struct drbd_peers *out)
{
	auto_fd fd = openat(run, "peers", O_RDONLY | O_CLOEXEC);

	return fd >= 0 && read(fd, out, sizeof *out) == sizeof *out;
}

static int link_up(const struct drbd_volume_job *j, struct err *e)
{
	if (!j->peers.self.family || j->peers.self.family != j->peers.other.family)
		return err_set(e, EINVAL, "both nodes need a --peer address of one IP version");
	if (path_write(j->run, "peers", str_make(&j->peers, sizeof j->peers), 0600, false, e))
		return -1;
	return drbd_connect(j->minor, &j->peers, j->record->secret, e);
}

static int link_down(const struct drbd_volume_job *j, struct err *e)
{
	struct drbd_peers old;

	if (!drbd_volume_peers_read(j->run, &old))
		return err_set(e, EIO, "the device's peer is not known");
	return j->action == DO_PART ? drbd_part(&old, e) : drbd_disconnect(&old, e);
}

/* A restore has left its files in the volume's directory; otherwise that is empty. */
static int format(struct runtime *rt, const struct drbd_volume_job *j, struct err *e)
{
	const struct drbd_volume *m = j->record;
	const struct copy_worker who = { .dir = rt->data,
		                         .cgroups = &rt->cgroups,
		                         .account = m->account,
		                         .uid = j->copy_uid,
		                         .operator_ = j->operator_ };
	auto_arena a = ARENA_INIT;
	struct str files = key_make(&a, "fs/volumes", m->account, m->volume, STR("_data"));
	auto_fd fs = runtime_volume_create(rt, m->account, m->volume, j->created_ns, 0, e)
	                     ? -1
	                     : drbd_format(j->minor, e);

	return fs < 0 ? -1 : fill_file_system(&who, files.p, &fs, DRBD_VOLUMES_DIR, e);
}

static int mount_volume(struct runtime *rt, const struct drbd_volume_job *j, struct err *e)
{
	const struct drbd_volume *m = j->record;
	auto_fd target = -1;

	if (runtime_volume_remove(rt, m->account, m->volume, e) ||
	    runtime_volume_create(rt, m->account, m->volume, j->created_ns, 0, e))
		return -1;
	target = runtime_volume_open(rt, m->account, m->volume, e);
	return target < 0 ? -1 : drbd_mount(j->minor, target, "", e);
}

int drbd_volume_job_run(struct runtime *rt, const struct drbd_volume_job *j, struct err *e)
{
	switch (j->action) {
	case DO_ATTACH:
		return attach(rt, j, e);
	case DO_CONNECT:
		return link_up(j, e);
	case DO_DISCONNECT:
	case DO_PART:
		return link_down(j, e);
	case DO_PAUSE_SYNC:
		return drbd_pause_sync(j->minor, e);
	case DO_RESUME_SYNC:
		return drbd_resume_sync(j->minor, e);
	case DO_FLUSH:
		return flush(rt, j, e);
	case DO_PRIMARY:
		return drbd_primary(j->minor, e);
	case DO_SECONDARY:
		return drbd_secondary(j->minor, e);
	case DO_RESUME:
		return drbd_resume(j->minor, e);
	case DO_ABORT:
		return forget(j->run, "attached", e) ? -1 : drbd_abort(j->minor, e);
	case DO_DOWN:
		return drbd_unmount(j->minor, e) ? -1 : drbd_down(j->minor, e);
	case DO_FORMAT:
		return format(rt, j, e);
	case DO_MOUNT:
		return mount_volume(rt, j, e);
	case DO_UNMOUNT:
		return drbd_unmount(j->minor, e);
	default:
		return err_set(e, EINVAL, "action %d is no job", j->action);
	}
}

/* --- files --- */

static int move_copy(struct node_role *n, struct arena *a, struct str id, const char *to,
                     struct err *e)
{
	const char *from = arena_printf(a, DRBD_VOLUMES_DIR "/%.*s", STR_ARG(id)).p;
	auto_fd dir = path_mkdirs(n->rt.data, to, 0700, e);

	if (dir < 0)
		return -1;
	if (renameat(n->rt.data, from, dir, arena_cstr(a, id)) && errno != ENOENT)
		return err_sys(e, "move %s to %s", from, to);
	return 0;
}

static void discarded(void *telling, const struct err *e, struct str payload)
{
	(void)e;
	(void)payload;
	--*(size_t *)telling;
}

void drbd_volume_files_sweep(struct node_role *n, struct view_txn *t, const struct strs *in_use)
{
	static size_t telling;
	auto_arena a = ARENA_INIT;
	auto_records all = view_keys(t, key_prefix(&a, KEY_DRBD_DISCARD, n->id), NULL);
	const char *orphans;
	struct strs ids;
	struct err e;

	if (telling || all.failed)
		return;
	while (view_keys_next(&all)) {
		struct by_id q = { all.name };

		if (strs_has(in_use, q.id) || removed_set_aside_copy(n, t, q.id, &e) < 0 ||
		    move_copy(n, &a, q.id, "fs/trash", &e))
			continue;
		telling++;
		node_command(n, STR(OPERATOR_ACCOUNT), CMD_DRBD_VOLUME_DISCARDED, by_id_fields, &q,
		             discarded, &telling);
	}
	orphans = arena_printf(&a, "fs/orphans/%lld/mirrors",
	                       (long long)(clock_wall_ns() / NS_PER_SECOND))
	                  .p;
	path_list(&a, n->rt.data, DRBD_VOLUMES_DIR, &ids, NULL);
	for (size_t i = 0; i < ids.n; i++)
		if (!strs_has(in_use, ids.v[i]) &&
		    removed_set_aside_copy(n, t, ids.v[i], &e) == 0 &&
		    move_copy(n, &a, ids.v[i], orphans, &e) == 0)
			log_warn("a copy that the state does not place on this node was set aside",
			         L("id", ids.v[i]), L("directory", orphans));
}

/* --- ports --- */

static void guard_port(struct nft *nft, const struct drbd_peers *p, uint8_t family)
{
	nft_rule(nft, "input");
	nft_l4proto(nft, IPPROTO_TCP);
	nft_dport(nft, p->port);
	nft_saddr(nft, NFT_NOT, (struct cidr){ p->other, family == 6 ? 128 : 32 });
	nft_verdict(nft, NFT_DROP);
}

int drbd_ports_guard(const char *instance, const struct drbd_peers *all, size_t n, struct err *e)
{
	auto_nft nft = NFT_INIT;
	char table[32];

	snprintf(table, sizeof table, "triton-drbd-%.19s", instance);
	if (nft_open(&nft, -1, e))
		return -1;
	for (uint8_t family = 4; family <= 6; family += 2) {
		enum nft_family f = family == 6 ? NFT_IPV6 : NFT_IPV4;
		bool begun = false;

		nft_table_delete(&nft, f, table);
		for (const struct drbd_peers *p = all; p < all + n; p++) {
			if (p->other.family != family)
				continue;
			if (!begun) {
				nft_table_replace(&nft, f, table);
				nft_chain(&nft, "input", NFT_FILTER, NFT_INPUT, 0, NFT_ACCEPT);
			}
			begun = true;
			guard_port(&nft, p, family);
		}
	}
	return nft_commit(&nft, e);
}
