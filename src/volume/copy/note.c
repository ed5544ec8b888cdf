#include "volume/copy/note.h"

#include "os/path.h"
#include "volume/copy/parts.h"

#include <errno.h>
#include <fcntl.h>

/* The number of the device is left out, since a reboot may change it. */
static int inode_hash(struct copy *c, int dir, const char *name, int depth, struct sha256 *sum,
                      struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct strs names;
	auto_fd fd = -1;
	struct stat st;

	if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW))
		return err_sys(e, "look at a file of the copy");

	const int64_t facts[] = { depth, (int64_t)st.st_ino, st.st_size, st.st_ctim.tv_sec,
		                  st.st_ctim.tv_nsec };

	sha256_add(sum, name, strlen(name) + 1);
	sha256_add(sum, facts, sizeof facts);
	if (!S_ISDIR(st.st_mode))
		return copy_report(c, e);
	if (depth > COPY_PATH_MAX / 2)
		return err_set(e, ENAMETOOLONG, "a path is longer than %d bytes", COPY_PATH_MAX);
	fd = path_open(dir, name, O_RDONLY | O_DIRECTORY, 0, e);
	if (fd < 0 || path_list(&a, fd, ".", &names, e))
		return -1;
	for (size_t i = 0; i < names.n; i++)
		if (inode_hash(c, fd, names.v[i].p, depth + 1, sum, e))
			return -1;
	return copy_report(c, e);
}

static int trees_hash(struct copy *c, unsigned char out[COPY_DIGEST], struct err *e)
{
	struct sha256 sum;

	sha256_init(&sum);
	for (size_t i = 0; i < c->count; i++)
		if (inode_hash(c, c->trees[i].read_fd, ".", 0, &sum, e))
			return -1;
	sha256_end(&sum, out);
	return 0;
}

size_t copy_note_read(struct copy *c, char name[NOTE_MAX])
{
	unsigned char note[NOTE_MAX + COPY_DIGEST], now[COPY_DIGEST];
	ssize_t length = pread(c->note_fd, note, sizeof note, 0) - COPY_DIGEST;
	struct err unreadable;

	if (length <= 0 || trees_hash(c, now, &unreadable) ||
	    memcmp(now, note + length, COPY_DIGEST) != 0)
		return 0;
	memcpy(name, note, (size_t)length);
	return (size_t)length;
}

static int write_at(int fd, struct str bytes, size_t offset)
{
	return pwrite(fd, bytes.p, bytes.n, (off_t)offset) == (ssize_t)bytes.n ? 0 : -1;
}

int copy_note_write(struct copy *c, struct str name, struct err *e)
{
	unsigned char sum[COPY_DIGEST] = { 0 };

	if (name.n && trees_hash(c, sum, e))
		return -1;
	if (ftruncate(c->note_fd, 0) || write_at(c->note_fd, name, 0) ||
	    write_at(c->note_fd, str_make(sum, name.n ? sizeof sum : 0), name.n) ||
	    fsync(c->note_fd))
		return err_sys(e, "note which snapshot the copy holds");
	return 0;
}
