/* The steps of model/backup/disk_restore.h. */
#include "model/backup/disk_restore.h"

#include "codec/rec.h"
#include "store/backup/restored.h"
#include "store/volume/migration.h"
#include "store/volume/restore.h"

#include <errno.h>

/* An owner can set the label too, so it counts only together with the hold. */
static bool is_switched(const struct container *ct)
{
	return ct->held && pairs_get(&ct->config.labels, STR(LABEL_CONTENT));
}

/* A volume in memory had no files to save. */
static int take_tmpfs_volumes(struct command_env *c, const struct container *ct, struct err *e)
{
	for (const struct mount_point *m = ct->mounts.v; m < ct->mounts.v + ct->mounts.n; m++) {
		struct volume v = { 0 };

		if (str_is(m->type, "volume") && volume_load(c, m->name, &v, NULL) == 0 &&
		    str_is(pairs_value(&v.options, "type"), "tmpfs") && place_lost(c, v.node) &&
		    volume_rehome(c, &v, ct->node, e))
			return -1;
	}
	return 0;
}

static int switch_over(struct command_env *c, struct migration *m, struct container *ct,
                       struct err *e)
{
	if ((!str_eq(m->source, m->target) && group_switch(c, m, e)) ||
	    container_load(c, ct->id, ct, e) || take_tmpfs_volumes(c, ct, e))
		return -1;
	pairs_set(c->a, &ct->config.labels, STR(LABEL_CONTENT), STR("missing"));
	container_set_held(ct, true);
	return container_save(c, ct, e);
}

COMMAND(cmd_disk_restore)
{
	struct disk_restore *q = in;
	struct container ct = { 0 };
	struct node home = { 0 };
	struct migration m;

	if (container_load(c, q->id, &ct, e) || node_get(c, ct.node, &home, e) < 0)
		return -1;
	m = (struct migration){
		.account = ct.account, .name = ct.name, .source = ct.node, .target = q->node
	};
	pairs_add(c->a, &m.containers, ct.id, ct.node);
	if (!container_has_disk(&ct) || (home.server && !is_switched(&ct))) {
		*result = STR_NONE;
		return str_is(q->action, "place")
		               ? 0
		               : err_set(e, ESTALE, "%.*s is not waiting for its disk",
		                         STR_ARG(ct.name));
	}
	if (str_is(q->action, "switch"))
		return switch_over(c, &m, &ct, e);
	if (str_is(q->action, "release") && is_switched(&ct)) {
		restored_unmark(&ct.config.labels);
		container_set_held(&ct, false);
		ct.error = STR_NONE;
		return container_save(c, &ct, e);
	}
	if (place_lost(c, ct.node) && group_choose_target(c, &m, e))
		return -1;
	q->node = m.target.n ? m.target : ct.node;
	*result = rec_encode_arena(c->a, disk_restore_fields, q);
	return 0;
}
