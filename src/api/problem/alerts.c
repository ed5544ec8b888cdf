#include "api/problem/alerts.h"

#include "api/auth/credentials.h"
#include "api/problem/list.h"
#include "api/problem/message.h"
#include "base/agreed_time.h"
#include "base/backoff.h"
#include "base/log.h"
#include "codec/rec.h"
#include "model/node_kind.h"
#include "os/proc.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define LOOKS_PER_PERIOD 5
#define LOOK_MAX_MS      12000
#define RETRY_FIRST_MS   2000
#define RETRY_MAX_MS     300000
#define PAUSE_MIN_MS     250
#define PAUSE_MAX_MS     5000 /* so a new receiver or leader begins within this time */
#define SENDERS_MAX      64

/* Background work acts for an account through a request without a connection. */
struct caller {
	struct listener listener;
	struct principal who;
	struct req req;
};

/* A message is repeated unchanged until it has arrived, so that a receiver that was down still
 * hears of a problem that has ended since. */
struct delivery {
	struct arena arena;
	struct alert_receiver to;
	struct str body;            /* empty for a heartbeat */
	struct alert_report report; /* what to record once it has arrived */
	bool arrived;
	int64_t failures;
};

/* The leader's memory of one receiver. While `busy` is set, it belongs to the sending thread. */
struct watch {
	struct api *api;
	atomic_bool busy;
	int64_t next_ms, round;
	struct map since; /* for alert_plan() */
	struct delivery *delivery;
};

static struct map
	watches; /* by the receiver's key and time of creation; only the watching thread uses it */
static atomic_int senders;

static struct req *caller_init(struct caller *c, struct api *api, struct str account)
{
	*c = (struct caller){ .listener.ctx = api, .who.login = account };
	c->req = (struct req){ .listener = &c->listener, .principal = &c->who };
	return &c->req;
}

static struct str receiver_key(struct arena *a, const struct alert_receiver *to)
{
	return key_make(a, KEY_ALERT_RECEIVER, to->account, to->name);
}

int alert_report_read(struct view_txn *t, struct arena *a, const struct alert_receiver *to,
                      struct alert_report *out, struct err *e)
{
	struct str key = key_make(a, KEY_ALERT_REPORT, to->account, to->name);

	*out = (struct alert_report){ 0 };
	return view_get(t, a, key, alert_report_fields, out, e) < 0 ? -1 : 0;
}

int alert_silences_read(struct view_txn *t, struct arena *a, struct str account,
                        struct alert_silences *out, struct err *e)
{
	struct alert_silences all = { 0 };

	if (view_list(t, a, key_prefix(a, KEY_ALERT_SILENCE, account), alert_silence_fields,
	              sizeof *all.v, &all, e))
		return -1;
	*out = (struct alert_silences){ all.v, 0 };
	for (size_t i = 0; i < all.n; i++)
		if (all.v[i].until.ns > agreed_now_ns())
			out->v[out->n++] = all.v[i];
	return 0;
}

static int check_report(struct problem_search *s, const void *record, struct err *e)
{
	const struct alert_report *report = record;
	struct problem p = { .account = report->account,
		             .kind = STR("receiver"),
		             .name = report->name };

	(void)e;
	if (!report->error.n)
		return 0;
	p.text = arena_printf(s->a, "%.*s; check it with `triton alert test %.*s`",
	                      STR_ARG(report->error), STR_ARG(report->name));
	problem_report(s, p);
	return 0;
}

int find_failing_receivers(struct problem_search *s, struct err *e)
{
	return problem_each(s, KEY_ALERT_REPORT, alert_report_fields, sizeof(struct alert_report),
	                    check_report, e);
}

/* --- sending --- */

static int post(struct req *r, struct str node, const struct alert_receiver *to, struct str body,
                struct err *e)
{
	struct pull_call call = { .account = to->account, .message = body };
	struct str status;

	return credential_open(api_of(r), &r->arena, receiver_key(&r->arena, to), to->sealed,
	                       &call.ref, e)
	               ?: image_job_with(r, node, OP_ALERT_POST, pull_call_fields, &call, &status,
	                                 e);
}

/* An outcome that says nothing new is not written, so heartbeats leave the Raft log alone. */
static int record(struct req *r, const struct alert_receiver *to, struct alert_report news,
                  struct err *e)
{
	struct alert_report stored;
	auto_view t = { 0 };

	if (api_view(r, &t, e) || alert_report_read(&t, &r->arena, to, &stored, e))
		return -1;
	view_end(&t);
	if (!news.sequence && !news.error.n == !stored.error.n)
		return 0;
	news.name = to->name;
	news.receiver_created = to->created;
	return api_command(r, CMD_ALERT_REPORT, alert_report_fields, &news, NULL, NULL, e);
}

int alert_test(struct req *r, const struct alert_receiver *to, struct err *e)
{
	struct str body =
		alert_body(&r->arena, api_of(r)->datacenter, &(struct alert_message){ 0 });
	int rc = post(r, STR_NONE, to, to->heartbeat ? STR_NONE : body, e);
	struct err ignored;

	record(r, to, (struct alert_report){ .error = rc ? str_of(e->msg) : STR_NONE }, &ignored);
	return rc;
}

/* The managers take turns after a failure, since the leader may be the node that has a full disk
 * or no way out. */
static struct str sender_for(struct req *r, int64_t failures)
{
	struct nodes all = { 0 };
	struct strs ids = { 0 };
	auto_view t = { 0 };
	struct err e;

	strs_add(&r->arena, &ids, api_of(r)->node_id);
	if (failures && api_view(r, &t, &e) == 0 && view_nodes(&t, &r->arena, &all, &e) == 0)
		for (const struct node *n = all.v; n < all.v + all.n; n++)
			if (node_is_manager(n) && !node_is_lost(n) && !str_eq(n->id, ids.v[0]))
				strs_add(&r->arena, &ids, n->id);
	return ids.v[(size_t)failures % ids.n];
}

static int attempt(struct req *r, struct delivery *d, struct err *e)
{
	struct err ignored;

	if (!d->arrived && post(r, sender_for(r, d->failures), &d->to, d->body, e)) {
		record(r, &d->to, (struct alert_report){ .error = str_of(e->msg) }, &ignored);
		return -1;
	}
	d->arrived = !d->to.heartbeat; /* then only the record is tried again */
	return record(r, &d->to, d->report, e);
}

static void delivery_drop(struct watch *w)
{
	if (w->delivery)
		arena_release(&w->delivery->arena);
	free(w->delivery);
	w->delivery = NULL;
}

static void *sender_main(void *arg)
{
	struct watch *w = arg;
	struct delivery *d = w->delivery;
	int64_t most_ms = d->to.heartbeat ? MIN(d->to.period_s * 1000, RETRY_MAX_MS) : RETRY_MAX_MS;
	struct caller c;
	struct err e;

	if (attempt(caller_init(&c, w->api, d->to.account), d, &e)) {
		log_failed("an alert was not delivered", &e, L("account", d->to.account),
		           L("receiver", d->to.name));
		w->next_ms = clock_mono_ms() + backoff(RETRY_FIRST_MS, d->failures++, most_ms);
	} else {
		delivery_drop(w);
	}
	arena_release(&c.req.arena);
	senders--;
	w->busy = false;
	return NULL;
}

static void delivery_start(struct watch *w)
{
	w->busy = true;
	if (++senders <= SENDERS_MAX && proc_thread(sender_main, w) == 0)
		return;
	senders--;
	w->busy = false;
	w->next_ms = clock_mono_ms() + PAUSE_MIN_MS;
}

/* `m` is NULL for a heartbeat. */
static void delivery_make(struct watch *w, const struct alert_receiver *to, int64_t sequence,
                          const struct alert_message *m)
{
	struct delivery *d = w->delivery = or_die(calloc(1, sizeof *d));

	rec_copy(&d->arena, alert_receiver_fields, &d->to, to);
	if (!m)
		return;
	d->body = alert_body(&d->arena, w->api->datacenter, m);
	rec_copy(&d->arena, alert_report_fields, &d->report,
	         &(struct alert_report){ .sequence = sequence, .open = m->open });
}

/* --- watching --- */

/* The receivers of one account share its search. */
struct account_view {
	struct caller caller;
	struct problems found;
	bool searched;
};

static int plan(struct account_view *v, struct watch *w, const struct alert_receiver *to,
                const struct alert_report *report, struct strs silenced, struct err *e)
{
	struct req *r = &v->caller.req;
	struct alert_input in = { .open = report->open,
		                  .silenced = silenced,
		                  .period_ms = to->period_s * 1000 };
	struct alert_message m;

	if (!v->searched && problems_read(r, NULL, &v->found, e))
		return -1;
	v->searched = true;
	for (const struct problem *p = v->found.v; p < v->found.v + v->found.n; p++)
		if (!str_is(p->kind, "receiver") || !str_eq(p->name, to->name) ||
		    !str_eq(p->account, to->account)) /* it is not told of its own failure */
			ARENA_APPEND(&r->arena, &in.found, *p);
	in.now_ms = clock_mono_ms();
	if (alert_plan(&r->arena, &in, &w->since, &m))
		delivery_make(w, to, report->sequence + 1, &m);
	return 0;
}

static int serve(struct account_view *v, struct watch *w, const struct alert_receiver *to,
                 struct err *e)
{
	struct req *r = &v->caller.req;
	struct alert_silences silences;
	struct alert_report report;
	struct account owner = { 0 };
	struct strs silenced = { 0 };
	auto_view t = { 0 };

	if (api_view(r, &t, e) || alert_report_read(&t, &r->arena, to, &report, e) ||
	    alert_silences_read(&t, &r->arena, to->account, &silences, e) ||
	    view_get(&t, &r->arena, key_make(&r->arena, KEY_ACCOUNT, to->account), account_fields,
	             &owner, e) < 0)
		return -1;
	view_end(&t);
	v->caller.who.operator_ = owner.operator_;
	for (size_t i = 0; i < silences.n; i++)
		strs_add(&r->arena, &silenced, silences.v[i].name);
	if (owner.disabled || (!to->heartbeat && strs_has(&silenced, to->name)))
		return 0;
	if (w->delivery && !to->heartbeat && w->delivery->report.sequence != report.sequence + 1)
		delivery_drop(w); /* it was recorded after all, or another node has led since */
	if (!w->delivery && to->heartbeat)
		delivery_make(w, to, 0, NULL);
	if (!w->delivery && plan(v, w, to, &report, silenced, e))
		return -1;
	if (w->delivery)
		delivery_start(w);
	return 0;
}

static struct watch *watch_of(struct api *api, struct arena *a, const struct alert_receiver *to)
{
	struct str key =
		arena_printf(a, "%s/%lld", receiver_key(a, to).p, (long long)to->created.ns);
	struct watch *w = map_get(&watches, key);

	if (!w) {
		w = or_die(calloc(1, sizeof *w));
		w->api = api;
		map_put(&watches, key, w);
	}
	return w;
}

/* Forgets the receivers that this round has not seen, and returns when the next one is due. */
static int64_t watches_sweep(int64_t round)
{
	int64_t now_ms = clock_mono_ms(), next_ms = now_ms + PAUSE_MAX_MS;
	struct str key;
	size_t at = 0;
	void *val;

	while (map_next(&watches, &at, &key, &val)) {
		struct watch *w = val;

		if (w->busy) {
			next_ms = MIN(next_ms, now_ms + RETRY_FIRST_MS / 2);
		} else if (w->round == round) {
			next_ms = MIN(next_ms, w->next_ms);
		} else {
			delivery_drop(w);
			map_release(&w->since);
			free(map_del(&watches, key));
		}
	}
	return next_ms;
}

static bool leads_with_quorum(struct api *api, struct arena *a)
{
	struct state_status s = { 0 };
	struct ipc_call call = { .op = OP_STATE_STATUS,
		                 .out_fields = state_status_fields,
		                 .out = &s,
		                 .timeout_ms = PAUSE_MAX_MS };
	struct err e;

	return ipc_call(api->state, a, &call, &e) == 0 && s.leader && api_fresh(api, a, &e) == 0;
}

static void watch_round(struct api *api, int64_t round)
{
	auto_arena a = ARENA_INIT;
	struct alert_receivers all = { 0 };
	struct account_view v = { 0 };
	auto_view t = { 0 };
	struct err e;

	if (!leads_with_quorum(api, &a) || view_begin(api->view, &t, &e) ||
	    view_list(&t, &a, STR(KEY_ALERT_RECEIVER "/"), alert_receiver_fields, sizeof *all.v,
	              &all, &e))
		return;
	view_end(&t);
	for (const struct alert_receiver *to = all.v; to < all.v + all.n; to++) {
		struct watch *w = watch_of(api, &a, to);
		int64_t period_ms = to->period_s * 1000, now_ms = clock_mono_ms();

		w->round = round;
		if (w->busy || now_ms < w->next_ms)
			continue;
		if (!str_eq(v.caller.who.login, to->account)) {
			arena_release(&v.caller.req.arena);
			caller_init(&v.caller, api, to->account);
			v.searched = false;
		}
		w->next_ms =
			now_ms + (to->heartbeat ? period_ms
		                                : MIN(period_ms / LOOKS_PER_PERIOD, LOOK_MAX_MS));
		if (serve(&v, w, to, &e))
			log_failed("cannot look for problems", &e, L("account", to->account));
	}
	arena_release(&v.caller.req.arena);
}

static void *watch_main(void *api)
{
	for (int64_t round = 1;; round++) {
		int64_t next_ms;

		watch_round(api, round);
		next_ms = watches_sweep(round);
		clock_sleep_ms((int)MAX(next_ms - clock_mono_ms(), PAUSE_MIN_MS));
	}
	return NULL;
}

void alerts_scan(struct api *api, struct view_txn *t)
{
	static bool started;

	if (!started && view_count(t, STR(KEY_ALERT_RECEIVER "/")))
		started = proc_thread(watch_main, api) == 0;
}
