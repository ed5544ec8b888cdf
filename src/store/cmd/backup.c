/* The record of backups with data (model/backup.h). */
#include "model/backup.h"

#include "base/clock.h"
#include "base/version.h"
#include "codec/rec.h"
#include "store/cmd.h"

#include <errno.h>

/* Takes that run out of the list, and the expired ones with it. */
static struct backup_run take_run(struct backup_runs *runs, struct str name, int64_t now_ns)
{
	struct backup_run found = { 0 };
	size_t n = 0;

	for (size_t i = 0; i < runs->n; i++)
		if (str_eq(runs->v[i].name, name))
			found = runs->v[i];
		else if (runs->v[i].expires.ns > now_ns)
			runs->v[n++] = runs->v[i];
	runs->n = n;
	return found;
}

static int lease(struct command_env *c, struct backup_status *s, struct backup_run run,
                 struct err *e)
{
	if (s->runs.n >= BACKUP_RUNS_MAX)
		return err_set(e, EBUSY, "%d backups are running; try again in %d minutes",
		               BACKUP_RUNS_MAX, BACKUP_LEASE_S / 60);
	run.expires.ns = c->now_ns + BACKUP_LEASE_S * NS_PER_SECOND;
	ARENA_APPEND(c->a, &s->runs, run);
	return 0;
}

static int step(struct command_env *c, struct backup_status *s, const struct backup_step *q,
                struct err *e)
{
	struct backup_run run = take_run(&s->runs, q->name, c->now_ns);

	if (str_is(q->action, "begin")) {
		s->unfinished = true;
		return lease(c, s, (struct backup_run){ q->name, .started.ns = c->now_ns }, e);
	}
	if (str_is(q->action, "restored")) {
		s->restoring = STR_NONE;
		return 0;
	}
	if (str_is(q->action, "scheduled")) {
		if (s->inherited) /* a paused schedule's runs report that as their error */
			s->error = STR_NONE;
		s->inherited = false;
		return 0;
	}
	if (str_is(q->action, "end") && q->error.n) {
		s->error = str_head(q->error, ERR_MSG_MAX);
		return 0;
	}
	if (!run.name.n)
		return err_set(e, EBUSY, "backup %.*s was silent for %d minutes; start it again",
		               STR_ARG(q->name), BACKUP_LEASE_S / 60);
	if (str_is(q->action, "renew"))
		return lease(c, s, run, e);
	if (!str_is(q->action, "end"))
		return err_set(e, EINVAL,
		               "action must be begin, renew, end, restored or scheduled");
	if (run.started.ns > s->last_good.ns) {
		s->last_good = run.started;
		s->lost = q->lost;
	}
	s->error = STR_NONE;
	s->unfinished = false;
	return 0;
}

COMMAND(cmd_backup_step)
{
	const struct backup_step *q = in;
	struct backup_status s = { 0 };

	if (operators_only(c, e) || records_require(c, RECORDS_BACKUP, "a backup with data", e))
		return -1;
	if (!str_is_name(q->name, 1, 64))
		return err_set(e, EINVAL, "a backup needs a name");
	if (txn_get(c->t, c->a, STR(KEY_BACKUP), backup_status_fields, &s, e) < 0)
		return -1;
	*result = rec_encode_arena(c->a, backup_status_fields, &s);
	return step(c, &s, q, e) ? -1 : txn_put(c->t, STR(KEY_BACKUP), backup_status_fields, &s, e);
}
