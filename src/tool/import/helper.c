#include "tool/import/helper.h"

#include "codec/base64.h"
#include "model/container/container.h"
#include "os/path.h"
#include "tool/import/shorthand.h"
#include "volume/copy/parts.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/socket.h>

#define HIDDEN       ".triton-import"
#define IDLE_SECONDS 3600
#define SECRET_MAX   (1 << 20)

struct place {
	int dir;
	const char *name;     /* NULL: the whole directory */
	const char *copy;     /* the hidden directory */
	const char *complete; /* its name while it is being published */
};

static bool exists(int dir, const char *name)
{
	return fstatat(dir, name, &(struct stat){ 0 }, AT_SYMLINK_NOFOLLOW) == 0 || errno != ENOENT;
}

/* Whether `path` has only placeholders: directories, and empty files without any permission. */
static bool is_skeleton(int dir, const char *path, bool remove)
{
	struct strs names;
	struct stat st;

	if (fstatat(dir, path, &st, AT_SYMLINK_NOFOLLOW))
		return errno == ENOENT;
	if (st.st_mode == S_IFREG && !st.st_size)
		return !remove || unlinkat(dir, path, 0) == 0;
	if (path_list(&doc_arena, dir, path, &names, NULL))
		return false;
	EACH_IN (name, names)
		if (!is_skeleton(dir, TEXT("%s/%s", path, name.p), remove))
			return false;
	return !remove || unlinkat(dir, path, AT_REMOVEDIR) == 0;
}

/* What cannot be listed counts as data. */
static bool has_data(const struct place *p)
{
	struct strs names;

	if (p->name)
		return !is_skeleton(p->dir, p->name, false);
	return path_list(&doc_arena, p->dir, ".", &names, NULL) ||
	       names.n > exists(p->dir, p->copy);
}

static int move(int from, const char *old, int to, const char *new, struct err *e)
{
	if (exists(to, new))
		return err_set(e, EEXIST, "%s has appeared here during the import", new);
	return renameat(from, old, to, new) ? err_sys(e, "move %s", old) : 0;
}

static int move_all(int from, int to, struct err *e)
{
	struct strs names;

	if (path_list(&doc_arena, from, ".", &names, e))
		return -1;
	EACH_IN (name, names)
		if (!str_is(name, HIDDEN) && move(from, name.p, to, name.p, e))
			return -1;
	return 0;
}

/* This can be repeated after an interruption at any point. */
static int finish_publishing(const struct place *p, struct err *e)
{
	auto_fd copy = path_open(p->dir, p->complete, O_RDONLY | O_DIRECTORY, 0, e);
	struct copy_inode root = { p->dir, "" };
	struct copy_frame attrs = { 0 };
	struct stat st;

	if (copy < 0 || fstat(copy, &st))
		return -1;
	if (p->name) {
		if (exists(copy, HELPER_ENTRY))
			is_skeleton(p->dir, p->name, true);
		if (exists(copy, HELPER_ENTRY) && move(copy, HELPER_ENTRY, p->dir, p->name, e))
			return -1;
	} else if (copy_attrs_read(&doc_arena, (struct copy_inode){ copy, "" }, &st, &attrs, e) ||
	           copy_attrs_write(&doc_arena, root, &attrs, e) || move_all(copy, p->dir, e)) {
		return -1;
	}
	if (unlinkat(p->dir, p->complete, AT_REMOVEDIR) ||
	    (!p->name && futimens(p->dir, (struct timespec[]){ st.st_atim, st.st_mtim })) ||
	    fsync(p->dir))
		return err_sys(e, "finish the copy");
	return 0;
}

static int publish(const struct place *p, struct err *e)
{
	if (has_data(p))
		return err_set(e, EEXIST, "something has written to it here during the import");
	return move(p->dir, p->copy, p->dir, p->complete, e) ?: finish_publishing(p, e);
}

static int open_copy(const struct place *p, struct err *e)
{
	if (mkdirat(p->dir, p->copy, 0700) && errno != EEXIST)
		return err_sys(e, "make a directory for the copy");
	return path_open(p->dir, p->copy, O_RDONLY | O_DIRECTORY, 0, e);
}

static int retract(const struct place *p, struct err *e)
{
	auto_fd copy = open_copy(p, e);

	if (copy < 0)
		return -1;
	return p->name ? move(p->dir, p->name, copy, HELPER_ENTRY, e) : move_all(p->dir, copy, e);
}

/* The receiver runs in an ordinary container. Anybody may make the device 0:0, overlayfs' whiteout.
 */
static const char *obstacle_of(const struct stat *st, size_t path_length)
{
	if (S_ISBLK(st->st_mode) || (S_ISCHR(st->st_mode) && st->st_rdev))
		return "is a device file, which cannot be copied; remove it";
	if (st->st_uid >= UID_RANGE || st->st_gid >= UID_RANGE)
		return TEXT("belongs to %u:%u, and ids here end at %d; change its owner",
		            st->st_uid, st->st_gid, UID_RANGE - 1);
	return path_length > COPY_PATH_MAX ? "begins a path that is too long; shorten it" : NULL;
}

/* Describes the first obstacle at or below `name`, whose path is in `path`. What cannot be read is
 * left for the copy to complain about, since it may just have been removed. */
static const char *obstacle_find(int dir, const char *name, struct buf *path)
{
	const size_t length = path->n;
	auto_arena a = ARENA_INIT;
	const char *obstacle;
	auto_fd below = -1;
	struct strs names;
	struct stat st;

	if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW))
		return NULL;
	if ((obstacle = obstacle_of(&st, length)))
		return TEXT("%s %s", path_printable(&a, buf_as_str(path)).p, obstacle);
	if (S_ISDIR(st.st_mode))
		below = openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	if (below < 0 || path_list(&a, below, ".", &names, NULL))
		return NULL;
	for (size_t i = 0; !obstacle && i < names.n; i++) {
		path->n = length;
		buf_printf(path, "/%s", names.v[i].p);
		obstacle = obstacle_find(below, names.v[i].p, path);
	}
	return obstacle;
}

static const char *inspect(const struct place *p)
{
	auto_buf path = BUF_INIT(2 * COPY_PATH_MAX);

	buf_char(&path, '.');
	return obstacle_find(p->dir, p->name, &path) ?: "";
}

static void report(const struct copy *c, bool idle)
{
	auto_arena a = ARENA_INIT;

	fprintf(stderr, "%s\n",
	        json_format(&a, "{'done':%lld,'total':%lld,'sent':%lld,'idle':%s}",
	                    (long long)c->progress.done, (long long)c->progress.total,
	                    (long long)c->progress.sent, JSON_BOOL_ARG(idle))
	                .p);
}

static int report_progress(struct copy *c, struct err *e)
{
	(void)e;
	report(c, false);
	return 0;
}

/* A copy needs one descriptor for both directions. Two children connect it to our streams. */
static int open_stream(struct err *e)
{
	static char bytes[COPY_BLOCK];
	int ours, theirs;
	ssize_t n;

	if (fd_socket_pair(SOCK_STREAM, &ours, &theirs, e))
		return -1;
	for (int inward = 0; inward < 2; inward++) {
		pid_t pid = fork();

		if (pid < 0)
			return err_sys(e, "fork");
		if (pid)
			continue;
		fd_close_others(&theirs, 1);
		close(STDERR_FILENO);
		close(inward ? STDOUT_FILENO : STDIN_FILENO);
		while ((n = read(inward ? STDIN_FILENO : theirs, bytes, sizeof bytes)) > 0 &&
		       fd_write_all(inward ? theirs : STDOUT_FILENO, bytes, (size_t)n) == 0)
			;
		shutdown(theirs, SHUT_RDWR);
		_exit(0);
	}
	close(theirs);
	return ours;
}

static int send_tree(const struct place *p, struct err *e)
{
	struct copy_tree tree = { .read_fd = p->dir, .skip = { &STR(HIDDEN), 1 } };
	struct copy c = { &tree, 1, copy_stream_of(open_stream(e)), .report = report_progress };
	char order;

	if (c.stream.fd < 0 || copy_send_begin(&c, e))
		return -1;
	for (report(&c, true); read(c.stream.fd, &order, 1) == 1; report(&c, true))
		if (copy_send_pass(&c, order == *HELPER_LAST, e))
			return -1;
	return 0;
}

static int receive_tree(const struct place *p, struct err *e)
{
	int copy = open_copy(p, e);
	struct copy_tree tree = { .read_fd = copy, .write_fd = copy };
	struct copy c = { &tree, 1, copy_stream_of(copy < 0 ? -1 : open_stream(e)),
		          .disk_fd = copy };

	if (c.stream.fd < 0)
		return -1;
	if (flock(copy, LOCK_EX | LOCK_NB))
		return err_set(e, EBUSY, "another import is writing to it");
	return copy_receive(&c, e);
}

static const char *run(const char *verb, const char *path, const char *name, struct err *e)
{
	struct place p = { open(path, (same(verb, "kind") ? O_PATH : O_RDONLY) | O_CLOEXEC), name,
		           HIDDEN, NULL };
	struct str bytes;

	if (p.dir < 0)
		return err_sys_null(e, "open %s", path);
	if (name)
		p.copy = TEXT(HIDDEN "-%.16s", sha256_hex(&doc_arena, str_of(name)).p);
	p.complete = TEXT("%s-complete", p.copy);
	if (same(verb, "print")) {
		char *room = arena_alloc(&doc_arena, SECRET_MAX);
		ssize_t n = fd_read_full(p.dir, room, SECRET_MAX);

		bytes = base64_encode(&doc_arena, str_make(room, n < 0 ? 0 : (size_t)n));
		return n < 0 ? err_sys_null(e, "read %s", path) : arena_cstr(&doc_arena, bytes);
	}
	if (same(verb, "kind"))
		return faccessat(p.dir, ".", F_OK, 0) && errno == ENOTDIR ? "file" : "directory";
	if (name && same(verb, "file"))
		return path_root_mkfile(p.dir, name, 0, e) < 0 ? NULL : "";
	if (name && same(verb, "directory"))
		return path_root_mkdirs(p.dir, name, 0755, e) < 0 ? NULL : "";
	if (same(verb, "look"))
		return exists(p.dir, p.complete) && finish_publishing(&p, e)
		               ? NULL
		               : TEXT("%d", exists(p.dir, p.copy) * FOUND_COPY +
		                                    has_data(&p) * FOUND_DATA);
	if (name && same(verb, "inspect"))
		return inspect(&p);
	if (same(verb, "send"))
		return send_tree(&p, e) ? NULL : "";
	if (same(verb, "receive"))
		return receive_tree(&p, e) ? NULL : "";
	if (same(verb, "publish"))
		return publish(&p, e) ? NULL : "";
	if (same(verb, "retract"))
		return retract(&p, e) ? NULL : "";
	return err_set_null(e, EINVAL, "unknown verb %s", verb);
}

int import_helper_main(int argc, char **argv)
{
	struct err e = { EINVAL, "`triton import` starts this command" };
	const char *answer;

	if (argc == 2 && same(argv[1], "wait") && getpid() == 1) {
		signal(SIGCHLD, SIG_IGN);
		for (int idle = 0; idle < IDLE_SECONDS; sleep(1))
			idle = kill(-1, 0) == 0 ? 0 : idle + 1;
		return 0;
	}
	signal(SIGPIPE, SIG_IGN);
	answer = argc == 3 || argc == 4 ? run(argv[1], argv[2], argv[3], &e) : NULL;
	fprintf(answer ? stdout : stderr, answer ? "ok %s\n" : "%s\n", answer ?: e.msg);
	return !answer;
}
