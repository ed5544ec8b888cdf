/* Whether the folder in which Compose's containers have left the project's data can move to the
 * project's volume (store/project/tree_paths.h). It moves whole, so it must hold nobody else's. */
#include "tool/deploy/folder.h"

#include "model/volume/binds.h"

#include <sys/stat.h>

struct scan {
	struct deploy *d;
	const char *obstacle; /* the first */
};

/* Whether the file is at or below a path with data. With `above`, at or above one. */
static bool touches_data(const struct deploy *d, const char *file, bool above)
{
	for (size_t i = 0; i < d->project.sources.n; i++) {
		const struct source_file *s = &d->project.sources.v[i];

		if (s->kind == SOURCE_LIVE &&
		    (above ? path_is_within(s->name, file) : path_is_within(file, s->name)))
			return true;
	}
	return false;
}

/* In another volume, a link on the way to the data may lead elsewhere. */
static int entry_judge(void *scan, const struct sync_message *entry, struct err *e)
{
	struct scan *s = scan;
	auto_arena a = ARENA_INIT;
	struct str file = arena_printf(&a, "%s%.*s", s->d->dc.origin, STR_ARG(entry->path));

	(void)e;
	if (s->obstacle)
		return 0;
	if (S_ISLNK(entry->mode) && touches_data(s->d, file.p, true))
		s->obstacle = arena_printf(s->d->a, "%s is a link", file.p).p;
	else if (S_ISREG(entry->mode) && entry->writer == WRITER_CONTAINER &&
	         !touches_data(s->d, file.p, false))
		s->obstacle = arena_printf(s->d->a,
		                           "it also holds data that the project does not bind; if "
		                           "nothing needs that, run `triton bind remove %s`",
		                           shell_quote(&a, file).p)
		                      .p;
	return 0;
}

static int obstacle_find(struct scan *s, struct err *e)
{
	struct deploy *d = s->d;
	struct str query = admin_query(&d->admin, STR(""), "folder", d->dc.origin);
	struct deploy_state state;

	if (deploy_state_read(&d->dc, d->a, arena_cstr(d->a, query), &state, e))
		return -1;
	if (state.folder_obstacle.n) {
		s->obstacle = arena_cstr(d->a, state.folder_obstacle);
		return 0;
	}
	return tree_list(&d->dc, (struct sync_message){ .path = str_of(d->dc.origin) }, entry_judge,
	                 s, e);
}

int origin_survey(struct deploy *d, struct err *e)
{
	struct scan s = { d, NULL };

	if (!d->dc.origin || d->dc.stack.folder || !touches_data(d, d->dc.origin, true))
		return 0;
	if (obstacle_find(&s, e))
		return -1;
	if (s.obstacle)
		note(&d->findings,
		     "what containers have written below %s stays in use, in the account's tree "
		     "and "
		     "in no snapshot or copy of the project, since %s",
		     d->dc.origin, s.obstacle);
	else
		d->dc.stack.folder = d->dc.origin;
	return 0;
}
