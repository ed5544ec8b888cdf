/* Rolling upgrades: what may be written is what the oldest build among the nodes knows (base/version.h). */
#include "store/cmd.h"

#include "base/version.h"
#include "codec/rec.h"
#include "model/messages.h"
#include "store/upgrade.h"

#include <errno.h>

/* Lowers `least` to the oldest format among the nodes with the prefix. */
static int least_of(struct command_env *c, struct str prefix, int64_t *least, struct err *e)
{
	auto_scan s = scan_keys(c->t, prefix, e);

	while (scan_keys_next(&s)) {
		struct node n = { 0 };

		if (rec_decode(c->a, arena_str(c->a, s.val), node_fields, &n, NULL) || n.records < RECORDS_0_8)
			n.records = RECORDS_0_8;      /* an older one gets no link until it is upgraded */
		if (!str_is(n.state, "lost") || n.server) /* of a backup: it can never come back as what it was */
			*least = n.records < *least ? n.records : *least;
	}
	return s.rc;
}

int records_raise(struct command_env *c, struct err *e)
{
	int64_t least = INT64_MAX;
	struct cluster all = { 0 };
	int64_t from;

	if (cluster_load(c, &all, e) || least_of(c, STR("d/"), &least, e) || least_of(c, STR("D/"), &least, e))
		return -1;
	if (least == INT64_MAX || least <= all.records)
		return 0;
	from = all.records;
	all.records = least;
	return cluster_save(c, &all, e) || records_upgrade(c, from, all.records, e) ? -1 : 0;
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
	if (records < RECORDS_0_8)
		return err_set(e, EPERM, "that node " MSG_NODE_TOO_OLD);
	if (records >= all.records)
		return 0;
	return err_set(e, EPERM, "that build of triton knows records up to version %lld, but this data center uses version %lld; use a newer one",
	               (long long)records, (long long)all.records);
}
