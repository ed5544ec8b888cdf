#include "api/problem/list.h"

#include "api/auth/resource.h"
#include "base/agreed_time.h"
#include "codec/rec.h"
#include "store/view_records.h"

enum audience { OPERATORS, ACCOUNTS };

/* Causes come before their effects, since the list keeps this order within a level. */
static const struct problem_type {
	const char *name;
	enum audience audience;
	problem_finder *find;
	node_check *check_node; /* instead of `find` */
} types[] = {
	{ PROBLEM_NODE_DOWN, OPERATORS, .check_node = check_node_down },
	{ "disk", OPERATORS, .check_node = check_node_disk },
	{ "raid", OPERATORS, .check_node = check_node_raid },
	{ "filesystem", OPERATORS, .check_node = check_node_filesystem },
	{ "host", OPERATORS, .check_node = check_node_host },
	{ "clock", OPERATORS, .check_node = check_node_clock },
	{ "encryption", OPERATORS, .find = find_encryption_problems },
	{ "door", OPERATORS, .find = find_closed_doors },
	{ "ca", OPERATORS, .find = find_expiring_ca },
	{ "service", ACCOUNTS, .find = find_service_problems },
	{ "job", ACCOUNTS, .find = find_failed_jobs },
	{ "shared-writes", ACCOUNTS, .find = find_shared_writes },
	{ "certificate", ACCOUNTS, .find = find_certificate_problems },
	{ "copies", ACCOUNTS, .find = find_single_copies },
	{ "snapshot", ACCOUNTS, .find = find_old_snapshots },
	{ "backup", OPERATORS, .find = find_backup_problems },
	{ "objects", OPERATORS, .find = find_object_problems },
	{ "images", OPERATORS, .find = find_image_problems },
	{ "receiver", ACCOUNTS, .find = find_failing_receivers },
	{ 0 },
};

static void append(struct problem_search *s, struct problem p)
{
	p.text = str_head(p.text, PROBLEM_TEXT_MAX);
	p.severity = problem_severity(p.level);
	s->found.v = arena_more(s->lasting, s->found.v, s->found.n, sizeof p);
	rec_copy(s->lasting, problem_fields, &s->found.v[s->found.n++], &p);
}

void problem_report(struct problem_search *s, struct problem p)
{
	if ((!s->account.n || str_eq(s->account, p.account)) && s->count++ < PROBLEMS_MAX)
		append(s, p);
}

void problem_reportf(struct problem_search *s, struct problem p, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	p.text = arena_vprintf(s->a, fmt, args);
	va_end(args);
	problem_report(s, p);
}

int problem_each(struct problem_search *s, const char *key, const struct field *f, size_t size,
                 problem_visit *visit, struct err *e)
{
	struct arena *outer = s->a;
	struct str prefix =
		s->account.n ? key_prefix(outer, key, s->account) : arena_printf(outer, "%s/", key);
	auto_records all = view_records(s->t, prefix, f, e);
	void *record = arena_alloc(outer, size);
	int rc = 0;

	s->a = &all.a;
	while (!rc && view_records_next(&all, record, size))
		rc = visit(s, record, e);
	s->a = outer;
	return all.failed ? -1 : rc;
}

static void check_nodes(struct problem_search *s, node_check *check)
{
	for (size_t i = 0; i < s->dc->nodes.n; i++) {
		const struct node_status *n = &s->dc->nodes.v[i];
		struct problem p = { .kind = STR("node"), .name = n->name };

		check(s->a, n, &p);
		if (p.text.n)
			problem_report(s, p);
	}
}

static int search_type(struct problem_search *s, const struct problem_type *type, struct err *e)
{
	auto_arena scratch = ARENA_INIT;
	size_t first = s->found.n;
	int rc = 0;

	s->a = &scratch;
	s->count = 0;
	if (type->find)
		rc = type->find(s, e);
	else
		check_nodes(s, type->check_node);
	s->a = NULL;
	if (s->count > PROBLEMS_MAX)
		append(s, (struct problem){
				  .kind = STR(PROBLEM_LEFT_OUT),
				  .text = arena_printf(&scratch,
		                                       "%zu more problems of type %s are left out",
		                                       s->count - PROBLEMS_MAX, type->name) });
	for (size_t i = first; i < s->found.n; i++)
		s->found.v[i].type = str_of(type->name);
	return rc;
}

/* A user sees a problem if it may look at the object. */
static bool is_visible(struct req *r, const struct problem *p)
{
	if (!who(r)->user.n)
		return true;
	if (str_is(p->kind, "service"))
		return resource_allows(r, "getservice", "services", p->name);
	if (str_is(p->kind, "volume"))
		return resource_allows(r, "getvolume", "volumes", p->name);
	if (str_is(p->kind, "receiver"))
		return resource_allows(r, "listalerts", "alerts", STR_NONE);
	return resource_allows(r, "listmachines", "machines", STR_NONE);
}

static int search(struct req *r, const struct status *dc, struct problems *out, struct err *e)
{
	auto_view t = { 0 };
	struct problem_search s = { .t = &t,
		                    .account = dc ? STR_NONE : who(r)->login,
		                    .now_ns = agreed_now_ns(),
		                    .dc = dc,
		                    .api = api_of(r),
		                    .lasting = &r->arena };

	if (api_view(r, &t, e))
		return -1;
	for (const struct problem_type *type = types; type->name; type++)
		if ((dc || type->audience == ACCOUNTS) && search_type(&s, type, e))
			return -1;
	view_end(&t);
	*out = (struct problems){ .v = arena_new_n(&r->arena, struct problem, s.found.n) };
	for (int level = PROBLEM_CRITICAL; level >= PROBLEM_NOTICE; level--)
		for (const struct problem *p = s.found.v; p < s.found.v + s.found.n; p++)
			if (p->level == level && is_visible(r, p))
				out->v[out->n++] = *p;
	return 0;
}

int problems_read_own(struct req *r, struct problems *out, struct err *e)
{
	return search(r, NULL, out, e);
}

int problems_read(struct req *r, const struct status *dc, struct problems *out, struct err *e)
{
	struct status own = { 0 };

	if (!who(r)->operator_)
		return search(r, NULL, out, e);
	if (!dc && status_survey(r, ASK_LIVE_NODES, &own, e))
		return -1;
	return search(r, dc ?: &own, out, e);
}
