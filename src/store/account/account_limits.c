#include "store/account/account_limits.h"

#include "base/find.h"
#include "model/keys.h"
#include "sched/limits.h"
#include "store/books.h"
#include "store/service/task.h"

int account_limits_check(struct command_env *c, struct str login, const struct limits *before,
                         struct err *e)
{
	struct account a = { 0 };
	struct limits after;

	if (account_get(c, login, &a, e) < 0 || books_read(c->t, login, &after, e))
		return -1;
	if (a.counts_standbys || !a.limits.disk || after.disk <= before->disk)
		return limits_check(&a, before, &after, e);
	if (c->placement && c->placement->spares_standbys) {
		if (books_disk_without_standbys(c->t, login) <= a.limits.disk)
			after.disk = before->disk;
		return limits_check(&a, before, &after, e);
	}
	if (limits_check(&a, before, &after, e))
		return -1;
	a.counts_standbys = true;
	return txn_put(c->t, key_make(c->a, KEY_ACCOUNT, login), account_fields, &a, e);
}

static bool adds_volume(const struct container *was, const struct container *is)
{
	for (const struct mount_point *m = is->mounts.v; m < is->mounts.v + is->mounts.n; m++) {
		const struct mount_point *had = FIND_BY(&was->mounts, destination, m->destination);

		if (str_is(m->type, "volume") &&
		    (!had || !str_eq(had->type, m->type) || !str_eq(had->name, m->name) ||
		     !str_eq(pairs_value(&had->options, "size"), pairs_value(&m->options, "size"))))
			return true;
	}
	return false;
}

/* A package that has been removed since tells nothing, and spec_check() refuses a new such one. */
static bool has_larger_quota(struct command_env *c, const struct container *was,
                             const struct container *is)
{
	struct resources before, after;
	struct err ignored;

	return container_resources(c, was, &before, &ignored) ||
	       container_resources(c, is, &after, &ignored) || after.disk > before.disk;
}

int template_growth_note(struct command_env *c, const struct service *s, struct task_template *next,
                         struct err *e)
{
	struct task_template was = { 0 };
	int found = template_get(c, s, s->spec.template, &was, e);

	if (!found && s->previous.template.n)
		found = template_get(c, s, s->previous.template, &was, e);
	if (found < 0)
		return -1;
	next->counts_standbys = !found || was.counts_standbys ||
	                        adds_volume(&was.container, &next->container) ||
	                        has_larger_quota(c, &was.container, &next->container);
	return 0;
}
