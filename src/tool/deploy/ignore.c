/* What stays on this machine. */
#include "tool/deploy/folder.h"

#include "base/pattern.h"
#include "image/change.h"
#include "tool/volume/sync.h"

#define NEVER_SENT "**/.git" /* the last pattern wins, so no line can take this back */

/* Adds the lines of the directory's file, made relative to "/". */
static int lines_add(struct arena *a, const char *directory, struct buf *out, struct err *e)
{
	auto_buf top = BUF_INIT(SIZE_MAX);
	struct str text, line;
	bool above;

	if (sync_read_ignored(a, directory, &text, e))
		return -1;
	for (const char *c = directory; *c; c++)
		buf_printf(&top, "%s%c", strchr("*?[\\", *c) ? "\\" : "", *c);
	while (str_next(&text, '\n', &line)) {
		bool takes_back = str_starts(str_trim(line), STR("!"));
		struct str pattern = str_head(line, line.n - str_ends(line, STR("\r")));

		pattern = str_trim(str_drop(str_trim(pattern), takes_back));
		if (!pattern.n || line.p[0] == '#')
			continue;
		pattern = path_clean(
			a,
			arena_printf(a, "%.*s/%.*s", STR_ARG(buf_as_str(&top)), STR_ARG(pattern)),
			&above);
		buf_printf(out, "%s%.*s\n", takes_back ? "!" : "", STR_ARG(pattern));
	}
	return 0;
}

/* For a path outside the folder, those are the files from the directory that holds both down to the
 * path, and then the folder's own. */
int ignored_read(struct deploy *d, const char *path, struct str *excludes, struct str *base,
                 struct err *e)
{
	char *directory = arena_cstr(d->a, str_of(path));
	auto_buf lines = BUF_INIT(SIZE_MAX);
	struct strs between = { 0 };

	if (path_is_within(path, d->directory)) {
		*base = str_of(d->directory);
		if (sync_read_ignored(d->a, d->directory, excludes, e))
			return -1;
		*excludes = arena_printf(d->a, "%.*s\n" NEVER_SENT, STR_ARG(*excludes));
		return 0;
	}
	for (;; *strrchr(directory, '/') = 0) {
		strs_add(d->a, &between, arena_str(d->a, str_of(directory)));
		if (path_is_within(d->directory, directory))
			break;
	}
	for (size_t i = between.n; i-- > 0;)
		if (lines_add(d->a, between.v[i].p, &lines, e))
			return -1;
	if (lines_add(d->a, d->directory, &lines, e))
		return -1;
	*base = STR("/");
	*excludes = arena_printf(d->a, "%.*s" NEVER_SENT, STR_ARG(buf_as_str(&lines)));
	return 0;
}

bool is_ignored(struct str excludes, struct str base, struct str path)
{
	struct str relative = str_drop(path, base.n + (base.n > 1));

	return relative.n && pattern_ignored(excludes, relative);
}
