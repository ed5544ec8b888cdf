/* The order of the steps. Where later ones depend on what earlier ones bring to light, the plan is
 * partial, and the user is asked again for the rest. */
#include "tool/install/install.h"

void plan_add(struct install *i, struct step step, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	step.text = arena_vprintf(i->a, format, ap);
	va_end(ap);
	if (step.host)
		step.text = arena_printf(i->a, "%s: %s", step.host->name, step.text.p);
	ARENA_APPEND(i->a, &i->plan, step);
}

/* New nodes may have the room that the others lack, and an older release cannot foresee a removal.
 */
static int plan_removals(struct install *i, bool nodes_change, struct err *e)
{
	int is_uncertain = i->manager->runs_this ? removals_foresee(i, e) : 1;

	if (is_uncertain < 0)
		return -1;
	i->plan_is_partial = is_uncertain && nodes_change;
	if (i->plan_is_partial)
		return 0;
	if (plan_dead_nodes(i, e))
		return -1;
	plan_replacements(i);
	return plan_living_nodes(i, nodes_change, e);
}

static int plan_changes(struct install *i, struct err *e)
{
	int nodes_change;

	i->is_first_run |= !i->manager && !i->flags.restore;
	if (i->flags.restore && restore_check(i, e))
		return -1;
	if (!i->failures.n)
		network_choose(i);
	if (i->failures.n)
		return 0;
	if ((nodes_change = plan_nodes(i, e)) < 0)
		return -1;
	if (!i->flags.remove)
		plan_replacements(i);
	else if (plan_removals(i, nodes_change, e))
		return -1;
	if (i->flags.restore && i->manager)
		plan_restored_data(i);
	else if (i->flags.restore)
		i->plan_is_partial = true;
	if (i->plan_is_partial)
		return 0;
	plan_public_addresses(i);
	return plan_tenants(i, e) ?: plan_access(i, e) ?: plan_safeguards(i, e);
}

static int plan_choose(struct install *i, struct err *e)
{
	if (hosts_are_torn(i) || (hosts_are_too_old(i) && i->dc.status.quorum)) {
		plan_upgrade_at_once(i);
		return 0;
	}
	if (survey_count(i, HOST_STOPPED)) {
		plan_starts(i);
		i->plan_is_partial = true;
		return 0;
	}
	return i->manager && !i->dc.status.quorum ? plan_recovery(i, e) : plan_changes(i, e);
}

int install_plan(struct install *i, struct err *e)
{
	i->plan.n = i->warnings.n = i->effects.n = 0;
	i->plan_is_partial = false;
	if (survey_all(i, e))
		return -1;
	if (data_disks_are_unmounted(i)) {
		plan_mounts(i);
		return 0;
	}
	if (!i->failures.n)
		checks_membership(i);
	if (!i->failures.n)
		checks_data_disks(i);
	if (!i->failures.n)
		checks_machines(i);
	if (!i->failures.n)
		checks_pool(i);
	return i->failures.n ? 0 : plan_choose(i, e);
}
