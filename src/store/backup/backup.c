#include "store/backup/backup.h"

#include "codec/rec.h"
#include "codec/crypto/sshwire.h"
#include "codec/crypto/x509.h"
#include "model/image/image.h"
#include "model/keys.h"
#include "model/account/loss.h"
#include "model/node/room.h"
#include "cluster/engine.h"
#include "portable/client.h"
#include "store/backup/restored.h"
#include "store/sealed.h"
#include "store/view_records.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define KEY_HEAD "!backup"

const struct field backup_head_fields[] = {
	FIELD(1, backup_head, format,     "format",     FIELD_REQUIRED),
	FIELD(2, backup_head, made,       "made",       0),
	FIELD(3, backup_head, version,    "version",    0),
	FIELD(4, backup_head, node,       "node",       0),
	FIELD(5, backup_head, datacenter, "datacenter", FIELD_REQUIRED),
	FIELD(6, backup_head, suffix,     "suffix",     0),
	FIELD(7, backup_head, ca_cert,    "ca_cert",    FIELD_REQUIRED),
	FIELD(8, backup_head, ca_key,     "ca_key",     FIELD_REQUIRED),
	FIELD_KEEP_UNKNOWN(backup_head, unknown),
	FIELD_END
};

/* The directory that `path` is in, and its last part. */
static int split(struct arena *a, const char *path, struct disk_dir *d, const char **name, struct err *e)
{
	const char *slash = strrchr(path, '/');
	const char *dir = slash == path ? "/" : slash ? arena_cstr(a, str_make(path, (size_t)(slash - path))) : ".";

	*name = slash ? slash + 1 : path;
	return disk_dir_open(d, dir, e);
}

/* --- writing --- */

static int write_state(struct view_txn *t, struct snap_writer *w, struct err *e)
{
	auto_records s = view_keys(t, STR(""), e);
	int rc = s.failed ? -1 : 0;

	while (rc == 0 && view_keys_next(&s))
		rc = snap_add(w, s.key, s.val, e);
	return rc;
}

static int write_exported(struct str records, struct snap_writer *w, struct err *e)
{
	struct sshwire in = sshwire_of(records);
	struct str key, val;

	while (sshwire_str(&in, &key) && key.n && sshwire_str(&in, &val))
		if (snap_add(w, key, val, e))
			return -1;
	return 0;
}

/* The records come from `t`, or from `x` when that is NULL. */
static int write_to(struct disk *d, struct view_txn *t, const struct backup_export *x, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct snap_meta meta = { .index = (uint64_t)x->revision, .term = 1 };
	struct snap_writer w;
	int rc;

	if (snap_begin(&w, d, &meta, e))
		return -1;
	rc = snap_add(&w, STR(KEY_HEAD), rec_encode_arena(&a, backup_head_fields, &x->head), e) ||
	     (!CLIENT_BUILD && t ? write_state(t, &w, e) : write_exported(x->records, &w, e)) || snap_finish(&w, e) ? -1 : 0;
	snap_abort(&w);
	return rc;
}

static int name_it(int from, const char *made, int to, const char *name, struct err *e)
{
	if (linkat(from, made, to, name, 0))
		return err_sys(e, "%s", name);
	return fsync(to) ? err_sys(e, "sync the directory of %s", name) : 0;
}

static int save(struct view_txn *t, const struct backup_export *x, const char *path, struct arena *a, struct err *e)
{
	char *beside = arena_cstr(a, arena_printf(a, "%s.XXXXXX", path)), made[64];
	struct disk_dir in = { .dir = -1 }, temporary = { .dir = -1 };
	const char *name;
	int rc;

	if (access(path, F_OK) == 0)
		return err_set(e, EEXIST, "%s is there already", path);
	if (!mkdtemp(beside))
		return err_sys(e, "create %s", path);
	rc = split(a, path, &in, &name, e) || disk_dir_open(&temporary, beside, e) ? -1 : 0;
	if (rc == 0)
		rc = write_to(&temporary.disk, t, x, e);
	snprintf(made, sizeof made, "snap-%016llx", (unsigned long long)x->revision);
	if (rc == 0)
		rc = name_it(temporary.dir, made, in.dir, name, e);
	if (temporary.dir >= 0) {
		unlinkat(temporary.dir, made, 0);
		unlinkat(temporary.dir, "snap.tmp", 0);
	}
	rmdir(beside);
	disk_dir_close(&temporary);
	disk_dir_close(&in);
	return rc;
}

/* The keys were read before the state, and must open it. */
static int keys_check(struct view_txn *t, struct arena *a, const struct backup_head *h, struct err *e)
{
	struct authority now;
	struct str der;

	if (authority_read(t, a, &now, e))
		return -1;
	if (now.fingerprint.n && (x509_from_pem(a, h->ca_cert, &der, e) || !str_eq(x509_fingerprint(a, der), now.fingerprint)))
		return err_set(e, EAGAIN, "the CA has been rotated, and this node has not got the new keys yet; try again");
	return 0;
}

static int head_fill(struct view_txn *t, struct arena *a, struct backup_head *h, struct err *e)
{
	struct cluster c = { 0 };
	int rc;

	rc = view_get(t, a, STR("m/cluster"), cluster_fields, &c, e);
	if (rc <= 0)
		return rc ? -1 : err_set(e, EAGAIN, "this node has no state yet");
	h->format = BACKUP_FORMAT;
	h->datacenter = c.name;
	h->suffix = c.suffix;
	return keys_check(t, a, h, e);
}

int backup_write(struct view_txn *t, const char *path, struct arena *a, struct backup_head *h, int64_t *revision, struct err *e)
{
	*revision = view_revision(t);
	return head_fill(t, a, h, e) ? -1 : save(t, &(struct backup_export){ .head = *h, .revision = *revision }, path, a, e);
}

/* --- exporting: length-prefixed strings: head, revision in decimal, keys and values, an empty key --- */

int backup_export(struct view_txn *t, struct arena *a, struct backup_head *h, struct buf *out, struct err *e)
{
	if (head_fill(t, a, h, e))
		return -1;
	auto_records s = view_keys(t, STR(""), e);

	if (s.failed)
		return -1;
	sshwire_put_str(out, rec_encode_arena(a, backup_head_fields, h));
	sshwire_put_str(out, arena_printf(a, "%lld", (long long)view_revision(t)));
	while (view_keys_next(&s)) {
		sshwire_put_str(out, s.key);
		sshwire_put_str(out, s.val);
	}
	sshwire_put_str(out, STR(""));
	return buf_ok(out) ? 0 : err_set(e, E2BIG, "the state is larger than %zu MiB; run `triton backup` on a node", out->max >> 20);
}

int backup_export_parse(struct arena *a, struct str bytes, struct backup_export *out, struct err *e)
{
	struct sshwire in = sshwire_of(bytes);
	struct str head, revision, key, val;
	bool ok;

	*out = (struct backup_export){ 0 };
	ok = sshwire_str(&in, &head) && sshwire_str(&in, &revision) && str_to_i64(revision, &out->revision) && out->revision > 0;
	out->records = in.rest;
	while (sshwire_str(&in, &key) && key.n)
		sshwire_str(&in, &val);
	if (!ok || !sshwire_done(&in))
		return err_set(e, EBADMSG, "the node sent an incomplete backup");
	return rec_decode(a, head, backup_head_fields, &out->head, e);
}

int backup_export_save(const struct backup_export *x, const char *path, struct arena *a, struct err *e)
{
	return save(NULL, x, path, a, e);
}

/* --- reading --- */

struct check {
	struct arena       *a;
	struct backup_head *head;
	bool                found;
};

static int check_one(void *ctx, struct str key, struct str val, struct err *e)
{
	struct check *c = ctx;

	if (c->found || !str_is(key, KEY_HEAD))
		return c->found ? 0 : err_set(e, EUCLEAN, "it is a snapshot of a log, not a backup");
	c->found = true;
	if (rec_decode(c->a, arena_str(c->a, val), backup_head_fields, c->head, e))
		return err_set(e, EUCLEAN, "its first record is malformed");
	if (c->head->format > BACKUP_FORMAT)
		return err_set(e, EUCLEAN, "it was made by a later build (%.*s); restore it with that one", STR_ARG(c->head->version));
	return 0;
}

int backup_check(const char *path, struct arena *a, struct backup_head *h, int64_t *revision, struct err *e)
{
	struct check c = { a, h, false };
	struct disk_dir d = { .dir = -1 };
	struct snap_meta meta;
	const char *name;
	int rc;

	*h = (struct backup_head){ 0 };
	if (split(a, path, &d, &name, e))
		return -1;
	d.read_only = true;
	rc = snap_read_file(&d.disk, name, a, &meta, check_one, &c, e);
	if (rc == 0 && (!c.found || meta.index == 0))
		rc = err_set(e, EUCLEAN, "it is empty");
	if (rc && e->code == EUCLEAN)
		err_wrap(e, "%s is no whole backup of triton", path);
	*revision = (int64_t)meta.index;
	disk_dir_close(&d);
	return rc;
}

int backup_scan(const char *path, snap_fn fn, void *ctx, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct disk_dir d = { .dir = -1 };
	struct snap_meta meta;
	const char *name;
	int rc;

	if (split(&a, path, &d, &name, e))
		return -1;
	d.read_only = true;
	rc = snap_read_file(&d.disk, name, &a, &meta, fn, ctx, e);
	disk_dir_close(&d);
	return rc;
}

/* --- restoring --- */

struct restore {
	struct snap_writer w;
	struct arena       a;                         /* of one record */
	struct str         node, data;
	int64_t            made_ns;
	struct pair        loss;                      /* the record of this restore, until its key's turn has come */
};

static void loss_prepare(struct restore *r, struct arena *a, int64_t revision)
{
	struct loss l = loss_of_restore(a, r->made_ns, r->data.n > 0);

	l.revision = revision + 1;
	l.id = loss_id(a, l.revision, 0);
	l.time.ns = clock_wall_ns();
	r->loss = (struct pair){ loss_key(a, &l), rec_encode_arena(a, loss_fields, &l) };
}

static int lost_node(struct restore *r, struct str key, struct str val, struct err *e)
{
	struct node n = { 0 };

	if (rec_decode(&r->a, arena_str(&r->a, val), node_fields, &n, e))
		return err_wrap(e, "%.*s", STR_ARG(key));
	n.state = STR("lost");
	n.key = STR_NONE;
	n.server = 0;
	n.shutdown = false;
	return snap_add(&r->w, key, rec_encode_arena(&r->a, node_fields, &n), e);
}

static int lost_room(struct restore *r, struct str key, struct str val, struct err *e)
{
	struct node_room n = { 0 };

	if (rec_decode(&r->a, arena_str(&r->a, val), node_room_fields, &n, e))
		return err_wrap(e, "%.*s", STR_ARG(key));
	if (!n.lost)
		n.lost_since.ns = r->made_ns;
	n.lost = true;
	return snap_add(&r->w, key, rec_encode_arena(&r->a, node_room_fields, &n), e);
}

/* What is of nodes and of joining does not come back: whoever was there has to join again. */
static int restore_one(void *ctx, struct str key, struct str val, struct err *e)
{
	struct restore *r = ctx;
	const struct key_kind *kind = key_kind_of(key);
	int rc;

	if (r->loss.key.n && str_cmp(key, r->loss.key) >= 0) {
		if (!str_eq(key, r->loss.key) && snap_add(&r->w, r->loss.key, r->loss.val, e))
			return -1;
		r->loss.key = STR_NONE;
	}
	if (key.p[0] == '!' || (kind && (kind->flags & KIND_NOT_RESTORED)))
		return 0;
	rc = str_starts(key, STR("d/")) ? lost_node(r, key, val, e) : str_starts(key, STR("R/")) ? lost_room(r, key, val, e)
	     : restored_mark(&r->a, key, &val, r->node, r->made_ns, r->data, e) ? -1 : snap_add(&r->w, key, val, e);
	arena_release(&r->a);
	return rc;
}

int backup_restore(const char *path, const char *log_dir, uint64_t server, struct str node, struct str data, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct engine_server me = { server, node, true };
	struct disk_dir from = { .dir = -1 }, to = { .dir = -1 };
	struct backup_head h;
	struct restore r = { 0 };
	struct snap_meta meta = { .term = 1 }, ignored;
	int64_t revision;
	const char *name;
	int rc = -1;

	if (backup_check(path, &a, &h, &revision, e) || split(&a, path, &from, &name, e))
		return -1;
	from.read_only = true;
	r.node = node;
	r.data = data;
	r.made_ns = h.made.ns;
	meta.index = meta.conf_index = (uint64_t)revision;
	loss_prepare(&r, &a, revision);
	if (disk_dir_open(&to, log_dir, e) == 0 && engine_conf_encode(&me, 1, &a, &meta.conf, e) == 0 &&
	    snap_begin(&r.w, &to.disk, &meta, e) == 0) {
		rc = snap_read_file(&from.disk, name, &a, &ignored, restore_one, &r, e) || snap_finish(&r.w, e) ||
		     logfile_create(&to.disk, server, meta.index, meta.term, e) ? -1 : 0;
		snap_abort(&r.w);
	}
	arena_release(&r.a);
	disk_dir_close(&from);
	disk_dir_close(&to);
	return rc;
}
