/* The plan for a data center whose majority is gone: `triton recover` on the survivor with the
 * newest state. The lost nodes are removed by the next plan, which can tell what that costs. */
#include "tool/install/install.h"

static void check_nodes(struct install *i)
{
	EACH_NODE (d, i) {
		const struct node *n = &d->node;
		bool answers = node_answers_manager(i, n->id);

		if (n->worker)
			continue;
		if (leaver_of(i, n->id)) {
			if (answers || node_answers_laptop(i, n, i->manager->ca_pem))
				install_fail(
					i, NULL,
					"there is no quorum, but node %.*s still answers, and may "
					"have newer data; mend its network, keep it for now, or "
					"switch it off for good",
					STR_ARG(n->name));
		} else if (!survey_is_named(i, n)) {
			install_fail(i, NULL,
			             "there is no quorum, and manager %.*s may have the newest "
			             "state; name its host too%s",
			             STR_ARG(n->name),
			             answers ? ""
			                     : ", or add it to --remove if it is gone for good");
		}
	}
}

static bool is_newer(const struct state_status *a, const struct state_status *b)
{
	return a->revision != b->revision ? a->revision > b->revision
	                                  : a->last_index > b->last_index;
}

static struct host *newest_survivor(struct install *i)
{
	struct host *newest = i->manager;

	EACH_HOST (h, i)
		if (is_newer(&h->replica, &newest->replica))
			newest = h;
	return newest;
}

static int volumes_announce(struct install *i, struct err *e)
{
	struct volume_homes all;

	if (survey_volumes(i, &all, e))
		return -1;
	for (const struct volume_home *v = all.v; v < all.v + all.n; v++)
		EACH_LEAVER (l, i)
			if (l->node && str_eq(v->node, l->name) && v->at_risk.n)
				install_announce(
					i, "volume %.*s/%.*s is on %.*s, and at best loses %.*s",
					STR_ARG(v->account), STR_ARG(v->name), STR_ARG(l->name),
					STR_ARG(v->at_risk));
	return 0;
}

static int recover(struct install *i, const struct step *step, struct err *e)
{
	return host_call(i, step->host, ARGV("recover"), NULL, e);
}

static int await_survivors(struct install *i, const struct step *step, struct err *e)
{
	EACH_HOST (h, i)
		if (h->state == HOST_RUNNING && h != i->manager &&
		    host_call(i, h, ARGV("await_start"), NULL, e))
			return -1;
	(void)step;
	return 0;
}

bool leavers_were_majority(const struct install *i)
{
	int64_t managers = 0;

	EACH_LEAVER (l, i)
		managers += l->node && !l->node->worker;
	return managers && 2 * managers >= i->dc.status.state.voters;
}

int plan_recovery(struct install *i, struct err *e)
{
	check_nodes(i);
	if (i->failures.n)
		return 0;
	i->manager = newest_survivor(i);
	install_announce(i,
	                 "changes of the state that %s never received are lost, including "
	                 "removals of keys",
	                 i->manager->name);
	plan_add(i, (struct step){ .run = recover, .host = i->manager },
	         "recover the quorum from its state, which is the newest (revision %lld)",
	         (long long)i->manager->replica.revision);
	plan_add(i, (struct step){ .run = await_survivors }, "wait for the survivors");
	/* If the next plan stops, its remedies need these. */
	plan_add(i, (struct step){ .run = profiles_mend },
	         "point this machine's profiles at a survivor");
	if (i->manager->runs_this)
		plan_add(i, (struct step){ .run = system_images_load },
		         "load the images for the door and for backups");
	i->plan_is_partial = true;
	return volumes_announce(i, e);
}
