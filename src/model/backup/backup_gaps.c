#include "model/backup/backup_gaps.h"

#include "base/find.h"
#include "codec/crypto/pubkey.h"
#include "model/image/image.h"
#include "model/project/project.h"

struct str backup_group_of_project(struct arena *a, struct str project)
{
	/* A label may hold anything. */
	if (!str_is_name(project, 1, 255))
		project = hash_sha256_hex(a, project);
	return arena_printf(a, "project/%.*s", STR_ARG(project));
}

struct str backup_group_of_volume(struct arena *a, const struct volume *v)
{
	struct str project = volume_project(v);

	return project.n ? backup_group_of_project(a, project)
	                 : arena_printf(a, "volume/%.*s", STR_ARG(v->name));
}

struct str backup_group_of_disk(struct arena *a, struct str id)
{
	return arena_printf(a, "instance/%.*s", STR_ARG(id));
}

const struct backup_gap *backup_gap_of(const struct backup_gaps *all, struct str account,
                                       struct str group)
{
	for (const struct backup_gap *it = all->v; it < all->v + all->n; it++)
		if (str_eq(it->account, account) && (!it->group.n || str_eq(it->group, group)))
			return it;
	return NULL;
}

struct backup_run backup_last_whole(const struct backup_status *s, struct str account,
                                    struct str group)
{
	const struct backup_gap *gap = backup_gap_of(&s->scheduled.gaps, account, group);

	if (!s->scheduled.partial.name.n)
		return backup_scheduled_good(s);
	return gap ? gap->whole : s->scheduled.partial;
}

static struct backup_run last_clean(const struct backup_status *s, struct str account)
{
	const struct backup_gap *any = FIND_BY(&s->scheduled.gaps, account, account);

	return any ? any->clean : backup_last_whole(s, account, STR_NONE);
}

void backup_gap_add(struct arena *a, struct backup_gaps *all, const struct backup_status *before,
                    struct str account, struct str group)
{
	struct backup_gap gap = { account, group, backup_last_whole(before, account, group),
		                  last_clean(before, account) };
	size_t own = 0, kept = 0;

	if (backup_gap_of(all, account, group))
		return;
	for (size_t i = 0; i < all->n; i++)
		own += str_eq(all->v[i].account, account);
	if (own == BACKUP_GAPS_MAX) {
		gap.group = STR_NONE;
		gap.whole = gap.clean;
		for (size_t i = 0; i < all->n; i++)
			if (!str_eq(all->v[i].account, account))
				all->v[kept++] = all->v[i];
		all->n = kept;
	}
	ARENA_APPEND(a, all, gap);
}
