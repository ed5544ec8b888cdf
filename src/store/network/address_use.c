#include "store/network/address_use.h"

#include "base/clock.h"
#include "codec/rec.h"
#include "model/service/service_endpoint.h"
#include "store/cmd.h"
#include "store/state_walk.h"
#include "store/volume/places.h"

#include <errno.h>
#include <sys/param.h>

#define REST_NS NS_PER_HOUR

static struct str since_key(struct arena *a, const struct pool *p, struct str ip)
{
	return key_make(a, KEY_ADDRESS_REST, p->id, STR("since"), ip);
}

/* Empty if there is no such key. */
static int raw_get(struct object_tree state, struct str key, struct str *val, struct err *e)
{
	struct pair first;
	int found = state.first(state.txn, key, key, &first, e);

	*val = found > 0 && str_eq(first.key, key) ? arena_str(state.a, first.val) : STR("");
	return MIN(found, 0);
}

static int container_describe(struct object_tree state, struct str id, struct address_use *use,
                              struct err *e)
{
	struct container ct = { 0 };

	if (raw_get(state, key_make(state.a, KEY_CONTAINER_OWNER, id), &use->account, e) ||
	    state_get(state, key_make(state.a, KEY_CONTAINER, use->account, id),
	              container_brief_fields, &ct, e) < 0)
		return -1;
	use->kind = STR("container");
	use->id = id;
	use->name = ct.name;
	use->since = ct.created;
	return 0;
}

static struct str twin_of(struct arena *a, const struct pool *p, struct str ip)
{
	char text[IP_TEXT_MAX];
	struct pool_range r[2];
	struct ip parsed;

	if (pool_parse(p, r, &(struct err){ 0 }) || !r[1].size || !ip_parse(ip, &parsed))
		return STR_NONE;
	parsed = ip_plus(r[1].first, (uint32_t)pool_range_index(&r[0], parsed));
	return arena_str(a, ip_format(parsed, text));
}

/* An earlier release noted no beginning. Then it is that of the container, or of the account. */
int address_use_now(struct object_tree state, const struct pool *p, struct str ip,
                    struct address_use *out, struct err *e)
{
	struct account owner = { 0 };
	struct str holder, since;

	*out = (struct address_use){ .ip = ip, .kind = STR("service") };
	if (raw_get(state, key_make(state.a, KEY_ADDRESS, p->id, ip), &holder, e) ||
	    raw_get(state, since_key(state.a, p, ip), &since, e))
		return -1;
	if (!holder.n)
		return 0;
	if (str_starts(holder, STR(SERVICE_HOLDER)))
		str_cut(str_drop(holder, strlen(SERVICE_HOLDER)), '/', &out->account, &out->name);
	else if (container_describe(state, holder, out, e))
		return -1;
	if (state_get(state, key_make(state.a, KEY_ACCOUNT, out->account), account_fields, &owner,
	              e) < 0)
		return -1;
	out->account_id = owner.id;
	out->ip6 = out->id.n ? twin_of(state.a, p, ip) : STR_NONE;
	if (!str_to_i64(since, &out->since.ns))
		out->since.ns = out->since.ns ?: MAX(owner.created.ns, p->created.ns);
	return 1;
}

static struct str use_key(struct arena *a, const struct address_use *use)
{
	return arena_printf(a, KEY_ADDRESS_USE "/%.*s/%020lld", STR_ARG(use->ip),
	                    (long long)use->until.ns);
}

static int merge(struct command_env *c, const struct address_use *older, struct address_use newer,
                 struct err *e)
{
	newer.since = older->since;
	newer.kind = newer.name = newer.id = STR_NONE;
	newer.ip6 = newer.ip6.n ? newer.ip6 : older->ip6;
	return txn_del(c->t, use_key(c->a, older), e)
	               ?: txn_put(c->t, use_key(c->a, &newer), address_use_fields, &newer, e);
}

/* Deletes those that are too old, or else makes room for one more. */
static int history_trim(struct command_env *c, struct str ip, struct err *e)
{
	int64_t oldest_ns = c->now_ns - ADDRESS_USE_DAYS * NS_PER_DAY;
	struct address_uses all = { 0 };

	if (record_list(c, key_prefix(c->a, KEY_ADDRESS_USE, ip), address_use_fields, sizeof *all.v,
	                &all, e))
		return -1;
	/* Two at most, so that a leader whose clock is years ahead does not delete them all. */
	for (size_t i = 0; i < MIN(all.n, 2) && all.v[i].until.ns < oldest_ns; i++)
		if (txn_del(c->t, use_key(c->a, &all.v[i]), e))
			return -1;
	if (all.n < ADDRESS_USES_MAX || all.v[0].until.ns < oldest_ns)
		return 0;
	for (size_t i = 1; i < all.n; i++)
		if (str_eq(all.v[i - 1].account_id, all.v[i].account_id))
			return merge(c, &all.v[i - 1], all.v[i], e);
	return txn_del(c->t, use_key(c->a, &all.v[0]), e);
}

/* A use that began in this very batch has reached no node. */
static int use_end(struct command_env *c, const struct pool *p, struct str ip, struct err *e)
{
	struct address_use use;
	int held = address_use_now(command_state(c), p, ip, &use, e);

	if (held <= 0 || use.since.ns == c->now_ns)
		return MIN(held, 0);
	use.until.ns = c->now_ns;
	return history_trim(c, ip, e)
	               ?: txn_put(c->t, use_key(c->a, &use), address_use_fields, &use, e);
}

bool address_rests(struct command_env *c, struct str ip, struct str account)
{
	struct str uses = key_prefix(c->a, KEY_ADDRESS_USE, ip);
	struct address_use last = { .ip = ip, .until.ns = c->now_ns + 1 };
	auto_scan s = scan_keys_below(c->t, uses, use_key(c->a, &last), NULL);
	struct account taker = { 0 };
	struct err unread;

	return scan_keys_next(&s) &&
	       rec_decode(&s.scratch, s.val, address_use_fields, &last, &unread) == 0 &&
	       c->now_ns - last.until.ns < REST_NS &&
	       account_get(c, account, &taker, &unread) >= 0 && !str_eq(last.account_id, taker.id);
}

int address_rest_check(struct command_env *c, struct str ip, struct str account, struct err *e)
{
	if (c->operator_ || !address_rests(c, ip, account))
		return 0;
	return err_set(
		e, EBUSY,
		"another account had address %.*s less than an hour ago, and its visitors may "
		"still come; name another address or none, or wait",
		STR_ARG(ip));
}

int address_holder_set(struct command_env *c, const struct pool *p, struct str ip,
                       struct str holder, struct err *e)
{
	struct str key = key_make(c->a, KEY_ADDRESS, p->id, ip), since = since_key(c->a, p, ip);

	if ((use_end(c, p, ip, e) ||
	     (holder.n ? number_put(c, since, c->now_ns, e) : txn_del(c->t, since, e))))
		return -1;
	return holder.n ? txn_put_raw(c->t, key, holder, e) : txn_del(c->t, key, e);
}
