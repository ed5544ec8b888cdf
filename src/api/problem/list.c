#include "api/problem/list.h"

#include "api/auth/resource.h"
#include "base/agreed_time.h"
#include "codec/rec.h"

enum audience { OPERATORS, ACCOUNTS };

/* Causes come before their effects, since the list keeps this order within a level. */
static const struct problem_type {
	const char *name;
	problem_finder *find;
	enum audience audience;
} types[] = {
	{ PROBLEM_NODE_DOWN, find_nodes_down, OPERATORS },
	{ "disk", find_full_disks, OPERATORS },
	{ "raid", find_raid_problems, OPERATORS },
	{ "filesystem", find_damaged_filesystems, OPERATORS },
	{ "host", find_host_problems, OPERATORS },
	{ "clock", find_wrong_clocks, OPERATORS },
	{ "encryption", find_encryption_problems, OPERATORS },
	{ "door", find_closed_doors, OPERATORS },
	{ "ca", find_expiring_ca, OPERATORS },
	{ "service", find_service_problems, ACCOUNTS },
	{ "job", find_failed_jobs, ACCOUNTS },
	{ "shared-writes", find_shared_writes, ACCOUNTS },
	{ "certificate", find_certificate_problems, ACCOUNTS },
	{ "copies", find_single_copies, ACCOUNTS },
	{ "snapshot", find_old_snapshots, ACCOUNTS },
	{ "backup", find_backup_problems, OPERATORS },
	{ "objects", find_object_problems, OPERATORS },
	{ "images", find_image_problems, OPERATORS },
	{ "receiver", find_failing_receivers, ACCOUNTS },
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

int problem_each(struct problem_search *s, const char *key, const struct field *f, size_t size,
                 problem_visit *visit, struct err *e)
{
	struct arena *outer = s->a;
	struct str prefix =
		s->account.n ? key_prefix(outer, key, s->account) : arena_printf(outer, "%s/", key);
	struct view_scan scan;
	struct str found, val;
	int rc = 0;

	if (view_scan(s->t, &scan, prefix, e))
		return -1;
	while (!rc && view_next(&scan, &found, &val)) {
		auto_arena one = ARENA_INIT;
		void *record = arena_alloc(&one, size);

		s->a = &one;
		rc = rec_decode(&one, val, f, record, e) ?: visit(s, record, e);
		s->a = outer;
	}
	view_scan_end(&scan);
	return rc;
}

static int search_type(struct problem_search *s, const struct problem_type *type, struct err *e)
{
	auto_arena scratch = ARENA_INIT;
	size_t first = s->found.n;
	int rc;

	s->a = &scratch;
	s->count = 0;
	rc = type->find(s, e);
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
