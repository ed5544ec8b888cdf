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
#include "model/volume/write_tracking.h"
#include "volume/copy/pack.h"

#include <errno.h>
#include <sys/param.h>

#define LEND_FAILURES_MAX 8 /* in a row */

/* What the trees of a request share. */
struct exchange {
	struct source body;
	int64_t consumed; /* of its manifests */
	struct tar_writer tar;
	size_t current; /* the tree to which the answer's files belong */
	LIST_OF(struct sender) trees;
};

struct sender {
	struct packing packing; /* first: the callbacks get only that */
	struct exchange *x;
	int64_t start, end; /* of its manifest, among those of the body */
	struct snapshot_base base;
	struct object_reader *manifest; /* these two are of the base, and may be NULL */
	struct archive *archive;
	int lend_failures;
};

static int turn_take(struct sender *s, struct err *e)
{
	const size_t index = (size_t)(s - s->x->trees.v);
	auto_arena a = ARENA_INIT;

	if (s->x->current == index)
		return 0;
	s->x->current = index;
	return tar_write_file(&s->x->tar, arena_printf(&a, "tree/%zu", index).p, 0, STR(""), e);
}

/* The client reads no answer before it has sent all, so what is not needed is consumed too. */
static ssize_t previous_read(void *ctx, void *p, size_t n, struct err *e)
{
	struct sender *s = ctx;
	struct exchange *x = s->x;

	while (x->consumed < s->end) {
		const bool is_needed = x->consumed >= s->start;
		const int64_t left = (is_needed ? s->end : s->start) - x->consumed;
		ssize_t got = source_read(x->body, p, MIN(n, (size_t)left), e);

		if (got < 0)
			return -1;
		x->consumed = got ? x->consumed + got : INT64_MAX;
		if (got && is_needed)
			return got;
	}
	return s->manifest ? source_read(object_source(s->manifest), p, n, e) : 0;
}

/* Frozen containers must not wait for the client. */
static int keep_alive(struct transfer *t, struct err *e)
{
	struct sender *s = (struct sender *)t;

	return s->x->tar.left || s->packing.freezer.count
	               ? 0
	               : tar_write_file(&s->x->tar, "busy", 0, STR(""), e);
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

	if (turn_take(s, e) || tar_write_header(&s->x->tar, &entry, e))
		return -1;
	while ((n = source_read(bytes, chunk, COPY_BLOCK, e)) > 0)
		if (tar_write_data(&s->x->tar, chunk, (size_t)n, e))
			return -1;
	return (int)n;
}

static int choose_tree(struct req *r, struct str volume, struct transfer *t, struct err *e)
{
	struct transfer_call call = { .account = who(r)->login, .id = rand_hex(&r->arena, 32) };
	struct container c = { 0 };
	struct volume v = { 0 };
	struct str node;

	if (req_query(r, "instance").n ? named_container(r, req_query(r, "instance"), &c, e)
	                               : api_volume_find(r, volume, &v, e))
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

static int available_read(struct req *r, struct source body, struct packing *p, struct err *e)
{
	uint64_t count = UINT64_MAX;

	if (source_read_full(body, &count, sizeof count, e) < 0)
		return -1;
	if (count > PACKS_MAX)
		return err_set(e, EINVAL, "a manifest has at most %d packs", PACKS_MAX);
	p->available = (struct packs){ arena_new_n(&r->arena, struct pack, count), count };
	return source_read_full(body, p->available.v, count * sizeof(struct pack), e) < 0 ? -1 : 0;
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

static int base_choose(struct req *r, struct sender *s, struct str after, struct err *e)
{
	struct packing *p = &s->packing;
	struct volume_snapshots all, own = { 0 };
	int64_t after_ns;

	if (!after.n || p->transfer.call.kind != TRANSFER_PACK)
		return 0;
	if (!str_to_i64(after, &after_ns))
		return err_set(e, EINVAL, "snapshot_after takes a time in ns for each volume");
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
	s->start = s->end;
	s->manifest = object_open_part(OBJECTS_OF(r), STR_NONE, &s->base.manifest, e);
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
	return turn_take(s, e)
	               ?: tar_write_file(&s->x->tar, name.p, 0,
	                                 rec_encode_arena(&r->arena, blob_fields, &packs), e);
}

/* --- the request --- */

static void exchange_release(struct exchange *x)
{
	for (struct sender *s = x->trees.v; s < x->trees.v + x->trees.n; s++) {
		object_close(&s->manifest);
		archive_close(&s->archive);
	}
}

static int extent_read(struct sender *s, struct err *e)
{
	uint64_t size = UINT64_MAX;

	if (source_read_full(s->x->body, &size, sizeof size, e) < 0)
		return -1;
	if (size > OBJECT_SIZE_MAX)
		return err_set(e, EINVAL, "the size of a manifest is missing or too large");
	s->start = s == s->x->trees.v ? 0 : s[-1].end;
	s->end = s->start + (int64_t)size;
	return 0;
}

static int trees_read(struct req *r, struct exchange *x, struct err *e)
{
	const bool is_set = req_query(r, "volumes").n;
	struct str names = req_query(r, is_set ? "volumes" : "volume");
	struct str afters = req_query(r, "snapshot_after");

	x->trees.v = arena_new_n(&r->arena, struct sender, BACKUP_SET_MAX);
	do {
		struct sender *s = &x->trees.v[x->trees.n++];
		struct str name = STR_NONE, after = STR_NONE;

		str_next(&names, ',', &name);
		str_next(&afters, ',', &after);
		*s = (struct sender){ .packing = { .previous = { previous_read, s },
			                           .store = send_pack,
			                           .audits = true },
			              .x = x,
			              .end = OBJECT_SIZE_MAX };
		if (choose_tree(r, name, &s->packing.transfer, e) ||
		    available_read(r, x->body, &s->packing, e) || (is_set && extent_read(s, e)) ||
		    base_choose(r, s, after, e))
			return -1;
	} while (is_set && names.p && x->trees.n < BACKUP_SET_MAX);
	return names.p ? err_set(e, EINVAL, "too many volumes are to be read together") : 0;
}

int admin_backup_tree_read(struct req *r, struct err *e)
{
	__attribute__((
		cleanup(exchange_release))) struct exchange x = { .body = backup_request_body(r) };
	struct packing *packings[BACKUP_SET_MAX];
	int rc;

	if (!str_is(req_query(r, "patches"), "1"))
		return api_refuse_client(r, e);
	tar_writer_init(&x.tar, backup_reply_write, r);
	if (admin_choose_account(r, e) || trees_read(r, &x, e) ||
	    reply_begin(r, 200, "application/x-tar", e))
		return -1;
	for (size_t i = 0; i < x.trees.n; i++) {
		packings[i] = &x.trees.v[i].packing;
		if (base_announce(r, &x.trees.v[i], e))
			return -1;
	}
	rc = packings_run(packings, x.trees.n, e);
	for (size_t i = 0; i < x.trees.n; i++)
		if (packings[i]->tracking == TRACKING_DISTRUSTED)
			api_snapshots_distrust(r, packings[i]->transfer.source);
	if (rc &&
	    (x.tar.left || tar_write_file(&x.tar, "error", 0, str_of(e->msg), &(struct err){ 0 })))
		return -1;
	return tar_write_end(&x.tar, e) ? -1 : reply_end(r, e);
}
