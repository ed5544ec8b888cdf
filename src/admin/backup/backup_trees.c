/* Sends what has changed in a volume or an instance's disk to `triton backup --data`. */
#include "admin/backup/backup_data.h"

#include "admin/admin.h"
#include "api/client_release.h"
#include "api/container/sizes.h"
#include "api/object/archive.h"
#include "api/volume/packing.h"
#include "api/volume/snapshot_base.h"
#include "api/volume/volume_snapshots.h"
#include "base/rand.h"
#include "codec/rec.h"
#include "codec/tar.h"
#include "volume/copy/pack.h"

#include <errno.h>

#define LEND_FAILURES_MAX 8 /* in a row */

struct sender {
	struct packing packing; /* first: the callbacks get only that */
	struct tar_writer tar;
	struct snapshot_base base;
	struct object_reader *manifest; /* these two are of the base, and may be NULL */
	struct archive *archive;
	int lend_failures;
};

/* Frozen containers must not wait for the client. */
static int keep_alive(struct transfer *t, struct err *e)
{
	struct sender *s = (struct sender *)t;

	return s->tar.left || s->packing.freezer.count
	               ? 0
	               : tar_write_file(&s->tar, "busy", 0, STR(""), e);
}

static int send_pack(struct packing *p, struct pack pack, struct source bytes, struct err *e)
{
	struct sender *s = (struct sender *)p;
	auto_arena a = ARENA_INIT;
	const struct tar_entry entry = {
		.name = pack.id ? arena_printf(&a, "%llu", (unsigned long long)pack.id)
		                : STR("manifest"),
		.size = pack.size,
	};
	char *chunk = arena_alloc(&a, COPY_BLOCK);
	ssize_t n;

	if (tar_write_header(&s->tar, &entry, e))
		return -1;
	while ((n = source_read(bytes, chunk, COPY_BLOCK, e)) > 0)
		if (tar_write_data(&s->tar, chunk, (size_t)n, e))
			return -1;
	return (int)n;
}

static int choose_tree(struct req *r, struct transfer *t, struct err *e)
{
	struct transfer_call call = { .account = who(r)->login, .id = rand_hex(&r->arena, 32) };
	struct container c = { 0 };
	struct volume v = { 0 };
	struct str node;

	if (req_query(r, "instance").n ? named_container(r, req_query(r, "instance"), &c, e)
	                               : api_volume_find(r, req_query(r, "volume"), &v, e))
		return -1;
	node = c.id.n ? c.node : v.node;
	if (!node.n || v.hold.n || c.held)
		return err_set(e, EAGAIN, "it is being moved or restored");
	if (api_node_is_lost(r, node))
		return err_set(e, EAGAIN, "its node is lost");
	call.kind = c.id.n ? TRANSFER_PACK_CONTAINER : TRANSFER_PACK;
	call.volume = c.id.n ? c.id : v.name;
	call.version = v.created.ns;
	*t = transfer_of(r, call);
	t->source = node;
	t->tick = keep_alive;
	return 0;
}

static int available_read(struct req *r, struct packing *p, struct err *e)
{
	uint64_t count = UINT64_MAX;

	if (source_read_full(p->previous, &count, sizeof count, e) < 0)
		return -1;
	if (count > PACKS_MAX)
		return err_set(e, EINVAL, "a manifest has at most %d packs", PACKS_MAX);
	p->available = (struct packs){ arena_new_n(&r->arena, struct pack, count), count };
	return source_read_full(p->previous, p->available.v, count * sizeof(struct pack), e) < 0
	               ? -1
	               : 0;
}

/* --- the volume's snapshots, which the backup stores anyway --- */

static bool lend(struct packing *p, uint64_t pack, int64_t at, void *to, size_t n)
{
	struct sender *s = (struct sender *)p;
	const struct object snapshot = { .blob = s->base.snapshot.blob };
	struct err ignored;

	if (s->lend_failures == LEND_FAILURES_MAX)
		return false;
	if (!s->archive)
		s->archive = archive_open(OBJECTS_OF(p->transfer.r), STR_NONE, &snapshot, STR_NONE,
		                          &ignored);
	if (s->archive && archive_read_pack(s->archive, pack, at, to, n, &ignored) == 0) {
		s->lend_failures = 0;
		return true;
	}
	archive_close(&s->archive);
	s->lend_failures++;
	return false;
}

static int base_choose(struct req *r, struct sender *s, struct err *e)
{
	struct packing *p = &s->packing;
	struct volume_snapshots all, own = { 0 };
	int64_t after_ns;

	if (!req_query(r, "snapshot_after").n || p->transfer.call.kind != TRANSFER_PACK)
		return 0;
	if (req_query_i64(r, "snapshot_after", 0, &after_ns, e))
		return -1;
	if (api_volume_snapshots(r, p->transfer.call.volume, &all, &(struct err){ 0 }))
		return 0;
	for (size_t i = 0; i < all.n; i++)
		if (!all.v[i].by_default)
			ARENA_APPEND(&r->arena, &own, all.v[i]);
	s->base = snapshot_base_choose(OBJECTS_OF(r), &own, STR(""));
	p->lent = snapshot_base_packs(&r->arena, &s->base);
	p->lend = lend;
	if (!p->lent.n || s->base.snapshot.order <= after_ns)
		return 0;
	if (source_drain(p->previous, OBJECT_SIZE_MAX, e) < 0)
		return -1;
	s->manifest = object_open_part(OBJECTS_OF(r), STR_NONE, &s->base.manifest, e);
	p->previous = s->manifest ? object_source(s->manifest) : (struct source){ 0 };
	p->available.n = 0;
	p->branches = true;
	return 0;
}

static int base_announce(struct req *r, struct sender *s, struct err *e)
{
	const struct blob packs = { .parts = s->base.packs };
	struct str name =
		arena_printf(&r->arena, "snapshot/%lld", (long long)s->base.snapshot.order);

	if (!packs.parts.n)
		return 0;
	return tar_write_file(&s->tar, name.p, 0, rec_encode_arena(&r->arena, blob_fields, &packs),
	                      e);
}

static void sender_release(struct sender *s)
{
	object_close(&s->manifest);
	archive_close(&s->archive);
}

int admin_backup_tree_read(struct req *r, struct err *e)
{
	__attribute__((cleanup(sender_release))) struct sender s = {
		.packing = { .previous = backup_request_body(r), .store = send_pack }
	};

	s.packing.audits = true;
	if (!str_is(req_query(r, "patches"), "1"))
		return api_refuse_client(r, e);
	tar_writer_init(&s.tar, backup_reply_write, r);
	if (admin_choose_account(r, e) || choose_tree(r, &s.packing.transfer, e) ||
	    available_read(r, &s.packing, e) || base_choose(r, &s, e) ||
	    reply_begin(r, 200, "application/x-tar", e) || base_announce(r, &s, e))
		return -1;
	if (packing_run(&s.packing, e) &&
	    (s.tar.left || tar_write_file(&s.tar, "error", 0, str_of(e->msg), &(struct err){ 0 })))
		return -1;
	return tar_write_end(&s.tar, e) ? -1 : reply_end(r, e);
}
