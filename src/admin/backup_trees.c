/* Sends what has changed in a volume or an instance's disk to `triton backup --data`. */
#include "admin/backup_data.h"

#include "admin/admin.h"
#include "api/sizes.h"
#include "api/transfer/packing.h"
#include "base/rand.h"
#include "base/version.h"
#include "codec/tar.h"
#include "volume/copy/pack.h"

#include <errno.h>

struct sender {
	struct packing packing; /* first: the callbacks get only that */
	struct tar_writer tar;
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

int admin_backup_tree_read(struct req *r, struct err *e)
{
	struct sender s = { .packing = { .previous = backup_request_body(r), .store = send_pack } };

	s.packing.audits = true;
	s.packing.without_patches = !str_is(req_query(r, "patches"), "1");
	tar_writer_init(&s.tar, backup_reply_write, r);
	if (admin_choose_account(r, e) ||
	    records_need(r, RECORDS_BACKUP_TREES, "a backup of volumes and disks", e) ||
	    choose_tree(r, &s.packing.transfer, e) || available_read(r, &s.packing, e) ||
	    reply_begin(r, 200, "application/x-tar", e))
		return -1;
	if (packing_run(&s.packing, e) &&
	    (s.tar.left || tar_write_file(&s.tar, "error", 0, str_of(e->msg), &(struct err){ 0 })))
		return -1;
	return tar_write_end(&s.tar, e) ? -1 : reply_end(r, e);
}
