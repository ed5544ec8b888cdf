#include "node/volume/full_quotas.h"

#include "base/map_values.h"
#include "model/container/vm.h"
#include "os/fd.h"
#include "os/path.h"
#include "os/quota.h"

#include <fcntl.h>

#define ACCOUNT_SHARE 8 /* of the list, so that no account keeps the others out of it */

static struct {
	struct arena arena;
	struct full_quotas found;
} self;

static void tree_check(struct node_role *n, struct str path, struct full_quota it)
{
	auto_fd dir = path_open(n->rt.data, path.p, O_RDONLY | O_DIRECTORY, 0, NULL);
	size_t own = 0;

	if (dir < 0 || !quota_is_used(dir, QUOTA_FULL_PERCENT, &it.limit, &it.of_files))
		return;
	for (size_t i = 0; i < self.found.n; i++)
		own += str_eq(self.found.v[i].account, it.account);
	if (own == ACCOUNT_SHARE || self.found.n == NODE_FULL_QUOTAS_MAX)
		return;
	it.account = arena_str(&self.arena, it.account);
	it.name = arena_str(&self.arena, it.name);
	ARENA_APPEND(&self.arena, &self.found, it);
}

static void volumes_check(struct node_role *n, struct str account)
{
	auto_arena a = ARENA_INIT;
	struct str home = key_make(&a, "fs/volumes", account);
	struct strs names;

	path_list(&a, n->rt.data, home.p, &names, NULL);
	for (size_t i = 0; i < names.n; i++)
		tree_check(n, key_make(&a, home.p, names.v[i]),
		           (struct full_quota){ account, names.v[i], .is_volume = true });
}

void full_quotas_sweep(struct node_role *n)
{
	auto_arena a = ARENA_INIT;
	struct strs accounts;
	struct local *l;

	if (!n->rt.quotas)
		return;
	arena_release(&self.arena);
	self.found = (struct full_quotas){ 0 };
	path_list(&a, n->rt.data, "fs/volumes", &accounts, NULL);
	for (size_t i = 0; i < accounts.n; i++)
		volumes_check(n, accounts.v[i]);
	/* A VM's disk is meant to fill its quota. */
	for (size_t at = 0; (l = map_next_value(&n->locals, &at));)
		if (l->rec.want == WANT_RUNNING && !container_is_vm(&l->rec))
			tree_check(n, key_make(&a, "fs/containers", l->id),
			           (struct full_quota){ .account = l->account, .name = l->id });
}

struct full_quotas full_quotas_found(void)
{
	return self.found;
}

bool full_quotas_are(struct full_quotas told)
{
	if (told.n != self.found.n)
		return false;
	for (size_t i = 0; i < told.n; i++) {
		const struct full_quota *a = &told.v[i], *b = &self.found.v[i];

		if (!str_eq(a->account, b->account) || !str_eq(a->name, b->name) ||
		    a->limit != b->limit || a->of_files != b->of_files)
			return false;
	}
	return true;
}
