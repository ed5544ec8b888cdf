#include "store/event.h"

#include "codec/rec.h"
#include "model/keys.h"
#include "store/cmd.h"

#include <errno.h>

struct str event_key(struct arena *a, int64_t revision, int64_t n)
{
	return arena_printf(a, "e/%020lld/%06lld", (long long)revision, (long long)n);
}

struct moment { struct field_time time; };
static const struct field moment_fields[] = { FIELD(7, moment, time, "time", 0), FIELD_END }; /* of struct event */

struct newest { struct arena *a; struct moment m; };

static int newest_one(void *ctx, struct str key, struct str val)
{
	struct newest *n = ctx;
	struct err ignored;

	(void)key;
	return rec_decode(n->a, val, moment_fields, &n->m, &ignored) ? 0 : 1;
}

int64_t event_newest_time(struct txn *t)
{
	auto_arena a = ARENA_INIT;
	struct newest n = { .a = &a };

	txn_scan_down(t, STR("e/"), STR("e/~"), newest_one, &n, NULL);
	return n.m.time.ns;
}

/* Each has a time of its own, later than that of the one before: a client goes on after the one it saw last. The clock may be another
 * leader's, or have been set back. One that lies further ahead than events are kept came of a wrong clock: all after it would have its time. */
int event_time(struct command_env *c, int64_t *ns, struct err *e)
{
	struct newest n = { .a = c->a };

	if (txn_scan_down(c->t, STR("e/"), STR("e/~"), newest_one, &n, e) < 0)
		return -1;
	*ns = c->now_ns > n.m.time.ns || n.m.time.ns - c->now_ns > EVENT_KEEP_NS ? c->now_ns : n.m.time.ns + 1;
	return 0;
}

int event_put(struct command_env *c, struct event *ev, struct err *e)
{
	if (event_time(c, &ev->time.ns, e))
		return -1;
	if (!ev->account.p)
		ev->account = c->account;
	if (role_tags_follow(c, ev, e))
		return -1;
	return txn_put(c->t, event_key(c->a, c->revision, (*c->event_n)++), event_fields, ev, e);
}

int event_add(struct command_env *c, const char *type, const char *action, struct str id, struct str from,
              const struct pairs *attributes, struct err *e)
{
	struct event ev = { .type = str_of(type), .action = str_of(action), .id = id, .from = from };

	if (attributes)
		ev.attributes = *attributes;
	return event_put(c, &ev, e);
}

void event_labels(struct arena *a, const struct pairs *labels, struct pairs *attributes)
{
	size_t room = EVENT_LABELS;

	for (size_t i = 0; i < labels->n; i++) {
		const struct pair *l = &labels->v[i];
		size_t n = l->key.n + l->val.n + sizeof *l;

		if (n > room)
			continue;
		room -= n;
		pairs_set(a, attributes, l->key, l->val);
	}
}

static int container_event_put(struct command_env *c, const struct container *ct, const char *action,
                               const struct pairs *extra, bool probe, struct err *e)
{
	struct pairs at = { 0 };

	event_labels(c->a, &ct->config.labels, &at);
	for (size_t i = 0; extra && i < extra->n; i++)
		pairs_set(c->a, &at, extra->v[i].key, extra->v[i].val);
	pairs_set(c->a, &at, STR("image"), ct->config.image);
	pairs_set(c->a, &at, STR("name"), ct->name);
	return event_put(c, &(struct event){ .type = STR("container"), .action = str_of(action), .id = ct->id,
	                 .account = ct->account, .from = ct->config.image, .attributes = at, .probe = probe }, e);
}

int event_container(struct command_env *c, const struct container *ct, const char *action,
                    const struct pairs *extra, struct err *e)
{
	return container_event_put(c, ct, action, extra, false, e);
}

int event_probe(struct command_env *c, const struct container *ct, const char *action,
                const struct pairs *extra, struct err *e)
{
	return container_event_put(c, ct, action, extra, true, e);
}

/* Events are numbered by revision, so their count is not known without a scan. What is old by time goes, and what is
 * more than EVENT_KEEP revisions behind: a batch with many events keeps more of them, which the step bounds. */
struct trim {
	struct command_env *c;
	struct strs         keys;
	int64_t             oldest_ns, oldest_revision, over;  /* over: bytes too many */
	size_t              most;
};

static int trim_one(void *ctx, struct str key, struct str val)
{
	struct trim *t = ctx;
	struct str rest = str_drop(key, 2), head, tail;
	uint64_t revision;
	struct event ev = { 0 };

	if (!str_cut(rest, '/', &head, &tail))
		return 1;
	while (head.n > 1 && head.p[0] == '0')
		head = str_drop(head, 1);
	if (!str_to_u64(head, &revision))
		return 1;
	if ((int64_t)revision >= t->oldest_revision && t->over <= 0 &&
	    (rec_decode(t->c->a, arena_str(t->c->a, val), event_fields, &ev, NULL) || ev.time.ns >= t->oldest_ns))
		return 1;
	t->over -= (int64_t)(key.n + val.n);
	strs_add(t->c->a, &t->keys, arena_str(t->c->a, key));
	return t->keys.n >= t->most;
}

int event_trim(struct command_env *c, struct err *e)
{
	struct trim t = { .c = c, .oldest_ns = c->now_ns - EVENT_KEEP_NS, .oldest_revision = c->revision - EVENT_KEEP,
		.over = txn_held(c->t, STR("")) - EVENT_BYTES, .most = EVENT_TRIM_STEP + 2 * (size_t)*c->event_n };

	if (txn_scan(c->t, STR("e/"), STR_NONE, trim_one, &t, e) < 0)
		return -1;
	for (size_t i = 0; i < t.keys.n; i++)
		if (txn_del(c->t, t.keys.v[i], e))
			return -1;
	return 0;
}
