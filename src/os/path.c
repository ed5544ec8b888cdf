#include "os/path.h"
#include "base/clock.h"
#include "base/buf.h"
#include "base/dir.h"
#include "base/rand.h"
#include "portable/beneath.h"
#include "portable/client.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#if !CLIENT_BUILD
#include <linux/openat2.h>
#include <sys/syscall.h>

#define LINKS_MAX 40                                  /* in one path, as in the kernel */
#define IN_ROOT   (RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS)

static int openat2(int dir, const char *path, int flags, mode_t mode, uint64_t resolve)
{
	struct open_how how = {
		.flags = (uint64_t)(unsigned)(flags | O_CLOEXEC),
		.mode = flags & (O_CREAT) ? mode : 0,
		.resolve = resolve,
	};

	/* RESOLVE_IN_ROOT may say EAGAIN when something is renamed meanwhile (openat2(2)). */
	for (int tries = 0;; tries++) {
		int fd = (int)syscall(SYS_openat2, dir, path, &how, sizeof how);

		if (fd >= 0 || errno != EAGAIN || tries >= 100)
			return fd;
	}
}
#endif

struct shown { char text[208]; };

/* A path from outside must not bring control characters into a message. */
static struct shown show(const char *path)
{
	struct shown s;
	size_t n = 0;

	for (const char *p = path; *p && n < sizeof s.text - 8; p++) {
		unsigned char c = (unsigned char)*p;

		if (c < 32 || c > 126)
			n += (size_t)snprintf(s.text + n, 5, "\\x%02x", c);
		else
			s.text[n++] = (char)c;
	}
	s.text[n] = 0;
	return s;
}

struct str path_printable(struct arena *a, struct str s)
{
	char *out = arena_alloc(a, 201);
	size_t n = 0;

	for (size_t i = 0; i < s.n && n < 196; i++) {
		unsigned char c = (unsigned char)s.p[i];

		if (c < 32 || c > 126)
			n += (size_t)snprintf(out + n, 5, "\\x%02x", c);
		else
			out[n++] = (char)c;
	}
	return str_make(out, n);
}

int path_open(int dir, const char *path, int flags, mode_t mode, struct err *e)
{
#if CLIENT_BUILD
	int fd = open_beneath(dir, path, flags, mode);
#else
	int fd = openat2(dir, path, flags, mode, RESOLVE_NO_SYMLINKS | RESOLVE_NO_MAGICLINKS | RESOLVE_BENEATH);
#endif

	if (fd < 0)
		return err_sys(e, "open %s", show(path).text);
	return fd;
}

#if !CLIENT_BUILD
int path_root_open(int root, const char *path, int flags, mode_t mode, struct err *e)
{
	int fd = openat2(root, *path ? path : "/", flags, mode, RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS);

	if (fd < 0)
		return err_sys(e, "open %s", show(path).text);
	return fd;
}

/* `path` with its last name, a symbolic link in `dir`, replaced by the link's target, and `rest` appended. NULL: it is no link. */
static const char *expand_link(struct arena *a, int dir, const char *path, const char *rest)
{
	const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
	char target[4096];
	ssize_t n = readlinkat(dir, name, target, sizeof target);

	if (n <= 0)
		return NULL;
	return arena_printf(a, "%.*s%.*s%s", target[0] == '/' ? 0 : (int)(name - path), path, (int)n, target, rest).p;
}

/* First the longest part that is there, mostly all of it; then name by name. The kernel resolves the whole prefix each time, so that links in the
 * middle lead where they would lead inside. `links`: how many dangling ones may have their target made. */
static int mkdirs(int root, const char *path, mode_t mode, uint64_t resolve, int links, struct err *e)
{
	auto_fd at = -1;
	char prefix[4096];
	size_t n = strlen(path), i = n;

	if (n >= sizeof prefix)
		return err_set(e, ENAMETOOLONG, "make a directory: the path is longer than %zu", sizeof prefix - 1);
	memcpy(prefix, path, n + 1);
	for (;;) {
		at = openat2(root, i ? prefix : resolve & RESOLVE_IN_ROOT ? "/" : ".", O_PATH | O_DIRECTORY, 0, resolve);
		if (at >= 0 || i == 0 || errno != ENOENT)
			break;
		while (i && path[i - 1] == '/')
			i--;
		while (i && path[i - 1] != '/')
			i--;
		prefix[i] = 0;
	}
	if (at < 0)
		return err_sys(e, "make directory %s", show(path).text);
	while (i < n) {
		size_t start;
		int next;

		while (i < n && path[i] == '/')
			i++;
		start = i;
		while (i < n && path[i] != '/')
			i++;
		if (i == start)
			break;
		memcpy(prefix, path, i);
		prefix[i] = 0;
		if (mkdirat(at, prefix + start, mode) && errno != EEXIST)
			return err_sys(e, "make directory %s", show(path).text);
		next = openat2(root, prefix, O_PATH | O_DIRECTORY, 0, resolve);
		if (next < 0 && errno == ENOENT && links > 0) {
			auto_arena a = ARENA_INIT;
			const char *expanded = expand_link(&a, at, prefix, path + i);

			if (expanded)
				return mkdirs(root, expanded, mode, resolve, links - 1, e);
		}
		if (next < 0)
			return err_sys(e, "make directory %s", show(path).text);
		fd_close(&at);
		at = next;
	}
	return fd_take(&at);
}

int path_mkdirs(int dir, const char *path, mode_t mode, struct err *e)
{
	return mkdirs(dir, path, mode, RESOLVE_NO_SYMLINKS | RESOLVE_NO_MAGICLINKS | RESOLVE_BENEATH, 0, e);
}

int path_root_mkdirs(int root, const char *path, mode_t mode, struct err *e)
{
	return mkdirs(root, path, mode, IN_ROOT, LINKS_MAX, e);
}

int path_root_mkdirs_strict(int root, const char *path, mode_t mode, struct err *e)
{
	return mkdirs(root, path, mode, IN_ROOT, 0, e);
}

int path_root_mkfile(int root, const char *path, mode_t mode, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_fd fd = openat2(root, path, O_PATH, 0, IN_ROOT);
	const char *last = path;

	if (fd >= 0)
		return fd_take(&fd);
	if (errno != ENOENT)
		return err_sys(e, "open %s", show(path).text);
	/* O_CREAT follows dangling links, but makes no directory on the way. */
	for (int links = 0; last && links <= LINKS_MAX; links++) {
		const char *slash = strrchr(last, '/');
		auto_fd dir = path_root_mkdirs(root, arena_cstr(&a, str_make(last, slash ? (size_t)(slash - last) : 0)), 0755, e);

		if (dir < 0)
			return -1;
		last = expand_link(&a, dir, last, "");
	}
	fd = openat2(root, path, O_CREAT | O_WRONLY | O_NONBLOCK | O_NOCTTY, mode, IN_ROOT);
	if (fd < 0)
		return err_sys(e, "make %s", show(path).text);
	return path_root_open(root, path, O_PATH, 0, e);
}
#endif

bool path_is_absent(int code)
{
	return code == ENOENT || code == ENOTDIR || code == ELOOP || code == ENAMETOOLONG;
}

static int by_name(const void *x, const void *y)
{
	return str_cmp(*(const struct str *)x, *(const struct str *)y);
}

int path_list(struct arena *a, int dir, const char *path, struct strs *out, struct err *e)
{
	/* "." needs no openat2(2), which the old kernel of an import's source may lack. */
	auto_fd own = strcmp(path, ".") ? -1 : openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	auto_fd fd = own >= 0 ? fd_take(&own) : path_open(dir, path, O_RDONLY | O_DIRECTORY, 0, e);
	DIR *d = fd < 0 ? NULL : fdopendir(fd);
	int rc = 0;

	*out = (struct strs){ 0 };
	if (!d)
		return fd < 0 ? -1 : err_sys(e, "list %s", show(path).text);
	fd_take(&fd);
	for (const char *name; (name = dir_next(d, &rc, e));)
		strs_add(a, out, arena_str(a, str_of(name)));
	closedir(d);
	if (rc)
		out->n = 0;
	if (out->n)
		qsort(out->v, out->n, sizeof *out->v, by_name);
	return rc;
}

/* Under a name that nothing has there. */
static int move_up(int dir, const char *name, int top, struct err *e)
{
	char up[32];

	snprintf(up, sizeof up, ".deep-%016llx", (unsigned long long)rand_u64());
	return renameat(dir, name, top, up) && errno != ENOENT ? err_sys(e, "move %s", show(name).text) : 0;
}

/* Removes what is in `dir` (consumed). A full path of descriptors would grow with hostile depth, so deep children are
 * first renamed up into `top`, which keeps the recursion at most LIMIT levels. */
static int remove_below(int dir, int top, int depth, unsigned *moved, dev_t dev, int64_t until_ms, struct err *e)
{
	enum { LIMIT = 64 };
	DIR *d = fdopendir(dir);
	struct dirent *ent;
	size_t entries = 0;
	int rc = 0;

	if (!d) {
		err_sys(e, "read a directory");
		close(dir);
		return -1;
	}
	while (rc == 0 && (ent = readdir(d))) {
		const char *name = ent->d_name;
		struct stat st;
		int child;

		if (strcmp(name, ".") == 0 || strcmp(name, "..") == 0)
			continue;
		if (entries++ && clock_mono_ms() >= until_ms) { /* each call removes something */
			rc = err_set(e, ETIMEDOUT, "the time is up");
			break;
		}
		if (ent->d_type != DT_DIR && ent->d_type != DT_UNKNOWN && unlinkat(dirfd(d), name, 0) == 0)
			continue;
		if (unlinkat(dirfd(d), name, 0) == 0 || errno == ENOENT)
			continue;
		if (errno != EISDIR && errno != EPERM) {
			rc = err_sys(e, "remove %s", show(name).text);
			break;
		}
		if (unlinkat(dirfd(d), name, AT_REMOVEDIR) == 0)
			continue;
		if (depth >= LIMIT) {
			rc = move_up(dirfd(d), name, top, e);
			++*moved;
			continue;
		}
		child = openat(dirfd(d), name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
		if (child < 0 || fstat(child, &st)) {
			rc = err_sys(e, "open %s", show(name).text);
			fd_close(&child);
			break;
		}
		if (st.st_dev != dev) {
			close(child);
			rc = err_set(e, EXDEV, "%s is a mount", show(name).text);
			break;
		}
		rc = remove_below(child, top, depth + 1, moved, dev, until_ms, e);
		if (rc == 0 && unlinkat(dirfd(d), name, AT_REMOVEDIR) && errno != ENOENT && errno != ENOTEMPTY)
			rc = err_sys(e, "remove %s", show(name).text);
	}
	closedir(d);
	return rc;
}

int path_remove_tree(int dir, const char *name, struct err *e)
{
	return path_remove_tree_until(dir, name, INT64_MAX, e);
}

int path_remove_tree_until(int dir, const char *name, int64_t until_ms, struct err *e)
{
	unsigned moved;

	if (unlinkat(dir, name, 0) == 0 || errno == ENOENT)
		return 0;
	if (errno != EISDIR && errno != EPERM)
		return err_sys(e, "remove %s", show(name).text);
	/* Each round removes what the last one moved up: those count that moved nothing. */
	for (int rounds = 0; rounds < 1000; rounds += !moved) {
		auto_fd top = openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
		struct stat st;

		moved = 0;
		if (top < 0)
			return errno == ENOENT ? 0 : err_sys(e, "open %s", show(name).text);
		if (fstat(top, &st) || remove_below(dup(top), top, 0, &moved, st.st_dev, until_ms, e))
			return err_wrap(e, "remove %s", show(name).text);
		if (unlinkat(dir, name, AT_REMOVEDIR) == 0 || errno == ENOENT)
			return 0;
		if (errno != ENOTEMPTY)
			return err_sys(e, "remove %s", show(name).text);
	}
	return err_set(e, ENOTEMPTY, "remove %s: it keeps growing", show(name).text);
}

#if !CLIENT_BUILD
int path_handle(struct arena *a, int fd, struct str *out, struct err *e)
{
	struct file_handle *h = arena_alloc(a, sizeof *h + MAX_HANDLE_SZ);
	int mount_id;

	*out = STR_NONE;
	h->handle_bytes = MAX_HANDLE_SZ;
	if (name_to_handle_at(fd, "", h, &mount_id, AT_EMPTY_PATH))
		return errno == EOPNOTSUPP || errno == ENOSYS ? 0 : err_sys(e, "name_to_handle_at");
	*out = str_make((const char *)h->f_handle, h->handle_bytes);
	return 0;
}
#endif

struct str path_aside_owner(struct str name)
{
	struct str aside, owner;

	return str_cut(name, '@', &aside, &owner) ? owner : STR("");
}

int path_put_aside(int dir, const char *path, struct err *e)
{
	return path_put_aside_for(dir, path, STR(""), e);
}

int path_put_aside_for(int dir, const char *path, struct str owner, struct err *e)
{
	const char *slash = strrchr(path, '/');
	char to[700];
	int n = snprintf(to, sizeof to, "%.*s" PATH_ASIDE "%016llx%s%.*s", slash ? (int)(slash + 1 - path) : 0, path, (unsigned long long)rand_u64(),
			 owner.n ? "@" : "", STR_ARG(owner));

	if (n >= (int)sizeof to)
		return err_set(e, ENAMETOOLONG, "remove %s: the path is too long", show(path).text);
	return renameat(dir, path, dir, to) && errno != ENOENT ? err_sys(e, "remove %s", show(path).text) : 0;
}

int path_read(struct arena *a, int dir, const char *path, size_t max, struct str *out, struct err *e)
{
	auto_fd fd = path_open(dir, path, O_RDONLY | O_NONBLOCK | O_NOCTTY, 0, e);
	auto_buf b = BUF_INIT(max + 1);

	if (fd < 0)
		return -1;
	for (;;) {
		char chunk[4096];
		ssize_t r = read(fd, chunk, sizeof chunk);

		if (r < 0 && errno == EINTR)
			continue;
		if (r < 0)
			return err_sys(e, "read %s", show(path).text);
		if (r == 0)
			break;
		buf_add(&b, chunk, (size_t)r);
		if (!buf_ok(&b) || b.n > max)
			return err_set(e, EFBIG, "%s is longer than %zu bytes", show(path).text, max);
	}
	*out = arena_str(a, buf_as_str(&b));
	return 0;
}

int path_write(int dir, const char *name, struct str data, mode_t mode, bool durable, struct err *e)
{
	char temp[300];
	auto_fd fd = -1;

	if (snprintf(temp, sizeof temp, "%s.new", name) >= (int)sizeof temp)
		return err_set(e, ENAMETOOLONG, "write a file: the name is too long");
	unlinkat(dir, temp, 0);
	fd = path_open(dir, temp, O_WRONLY | O_CREAT | O_EXCL, mode, e);
	if (fd < 0)
		return -1;
	if (fchmod(fd, mode) || fd_write_all(fd, data.p, data.n) || (durable && fdatasync(fd)) ||
	    renameat(dir, temp, dir, name)) {
		err_sys(e, "write %s", show(name).text);
		unlinkat(dir, temp, 0);
		return -1;
	}
	if (durable) {
		auto_fd real = path_open(dir, ".", O_RDONLY | O_DIRECTORY, 0, e);

		if (real < 0)
			return -1;
		if (fsync(real))
			return err_sys(e, "sync the directory of %s", show(name).text);
	}
	return 0;
}

int path_put(int dir, const char *path, const char *text, struct err *e)
{
	auto_fd fd = openat(dir, path, O_WRONLY | O_CLOEXEC);

	if (fd < 0)
		return err_sys(e, "open %s", show(path).text);
	while (write(fd, text, strlen(text)) < 0)
		if (errno != EINTR)                   /* cgroup v1 gives up setting a memory limit at any signal */
			return err_sys(e, "write \"%.60s\" to %s", text, show(path).text);
	return 0;
}

bool path_is_name(struct str s)
{
	return s.n > 0 && s.n <= 255 && !str_is(s, ".") && !str_is(s, "..") && str_find(s, '/') < 0 && !str_has_nul(s);
}
