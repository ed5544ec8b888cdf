/* The steps of --restore. The first host reads the backup, with the restic of this release's image.
 * One plan restores the state and joins the other hosts; the next brings the data back. */
#include "tool/install/install.h"

#include "base/clock.h"
#include "base/find.h"
#include "tool/table.h"

#include <errno.h>
#include <sys/param.h>

#define COPIES 2 /* of objects and images */

static int restic_stage(struct install *i, struct host *h, struct err *e)
{
	if (host_stage(i, h, e) || host_stage_images(i, h, e))
		return -1;
	return host_call(i, h, ARGV("stage_restic"), NULL, e);
}

/* --- before anything is changed --- */

static int summary_read(struct install *i, struct host *h, struct err *e)
{
	struct str text;

	if (restic_stage(i, h, e) ||
	    host_call_with_key(i, h, ARGV("backup_describe", i->flags.restore), &text, e))
		return -1;
	return json_decode(i->a, text, backup_summary_fields, &i->backup, e);
}

static int64_t disk_free(const struct host *h)
{
	int64_t kib;

	if (h->new_disk.wanted)
		return MIN(h->new_disk.bytes, INT64_C(1) << 50);
	return str_to_i64(host_fact(h, "free_kib"), &kib) ? MIN(MAX(kib, 0), INT64_C(1) << 40) << 10
	                                                  : 0;
}

/* A volume arrives as a snapshot, so it takes its room twice for a while. */
static void check_room(struct install *i)
{
	const struct backup_summary *b = &i->backup;
	int64_t needed = b->other_bytes * (int64_t)MIN(i->hosts.n, COPIES);
	int64_t largest = 0, free = 0, most_free = 0;

	EACH_HOST (h, i) {
		free += disk_free(h);
		most_free = MAX(most_free, disk_free(h));
	}
	for (const struct backup_tree *t = b->trees.v; t < b->trees.v + b->trees.n; t++) {
		needed += t->size;
		largest = MAX(largest, t->size);
		if (t->size > most_free)
			install_fail(i, NULL, "%.*s needs %s, but no host has more than %s free",
			             STR_ARG(t->name), table_size(i->a, t->size).p,
			             table_size(i->a, most_free).p);
	}
	if (needed + largest > free)
		install_fail(
			i, NULL,
			"the restore needs %s, but the hosts have %s free; name more or larger "
			"ones",
			table_size(i->a, needed + largest).p, table_size(i->a, free).p);
}

/* Both data centers would write to one destination, and delete each other's backups. */
static void check_original_is_off(struct install *i)
{
	const struct nodes *old = &i->backup.nodes;

	for (const struct node *n = old->v; n < old->v + old->n; n++)
		if (!n->worker && node_answers_laptop(i, n, i->backup.ca_pem))
			install_fail(
				i, NULL,
				"node %.*s of the backup's data center still answers; to go on "
				"with its newer data, name it and --remove the lost nodes, or "
				"else switch it off",
				STR_ARG(n->name));
}

static void losses_announce(struct install *i)
{
	const struct backup_summary *b = &i->backup;
	struct str age = table_span(i->a, MAX(clock_wall_ns() - b->began.ns, 0) / NS_PER_SECOND);

	install_announce(i,
	                 "data center %.*s goes back to backup %.*s; keys that were removed "
	                 "since then are valid again",
	                 STR_ARG(b->datacenter), STR_ARG(b->name));
	for (size_t k = 0; k < b->keys.n; k++)
		install_announce(i, "%.*s", STR_ARG(table_clean(i->a, b->keys.v[k])));
	for (size_t k = 0; k < b->trees.n; k++)
		install_announce(i, "%.*s loses the writes since its last backup, %s ago",
		                 STR_ARG(b->trees.v[k].name), age.p);
	install_announce(
		i, "containers with neither a volume nor the restart policy always or "
		   "unless-stopped are deleted, and so are projects whose volumes came by --from");
	if (b->newer.n)
		install_warn(i, NULL,
		             "backup %.*s is newer, but incomplete; `triton help restore` "
		             "shows how to get volumes from it",
		             STR_ARG(b->newer));
}

int restore_check(struct install *i, struct err *e)
{
	bool has_begun = i->dc.status.backup.restoring.n ||
	                 hosts_have_note(i, "restored", str_of(i->flags.restore));

	if (i->manager && !has_begun)
		install_fail(i, i->manager,
		             "it is a node already, and --restore takes empty servers; to get a "
		             "volume back, see `triton help restore`");
	else if (i->manager && !i->dc.status.backup.restoring.n)
		install_warn(i, NULL, "the data is restored already, and is not restored again");
	if (i->manager)
		return 0;
	if (summary_read(i, i->hosts.v, e))
		return -1;
	check_room(i);
	check_original_is_off(i);
	losses_announce(i);
	i->dc.door.enabled = i->backup.has_door;
	i->dc.status.encryption = i->backup.encryption;
	return 0;
}

/* --- once the nodes run --- */

static int data_restore(struct install *i, const struct step *step, struct err *e)
{
	return restic_stage(i, step->host, e)
	               ?: host_call_with_key(i, step->host, ARGV("restore_data", i->flags.restore),
	                                     NULL, e);
}

/* Those that the scheduler has yet to start elsewhere would be deleted with their node. */
static int await_containers(struct install *i, const struct leaver *l, struct err *e)
{
	for (struct patience p = { 0 };;) {
		const struct node_status *n;

		if (survey_status(i, e))
			return -1;
		n = FIND_BY(&i->dc.status.nodes, id, l->id);
		if (!n || !n->running)
			return 0;
		if (patience_wait(i, &p, n->running, "containers to reschedule"))
			continue;
		return i->flags.force ? 0
		                      : err_set(e, EBUSY,
		                                "%lld containers of the old node %.*s have found "
		                                "no new one; `triton "
		                                "status` says why. Name more hosts, or delete them "
		                                "with --force",
		                                (long long)n->running, STR_ARG(l->name));
	}
}

static int old_node_remove(struct install *i, const struct step *step, struct err *e)
{
	return await_containers(i, step->leaver, e) ?: leaver_remove(i, step->leaver, NULL, e);
}

void plan_restored_data(struct install *i)
{
	struct leavers noted = leavers_noted(i);

	i->leavers = (struct leavers){ 0 };
	for (size_t k = 0; k < i->dc.old_nodes.n; k++)
		ARENA_APPEND(i->a, &i->leavers, leaver_make(i, &i->dc.old_nodes.v[k]));
	for (size_t k = 0; k < noted.n; k++)
		if (!leaver_of(i, noted.v[k].id))
			ARENA_APPEND(i->a, &i->leavers, noted.v[k]);
	if (i->dc.status.backup.restoring.n)
		plan_add(i, (struct step){ .run = data_restore, .host = i->manager },
		         "restore the objects, images and volumes of backup %.*s",
		         STR_ARG(i->dc.status.backup.restoring));
	EACH_LEAVER (l, i)
		if (l->node)
			plan_add(i, (struct step){ .run = old_node_remove, .leaver = l },
			         "remove the old node %.*s", STR_ARG(l->name));
}
