/* What a container changed: the upper directory of its overlay, read in a child that is root of the container's user namespace and
 * nothing else (archive.c). Names are the container's: every step is by descriptor and follows no link. */
#include "runtime/archive_parts.h"

#include "base/dir.h"
#include "base/map.h"
#include "codec/json.h"
#include "os/fd.h"
#include "os/path.h"
#include "runtime/guest.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define DEPTH_MAX 256

/* Is a directory as the image has it? */
static bool is_the_images(const struct tree_diff *d, const char *path, const struct stat *st)
{
	auto_arena a = ARENA_INIT;

	for (size_t i = d->s->layers.n; i > 0; i--) {
		struct stat low;

		if (fstatat(d->layers, arena_printf(&a, "%.*s/%s", STR_ARG(d->s->layers.v[i - 1]), path).p, &low, AT_SYMLINK_NOFOLLOW) == 0)
			return S_ISDIR(low.st_mode) && low.st_mode == st->st_mode && low.st_uid == st->st_uid && low.st_gid == st->st_gid;
	}
	return false;
}

/* What start makes where the image has none (rootfs.c) is no change of the container's. */
static bool is_made_by_start(struct str path, const struct stat *st)
{
	static const struct { const char *path; mode_t type; } made[] = {
		{ "proc", S_IFDIR }, { "sys", S_IFDIR }, { "dev", S_IFDIR }, { ".dockerenv", S_IFREG }, { "etc/mtab", S_IFLNK },
		{ "etc/hosts", S_IFREG }, { "etc/resolv.conf", S_IFREG }, { "etc/hostname", S_IFREG },
	};

	for (size_t i = 0; i < sizeof(made) / sizeof(*made); i++)
		if (str_is(path, made[i].path))
			return (st->st_mode & S_IFMT) == made[i].type && (made[i].type != S_IFREG || st->st_size == 0);
	return false;
}

/* /etc itself, when there is nothing else in it. */
static bool is_mount_point(const struct tree_diff *d, struct str path, const struct stat *st, int dir)
{
	auto_fd etc = -1;
	int others = 0;
	DIR *list;

	if ((d->s->generalize && guest_is_identity(path)) || is_made_by_start(path, st))
		return true;
	if (!S_ISDIR(st->st_mode) || !str_is(path, "etc"))
		return false;
	etc = openat(dir, "etc", O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	list = etc < 0 ? NULL : fdopendir(dup(etc));
	for (const char *name; list && (name = dir_next(list, &others, NULL));) {
		auto_arena a = ARENA_INIT;
		struct stat in;

		others = fstatat(etc, name, &in, AT_SYMLINK_NOFOLLOW) || !is_made_by_start(arena_printf(&a, "etc/%s", name), &in);
	}
	if (list)
		closedir(list);
	return list && !others && is_the_images(d, "etc", st);
}

/* --- does the image have it? -------------------------------------------------------------------------- */

enum found { FOUND_FAILED = -1, FOUND_NOT, FOUND, FOUND_GONE }; /* GONE: this layer says that there is none, whatever is below */

static enum found layer_has(int layer, struct str path, struct err *e)
{
	auto_fd dir = fcntl(layer, F_DUPFD_CLOEXEC, 3);
	int opaque = 0;
	struct str part;

	while (str_next(&path, '/', &part)) {
		auto_arena a = ARENA_INIT;
		const char *name = arena_cstr(&a, part);
		struct stat st;
		int next;

		if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW))
			return errno != ENOENT ? err_sys(e, "look into a layer") : opaque ? FOUND_GONE : FOUND_NOT;
		if (tree_is_whiteout(&st) || (path.n && !S_ISDIR(st.st_mode)))
			return FOUND_GONE;
		if (!path.n)
			return FOUND;
		next = path_open(dir, name, O_RDONLY | O_DIRECTORY, 0, e);
		fd_close(&dir);
		dir = next;
		if (dir < 0 || (!opaque && (opaque = tree_is_opaque(dir, e)) < 0))
			return FOUND_FAILED;
	}
	return FOUND_NOT;
}

static enum found image_has(const struct tree_diff *d, struct str path, struct err *e)
{
	for (size_t i = d->s->layers.n; i > 0; i--) {
		auto_arena a = ARENA_INIT;
		auto_fd layer = path_open(d->layers, arena_cstr(&a, d->s->layers.v[i - 1]), O_PATH | O_DIRECTORY, 0, e);
		enum found f = layer < 0 ? FOUND_FAILED : layer_has(layer, path, e);

		if (f != FOUND_NOT)
			return f;
	}
	return FOUND_NOT;
}

/* --- the layer ---------------------------------------------------------------------------------------- */

/* The target of the image's symbolic link at `path`; empty for anything else. */
static struct str image_link(const struct tree_diff *d, struct arena *a, struct str path)
{
	char text[4096];

	for (size_t i = d->s->layers.n; i > 0; i--) {
		auto_arena one = ARENA_INIT;
		struct err ignored;
		auto_fd fd = path_open(d->layers, arena_printf(&one, "%.*s%.*s", STR_ARG(d->s->layers.v[i - 1]), STR_ARG(path)).p,
				       O_PATH | O_NOFOLLOW, 0, &ignored);
		ssize_t n = fd < 0 ? 0 : readlinkat(fd, "", text, sizeof(text));

		if (fd >= 0)
			return n > 0 ? arena_str(a, str_make(text, (size_t)n)) : STR_NONE;
	}
	return STR_NONE;
}

/* "/var/run/x" as "run/x/". */
static struct str mount_point_of(const struct tree_diff *d, struct arena *a, struct str rest)
{
	auto_arena steps = ARENA_INIT;
	struct str done = STR(""), part;

	for (int links = 0; links <= 40 && done.n < 4096 && str_next(&rest, '/', &part);) {
		struct str next, target;

		if (str_is(part, "..") && done.n)
			done = str_head(done, (size_t)str_rfind(done, '/'));
		if (!path_is_name(part))
			continue;
		next = arena_printf(&steps, "%.*s/%.*s", STR_ARG(done), STR_ARG(part));
		target = image_link(d, &steps, next);
		done = !target.n ? next : target.p[0] == '/' ? STR("") : done;
		if (target.n) {
			rest = arena_printf(&steps, "%.*s/%.*s", STR_ARG(target), STR_ARG(rest));
			links++;
		}
	}
	return arena_printf(a, "%.*s/", STR_ARG(str_drop(done, 1)));
}

static bool leads_to_mount(const struct tree_diff *d, struct str path)
{
	for (const struct str *m = d->mount_points.v; m < d->mount_points.v + d->mount_points.n; m++)
		if (m->n > path.n && m->p[path.n] == '/' && str_starts(*m, path))
			return true;
	return false;
}

/* Also what exists only because RUN --mount needed a mount point. */
static bool is_stub(const struct tree_diff *d, struct str path, const struct stat *st, int dir)
{
	auto_arena a = ARENA_INIT;
	auto_fd fd = -1;
	struct strs names;
	struct err ignored;
	struct stat in;
	bool is_new;

	if (!leads_to_mount(d, path) || is_made_by_start(path, st))
		return is_mount_point(d, path, st, dir);
	is_new = image_has(d, path, &ignored) != FOUND;
	if (!S_ISDIR(st->st_mode))
		return is_new && S_ISREG(st->st_mode) && st->st_size == 0;
	fd = path_open(dir, arena_cstr(&a, str_drop(path, (size_t)(str_rfind(path, '/') + 1))), O_RDONLY | O_DIRECTORY, 0, &ignored);
	if (fd < 0 || path_list(&a, fd, ".", &names, &ignored))
		return false;
	if (is_new ? st->st_uid != 0 : !is_the_images(d, arena_cstr(&a, path), st) || tree_is_opaque(fd, &ignored))
		return false;
	for (size_t i = 0; i < names.n; i++)
		if (fstatat(fd, names.v[i].p, &in, AT_SYMLINK_NOFOLLOW) ||
		    !is_stub(d, arena_printf(&a, "%.*s/%s", STR_ARG(path), names.v[i].p), &in, fd))
			return false;
	return true;
}

int changes_layer(const struct runtime_spec *s, int layers, int own, int out, struct err *e)
{
	struct tree_diff d = { .hidden = is_stub, .layers = layers, .s = s };
	auto_fd upper = path_open(own, "upper", O_RDONLY | O_DIRECTORY, 0, e);
	auto_arena a = ARENA_INIT;

	for (size_t i = 0; s->hide_mount_points && i < s->mounts.n; i++)
		strs_add(&a, &d.mount_points, mount_point_of(&d, &a, s->mounts.v[i].target));
	return upper < 0 ? -1 : tree_write_diff(upper, &d, out, e);
}

/* --- the walk ----------------------------------------------------------------------------------------- */

struct walk {
	struct tree_diff d;
	int     (*each)(struct walk *w, struct str path, const struct stat *st, struct err *e);
	struct arena arena;
	struct buf   b;                               /* the list, until it is written */
	int          out;
	bool         any;
	int64_t      size;
	struct map   links;                           /* inodes with several names that were counted */
};

static int unless_gone(struct err *e)
{
	return path_is_absent(errno) ? 0 : err_sys(e, "look at a file");
}

static int walk(struct walk *w, int dir, struct str path, int depth, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct strs names;
	int rc = path_list(&a, dir, ".", &names, e);

	if (depth > DEPTH_MAX)
		return err_set(e, ELOOP, "directories are more than %d deep", DEPTH_MAX);
	for (size_t i = 0; rc == 0 && i < names.n; i++) {
		auto_arena one = ARENA_INIT;
		struct str name = names.v[i], full = path.n ? arena_printf(&one, "%.*s/%.*s", STR_ARG(path), STR_ARG(name)) : name;
		struct stat st;

		if (fstatat(dir, name.p, &st, AT_SYMLINK_NOFOLLOW)) {
			rc = unless_gone(e);
			continue;
		}
		if (w->d.hidden && w->d.hidden(&w->d, full, &st, dir))
			continue;
		rc = w->each(w, full, &st, e);
		if (rc == 0 && S_ISDIR(st.st_mode)) {
			auto_fd sub = openat(dir, name.p, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

			rc = sub < 0 ? unless_gone(e) : walk(w, sub, full, depth + 1, e);
		}
	}
	return rc;
}

static int walk_own(struct walk *w, const struct runtime_spec *s, int layers, int own, struct err *e)
{
	auto_fd upper = path_open(own, "upper", O_RDONLY | O_DIRECTORY, 0, e);
	int rc;

	w->d = (struct tree_diff){ .hidden = is_mount_point, .layers = layers, .s = s };
	rc = upper < 0 ? -1 : walk(w, upper, STR_NONE, 0, e);
	map_release(&w->links);
	arena_release(&w->arena);
	return rc;
}

static int flush(struct walk *w, struct err *e)
{
	int rc = fd_write_all(w->out, w->b.p, w->b.n) ? err_sys(e, "write the list of changes") : 0;

	w->b.n = 0;
	return rc;
}

static int list_one(struct walk *w, struct str path, const struct stat *st, struct err *e)
{
	auto_arena a = ARENA_INIT;
	enum found below = image_has(&w->d, path, e);
	int kind = tree_is_whiteout(st) ? 2 : below == FOUND ? 0 : 1;

	if (below == FOUND_FAILED)
		return -1;
	buf_puts(&w->b, w->any ? ",{\"Path\":" : "[{\"Path\":");
	json_quote(&w->b, arena_printf(&a, "/%.*s", STR_ARG(path)));
	buf_printf(&w->b, ",\"Kind\":%d}", kind);
	w->any = true;
	return w->b.n > (64 << 10) ? flush(w, e) : 0;
}

int changes_list(const struct runtime_spec *s, int layers, int own, int out, struct err *e)
{
	struct walk w = { .each = list_one, .b = BUF_INIT(1 << 20), .out = out };
	int rc = walk_own(&w, s, layers, own, e);

	if (rc == 0) {
		buf_puts(&w.b, w.any ? "]\n" : "null\n");
		rc = flush(&w, e);
	}
	buf_release(&w.b);
	return rc;
}

static int size_one(struct walk *w, struct str path, const struct stat *st, struct err *e)
{
	struct str ino;

	(void)path, (void)e;
	if (!S_ISREG(st->st_mode))
		return 0;
	if (st->st_nlink > 1) {
		ino = arena_printf(&w->arena, "%llu", (unsigned long long)st->st_ino);
		if (map_get(&w->links, ino))
			return 0;
		map_put(&w->links, ino, w);
	}
	w->size += st->st_size;
	return 0;
}

int changes_size(const struct runtime_spec *s, int layers, int own, int out, struct err *e)
{
	struct walk w = { .each = size_one };

	if (walk_own(&w, s, layers, own, e))
		return -1;
	return dprintf(out, "%lld", (long long)w.size) < 0 ? err_sys(e, "tell the size") : 0;
}

static int allocated_one(struct walk *w, struct str path, const struct stat *st, struct err *e)
{
	struct stat on_disk = *st;

	on_disk.st_size = st->st_blocks * 512;
	if (S_ISDIR(st->st_mode))
		w->size += on_disk.st_size;
	return size_one(w, path, &on_disk, e);
}

static int64_t tree_sum(int dir, struct walk w, struct err *e)
{
	int rc = walk(&w, dir, STR_NONE, 0, e);

	map_release(&w.links);
	arena_release(&w.arena);
	return rc ? -1 : w.size;
}

int64_t changes_tree_bytes(int dir, struct err *e)
{
	return tree_sum(dir, (struct walk){ .each = size_one }, e);
}

int64_t changes_tree_allocated(int dir, struct err *e)
{
	return tree_sum(dir, (struct walk){ .each = allocated_one }, e);
}

int changes_tree_size(int dir, int out, struct err *e)
{
	int64_t bytes = changes_tree_bytes(dir, e);

	if (bytes < 0)
		return -1;
	return dprintf(out, "%lld", (long long)bytes) < 0 ? err_sys(e, "tell the size") : 0;
}
