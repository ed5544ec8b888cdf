/* The server's operations on open files and directories. */
#include "volume/share/server.h"

#include "model/volume/share.h"
#include "os/fd.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>

#define STREAM_ROOM (4ull * SHARE_BEHIND_MAX * SHARE_IO_MAX)

/* Appends bypass the client's page cache, which would split them and guess their offset. So does
 * a file that must not be mapped: the kernel refuses MAP_SHARED with direct I/O. */
static void file_add(struct share_request *r, uint64_t node, int fd, uint32_t flags,
                     struct fuse_open_out *out)
{
	struct share_file file = { .node = node,
		                   .fd = fd,
		                   .flags = (int)(flags & SHARE_OPEN_FLAGS),
		                   .appends = flags & O_APPEND };
	bool direct = file.appends;

	if (!direct && (flags & O_RDWR)) {
		file.mappable =
			share_mapping_allow(r->s, &file, r->names[0] ? r->names[0] : r->path);
		direct = !file.mappable;
	}
	*out = (struct fuse_open_out){ .open_flags = direct ? FOPEN_DIRECT_IO : 0 };
	do
		out->fh = (uint64_t)r->session << 32 | ++r->s->opened;
	while (map_get(&r->s->files, SHARE_KEY(out->fh)));
	map_put(&r->s->files, SHARE_KEY(out->fh),
	        memcpy(share_alloc(sizeof file), &file, sizeof file));
}

int share_reopen(int fd, uint32_t flags)
{
	struct stat st;
	char link[12];

	if (fstat(fd, &st))
		return -1;
	if (!S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode))
		return share_fail(ESTALE);
	return open(share_link_name(fd, link), (int)flags);
}

ssize_t share_open(struct share_request *r)
{
	const struct fuse_open_in *in = r->in;
	struct fuse_open_out *out = r->out;
	int fd = share_reopen(r->fd, in->flags & SHARE_OPEN_FLAGS);

	if (fd < 0)
		return -1;
	file_add(r, r->header->nodeid, fd, in->flags, out);
	if (r->header->opcode == FUSE_OPEN)
		share_hint(r->s, r->header->nodeid, fd,
		           in->flags & (O_WRONLY | O_RDWR | O_DIRECT | O_NOATIME) ? 0 : out->fh);
	return sizeof *out;
}

/* Another node has just created it, so nobody has checked the caller's rights. Unless they are
 * plain, ESTALE makes the client's kernel start over. */
static int open_existing(struct share_request *r, uint32_t flags)
{
	auto_fd fd = openat(r->fd, r->names[0], O_PATH | O_NOFOLLOW);
	struct stat st;

	if (fd < 0 || fstat(fd, &st) || st.st_uid != r->header->uid ||
	    (st.st_mode & (S_IFMT | 0600)) != (S_IFREG | 0600))
		return share_fail(ESTALE);
	return share_reopen(fd, flags & (SHARE_OPEN_FLAGS | O_TRUNC));
}

ssize_t share_create(struct share_request *r)
{
	const struct fuse_create_in *in = r->in;
	struct fuse_entry_out *entry = r->out;
	auto_fd fd = -1;

	if (share_act_as_caller(r, in->umask))
		return -1;
	fd = openat(r->fd, r->names[0], (int)(in->flags & SHARE_OPEN_FLAGS) | O_CREAT | O_EXCL,
	            in->mode);
	if (fd < 0 && errno == EEXIST && !(in->flags & O_EXCL))
		fd = open_existing(r, in->flags);
	if (fd < 0 || share_entry(r, share_reopen(fd, O_PATH)) < 0)
		return -1;
	file_add(r, entry->nodeid, fd_take(&fd), in->flags, (void *)(entry + 1));
	return sizeof *entry + sizeof(struct fuse_open_out);
}

/* A short reply means the end of the file, so it must not hide an error. */
ssize_t share_read(struct share_request *r)
{
	const struct fuse_read_in *in = r->in;

	if (in->size > SHARE_IO_MAX)
		return share_fail(EINVAL);
	if (lseek(r->fd, (off_t)in->offset, SEEK_SET) < 0)
		return -1;
	return fd_read_full(r->fd, r->out, in->size);
}

/* Not on a disk or quota that is nearly full: many programs miss an error that comes with close. */
static bool is_streaming(struct share_request *r, const struct fuse_write_in *in)
{
	struct share_file *f = r->file;
	struct statfs st;

	if (in->offset != f->run_end)
		f->run_start = in->offset;
	f->run_end = in->offset + r->data.n;
	if ((in->flags & (SHARE_OPEN_FLAGS | O_DIRECT)) != O_WRONLY ||
	    f->run_end - f->run_start < SHARE_STREAM_MIN)
		f->streams = false;
	else if (in->offset / SHARE_IO_MAX != f->run_end / SHARE_IO_MAX)
		f->streams = fstatfs(r->s->root, &st) == 0 &&
		             st.f_bavail * (uint64_t)st.f_bsize > STREAM_ROOM;
	return f->streams;
}

ssize_t share_write(struct share_request *r)
{
	const struct fuse_write_in *in = r->in;
	struct fuse_write_out *out = r->out;
	ssize_t n;

	/* The flag is missing for the pages of a mapping, and after fcntl(2) cleared it. */
	if (r->file->appends && fcntl(r->fd, F_SETFL, in->flags & O_APPEND))
		return -1;
	if ((in->write_flags & FUSE_WRITE_KILL_SUIDGID) && share_drop_setid(r))
		return -1;
	if (lseek(r->fd, (off_t)in->offset, SEEK_SET) < 0)
		return -1;
	n = write(r->fd, r->data.p, r->data.n);
	out->size = (uint32_t)n;
	if (in->write_flags & FUSE_WRITE_CACHE) { /* the kernel would not notice a short one */
		out->padding = 0;
		n = n < 0 || (size_t)n == r->data.n ? n : share_fail(ENOSPC);
	} else {
		out->padding = r->file->appends               ? SHARE_APPENDED
		               : n > 0 && is_streaming(r, in) ? SHARE_STREAMING
		                                              : 0;
	}
	return n < 0 ? -1 : (ssize_t)sizeof *out;
}

static ssize_t list(int fd, uint64_t offset, char *entries, size_t room)
{
	struct dirent batch[128];
	size_t used = 0;
	int n;

	if (lseek(fd, (off_t)offset, SEEK_SET) < 0)
		return -1;
	n = (int)syscall(SYS_getdents64, fd, batch, MIN(room, sizeof batch));
	for (int at = 0; at < n;) {
		const struct dirent *d = (void *)((char *)batch + at);
		struct fuse_dirent *out = (void *)(entries + used);
		size_t length = strlen(d->d_name), size = FUSE_DIRENT_ALIGN(sizeof *out + length);

		if (used + size > room)
			break;
		memset(out, 0, size);
		*out = (struct fuse_dirent){ d->d_ino, (uint64_t)d->d_off, (uint32_t)length,
			                     d->d_type };
		memcpy(out->name, d->d_name, length);
		used += size;
		at += d->d_reclen;
	}
	return n < 0 ? -1 : (ssize_t)used;
}

/* NULL: the listing ends there. */
static const struct fuse_dirent *entry_at(const struct buf *listing, size_t at)
{
	const struct fuse_dirent *d;

	if (at + sizeof *d > listing->n)
		return NULL;
	d = (const void *)(listing->p + at);
	return FUSE_DIRENT_SIZE(d) <= listing->n - at ? d : NULL;
}

/* Another copy of a directory has another order, so a reader in the middle of one needs the rest.
 * The first entry stands for the reader's position, and is never sent. */
struct str share_listing_save(struct share_file *f)
{
	_Alignas(8) char batch[4096];
	const struct fuse_dirent *d;
	size_t at = 0;

	if (f->listing.n || lseek(f->fd, 0, SEEK_CUR) == 0)
		return buf_as_str(&f->listing);
	f->listing = BUF_INIT(SHARE_LISTING_MAX);
	buf_add(&f->listing, &(struct fuse_dirent){ .off = f->listed_from }, sizeof *d);
	while ((d = entry_at(&f->listing, at))) {
		ssize_t n;

		at += FUSE_DIRENT_SIZE(d);
		n = at < f->listing.n ? 0 : list(f->fd, d->off, batch, sizeof batch);
		buf_add(&f->listing, batch, (size_t)MAX(n, 0));
		if (n < 0 || !buf_ok(&f->listing))
			return STR("-"); /* it has no position, so the reader gets an error */
	}
	return buf_as_str(&f->listing);
}

/* An entry has the offset of the next one. If the reader's was deleted, offsets are taken to rise.
 */
static ssize_t list_saved(const struct buf *listing, uint64_t offset, char *entries, size_t room)
{
	const struct fuse_dirent *d;
	size_t at = 0, used = 0;

	for (size_t next = 0; (d = entry_at(listing, next));) {
		next += FUSE_DIRENT_SIZE(d);
		if (d->off <= offset)
			at = next;
		if (d->off == offset)
			break;
	}
	if (!at)
		return share_fail(ESTALE);
	while ((d = entry_at(listing, at + used)) && used + FUSE_DIRENT_SIZE(d) <= room)
		used += FUSE_DIRENT_SIZE(d);
	memcpy(entries, listing->p + at, used);
	return (ssize_t)used;
}

ssize_t share_readdir(struct share_request *r)
{
	const struct fuse_read_in *in = r->in;
	size_t room = MIN(in->size, SHARE_IO_MAX);
	struct share_file *f = r->file;

	f->listed_from = in->offset;
	if (!in->offset)
		buf_release(&f->listing);
	return f->listing.n ? list_saved(&f->listing, in->offset, r->out, room)
	                    : list(f->fd, in->offset, r->out, room);
}

ssize_t share_fsync(struct share_request *r)
{
	const struct fuse_fsync_in *in = r->in;

	return in->fsync_flags & FUSE_FSYNC_FDATASYNC ? fdatasync(r->fd) : fsync(r->fd);
}

ssize_t share_fallocate(struct share_request *r)
{
	const struct fuse_fallocate_in *in = r->in;

	return fallocate(r->fd, (int)in->mode, (off_t)in->offset, (off_t)in->length);
}

ssize_t share_lseek(struct share_request *r)
{
	const struct fuse_lseek_in *in = r->in;
	struct fuse_lseek_out *out = r->out;
	off_t offset = lseek(r->fd, (off_t)in->offset, (int)in->whence);

	out->offset = (uint64_t)offset;
	return offset < 0 ? -1 : (ssize_t)sizeof *out;
}

ssize_t share_ioctl(struct share_request *r)
{
	const struct fuse_ioctl_in *in = r->in;

	if (in->cmd != SHARE_IOCTL_FILL)
		return share_fail(ENOTTY);
	if (flock(r->fd, LOCK_EX | LOCK_NB))
		return -1;
	r->file->flocked = LOCK_EX;
	r->s->filling = true;
	memset(r->out, 0, sizeof(struct fuse_ioctl_out));
	return sizeof(struct fuse_ioctl_out);
}

int share_file_free(struct share_file *f)
{
	int fd = f->fd;

	buf_release(&f->listing);
	free(f);
	return close(fd);
}

ssize_t share_release(struct share_request *r)
{
	const struct fuse_release_in *in = r->in;

	share_locks_release(r->s, &in->fh);
	if (r->file->mappable)
		share_mapping_release(r->s, r->file);
	return share_file_free(map_del(&r->s->files, SHARE_KEY(in->fh)));
}
