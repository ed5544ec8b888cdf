#include "model/account/tenancy.h"

#include "base/version.h"
#include "model/network/outgoing.h"

#include <errno.h>
#include <sys/param.h>

#define GIB (INT64_C(1) << 30)

const struct field tenancy_fields[] = {
	FIELD(1, tenancy, on, "on", 0),
	FIELD_OBJ(2, tenancy, limits, "limits", 0, limits_fields),
	FIELD(3, tenancy, block_outgoing, "block_outgoing", 0),
	FIELD(4, tenancy, public_only, "public_only", 0),
	FIELD(5, tenancy, price, "price", 0),
	FIELD(6, tenancy, emulated_vms, "emulated_vms", FIELD_OMIT_EMPTY),
	FIELD(7, tenancy, private_closed, "private_closed", FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(tenancy, unknown),
	FIELD_END,
};

struct str tenancy_block(const struct tenancy *t)
{
	if (t->block_outgoing.n)
		return t->block_outgoing;
	return t->on ? STR(OUTGOING_DEFAULT) : STR(OUTGOING_NONE);
}

bool tenancy_is_public_only(const struct tenancy *t)
{
	return t->public_only.n ? str_is(t->public_only, "on") : t->on;
}

bool account_is_unfiltered(const struct account *a)
{
	return a->operator_ || a->unfiltered;
}

bool tenancy_allows_emulation(const struct tenancy *t)
{
	return t->emulated_vms.n ? str_is(t->emulated_vms, "on") : !t->on;
}

/* Until an upgrade is finished, the operator could not allow it. */
int tenancy_check_vm(const struct tenancy *t, int64_t records, const struct container *c,
                     struct err *e)
{
	if (!str_is(c->vm.accelerator, "emulated") || tenancy_allows_emulation(t) ||
	    records < RECORDS_0_9)
		return 0;
	return err_set(e, EPERM,
	               "this VM has no KVM, and emulated it is only as isolated as a container; "
	               "create it when a node has KVM, or an operator can run `triton datacenter "
	               "set emulated-vms on`");
}

static int64_t changed(int64_t stated, int64_t change)
{
	return change < 0 ? stated : change ?: LIMIT_LIFTED;
}

void tenancy_limits_change(struct tenancy *t, const struct limits *change)
{
	t->limits = (struct limits){
		.containers = changed(t->limits.containers, change->containers),
		.memory = changed(t->limits.memory, change->memory),
		.disk = changed(t->limits.disk, change->disk),
		.addresses = changed(t->limits.addresses, change->addresses),
		.storage = changed(t->limits.storage, change->storage),
		.objects = changed(t->limits.objects, change->objects),
	};
}

/* All of an account's data may land on one node, beside that of other accounts. */
static int64_t usual_disk(const struct nodes *nodes)
{
	int64_t disk = 100 * GIB;

	for (const struct node *n = nodes->v; n < nodes->v + nodes->n; n++)
		if (n->server && n->disk)
			disk = MIN(disk, n->disk / 4 / GIB * GIB);
	return MAX(disk, 10 * GIB);
}

static void fill(const struct tenancy *t, int64_t *limit, int64_t stated, int64_t usual)
{
	if (*limit < 0)
		*limit = stated ? MAX(stated, 0) : t->on ? usual : 0;
}

void tenancy_limits_fill(const struct tenancy *t, const struct nodes *nodes, struct limits *limits)
{
	fill(t, &limits->containers, t->limits.containers, 50);
	fill(t, &limits->memory, t->limits.memory, 8 * GIB);
	fill(t, &limits->disk, t->limits.disk, usual_disk(nodes));
	fill(t, &limits->addresses, t->limits.addresses, 4);
	fill(t, &limits->storage, t->limits.storage, usual_disk(nodes));
	fill(t, &limits->objects, t->limits.objects, 100000);
}
