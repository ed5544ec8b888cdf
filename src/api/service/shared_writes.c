/* Finds tasks on several nodes that write to one `local` volume. In Swarm each node would have a
 * volume of its own, so this is rarely what a stack file means. */
#include "api/problem/problems.h"

#include "api/problem/list.h"
#include "api/service/services.h"
#include "model/image/image.h"
#include "model/keys.h"
#include "model/volume/binds.h"
#include "model/volume/share.h"
#include "store/view_records.h"

static const struct field only_mounts[] = {
	FIELD_LIST(15, container, mounts, "mounts", 0, mount_point_fields, struct mount_point),
	FIELD_END,
};

int task_mounts_read(struct view_txn *t, struct arena *a, const struct task *task,
                     struct mount_points *out, struct err *e)
{
	struct str key = key_make(a, KEY_CONTAINER, task->account, task->container);
	struct container c = { 0 };

	if (task->container.n && !task_has_ended(task) &&
	    view_get(t, a, key, only_mounts, &c, e) < 0)
		return -1;
	*out = c.mounts;
	return 0;
}

static bool writes_local_volume(const struct mount_point *m)
{
	return str_is(m->type, "volume") && m->rw && !str_is(m->driver, DRIVER_SHARED) &&
	       !mount_in_tree(m) && !volume_type_of(&m->options).n;
}

/* Returns 1 if a task on another node than `task` writes to the volume, 0 if none does, or -1. */
static int is_written_elsewhere(struct view_txn *t, struct arena *a, const struct task *task,
                                struct str volume, struct err *e)
{
	auto_records all = view_records(t, key_prefix(a, KEY_TASK, task->account), task_fields, e);
	struct task other;

	while (RECORDS_NEXT(&all, &other)) {
		struct mount_points mounts = { 0 };

		if (!str_eq(other.node, task->node) &&
		    task_mounts_read(t, &all.a, &other, &mounts, e))
			return -1;
		for (size_t i = 0; i < mounts.n; i++)
			if (writes_local_volume(&mounts.v[i]) && str_eq(mounts.v[i].name, volume))
				return 1;
	}
	return all.failed ? -1 : 0;
}

int task_shared_writes(struct view_txn *t, struct arena *a, const struct task *task,
                       struct str *notice, struct err *e)
{
	struct mount_points mounts;

	if (task_mounts_read(t, a, task, &mounts, e))
		return -1;
	for (size_t i = 0; i < mounts.n; i++) {
		struct str name = mounts.v[i].name;
		struct volume v = { 0 };
		int found;

		if (!writes_local_volume(&mounts.v[i]))
			continue;
		if (view_get(t, a, key_make(a, KEY_VOLUME, task->account, name), volume_fields, &v,
		             e) < 0)
			return -1;
		found = str_eq(v.node, task->node) ? 0 : is_written_elsewhere(t, a, task, name, e);
		if (found > 0)
			*notice = arena_printf(
				a,
				"tasks on several nodes write to the volume %.*s; for a volume on "
				"each node, use one with the option scope=node; to share one on "
				"purpose, use the driver " DRIVER_SHARED,
				STR_ARG(name));
		if (found)
			return found < 0 ? -1 : 0;
	}
	return 0;
}

int check_shared_writes(struct problem_search *s, const void *record, struct err *e)
{
	const struct service *service = record;
	struct problem p = { .account = service->account,
		             .kind = STR("service"),
		             .name = service->spec.name,
		             .level = PROBLEM_NOTICE };
	struct tasks all = { 0 };

	if (!service->removed && service_tasks(s->a, s->t, service, &all, e))
		return -1;
	for (size_t i = 0; i < all.n && !p.text.n; i++)
		if (task_shared_writes(s->t, s->a, &all.v[i], &p.text, e))
			return -1;
	if (p.text.n)
		problem_report(s, p);
	return 0;
}
