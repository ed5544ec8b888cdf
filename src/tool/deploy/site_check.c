/* A deploy that changes nothing is no operation, so its client checks the sites. */
#include "tool/deploy/deploy.h"

#include "base/clock.h"
#include "http/resolve.h"

struct local {
	struct run run; /* first, so that its callbacks find the rest */
	struct watcher watcher;
};

static const struct json *show(struct local *l, struct arena *a)
{
	const struct operation_view view = { .first = l->watcher.lines, .with_output = true };
	const struct json *op = json_parse(a, operation_json(a, &l->run.op, view), NULL);

	watcher_show(&l->watcher, op);
	return op;
}

static int report(struct run *r, struct err *e)
{
	struct local *l = (struct local *)r;
	auto_arena a = ARENA_INIT;

	show(l, &a);
	(void)e;
	return 0;
}

static int rest(struct run *r, int ms, struct err *e)
{
	auto_arena a = ARENA_INIT;

	(void)e;
	show((struct local *)r, &a);
	clock_sleep_ms(ms);
	return 0;
}

static void local_init(struct local *l, struct deploy *d, const struct operation_request *q)
{
	struct strs addresses = { 0 };
	struct err unknown;

	resolve_host(d->a, d->admin.http.host.n ? d->admin.http.host : STR("localhost"), &addresses,
	             &unknown);
	*l = (struct local){ .run = { .dc = d->dc,
		                      .op = { .project = str_of(d->project.name),
		                              .began.ns = clock_wall_ns() },
		                      .request = *q,
		                      .report = report,
		                      .wait = rest,
		                      .door_address = strs_join(d->a, &addresses, ' ') },
		             .watcher.d = d };
}

int sites_verify_here(struct deploy *d, struct err *e)
{
	const struct operation_request q = deploy_request(d);
	struct local l;
	int rc;

	local_init(&l, d, &q);
	rc = sites_verify(&l.run, e);
	for (size_t i = 0; i < l.run.op.progress.warnings.n; i++)
		note(&d->findings, "%s", l.run.op.progress.warnings.v[i].p);
	arena_release(&l.run.lasting);
	return rc;
}
