/* Brings blob files from an old disk into this node's directory, where the scrub verifies and
 * records them. This runs as root between directories of the blob role: it follows no link, parses
 * no file, and leaves the old disk as it is. */
#include "tool/verbs.h"

#include "base/dir.h"
#include "base/fd.h"
#include "base/rand.h"
#include "object/disk.h"
#include "object/frame.h"
#include "tool/request.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/sendfile.h>
#include <sys/stat.h>

#define DIRECTORY (O_RDONLY | O_DIRECTORY | O_CLOEXEC)

struct import {
	int from, to, temporary; /* directories */
	uid_t uid;
	long long added, present, failed;
};

struct info {
	struct str root;
};
static const struct field info_fields[] = {
	FIELD(0, info, root, "DockerRootDir", FIELD_REQUIRED),
	FIELD_END,
};

static int subdirectory(const struct import *im, const char *name, struct err *e)
{
	auto_fd fd = -1;

	mkdirat(im->to, name, 0700);
	fd = openat(im->to, name, DIRECTORY | O_NOFOLLOW);
	if (fd < 0 || fchown(fd, im->uid, im->uid) || fsync(im->to))
		return err_sys(e, "create " BLOB_DIRECTORY "/%s", name);
	return fd_take(&fd);
}

static int copy_file(const struct import *im, int source, int shard, const char *id, struct err *e)
{
	auto_arena a = ARENA_INIT;
	const char *name = arena_cstr(&a, rand_hex(&a, BLOB_ID_DIGITS));
	auto_fd copy = openat(im->temporary, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	ssize_t n = -1;
	int rc = 0;

	while (copy >= 0 && (n = sendfile(copy, source, NULL, 1 << 30)) > 0)
		;
	if (n || fchown(copy, im->uid, im->uid) || fsync(copy) ||
	    linkat(im->temporary, name, shard, id, 0))
		rc = err_sys(e, "copy %s", id);
	unlinkat(im->temporary, name, 0);
	return rc;
}

static int import_file(const struct import *im, int from, int to, const char *id, struct err *e)
{
	auto_fd source = openat(from, id, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	struct stat st;

	if (source < 0 || fstat(source, &st))
		return err_sys(e, "open %s", id);
	if (!S_ISREG(st.st_mode))
		return err_set(e, EINVAL, "%s is not a file", id);
	if (st.st_uid == im->uid && linkat(from, id, to, id, 0) == 0)
		return 0;
	return copy_file(im, source, to, id, e);
}

static int import_shard(struct import *im, const char *shard, struct err *e)
{
	int from = openat(im->from, shard, DIRECTORY | O_NOFOLLOW), rc;
	DIR *d = from < 0 ? NULL : fdopendir(from);
	auto_fd to = -1;

	if (!d)
		return errno == ENOENT ? 0 : err_sys(e, "open directory %s", shard);
	to = subdirectory(im, shard, e);
	rc = to < 0 ? -1 : 0;
	for (const char *id; (id = dir_next(d, &rc, e));) {
		if (!str_is_hex(str_of(id), BLOB_ID_DIGITS))
			continue;
		if (faccessat(to, id, F_OK, 0) == 0) {
			im->present++;
		} else if (import_file(im, from, to, id, e) == 0) {
			im->added++;
		} else if (e->code == ENOSPC) {
			rc = -1;
		} else { /* an old disk may have bad sectors */
			fprintf(stderr, "triton storage: %s\n", e->msg);
			im->failed++;
		}
	}
	closedir(d);
	return rc == 0 && fsync(to) ? err_sys(e, "sync directory %s", shard) : rc;
}

static int import_all(struct import *im, const char *from, struct err *e)
{
	auto_fd temporary = subdirectory(im, "tmp", e);
	char shard[3];

	im->temporary = temporary;
	for (unsigned i = 0; i < BLOB_SHARDS; i++) {
		snprintf(shard, sizeof(shard), "%02x", i);
		if (temporary < 0 || import_shard(im, shard, e))
			return -1;
		if (isatty(STDERR_FILENO))
			fprintf(stderr, "%u%%\r", i * 100 / BLOB_SHARDS);
	}
	if (!im->added && !im->present)
		return err_set(e, ENOENT, "%s has no objects; give a node's old data directory",
		               from);
	fprintf(stderr, "Files taken in: %lld; here already: %lld; unreadable: %lld.\n", im->added,
	        im->present, im->failed);
	return 0;
}

int storage_import(struct admin *c, const char *from, struct err *e)
{
	auto_fd given = -1, below = -1, to = -1;
	struct info info = { 0 };
	struct stat st;

	if (admin_choose(c, e))
		return -1;
	if (c->as)
		return err_set(e, EINVAL, "run this as root on the node that has the disk");
	given = open(from, DIRECTORY);
	if (given < 0)
		return err_sys(e, "open %s", from);
	below = openat(given, BLOB_DIRECTORY, DIRECTORY);
	if (admin_ask(c, "GET", STR("/info"), info_fields, &info, e))
		return -1;
	to = open(arena_printf(&c->arena, "%.*s/" BLOB_DIRECTORY, STR_ARG(info.root)).p, DIRECTORY);
	if (to < 0 || fstat(to, &st))
		return err_sys(e, "open %.*s/" BLOB_DIRECTORY, STR_ARG(info.root));
	return import_all(
		&(struct import){ .from = below < 0 ? given : below, .to = to, .uid = st.st_uid },
		from, e);
}
