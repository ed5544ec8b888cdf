/* COPY and ADD: which files, where to, and their digest. Runs in a child without rights (build.c); both trees are hostile, so every
 * path is resolved within its root by the kernel (path_root_*) and everything else goes by descriptor. */
#include "runtime/build.h"

#include "base/chmod.h"
#include "base/pattern.h"
#include "codec/inflate.h"
#include "codec/crypto/sha256.h"
#include "codec/tar.h"
#include "os/fd.h"
#include "os/path.h"
#include "runtime/archive_parts.h"
#include "runtime/parts.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#define SOURCES_MAX 100000
#define NAMES_MAX   250000                            /* that patterns are held against: through links to "." a tree has no end */
#define PATH_BYTES  4096                              /* the kernel opens none that is longer */
#define DEPTH_MAX   200
#define LINKS_MAX   40                                /* in one path, as the kernel's limit */

/* --- which files -------------------------------------------------------------------------------------- */

struct find {
	struct arena *a;
	int           root;
	struct strs   found;                          /* clean paths below the root; "." is the root */
	size_t        names;                          /* looked at so far */
	bool          parents;                        /* "**" is any number of directories, and a "." in a path stays */
};

static int expand(struct find *f, struct str path, struct str pattern, struct err *e);

/* The pattern in `path`, which is `dir` with `names`, and in every directory below it. */
static int expand_deep(struct find *f, struct str path, int dir, const struct strs *names, struct str pattern, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str again = arena_printf(&a, "**/%.*s", STR_ARG(pattern));
	struct stat st;

	if (expand(f, path, pattern, e))
		return -1;
	for (size_t i = 0; pattern.n && i < names->n; i++)
		if (fstatat(dir, names->v[i].p, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISDIR(st.st_mode) &&
		    expand(f, path.n ? arena_printf(&a, "%.*s/%s", STR_ARG(path), names->v[i].p) : names->v[i], again, e))
			return -1;
	return 0;
}

/* What of `pattern` exists below `path`. */
static int expand(struct find *f, struct str path, struct str pattern, struct err *e)
{
	struct str part;
	auto_fd dir = -1;
	auto_arena a = ARENA_INIT;
	struct strs names = { 0 };

	if (path.n >= PATH_BYTES)
		return 0;
	do {
		if (!str_next(&pattern, '/', &part)) {
			dir = path_root_open(f->root, path.n ? path.p : ".", O_PATH, 0, e);
			if (dir < 0)
				return path_is_absent(e->code) ? 0 : -1;
			strs_add(f->a, &f->found, path.n ? arena_str(f->a, path) : STR("."));
			return f->found.n > SOURCES_MAX ? err_set(e, E2BIG, "more than %d source files", SOURCES_MAX) : 0;
		}
	} while (!part.n || (str_is(part, ".") && !f->parents));
	if (!pattern_is_one(part))
		return expand(f, path.n ? arena_printf(&a, "%.*s/%.*s", STR_ARG(path), STR_ARG(part)) : arena_str(&a, part), pattern, e);
	dir = path_root_open(f->root, path.n ? path.p : ".", O_RDONLY | O_DIRECTORY, 0, e);
	if (dir < 0)
		return path_is_absent(e->code) ? 0 : -1;
	if (path_list(&a, dir, ".", &names, e))
		return -1;
	f->names += names.n;
	if (f->names > NAMES_MAX)
		return err_set(e, E2BIG, "patterns of source files that lead to more than %d names", NAMES_MAX);
	if (f->parents && str_is(part, "**"))
		return expand_deep(f, path, dir, &names, pattern, e);
	for (size_t i = 0; i < names.n; i++)
		if (pattern_match(part, names.v[i]) &&
		    expand(f, path.n ? arena_printf(&a, "%.*s/%.*s", STR_ARG(path), STR_ARG(names.v[i])) : names.v[i], pattern, e))
			return -1;
	return 0;
}

static int find_all(struct find *f, const struct build_files *b, struct err *e)
{
	f->parents = b->parents;
	for (size_t i = 0; i < b->sources.n; i++) {
		struct str source = b->sources.v[i];
		size_t before = f->found.n;

		if (expand(f, STR_NONE, source, e))
			return -1;
		if (f->found.n == before && !pattern_is_one(source))
			return err_set(e, ENOENT, "%sstat %.*s: file does not exist",
				       b->from_image ? "" : "file not found in build context or excluded by .dockerignore: ", STR_ARG(str_head(source, 300)));
	}
	if (b->modern)
		return 0;
	if (f->found.n + b->texts.n == 0 && b->sources.n)
		return err_set(e, ENOENT, "no source files were specified");
	if (f->found.n + b->texts.n > 1 && !str_ends(b->dest, STR("/")))
		return err_set(e, EINVAL, "When using COPY with more than one source file, the destination must be a directory and end with a /");
	return 0;
}

/* --- their digest ------------------------------------------------------------------------------------- */

struct digest {
	const struct build_files *b;
	struct sha256 sum;
};

static void add_text(struct digest *d, struct str s)
{
	sha256_add(&d->sum, s.p, s.n);
	sha256_add(&d->sum, "", 1);
}

static void add_stat(struct digest *d, struct str path, const struct stat *st)
{
	char text[80];
	int n = snprintf(text, sizeof(text), "%o %lld", (unsigned)st->st_mode, S_ISREG(st->st_mode) ? (long long)st->st_size : 0);

	add_text(d, path);
	add_text(d, str_make(text, (size_t)n));
	if (d->b->keep_owner) {
		n = snprintf(text, sizeof(text), "%u:%u", (unsigned)st->st_uid, (unsigned)st->st_gid);
		add_text(d, str_make(text, (size_t)n));
	}
}

static int add_data(struct digest *d, int fd, struct err *e)
{
	char chunk[64 << 10];
	ssize_t n;

	while ((n = read(fd, chunk, sizeof(chunk))) > 0)
		sha256_add(&d->sum, chunk, (size_t)n);
	return n < 0 ? err_sys(e, "read a source file") : 0;
}

static int add_below(struct digest *d, int dir, struct str path, int depth, struct err *e);

/* Everything that a layer would keep of it but the times: an image is the same image on another day. */
static int add_entry(struct digest *d, int dir, const char *name, struct str path, int depth, struct err *e)
{
	struct stat st;
	char link[4096];
	auto_fd fd = -1;
	ssize_t n;

	if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW))
		return err_sys(e, "%s", name);
	if (copy_skips(d->b->excludes, str_drop(path, 2), S_ISDIR(st.st_mode)))
		return 0;
	add_stat(d, path, &st);
	if (S_ISLNK(st.st_mode) && (n = readlinkat(dir, name, link, sizeof(link))) > 0)
		add_text(d, str_make(link, (size_t)n));
	if (!S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode))
		return 0;
	fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0)
		return err_sys(e, "open %s", name);
	return S_ISREG(st.st_mode) ? add_data(d, fd, e) : add_below(d, fd, path, depth + 1, e);
}

static int add_below(struct digest *d, int dir, struct str path, int depth, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct strs names = { 0 };

	if (depth > DEPTH_MAX)
		return err_set(e, ELOOP, "copy: more than %d directories deep", DEPTH_MAX);
	if (path_list(&a, dir, ".", &names, e))
		return -1;
	for (size_t i = 0; i < names.n; i++)
		if (add_entry(d, dir, names.v[i].p, arena_printf(&a, "%.*s/%.*s", STR_ARG(path), STR_ARG(names.v[i])), depth, e))
			return -1;
	return 0;
}

/* A source that is a link is what it leads to. */
static int open_source(int root, struct str path, struct stat *st, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_fd fd = path_root_open(root, arena_cstr(&a, path), O_RDONLY | O_NONBLOCK | O_NOCTTY, 0, e);

	if (fd < 0)
		return -1;
	if (fstat(fd, st))
		return err_sys(e, "look at %.*s", STR_ARG(str_head(path, 200)));
	if (!S_ISREG(st->st_mode) && !S_ISDIR(st->st_mode))
		return err_set(e, EINVAL, "%.*s is neither a file nor a directory", STR_ARG(str_head(path, 200)));
	return fd_take(&fd);
}

static struct str base_of(struct str path)
{
	return str_drop(path, (size_t)(str_rfind(path, '/') + 1));
}

/* What --parents keeps of a source's path: all of it, or what follows "/./". */
static struct str kept_path(struct str path)
{
	ptrdiff_t pivot = str_find_str(path, STR("/./"));

	return pivot < 0 ? path : str_drop(path, (size_t)pivot + 3);
}

static bool is_excluded(const struct build_files *b, struct str path, const struct stat *st)
{
	if (b->parents)
		return !str_is(path, ".") && copy_skips(b->excludes, kept_path(path), S_ISDIR(st->st_mode));
	return !S_ISDIR(st->st_mode) && copy_skips(b->excludes, base_of(path), false);
}

/* The directory from which the patterns of --exclude see the files of a source: "." or "./a/b". */
static struct str top_of(struct arena *a, const struct build_files *b, struct str path)
{
	return b->parents && !str_is(path, ".") ? arena_printf(a, "./%.*s", STR_ARG(kept_path(path))) : STR(".");
}

int build_digest(const struct build_files *b, int from, char digest[80], struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct find f = { .a = &a, .root = from };
	struct digest d = { .b = b };

	sha256_init(&d.sum);
	if (find_all(&f, b, e))
		return -1;
	for (size_t i = 0; i < f.found.n; i++) {
		struct stat st;
		auto_fd fd = open_source(from, f.found.v[i], &st, e);

		if (fd < 0)
			return -1;
		if (is_excluded(b, f.found.v[i], &st))
			continue;
		if (b->parents)
			add_text(&d, kept_path(f.found.v[i]));
		if (S_ISREG(st.st_mode))              /* of a directory only what is in it is copied */
			add_stat(&d, base_of(f.found.v[i]), &st);
		if (S_ISREG(st.st_mode) ? add_data(&d, fd, e) : add_below(&d, fd, top_of(&a, b, f.found.v[i]), 0, e))
			return -1;
	}
	for (size_t i = 0; i < b->texts.n; i++) {
		add_text(&d, b->texts.v[i].key);
		add_text(&d, b->texts.v[i].val);
	}
	sha256_digest(&d.sum, digest);
	return 0;
}

/* --- where to ----------------------------------------------------------------------------------------- */

struct put {
	const struct build_files *b;
	int             root;
	struct str      dest;                         /* b->dest without symbolic links */
	struct copy_how how;
};

/* The target of the symbolic link at `path`; empty for any other file, and for none. */
static int link_target(struct arena *a, int root, struct str path, struct str *target, struct err *e)
{
	auto_fd fd = path_root_open(root, path.p, O_PATH | O_NOFOLLOW, 0, e);
	char text[PATH_BYTES];
	ssize_t n;

	*target = STR_NONE;
	if (fd < 0)
		return path_is_absent(e->code) ? 0 : -1;
	n = readlinkat(fd, "", text, sizeof(text));
	if (n < 0)
		return errno == ENOENT || errno == EINVAL ? 0 : err_sys(e, "read the link %.*s", STR_ARG(str_head(path, 200)));
	*target = arena_str(a, str_make(text, (size_t)n));
	return 0;
}

/* As realpath -m: links are followed also where their target does not exist yet, which the kernel does not do. */
static int resolve_dest(struct arena *a, struct put *p, struct err *e)
{
	struct str rest = p->b->dest, done = STR(""), part, target;
	bool directory = str_ends(rest, STR("/"));
	int links = 0;

	while (str_next(&rest, '/', &part)) {
		struct str next;

		if (str_is(part, "..") && done.n)
			done = str_head(done, (size_t)str_rfind(done, '/'));
		if (!part.n || str_is(part, ".") || str_is(part, ".."))
			continue;
		next = arena_printf(a, "%.*s/%.*s", STR_ARG(done), STR_ARG(part));
		if (next.n >= PATH_BYTES)
			return err_set(e, ENAMETOOLONG, "the destination is longer than %d bytes", PATH_BYTES);
		if (link_target(a, p->root, next, &target, e))
			return -1;
		if (!target.n) {
			done = next;
			continue;
		}
		if (++links > LINKS_MAX)
			return err_set(e, ELOOP, "%.*s: too many levels of symbolic links", STR_ARG(str_head(p->b->dest, 200)));
		if (target.p[0] == '/')
			done = STR("");
		rest = arena_printf(a, "%.*s/%.*s", STR_ARG(target), STR_ARG(rest));
	}
	p->dest = arena_printf(a, "%.*s%s", STR_ARG(done), directory || !done.n ? "/" : "");
	return 0;
}

/* mkdir -p below the root, links followed as a container would; what is made belongs to who the files shall belong to. */
static int make_dirs(const struct put *p, struct str path, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_fd at = path_root_open(p->root, ".", O_PATH | O_DIRECTORY, 0, e);
	struct str rest = path, part, so_far = STR_NONE;

	while (at >= 0 && str_next(&rest, '/', &part)) {
		const char *name = arena_cstr(&a, part);
		int next;

		if (!part.n || str_is(part, "."))
			continue;
		so_far = arena_printf(&a, "%.*s/%s", STR_ARG(so_far), name);
		next = path_root_open(p->root, so_far.p, O_PATH | O_DIRECTORY, 0, e);
		if (next < 0 && e->code == ENOENT && path_is_name(part)) {
			if (mkdirat(at, name, 0755) || fchownat(at, name, p->how.uid, p->how.gid, AT_SYMLINK_NOFOLLOW))
				return err_sys(e, "make directory %.*s", STR_ARG(str_head(so_far, 300)));
			next = path_root_open(p->root, so_far.p, O_PATH | O_DIRECTORY, 0, e);
		}
		close(at);
		at = next;
	}
	return at < 0 ? -1 : fd_take(&at);
}

/* The directory that a file goes into, and its name there. */
static int place_of(const struct put *p, struct str base, struct arena *a, const char **name, struct err *e)
{
	struct str dest = p->dest;
	bool into = str_ends(dest, STR("/"));
	struct stat st;

	if (!into) {
		auto_fd there = path_root_open(p->root, arena_cstr(a, dest), O_PATH, 0, e);

		if (there < 0 && !path_is_absent(e->code))
			return -1;
		into = there >= 0 && fstat(there, &st) == 0 && S_ISDIR(st.st_mode);
	}
	if (!into) {
		base = base_of(dest);
		dest = str_head(dest, dest.n - base.n);
	}
	if (!path_is_name(base))
		return err_set(e, EINVAL, "\"%.*s\" is no name for a file", STR_ARG(str_head(base, 100)));
	*name = arena_cstr(a, base);
	return make_dirs(p, dest, e);
}

/* Is it an archive that ADD takes apart? 1, 0, -1. */
static int is_archive(int fd, struct err *e)
{
	struct inflate *z = inflate_new(INFLATE_ANY, source_of_fd(&fd), &(struct inflate_limits){ 0 });
	struct tar_limits limits = { 0 };
	struct tar_reader *r;
	struct tar_entry t;
	int found;

	r = tar_reader_new(source_of_inflate(z), &limits);
	found = tar_next(r, &t, e);
	tar_reader_free(r);
	inflate_free(z);
	if (found < 0 && e->code == EIO)
		return -1;
	return lseek(fd, 0, SEEK_SET) < 0 ? err_sys(e, "read an archive") : found == 1;
}

static int take_apart(const struct put *p, int fd, struct err *e)
{
	struct tree_put how = { 0 };
	auto_fd dest = make_dirs(p, p->dest, e);
	struct inflate *z;
	int rc;

	if (dest < 0)
		return -1;
	z = inflate_new(INFLATE_ANY, source_of_fd(&fd), &(struct inflate_limits){ 0 });
	rc = tree_read_into(dest, &how, source_of_inflate(z), e);
	inflate_free(z);
	return rc;
}

static int put_source(const struct put *all, int from, struct str path, struct err *e)
{
	struct put one = *all, *p = &one;
	auto_arena a = ARENA_INIT;
	struct stat st;
	auto_fd fd = open_source(from, path, &st, e), dir = -1;
	const char *name;
	int archive = 0;

	if (fd < 0)
		return -1;
	if (is_excluded(p->b, path, &st))
		return 0;
	p->how.top = top_of(&a, p->b, path);
	if (p->b->parents)
		p->dest = arena_printf(&a, "%.*s/%.*s", STR_ARG(all->dest), STR_ARG(kept_path(path)));
	if (S_ISDIR(st.st_mode)) {
		dir = make_dirs(p, p->dest, e);
		return dir < 0 ? -1 : copy_into(fd, dir, &p->how, e);
	}
	if (p->b->unpack && (archive = is_archive(fd, e)) < 0)
		return -1;
	if (archive)
		return take_apart(p, fd, e);
	dir = place_of(p, base_of(path), &a, &name, e);
	return dir < 0 ? -1 : copy_file(fd, dir, name, &p->how, e);
}

static int put_text(const struct put *p, const struct pair *text, struct err *e)
{
	auto_arena a = ARENA_INIT;
	const char *name;
	auto_fd dir = place_of(p, text->key, &a, &name, e), fd = -1;
	uint32_t mode = p->how.mode < 0 ? 0644 : (uint32_t)p->how.mode;

	chmod_apply(p->how.mode_text, &mode);
	if (dir < 0 || path_remove_tree(dir, name, e))
		return -1;
	fd = openat(dir, name, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0644);
	if (fd < 0 || fd_write_all(fd, text->val.p, text->val.n) || fchown(fd, p->how.uid, p->how.gid) ||
	    fchmod(fd, mode))
		return err_sys(e, "write %s", name);
	return 0;
}

int build_put(const struct build_files *b, int from, int to, struct err *e)
{
	struct put p = { .b = b, .root = to, .how = { .keep_owner = b->keep_owner, .mode = b->chmod, .mode_text = b->chmod_text,
		.excludes = b->excludes } };
	auto_arena a = ARENA_INIT;
	struct find f = { .a = &a, .root = from };
	struct user u;
	uint64_t number;

	if (resolve_dest(&a, &p, e))
		return -1;
	if (b->chown.n) {
		if (user_find(to, b->chown, &(struct strs){ 0 }, &u, e)) {
			if (b->sources.n + b->texts.n)
				return -1;
			u.uid = u.gid = 0;            /* WORKDIR: a later step may still add the USER */
		}
		p.how.uid = u.uid;
		p.how.gid = str_to_u64(b->chown, &number) ? u.uid : u.gid; /* a number alone is both, a name alone brings its group */
	}
	if (b->sources.n + b->texts.n == 0) {
		auto_fd dir = make_dirs(&p, p.dest, e);

		return dir < 0 ? -1 : 0;
	}
	if (find_all(&f, b, e))
		return -1;
	for (size_t i = 0; i < f.found.n; i++)
		if (put_source(&p, from, f.found.v[i], e))
			return -1;
	for (size_t i = 0; i < b->texts.n; i++)
		if (put_text(&p, &b->texts.v[i], e))
			return -1;
	return 0;
}
