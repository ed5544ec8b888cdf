#include "unit/api/problem/reader.h"

#include "api/problem/list.h"
#include "api/problem/losses.h"
#include "api/service/services.h"
#include "unit/test.h"

static const char *lines_of(struct view *view, struct arena *a, struct principal *reader,
                            const struct status *dc, bool only_urgent)
{
	struct api api = { .view = view };
	struct listener listener = { .ctx = &api };
	struct req r = { .listener = &listener, .principal = reader };
	struct str lines = STR("");
	struct problems all;
	struct err e;

	REQUIRE_OK(problems_read(&r, dc, &all, &e), e);
	for (const struct problem *p = all.v; p < all.v + all.n; p++)
		if (!only_urgent || (p->level != PROBLEM_NOTICE && p->wait != WAIT_LONG))
			lines = arena_printf(a, "%s%.*s %.*s: %.*s\n", lines.p, STR_ARG(p->type),
			                     STR_ARG(p->name), STR_ARG(p->text));
	arena_release(&r.arena);
	return lines.p;
}

const char *reader_problems(struct view *view, struct arena *a, struct str login)
{
	return lines_of(view, a, &(struct principal){ .login = login }, NULL, false);
}

const char *reader_losses(struct view *view, struct arena *a, struct str login)
{
	struct api api = { .view = view };
	struct listener listener = { .ctx = &api };
	struct principal reader = { .login = login, .operator_ = str_is(login, OPERATOR_ACCOUNT) };
	struct req r = { .listener = &listener, .principal = &reader };
	struct str lines = STR("");
	struct losses all;
	struct err e;

	REQUIRE_OK(losses_read(&r, (struct loss_query){ 0 }, &all, &e), e);
	for (const struct loss *l = all.v; l < all.v + all.n; l++)
		lines = arena_printf(a, "%s%.*s %.*s %.*s: %.*s\n", lines.p, STR_ARG(l->kind),
		                     STR_ARG(l->name), STR_ARG(l->effect), STR_ARG(l->text));
	arena_release(&r.arena);
	return lines.p;
}

const char *reader_all_problems(struct view *view, struct arena *a, const struct status *dc)
{
	struct principal admin = { .login = STR("admin"), .operator_ = true, .stale = !dc->quorum };

	return lines_of(view, a, &admin, dc, false);
}

const char *reader_urgent_problems(struct view *view, struct arena *a, const struct status *dc)
{
	struct principal admin = { .login = STR("admin"), .operator_ = true };

	return lines_of(view, a, &admin, dc, true);
}

struct tasks reader_tasks(struct view *view, struct arena *a, struct service s)
{
	auto_view t = { 0 };
	struct tasks all;
	struct err e;

	REQUIRE_OK(view_begin(view, &t, &e), e);
	REQUIRE_OK(service_tasks(a, &t, &s, &all, &e), e);
	return all;
}

struct service_progress reader_progress(struct view *view, struct arena *a, struct service s)
{
	struct service_progress progress;
	auto_view t = { 0 };
	struct err e;

	REQUIRE_OK(view_begin(view, &t, &e), e);
	REQUIRE_OK(service_progress_read(&t, a, &s, &progress, &e), e);
	return progress;
}
