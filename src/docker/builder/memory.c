/* The memory of a step for which nobody named a size. It is booked and billed as the default
 * package, and may borrow what its node has not reserved, as far as the account's limit allows. */
#include "docker/builder/run.h"

#include "base/budget.h"
#include "base/cond.h"
#include "base/map.h"
#include "model/container/oom.h"
#include "sched/limits.h"
#include "sched/place.h"

#include <errno.h>

#define MIB         (INT64_C(1) << 20)
#define SYSTEM_PART 8 /* a node keeps this part of its memory from steps */

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t returned = PTHREAD_COND_INITIALIZER;
static struct map lent; /* login: MiB of its running steps */

struct headroom {
	int64_t node, account; /* bytes; account: INT64_MAX without a limit */
	int64_t package;       /* the -m of a step, if the default package is over the limit */
};

static int64_t smaller_package(const struct packages *all, int64_t most)
{
	const struct package *usual = package_for(all, 0, STR(PACKAGE_DEFAULT), NULL);
	int64_t best = 0;

	for (size_t i = 0; usual && usual->memory > most && i < all->n; i++)
		if (all->v[i].memory <= most && all->v[i].memory > best)
			best = all->v[i].memory;
	return best;
}

static int measure(struct build *b, struct headroom *h, struct err *e)
{
	struct req r = *b->r; /* with an arena that does not grow while a step waits */
	struct str login = who(b->r)->login;
	struct account account = { 0 };
	struct packages packages = { 0 };
	struct node_room room = { 0 };
	struct limits held = { 0 };
	struct arena *a = &r.arena;
	auto_view t = { 0 };
	bool failed;

	r.arena = ARENA_INIT;
	failed =
		api_view(&r, &t, e) ||
		view_get(&t, a, key_make(a, KEY_ROOM, build_node_id(&r)), node_room_fields, &room,
	                 e) < 0 ||
		view_get(&t, a, key_make(a, KEY_ACCOUNT, login), account_fields, &account, e) < 0 ||
		(account.limits.memory &&
	         (holdings_read_kinds(&r, &t, login, HOLDINGS_MEMORY_KINDS, &held, e) ||
	          view_list(&t, a, STR(KEY_PACKAGE "/"), package_fields, sizeof(*packages.v),
	                    &packages, e)));
	h->node = room.has.memory - room.has.memory / SYSTEM_PART - room.kept.memory -
	          room.elastic.memory / PLACE_ELASTIC;
	h->account = account.limits.memory ? account.limits.memory - held.memory : INT64_MAX;
	h->package = failed ? 0 : smaller_package(&packages, h->account);
	arena_release(a);
	return failed ? -1 : 0;
}

/* Under the lock. A step runs beside others only if it gets no less than it would alone. */
static int await_turn(struct build *b, struct headroom *h, struct err *e)
{
	while (measure(b, h, e) == 0) {
		int64_t others = (int64_t)map_count(&lent, who(b->r)->login) * MIB;

		if (!others || h->account - others >= (h->node > 0 ? h->node : 0))
			return 0;
		if (reply_client_gone(b->r))
			return err_set(e, EPIPE, "the client has gone");
		cond_wait_ms(&returned, &lock, 1000);
	}
	return -1;
}

int step_memory_take(struct build *b, struct host_config *host, struct step_memory *m,
                     struct err *e)
{
	struct str login = who(b->r)->login;
	struct headroom h;
	int64_t mib;

	if (host->memory > 0)
		return 0;
	budget_rest();
	LOCK_GUARD(&lock);
	if (await_turn(b, &h, e))
		return -1;
	mib = (h.account < h.node ? h.account : h.node) / MIB;
	*m = (struct step_memory){ .bytes = (mib > 0 ? mib : 1) * MIB,
		                   .by_account = h.account < h.node || h.package,
		                   .is_counted = h.account != INT64_MAX };
	host->memory = h.package;
	if (m->is_counted)
		map_count_set(&lent, login, map_count(&lent, login) + (size_t)(m->bytes / MIB));
	return 0;
}

void step_memory_give_back(struct build *b, struct step_memory *m)
{
	struct str login = who(b->r)->login;

	if (!m->is_counted)
		return;
	LOCK_GUARD(&lock);
	map_count_set(&lent, login, map_count(&lent, login) - (size_t)(m->bytes / MIB));
	pthread_cond_broadcast(&returned);
	m->is_counted = false;
}

struct str step_memory_explain(struct build *b, const struct step_memory *m,
                               const struct container *c)
{
	const struct resources *r = &c->resources;
	const char *remedy = "raise -m (--memory) or --build-arg " ARG_MEMORY "=SIZE";

	if (c->oom_reason.n)
		return c->oom_reason;
	if (m->by_account)
		remedy = "that is all that the account's limit leaves, also with -m (--memory): "
			 "remove containers, or ask the operator for more";
	else if (m->bytes)
		remedy = "that is all that this node can lend: build on a larger one, or reserve "
			 "memory with -m (--memory) or --build-arg " ARG_MEMORY "=SIZE";
	return arena_printf(b->a, "out of memory: the step had %s (package %.*s%s); %s",
	                    oom_size(b->a, m->bytes > r->memory ? m->bytes : r->memory).p,
	                    STR_ARG(str_head(r->package, 40)),
	                    m->bytes > r->memory ? " and idle memory" : "", remedy);
}
