#include "api/service/shared_writes.h"

#include "codec/rec.h"
#include "model/binds.h"
#include "model/image.h"
#include "model/keys.h"
#include "model/share.h"

static const struct field only_mounts[] = {
	FIELD_LIST(15, container, mounts, "mounts", 0, mount_point_fields, struct mount_point),
	FIELD_END,
};

static int mounts_read(struct view_txn *t, struct arena *a, const struct task *task,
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
	struct view_scan scan;
	struct str key, val;
	int rc = 0;

	if (view_scan(t, &scan, key_prefix(a, KEY_TASK, task->account), e))
		return -1;
	while (!rc && view_next(&scan, &key, &val)) {
		auto_arena one = ARENA_INIT;
		struct mount_points mounts = { 0 };
		struct task other = { 0 };

		rc = rec_decode(&one, val, task_fields, &other, e);
		if (!rc && !str_eq(other.node, task->node))
			rc = mounts_read(t, &one, &other, &mounts, e);
		for (size_t i = 0; !rc && i < mounts.n; i++)
			rc = writes_local_volume(&mounts.v[i]) && str_eq(mounts.v[i].name, volume);
	}
	view_scan_end(&scan);
	return rc;
}

int task_shared_writes(struct view_txn *t, struct arena *a, const struct task *task,
                       struct str *notice, struct err *e)
{
	struct mount_points mounts;

	if (mounts_read(t, a, task, &mounts, e))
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
