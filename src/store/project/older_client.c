/* The client of 0.6.0 knows no record. It keeps its lock in a config, which is watched here, so
 * that it never deploys at the same time as a newer one, and so that its deploys become releases.
 */
#include "store/project/project.h"

#include "base/clock.h"
#include "store/service/task.h"

/* `out` stays zeroed if there is none. */
static int config_find(struct command_env *c, struct str project, const char *suffix,
                       struct secret *out, struct err *e)
{
	auto_scan all = scan_all(c, key_prefix(c->a, KEY_SECRET, c->account), secret_fields, e);
	struct str name = key_join(c->a, project, str_of(suffix));
	struct secret s;

	*out = (struct secret){ 0 };
	while (SCAN_NEXT(&all, &s))
		if (s.is_config && str_eq(s.name, name))
			return txn_get(c->t, c->a, all.key, secret_fields, out, e) < 0 ? -1 : 0;
	return all.rc;
}

int older_client_check_idle(struct command_env *c, struct str project, struct err *e)
{
	struct secret lock;
	struct str holder;

	if (config_find(c, project, CONFIG_OF_LOCK, &lock, e))
		return -1;
	holder = pairs_value(&lock.labels, LABEL_LOCK_HOLDER);
	if (holder.n && c->now_ns - lock.updated.ns < DEPLOY_LEASE_SECONDS * NS_PER_SECOND)
		return project_refuse_busy(project, holder, e);
	return 0;
}

static int config_remove(struct command_env *c, struct str project, const char *suffix,
                         struct err *e)
{
	struct err in_use;
	struct secret s;

	if (config_find(c, project, suffix, &s, e))
		return -1;
	if (s.id.n)
		command_nest(c, CMD_SECRET_REMOVE, by_id_fields, &(struct by_id){ s.id }, NULL,
		             &in_use);
	return 0;
}

int older_client_forget(struct command_env *c, struct str project, struct err *e)
{
	return config_remove(c, project, CONFIG_OF_HISTORY, e)
	               ?: config_remove(c, project, CONFIG_OF_LOCK, e);
}

/* It takes the place of a deploy that was interrupted. */
static int deploy_begins(struct command_env *c, struct project_record *p, struct err *e)
{
	if (project_is_locked(c, p))
		return project_refuse_busy(p->name, p->lock_holder, e);
	p->lock_holder = STR_NONE;
	p->superseded.ns = 0;
	return txn_del(c->t, key_make(c->a, KEY_DEPLOYING, c->account, p->name), e)
	               ?: p->first_has_failed ? 0
	                                      : release_add_drift(c, p, e);
}

/* One that has failed and gone back leaves the same containers. */
static int deploy_ends(struct command_env *c, struct project_record *p, struct err *e)
{
	struct stack_members members;

	if (stack_members_read(command_state(c), c->account, p->name, &members, e))
		return -1;
	if (!members.n || project_is_locked(c, p) ||
	    str_eq(stack_digests_of(c->a, &members).code, p->code_digest))
		return 0;
	p->previous = p->current;
	return release_add(c, p, &members, &(struct deploy_begin){ .author = sender_login(c) }, e);
}

int older_client_follow_lock(struct command_env *c, const struct secret *was,
                             const struct secret_put *q, struct err *e)
{
	struct str holder = pairs_value(&q->labels, LABEL_LOCK_HOLDER);
	struct project_record p;
	int found;

	if (!q->is_config || !str_ends(q->name, STR(CONFIG_OF_LOCK)) ||
	    str_eq(holder, pairs_value(&was->labels, LABEL_LOCK_HOLDER)))
		return 0;
	found = project_get(command_state(c), c->account,
	                    str_head(q->name, q->name.n - strlen(CONFIG_OF_LOCK)), &p, e);
	if (found <= 0)
		return found;
	if ((holder.n ? deploy_begins : deploy_ends)(c, &p, e) ||
	    releases_trim(c, &p, RELEASES_KEPT, e))
		return -1;
	return project_save(c, &p, e);
}
