/* GET /triton/v1/usage: what accounts used, added up over a time. `triton usage` shows it. */
#include "admin/admin.h"

#include "admin/account/accounts.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/map.h"
#include "codec/rec.h"
#include "store/view_records.h"

#include <errno.h>
#include <stdlib.h>

#define HOUR_NS (INT64_C(3600) * 1000000000)

struct sums { struct str account, account_id; struct usage_parts parts; };

struct summing {
	struct req     *r;
	struct view_txn t;
	struct str      login, id;                    /* only of this login, and only of this account; "": of all */
	struct map      by_account;                   /* "LOGIN ID" -> struct sums */
	struct strs     accounts;
	struct map      holders;                      /* login -> struct account, zeroed if there is none */
};

static const struct account *holder_of(struct summing *s, struct str login)
{
	struct arena *a = &s->r->arena;
	struct account *holder = map_get(&s->holders, login);

	if (!holder) {
		holder = arena_new(a, struct account);
		view_get(&s->t, a, key_make(a, KEY_ACCOUNT, login), account_fields, holder, NULL);
		map_put(&s->holders, login, holder);
	}
	return holder;
}

/* A total without an id is the present account's if that existed in its period, and can have containers without an id. */
static struct str id_inferred(struct summing *s, struct str login, struct str period)
{
	const struct account *holder = holder_of(s, login);
	auto_arena a = ARENA_INIT;

	return !holder->usage_by_id && str_cmp(period, str_head(usage_hour(&a, holder->created.ns), period.n)) >= 0 ? holder->id : STR_NONE;
}

/* `owner`: LOGIN or LOGIN/ID. */
static int record_add(struct summing *s, struct str period, struct str owner, struct str val, struct err *e)
{
	struct arena *a = &s->r->arena;
	struct usage_total t = { 0 };
	struct str login, id, name;
	struct sums *sums;

	str_cut(owner, '/', &login, &id);
	if (s->login.n && !str_eq(login, s->login))
		return 0;
	id = id.n ? id : id_inferred(s, login, period);
	if (s->id.n && !str_eq(id, s->id))
		return 0;
	if (rec_decode(a, arena_str(a, val), usage_total_fields, &t, e))
		return -1;
	name = arena_printf(a, "%.*s %.*s", STR_ARG(login), STR_ARG(id));
	sums = map_get(&s->by_account, name);
	if (!sums) {
		sums = arena_new(a, struct sums);
		*sums = (struct sums){ .account = arena_str(a, login), .account_id = arena_str(a, id) };
		map_put(&s->by_account, name, sums);
		strs_add(a, &s->accounts, name);
	}
	for (size_t i = 0; i < t.parts.n; i++)
		usage_parts_add(a, &sums->parts, &t.parts.v[i]);
	return 0;
}

/* Records "<prefix><period>/<account>" whose period begins in the time. */
static int periods_add(struct summing *s, const char *prefix, size_t period, struct str from, struct str to, struct err *e)
{
	struct arena *a = &s->r->arena;
	auto_records scan = view_keys_from(&s->t, str_of(prefix), arena_printf(a, "%s%.*s", prefix, STR_ARG(str_head(from, period))), e);
	int rc = 0;

	if (scan.failed)
		return -1;
	while (rc == 0 && view_keys_next(&scan)) {
		struct str begin = str_head(str_drop(scan.key, 2), period), account = str_drop(scan.key, 2 + period + 1);

		if (str_cmp(begin, str_head(to, period)) > 0 || (str_cmp(begin, str_head(to, period)) == 0 && period == USAGE_DAY))
			break;
		rc = record_add(s, begin, account, scan.val, e);
	}
	return rc;
}

static int by_login(const void *a, const void *b)
{
	return str_cmp(*(const struct str *)a, *(const struct str *)b);
}

static int64_t seconds(int64_t n, int64_t per)
{
	return n / per + (n % per * 2 >= per);
}

static void answer_make(struct summing *s, struct usage_answer *out)
{
	struct arena *a = &s->r->arena;
	size_t n = 0;

	if (s->accounts.n)
		qsort(s->accounts.v, s->accounts.n, sizeof(*s->accounts.v), by_login);
	for (size_t i = 0; i < s->accounts.n; i++)
		n += ((struct sums *)map_get(&s->by_account, s->accounts.v[i]))->parts.n;
	out->totals = (struct usage_lines){ arena_new_n(a, struct usage_line, n), 0 };
	for (size_t i = 0; i < s->accounts.n; i++) {
		const struct sums *sums = map_get(&s->by_account, s->accounts.v[i]);

		for (size_t k = 0; k < sums->parts.n; k++) {
			const struct usage_part *p = &sums->parts.v[k];

			out->totals.v[out->totals.n++] = (struct usage_line){ .account = sums->account, .account_id = sums->account_id, .package = p->package,
				.container_seconds = seconds(p->ms, 1000), .memory_mib_seconds = seconds(p->mib_ms, 1000),
				.cpu_seconds = seconds(p->cpu_us, 1000000), .received_bytes = p->received, .sent_bytes = p->sent };
		}
	}
}

static int time_of(struct req *r, const char *name, int64_t otherwise, int64_t *out, struct err *e)
{
	struct str text = req_query(r, name);

	*out = otherwise;
	return text.n && !clock_parse(text, out) && !clock_parse_date(text, out) ?
	       err_set(e, EINVAL, "%s: \"%.*s\" is no time", name, STR_ARG(str_head(text, 40))) : 0;
}

int usage_read(struct req *r, struct str account, int64_t since_ns, struct usage_answer *answer, struct err *e)
{
	struct summing s = { .r = r };
	struct usage_answer out = { 0 };
	struct str from, to;
	int rc;

	if (time_of(r, "from", 0, &out.from.ns, e) || time_of(r, "to", agreed_now_ns(), &out.to.ns, e))
		return -1;
	if (since_ns && out.from.ns < since_ns)
		out.from.ns = since_ns;
	from = out.from.ns > 0 ? usage_hour(&r->arena, out.from.ns) : STR("0000-00-00T00");
	to = usage_hour(&r->arena, out.to.ns - 1);    /* the hour that it lies in is in it, unless it only begins */
	if (api_view(r, &s.t, e))
		return -1;
	s.login = account_is_id(account) ? STR_NONE : account;
	s.id = s.login.n ? holder_of(&s, str_head(account, 64))->id : account;
	rc = periods_add(&s, "y/", USAGE_DAY, from, usage_hour(&r->arena, out.to.ns - 1 + 24 * HOUR_NS), e) ||
	     periods_add(&s, "Y/", USAGE_HOUR, from, to, e);
	view_end(&s.t);
	answer_make(&s, &out);
	map_release(&s.by_account);
	map_release(&s.holders);
	*answer = out;
	return rc ? -1 : 0;
}

int admin_usage(struct req *r, struct err *e)
{
	struct str account = req_query(r, "account");
	struct usage_answer out;

	if (!account.n && !who(r)->operator_)
		account = who(r)->login;
	if (account.n && admin_own_or_operator(r, &account, e))
		return -1;
	return usage_read(r, account, 0, &out, e) ? -1 : reply(r, 200, usage_answer_fields, &out, e);
}
