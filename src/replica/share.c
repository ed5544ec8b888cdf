/* A command may read all that its account has, and an account may send many: each has its share of the leader's time. */
#include "replica/parts.h"

#include "base/share.h"
#include "model/account/account.h"

/* Whose time it takes. What nodes say of an account's containers and images is that account's; but for events, which are no work, and of which
 * any number could pile up. What they say in the operator's name is nobody's. */
static struct str owner(const struct pending *p)
{
	bool nobodys = p->call.from_node && (p->call.cmd == CMD_CONTAINER_EVENT || str_is(p->call.account, OPERATOR_ACCOUNT));

	return nobodys ? STR("") : p->call.account;
}

static void rest(struct replica *r, struct pending *p, int64_t until_ms)
{
	if (!r->resting.n || until_ms < r->shares.wake_ms)
		r->shares.wake_ms = until_ms;
	queue_add(&r->resting, p);
}

bool shares_rest(struct replica *r, struct pending *p)
{
	const struct share *s = map_get(&r->shares.of, owner(p));

	if (!s || share_next_ms(s) <= r->shares.round_ms)
		return false;
	rest(r, p, share_next_ms(s));
	return true;
}

void shares_later(struct replica *r, struct pending *p)
{
	rest(r, p, net_now(r));
}

void shares_take(struct replica *r, const struct pending *p, int64_t worked_ms)
{
	struct shares *all = &r->shares;
	struct share *s;
	int64_t now;

	if (!worked_ms || !owner(p).n)
		return;
	now = net_now(r);
	if (now - worked_ms >= all->due_ms && !r->resting.n)
		shares_release(r);
	s = map_get(&all->of, owner(p));
	if (!s) {
		s = arena_new(&all->a, struct share);
		map_put(&all->of, owner(p), s);
	}
	share_take(s, worked_ms, now);
	all->due_ms = s->due_ms > all->due_ms ? s->due_ms : all->due_ms;
}

/* Before those that came meanwhile, so that an account's keep their order. */
void shares_wake(struct replica *r, bool all)
{
	struct pending *p;

	r->shares.round_ms = net_now(r);
	if (!r->resting.n || (!all && r->shares.wake_ms > r->shares.round_ms))
		return;
	while ((p = queue_take(&r->queue)))
		queue_add(&r->resting, p);
	r->queue = r->resting;
	queue_init(&r->resting);
}

int64_t shares_deadline(const struct replica *r)
{
	return r->resting.n ? r->shares.wake_ms : INT64_MAX;
}

void shares_release(struct replica *r)
{
	map_release(&r->shares.of);
	arena_release(&r->shares.a);
}
