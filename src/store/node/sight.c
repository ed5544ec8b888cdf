#include "store/node/sight.h"

#include "base/map_values.h"
#include "codec/rec.h"
#include "model/keys.h"
#include "model/network/pool.h"
#include "model/node/group.h"
#include "model/object/object.h"
#include "store/scan.h"

#include <errno.h>
#include <sys/param.h>

enum standing { UNKNOWN, FOREIGN, FOREIGN_OPERATOR, OWN }; /* of an account */

/* A worker's copy of the record also has the version of its sight, after a blank. */
static int64_t groups_number(struct txn *t, bool second)
{
	struct str val, first, rest = STR_NONE;
	int64_t n = 0;

	if (txn_get_raw(t, STR(KEY_GROUPS), &val, &(struct err){ 0 }) != 1)
		return 0;
	if (!str_cut(val, ' ', &first, &rest))
		first = val;
	str_to_i64(second ? rest : first, &n);
	return n;
}

int64_t sight_version_held(struct db *db)
{
	struct txn t;
	int64_t version;

	if (txn_begin_reading(&t, db, &(struct err){ 0 }))
		return 0;
	version = groups_number(&t, true);
	txn_abort(&t);
	return version;
}

struct strs sight_networks_held(struct db *db, struct arena *a)
{
	struct strs keys = { 0 };
	struct txn t = { 0 };
	struct err e;

	if (txn_begin_reading(&t, db, &e) == 0)
		txn_keys(&t, a, STR(KEY_NETWORK "/"), SIZE_MAX, &keys, &e);
	txn_abort(&t);
	return keys;
}

bool sight_holds_all(struct db *db, const struct strs *keys)
{
	struct txn t = { 0 };
	bool all = txn_begin_reading(&t, db, &(struct err){ 0 }) == 0;

	for (size_t i = 0; all && i < keys->n; i++)
		all = txn_has(&t, keys->v[i]);
	txn_abort(&t);
	return all;
}

int sight_open(struct sight *s, struct db *db, struct str node, struct err *e)
{
	struct node n = { 0 };
	int64_t since;

	*s = (struct sight){ .a = ARENA_INIT };
	if (txn_begin_reading(&s->t, db, e))
		return -1;
	if (!txn_has(&s->t, STR(KEY_GROUPS)))
		return 0;
	if (txn_get(&s->t, &s->a, key_make(&s->a, KEY_NODE, node), node_fields, &n, e) != 1)
		return err_set(e, ENOENT, "No such node: %.*s", STR_ARG(node));
	since = groups_number(&s->t, false);
	s->version = n.worker ? MAX(MAX(since, n.sight), 1) : 0;
	s->node = n.id;
	s->server = (uint64_t)n.server;
	s->group = node_present_group(&n);
	return 0;
}

void sight_close(struct sight *s)
{
	txn_abort(&s->t);
	map_release(&s->accounts);
	map_release(&s->networks);
	arena_release(&s->a);
}

/* --- whose a thing is --- */

static enum standing standing_read(struct sight *s, struct str login)
{
	auto_arena a = ARENA_INIT;
	struct account owner = { 0 };
	struct str last;
	struct err e;

	if (txn_get(&s->t, &a, key_make(&a, KEY_ACCOUNT, login), account_fields, &owner, &e) == 1)
		return group_has(s->group, &owner) ? OWN
		       : owner.operator_           ? FOREIGN_OPERATOR
		                                   : FOREIGN;
	return txn_get_raw(&s->t, key_make(&a, KEY_LAST_GROUP, login), &last, &e) == 1 &&
	                       str_eq(last, s->group)
	               ? OWN
	               : FOREIGN;
}

static enum standing standing_of(struct sight *s, struct str login)
{
	if (!map_count(&s->accounts, login))
		map_count_set(&s->accounts, login, standing_read(s, login));
	return (enum standing)map_count(&s->accounts, login);
}

static bool is_own(struct sight *s, struct str login)
{
	return standing_of(s, login) == OWN;
}

static bool container_is_own(struct sight *s, struct arena *a, struct str id)
{
	struct str login;

	return txn_get_raw(&s->t, key_make(a, KEY_CONTAINER_OWNER, id), &login,
	                   &(struct err){ 0 }) == 1 &&
	       is_own(s, login);
}

static struct str part_of(struct str rest, int number)
{
	struct str part = STR("");

	for (int i = 0; i <= number; i++)
		if (!str_next(&rest, '/', &part))
			return STR("");
	return part;
}

static void networks_note(struct sight *s)
{
	auto_scan all = scan_keys(&s->t, STR(KEY_NETWORK "/"), NULL);

	while (scan_keys_next(&all))
		map_count_set(&s->networks, part_of(all.key, 2),
		              is_own(s, part_of(all.key, 1)) ? OWN : FOREIGN);
}

static bool network_is_own(struct sight *s, struct str id)
{
	if (!s->networks.n)
		networks_note(s);
	return map_count(&s->networks, id) == OWN;
}

/* --- records that are judged or changed by their content --- */

/* An event that is only for the nodes has its account in `from`. */
static bool event_is_seen(struct sight *s, struct arena *a, struct str val)
{
	struct event ev = { 0 };

	return rec_decode(a, val, event_fields, &ev, NULL) == 0 &&
	       (is_own(s, ev.account.n ? ev.account : ev.from) ||
	        (str_is(ev.account, OPERATOR_ACCOUNT) &&
	         (str_is(ev.type, "node") || str_is(ev.type, "image"))));
}

static bool blob_is_held(const struct sight *s, struct arena *a, struct str val)
{
	struct blob b = { 0 };

	return rec_decode(a, val, blob_fields, &b, NULL) == 0 &&
	       (strs_has(&b.copies.holders, s->node) || strs_has(&b.copies.suspects, s->node));
}

static struct str node_redact(struct sight *s, struct arena *a, struct str val)
{
	struct node n = { 0 };

	if (rec_decode(a, val, node_fields, &n, NULL))
		return STR_NONE;
	if (str_eq(n.id, s->node))
		return val;
	n.taken_ports.n = n.full_quotas.n = 0;
	return rec_encode_arena(a, node_fields, &n);
}

static struct str pool_redact(struct arena *a, struct str val)
{
	struct pool p = { 0 };

	if (rec_decode(a, val, pool_fields, &p, NULL))
		return STR_NONE;
	p.accounts.n = 0;
	return rec_encode_arena(a, pool_fields, &p);
}

/* A bare machine lets the operators' keys in while their accounts are open. */
static struct str operator_redact(struct arena *a, struct str val)
{
	struct account all = { 0 };

	if (rec_decode(a, val, account_fields, &all, NULL))
		return STR_NONE;
	return rec_encode_arena(a, account_fields,
	                        &(struct account){ .login = all.login,
	                                           .operator_ = all.operator_,
	                                           .disabled = all.disabled,
	                                           .suspended = all.suspended,
	                                           .group = all.group });
}

/* --- the rules --- */

static bool account_is_seen(struct sight *s, const struct key_kind *k, struct str login)
{
	return is_own(s, login) ||
	       (k->flags & KIND_SYSTEM_IMAGES && str_is(login, OPERATOR_ACCOUNT)) ||
	       (k->flags & KIND_OPERATORS_LOGIN && standing_of(s, login) == FOREIGN_OPERATOR);
}

/* A deletion has no value. Where that would decide, the key has only ids and addresses, and every
 * node gets it. */
static bool is_seen(struct sight *s, struct arena *a, const struct key_kind *k, struct str key,
                    struct str val)
{
	struct str rest = str_drop(key, strlen(k->prefix));

	rest = str_drop(rest, str_starts(rest, STR("/")));
	switch (k->sight) {
	case SEEN_BY_ALL:
		return true;
	case SEEN_BY_NODE:
		return str_eq(part_of(rest, 0), s->node);
	case SEEN_BY_GROUP:
		return account_is_seen(s, k, part_of(rest, 0));
	case SEEN_BY_GROUP_2:
		return account_is_seen(s, k, part_of(rest, 1));
	case SEEN_BY_OWNER:
		return !val.p || is_own(s, val);
	case SEEN_BY_CONTAINER:
		return !val.p || container_is_own(s, a, val);
	case SEEN_BY_NETWORK:
		return !val.p || network_is_own(s, part_of(rest, 0));
	case SEEN_BY_EVENT:
		return !val.p || event_is_seen(s, a, val);
	case SEEN_BY_HOLDERS:
		return !val.p || blob_is_held(s, a, val);
	default:
		return false;
	}
}

static struct str redact(struct sight *s, struct arena *a, struct str key, struct str val)
{
	if (str_starts(key, STR(KEY_NODE "/")) || str_starts(key, STR(KEY_LEAVING_NODE "/")))
		return node_redact(s, a, val);
	if (str_starts(key, STR(KEY_POOL "/")))
		return pool_redact(a, val);
	if (str_starts(key, STR(KEY_ACCOUNT "/")) && !is_own(s, part_of(key, 1)))
		return operator_redact(a, val);
	if (str_is(key, KEY_GROUPS))
		return arena_printf(a, "%.*s %lld", STR_ARG(val), (long long)s->version);
	return val;
}

struct str sight_record(struct sight *s, struct arena *a, struct str key, struct str val)
{
	const struct key_kind *k = key_kind_of(key);

	val = val.p ? val : STR("");
	if (!s->version)
		return val;
	return k && is_seen(s, a, k, key, val) ? redact(s, a, key, val) : STR_NONE;
}

/* --- write sets --- */

struct filtering {
	struct sight *s;
	struct buf *out;
};

static int write_filter(void *ctx, struct str key, struct str val, struct err *e)
{
	const struct key_kind *k = key_kind_of(key);
	struct filtering *f = ctx;
	auto_arena a = ARENA_INIT;

	(void)e;
	if (k && is_seen(f->s, &a, k, key, val)) {
		txn_set_add(f->out, key, val.p ? redact(f->s, &a, key, val) : val);
		f->s->has_news |=
			!(k->flags & KIND_CAN_WAIT) && (val.p || k->sight < SEEN_BY_OWNER);
	} else if (k && k->flags & KIND_CHANGES_HANDS) {
		txn_set_add(f->out, key, STR_NONE);
	}
	return 0;
}

static void done_filter(void *ctx, const struct txn_done *d)
{
	struct filtering *f = ctx;

	if (d->server == f->s->server)
		txn_set_add_done(f->out, d);
}

void sight_filter(struct sight *s, struct str set, struct buf *out)
{
	struct filtering f = { s, out };

	txn_set_walk(set, write_filter, &f, &(struct err){ 0 });
	txn_set_done(set, done_filter, &f);
}
