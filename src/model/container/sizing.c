#include "model/container/sizing.h"

#include "base/size.h"
#include "model/backup/backup_schedule.h"
#include "model/container/oom.h"
#include "model/container/vm.h"
#include "model/door/door.h"

#include <errno.h>
#include <sys/param.h>

#define CPU_PERIOD_US    100000
#define CPU_QUOTA_MIN_US 1000    /* the kernel's */
#define SHARES_USUAL     1024    /* Docker's default for --cpu-shares */
#define PIDS_MAX         4194303 /* the kernel's, less the exec agent */
#define NANO             1000000000ll

#define FIRM_DEFAULT_MIN (INT64_C(128) << 20)
#define FIRM_PER_NODE    6 /* five services, and the successor of one */

/* --- the package --- */

/* The label names one by name, id, or the first 8 digits of the id; then -m does not count. */
static const struct package *package_labelled(struct arena *a, const struct packages *all,
                                              struct str want, struct err *e)
{
	for (size_t i = 0; i < all->n; i++)
		if (str_eq(all->v[i].name, want) || str_eq(all->v[i].id, want))
			return &all->v[i];
	for (size_t i = 0; i < all->n; i++)
		if ((want.n == 8 || want.n == 36) &&
		    (str_starts(all->v[i].id, want) ||
		     str_starts(package_public_id(a, &all->v[i]), want)))
			return &all->v[i];
	return err_set_null(e, EINVAL, "no package supports the given constraints: package=%.*s",
	                    STR_ARG(str_head(want, 128)));
}

static int64_t smaller(int64_t package, int64_t wish)
{
	return wish > 0 && (wish < package || package == 0) ? wish : package;
}

static int64_t cpu_quota_asked(const struct host_config *h, int64_t period)
{
	return h->nano_cpus > 0 ? (int64_t)((__int128)h->nano_cpus * period / NANO) : h->cpu_quota;
}

/* The package's CPUs are what a container gets on a full node: its weight. On an idle node it may
 * take several times as much: the quota. --cpus, or --cpu-quota and --cpu-period, lower the quota.
 */
static void cpu_limits(const struct host_config *h, const struct package *p, struct resources *out)
{
	int64_t period = h->cpu_period > 0 ? h->cpu_period : CPU_PERIOD_US;
	int64_t cap = (int64_t)((__int128)p->nano_cpus * PACKAGE_CPU_BURST * period / NANO);

	out->cpu_period_us = period;
	out->cpu_quota_us = smaller(cap, cpu_quota_asked(h, period));
	if (out->cpu_quota_us && out->cpu_quota_us < CPU_QUOTA_MIN_US)
		out->cpu_quota_us = CPU_QUOTA_MIN_US;
	out->cpu_shares =
		package_part(p->nano_cpus * SHARES_USUAL / NANO, h->cpu_shares, SHARES_USUAL, 2);
}

static const struct package *package_choose(struct arena *a, const struct packages *all,
                                            const struct container *c, struct err *e)
{
	const struct str *label = pairs_get(&c->config.labels, STR(PACKAGE_LABEL));
	const struct package *p;

	if (c->host.memory < 0)
		return err_set_null(e, EINVAL, "invalid memory: %lld", (long long)c->host.memory);
	if (label)
		return package_labelled(a, all, *label, e);
	p = package_for(all, c->host.memory, STR(PACKAGE_DEFAULT), e);
	if (p && !c->host.memory && c->host.memory_reservation > p->memory)
		return package_for(all, c->host.memory_reservation, STR_NONE, e);
	return p;
}

static bool states_swap(const struct host_config *h)
{
	return h->memory > 0 && h->memory_swap >= h->memory;
}

int sizing_resources(struct arena *a, const struct packages *all, const struct container *c,
                     struct resources *out, struct err *e)
{
	const struct package *p = package_choose(a, all, c, e);
	const struct host_config *h = &c->host;
	const struct container before = *c;

	if (!p)
		return -1;
	*out = (struct resources){
		.package = p->name,
		.memory = p->memory,
		.swap = states_swap(h) ? MIN(h->memory_swap - h->memory, p->swap) : p->swap,
		.memory_reservation = h->memory_reservation,
		/* The API has put --storage-opt size= there. */
		.disk = h->storage_opt.n ? smaller(p->disk, before.resources.disk) : p->disk,
		.pids = smaller(p->pids, h->pids_limit),
		.io_weight = package_part(p->io_weight, h->blkio_weight, IO_WEIGHT_USUAL, 10),
		.cpuset_cpus = h->cpuset_cpus,
		.cpuset_mems = h->cpuset_mems,
	};
	cpu_limits(h, p, out);
	return vm_size_check(&before, out, e);
}

/* --- the grant --- */

/* An account's limit counts packages, so it could not hold if containers used more than theirs. */
void sizing_follow_grant(struct container *c, const struct account *owner)
{
	c->booking.overcommits = owner->overcommit && !container_is_vm(c) && !container_is_door(c);
	c->booking.may_borrow = c->booking.overcommits && !owner->limits.memory;
}

bool sizing_is_firm(const struct container *c)
{
	return c->booking.firm && !c->booking.overcommits;
}

int64_t sizing_firm_default(int64_t offer)
{
	int64_t memory = FIRM_DEFAULT_MAX;

	while (offer && memory > FIRM_DEFAULT_MIN && memory * FIRM_PER_NODE > offer)
		memory /= 2;
	return memory;
}

bool container_is_datacenters(const struct container *c)
{
	return container_is_door(c) ||
	       (str_is(c->account, OPERATOR_ACCOUNT) && str_is(c->config.image, BACKUP_IMAGE));
}

bool sizing_borrows(const struct container *c)
{
	return c->booking.may_borrow && !c->host.memory;
}

int64_t sizing_reservation(const struct container *c)
{
	return MIN(c->resources.memory_reservation, c->resources.memory);
}

int64_t sizing_disk(const struct container *c)
{
	return MAX(c->resources.disk, c->booking.disk);
}

struct resources sizing_limits(const struct container *c, struct node_offer offer)
{
	const struct host_config *h = &c->host;
	struct resources r = c->resources;
	int64_t quota = cpu_quota_asked(h, r.cpu_period_us);

	r.disk = sizing_disk(c);
	if (!c->booking.overcommits)
		return r;
	if (offer.memory && (sizing_borrows(c) || r.memory > offer.memory))
		r.memory = offer.memory;
	if (quota > 0)
		r.cpu_quota_us = MAX(quota, CPU_QUOTA_MIN_US);
	else if (quota < 0 || !h->memory)
		r.cpu_quota_us = -1;
	if (h->pids_limit > 0)
		r.pids = MIN(h->pids_limit, PIDS_MAX);
	else if (h->pids_limit < 0 || !h->memory)
		r.pids = MAX(r.pids, offer.pids);
	return r;
}

/* --- warnings --- */

/* For these options, -1 asks for no limit. */
static bool exceeds(int64_t asked, int64_t got)
{
	return asked < 0 || asked > got;
}

static void warn_cut(struct arena *a, const struct container *c, const char *option, struct str to,
                     struct strs *warnings)
{
	strs_add(a, warnings,
	         arena_printf(
			 a, "%s is limited to %.*s by package %.*s; a larger package (-m) has more",
			 option, STR_ARG(to), STR_ARG(c->resources.package)));
}

static void memory_warnings(struct arena *a, const struct host_config *asked,
                            const struct container *c, const struct resources *got,
                            struct strs *warnings)
{
	int64_t both = got->memory + got->swap;

	if (asked->memory > c->resources.memory)
		strs_add(a, warnings,
		         arena_printf(a,
		                      "-m (--memory) is limited to %s by the label " PACKAGE_LABEL,
		                      oom_size(a, c->resources.memory).p));
	else if (asked->memory > got->memory)
		strs_add(a, warnings,
		         arena_printf(a, "-m (--memory) is limited to %s, all that the node offers",
		                      oom_size(a, got->memory).p));
	if (asked->memory_reservation > c->resources.memory)
		warn_cut(a, c, "--memory-reservation", oom_size(a, c->resources.memory), warnings);
	if (exceeds(asked->memory_swap, c->resources.memory + got->swap))
		warn_cut(a, c, "--memory-swap", oom_size(a, both), warnings);
}

void sizing_warnings(struct arena *a, const struct host_config *asked, const struct container *c,
                     struct node_offer offer, struct strs *warnings)
{
	const struct resources got = sizing_limits(c, offer);
	struct str size = pairs_value(&asked->storage_opt, "size");
	int64_t disk;

	memory_warnings(a, asked, c, &got, warnings);
	if (got.cpu_quota_us > 0 &&
	    exceeds(cpu_quota_asked(asked, got.cpu_period_us), got.cpu_quota_us))
		warn_cut(a, c, asked->nano_cpus ? "--cpus" : "--cpu-quota",
		         arena_printf(a, "%.2f CPUs",
		                      (double)got.cpu_quota_us / (double)got.cpu_period_us),
		         warnings);
	if (!c->booking.overcommits && exceeds(asked->pids_limit, got.pids))
		warn_cut(a, c, "--pids-limit", arena_printf(a, "%lld", (long long)got.pids),
		         warnings);
	if (size.n && size_parse(size, &disk, NULL) == 0 && disk > got.disk)
		warn_cut(a, c, "--storage-opt size", oom_size(a, got.disk), warnings);
	if (asked->cpu_shares > SHARES_USUAL)
		warn_cut(a, c, "--cpu-shares", STR("1024, its whole weight,"), warnings);
	if (asked->blkio_weight > IO_WEIGHT_USUAL)
		warn_cut(a, c, "--blkio-weight", STR("500, its whole weight,"), warnings);
	for (size_t i = 0; i < asked->blkio_weight_device.n; i++)
		if (asked->blkio_weight_device.v[i].weight > IO_WEIGHT_USUAL)
			warn_cut(a, c, "--blkio-weight-device", STR("500, its whole weight,"),
			         warnings);
}
