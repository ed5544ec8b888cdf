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

/* Reads the newest event that can be decoded. Without one, `m` keeps its zeros. */
static int newest_read(struct txn *t, struct arena *a, struct moment *m, struct err *e)
{
	auto_scan s = scan_keys_below(t, STR("e/"), STR("e/~"), e);

	while (scan_keys_next(&s))
		if (rec_decode(a, s.val, moment_fields, m, NULL) == 0)
			break;
	return s.rc;
}

int64_t event_newest_time(struct txn *t)
{
	auto_arena a = ARENA_INIT;
	struct moment m = { 0 };

	newest_read(t, &a, &m, NULL);
	return m.time.ns;
}

/* Each has a time of its own, later than that of the one before: a client goes on after the one it saw last. The clock may be another
 * leader's, or have been set back. One that lies further ahead than events are kept came of a wrong clock: all after it would have its time. */
int event_time(struct command_env *c, int64_t *ns, struct err *e)
{
	struct moment m = { 0 };

	if (newest_read(c->t, c->a, &m, e))
		return -1;
	*ns = c->now_ns > m.time.ns || m.time.ns - c->now_ns > EVENT_KEEP_NS ? c->now_ns : m.time.ns + 1;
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
