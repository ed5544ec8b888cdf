#include "api/problem/message.h"

#include "base/buf.h"
#include "codec/json_format.h"

#include <ctype.h>
#include <sys/param.h>

#define LONG_PERIODS   15 /* of WAIT_LONG */
#define HOLD_PERIODS   2  /* for which a loss waits for its project to be up again */
#define UP_PART        6  /* of a period, for which a project must have been up again */
#define LINE_MAX_BYTES 500
#define LIST_MAX_BYTES 12000 /* of the problems in JSON; one more may exceed it */

/* --- what to send --- */

struct change {
	const struct problem *problem;
	bool resolved;
	int64_t since_ms, due_ms;
	const struct loss *loss; /* for which the problem stands, or NULL */
};

struct planner {
	struct arena *a;
	const struct alert_input *in;
	struct map found, open; /* identity -> struct problem */
	struct map *was, since; /* identity -> ms */
	LIST_OF(struct change) changes;
};

static struct str identity(struct arena *a, const struct problem *p)
{
	struct str parts[] = { p->type, p->account, p->kind, p->name };

	return strs_join(a, &(struct strs){ parts, 4 }, '/');
}

static struct problem *lookup(struct planner *pl, const struct map *m, struct problem p)
{
	return map_get(m, identity(pl->a, &p));
}

static void note(struct planner *pl, struct change change, int64_t wait_ms)
{
	const struct problem *p = change.problem;
	struct str key = arena_printf(pl->a, "%d/%s/%.*s", change.resolved, identity(pl->a, p).p,
	                              STR_ARG((change.loss ? change.loss->id : STR(""))));

	change.since_ms = (int64_t)map_count(pl->was, key) ?: pl->in->now_ms;
	change.due_ms = change.since_ms + wait_ms;
	map_count_set(&pl->since, key, (size_t)change.since_ms);
	if (!strs_has(&pl->in->silenced, p->name) && !strs_has(&pl->in->silenced, p->type))
		ARENA_APPEND(pl->a, &pl->changes, change);
}

static void note_change(struct planner *pl, const struct problem *p, bool resolved, int64_t wait_ms)
{
	note(pl, (struct change){ .problem = p, .resolved = resolved }, wait_ms);
}

static bool is_incident(const struct problem *p)
{
	return str_is(p->type, PROBLEM_PROJECT_DOWN);
}

static bool is_loss_of(const struct loss *l, const struct problem *incident)
{
	return is_incident(incident) && str_eq(l->account, incident->account) &&
	       str_eq(l->kind, incident->kind) && str_eq(l->name, incident->name);
}

/* What a project has lost is told when it is up again. The other losses wait too, since they are
 * sent in order. */
static int64_t losses_wait_ms(const struct alert_input *in)
{
	for (size_t i = 0; i < in->losses.n; i++)
		for (size_t k = 0; k < in->open.n; k++)
			if (is_loss_of(&in->losses.v[i], &in->open.v[k]))
				return HOLD_PERIODS * in->period_ms;
	return 0;
}

static void note_losses(struct planner *pl)
{
	const struct losses *all = &pl->in->losses;
	struct problem *as_problems = arena_new_n(pl->a, struct problem, all->n);
	const int64_t wait_ms = losses_wait_ms(pl->in);

	for (size_t i = 0; i < all->n; i++) {
		as_problems[i] = loss_as_problem(&all->v[i]);
		note(pl, (struct change){ .problem = &as_problems[i], .loss = &all->v[i] },
		     wait_ms);
	}
}

/* The problem "lost-writes" begins with a loss, which says the same. */
static bool is_sent_as_loss(struct planner *pl, const struct problem *p)
{
	for (const struct change *c = pl->changes.v; c < pl->changes.v + pl->changes.n; c++)
		if (c->loss && str_eq(c->problem->type, p->type) &&
		    str_eq(identity(pl->a, c->problem), identity(pl->a, p)))
			return true;
	return false;
}

/* A problem has not ended just because its node is silent, or the list is too long to have it. */
static bool may_persist(struct planner *pl, const struct problem *p)
{
	struct problem node_down = { .type = STR(PROBLEM_NODE_DOWN),
		                     .kind = p->kind,
		                     .name = p->name };
	struct problem left_out = { .type = p->type, .kind = STR(PROBLEM_LEFT_OUT) };

	return lookup(pl, &pl->found, *p) || lookup(pl, &pl->found, node_down) ||
	       lookup(pl, &pl->found, left_out);
}

static int64_t wait_ms_of(const struct problem *p, int64_t period_ms)
{
	switch (p->wait) {
	case WAIT_NONE:
		return 0;
	case WAIT_BRIEF:
		return period_ms / 2;
	case WAIT_LONG:
		return LONG_PERIODS * period_ms;
	default:
		return period_ms;
	}
}

static void find_changes(struct planner *pl)
{
	const struct alert_input *in = pl->in;
	size_t open = in->open.n;

	for (struct problem *p = in->open.v; p < in->open.v + in->open.n; p++)
		map_put(&pl->open, identity(pl->a, p), p);
	for (struct problem *p = in->found.v; p < in->found.v + in->found.n; p++) {
		const struct problem *told = lookup(pl, &pl->open, *p);

		if (p->level == PROBLEM_NOTICE || map_put(&pl->found, identity(pl->a, p), p) ||
		    p->wait == WAIT_FOR_CAUSE)
			continue;
		if (told ? p->level > told->level : open++ < ALERT_OPEN_MAX)
			note_change(pl, p, false, wait_ms_of(p, in->period_ms));
	}
	for (const struct problem *p = in->open.v; p < in->open.v + in->open.n; p++)
		if (!may_persist(pl, p))
			note_change(pl, p, true, in->period_ms / (is_incident(p) ? UP_PART : 2));
}

/* The first change waits up to half a period for those that follow it. So a lost node and all that
 * it takes down are one message. An incident waits for nothing. */
static bool is_due(const struct planner *pl)
{
	int64_t first_ms = INT64_MAX, last_ms = 0;

	for (const struct change *c = pl->changes.v; c < pl->changes.v + pl->changes.n; c++)
		if (is_incident(c->problem) && c->due_ms <= pl->in->now_ms)
			return true;
	for (size_t i = 0; i < pl->changes.n; i++)
		first_ms = MIN(first_ms, pl->changes.v[i].due_ms);
	for (size_t i = 0; i < pl->changes.n; i++)
		if (pl->changes.v[i].due_ms - first_ms <= pl->in->period_ms / 2)
			last_ms = MAX(last_ms, pl->changes.v[i].due_ms);
	return pl->changes.n && last_ms <= pl->in->now_ms;
}

static struct str duration_text(struct arena *a, int64_t ns)
{
	if (ns < 2 * NS_PER_MINUTE)
		return arena_printf(a, "%lld s", (long long)(MAX(ns, 0) / NS_PER_SECOND));
	if (ns < 2 * NS_PER_HOUR)
		return arena_printf(a, "%lld minutes", (long long)(ns / NS_PER_MINUTE));
	return arena_printf(a, "%lld hours", (long long)(ns / NS_PER_HOUR));
}

/* How long ago it was first seen. */
static int64_t age_ns(const struct planner *pl, const struct change *c)
{
	return (pl->in->now_ms - c->since_ms) * NS_PER_MS;
}

static struct str incident_end_text(struct planner *pl, const struct change *end)
{
	const struct problem *p = end->problem;
	const struct losses *all = &pl->in->losses;
	struct str text = duration_text(pl->a, pl->in->now_ns - age_ns(pl, end) - p->since_ns);
	int64_t lost_ns = INT64_MAX;

	for (const struct loss *l = all->v; l < all->v + all->n; l++)
		if (is_loss_of(l, p) && l->since.ns)
			lost_ns = MIN(lost_ns, l->since.ns);
	if (lost_ns == INT64_MAX)
		return arena_printf(pl->a, "after %s", text.p);
	return arena_printf(pl->a, "after %s, without the writes since %s", text.p,
	                    loss_instant_text(pl->a, lost_ns).p);
}

static bool ends_incident(const struct planner *pl)
{
	for (const struct change *c = pl->changes.v; c < pl->changes.v + pl->changes.n; c++)
		if (is_incident(c->problem) && c->resolved && c->due_ms <= pl->in->now_ms)
			return true;
	return false;
}

static void compose(struct planner *pl, struct alert_message *out)
{
	const struct problems *open = &pl->in->open;
	const bool has_all_losses = ends_incident(pl);

	for (const struct change *c = pl->changes.v; c < pl->changes.v + pl->changes.n; c++) {
		struct problem brief = *c->problem;

		if (c->due_ms > pl->in->now_ms && !(c->loss && has_all_losses))
			continue;
		if (c->loss) {
			ARENA_APPEND(pl->a, &out->losses, *c->loss);
			out->losses_sent = MAX(out->losses_sent, c->loss->revision);
			continue;
		}
		map_del(&pl->open, identity(pl->a, c->problem));
		brief.text = STR_NONE;
		if (is_incident(&brief) && c->resolved)
			brief.text = incident_end_text(pl, c);
		else if (is_incident(&brief))
			brief.since_ns -= age_ns(pl, c);
		if (c->resolved) {
			ARENA_APPEND(pl->a, &out->resolved, brief);
		} else {
			if (!is_sent_as_loss(pl, c->problem))
				ARENA_APPEND(pl->a, &out->firing, *c->problem);
			ARENA_APPEND(pl->a, &out->open, brief);
		}
	}
	for (size_t i = 0; i < open->n; i++)
		if (lookup(pl, &pl->open, open->v[i]))
			ARENA_APPEND(pl->a, &out->open, open->v[i]);
}

bool alert_plan(struct arena *a, const struct alert_input *in, struct map *since,
                struct alert_message *out)
{
	struct planner pl = { .a = a, .in = in, .was = since };

	*out = (struct alert_message){ 0 };
	find_changes(&pl);
	note_losses(&pl);
	if (is_due(&pl))
		compose(&pl, out);
	map_release(&pl.found);
	map_release(&pl.open);
	map_release(since);
	*since = pl.since;
	return out->firing.n || out->resolved.n || out->losses.n;
}

/* --- how to say it --- */

/* Tenants choose names and parts of errors. None may end the code block or begin a line, and none
 * may mention anybody: Slack and Mattermost expand <!here> even in a code block. An @ within a word
 * mentions nobody, and stays for the sake of VOLUME@SNAPSHOT. */
static struct str defuse(struct arena *a, struct str text)
{
	auto_buf b = BUF_INIT(3 * text.n + 1);
	bool is_utf8 = str_is_utf8(text);

	for (size_t i = 0; i < text.n; i++) {
		char c = text.p[i];

		if (c == '<')
			buf_puts(&b, "\u2039");
		else if (c == '>')
			buf_puts(&b, "\u203a");
		else if (c == '@' && !(i && isalnum((unsigned char)text.p[i - 1])))
			buf_puts(&b, "\uff20");
		else if (c == '`')
			buf_char(&b, '\'');
		else if (!is_utf8 && !isascii(c))
			buf_char(&b, '?');
		else
			buf_char(&b, iscntrl((unsigned char)c) ? (char)' ' : c);
	}
	return arena_str(a, buf_as_str(&b));
}

struct writer {
	struct arena *a;
	struct buf lines, list;
	size_t room; /* for lines */
	size_t unwritten, unlisted;
};

static struct str incident_headline(struct arena *a, const struct problem *p, bool resolved)
{
	return arena_printf(a, "%.*s is %s", STR_ARG(p->name), resolved ? "up again" : "down");
}

/* `loss` is the id of the one that it stands for, or empty. */
static void write_problem(struct writer *w, const struct problem *p, bool resolved, struct str loss)
{
	struct str id = loss.n ? json_format(w->a, ",'loss':'%.*s'", STR_ARG(loss)) : STR("");
	struct str subject = problem_subject(w->a, p), text = str_head(p->text, LINE_MAX_BYTES);
	struct str line =
		resolved ? arena_printf(w->a, "resolved: %s (%.*s)", subject.p, STR_ARG(p->type))
			 : arena_printf(w->a, "%.*s: %s: %.*s", STR_ARG(p->severity), subject.p,
	                                STR_ARG(text));

	if (is_incident(p)) {
		text = arena_printf(w->a, "%s%s %.*s", incident_headline(w->a, p, resolved).p,
		                    resolved ? "" : ":", STR_ARG(text));
		line = arena_printf(w->a, "%.*s (account %.*s)", STR_ARG(text),
		                    STR_ARG(p->account));
	}
	line = str_head(defuse(w->a, line), w->room - 1);
	if (w->lines.n + line.n < w->room)
		buf_printf(&w->lines, "%.*s\n", STR_ARG(line));
	else
		w->unwritten++;
	if (w->list.n > LIST_MAX_BYTES) {
		w->unlisted++;
		return;
	}
	json_printf(
		&w->list,
		"%s{'status':'%s','type':'%.*s','severity':'%.*s','account':'%.*s','kind':'%.*s',"
		"'name':'%.*s','text':'%.*s'%.*s}",
		w->list.n ? "," : "", resolved ? "resolved" : "firing", STR_ARG(p->type),
		STR_ARG(p->severity), STR_ARG(p->account), STR_ARG(p->kind), STR_ARG(p->name),
		STR_ARG(text), STR_ARG(id));
}

static struct str count_add(struct arena *a, struct str text, size_t count, const char *one,
                            const char *many)
{
	if (!count)
		return text;
	return arena_printf(a, "%.*s%s%zu %s", STR_ARG(text), text.n ? ", " : "", count,
	                    count == 1 ? one : many);
}

static const struct problem *incident_of(const struct problems *all)
{
	for (size_t i = 0; i < all->n; i++)
		if (is_incident(&all->v[i]))
			return &all->v[i];
	return NULL;
}

static struct str headline(struct arena *a, const struct alert_message *m)
{
	struct str text = count_add(a, STR(""), m->losses.n, "loss", "losses");
	const struct problem *down = incident_of(&m->firing), *up = incident_of(&m->resolved);

	if (down || up)
		return defuse(a, incident_headline(a, down ?: up, !down));
	text = count_add(a, text, m->firing.n, "problem", "problems");
	text = count_add(a, text, m->resolved.n, "resolved", "resolved");
	return text.n ? text : STR("test");
}

static bool is_teams(struct str host)
{
	return str_ends(host, STR(".logic.azure.com")) || str_ends(host, STR(".powerplatform.com"));
}

/* A workflow of Microsoft Teams answers any JSON with success, but shows only an Adaptive Card. A
 * TextRun has no Markdown, so users' text stays text. Slack and Mattermost would misread the key.
 */
static struct str teams_keys(struct arena *a, struct str title, struct str lines)
{
	return json_format(a,
	                   ",'type':'message','attachments':[{"
	                   "'contentType':'application/vnd.microsoft.card.adaptive',"
	                   "'content':{'type':'AdaptiveCard','version':'1.2','body':["
	                   "{'type':'RichTextBlock','inlines':["
	                   "{'type':'TextRun','weight':'Bolder','text':'%.*s'}]},"
	                   "{'type':'RichTextBlock','inlines':["
	                   "{'type':'TextRun','text':'%.*s'}]}]}}]",
	                   STR_ARG(title), STR_ARG(lines));
}

static void write_problems(struct writer *w, const struct problems *all, bool resolved,
                           bool incidents)
{
	for (size_t i = 0; i < all->n; i++)
		if (is_incident(&all->v[i]) == incidents)
			write_problem(w, &all->v[i], resolved, STR(""));
}

struct str alert_body(struct arena *a, struct str datacenter, struct str host,
                      const struct alert_message *m)
{
	struct str title = arena_printf(a, "triton %s: %s", defuse(a, str_head(datacenter, 64)).p,
	                                headline(a, m).p);
	struct writer w = { .a = a,
		            .lines = BUF_INIT(ALERT_TEXT_MAX),
		            .list = BUF_INIT(ALERT_BODY_MAX),
		            .room = ALERT_TEXT_MAX - title.n - 64 };
	struct str lines, chat, more, body;

	write_problems(&w, &m->firing, false, true);
	write_problems(&w, &m->resolved, true, true);
	write_problems(&w, &m->firing, false, false);
	for (size_t i = 0; i < m->losses.n; i++) {
		const struct problem p = loss_as_problem(&m->losses.v[i]);

		write_problem(&w, &p, false, m->losses.v[i].id);
	}
	write_problems(&w, &m->resolved, true, false);
	if (w.unwritten)
		buf_printf(&w.lines, "and %zu more; see triton status\n", w.unwritten);
	if (!w.lines.n)
		buf_puts(&w.lines, "Alerts reach this receiver.\n");
	chat = arena_printf(a, "%s\n```\n%.*s```", title.p, STR_ARG(buf_as_str(&w.lines)));
	lines = str_head(buf_as_str(&w.lines), w.lines.n - 1);
	more = is_teams(host) ? teams_keys(a, title, lines) : STR("");
	body = json_format(a,
	                   "{'datacenter':'%.*s','problems':[%.*s],'omitted':%zu,'title':'%s',"
	                   "'message':'%.*s','text':'%s','unfurl_links':false,'unfurl_media':false,"
	                   "'content':'%s','allowed_mentions':{'parse':[]},'flags':4%.*s}",
	                   STR_ARG(datacenter), STR_ARG(buf_as_str(&w.list)), w.unlisted, title.p,
	                   STR_ARG(lines), chat.p, chat.p, STR_ARG(more));
	buf_release(&w.lines);
	buf_release(&w.list);
	return body;
}
