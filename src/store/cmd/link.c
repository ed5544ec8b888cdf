/* Legacy links in the state (model/container/link.h). */
#include "store/cmd.h"

#include "model/container/instance.h"
#include "model/container/link.h"

#include <errno.h>

/* The container that the link is bound to or, when that is gone, the one that has its name now. */
static int target_find(struct command_env *c, struct arena *a, const struct container *ct,
                       struct str link, struct container *out, struct err *e)
{
	struct str name, alias, id;
	const struct str *bound;
	int found;

	link_cut(link, &name, &alias);
	bound = pairs_get(&ct->link_ids, alias);
	if (bound && txn_has(c->t, key_make(a, KEY_CONTAINER, ct->account, *bound))) {
		id = *bound;
	} else {
		found = txn_get_raw(c->t, key_make(a, KEY_CONTAINER_NAME, ct->account, name), &id,
		                    e);
		if (found <= 0)
			return found;
	}
	return txn_get(c->t, a, key_make(a, KEY_CONTAINER, ct->account, id), container_fields, out,
	               e);
}

static int link_ready(struct command_env *c, struct container *ct, struct str link, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct container target = { 0 };
	struct str name, alias;
	int found = target_find(c, &a, ct, link, &target, e);

	if (found <= 0) /* as in Docker, a removed target does not prevent the start */
		return found;
	link_cut(link, &name, &alias);
	if (!container_is_running(&target) && target.want != WANT_RUNNING)
		return err_set(e, EINVAL,
		               "Cannot link to a non running container: /%.*s AS /%.*s/%.*s",
		               STR_ARG(target.name), STR_ARG(ct->name), STR_ARG(alias));
	if (!container_bridge(&target))
		return err_set(e, EINVAL,
		               "Cannot link to /%.*s, as it does not belong to the default network",
		               STR_ARG(target.name));
	pairs_set(c->a, &ct->link_ids, alias, arena_str(c->a, target.id));
	return link_describe(c->a, ct, alias, &target, e);
}

int links_ready(struct command_env *c, struct container *ct, struct err *e)
{
	ct->link_env = ct->link_hosts = (struct pairs){ 0 };
	for (size_t i = 0; i < ct->host.links.n && links_are_legacy(ct); i++)
		if (link_ready(c, ct, ct->host.links.v[i], e))
			return -1;
	return 0;
}

static bool drop_alias(struct strs *links, struct str unwanted)
{
	size_t before = links->n;

	links->n = 0;
	for (size_t i = 0; i < before; i++) {
		struct str name, alias;

		link_cut(links->v[i], &name, &alias);
		if (!str_eq(alias, unwanted))
			links->v[links->n++] = links->v[i];
	}
	return links->n < before;
}

/* link_hosts keeps its line until the node has reported that it rewrote the file. */
COMMAND(cmd_link_remove)
{
	const struct link_remove *q = in;
	struct container ct = { 0 };
	struct pair removed = { .key = q->alias };

	if (container_load(c, q->id, &ct, e))
		return -1;
	if (!drop_alias(&ct.host.links, q->alias))
		return err_set(e, ENOENT, "No such container: %.*s/%.*s", STR_ARG(ct.name),
		               STR_ARG(q->alias));
	for (size_t i = 0; i < ct.endpoints.n; i++)
		if (str_eq(ct.endpoints.v[i].network, ct.host.network_mode))
			drop_alias(&ct.endpoints.v[i].links, q->alias);
	ct.link_ids = pairs_except(c->a, &ct.link_ids, &(struct pairs){ &removed, 1 });
	ct.link_env = links_remaining(c->a, &ct, ct.link_env);
	ct.net_error = STR_NONE;
	if (container_is_running(&ct) || ct.want == WANT_RUNNING)
		ct.net_gen++;
	return container_save(c, &ct, e);
}
