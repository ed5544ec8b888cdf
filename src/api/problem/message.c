#include "api/problem/message.h"

#include "base/buf.h"
#include "codec/json_format.h"

#include <ctype.h>
#include <sys/param.h>

#define LONG_PERIODS   15 /* of WAIT_LONG */
#define LINE_MAX_BYTES 500
#define LIST_MAX_BYTES 12000 /* of the problems in JSON; one more may exceed it */

/* --- what to send --- */

struct change {
	const struct problem *problem;
	bool resolved;
	int64_t due_ms;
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
	int64_t since_ms = (int64_t)map_count(pl->was, key) ?: pl->in->now_ms;

	map_count_set(&pl->since, key, (size_t)since_ms);
	change.due_ms = since_ms + wait_ms;
	if (!strs_has(&pl->in->silenced, p->name) && !strs_has(&pl->in->silenced, p->type))
		ARENA_APPEND(pl->a, &pl->changes, change);
}

static void note_change(struct planner *pl, const struct problem *p, bool resolved, int64_t wait_ms)
{
	note(pl, (struct change){ .problem = p, .resolved = resolved }, wait_ms);
}

static void note_losses(struct planner *pl)
{
	const struct losses *all = &pl->in->losses;
	struct problem *as_problems = arena_new_n(pl->a, struct problem, all->n);

	for (size_t i = 0; i < all->n; i++) {
		as_problems[i] = loss_as_problem(&all->v[i]);
		note(pl, (struct change){ .problem = &as_problems[i], .loss = &all->v[i] }, 0);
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

static void find_changes(struct planner *pl)
{
	static const int periods[] = {
		[WAIT_USUAL] = 1, [WAIT_NONE] = 0, [WAIT_LONG] = LONG_PERIODS
	};
	const struct alert_input *in = pl->in;
	size_t open = in->open.n;

	for (struct problem *p = in->open.v; p < in->open.v + in->open.n; p++)
		map_put(&pl->open, identity(pl->a, p), p);
	for (struct problem *p = in->found.v; p < in->found.v + in->found.n; p++) {
		const struct problem *told = lookup(pl, &pl->open, *p);

		if (p->level == PROBLEM_NOTICE || map_put(&pl->found, identity(pl->a, p), p))
			continue;
		if (told ? p->level > told->level : open++ < ALERT_OPEN_MAX)
			note_change(pl, p, false, periods[p->wait] * in->period_ms);
	}
	for (const struct problem *p = in->open.v; p < in->open.v + in->open.n; p++)
		if (!may_persist(pl, p))
			note_change(pl, p, true, in->period_ms / 2);
}

/* The first change waits up to half a period for those that follow it. So a lost node and all that
 * it takes down are one message. */
static bool is_due(const struct planner *pl)
{
	int64_t first_ms = INT64_MAX, last_ms = 0;

	for (size_t i = 0; i < pl->changes.n; i++)
		first_ms = MIN(first_ms, pl->changes.v[i].due_ms);
	for (size_t i = 0; i < pl->changes.n; i++)
		if (pl->changes.v[i].due_ms - first_ms <= pl->in->period_ms / 2)
			last_ms = MAX(last_ms, pl->changes.v[i].due_ms);
	return pl->changes.n && last_ms <= pl->in->now_ms;
}

static void compose(struct planner *pl, struct alert_message *out)
{
	const struct problems *open = &pl->in->open;

	for (const struct change *c = pl->changes.v; c < pl->changes.v + pl->changes.n; c++) {
		struct problem brief = *c->problem;

		if (c->due_ms > pl->in->now_ms)
			continue;
		if (c->loss) {
			ARENA_APPEND(pl->a, &out->losses, *c->loss);
			out->losses_sent = MAX(out->losses_sent, c->loss->revision);
			continue;
		}
		map_del(&pl->open, identity(pl->a, c->problem));
		brief.text = STR_NONE;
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

/* `loss` is the id of the one that it stands for, or empty. */
static void write_problem(struct writer *w, const struct problem *p, bool resolved, struct str loss)
{
	struct str id = loss.n ? json_format(w->a, ",'loss':'%.*s'", STR_ARG(loss)) : STR("");
	struct str subject = problem_subject(w->a, p), text = str_head(p->text, LINE_MAX_BYTES);
	struct str line =
		resolved ? arena_printf(w->a, "resolved: %s (%.*s)", subject.p, STR_ARG(p->type))
			 : arena_printf(w->a, "%.*s: %s: %.*s", STR_ARG(p->severity), subject.p,
	                                STR_ARG(text));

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

static struct str headline(struct arena *a, const struct alert_message *m)
{
	struct str text = count_add(a, STR(""), m->losses.n, "loss", "losses");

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

	for (size_t i = 0; i < m->firing.n; i++)
		write_problem(&w, &m->firing.v[i], false, STR(""));
	for (size_t i = 0; i < m->losses.n; i++) {
		const struct problem p = loss_as_problem(&m->losses.v[i]);

		write_problem(&w, &p, false, m->losses.v[i].id);
	}
	for (size_t i = 0; i < m->resolved.n; i++)
		write_problem(&w, &m->resolved.v[i], true, STR(""));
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
