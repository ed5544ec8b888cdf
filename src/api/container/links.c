/* Legacy links (model/container/link.h) as the API takes and shows them. */
#include "api/container/create_steps.h"

#include "codec/rec.h"
#include "model/container/link.h"

#include <errno.h>

#define SHOWN(s) STR_ARG(str_head(s, 128))

/* Of container_fields. */
static const struct field linked_fields[] = {
	FIELD(2, container, name, "name", 0),
	FIELD(85, container, link_ids, "link_ids", 0),
	FIELD_END,
};

static int link_bind(struct req *r, struct view_txn *t, struct container *c, struct str link,
                     struct err *e)
{
	const struct str shared = STR("container:");
	struct container target = { 0 };
	struct str name, alias;
	struct err why;

	link_cut(link, &name, &alias);
	if (!alias.n || str_find(alias, ':') >= 0 || str_find(alias, '=') >= 0)
		return err_set(e, EINVAL, "bad format for links: %.*s", SHOWN(link));
	do { /* to the container whose network it is, which is always an older one */
		target = (struct container){ 0 };
		if (container_find(r, t, name, &target, &why))
			return err_set(e, EINVAL, "could not get container for %.*s: %s",
			               SHOWN(name), why.msg);
		name = str_drop(target.host.network_mode, shared.n);
	} while (str_starts(target.host.network_mode, shared));
	if (str_is(target.host.network_mode, "host"))
		return err_set(e, EINVAL,
		               "conflicting options: host type networking can't be used with "
		               "links. This would result in undefined behavior");
	if (!pairs_get(&c->link_ids, alias))
		pairs_add(&r->arena, &c->link_ids, alias, target.id);
	return 0;
}

int links_bind(struct req *r, struct view_txn *t, struct container *c, struct err *e)
{
	for (size_t i = 0; i < c->host.links.n && links_are_legacy(c); i++)
		if (link_bind(r, t, c, c->host.links.v[i], e))
			return -1;
	return 0;
}

int link_find_target(struct req *r, struct view_txn *t, struct str path, struct container *out,
                     struct err *e)
{
	struct container parent = { 0 };
	const struct str *id = NULL;
	struct str name, alias;
	struct err ignored;

	if (str_cut(path, '/', &name, &alias) && container_find(r, t, name, &parent, &ignored) == 0)
		id = pairs_get(&parent.link_ids, alias);
	if (!id)
		return err_set(e, ENOENT, "No such container: %.*s", SHOWN(path));
	return container_find(r, t, *id, out, e);
}

void links_update_names(struct req *r, struct view_txn *t, struct container *c)
{
	for (size_t i = 0; i < c->host.links.n; i++) {
		auto_arena a = ARENA_INIT;
		struct container target = { 0 };
		struct str name, alias;
		const struct str *id;
		struct err ignored;

		link_cut(c->host.links.v[i], &name, &alias);
		id = pairs_get(&c->link_ids, alias);
		if (id && view_get(t, &a, key_make(&a, KEY_CONTAINER, c->account, *id),
		                   linked_fields, &target, &ignored) == 1)
			c->host.links.v[i] = arena_printf(&r->arena, "%.*s:%.*s",
			                                  STR_ARG(target.name), STR_ARG(alias));
	}
}

int links_collect(struct arena *a, struct str record, struct pairs *names, struct err *e)
{
	struct container c = { 0 };

	if (rec_decode(a, record, linked_fields, &c, e))
		return -1;
	for (const struct pair *link = c.link_ids.v; link < c.link_ids.v + c.link_ids.n; link++)
		pairs_add(a, names, link->val,
		          arena_printf(a, "/%.*s/%.*s", STR_ARG(c.name), STR_ARG(link->key)));
	return 0;
}

int api_link_remove(struct req *r, struct str path, struct err *e)
{
	struct link_remove in = { 0 };
	struct container c = { 0 };
	struct str name;

	str_cut(str_drop(path, str_starts(path, STR("/"))), '/', &name, &in.alias);
	if (named_container(r, name, &c, e))
		return -1;
	if (!in.alias.n)
		return err_set(e, EINVAL,
		               "Conflict, cannot remove the default link name of the container: "
		               "name a link as CONTAINER/ALIAS");
	in.id = c.id;
	if (api_command(r, CMD_LINK_REMOVE, link_remove_fields, &in, NULL, NULL, e))
		return -1;
	return network_change_wait(r, &c, e);
}
