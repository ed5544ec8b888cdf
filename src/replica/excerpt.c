/* The snapshot that starts a follower's sight (store/node/sight.h). It is made for that one node
 * from the present state, and lasts only until it is sent. */
#include "replica/parts.h"

#include "store/scan.h"

#include <stdio.h>
#include <stdlib.h>

#define STEP_BYTES (1u << 20) /* of the state that one step reads */

struct excerpt {
	struct sight sight;
	struct snap_writer w;
	struct buf next; /* the key at which the next step begins */
	bool is_complete;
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

/* Adds the records of one step. Returns 1 if there are more, 0, or -1. */
static int records_add(struct excerpt *x, struct err *e)
{
	struct str from = x->next.n ? buf_as_str(&x->next) : STR_NONE;
	auto_scan s = scan_keys_from(&x->sight.t, STR(""), from, e);

	for (size_t bytes = 0; scan_keys_next(&s); bytes += s.key.n + s.val.n) {
		auto_arena a = ARENA_INIT;
		struct str seen;

		if (bytes >= STEP_BYTES) {
			x->next.n = 0;
			buf_str(&x->next, s.key);
			return 1;
		}
		seen = sight_record(&x->sight, &a, s.key, s.val);
		if (seen.p && snap_add(&x->w, s.key, seen, e))
			return -1;
	}
	return s.rc;
}

int excerpt_step(struct excerpt *x, struct err *e)
{
	int more = records_add(x, e);

	if (more)
		return more < 0 ? -1 : 0;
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
