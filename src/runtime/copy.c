/* Copying files inside a container: a fresh volume takes the image's content (copy-up), COPY of a build. */
#include "runtime/parts.h"

#include "base/chmod.h"
#include "base/dir.h"
#include "base/map.h"
#include "base/pattern.h"
#include "os/path.h"
#include "os/quota.h"
#include "os/xattr.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/sendfile.h>
#include <sys/xattr.h>

#define DEPTH_MAX 200                                 /* two descriptors a level */
#define FILLING   "user.triton.filling"               /* a volume has it until all its first files are there */

static int copy_xattrs(int from, int to, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct pairs all = { 0 };
	int rc = xattr_read_all(&a, from, &all, e);

	for (size_t i = 0; rc == 0 && i < all.n; i++)
		rc = xattr_write(to, &all.v[i], e);
	return rc;
}

/* Shares the blocks where the file system can, but not under a quota, which may have no room for the writes to them.
 * Holes stay holes: a lastlog may span terabytes. */
static int copy_data(int from, int to, const struct stat *st)
{
	bool sparse = st->st_blocks * 512 < st->st_size;

	if (!quota_holds(from) && !quota_holds(to) && ioctl(to, FICLONE, from) == 0)
		return 0;
	for (off_t at = 0, end = INT64_MAX;;) {
		ssize_t n;

		if (sparse && (at = lseek(from, at, SEEK_DATA)) < 0)
			return errno == ENXIO ? ftruncate(to, st->st_size) : -1;
		if (sparse && ((end = lseek(from, at, SEEK_HOLE)) < 0 || lseek(to, at, SEEK_SET) < 0))
			return -1;
		n = sendfile(to, from, &at, end - at < 1 << 30 ? (size_t)(end - at) : 1 << 30);
		if (n == 0)
			return 0;
		if (n < 0 && errno != EINTR)
			return -1;
	}
}

struct place { const char *dir, *name; };             /* below the root of a copy */

/* Files with several names: copied once. */
struct links {
	int          root;                            /* what is copied into */
	struct arena arena;
	struct map   first;                           /* device and inode: the struct place of the first copy */
};

struct copying {
	const struct copy_how *how;
	int depth;                                    /* how much deeper it may go */
	struct links *links;                          /* NULL: a single file */
	const struct copying *up;                     /* the directory above, NULL for the root's own entries */
	const char *name;                             /* of the directory that is copied into, there */
};

static int copy_one(const struct copying *c, int from, const char *name, int to, const char *to_name, struct err *e);

static struct str dir_of(struct arena *a, const struct copying *c);

bool copy_skips(struct str excludes, struct str path, bool is_dir)
{
	return excludes.n && pattern_ignored(excludes, path) && !(is_dir && str_find(excludes, '!') >= 0);
}

static int copy_unless_excluded(const struct copying *c, int from, const char *name, int to, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str dir = str_drop(dir_of(&a, c), 1);
	struct str path = str_drop(arena_printf(&a, "%.*s%.*s/%s", STR_ARG(str_drop(c->how->top, 1)), STR_ARG(dir), name), 1);
	struct stat st;
	bool is_new = fstatat(to, name, &st, AT_SYMLINK_NOFOLLOW) != 0;

	if (copy_skips(c->how->excludes, path, fstatat(from, name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISDIR(st.st_mode)))
		return 0;
	if (copy_one(c, from, name, to, name, e))
		return -1;
	if (is_new && pattern_ignored(c->how->excludes, path))
		unlinkat(to, name, AT_REMOVEDIR);     /* stays if something in it was taken back */
	return 0;
}

static int copy_below(const struct copying *c, int from, int to, struct err *e)
{
	int list = openat(from, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *d = list < 0 ? NULL : fdopendir(list);
	int rc = 0;

	if (!d) {
		fd_close(&list);
		return err_sys(e, "read a directory");
	}
	for (const char *name; (name = dir_next(d, &rc, e));)
		rc = c->how->excludes.n ? copy_unless_excluded(c, from, name, to, e) : copy_one(c, from, name, to, name, e);
	closedir(d);
	return rc;
}

/* What stands in the way goes, but a directory takes in another. */
static int make_room(const struct stat *st, int to, const char *name, bool *there, struct err *e)
{
	struct stat old;

	*there = false;
	if (fstatat(to, name, &old, AT_SYMLINK_NOFOLLOW))
		return 0;
	*there = S_ISDIR(old.st_mode) && S_ISDIR(st->st_mode);
	return *there ? 0 : path_remove_tree(to, name, e);
}

static int copy_link(const struct stat *st, int from, const char *name, int to, const char *to_name, struct err *e)
{
	struct timespec times[2] = { st->st_atim, st->st_mtim };
	char link[4096];
	ssize_t n = readlinkat(from, name, link, sizeof link - 1);

	if (n < 0)
		return err_sys(e, "read a link");
	link[n] = 0;
	if (symlinkat(link, to, to_name) || fchownat(to, to_name, st->st_uid, st->st_gid, AT_SYMLINK_NOFOLLOW))
		return err_sys(e, "copy a link");
	utimensat(to, to_name, times, AT_SYMLINK_NOFOLLOW);
	return 0;
}

static struct str dir_of(struct arena *a, const struct copying *c)
{
	return c->up ? arena_printf(a, "%s/%s", dir_of(a, c->up).p, c->name) : STR(".");
}

/* Has the file been copied under another name, and is this a link to it now? Else it is remembered. */
static bool linked(const struct copying *c, const struct stat *st, int to, const char *to_name)
{
	struct links *l = c->links;
	auto_arena steps = ARENA_INIT;
	struct place *first;
	auto_fd dir = -1;
	char key[48];
	int n;

	if (!l || !S_ISREG(st->st_mode) || st->st_nlink < 2)
		return false;
	n = snprintf(key, sizeof(key), "%llx:%llx", (unsigned long long)st->st_dev, (unsigned long long)st->st_ino);
	first = map_get(&l->first, str_make(key, (size_t)n));
	if (first) {
		dir = path_root_open(l->root, first->dir, O_PATH | O_DIRECTORY, 0, NULL);
		return dir >= 0 && linkat(dir, first->name, to, to_name, 0) == 0;
	}
	first = arena_new(&l->arena, struct place);
	*first = (struct place){ arena_cstr(&l->arena, dir_of(&steps, c)), arena_cstr(&l->arena, str_of(to_name)) };
	map_put(&l->first, str_make(key, (size_t)n), first);
	return false;
}

/* A file or directory that is open. */
static int copy_open(const struct copying *c, int src, struct stat st, int to, const char *to_name, struct err *e)
{
	const struct copying below = { c->how, c->depth - 1, c->links, c, to_name };
	const struct timespec times[2] = { st.st_atim, st.st_mtim };
	auto_fd dst = -1;
	bool there;

	if (c->how->mode >= 0)
		st.st_mode = (st.st_mode & S_IFMT) | (mode_t)c->how->mode;
	chmod_apply(c->how->mode_text, &st.st_mode);
	if (make_room(&st, to, to_name, &there, e))
		return -1;
	if (linked(c, &st, to, to_name))
		return 0;
	if (S_ISDIR(st.st_mode)) {
		if (c->depth <= 0)
			return err_set(e, ELOOP, "copy: more than %d directories deep", DEPTH_MAX);
		if (!there && mkdirat(to, to_name, 0700))
			return err_sys(e, "copy a directory");
		dst = path_open(to, to_name, O_RDONLY | O_DIRECTORY, 0, e);
		if (dst < 0 || copy_below(&below, src, dst, e))
			return -1;
	} else {
		dst = openat(to, to_name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
		if (dst < 0 || copy_data(src, dst, &st))
			return err_sys(e, "copy a file");
	}
	if (fchown(dst, st.st_uid, st.st_gid) || fchmod(dst, st.st_mode & 07777))
		return err_sys(e, "copy a file's owner");
	futimens(dst, times);
	return copy_xattrs(src, dst, e);              /* after the owner: chown(2) takes capabilities away */
}

static void owner_of(const struct copying *c, struct stat *st)
{
	if (c->how->keep_owner)
		return;
	st->st_uid = c->how->uid;
	st->st_gid = c->how->gid;
}

static int copy_one(const struct copying *c, int from, const char *name, int to, const char *to_name, struct err *e)
{
	auto_fd src = -1;
	struct stat st;
	bool there;

	if (fstatat(from, name, &st, AT_SYMLINK_NOFOLLOW))
		return errno == ENOENT ? 0 : err_sys(e, "look at a file to copy"); /* gone meanwhile */
	owner_of(c, &st);
	if (S_ISREG(st.st_mode) || S_ISDIR(st.st_mode)) {
		src = openat(from, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK);
		return src < 0 ? err_sys(e, "open a file to copy") : copy_open(c, src, st, to, to_name, e);
	}
	if (c->how->whiteouts && S_ISCHR(st.st_mode) && st.st_rdev == 0)
		return mknodat(to, to_name, S_IFCHR, 0) ? err_sys(e, "copy a whiteout") : 0;
	if (!S_ISLNK(st.st_mode) && !S_ISFIFO(st.st_mode))
		return 0;                             /* sockets and devices: cannot be made in a user namespace */
	if (make_room(&st, to, to_name, &there, e))
		return -1;
	if (S_ISLNK(st.st_mode))
		return copy_link(&st, from, name, to, to_name, e);
	if (mkfifoat(to, to_name, st.st_mode & 07777) || fchownat(to, to_name, st.st_uid, st.st_gid, AT_SYMLINK_NOFOLLOW))
		return err_sys(e, "copy a pipe");
	return 0;
}

int copy_file(int from, int to, const char *to_name, const struct copy_how *how, struct err *e)
{
	const struct copying c = { .how = how, .depth = DEPTH_MAX };
	struct stat st;

	if (fstat(from, &st))
		return err_sys(e, "look at a file to copy");
	owner_of(&c, &st);
	return copy_open(&c, from, st, to, to_name, e);
}

int copy_into(int from, int to, const struct copy_how *how, struct err *e)
{
	struct links links = { .root = to };
	int rc = copy_below(&(struct copying){ .how = how, .depth = DEPTH_MAX, .links = &links }, from, to, e);

	map_release(&links.first);
	arena_release(&links.arena);
	return rc;
}

int copy_fill(int from, int volume, struct err *e)
{
	const struct copy_how as_it_is = { .keep_owner = true, .mode = -1 };
	auto_fd to = openat(volume, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct stat st;

	if (to < 0)
		return err_sys(e, "open a volume");
	fsetxattr(to, FILLING, "", 0, 0);             /* a file system without: filled at once or never */
	if (copy_into(from, to, &as_it_is, e))
		return -1;
	if (fstat(from, &st) == 0 && (fchown(to, st.st_uid, st.st_gid) || fchmod(to, st.st_mode & 07777)))
		return err_sys(e, "copy a directory's owner");
	/* Names reach the disk long before what is in the files: after a loss of power they would be empty, and the volume filled for good. */
	if (copy_is_empty(from, NULL) != 1 && syncfs(to))
		return err_sys(e, "write a volume's files to the disk");
	fremovexattr(to, FILLING);
	return 0;
}

int copy_is_due(int volume, struct err *e)
{
	auto_fd dir = path_open(volume, ".", O_RDONLY | O_DIRECTORY, 0, e);

	if (dir < 0)
		return -1;
	if (fgetxattr(dir, FILLING, NULL, 0) >= 0)
		return 1;
	return errno == ENODATA || errno == EOPNOTSUPP ? copy_is_empty(dir, e) : err_sys(e, "look at a volume");
}

int copy_is_empty(int dir, struct err *e)
{
	int list = openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *d = list < 0 ? NULL : fdopendir(list);
	int rc = 0;

	if (!d) {
		fd_close(&list);
		return err_sys(e, "read a directory");
	}
	for (const char *name; (name = dir_next(d, &rc, e));)
		rc = strcmp(name, "lost+found") != 0;
	closedir(d);
	return rc < 0 ? -1 : !rc;
}
