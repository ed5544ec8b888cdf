/* What CloudAPI lets a volume ask for: a home by affinity, and users on certain networks. */
#include "store/cmd.h"

#include "sched/rules.h"
#include "store/record.h"

#include <errno.h>

int volume_terms_apply(struct command_env *c, struct volume *v, struct err *e)
{
	struct container like = { .account = v->account };

	if (!v->affinities.n || v->node.n)
		return 0;
	pairs_set(c->a, &like.config.labels, STR(LABEL_AFFINITIES), v->affinities);
	if (place_choose(c, &like, e) == 0) {
		v->node = like.node;
		return 0;
	}
	if (e->code != ENOSPC)
		return -1;
	return err_set(e, ENOSPC, "no node with room meets the affinities of volume %.*s: %.*s",
	               STR_ARG(v->name), STR_ARG(str_head(v->affinities, 200)));
}

/* With --network container:NAME, a container is where that one is. */
static int networks_holder(struct command_env *c, const struct container *ct, struct container *out,
                           struct err *e)
{
	struct str mode = ct->host.network_mode, prefix = STR("container:");

	if (str_starts(mode, prefix))
		return container_load(c, str_drop(mode, prefix.n), out, e);
	*out = *ct;
	return 0;
}

int volume_terms_admit(struct command_env *c, const struct volume *v, const struct container *ct,
                       struct err *e)
{
	struct container holder = { 0 };
	struct strs names = { 0 };

	if (!v->networks.n)
		return 0;
	if (networks_holder(c, ct, &holder, e))
		return -1;
	for (size_t i = 0; i < v->networks.n; i++) {
		struct str key = key_make(c->a, KEY_NETWORK, v->account, v->networks.v[i]);
		struct network n = { 0 };
		int found = txn_get(c->t, c->a, key, network_fields, &n, e);

		if (found < 0 || container_endpoint(&holder, v->networks.v[i]))
			return found < 0 ? -1 : 0;
		if (found)
			strs_add(c->a, &names, n.name);
	}
	if (!names.n)
		return 0;
	return err_set(e, EINVAL,
	               "volume %.*s is for network %.*s; create the container on that network",
	               STR_ARG(v->name), STR_ARG(strs_join(c->a, &names, ',')));
}
