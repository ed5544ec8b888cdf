/* The state in which every run should end. The data center judges its own part, as problems in
 * `triton status`, so the two cannot disagree. */
#include "tool/install/install.h"

#include "base/clock.h"
#include "tool/docker_context.h"
#include "tool/managers.h"

#include <errno.h>

#define STALL_MS  120000
#define POLL_MS   1000
#define REPORT_MS 10000

void patience_renew(struct patience *p)
{
	p->until_ms = clock_mono_ms() + STALL_MS;
}

bool patience_wait(struct install *i, struct patience *p, int64_t left, const char *what)
{
	int64_t now_ms = clock_mono_ms();

	if (!p->until_ms)
		p->reported_ms = now_ms;
	if (!p->until_ms || left < p->least) {
		p->least = left;
		patience_renew(p);
	}
	if (now_ms - p->reported_ms >= REPORT_MS) {
		p->reported_ms = now_ms;
		install_say(i, "      %s: %lld", what, (long long)left);
	}
	clock_sleep_ms(POLL_MS);
	return now_ms < p->until_ms;
}

/* Nothing is waited for while a node is down, since its copies are expected back. */
static int64_t copies_to_make(const struct status *s)
{
	int64_t managers = 0;

	for (size_t k = 0; k < s->nodes.n; k++) {
		if (str_is(s->nodes.v[k].state, "lost"))
			return 0;
		managers += str_is(s->nodes.v[k].role, "manager");
	}
	return s->storage.degraded + s->images_short_of_copies +
	       (s->nodes.n > 1 ? s->mirrors.degraded : 0) +
	       (managers >= INSTALL_MANAGERS && s->state.voters < INSTALL_MANAGERS);
}

static int await_copies(struct install *i, struct err *e)
{
	const struct status *s = &i->dc.status;
	struct patience p = { 0 };

	while (copies_to_make(s) && patience_wait(i, &p, copies_to_make(s), "copies to make"))
		if (survey_status(i, e))
			return -1;
	return 0;
}

/* A server that leaves in good order is one of the hosts. */
static bool recovers_from_loss(const struct install *i)
{
	EACH_LEAVER (l, i)
		if (!l->host)
			return true;
	return i->flags.restore;
}

/* A lost image is not waited for, and other services may need the one that lacks it. */
static int await_services(struct install *i, struct err *e)
{
	const struct status *s = &i->dc.status;
	struct patience p = { 0 };

	while (s->services_down.n && !s->services_lack_images &&
	       patience_wait(i, &p, (int64_t)s->services_down.n, "services to start"))
		if (survey_status(i, e))
			return -1;
	return 0;
}

static void check_login(struct install *i, const struct login *l, struct strs *unmet)
{
	enum profile_health health;
	struct profile p;

	if (!l->name || profile_load(i->a, l->name, &p, NULL))
		return;
	health = profile_try(i->a, &p);
	if (health == PROFILE_WORKS)
		profile_update(i->a, &p,
		               &(struct err){ 0 }); /* it has learned of the new managers */
	if (health == PROFILE_REJECTED)
		strs_add(i->a, unmet,
		         arena_printf(
				 i->a,
				 "Profile %s: its key is no longer on the account; to get a new "
				 "one, delete %.*s and that key's file (install makes "
				 "~/.ssh/triton-%s), and repeat this command",
				 l->name, STR_ARG(p.dir), l->name));
	else if (health == PROFILE_UNANSWERED)
		strs_add(i->a, unmet,
		         arena_printf(i->a,
		                      "Profile %s: %.*s does not answer; admit that port in your "
		                      "server's and your provider's firewall",
		                      l->name, STR_ARG(p.docker_host)));
	else if (docker_context_is_stale(i->a, &p))
		strs_add(i->a, unmet,
		         arena_printf(i->a,
		                      "Docker context " DOCKER_CONTEXT_PREFIX "%s: docker cannot "
		                      "update it; remove it, and repeat this command",
		                      l->name));
}

bool workloads_have_problems(const struct install *i)
{
	const struct problems *all = &i->dc.status.problems;

	for (const struct problem *p = all->v; p < all->v + all->n; p++)
		if ((str_is(p->kind, "service") || str_is(p->kind, "container")) &&
		    !str_eq(p->severity, problem_severity(PROBLEM_NOTICE)))
			return true;
	return false;
}

int end_state_check(struct install *i, struct strs *unmet, struct err *e)
{
	const struct problems *all = &i->dc.status.problems;

	if ((i->has_new_nodes || i->leavers.n) && await_copies(i, e))
		return -1;
	if (recovers_from_loss(i) && await_services(i, e))
		return -1;
	for (const struct problem *p = all->v; p < all->v + all->n; p++) {
		struct str text = install_advice(i, p->text);

		if (!str_eq(p->severity, problem_severity(PROBLEM_NOTICE)))
			strs_add(i->a, unmet,
			         arena_printf(i->a, "%s: %.*s", problem_subject(i->a, p).p,
			                      STR_ARG(text)));
	}
	check_login(i, &i->operator_, unmet);
	check_login(i, &i->ordinary, unmet);
	return 0;
}

int end_state_check_workloads(struct install *i, struct err *e)
{
	const struct status *s = &i->dc.status;

	if (!recovers_from_loss(i))
		return 0;
	if (s->services_lack_images || (i->lacks_images && workloads_have_problems(i)))
		return err_set(
			e, ENODATA,
			"images were lost with the nodes, and not everything runs; deploy each "
			"site that is down again from its folder, or build or pull its images");
	if (s->services_down.n)
		return err_set(e, EAGAIN, "`triton status` says why these services do not run: %s",
		               arena_cstr(i->a, strs_join(i->a, &s->services_down, ' ')));
	return 0;
}
