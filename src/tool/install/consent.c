/* A removal may cost only what the plan has announced. The data center can change between the plan
 * and its step, so the step compares two forecasts. */
#include "tool/install/install.h"

#include "base/find.h"

static const struct volume_fate *fate_find(const struct volume_fates *all,
                                           const struct volume_fate *of)
{
	for (const struct volume_fate *f = all->v; f < all->v + all->n; f++)
		if (str_eq(f->account, of->account) && str_eq(f->name, of->name))
			return f;
	return NULL;
}

/* NULL if no volume fares worse now. */
static const struct volume_fate *worse_volume(const struct node_removed *announced,
                                              const struct node_removed *now)
{
	for (const struct volume_fate *f = now->deleted.v; f < now->deleted.v + now->deleted.n; f++)
		if (!fate_find(&announced->deleted, f))
			return f;
	for (const struct volume_fate *f = now->saved.v; f < now->saved.v + now->saved.n; f++) {
		const struct volume_fate *was = fate_find(&announced->saved, f);

		if (f->copy.n && !fate_find(&announced->deleted, f) &&
		    (!was || !was->copy.n || f->copy_time.ns < was->copy_time.ns))
			return f;
	}
	return NULL;
}

struct str losses_excess(struct arena *a, struct removal_losses announced,
                         struct removal_losses now)
{
	const struct volume_fate *volume = worse_volume(announced.removal, now.removal);
	const struct strs *containers = &now.removal->deleted_containers;

	if (volume)
		return arena_printf(a, "volume %.*s/%.*s", STR_ARG(volume->account),
		                    STR_ARG(volume->name));
	for (size_t k = 0; k < containers->n; k++)
		if (!strs_has(&announced.removal->deleted_containers, containers->v[k]))
			return arena_printf(a, "container %.*s", STR_ARG(containers->v[k]));
	for (size_t k = 0; k < now.objects->all.n; k++)
		if (!FIND_BY(&announced.objects->all, path, now.objects->all.v[k].path))
			return arena_printf(a, "object %.*s", STR_ARG(now.objects->all.v[k].path));
	return STR_NONE;
}

/* A volume whose restore has failed before is deleted only with --force, although nothing refuses
 * the removal until that restore has failed again. */
const char *losses_override(struct removal_losses announced, struct removal_losses now,
                            bool may_force)
{
	const struct node_removed *was = announced.removal, *is = now.removal;
	bool is_refused = is->refusal.n && !is->only_for_objects;

	if (may_force &&
	    (is->deleted.n || (is_refused && was->refusal.n && !was->only_for_objects)))
		return "--force";
	if (is->only_for_objects &&
	    (now.objects->are_expendable || (may_force && now.objects->all.n)))
		return "--give-up-objects";
	return NULL;
}
