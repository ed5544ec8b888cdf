/* The lock of a project, and the queue of clients that wait for it. A client has it, or its place
 * in the queue, for as long as it renews that. An operation has it until it ends. */
#include "store/project/project.h"

#include "base/clock.h"
#include "base/find.h"
#include "model/messages.h"

#include <errno.h>

#define HOLDER_MAX 128

bool project_is_locked(const struct command_env *c, const struct project_record *p)
{
	return project_lock_holds(p, c->now_ns);
}

int project_refuse_busy(struct str name, struct str holder, struct err *e)
{
	return err_set(e, EBUSY,
	               "another deploy of %.*s is under way (%.*s); try again when it has ended",
	               STR_ARG(name), STR_ARG(str_head(holder, HOLDER_MAX)));
}

/* Anybody can read the name under which an operation has the lock, so that proves nothing. */
int project_load_locked(struct command_env *c, struct str name, struct str holder,
                        struct project_record *out, struct err *e)
{
	if (project_get(command_state(c), c->account, name, out, e) < 0)
		return -1;
	if (holder.n && str_eq(holder, out->lock_holder) &&
	    (!out->operation || str_eq(c->operation_of, name)))
		return 0;
	return err_set(e, EBUSY, "another deploy has taken over %.*s, or the project was removed",
	               STR_ARG(str_head(name, PROJECT_NAME_MAX)));
}

static void holder_set(struct command_env *c, struct project_record *p, struct str holder)
{
	if (!str_eq(holder, p->lock_holder))
		p->layout = (struct project_layout){ 0 };
	p->lock_holder = holder;
	p->lock_version++;
	p->lock_renewed.ns = c->now_ns;
}

int project_unlock(struct command_env *c, struct project_record *p, struct err *e)
{
	holder_set(c, p, STR_NONE);
	return project_save_or_retire(c, p, e);
}

/* Takes out those that have fallen silent, and `leaver`. */
static void queue_thin(struct command_env *c, struct project_record *p, struct str leaver)
{
	struct project_waiters old = p->waiting;

	p->waiting = (struct project_waiters){ 0 };
	for (const struct project_waiter *it = old.v; it < old.v + old.n; it++)
		if (c->now_ns - it->renewed.ns < DEPLOY_LEASE_SECONDS * NS_PER_SECOND &&
		    !str_eq(it->holder, leaver))
			ARENA_APPEND(c->a, &p->waiting, *it);
}

static bool is_next(struct command_env *c, const struct project_record *p, struct str holder)
{
	return !project_is_locked(c, p) && (!p->waiting.n || str_eq(p->waiting.v->holder, holder));
}

static int queue_join(struct command_env *c, struct project_record *p, struct str holder,
                      struct err *e)
{
	struct project_waiter *own = FIND_BY(&p->waiting, holder, holder);

	if ((!p->operation && str_eq(holder, p->lock_holder)) || is_next(c, p, holder)) {
		queue_thin(c, p, holder);
		holder_set(c, p, holder);
	} else if (own) {
		own->renewed.ns = c->now_ns;
	} else if (p->waiting.n < PROJECT_WAITERS_MAX) {
		ARENA_APPEND(c->a, &p->waiting, (struct project_waiter){ holder, { c->now_ns } });
	} else {
		return err_set(e, EBUSY,
		               "%d commands wait for %.*s already, which is the limit; try again "
		               "after `triton project wait %.*s`",
		               PROJECT_WAITERS_MAX, STR_ARG(p->name), STR_ARG(p->name));
	}
	return project_save(c, p, e);
}

static int queue_leave(struct command_env *c, struct project_record *p, struct str holder,
                       struct err *e)
{
	queue_thin(c, p, holder);
	if (!p->operation && str_eq(holder, p->lock_holder))
		return project_unlock(c, p, e);
	return project_save(c, p, e);
}

/* Unlike a wait, this never takes a lock that its client has lost. */
static int lock_renew(struct command_env *c, struct project_record *p, const struct project_lock *q,
                      struct err *e)
{
	if (!str_eq(q->holder, p->lock_holder))
		return err_set(e, ENOTSUP, MSG_CLIENT_TOO_OLD);
	if (p->operation || q->version != p->lock_version)
		return project_refuse_busy(p->name, p->lock_holder, e);
	holder_set(c, p, q->holder);
	return project_save(c, p, e);
}

COMMAND(cmd_project_lock)
{
	const struct project_lock *q = in;
	struct project_record p;
	int found = project_get(command_state(c), c->account, q->project, &p, e);

	if (found < 0)
		return -1;
	if (q->holder.n > HOLDER_MAX || !q->holder.n)
		return err_set(e, EINVAL, "the holder of a lock has 1 to %d bytes", HOLDER_MAX);
	if (q->leaves)
		return found ? queue_leave(c, &p, q->holder, e) : 0;
	if (!found && project_create(c, q->project, &p, e))
		return -1;
	queue_thin(c, &p, STR_NONE);
	return q->waits ? queue_join(c, &p, q->holder, e) : lock_renew(c, &p, q, e);
}
