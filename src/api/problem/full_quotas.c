/* Volumes and containers whose quotas are nearly used up (node/volume/full_quotas.h). */
#include "api/problem/list.h"

static const char *usage_text(struct arena *a, const struct full_quota *it)
{
	return arena_printf(a, "it has used %d %% or more of %s of %lld MiB, at which writes fail",
	                    QUOTA_FULL_PERCENT,
	                    it->of_files ? "the number of files that go with its quota"
	                                 : "its quota",
	                    (long long)(it->limit >> 20))
	        .p;
}

/* A node is believed only about what it has. */
static void volume_report(struct problem_search *s, const struct node *n,
                          const struct full_quota *it)
{
	struct volume v = { 0 };

	if (view_get(s->t, s->a, key_make(s->a, KEY_VOLUME, it->account, it->name), volume_fields,
	             &v, NULL) == 1 &&
	    str_eq(v.node, n->id))
		problem_reportf(s, (struct problem){ v.account, STR("volume"), .name = v.name },
		                "%s; delete files in it, or %s", usage_text(s->a, it),
		                v.size ? "restore a snapshot of it as a larger volume"
		                       : "give a container that mounts it a larger package");
}

static void container_report(struct problem_search *s, const struct node *n,
                             const struct full_quota *it)
{
	struct container c = { 0 };

	if (view_get(s->t, s->a, key_make(s->a, KEY_CONTAINER, it->account, it->name),
	             container_fields, &c, NULL) == 1 &&
	    str_eq(c.node, n->id))
		problem_reportf(s, (struct problem){ c.account, STR("container"), .name = c.name },
		                "%s; delete files in it, or give it a larger package",
		                usage_text(s->a, it));
}

int find_full_quotas(struct problem_search *s, struct err *e)
{
	struct nodes all = { 0 };

	if (view_nodes(s->t, s->a, &all, e))
		return -1;
	for (const struct node *n = all.v; n < all.v + all.n; n++)
		for (size_t i = 0; i < n->full_quotas.n && !node_is_lost(n); i++) {
			const struct full_quota *it = &n->full_quotas.v[i];

			if (!s->account.n || str_eq(it->account, s->account))
				(it->is_volume ? volume_report : container_report)(s, n, it);
		}
	return 0;
}
