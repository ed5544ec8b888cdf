/* GET /triton/v1/nodes/NODE/df: the containers and volumes of all accounts there, the largest
 * first. The node counts their files now, which is too slow for the list of problems. */
#include "admin/admin.h"

#include "api/container/sizes.h"
#include "api/handler.h"
#include "model/node/disk_use.h"

#include <errno.h>
#include <stdlib.h>

/* A subset of container_fields. */
static const struct field named_fields[] = {
	FIELD(1, container, id, "id", 0),
	FIELD(2, container, name, "name", 0),
	FIELD(4, container, node, "node", 0),
	FIELD_OBJ(224, container, task, "task", 0, container_task_fields),
	FIELD_END,
};

static int containers_add(struct req *r, struct str node, struct disk_uses *out, struct err *e)
{
	struct str prefix = key_prefix(&r->arena, KEY_CONTAINER, who(r)->login);
	LIST_OF(struct container) all = { 0 };
	struct size_query *sizes;

	if (api_list(r, prefix, named_fields, sizeof *all.v, &all, e))
		return -1;
	sizes = arena_new_n(&r->arena, struct size_query, all.n);
	for (size_t i = 0; i < all.n; i++)
		if (str_eq(all.v[i].node, node))
			sizes[i] = (struct size_query){ node, all.v[i].id, -1, true };
	api_container_sizes(r, sizes, all.n);
	for (size_t i = 0; i < all.n; i++) {
		struct str kind = all.v[i].task.id.n ? STR("task") : STR("container");

		if (sizes[i].node.n)
			ARENA_APPEND(&r->arena, out,
			             (struct disk_use){ kind, who(r)->login, all.v[i].name,
			                                sizes[i].bytes });
	}
	return 0;
}

/* A volume with a type keeps its files elsewhere. */
static int volumes_add(struct req *r, struct str node, struct disk_uses *out, struct err *e)
{
	struct str prefix = key_prefix(&r->arena, KEY_VOLUME, who(r)->login);
	LIST_OF(struct volume) all = { 0 };
	const struct size_query *sizes;
	size_t here = 0;

	if (api_list(r, prefix, volume_fields, sizeof *all.v, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		if (str_eq(all.v[i].node, node) && !pairs_get(&all.v[i].options, STR("type")))
			all.v[here++] = all.v[i];
	sizes = api_volume_sizes(r, all.v, here);
	for (size_t i = 0; i < here; i++)
		ARENA_APPEND(&r->arena, out,
		             (struct disk_use){ STR("volume"), who(r)->login, sizes[i].name,
		                                sizes[i].bytes });
	return 0;
}

static int account_add(struct req *r, struct str login, struct str node, struct disk_uses *out,
                       struct err *e)
{
	struct principal owner = *who(r);
	void *caller = r->principal;
	int rc;

	owner.login = login;
	r->principal = &owner;
	rc = containers_add(r, node, out, e) ?: volumes_add(r, node, out, e);
	r->principal = caller;
	return rc;
}

static int largest_first(const void *x, const void *y)
{
	const struct disk_use *a = x, *b = y;

	return (a->bytes < b->bytes) - (a->bytes > b->bytes);
}

int admin_node_df(struct req *r, struct err *e)
{
	LIST_OF(struct account) all = { 0 };
	struct disk_uses uses = { 0 };
	struct node n = { 0 };

	if (admin_node_named(r, req_var(r, "node"), &n, e) ||
	    api_list(r, STR(KEY_ACCOUNT "/"), account_fields, sizeof *all.v, &all, e))
		return -1;
	if (node_is_lost(&n))
		return err_set(e, EBUSY,
		               "node %.*s is lost, so its files cannot be counted; bring it back",
		               STR_ARG(n.name));
	for (size_t i = 0; i < all.n; i++)
		if (account_add(r, all.v[i].login, n.id, &uses, e))
			return -1;
	if (uses.n)
		qsort(uses.v, uses.n, sizeof *uses.v, largest_first);
	return reply_array(r, disk_use_fields, sizeof *uses.v, &uses, e);
}
