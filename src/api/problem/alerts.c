#include "api/problem/alerts.h"

#include "api/auth/credentials.h"
#include "api/background.h"
#include "api/handler.h"
#include "api/problem/incidents.h"
#include "api/problem/list.h"
#include "api/problem/losses.h"
#include "api/problem/message.h"
#include "base/agreed_time.h"
#include "base/backoff.h"
#include "base/find.h"
#include "base/log.h"
#include "codec/rec.h"
#include "model/node/node_kind.h"
#include "model/remedy.h"
#include "store/view_records.h"

#include <sys/param.h>

#define LOOKS_PER_PERIOD 5
#define LOOK_MAX_MS      12000
#define GLANCE_MS        2000 /* between looks at the nodes, and at an incident that is new */
#define INCIDENT_NEW_NS  (5 * NS_PER_MINUTE)
#define RETRY_FIRST_MS   2000
#define RETRY_MAX_MS     300000
#define STATE_WAIT_MS    5000
#define NO_QUORUM_MIN_MS 30000 /* no election or restart takes that long */

#define PROBLEM_NO_QUORUM "quorum" /* a type that only alerts have */

/* A message is repeated unchanged until it has arrived, so that a receiver that was down still
 * hears of a problem that has ended since. */
struct delivery {
	struct arena arena;
	struct str body;            /* empty: there is none, or it is a heartbeat */
	struct alert_report report; /* what to record once it has arrived */
	bool arrived;
	int64_t failures;
};

/* Each receiver has a thread, so that a slow one delays no other. */
struct watch {
	int64_t pause_ms, beat_ms; /* until the next look; when the next heartbeat is due */
	struct map since;          /* for alert_plan() */
	struct delivery delivery;
	int64_t no_quorum_ms; /* since when; 0 while there is one */
	bool told_no_quorum;
};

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

int check_receiver(struct problem_search *s, const void *record, struct err *e)
{
	const struct alert_report *report = record;
	struct problem p = { .account = report->account,
		             .kind = STR("receiver"),
		             .name = report->name };

	(void)e;
	if (report->error.n)
		problem_reportf(s, p, "%.*s; check it with `triton alert test %.*s`",
		                STR_ARG(report->error), STR_ARG(report->name));
	return 0;
}

/* --- sending --- */

static int post(struct req *r, struct str node, const struct alert_receiver *to, struct str body,
                struct err *e)
{
	struct pull_call call = { .account = to->account, .message = body };
	struct str key = key_make(&r->arena, KEY_ALERT_RECEIVER, to->account, to->name), status;

	return credential_open(api_of(r), &r->arena, key, to->sealed, &call.ref, e)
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
	struct str body = alert_body(&r->arena, api_of(r)->datacenter, to->host,
	                             &(struct alert_message){ 0 });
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

	strs_add(&r->arena, &ids, api_of(r)->node_id);
	if (failures && api_nodes(r, &all, NULL) == 0)
		for (const struct node *n = all.v; n < all.v + all.n; n++)
			if (node_is_manager(n) && !node_is_lost(n) && !str_eq(n->id, ids.v[0]))
				strs_add(&r->arena, &ids, n->id);
	return ids.v[(size_t)failures % ids.n];
}

static int deliver(struct req *r, const struct alert_receiver *to, struct delivery *d,
                   struct err *e)
{
	struct err ignored;

	if (!d->arrived && post(r, sender_for(r, d->failures), to, d->body, e)) {
		record(r, to, (struct alert_report){ .error = str_of(e->msg) }, &ignored);
		return -1;
	}
	d->arrived = !to->heartbeat; /* then only the record is tried again */
	return record(r, to, d->report, e);
}

static void delivery_drop(struct delivery *d)
{
	arena_release(&d->arena);
	*d = (struct delivery){ 0 };
}

/* --- watching --- */

/* An operator's laptop usually has an ordinary account too, which is its default. The built-in
 * account belongs to root on a node, who needs no such flag. */
static struct problem problem_for_reader(struct req *r, struct problem p)
{
	if (who(r)->operator_ && !str_is(who(r)->login, OPERATOR_ACCOUNT))
		p.text = remedy_add_flag(&r->arena, p.text, "triton ", "--as", who(r)->login);
	return p;
}

static bool has_new_incident(const struct alert_input *in)
{
	int unsent = 0;

	for (size_t i = 0; i < in->found.n; i++)
		unsent += str_is(in->found.v[i].type, PROBLEM_PROJECT_DOWN);
	for (const struct problem *p = in->open.v; p < in->open.v + in->open.n; p++) {
		if (!str_is(p->type, PROBLEM_PROJECT_DOWN))
			continue;
		if (in->now_ns - p->since_ns < INCIDENT_NEW_NS)
			return true;
		unsent--;
	}
	return unsent != 0;
}

/* Makes a delivery if a message is due. */
static int plan(struct req *r, struct watch *w, const struct alert_receiver *to,
                const struct alert_report *report, struct strs silenced, struct err *e)
{
	struct alert_input in = { .open = report->open,
		                  .silenced = silenced,
		                  .period_ms = to->period_s * 1000 };
	const struct loss_query unsent = { .after = report->losses_sent,
		                           .since_ns = to->created.ns };
	struct delivery *d = &w->delivery;
	struct alert_message m;
	struct problems all;

	if (problems_read(r, NULL, &all, e) || losses_read(r, unsent, &in.losses, e))
		return -1;
	for (struct loss *l = in.losses.v; l < in.losses.v + in.losses.n; l++)
		l->text = problem_for_reader(r, loss_as_problem(l)).text;
	for (const struct problem *p = all.v; p < all.v + all.n; p++)
		if (!str_is(p->kind, "receiver") || !str_eq(p->name, to->name) ||
		    !str_eq(p->account, to->account)) /* it is not told of its own failure */
			ARENA_APPEND(&r->arena, &in.found, problem_for_reader(r, *p));
	if (incidents_add(r, &in.open, &in.found, e))
		return -1;
	in.now_ms = clock_mono_ms();
	in.now_ns = agreed_now_ns();
	if (has_new_incident(&in))
		w->pause_ms = MIN(w->pause_ms, GLANCE_MS);
	if (!alert_plan(&r->arena, &in, &w->since, &m))
		return 0;
	d->body = alert_body(&d->arena, api_of(r)->datacenter, to->host, &m);
	rec_copy(&d->arena, alert_report_fields, &d->report,
	         &(struct alert_report){ .sequence = report->sequence + 1,
	                                 .open = m.open,
	                                 .losses_sent = m.losses_sent });
	return 0;
}

/* Returns 1 if there is something to deliver now, else 0 or -1. */
static int prepare(struct req *r, struct watch *w, const struct alert_receiver *to, struct err *e)
{
	struct alert_silences silences;
	struct alert_report report;
	struct account owner = { 0 };
	struct strs silenced = { 0 };
	auto_view t = { 0 };

	if (api_fresh(api_of(r), &r->arena, e) || api_view(r, &t, e) ||
	    alert_report_read(&t, &r->arena, to, &report, e) ||
	    alert_silences_read(&t, &r->arena, to->account, &silences, e) ||
	    view_get(&t, &r->arena, key_make(&r->arena, KEY_ACCOUNT, to->account), account_fields,
	             &owner, e) < 0)
		return -1;
	view_end(&t);
	((struct principal *)r->principal)->operator_ = owner.operator_;
	for (size_t i = 0; i < silences.n; i++)
		strs_add(&r->arena, &silenced, silences.v[i].name);
	if (to->heartbeat)
		return account_is_open(&owner) && clock_mono_ms() >= w->beat_ms;
	if (!account_is_open(&owner) || strs_has(&silenced, to->name))
		return 0;
	if (w->delivery.report.sequence != report.sequence + 1)
		delivery_drop(&w->delivery); /* it was recorded, or another node has led */
	if (!w->delivery.body.n && plan(r, w, to, &report, silenced, e))
		return -1;
	return w->delivery.body.n != 0;
}

static void look(struct req *r, struct watch *w, const struct alert_receiver *to)
{
	int64_t period_ms = to->period_s * 1000, began_ms = clock_mono_ms();
	struct err e;
	int due = prepare(r, w, to, &e);

	if (due < 0 || (due && deliver(r, to, &w->delivery, &e))) {
		log_failed("an alert was not delivered", &e, L("account", to->account),
		           L("receiver", to->name));
		if (due > 0)
			w->pause_ms = backoff(RETRY_FIRST_MS, w->delivery.failures++,
			                      to->heartbeat ? MIN(period_ms, RETRY_MAX_MS)
			                                    : RETRY_MAX_MS);
	} else if (due) {
		delivery_drop(&w->delivery);
		w->beat_ms = began_ms + period_ms;
	}
}

/* --- without a quorum --- */

/* By this node's copy of the state, however old that is. */
static bool wants_quorum_alerts(struct req *r, const struct alert_receiver *to)
{
	struct alert_silences silences;
	struct account owner = { 0 };
	auto_view t = { 0 };
	struct err e;

	if (to->heartbeat || api_view(r, &t, &e) ||
	    alert_silences_read(&t, &r->arena, to->account, &silences, &e) ||
	    view_get(&t, &r->arena, key_make(&r->arena, KEY_ACCOUNT, to->account), account_fields,
	             &owner, &e) < 0)
		return false;
	((struct principal *)r->principal)->operator_ = owner.operator_;
	return owner.operator_ && account_is_open(&owner) && !FIND_BY(&silences, name, to->name) &&
	       !FIND_BY(&silences, name, STR(PROBLEM_NO_QUORUM));
}

static int quorum_post(struct req *r, const struct alert_receiver *to, bool resolved, struct err *e)
{
	struct problem p = { .type = STR(PROBLEM_NO_QUORUM),
		             .kind = STR("node"),
		             .severity = problem_severity(PROBLEM_CRITICAL),
		             .level = PROBLEM_CRITICAL };
	struct alert_message m = { 0 };
	struct node self = { 0 };

	if (api_get(r, key_make(&r->arena, KEY_NODE, api_of(r)->node_id), node_fields, &self, e) <
	    0)
		return -1;
	p.name = self.name;
	if (!resolved)
		p.text = STR("it has no contact with a majority of the managers. If they are down, "
		             "no task is replaced and no snapshot taken; `triton status` says what "
		             "to do");
	ARENA_APPEND(&r->arena, resolved ? &m.resolved : &m.firing, problem_for_reader(r, p));
	return post(r, STR_NONE, to, alert_body(&r->arena, api_of(r)->datacenter, to->host, &m), e);
}

/* There is no leader to send this, and nothing can be recorded. So each manager that is left speaks
 * for itself, and remembers only until it restarts. */
static void quorum_look(struct req *r, struct watch *w, const struct alert_receiver *to,
                        const struct state_status *s)
{
	int64_t now_ms = clock_mono_ms(), wait_ms = MAX(to->period_s * 1000, NO_QUORUM_MIN_MS);
	bool lacks, is_due;
	struct err e;

	if (!wants_quorum_alerts(r, to))
		return;
	lacks = !s->leader && !s->removed && api_fresh(api_of(r), &r->arena, &e);
	w->no_quorum_ms = lacks ? w->no_quorum_ms ?: now_ms : 0;
	is_due = w->told_no_quorum ? !lacks : lacks && now_ms - w->no_quorum_ms >= wait_ms;
	if (!is_due)
		return;
	if (quorum_post(r, to, !lacks, &e))
		log_failed("an alert was not delivered", &e, L("account", to->account),
		           L("receiver", to->name));
	else
		w->told_no_quorum = lacks;
}

/* --- a receiver's thread --- */

static struct state_status state_status_of(struct req *r)
{
	struct state_status s = { 0 };
	struct err e;

	api_role_call(r, api_of(r)->state, OP_STATE_STATUS, NULL, NULL, state_status_fields, &s,
	              STATE_WAIT_MS, &e);
	return s;
}

static void watch_reset(struct watch *w)
{
	delivery_drop(&w->delivery);
	map_release(&w->since);
	w->beat_ms = 0;
}

/* A new receiver may take the name while the old one's thread still sleeps. */
static struct str watch_id(struct arena *a, const struct alert_receiver *to)
{
	return arena_printf(a, "%.*s/%lld", STR_ARG(to->name), (long long)to->created.ns);
}

static bool receiver_find(struct req *r, struct str id, struct alert_receiver *out)
{
	struct str name = str_head(id, (size_t)str_find(id, '/'));
	struct str key = key_make(&r->arena, KEY_ALERT_RECEIVER, who(r)->login, name);

	*out = (struct alert_receiver){ 0 };
	return api_get(r, key, alert_receiver_fields, out, NULL) == 1 &&
	       str_eq(watch_id(&r->arena, out), id);
}

static size_t lost_nodes_count(struct req *r)
{
	struct nodes all = { 0 };
	size_t count = 0;

	api_nodes(r, &all, NULL);
	for (size_t i = 0; i < all.n; i++)
		count += node_is_lost(&all.v[i]);
	arena_release(&r->arena);
	return count;
}

/* It ends early when a node is lost, whose projects may be up again before the next look. */
static void pause_make(struct req *r, int64_t pause_ms, size_t lost)
{
	for (; pause_ms > 0 && lost_nodes_count(r) <= lost; pause_ms -= GLANCE_MS)
		clock_sleep_ms((int)MIN(pause_ms, GLANCE_MS));
}

static void watch(struct req *r, struct str id)
{
	struct alert_receiver to;
	struct watch w = { 0 };

	for (size_t lost = lost_nodes_count(r); receiver_find(r, id, &to);
	     lost = lost_nodes_count(r)) {
		struct state_status s = state_status_of(r);

		w.pause_ms = MIN(to.period_s * 1000 / LOOKS_PER_PERIOD, LOOK_MAX_MS);
		quorum_look(r, &w, &to, &s);
		if (s.leader)
			look(r, &w, &to);
		else
			watch_reset(&w);
		pause_make(r, w.pause_ms, lost);
	}
	watch_reset(&w);
}

void alerts_scan(struct api *api, struct view_txn *t)
{
	const struct background_limits each = { SIZE_MAX, SIZE_MAX, .lasting = true,
		                                .without_quorum = true };
	auto_records all =
		view_records(t, STR(KEY_ALERT_RECEIVER "/"), alert_receiver_fields, NULL);
	struct alert_receiver to;

	while (RECORDS_NEXT(&all, &to))
		background_run_within(api, watch, to.account, watch_id(&all.a, &to), each);
}
