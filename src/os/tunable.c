#include "os/tunable.h"

#include "os/path.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define TEXT_MAX (64 << 10)

/* Not path_read(): sysfs is made of symbolic links. */
struct str tunable_read(struct arena *a, int root, const char *path)
{
	auto_fd fd = openat(root, path, O_RDONLY | O_CLOEXEC);
	char text[TEXT_MAX];
	size_t n = 0;

	for (ssize_t got; fd >= 0 && (got = read(fd, text + n, sizeof text - n)) > 0;)
		n += (size_t)got;
	if (n && text[n - 1] == '\n')
		n--;
	return arena_printf(a, "%.*s", (int)n, text);
}

struct str tunable_line(struct arena *a, int root, const char *path, struct str prefix)
{
	for (struct str text = tunable_read(a, root, path), line; str_next(&text, '\n', &line);)
		if (str_starts(line, prefix))
			return arena_str(a, str_drop(line, prefix.n));
	return STR("");
}

/* The journal has the latest change first, each as "PATH \t SHOWN \t UNDO". */
int tunable_set(const struct tunables *t, const struct tunable_change *c, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str before = tunable_read(&a, t->run, TUNABLE_JOURNAL);
	struct str after = arena_printf(&a, "%s\t%s\t%s\n%s", c->path, c->shown, c->undo, before.p);

	if (path_write(t->run, TUNABLE_JOURNAL, after, 0600, false, e))
		return -1;
	if (path_put(t->root, c->path, c->value, e) == 0)
		return 0;
	path_write(t->run, TUNABLE_JOURNAL, before, 0600, false, NULL);
	return -1;
}

int tunables_restore(const struct tunables *t, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str rest = tunable_read(&a, t->run, TUNABLE_JOURNAL), line, name, shown, undo;
	int rc = 0;

	while (str_next(&rest, '\n', &line)) {
		if (!str_cut(line, '\t', &name, &line) || !str_cut(line, '\t', &shown, &undo))
			continue;

		const char *path = arena_cstr(&a, name);

		if (str_find_str(tunable_read(&a, t->root, path), shown) >= 0)
			rc |= path_put(t->root, path, arena_cstr(&a, undo), e);
	}
	if (rc == 0 && unlinkat(t->run, TUNABLE_JOURNAL, 0) && errno != ENOENT)
		return err_sys(e, "remove " TUNABLE_JOURNAL);
	return rc;
}
