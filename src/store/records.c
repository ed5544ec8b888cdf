/* Rolling upgrades: what may be written is what the oldest build among the nodes knows (base/version.h). */
#include "store/cmd.h"

#include "codec/rec.h"
#include "store/tenancy.h"

#include <errno.h>

struct least { struct command_env *c; int64_t records; };

static int least_one(void *ctx, struct str key, struct str val)
{
	struct least *l = ctx;
	struct node n = { 0 };
	struct err ignored;

	(void)key;
	if (rec_decode(l->c->a, arena_str(l->c->a, val), node_fields, &n, &ignored) || n.records < RECORDS_FIRST)
		n.records = RECORDS_FIRST;
	if (!str_is(n.state, "lost") || n.server)     /* of a backup: it can never come back as what it was */
		l->records = n.records < l->records ? n.records : l->records;
	return 0;
}

struct known_nodes { struct command_env *c; struct strs records; };

static int collect(void *ctx, struct str key, struct str val)
{
	struct known_nodes *k = ctx;

	(void)key;
	strs_add(k->c->a, &k->records, arena_str(k->c->a, val));
	return 0;
}

/* The nodes that were upgraded first have registered their reserves already. */
static int reserves_apply(struct command_env *c, struct err *e)
{
	struct known_nodes k = { .c = c };

	if (txn_scan(c->t, STR("d/"), STR_NONE, collect, &k, e) < 0)
		return -1;
	for (size_t i = 0; i < k.records.n; i++) {
		struct node n = { 0 };

		if (rec_decode(c->a, k.records.v[i], node_fields, &n, e) || (n.memory_reserve && place_node_changed(c, &n, e)))
			return -1;
	}
	return 0;
}

int records_raise(struct command_env *c, struct err *e)
{
	struct least l = { c, INT64_MAX };
	struct cluster all = { 0 };

	if (cluster_load(c, &all, e) || txn_scan(c->t, STR("d/"), STR_NONE, least_one, &l, e) < 0 ||
	    txn_scan(c->t, STR("D/"), STR_NONE, least_one, &l, e) < 0)
		return -1;
	if (l.records == INT64_MAX || l.records <= all.records)
		return 0;
	if (all.records < RECORDS_0_9 && l.records >= RECORDS_0_9 && tenancy_close_private(c, e))
		return -1;
	all.records = l.records;
	return cluster_save(c, &all, e) || reserves_apply(c, e) ? -1 : 0;
}

bool records_known(struct command_env *c, int64_t records)
{
	struct cluster all = { 0 };
	struct err ignored;

	return cluster_load(c, &all, &ignored) == 0 && all.records >= records;
}

int records_check(struct command_env *c, int64_t records, struct err *e)
{
	struct cluster all = { 0 };

	if (cluster_load(c, &all, e))
		return -1;
	if ((records ? records : RECORDS_FIRST) >= all.records)
		return 0;
	return err_set(e, EPERM, "that build of triton knows records up to version %lld, but this data center uses version %lld; use a newer one",
	               (long long)(records ? records : RECORDS_FIRST), (long long)all.records);
}
