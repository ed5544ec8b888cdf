#include "api/volume/migrations.h"

#include "api/handler.h"
#include "base/budget.h"
#include "base/clock.h"

#include <errno.h>

int api_migrations(struct req *r, struct migrations *out, struct err *e)
{
	struct str prefix = key_prefix(&r->arena, KEY_MIGRATION, who(r)->login);

	*out = (struct migrations){ 0 };
	return api_list(r, prefix, migration_fields, sizeof *out->v, out, e);
}

int api_migration_find(struct req *r, struct str ref, struct migration *out, struct err *e)
{
	struct migrations all;

	if (api_migrations(r, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		*out = all.v[i];
		if (str_eq(out->id, ref) || pairs_get(&out->volumes, ref) ||
		    pairs_get(&out->containers, ref))
			return 0;
	}
	err_set(e, ENOENT, "no move of %.*s is on record; `triton volume moves` lists them",
	        STR_ARG(str_head(ref, 128)));
	return -1;
}

int api_migration_begin(struct req *r, const struct migration_begin *q, struct migration *out,
                        struct err *e)
{
	*out = (struct migration){ 0 };
	return api_command(r, CMD_MIGRATION_BEGIN, migration_begin_fields, q, migration_fields, out,
	                   e);
}

int api_migration_act(struct req *r, struct migration *m, struct str action, struct err *e)
{
	const struct migration_step q = { .id = m->id, .action = action };

	*m = (struct migration){ 0 };
	return api_command(r, CMD_MIGRATION_ACTION, migration_step_fields, &q, migration_fields, m,
	                   e);
}

static int reread(struct req *r, struct arena *a, struct migration *m, struct err *e)
{
	struct str key = key_make(a, KEY_MIGRATION, m->account, m->id);
	struct node source = { 0 };
	auto_view t = { 0 };
	int found;

	*m = (struct migration){ 0 };
	found = api_view(r, &t, e) ? -1 : view_get(&t, a, key, migration_fields, m, e);
	if (found <= 0)
		return found ? -1 : err_set(e, ENOENT, "the move is no longer on record");
	if (view_get(&t, a, key_make(a, KEY_NODE, m->source), node_fields, &source, e) < 0)
		return -1;
	if (node_is_lost(&source) && str_is(m->state, "running"))
		return err_set(e, EAGAIN, "node %.*s is lost; %s", STR_ARG(source.name),
		               m->switched ? "the data had already left it"
		                           : "the move continues when it is back");
	return 0;
}

int api_migration_wait(struct req *r, struct arena *a, struct migration *m, struct err *e)
{
	const struct migration before = *m;

	for (int i = 0; i < 40 && str_is(m->state, "running") && str_eq(m->phase, before.phase) &&
	                m->held == before.held;
	     i++) {
		budget_rest();
		clock_sleep_ms(25);
		if (reread(r, a, m, e))
			return -1;
	}
	return 0;
}

int migration_check_write(struct req *r, struct str id, struct str node, struct err *e)
{
	struct container c = { 0 };

	if (api_of(r)->alone)
		return 0;
	if (api_fresh(api_of(r), &r->arena, e) || named_container(r, id, &c, e))
		return e->code == ENOENT ? 0 : -1;
	if (c.held || !str_eq(c.node, node))
		return err_set(e, EBUSY,
		               "container %.*s was moving to another node; copy the files again",
		               STR_ARG(c.name));
	return 0;
}
