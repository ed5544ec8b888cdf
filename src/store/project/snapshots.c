/* The list of a project's snapshots. Those of the volumes are taken first. */
#include "store/project/project.h"

#include "base/find.h"
#include "model/project/deploy.h"
#include "store/project/data.h"
#include "store/project/rerun.h"

#include <errno.h>

#define SNAPSHOTS_OF_DEPLOYS 1000 /* of one project; unlike the others, they keep no release */

/* Labels of one kind, such as those of deploys, have a limit of their own. */
static struct str kind_of(struct str label)
{
	return snapshot_name_is_automatic(label) ? str_head(label, (size_t)str_find(label, '.'))
	                                         : STR("");
}

static void entry_remove(struct project_snapshots *all, struct project_snapshot *it)
{
	all->n--;
	memmove(it, it + 1, (size_t)(all->v + all->n - it) * sizeof *it);
}

/* An entry stays for as long as its volumes' snapshots do, so only an empty one makes way. */
static int room_make(struct project_record *p, struct str kind, struct err *e)
{
	size_t count = 0,
	       limit = str_is(kind, "before-deploy") ? SNAPSHOTS_OF_DEPLOYS : SNAPSHOTS_BY_HAND;
	struct project_snapshot *oldest_empty = NULL;

	for (size_t i = p->snapshots.n; i-- > 0;) {
		if (!str_eq(kind_of(p->snapshots.v[i].label), kind))
			continue;
		if (!p->snapshots.v[i].volumes.n)
			oldest_empty = &p->snapshots.v[i];
		count++;
	}
	if (kind.n && count >= SNAPSHOTS_AUTOMATIC && oldest_empty)
		entry_remove(&p->snapshots, oldest_empty);
	else if (count >= limit)
		return err_set(
			e, EPERM,
			"%.*s has %zu snapshots%s%.*s, which is the limit; remove one with `triton "
			"project remove-snapshot`",
			STR_ARG(p->name), limit, kind.n ? " named " : "", STR_ARG(kind));
	return 0;
}

int project_snapshot_add(struct command_env *c, struct project_record *p, struct str label,
                         struct err *e)
{
	struct project_snapshot added = {
		label, sender_login(c), { c->now_ns }, .release = p->current
	};
	struct project_volumes all;
	int due = reruns_any_due(c, p->name, e);

	if (due < 0)
		return -1;
	added.lacks_migrations = due;
	added.copy_of = p->copy_of.project;
	p->snapshots = project_snapshots_of(command_state(c), p, c->now_ns);
	if (!str_is_name(label, 1, 128) || str_starts(label, STR(LOST_WRITES_LABEL)) ||
	    FIND_BY(&p->snapshots, label, label))
		return err_set(e, EINVAL, "the label %.*s is taken or invalid; choose another",
		               STR_ARG(str_head(label, 128)));
	if (room_make(p, kind_of(label), e) || project_volumes_get(command_state(c), p, &all, e))
		return -1;
	for (const struct project_volume *it = all.v; it < all.v + all.n; it++) {
		if (volume_snapshot_exists(command_state(c), c->account, it->volume.name, label))
			strs_add(c->a, &added.volumes, it->volume.name);
		else if (it->has_files && it->places.n && !kind_of(label).n)
			return err_set(e, ENOENT, "the snapshot %.*s lacks the volume %.*s",
			               STR_ARG(label), STR_ARG(it->volume.name));
	}
	ARENA_APPEND(c->a, &p->snapshots, added);
	return 0;
}

COMMAND(cmd_project_snapshot)
{
	const struct project_snapshot_set *q = in;
	struct project_snapshot *listed;
	struct project_record p;

	if (project_load_locked(c, q->project, q->holder, &p, e))
		return -1;
	if (q->forget) {
		if ((listed = FIND_BY(&p.snapshots, label, q->label)))
			entry_remove(&p.snapshots, listed);
	} else if (!p.current || p.deploy_began.ns) {
		return err_set(e, EBUSY, "%.*s %s; finish a deploy of it first", STR_ARG(p.name),
		               p.current ? "is between two releases" : "runs no release");
	} else if (release_add_drift(c, &p, e) || project_snapshot_add(c, &p, q->label, e)) {
		return -1;
	}
	return project_save(c, &p, e);
}
