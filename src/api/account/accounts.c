/* What an account holds, and what it has chosen. */
#include "api/api.h"

#include "api/container/create.h"
#include "api/handler.h"
#include "model/object/object.h"
#include "sched/limits.h"
#include "store/account/disk_holdings.h"
#include "store/state_walk.h"
#include "store/view_records.h"

#include <sys/param.h>

bool account_is_suspended_in(struct view_txn *t, struct str login)
{
	auto_arena a = ARENA_INIT;
	struct account account = { 0 };

	view_get(t, &a, key_make(&a, KEY_ACCOUNT, login), account_fields, &account, NULL);
	return account.suspended;
}

int holdings_read_kinds(struct req *r, struct view_txn *t, struct str login, const char *kinds,
                        struct limits *out, struct err *e)
{
	auto_holdings h = { 0 };
	int rc = 0;

	for (const char *kind = kinds; *kind && rc == 0; kind++) {
		auto_records all =
			view_keys(t, key_prefix(&r->arena, ((char[]){ *kind, 0 }), login), e);

		if (all.failed)
			return -1;
		while (rc == 0 && view_keys_next(&all))
			rc = holdings_add(&h, *kind, all.val, e);
	}
	*out = holdings_sum(&h);
	return rc;
}

int holdings_read(struct req *r, struct view_txn *t, struct str login, struct limits *out,
                  struct err *e)
{
	struct str key = key_make(&r->arena, KEY_STORED, login);
	struct object_usage stored = { 0 };
	int64_t files;

	if (holdings_read_kinds(r, t, login, HOLDINGS_KINDS, out, e) ||
	    view_get(t, &r->arena, key, object_usage_fields, &stored, e) < 0)
		return -1;
	files = disk_held_read(object_tree_of(t, &r->arena), login, STR_NONE).on_nodes;
	out->disk = MIN(out->disk, INT64_MAX - files) + files;
	out->storage = stored.bytes;
	out->objects = stored.objects;
	return 0;
}

int default_network_apply(struct req *r, struct view_txn *t, struct create_request *q,
                          struct err *e)
{
	struct arena *a = &r->arena;
	struct account account = { 0 };
	struct network n = { 0 };
	int found;

	if (q->host.network_mode.n && !str_is(q->host.network_mode, "default"))
		return 0;
	if (view_get(t, a, key_make(a, KEY_ACCOUNT, who(r)->login), account_fields, &account, e) <
	    0)
		return -1;
	if (!account.default_network.n)
		return 0;
	found = view_get(t, a, key_make(a, KEY_NETWORK, account.login, account.default_network),
	                 network_fields, &n, e);
	if (found <= 0)
		return found;
	q->host.network_mode = n.name;
	for (size_t i = 0; i < q->net.endpoints.n; i++)
		if (str_is(q->net.endpoints.v[i].key, "default"))
			q->net.endpoints.v[i].key = n.name;
	return 0;
}
