#include "api/auth/older_leader.h"

#include "api/auth/resource.h"
#include "api/object/blobs.h"
#include "base/version.h"
#include "model/binds.h"
#include "model/placeholder.h"
#include "model/route_labels.h"
#include "store/gate/judge.h"
#include "store/gate/route_book.h"
#include "store/service/routes.h"

static bool leader_has_gate(struct req *r)
{
	struct err why;

	return records_need(r, RECORDS_GATE, "the gate", &why) == 0;
}

static int route_limits_check(struct view_txn *t, struct str login, const struct container *c,
                              struct err *e)
{
	size_t added, own = 0, served = 0, backends = 0;
	auto_arena a = ARENA_INIT;
	struct route_requests wanted;
	struct route_request want;
	struct routes all;

	if (route_labels_parse(&a, &c->config, &wanted, NULL) || !wanted.n)
		return 0;
	want = wanted.v[0]; /* further ones need a leader that has the gate */
	if (routes_read(t, &a, &all, e))
		return -1;
	added = want.names.n + want.redirects.n;
	for (const struct route *it = all.v; it < all.v + all.n; it++) {
		served += it->served;
		if (!str_eq(it->account, login))
			continue;
		own++;
		added -= (strs_has(&want.names, it->name) || strs_has(&want.redirects, it->name)) &&
		         str_eq(it->options.path, want.options.path);
	}
	for (size_t i = 0; i < all.backends.n; i++)
		backends += str_eq(all.backends.v[i].account, login);
	if (added && (own + added > DOOR_NAMES_PER_ACCOUNT || served + added > DOOR_NAMES_MAX))
		return routes_refuse(e);
	return backends < DOOR_BACKENDS_PER_ACCOUNT ? 0 : backends_refuse(login, e);
}

int older_leader_check(struct req *r, const struct container *c, struct err *e)
{
	const struct principal *p = who(r);
	auto_view t = { 0 };
	struct judge j;

	if ((!p->user.n && !route_labels_present(&c->config.labels)) || leader_has_gate(r))
		return 0;
	if (api_view(r, &t, e) || route_limits_check(&t, p->login, c, e))
		return -1;
	if (!p->user.n)
		return 0;
	j = (struct judge){ object_tree_of(&t, &r->arena), p->login, p->user_id, p->roles,
		            api_policy_request(r) };
	return judge_written(&j, c, e);
}

bool older_leader_keeps_schedules(struct req *r, const struct mount_points *mounts)
{
	const struct str any = STR("*");
	const struct placeholder_values each = { any, any, any, any, any, any, any, any, any };
	struct volumes all = { 0 };
	auto_view t = { 0 };
	struct err e;

	if (!who(r)->user.n || leader_has_gate(r))
		return false;
	if (api_view(r, &t, &e) || volumes_read(r, &t, &all, &e))
		return true;
	view_end(&t);
	for (size_t i = 0; i < mounts->n; i++) {
		struct str glob = placeholders_expand(&r->arena, mounts->v[i].name, &each);

		for (size_t k = 0; k < all.n && !mount_in_tree(&mounts->v[i]); k++)
			if (str_glob(glob, all.v[k].name) &&
			    !resource_allows(r, "deletevolume", "volumes", all.v[k].name))
				return true;
	}
	return false;
}
