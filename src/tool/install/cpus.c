/* What will not run because the hosts have another kind of CPU than the images are for. */
#include "tool/install/install.h"

#include "model/node/architecture.h"

static bool cpu_stays(const struct install *i, struct str arch, bool among_managers)
{
	EACH_HOST (h, i)
		if (!host_is_leaving(i, h) && !(among_managers && h->worker) &&
		    architecture_runs(host_fact(h, "arch"), architecture_name(arch)))
			return true;
	EACH_NODE (d, i)
		if (!leaver_of(i, d->node.id) && !(among_managers && d->node.worker) &&
		    architecture_runs(d->node.arch, architecture_name(arch)))
			return true;
	return false;
}

bool door_loses_its_cpu(const struct install *i)
{
	return !i->dc.door.image.own && !cpu_stays(i, i->dc.door.image.architecture, true);
}

/* A door has one image. If no manager can run that, `triton system update` takes the first one's.
 */
bool door_runs_on(const struct install *i, const struct host *h)
{
	struct str arch = i->dc.door.image.architecture;

	if (arch.n && !door_loses_its_cpu(i))
		return architecture_runs(host_fact(h, "arch"), arch);
	EACH_HOST (first, i)
		if (!first->worker && !host_is_leaving(i, first))
			return str_eq(host_fact(h, "arch"), host_fact(first, "arch"));
	return false;
}

static void loss_check(struct install *i, const struct node *n, struct strs *lost)
{
	if (cpu_stays(i, n->arch, false) || strs_has(lost, n->arch))
		return;
	strs_add(i->a, lost, n->arch);
	install_warn(i, NULL,
	             "no server will have the CPU of node %.*s, %.*s, so the images that ran there "
	             "will not run; "
	             "name such a server, or deploy each project again from its folder afterwards",
	             STR_ARG(n->name), STR_ARG(n->arch));
}

void checks_cpus(struct install *i)
{
	struct strs lost = { 0 };

	for (size_t k = 0; k < i->backup.nodes.n; k++)
		loss_check(i, &i->backup.nodes.v[k], &lost);
	EACH_LEAVER (l, i)
		if (l->node)
			loss_check(i, l->node, &lost);
	if (!i->dc.door.enabled && !i->flags.domain)
		return;
	EACH_HOST (h, i)
		if (!h->worker && !host_is_leaving(i, h) && !door_runs_on(i, h))
			install_warn(i, h,
			             "the door's image is not for its CPU, %.*s, so it serves no "
			             "site; point no DNS record at it",
			             STR_ARG(host_fact(h, "arch")));
}
