/* The snapshot that starts a follower's sight (store/node/sight.h). It is made for that one node
 * from the present state, and lasts only until it is sent. */
#include "replica/parts.h"

#include "store/lmdb.h"

#include <stdio.h>
#include <stdlib.h>

#define STEP_BYTES (1u << 20) /* of the state that one step reads */

struct excerpt {
	struct sight sight;
	struct snap_writer w;
	struct buf next; /* the key at which the next step begins */
	size_t bytes;
	bool is_complete;
	struct err *e;
};

struct excerpt *excerpt_begin(struct replica *r, struct str node, size_t slot, struct err *e)
{
	struct excerpt *x = or_die(calloc(1, sizeof *x));
	struct snap_meta meta;
	char name[32];

	x->w.h = -1;
	x->next = BUF_INIT(TXN_KEY_MAX + 1);
	snprintf(name, sizeof name, "excerpt-%zu.tmp", slot);
	engine_snapshot_meta(r->engine, &meta);
	if (meta.index == r->db.applied && sight_open(&x->sight, &r->db, node, e) == 0 &&
	    snap_begin_as(&x->w, r->cfg.disk, &meta, name, e) == 0)
		return x;
	excerpt_end(x);
	return NULL;
}

static int record_add(void *excerpt, struct str key, struct str val)
{
	struct excerpt *x = excerpt;
	auto_arena a = ARENA_INIT;

	if (x->bytes >= STEP_BYTES) {
		x->next.n = 0;
		buf_str(&x->next, key);
		return 1;
	}
	x->bytes += key.n + val.n;
	val = lmdb_own_key(key) ? STR_NONE : sight_record(&x->sight, &a, key, val);
	return val.p ? snap_add(&x->w, key, val, x->e) : 0;
}

int excerpt_step(struct excerpt *x, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str from = x->next.n ? arena_str(&a, buf_as_str(&x->next)) : STR_NONE;
	int rc;

	x->bytes = 0;
	x->e = e;
	if ((rc = txn_scan(&x->sight.t, STR(""), from, record_add, x, e)))
		return rc < 0 ? -1 : 0;
	sight_close(&x->sight);
	x->is_complete = snap_end(&x->w, e) == 0;
	return x->is_complete ? 1 : -1;
}

int excerpt_file(const struct excerpt *x)
{
	return x->is_complete ? x->w.h : -1;
}

void excerpt_end(struct excerpt *x)
{
	sight_close(&x->sight);
	snap_abort(&x->w);
	buf_release(&x->next);
	free(x);
}
