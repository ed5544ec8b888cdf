/* What the present and the previous specs of the caller's services name. No prune takes that, since
 * a new task or a rollback needs it. store/service/images.h does the same for images. */
#include "api/service/services.h"

#include "api/auth/users.h"
#include "base/find.h"
#include "model/service/placeholder.h"
#include "model/volume/node_volume.h"
#include "store/view_records.h"

#include <ctype.h>

#define SLOT_DIGITS_MAX 4 /* of SERVICE_REPLICAS_MAX */

struct search {
	struct view_txn *t;
	const struct volumes *volumes;
	struct nodes nodes;
	struct users *users;
};

/* Returns whether `pattern` means `name` for a task on any node. */
static bool means_on_a_node(const struct search *q, const struct service *s, struct str pattern,
                            struct str name)
{
	auto_arena a = ARENA_INIT;

	for (const struct node *n = q->nodes.v; n < q->nodes.v + q->nodes.n; n++) {
		struct placeholder_values v =
			placeholder_values_of(&a, s, &(struct task){ .node = n->id }, n);

		if (str_eq(placeholders_expand(&a, pattern, &v), name))
			return true;
	}
	return false;
}

/* The same for any slot, since a volume outlives a scale-down. The slot's number begins at `at`. */
static bool means_in_a_slot(struct str pattern, size_t at, struct str name)
{
	struct str rest = str_drop(name, at);
	auto_arena a = ARENA_INIT;

	for (size_t n = 1; n <= SLOT_DIGITS_MAX && n <= rest.n; n++) {
		const struct placeholder_values v = { .task_slot = str_head(rest, n) };

		if (!isdigit((unsigned char)rest.p[n - 1]))
			break;
		if (str_eq(placeholders_expand(&a, pattern, &v), name))
			return true;
	}
	return false;
}

/* A name with the id of a task is never used again, so it matches nothing. */
static void need_volumes(const struct search *q, const struct service *s, struct str pattern)
{
	ptrdiff_t at = str_find_str(pattern, STR("{{"));

	if (at < 0)
		users_need_volume(q->users, pattern);
	for (size_t i = 0; at >= 0 && i < q->volumes->n; i++) {
		struct str name = q->volumes->v[i].name;

		if (str_starts(name, str_head(pattern, (size_t)at)) &&
		    (mode_is_global(s->spec.mode) ? means_on_a_node(q, s, pattern, name)
		                                  : means_in_a_slot(pattern, (size_t)at, name)))
			users_need_volume(q->users, name);
	}
}

static int search_template(const struct search *q, const struct service *s, struct str hash,
                           struct err *e)
{
	const struct placeholder_values fixed = { .service_id = s->id, .node_os = STR("linux") };
	struct task_template template = { 0 };
	const struct mount_points *mounts = &template.container.mounts;
	auto_arena a = ARENA_INIT;

	if (view_get(q->t, &a, task_template_key(&a, s, hash), task_template_fields, &template, e) <
	    0)
		return -1;
	for (const struct mount_point *m = mounts->v; m < mounts->v + mounts->n; m++)
		if (str_is(m->type, "volume") && m->name.n)
			need_volumes(q, s, placeholders_expand(&a, m->name, &fixed));
	return 0;
}

int services_need_volumes(struct req *r, struct view_txn *t, const struct volumes *volumes,
                          struct users *users, struct err *e)
{
	struct search q = { .t = t, .volumes = volumes, .users = users };
	struct services all;

	if (services_read(r, t, &all, e) || (all.n && view_nodes(t, &r->arena, &q.nodes, e)))
		return -1;
	for (const struct service *s = all.v; s < all.v + all.n; s++)
		if (search_template(&q, s, s->spec.template, e) ||
		    search_template(&q, s, s->previous.template, e))
			return -1;
	return 0;
}

bool services_need_network(const struct services *all, struct str id)
{
	for (const struct service *s = all->v; s < all->v + all->n; s++)
		if (FIND_BY(&s->spec.networks, id, id) || FIND_BY(&s->previous.networks, id, id))
			return true;
	return false;
}

bool volume_is_of_global_service(struct view_txn *t, const struct volume *v)
{
	struct str whole = pairs_value(&v->options, OPTION_NODE_VOLUME_OF);
	auto_arena a = ARENA_INIT;
	auto_records all =
		view_records(t, key_prefix(&a, KEY_SERVICE, v->account), service_fields, NULL);
	struct service s;

	while (whole.n && RECORDS_NEXT(&all, &s)) {
		struct task_template template = { 0 };

		if (mode_is_global(s.spec.mode) && !s.removed)
			view_get(t, &all.a, task_template_key(&all.a, &s, s.spec.template),
			         task_template_fields, &template, NULL);
		if (FIND_BY(&template.container.mounts, name, whole))
			return true;
	}
	return false;
}
