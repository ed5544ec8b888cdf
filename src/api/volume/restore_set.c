#include "api/volume/restore_set.h"

#include "api/container/sizes.h"
#include "api/handler.h"
#include "api/object/blobs.h"
#include "api/volume/restores.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/version.h"
#include "model/backup/backup.h"
#include "model/project/project.h"
#include "model/volume/share.h"
#include "store/backup/restored.h"
#include "store/view_records.h"
#include "store/volume/volume_copy.h"

/* Time for a script to reach its last volume. Later, `--if-down` is about another outage. */
#define RECENT_NS (3600 * NS_PER_SECOND)

/* Anonymous volumes follow their containers. */
static bool is_kin(const struct volume *v, const struct volume *other)
{
	return str_eq(v->node, other->node) && str_eq(volume_project(v), volume_project(other)) &&
	       !other->anonymous && !volume_type_of(&other->options).n;
}

static int restorable_read(struct req *r, const struct volume *v, struct strs *out, struct err *e)
{
	struct backup_status backups = { 0 };
	auto_view t = { 0 };
	struct volume it;

	if (api_view(r, &t, e) ||
	    view_get(&t, &r->arena, STR(KEY_BACKUP), backup_status_fields, &backups, e) < 0)
		return -1;
	auto_records all =
		view_records(&t, key_prefix(&r->arena, KEY_VOLUME, v->account), volume_fields, e);

	while (RECORDS_NEXT(&all, &it)) {
		auto_arena a = ARENA_INIT;
		struct volume_copy copy;

		if (!is_kin(v, &it) || volume_awaits_backup(&it, &backups))
			continue;
		if (volume_newest_copy(object_tree_of(&t, &a), &it, (struct copy_query){ 0 }, &copy,
		                       e))
			return -1;
		if (volume_copy_is_restorable(&copy) && !copy.drained.n)
			strs_add(&r->arena, out, arena_str(&r->arena, it.name));
	}
	return all.failed ? -1 : 0;
}

/* A restore whose target is lost gives way to a new one. */
static bool is_under_way(struct req *r, const struct volume_restore *it)
{
	return restore_is_running(it) && !api_node_is_lost(r, it->target);
}

int restore_set_begin(struct req *r, const struct volume *v, struct volume_restore *out,
                      struct err *e)
{
	struct volume_restore q = { .volume = v->name }, last;
	struct strs names = { 0 };
	struct err ignored;

	if (!volume_project(v).n || !api_node_is_lost(r, v->node) ||
	    records_need(r, RECORDS_0_9, "a set", &ignored))
		return 0;
	if (restorable_read(r, v, &names, e))
		return -1;
	for (size_t i = 0; i < names.n; i++)
		if (api_restore_find(r, names.v[i], &last, &ignored) || !is_under_way(r, &last))
			strs_add(&r->arena, &q.with, names.v[i]);
	if (q.with.n < 2 || q.with.n > PROJECT_VOLUMES_MAX || !strs_has(&q.with, v->name))
		return 0;
	*out = (struct volume_restore){ 0 };
	if (api_command(r, CMD_RESTORE_BEGIN, volume_restore_fields, &q, volume_restore_fields, out,
	                e))
		return -1;
	out->with = q.with;
	return 1;
}

bool restore_set_has_taken(struct req *r, const struct volume *v, struct volume_restore *out)
{
	if (api_restore_find(r, v->name, out, &(struct err){ 0 }) || !out->set.n || out->failover)
		return false;
	if (restore_is_running(out))
		return is_under_way(r, out);
	return out->installed && !api_node_is_lost(r, v->node) &&
	       agreed_now_ns() - out->finished.ns < RECENT_NS;
}
