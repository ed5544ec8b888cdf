/* See worker.h. A record that cannot be read allows nothing. */
#include "store/node/worker.h"

#include "base/find.h"
#include "codec/rec.h"
#include "model/container/vm.h"
#include "model/keys.h"
#include "model/node/node_kind.h"
#include "model/op.h"
#include "model/volume/binds.h"
#include "model/volume/migration.h"
#include "model/volume/share.h"
#include "sched/copies.h"
#include "store/view_records.h"

#include <errno.h>

struct check {
	struct view_txn *t;
	struct arena *a;
	struct str worker, asked;
};

static bool get(const struct check *k, const char *prefix, struct str account, struct str id,
                const struct field *f, void *out)
{
	return view_get(k->t, k->a, key_make(k->a, prefix, account, id), f, out, NULL) == 1;
}

static bool hosts(const struct check *k, struct str account, struct str id, struct container *c)
{
	return get(k, KEY_CONTAINER, account, id, container_brief_fields, c) &&
	       str_eq(c->node, k->worker);
}

/* --- images --- */

static bool uses_image(const struct container *c, struct str image)
{
	return FIND_BY(&c->mounts, image_id, image) || str_eq(c->image_id, image);
}

static bool runs_image(const struct check *k, struct str account, struct str image)
{
	auto_records all = view_records(k->t, key_prefix(k->a, KEY_CONTAINER, account),
	                                container_brief_fields, NULL);
	struct container c;

	while (RECORDS_NEXT(&all, &c))
		if (str_eq(c.node, k->worker) && uses_image(&c, image))
			return true;
	return false;
}

/* Does a container with this image move to `target`, from `source` if that is given? */
static bool moves_image(const struct check *k, struct str source, struct str target,
                        struct str account, struct str image)
{
	auto_records all = view_records(k->t, key_prefix(k->a, KEY_MIGRATION, account),
	                                migration_fields, NULL);
	struct migration m;

	while (RECORDS_NEXT(&all, &m)) {
		if (!migration_is_pending(&m) || !str_eq(m.target, target) ||
		    (source.n && !str_eq(m.source, source)))
			continue;
		for (size_t i = 0; i < m.containers.n; i++) {
			struct container c = { 0 };

			if (get(k, KEY_CONTAINER, account, m.containers.v[i].key,
			        container_brief_fields, &c) &&
			    str_eq(c.node, m.source) && uses_image(&c, image))
				return true;
		}
	}
	return false;
}

/* Whoever has the first copy, the second goes to one of the two nodes that rank first. */
static bool keeps_copy(const struct check *k, struct str account, struct str image)
{
	struct nodes all = { 0 };
	struct image found = { 0 };
	struct account owner = { 0 };

	return get(k, KEY_ACCOUNT, account, STR_NONE, account_fields, &owner) &&
	       get(k, KEY_IMAGE, account, image, image_size_fields, &found) &&
	       view_nodes(k->t, k->a, &all, NULL) == 0 &&
	       copies_keeps(all.v, all.n, &owner, image, STR_NONE, k->worker);
}

/* A build may ask for any image of its account. */
static bool builds_for(const struct check *k, struct str account)
{
	struct account owner = { 0 };
	struct node self = { 0 };

	return view_count(k->t, STR(KEY_GROUPS)) &&
	       get(k, KEY_ACCOUNT, account, STR_NONE, account_fields, &owner) &&
	       get(k, KEY_NODE, k->worker, STR_NONE, node_fields, &self) &&
	       group_takes(&self, &owner);
}

static bool is_vmm(const struct check *k, struct str account, struct str image)
{
	struct image_tag tag = { 0 };

	return str_is(account, OPERATOR_ACCOUNT) &&
	       get(k, KEY_IMAGE_TAG, account, STR(VMM_IMAGE), image_tag_fields, &tag) &&
	       str_eq(tag.image_id, image);
}

static bool needs_image(const struct check *k, const void *in)
{
	const struct save_call *q = in;
	struct str image = q->refs.n == 1 ? q->refs.v[0] : STR_NONE;

	return image.n && q->account.n &&
	       (keeps_copy(k, q->account, image) || runs_image(k, q->account, image) ||
	        is_vmm(k, q->account, image) || builds_for(k, q->account) ||
	        moves_image(k, STR_NONE, k->worker, q->account, image));
}

/* --- moves that leave the worker --- */

static bool sends_image(const struct check *k, const void *in)
{
	const struct image_call *q = in;

	return q->image.n && q->account.n &&
	       moves_image(k, k->worker, k->asked, q->account, q->image);
}

static bool own_move(const struct check *k, const struct transfer_call *q, struct migration *m)
{
	return q->kind == TRANSFER_MIGRATION &&
	       get(k, KEY_MIGRATION, q->account, q->id, migration_fields, m) &&
	       str_eq(m->source, k->worker);
}

static bool drives_move(const struct check *k, const void *in)
{
	return own_move(k, in, &(struct migration){ 0 });
}

static bool moves_here(const struct check *k, const void *in)
{
	struct migration m = { 0 };

	return own_move(k, in, &m) && str_eq(m.target, k->asked);
}

/* --- its containers --- */

/* The node role checks the mount. */
static bool hosts_user(const struct check *k, const void *in)
{
	const struct share_call *q = in;

	return hosts(k, q->account, q->container, &(struct container){ 0 });
}

/* The node role checks that the secret is that container's. */
static bool hosts_reader(const struct check *k, const void *in)
{
	const struct reseal_call *q = in;

	return hosts(k, q->account, q->container, &(struct container){ 0 });
}

static bool hosts_socket(const struct check *k, const void *in)
{
	const struct stream_call *q = in;
	struct container c = { 0 };

	if (!hosts(k, q->account, q->id, &c) || !str_eq(c.id, q->id))
		return false;
	for (size_t i = 0; i < c.mounts.n; i++)
		if (str_is(c.mounts.v[i].type, "socket"))
			return !mount_is_operator_socket(&c.mounts.v[i]);
	return false;
}

#define BODY(type) type##_fields, sizeof(struct type)

static const struct rule {
	int op;
	const struct field *fields;
	size_t size;
	bool (*allows)(const struct check *k, const void *in);
} rules[] = {
	{ OP_SAVE, BODY(save_call), needs_image },
	{ OP_IMAGE_HERE, BODY(image_call), sends_image },
	{ OP_TRANSFER_RECEIVE, BODY(transfer_call), moves_here },
	{ OP_TRANSFER_INSTALL, BODY(transfer_call), moves_here },
	{ OP_TRANSFER_STOPPED, BODY(transfer_call), drives_move },
	{ OP_SHARE, BODY(share_call), hosts_user },
	{ OP_RESEAL, BODY(reseal_call), hosts_reader },
	{ OP_GUEST_DOCKER, BODY(stream_call), hosts_socket },
};

int worker_request_check(struct view_txn *t, const struct worker_request *q, struct err *e)
{
	auto_arena a = ARENA_INIT;
	const struct check k = { t, &a, q->from, q->to };

	for (const struct rule *r = rules; r < rules + sizeof rules / sizeof *rules; r++) {
		void *in = r->op == q->op ? arena_alloc(&a, r->size) : NULL;

		if (in && rec_decode(&a, q->body, r->fields, in, NULL) == 0 && r->allows(&k, in))
			return 0;
	}
	return err_set(
		e, EPERM,
		"this node is a worker, and may not ask that of another node; ask a manager");
}
