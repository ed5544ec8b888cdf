/* See cmd_instance.h. */
#include "store/cmd_instance.h"

#include "codec/rec.h"

#include <errno.h>

#define TOMBSTONES_MAX 1000 /* of one account */

static struct str record_key(struct command_env *c, const struct container *ct)
{
	return key_make(c->a, "l", ct->account, ct->id, STR_NONE);
}

static int load(struct command_env *c, struct str id, struct container *ct, struct instance *i,
                struct err *e)
{
	if (container_load(c, id, ct, e))
		return -1;
	return txn_get(c->t, c->a, record_key(c, ct), instance_fields, i, e) < 0 ? -1 : 0;
}

static int save(struct command_env *c, const struct container *ct, struct instance *i,
                const struct audit_entry *entry, struct err *e)
{
	struct audit_trail *trail = &i->audit;

	if (entry->action.n) {
		trail->v = arena_more(c->a, trail->v, trail->n, sizeof *trail->v);
		trail->v[trail->n++] = *entry;
		if (trail->n > INSTANCE_AUDIT_MAX) {
			trail->v++;
			trail->n--;
		}
		if (!entry->failed)
			i->changed.ns = c->now_ns;
	}
	return txn_put(c->t, record_key(c, ct), instance_fields, i, e);
}

COMMAND(cmd_instance_create)
{
	const struct str mark = STR("{{shortId}}");
	struct instance_create *q = in;
	struct container *ct = &q->container.c;
	struct instance i = { .provisioned = true, .protected = q->change.protected };
	ptrdiff_t at = str_find_str(q->name, mark);
	struct str unused;

	q->container.name = at < 0 ? q->name : STR_NONE;
	if (instance_edit(c->a, &i, &ct->config.labels, &q->change, e) ||
	    cmd_container_create(c, &q->container, result, e) ||
	    save(c, ct, &i, &q->change.audit, e))
		return -1;
	if (at >= 0) {
		struct str before = str_head(q->name, (size_t)at);
		struct str after = str_drop(q->name, before.n + mark.n);
		struct container_rename to = { .id = ct->id };

		to.name = arena_printf(c->a, "%.*s%.8s%.*s", STR_ARG(before), ct->id.p,
		                       STR_ARG(after));
		if (cmd_container_rename(c, &to, &unused, e))
			return -1;
	}
	return cmd_container_start(c, &(struct by_id){ ct->id }, &unused, e);
}

COMMAND(cmd_instance_edit)
{
	const struct instance_change *q = in;
	bool tags = q->tags.clear || q->tags.remove.n || q->tags.set.n;
	struct pair edited = { STR(INSTANCE_EDITED), str_of(tags ? "tags" : "customer_metadata") };
	struct container ct = { 0 };
	struct instance i = { 0 };

	(void)result;
	if (load(c, q->id, &ct, &i, e) || instance_edit(c->a, &i, &ct.config.labels, q, e) ||
	    container_save(c, &ct, e) ||
	    event_container(c, &ct, "update", &(struct pairs){ &edited, 1 }, e))
		return -1;
	return save(c, &ct, &i, &q->audit, e);
}

COMMAND(cmd_instance_protect)
{
	const struct instance_change *q = in;
	struct container ct = { 0 };
	struct instance i = { 0 };

	(void)result;
	if (load(c, q->id, &ct, &i, e))
		return -1;
	/* In both cases its node removes the files without asking again. */
	if (q->protected && (ct.host.auto_remove || ct.want == WANT_REMOVED))
		return err_set(e, EINVAL, "instance %.*s cannot be protected: it %s",
		               STR_ARG(ct.name),
		               ct.host.auto_remove ? "was created with --rm" : "is being removed");
	i.protected = q->protected;
	return save(c, &ct, &i, &q->audit, e);
}

COMMAND(cmd_instance_audit)
{
	const struct instance_change *q = in;
	struct container ct = { 0 };
	struct instance i = { 0 };

	(void)result;
	return load(c, q->id, &ct, &i, e) ? -1 : save(c, &ct, &i, &q->audit, e);
}

int instance_check_removable(struct command_env *c, const struct container *ct, struct err *e)
{
	struct instance i = { 0 };

	if (txn_get(c->t, c->a, record_key(c, ct), instance_fields, &i, e) < 0)
		return -1;
	if (!i.protected)
		return 0;
	return err_set(e, EBUSY,
	               INSTANCE_PROTECTED
	               "; first run: triton instance disable-deletion-protection %.*s",
	               STR_ARG(ct->name));
}

struct tombstones {
	struct arena *a;
	size_t n;
	struct str oldest; /* key */
	int64_t oldest_ns;
};

static int tombstone_count(void *ctx, struct str key, struct str val)
{
	struct tombstones *all = ctx;
	struct container ct = { 0 };

	rec_decode(all->a, val, container_listed_fields, &ct, NULL);
	if (all->n++ == 0 || ct.finished.ns < all->oldest_ns) {
		all->oldest = arena_str(all->a, key);
		all->oldest_ns = ct.finished.ns;
	}
	return 0;
}

int instance_forget(struct command_env *c, const struct container *ct, struct err *e)
{
	struct tombstones all = { .a = c->a };
	const struct container tombstone = {
		.id = ct->id,
		.name = ct->name,
		.account = ct->account,
		.node = ct->node,
		.created = ct->created,
		.finished.ns = c->now_ns,
		.image_id = ct->image_id,
		.resources.package = ct->resources.package,
		.resources.memory = ct->resources.memory,
		.resources.disk = ct->resources.disk,
	};

	if (!txn_has(c->t, record_key(c, ct)))
		return 0;
	if (txn_scan(c->t, key_prefix(c->a, "L", ct->account, STR_NONE), STR_NONE, tombstone_count,
	             &all, e) < 0 ||
	    (all.n >= TOMBSTONES_MAX && txn_del(c->t, all.oldest, e)) ||
	    txn_del(c->t, record_key(c, ct), e))
		return -1;
	return txn_put(c->t, key_make(c->a, "L", ct->account, ct->id, STR_NONE), container_fields,
	               &tombstone, e);
}
