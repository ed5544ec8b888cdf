/* Rounds of two steps: read the records at one revision, and if they show no work, ask each living
 * node whether it has acted on that revision. */
#include "api/barrier/barrier.h"

#include "api/handler.h"
#include "api/problem/list.h"
#include "base/budget.h"
#include "base/version.h"
#include "codec/rec.h"
#include "sched/copies.h"
#include "store/image/image_census.h"

#include <errno.h>
#include <pthread.h>
#include <sys/param.h>

#define ASK_MS       1000
#define CHANGE_MS    1000 /* that api_wait() may take */
#define PAUSE_MIN_MS 10
#define PAUSE_MAX_MS 500

/* A quiet round proves it only if the revision is still the same at its end. But health checks and
 * other accounts may change the state all the time, so this many quiet rounds in a row do too. */
#define QUIET_ROUNDS 3

void barrier_note(struct barrier_round *round, struct str account, const char *kind,
                  struct str name, const char *text)
{
	struct problem p = { .kind = str_of(kind), .name = name };

	if (round->busy.n == BUSY_MAX || !problem_is_visible(round->r, &p))
		return;
	p.account = arena_str(&round->a, round->account.n ? STR("") : account);
	p.name = arena_str(&round->a, name);
	p.text = arena_str(&round->a, str_of(text));
	ARENA_APPEND(&round->a, &round->busy, p);
}

/* --- the nodes --- */

struct question {
	struct req *r;
	const struct node *node;
	struct busy_call call;
	bool matters; /* even if it does not answer */
	struct node_busy answer;
	pthread_t thread;
	bool threaded, answered;
};
DEFINE_LIST(questions, struct question);

static void *question_ask(void *arg)
{
	auto_arena a = ARENA_INIT; /* the round's is not thread safe */
	struct question *q = arg;
	struct ipc_call call = { .op = OP_BUSY,
		                 .in_fields = busy_call_fields,
		                 .in = &q->call,
		                 .out_fields = node_busy_fields,
		                 .out = &q->answer,
		                 .timeout_ms = ASK_MS };
	struct err why;

	q->answered = api_ask(q->r, &a, q->node->id, &call, &why) == 0;
	return NULL;
}

/* In parallel: each node that hangs takes the whole timeout. */
static void questions_ask(struct questions *all)
{
	for (struct question *q = all->v + 1; q < all->v + all->n; q++)
		q->threaded = pthread_create(&q->thread, NULL, question_ask, q) == 0;
	for (struct question *q = all->v; q < all->v + all->n; q++)
		if (q->threaded)
			pthread_join(q->thread, NULL);
		else
			question_ask(q);
}

/* An older node would close the channel on OP_BUSY. */
static struct questions questions_make(struct barrier_round *round, struct view_txn *t,
                                       int64_t leader, int64_t waited_ms)
{
	struct questions all = { 0 };

	for (const struct node *n = round->nodes.v; n < round->nodes.v + round->nodes.n; n++) {
		bool leads = round->nodes.n == 1 || n->server == leader;
		struct question q = {
			.r = round->r,
			.node = n,
			.call = { round->account, round->revision, leads, waited_ms },
			.matters = !round->account.n || leads ||
			           view_get_number(t, key_make(&round->a, KEY_SPREAD,
			                                       round->account, n->id)) > 0,
		};

		if (!node_is_lost(n) && n->records >= RECORDS_0_9)
			ARENA_APPEND(&round->a, &all, q);
	}
	return all;
}

static const char *question_verdict(const struct question *q)
{
	if (!q->answered)
		return q->matters ? "it does not respond" : NULL;
	if (q->answer.behind)
		return "it has yet to act on the latest changes";
	if (q->answer.exits)
		return "it cleans up after a container";
	if (q->answer.networks)
		return "it has yet to apply a change of a network";
	return q->answer.scheduling ? "its scheduler has yet to act on the latest changes" : NULL;
}

/* Only while a node is at it, since it may be impossible to make the copy. */
static int note_short_images(struct barrier_round *round, struct err *e)
{
	auto_view t = { 0 };
	struct image_census all;

	if (api_view(round->r, &t, e) || image_census_take(&t, &round->a, &all, e))
		return -1;
	for (const struct census_image *m = all.images.v; m < all.images.v + all.images.n; m++)
		if (m->wanted && !m->restored_on.n && m->copies < COPIES &&
		    (!round->account.n || str_eq(m->account, round->account)))
			barrier_note(round, m->account, "image", str_head(m->id, 19),
			             "it is getting its second copy");
	return 0;
}

static int nodes_ask(struct barrier_round *round, struct questions *all, struct err *e)
{
	bool copying = false;

	if (all->n)
		questions_ask(all);
	for (const struct question *q = all->v; q < all->v + all->n; q++) {
		const char *text = question_verdict(q);

		if (text)
			barrier_note(round, STR_NONE, "node", q->node->name, text);
		copying |= q->answer.copying;
	}
	return copying && round->nodes.n > 1 ? note_short_images(round, e) : 0;
}

/* --- rounds --- */

/* Returns the leader's server id once this node has all that was acknowledged, or else 0. */
static int64_t catch_up(struct barrier_round *round)
{
	struct api *api = api_of(round->r);
	struct state_status state = { 0 };
	struct ipc_call call = { .op = OP_STATE_STATUS,
		                 .out_fields = state_status_fields,
		                 .out = &state,
		                 .timeout_ms = ASK_MS };
	struct err why;

	budget_rest();
	if (api_fresh(api, &round->a, &why) || ipc_call(api->state, &round->a, &call, &why))
		return 0;
	return state.leader_server;
}

/* The last round asks the nodes in any case, because one of them may be the cause of the rest. */
static int round_run(struct barrier_round *round, int64_t waited_ms, bool is_last, struct err *e)
{
	int64_t leader = catch_up(round);
	auto_view t = { 0 };
	struct questions questions;

	if (api_view(round->r, &t, e) || view_nodes(&t, &round->a, &round->nodes, e))
		return -1;
	round->revision = view_revision(&t);
	if (!leader)
		barrier_note(round, STR_NONE, "data center", STR_NONE, "it has no leader");
	else if (barrier_read_records(round, &t, e))
		return -1;
	if (round->busy.n && !is_last)
		return 0;
	round->has_asked = true;
	questions = questions_make(round, &t, leader, waited_ms);
	view_end(&t);
	return nodes_ask(round, &questions, e);
}

static bool is_still_current(struct barrier_round *round)
{
	auto_view t = { 0 };

	return catch_up(round) && view_begin(api_of(round->r)->view, &t, NULL) == 0 &&
	       view_revision(&t) == round->revision;
}

int barrier_wait(struct req *r, int64_t timeout_ms, struct barrier *out, struct err *e)
{
	const int64_t began_ms = clock_mono_ms();

	if (api_of(r)->worker)
		return err_set(e, ENOTSUP,
		               "a worker cannot ask the other nodes; wait on a manager");
	for (int quiet = 0;;) {
		struct barrier_round round = { .r = r,
			                       .account = who(r)->operator_ ? STR("")
			                                                    : who(r)->login };
		int64_t waited_ms = clock_mono_ms() - began_ms;
		bool is_last = waited_ms >= timeout_ms;
		int rc = round_run(&round, waited_ms, is_last, e);
		bool awaits_change = !round.has_asked && timeout_ms - waited_ms > CHANGE_MS;
		bool ends;

		quiet = round.busy.n ? 0 : quiet + 1;
		ends = rc || (quiet ? quiet == QUIET_ROUNDS || is_still_current(&round) : is_last);
		if (ends)
			rec_copy(&r->arena, barrier_fields, out,
			         &(struct barrier){ round.revision, round.busy });
		arena_release(&round.a);
		if (ends)
			return rc;
		/* What the records show ends with a revision; a node's work may end without one. */
		if (api_wait(r, awaits_change ? round.revision : -1, e))
			return -1;
		clock_sleep_ms((int)MIN(PAUSE_MIN_MS + waited_ms / 8, PAUSE_MAX_MS));
	}
}
