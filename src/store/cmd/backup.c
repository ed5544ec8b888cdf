/* The record of backups with data (model/backup/backup.h). */
#include "model/backup/backup.h"

#include "base/clock.h"
#include "codec/rec.h"
#include "model/backup/backup_rotation.h"
#include "model/object/bucket.h"
#include "store/cmd.h"
#include "store/project/project.h"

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

/* What is known of one repository says nothing about another. */
static void repository_set(struct backup_status *s, struct str repository)
{
	struct scheduled_backups *own = &s->scheduled;

	if (!own->recorded || (repository.n && str_eq(own->place.repository, repository)))
		return;
	if (own->damage.n && s->last_good.ns == own->good.started.ns)
		s->last_good.ns = 0;
	*own = (struct scheduled_backups){ .recorded = true,
		                           .place = own->place,
		                           .former = own->former };
	own->place.repository = repository;
}

static int begin(struct command_env *c, struct backup_status *s, const struct backup_step *q,
                 struct err *e)
{
	struct backup_run run = { q->name, .started.ns = c->now_ns,
		                  .by_job = q->by_job && s->scheduled.recorded };

	if (run.by_job && !s->scheduled.place.repository.n) /* the schedule of an earlier release */
		s->scheduled.place.repository = q->place.repository;
	if (run.by_job)
		repository_set(s, q->place.repository);
	s->unfinished = true;
	return lease(c, s, run, e);
}

/* The good backups of a destination that the schedule leaves stay in use. With the end of the
 * schedule, the data center gives up their key too. */
static void former_note(struct scheduled_backups *own, const struct backup_step *q)
{
	const struct backup_run last = own->partial.name.n ? own->partial : own->good;

	if (q->former.dest.n && last.started.ns && !own->damage.n &&
	    !str_eq(own->place.repository, q->place.repository))
		own->former = (struct former_backups){ q->former.dest, own->place.endpoint,
			                               q->former.secret, last };
	if (!q->place.repository.n)
		own->former.secret = STR_NONE;
}

/* A paused schedule's runs report that as their error. */
static void schedule_note(struct backup_status *s, struct backup_place place)
{
	if (s->inherited || place.repository.n)
		s->error = STR_NONE;
	s->inherited = false;
	repository_set(s, place.repository);
	if (s->scheduled.recorded)
		s->scheduled.place = place;
}

static bool is_of_schedule(const struct backup_status *s, const struct backup_step *q)
{
	return q->place.repository.n && str_eq(q->place.repository, s->scheduled.place.repository);
}

static void count(struct backup_status *s, struct backup_run run, struct backup_losses lost,
                  bool of_schedule)
{
	struct scheduled_backups *own = &s->scheduled;

	if (of_schedule && (own->damage.n || !own->verified.ns))
		return;
	if (of_schedule && run.started.ns > own->good.started.ns)
		own->good = run;
	if (of_schedule && run.started.ns > own->partial.started.ns) {
		own->partial = (struct backup_run){ 0 };
		own->gaps = (struct backup_gaps){ 0 };
	}
	if (of_schedule)
		own->former = (struct former_backups){ 0 };
	if (run.started.ns > s->last_good.ns) {
		s->last_good = run.started;
		s->lost = lost;
	}
}

/* What only the former destination has is restored by hand from now on. */
static void count_partial(struct scheduled_backups *own)
{
	if (own->damage.n || !own->verified.ns || own->pending.started.ns <= own->good.started.ns)
		return;
	own->partial = own->pending;
	own->gaps = own->pending_gaps;
	own->former.secret = STR_NONE;
}

static void end(struct backup_status *s, struct backup_run run, const struct backup_step *q)
{
	if (!run.by_job) {
		count(s, run, q->lost, is_of_schedule(s, q));
	} else if (is_of_schedule(s, q)) {
		s->scheduled.pending = run;
		s->scheduled.pending_lost = q->lost;
		s->scheduled.pending_gaps = q->gaps;
	}
	s->error = str_head(q->error, ERR_MSG_MAX);
	s->unfinished = false;
}

static int read_back(struct command_env *c, struct backup_status *s, const struct backup_step *q,
                     struct err *e)
{
	struct scheduled_backups *own = &s->scheduled;

	if (!is_of_schedule(s, q))
		return err_set(e, EBUSY, "the schedule has another destination by now");
	own->checked.ns = c->now_ns;
	if (q->error.n)
		own->damage = str_head(q->error, ERR_MSG_MAX);
	else
		backup_parts_note(c->a, own, q->parts, c->now_ns);
	if (str_eq(q->name, own->pending.name) && own->pending_gaps.n)
		count_partial(own);
	else if (str_eq(q->name, own->pending.name))
		count(s, own->pending, own->pending_lost, true);
	own->pending = (struct backup_run){ 0 };
	own->pending_gaps = (struct backup_gaps){ 0 };
	return 0;
}

/* Who resumes the same schedule after a restore says that the original is gone. */
static int buckets_claim(struct command_env *c, struct err *e)
{
	struct buckets all = { 0 };

	if (record_list(c, STR(KEY_BUCKET "/"), bucket_fields, sizeof *all.v, &all, e))
		return -1;
	for (struct bucket *b = all.v; b < all.v + all.n; b++) {
		b->inherited = false;
		if (txn_put(c->t, key_make(c->a, KEY_BUCKET, b->id), bucket_fields, b, e))
			return -1;
	}
	return 0;
}

static int step(struct command_env *c, struct backup_status *s, const struct backup_step *q,
                struct err *e)
{
	struct backup_run run = take_run(&s->runs, q->name, c->now_ns);

	if (!s->scheduled.recorded)
		s->scheduled = (struct scheduled_backups){ .recorded = true,
			                                   .good = backup_scheduled_good(s) };
	if (str_is(q->action, "begin"))
		return begin(c, s, q, e);
	if (str_is(q->action, "read"))
		return read_back(c, s, q, e);
	if (str_is(q->action, "restored")) {
		s->restoring = STR_NONE;
		return copies_remove_unrestored(c, e);
	}
	if (str_is(q->action, "scheduled")) {
		if (s->inherited && is_of_schedule(s, q) && buckets_claim(c, e))
			return -1;
		former_note(&s->scheduled, q);
		schedule_note(s, q->place);
		return 0;
	}
	if (str_is(q->action, "end") && q->error.n && !(q->gaps.n && run.by_job)) {
		if (str_eq(q->name, s->scheduled.pending.name))
			s->scheduled.pending = (struct backup_run){ 0 };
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
		               "action must be begin, renew, end, read, restored or scheduled");
	run.stored.ns = c->now_ns;
	end(s, run, q);
	return 0;
}

/* An operator may have removed it, or be using it. */
static void secret_discard(struct command_env *c, struct str id)
{
	struct command_env owner = *c;

	owner.account = STR(OPERATOR_ACCOUNT);
	cmd_secret_remove(&owner, &(struct by_id){ id }, &(struct str){ 0 }, &(struct err){ 0 });
}

COMMAND(cmd_backup_step)
{
	const struct backup_step *q = in;
	struct backup_status s = { 0 };
	struct str secret;

	if (operators_only(c, e))
		return -1;
	if (!str_is_name(q->name, 1, 64))
		return err_set(e, EINVAL, "a backup needs a name");
	if (txn_get(c->t, c->a, STR(KEY_BACKUP), backup_status_fields, &s, e) < 0)
		return -1;
	*result = rec_encode_arena(c->a, backup_status_fields, &s);
	secret = arena_str(c->a, s.scheduled.former.secret);
	if (step(c, &s, q, e))
		return -1;
	if (secret.n && !str_eq(secret, s.scheduled.former.secret))
		secret_discard(c, secret);
	return txn_put(c->t, STR(KEY_BACKUP), backup_status_fields, &s, e);
}
