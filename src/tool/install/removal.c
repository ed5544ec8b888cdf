/* The steps of --remove. The plan announces what `triton node remove --dry-run` foresees. Each step
 * asks again before it removes, and stops if more would be lost than was announced. */
#include "tool/install/install.h"

#include "base/clock.h"
#include "base/find.h"
#include "model/node/node_ssh.h"
#include "model/object/storage_report.h"

#include <errno.h>

/* `flag` may be NULL. */
static int remove_call(struct install *i, const struct leaver *l, const char *flag,
                       struct node_removed *out, struct err *e)
{
	struct str text;

	*out = (struct node_removed){ 0 };
	return manager_call(i, &text, e, "node", "remove", arena_cstr(i->a, l->id), "--json", flag)
	               ?: json_decode(i->a, text, node_removed_fields, out, e);
}

static int forecast(struct install *i, const struct leaver *l, struct node_removed *out,
                    struct err *e)
{
	return remove_call(i, l, "--dry-run", out, e);
}

int leaver_remove(struct install *i, const struct leaver *l, const char *override, struct err *e)
{
	struct node_removed done;

	if (leaver_note(i, l, e) || remove_call(i, l, override, &done, e))
		return -1;
	for (const struct volume_fate *f = done.saved.v; f < done.saved.v + done.saved.n; f++)
		if (f->error.n)
			install_remark(i, "volume %.*s/%.*s: %.*s", STR_ARG(f->account),
			               STR_ARG(f->name), STR_ARG(f->error));
	for (const struct volume_fate *f = done.deleted.v; f < done.deleted.v + done.deleted.n; f++)
		install_remark(i, "volume %.*s/%.*s is deleted", STR_ARG(f->account),
		               STR_ARG(f->name));
	for (size_t k = 0; k < done.deleted_containers.n; k++)
		install_remark(i, "container %.*s is deleted; create it again if you need it",
		               STR_ARG(done.deleted_containers.v[k]));
	return 0;
}

/* --- keeping to what was announced --- */

/* --force would also give up a copy that this node has of a lost node's volume. */
static int check_none_is_lost(struct install *i, const struct leaver *l, struct err *e)
{
	const struct node_status *lost = FIND_BY(&i->dc.status.nodes, state, STR("lost"));

	if (!lost)
		return 0;
	return err_set(e, EBUSY,
	               "node %.*s stays, since it may have copies that the lost node %.*s needs; "
	               "bring that one back, or add it to --remove",
	               STR_ARG(l->name), STR_ARG(lost->name));
}

/* The status must be fresh. */
static int remove_as_announced(struct install *i, const struct leaver *l, struct err *e)
{
	struct lost_objects objects = { 0 };
	struct node_removed removal;
	const struct removal_losses announced = { &l->announced, &i->lost_objects };
	const struct removal_losses now = { &removal, &objects };
	const char *override;
	struct str excess;

	if (forecast(i, l, &removal, e) ||
	    (leaver_is_dead(l) && removal.refusal.n && lost_objects_read(i, &objects, e)))
		return -1;
	if ((excess = losses_excess(i->a, announced, now)).n)
		return err_set(e, EBUSY,
		               "node %.*s stays, since %s would lose more than the plan has said; "
		               "repeat the command for a new plan",
		               STR_ARG(l->name), excess.p);
	override = losses_override(announced, now, i->flags.force);
	if (i->flags.force && str_contains(removal.refusal, REFUSAL_UNDELETE))
		override = "--force";
	if (override && !leaver_is_dead(l) && check_none_is_lost(i, l, e))
		return -1;
	return leaver_remove(i, l, override, e);
}

static void removed_volumes_announce(struct install *i, const struct leaver *l,
                                     const struct node_removed *p)
{
	int64_t others = p->removed_volumes;

	for (size_t k = 0; k < p->lost_writes.n; k++) {
		others -= (int64_t)p->lost_writes.v[k].volumes.n;
		install_announce(i,
		                 "%s are gone for good, since only %.*s has them; to keep them, "
		                 "first %srun the command that `triton status` shows",
		                 lost_writes_describe(i->a, &p->lost_writes.v[k]).p,
		                 STR_ARG(l->name), leaver_is_dead(l) ? "bring it back and " : "");
	}
	if (others > 0 && !leaver_is_dead(l) && !i->flags.force)
		install_announce(i,
		                 "%.*s is drained, but stays until its %lld removed volume%s can "
		                 "no longer be undeleted; repeat the command then, or add --force",
		                 STR_ARG(l->name), (long long)others, others == 1 ? "" : "s");
	else if (others > 0)
		install_announce(i, "%lld removed volume%s on %.*s can no longer be undeleted",
		                 (long long)others, others == 1 ? "" : "s", STR_ARG(l->name));
	for (size_t k = 0; k < p->kept_writes.n; k++)
		install_announce(i,
		                 "removed volume %.*s has the only copy of writes from a failover; "
		                 "to keep them, first run `triton volume undelete`",
		                 STR_ARG(p->kept_writes.v[k]));
}

/* --- dead nodes --- */

bool leaver_is_dead(const struct leaver *l)
{
	return l->node && str_is(l->node->state, "lost");
}

static void dead_announce(struct install *i, const struct leaver *l)
{
	const struct node_removed *p = &l->announced;

	for (const struct volume_fate *f = p->saved.v; f < p->saved.v + p->saved.n; f++)
		if (f->copy.n)
			install_announce(
				i,
				"volume %.*s/%.*s loses the writes since its last %.*s, "
				"%.*s ago",
				STR_ARG(f->account), STR_ARG(f->name),
				STR_ARG((str_is(f->copy, "files") ? STR("move") : f->copy)),
				STR_ARG(f->age));
		else
			install_announce(i, "volume %.*s/%.*s loses nothing", STR_ARG(f->account),
			                 STR_ARG(f->name));
	for (const struct volume_fate *f = p->deleted.v; f < p->deleted.v + p->deleted.n; f++)
		install_announce(i, "volume %.*s/%.*s loses everything%s%.*s", STR_ARG(f->account),
		                 STR_ARG(f->name), f->error.n ? ": " : "", STR_ARG(f->error));
	for (size_t k = 0; k < p->deleted_containers.n; k++)
		install_announce(i, "container %.*s is deleted",
		                 STR_ARG(p->deleted_containers.v[k]));
	for (const struct volume_fate *f = p->saved.v; f < p->saved.v + p->saved.n; f++)
		if (f->warning.n)
			install_announce(i, "volume %.*s/%.*s: %.*s", STR_ARG(f->account),
			                 STR_ARG(f->name), STR_ARG(f->warning));
	for (size_t k = 0; k < p->lost_images.n; k++)
		install_announce(i, "image %.*s is on no node that is up",
		                 STR_ARG(p->lost_images.v[k]));
	removed_volumes_announce(i, l, p);
}

/* Its volumes would be restored while clients still write to them. */
static void check_is_off(struct install *i, const struct leaver *l)
{
	if (node_answers_laptop(i, l->node, i->manager->ca_pem))
		install_fail(i, NULL,
		             "node %.*s is lost to the others, but still answers; mend its network "
		             "so that no write is lost, or switch it off for good",
		             STR_ARG(l->name));
}

int removals_foresee(struct install *i, struct err *e)
{
	bool is_costly = false;

	EACH_LEAVER (l, i) {
		if (!leaver_is_dead(l))
			continue;
		check_is_off(i, l);
		if (forecast(i, l, &l->announced, e))
			return -1;
		is_costly |= l->announced.refusal.n || l->announced.deleted.n;
	}
	return is_costly;
}

static int dead_remove(struct install *i, const struct step *step, struct err *e)
{
	if (survey_status(i, e))
		return -1;
	if (node_answers_manager(i, step->leaver->id))
		return err_set(e, EBUSY, "node %.*s is back; the next plan moves its data instead",
		               STR_ARG(step->leaver->name));
	return remove_as_announced(i, step->leaver, e);
}

static int images_fetch(struct install *i, const struct step *step, struct err *e)
{
	(void)step;
	i->lacks_images = manager_call(i, NULL, e, "backup", "schedule", "--restore-images") != 0;
	if (i->lacks_images)
		install_remark(i, "not all images are back: %s", e->msg);
	return 0;
}

int system_images_load(struct install *i, const struct step *step, struct err *e)
{
	(void)step;
	if (i->has_loaded_images || !host_fact(i->manager, "backup").n)
		return 0;
	i->has_loaded_images = true;
	return manager_call(i, NULL, e, "system", "update", "--force");
}

static int images_restore(struct install *i, const struct step *step, struct err *e)
{
	return system_images_load(i, step, e) ?: images_fetch(i, step, e);
}

/* An image has two copies, and the restores may need the one with restic. */
static void plan_lost_images(struct install *i)
{
	size_t dead = 0, removed = 0;

	EACH_LEAVER (l, i) {
		dead += leaver_is_dead(l);
		removed += !l->node;
	}
	if (dead < 2) {
		if (dead + removed >= 2 && workloads_have_problems(i))
			plan_add(i, (struct step){ .run = images_fetch },
			         "restore any images that are still lost");
		return;
	}
	install_announce(i,
	                 "images that only the lost nodes had come from the scheduled backup, or "
	                 "else must be built or pulled again");
	plan_add(i, (struct step){ .run = images_restore }, "restore the images that were lost");
}

static void refusal_report(struct install *i, const struct node_removed *p)
{
	if (!p->refusal.n || (p->only_for_objects && i->lost_objects.are_expendable))
		return;
	if (i->flags.force)
		install_warn(i, NULL, "--force overrides this: %.*s", STR_ARG(p->refusal));
	else
		install_fail(i, NULL, "%.*s", STR_ARG(p->refusal));
}

int plan_dead_nodes(struct install *i, struct err *e)
{
	if (lost_objects_read(i, &i->lost_objects, e))
		return -1;
	plan_lost_images(i);
	EACH_LEAVER (l, i) {
		if (!leaver_is_dead(l))
			continue;
		dead_announce(i, l);
		refusal_report(i, &l->announced);
		plan_add(i, (struct step){ .run = dead_remove, .leaver = l },
		         "remove the lost node %.*s%s", STR_ARG(l->name),
		         l->announced.saved.n ? ", and restore its volumes on the others" : "");
	}
	plan_lost_objects(i);
	return 0;
}

/* --- living nodes --- */

/* No node can remove itself. */
static int manager_replace(struct install *i, struct err *e)
{
	EACH_HOST (h, i)
		if (host_is_leaving(i, i->manager) && !h->worker && !host_is_leaving(i, h)) {
			i->manager = h;
			return survey_host(i, h, e);
		}
	return 0;
}

static int room_check(struct install *i, const struct leaver *l, const struct node_removed *plan,
                      struct err *e)
{
	if (!plan->no_room.n || i->flags.force)
		return 0;
	return err_set(e, ENOSPC,
	               "the other nodes cannot take what node %.*s has, so name a further server "
	               "too: %.*s",
	               STR_ARG(l->name), STR_ARG(plan->no_room));
}

/* With this label, the status says how to finish if the run is interrupted. */
static void retiring_label(struct install *i, const struct leaver *l)
{
	const char *label = LABEL_RETIRING "=true";
	struct err e;

	if (manager_call(i, NULL, &e, "node", "label", arena_cstr(i->a, l->id), label))
		install_remark(i, "node %.*s lacks the label %s: %s", STR_ARG(l->name), label,
		               e.msg);
}

/* The plan could not count on the room of new servers. */
static int drain(struct install *i, const struct step *step, struct err *e)
{
	struct node_removed now;

	if (manager_replace(i, e) || forecast(i, step->leaver, &now, e) ||
	    room_check(i, step->leaver, &now, e))
		return -1;
	retiring_label(i, step->leaver);
	return manager_call(i, NULL, e, "node", "drain", arena_cstr(i->a, step->leaver->id),
	                    "--move-data");
}

/* Waits for as long as the other nodes make progress. */
static int await_objects(struct install *i, const struct leaver *l, struct err *e)
{
	for (struct patience p = { 0 };;) {
		struct storage_report report = { 0 };
		const struct storage_node *n;
		struct str text;

		if (manager_call(i, &text, e, "storage", "status", "--json") ||
		    json_decode(i->a, text, storage_report_fields, &report, e))
			return -1;
		n = FIND_BY(&report.nodes, id, l->id);
		if (!n || !n->only_copies)
			return 0;
		if (!patience_wait(i, &p, n->only_copies, "objects to copy"))
			return err_set(e, EBUSY,
			               "node %.*s still has the only copy of %lld objects; see "
			               "whether the others have room, with `triton storage status`",
			               STR_ARG(l->name), (long long)n->only_copies);
	}
}

/* An image that was built there may have no other copy yet. */
static int await_images(struct install *i, struct err *e)
{
	for (struct patience p = { 0 };;) {
		if (survey_status(i, e))
			return -1;
		if (!i->dc.status.images_short_of_copies)
			return 0;
		if (!patience_wait(i, &p, i->dc.status.images_short_of_copies, "images to copy"))
			return i->flags.force
			               ? 0
			               : err_set(e, EBUSY,
			                         "%lld images are still short of copies; make room "
			                         "on the other nodes, or risk "
			                         "them with --force",
			                         (long long)i->dc.status.images_short_of_copies);
	}
}

static int living_remove(struct install *i, const struct step *step, struct err *e)
{
	if (await_objects(i, step->leaver, e) || await_images(i, e))
		return -1;
	return remove_as_announced(i, step->leaver, e);
}

/* The others may need its vote for the very change that takes it away. */
static int stop(struct install *i, const struct step *step, struct err *e)
{
	struct patience p = { 0 };

	while (survey_status(i, e) || !i->dc.status.quorum ||
	       i->dc.status.state.members > (int64_t)i->dc.status.nodes.n)
		if (!patience_wait(i, &p, 1, "votes to hand over"))
			return err_set(e, EBUSY,
			               "%s must stay on, since the others still need its vote; "
			               "bring back the nodes that are down",
			               step->host->name);
	step->host->has_left = true;
	return host_call(i, step->host, ARGV("retire"), NULL, e);
}

/* A drain that succeeds leaves only the parts of `scope=node` volumes. One that fails ends the run,
 * so --force never deletes a volume whose move has failed. */
static void living_volume_announce(struct install *i, struct leaver *l, const struct volume_home *v)
{
	if (!v->stays) {
		install_announce(
			i, "volume %.*s/%.*s moves, and loses nothing; its containers restart",
			STR_ARG(v->account), STR_ARG(v->name));
		return;
	}
	install_announce(i, "volume %.*s/%.*s loses everything: it belongs to its node",
	                 STR_ARG(v->account), STR_ARG(v->name));
	ARENA_APPEND(i->a, &l->announced.deleted,
	             (struct volume_fate){ .account = v->account, .name = v->name });
	if (!i->flags.force)
		install_fail(i, NULL,
		             "node %.*s has volumes with scope=node, which cannot move; copy what "
		             "you need, and give them up with --force",
		             STR_ARG(l->name));
}

static int plan_living_node(struct install *i, struct leaver *l, bool nodes_change, struct err *e)
{
	struct volume_homes all;
	struct node_removed now;
	struct err why;

	if (survey_volumes(i, &all, e) || forecast(i, l, &now, e))
		return -1;
	for (size_t k = 0; k < all.n; k++)
		if (str_eq(all.v[k].node, l->name))
			living_volume_announce(i, l, &all.v[k]);
	removed_volumes_announce(i, l, &now);
	if (!nodes_change && room_check(i, l, &now, &why))
		install_fail(i, NULL, "%s", why.msg);
	plan_add(i, (struct step){ .run = drain, .leaver = l },
	         "move the containers and volumes of node %.*s to the others", STR_ARG(l->name));
	plan_add(i, (struct step){ .run = living_remove, .leaver = l },
	         "remove node %.*s, once the others have its objects and images", STR_ARG(l->name));
	if (!l->host)
		install_warn(i, NULL,
		             "triton keeps running on %.*s, whose host you have not named; name it "
		             "too, or switch it off afterwards",
		             STR_ARG(l->name));
	return 0;
}

int plan_living_nodes(struct install *i, bool nodes_change, struct err *e)
{
	EACH_LEAVER (l, i) {
		if (leaver_is_dead(l))
			continue;
		if (l->node && plan_living_node(i, l, nodes_change, e))
			return -1;
		if (l->host)
			plan_add(i, (struct step){ .run = stop, .host = l->host },
			         "stop triton for good");
	}
	return 0;
}
