#include "store/network/address_handover.h"

#include "store/service/service.h"

/* One container's side of an exchange on one network. */
struct holder {
	struct str id;
	struct endpoint_settings *ep;
};

static bool was_never_started(const struct container *ct)
{
	return !ct->start_gen && ct->want == WANT_STOPPED;
}

static bool is_stopped(const struct container *ct)
{
	return ct->want == WANT_STOPPED && container_settled(ct);
}

/* Requested addresses stay. The key is gone if the network was removed. */
static bool can_exchange(struct command_env *c, const struct endpoint_settings *ep)
{
	return ep->ip.n && !ep->want_ip.n && !ep->want_ip6.n && !ep->want_mac.n &&
	       txn_has(c->t, key_make(c->a, KEY_ADDRESS, ep->network_id, ep->ip));
}

static int take(struct command_env *c, struct holder to, const struct endpoint_settings *from,
                struct err *e)
{
	struct endpoint_settings *ep = to.ep;

	ep->ip = from->ip;
	ep->mac = from->mac;
	if (txn_put_raw(c->t, key_make(c->a, KEY_ADDRESS, ep->network_id, ep->ip), to.id, e) ||
	    txn_put_raw(c->t, key_make(c->a, KEY_MAC, ep->network_id, ep->mac), to.id, e))
		return -1;
	if (!ep->ip6.n || !from->ip6.n)
		return 0;
	ep->ip6 = from->ip6;
	return txn_put_raw(c->t, key_make(c->a, KEY_ADDRESS, ep->network_id, ep->ip6), to.id, e);
}

static int exchange(struct command_env *c, struct holder a, struct holder b, struct err *e)
{
	const struct endpoint_settings a_had = *a.ep;

	if (!str_eq(a.ep->network_id, b.ep->network_id) || !can_exchange(c, a.ep) ||
	    !can_exchange(c, b.ep))
		return 0;
	return take(c, a, b.ep, e) || take(c, b, &a_had, e) ? -1 : 0;
}

static int exchange_all(struct command_env *c, struct container *ct, struct container *other,
                        struct err *e)
{
	for (size_t i = 0; i < ct->endpoints.n; i++)
		for (size_t k = 0; k < other->endpoints.n; k++)
			if (exchange(c, (struct holder){ ct->id, &ct->endpoints.v[i] },
			             (struct holder){ other->id, &other->endpoints.v[k] }, e))
				return -1;
	return container_save(c, other, e);
}

static bool replaces(const struct container *next, const struct container *old)
{
	return was_never_started(next) && next->created.ns > old->created.ns && !next->task.id.n &&
	       !old->task.id.n;
}

/* The newest other container with the same project, service and number. Returns 1, 0 or -1. */
static int counterpart(struct command_env *c, const struct container *ct, struct container *out,
                       struct err *e)
{
	struct service_copies copies;

	if (service_copies(c, ct, &copies, e))
		return -1;
	for (const struct service_copy *s = copies.v; s < copies.v + copies.n; s++)
		if (s->same_number)
			return txn_get(c->t, c->a,
			               key_make(c->a, KEY_CONTAINER, ct->account, s->id),
			               container_fields, out, e);
	return 0;
}

int addresses_inherit(struct command_env *c, struct container *starting, struct err *e)
{
	struct container old = { 0 };
	int found = was_never_started(starting) ? counterpart(c, starting, &old, e) : 0;

	if (found <= 0)
		return found;
	return replaces(starting, &old) && is_stopped(&old) ? exchange_all(c, starting, &old, e)
	                                                    : 0;
}

int addresses_hand_over(struct command_env *c, struct container *removed, struct err *e)
{
	struct container next = { 0 };
	int found = counterpart(c, removed, &next, e);

	if (found <= 0)
		return found;
	return replaces(&next, removed) ? exchange_all(c, removed, &next, e) : 0;
}
