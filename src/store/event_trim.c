/* Which events go: those that are too old, and the oldest of the accounts that have most. */
#include "store/event_trim.h"

#include "base/map_values.h"
#include "base/portion.h"
#include "base/version.h"
#include "codec/rec.h"
#include "model/keys.h"
#include "store/cmd.h"

#include <sys/param.h>

#define EXPIRE_STEP 256  /* deletions in one batch, and two more for each event of it */
#define THIN_STEP   8192 /* deletions in one batch */

struct brief {
	struct str account;
	struct field_time time;
};

static const struct field brief_fields[] = { /* of event_fields */
	                                     FIELD(4, brief, account, "account", 0),
	                                     FIELD(7, brief, time, "time", 0), FIELD_END
};

struct trim {
	struct command_env *c;
	struct strs doomed;
	bool by_account; /* else all events count as one account's */
	struct map held; /* weights by account */
	size_t weight, level;
};

/* One that cannot be read is nobody's, and old. */
static struct brief brief_of(struct trim *t, struct str val)
{
	struct brief b = { .account = STR("") };

	if (rec_decode(t->c->a, val, brief_fields, &b, NULL))
		b.time.ns = 0;
	if (!t->by_account)
		b.account = STR("");
	return b;
}

static size_t weight_of(struct str key, struct str val)
{
	return MAX(key.n + val.n, (size_t)EVENT_WEIGHT_MIN);
}

static int doomed_delete(struct trim *t, struct err *e)
{
	for (size_t i = 0; i < t->doomed.n; i++)
		if (txn_del(t->c->t, t->doomed.v[i], e))
			return -1;
	return 0;
}

static int doom_expired(struct trim *t, struct err *e)
{
	auto_scan s = scan_keys(t->c->t, STR(KEY_EVENT "/"), e);
	size_t most = EXPIRE_STEP + 2 * (size_t)*t->c->event_n;

	while (t->doomed.n < most && scan_keys_next(&s) &&
	       brief_of(t, s.val).time.ns < t->c->now_ns - EVENT_KEEP_NS)
		strs_add(t->c->a, &t->doomed, arena_str(t->c->a, s.key));
	return s.rc;
}

static int weigh_all(struct trim *t, struct err *e)
{
	auto_scan s = scan_keys(t->c->t, STR(KEY_EVENT "/"), e);

	while (scan_keys_next(&s)) {
		portion_add(&t->held, brief_of(t, s.val).account, weight_of(s.key, s.val));
		t->weight += weight_of(s.key, s.val);
	}
	return s.rc;
}

static int doom_excess(struct trim *t, struct err *e)
{
	auto_scan s = scan_keys(t->c->t, STR(KEY_EVENT "/"), e);

	while (t->doomed.n < THIN_STEP && t->weight > EVENT_ACCOUNT_BYTES && scan_keys_next(&s)) {
		size_t weight = weight_of(s.key, s.val);

		t->weight -= weight;
		if (portion_take_above(&t->held, brief_of(t, s.val).account, weight, t->level))
			strs_add(t->c->a, &t->doomed, arena_str(t->c->a, s.key));
	}
	return s.rc;
}

/* Lets view_has_events_since() know of the gaps. */
static int gap_note(struct command_env *c, struct str key, struct err *e)
{
	struct str noted;

	if (txn_get_raw(c->t, STR(KEY_EVENT_GAP), &noted, NULL) == 1 && str_cmp(noted, key) > 0)
		return 0;
	return txn_put_raw(c->t, STR(KEY_EVENT_GAP), key, e);
}

/* Returns 1 if there is more to do. A node of 0.8.0 would not notice gaps. */
static int thin(struct command_env *c, struct err *e)
{
	struct trim t = { .c = c, .by_account = records_known(c, RECORDS_0_9) };
	int rc = weigh_all(&t, e);

	t.level = MIN(portion_level(&t.held, EVENT_BYTES), (size_t)EVENT_ACCOUNT_BYTES);
	if (rc == 0)
		rc = doom_excess(&t, e);
	map_release(&t.held);
	if (rc < 0 || doomed_delete(&t, e) ||
	    (t.by_account && t.doomed.n && gap_note(c, t.doomed.v[t.doomed.n - 1], e)))
		return -1;
	return t.doomed.n == THIN_STEP;
}

/* Takes the weight of this batch's events off the leeway. */
static int count_new(struct command_env *c, int64_t *leeway, struct err *e)
{
	auto_scan s = scan_keys_from(c->t, STR(KEY_EVENT "/"), event_key(c->a, c->revision, 0), e);

	while (scan_keys_next(&s))
		*leeway -= (int64_t)weight_of(s.key, s.val);
	return s.rc;
}

int event_trim(struct command_env *c, int64_t *leeway, struct err *e)
{
	struct trim old = { .c = c };
	int more;

	if (doom_expired(&old, e) || doomed_delete(&old, e) || count_new(c, leeway, e))
		return -1;
	if (*leeway > 0)
		return 0;
	more = thin(c, e);
	*leeway = more ? 0 : EVENT_LEEWAY;
	return more < 0 ? -1 : 0;
}
