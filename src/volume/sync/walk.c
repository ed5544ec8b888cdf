#include "volume/sync/walk.h"

#include "base/clock.h"
#include "base/pattern.h"
#include "codec/crypto/sha256.h"
#include "os/path.h"

#include <errno.h>
#include <fcntl.h>

static struct str relative_to(struct str root, struct str path)
{
	return str_drop(path, root.n == 1 ? 1 : root.n + 1);
}

static int unreadable(struct str path, struct err *e)
{
	auto_arena a = ARENA_INIT;
	int code = errno;

	if (code == ENOENT)
		return 0;
	return err_set(e, code, "cannot read %s: %s", path_printable(&a, path).p, strerror(code));
}

static int report(const struct sync_walk *w, int dir, const char *name, struct str path,
                  const struct stat *st, struct err *e)
{
	auto_arena a = ARENA_INIT;
	char target[SYNC_PATH_MAX];
	struct sync_message entry = {
		.kind = SYNC_ENTRY,
		.path = path,
		.mode = st->st_mode & (S_IFMT | S_ISVTX | 0777),
		.uid = st->st_uid,
		.gid = st->st_gid,
		.size = S_ISREG(st->st_mode) ? st->st_size : 0,
		.mtime_ns = (int64_t)((uint64_t)st->st_mtim.tv_sec * NS_PER_SECOND +
		                      (uint64_t)st->st_mtim.tv_nsec),
	};

	if (S_ISLNK(st->st_mode)) {
		ssize_t n = readlinkat(dir, name, target, sizeof target);

		if (n < 0)
			return unreadable(path, e);
		entry.data = str_make(target, (size_t)n);
	} else if (!S_ISREG(st->st_mode) && !S_ISDIR(st->st_mode)) {
		return 0;
	}
	if (S_ISREG(st->st_mode) && w->describe)
		w->describe(&a, dir, name, st, &entry);
	return w->each(w->ctx, &entry, e);
}

/* Only a "!" line with several parts can bring back something below an excluded directory. */
static bool has_deep_exception(struct str excludes)
{
	struct str line;

	while (str_next(&excludes, '\n', &line))
		if (str_starts(str_trim(line), STR("!")) &&
		    (str_find(line, '/') >= 0 || str_contains(line, "**")))
			return true;
	return false;
}

static int visit(const struct sync_walk *w, int dir, const char *name, struct str path, int depth,
                 struct err *e)
{
	bool excluded = depth && pattern_ignored(w->excludes,
	                                         relative_to(w->base.n ? w->base : w->root, path));
	auto_arena a = ARENA_INIT;
	auto_fd fd = -1;
	struct strs names;
	struct stat st;

	if (excluded && !has_deep_exception(w->excludes))
		return 0;
	if (depth > SYNC_DEPTH_MAX || path.n > SYNC_PATH_MAX)
		return err_set(e, ENAMETOOLONG,
		               "%s... is longer than %d bytes or %d levels; exclude it",
		               path_printable(&a, path).p, SYNC_PATH_MAX, SYNC_DEPTH_MAX);
	if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW))
		return excluded ? 0 : unreadable(path, e);
	if (!excluded && report(w, dir, name, path, &st, e))
		return -1;
	if (!S_ISDIR(st.st_mode))
		return 0;
	fd = openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0)
		return excluded && errno == EACCES ? 0 : unreadable(path, e);
	if (path_list(&a, fd, ".", &names, e))
		return e->code == ENOENT ? 0 : err_wrap(e, "%s", path_printable(&a, path).p);
	for (size_t i = 0; i < names.n; i++) {
		struct str child = arena_printf(&a, "%.*s%s%s", STR_ARG(path),
		                                path.n > 1 ? "/" : "", names.v[i].p);

		if (visit(w, fd, names.v[i].p, child, depth + 1, e))
			return -1;
	}
	return 0;
}

int sync_walk(const struct sync_walk *w, int dir, const char *name, struct err *e)
{
	return visit(w, dir, name, w->root, 0, e);
}

struct str sync_digest(struct arena *a, int fd)
{
	char chunk[16 << 10], digest[DIGEST_TEXT + 1];
	struct sha256 sum;
	ssize_t n = -1;

	sha256_init(&sum);
	while (fd >= 0 && (n = fd_read_full(fd, chunk, sizeof chunk)) > 0)
		sha256_add(&sum, chunk, (size_t)n);
	if (n < 0)
		return STR("");
	sha256_digest(&sum, digest);
	return arena_str(a, digest_hex(str_of(digest)));
}
