#include "store/node/disk_share.h"

#include "model/container/vm.h"
#include "store/account/tenancy.h"
#include "store/books.h"

#include <sys/param.h>

#define SHARES 10 /* of the limit */
#define MIB    (1 << 20)

/* A quota of 0 would be none. */
static int64_t whole_mib(int64_t bytes)
{
	return MAX(bytes / MIB, 1) * MIB;
}

/* What a step writes becomes a layer, which needs as much room again. */
static int step_share(struct command_env *c, const struct container *ct, int64_t limit,
                      int64_t *disk, struct err *e)
{
	struct limits held;
	int64_t quotas = 2;

	if (books_read(c->t, ct->account, &held, e))
		return -1;
	for (size_t i = 0; i < ct->mounts.n; i++)
		quotas += str_is(ct->mounts.v[i].type, "volume");
	*disk = MIN(*disk, whole_mib((limit - held.disk) / quotas));
	return 0;
}

static bool has_chosen_package(const struct container *ct, const struct resources *r)
{
	return ct->host.memory || !str_is(r->package, PACKAGE_DEFAULT);
}

int disk_share_apply(struct command_env *c, const struct container *ct, const struct resources *had,
                     struct resources *r, struct err *e)
{
	struct account owner = { 0 };
	struct tenancy tenancy;
	bool never_fits;

	if (ct->host.storage_opt.n || container_is_vm(ct))
		return 0;
	if (account_get(c, ct->account, &owner, e) < 0)
		return -1;
	if (!owner.limits.disk)
		return 0;
	if (pairs_get(&ct->config.labels, STR(LABEL_BUILD)))
		return step_share(c, ct, owner.limits.disk, &r->disk, e);
	if (tenancy_load(c, &tenancy, e))
		return -1;
	never_fits = r->disk >= owner.limits.disk;
	if (has_chosen_package(ct, r) ? tenancy.on && never_fits : tenancy.on || never_fits)
		r->disk = MIN(r->disk, MAX(whole_mib(owner.limits.disk / SHARES), had->disk));
	return 0;
}
