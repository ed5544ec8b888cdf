/* The server's operations on names and attributes. A path through /proc/self/fd ends at the file
 * that the descriptor names, even a symbolic link, so none is followed. */
#include "volume/share/server.h"

#include "model/volume/share.h"
#include "os/fd.h"

#include <fcntl.h>
#include <sys/fsuid.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/xattr.h>

/* For attributes and the names of directories. Other names are looked up at each use, which renews
 * their attributes too: that gives close-to-open consistency. */
#define CACHE_S 1

static int attr_of(int fd, struct fuse_attr *out)
{
	struct stat st;

	if (fstat(fd, &st))
		return -1;
	*out = (struct fuse_attr){
		.ino = st.st_ino,
		.size = (uint64_t)st.st_size,
		.blocks = (uint64_t)st.st_blocks,
		.atime = (uint64_t)st.st_atim.tv_sec,
		.mtime = (uint64_t)st.st_mtim.tv_sec,
		.ctime = (uint64_t)st.st_ctim.tv_sec,
		.atimensec = (uint32_t)st.st_atim.tv_nsec,
		.mtimensec = (uint32_t)st.st_mtim.tv_nsec,
		.ctimensec = (uint32_t)st.st_ctim.tv_nsec,
		.mode = st.st_mode,
		.nlink = (uint32_t)st.st_nlink,
		.uid = st.st_uid,
		.gid = st.st_gid,
		.rdev = (uint32_t)st.st_rdev,
		.blksize = 128 << 10, /* programs size their buffers by it */
	};
	return 0;
}

void share_hint(struct share_server *s, uint64_t node, int fd, uint64_t handle)
{
	struct {
		struct fuse_out_header header;
		struct share_hint hint;
	} m = { { .len = sizeof m }, { .node = node, .handle = handle } };
	char link[12], *out = s->hints + s->hints_size;

	if (attr_of(fd, &m.hint.attr))
		return;
	m.hint.no_xattrs = listxattr(share_link_name(fd, link), NULL, 0) == 0;
	if (handle && m.hint.attr.size < SHARE_HINT_MAX &&
	    pread(fd, out + sizeof m, SHARE_HINT_MAX, 0) == (ssize_t)m.hint.attr.size)
		m.header.len += (uint32_t)m.hint.attr.size;
	memcpy(out, &m, sizeof m);
	s->hints_size += m.header.len;
}

ssize_t share_entry(struct share_request *r, int fd)
{
	struct fuse_entry_out *out = r->out;
	struct share_file *recent;
	auto_fd node = fd;

	if (node < 0)
		return -1;
	*out = (struct fuse_entry_out){ .nodeid = share_node_id(node), .attr_valid = CACHE_S };
	if (!out->nodeid || attr_of(node, &out->attr))
		return -1;
	/* The kernel asks for the ACL of another's file, and for capabilities before a write. */
	if (out->attr.uid != r->header->uid || r->header->opcode == FUSE_CREATE)
		share_hint(r->s, out->nodeid, node, 0);
	if (S_ISDIR(out->attr.mode)) { /* never recent: its path is checked with each request */
		out->entry_valid = CACHE_S;
		return sizeof *out;
	}
	recent = &r->s->recent[out->nodeid % SHARE_RECENT];
	if (recent->node)
		close(recent->fd);
	*recent = (struct share_file){ .node = out->nodeid, .fd = fd_take(&node) };
	return sizeof *out;
}

ssize_t share_lookup(struct share_request *r)
{
	return share_entry(r, openat(r->fd, r->names[0], O_PATH | O_NOFOLLOW));
}

ssize_t share_getattr(struct share_request *r)
{
	struct fuse_attr_out *out = r->out;

	*out = (struct fuse_attr_out){ .attr_valid = CACHE_S };
	return attr_of(r->fd, &out->attr) ? -1 : (ssize_t)sizeof *out;
}

int share_drop_setid(const struct share_request *r)
{
	struct stat st;
	mode_t bits;

	if (fstat(r->fd, &st))
		return -1;
	bits = st.st_mode & (st.st_mode & S_IXGRP ? S_ISUID | S_ISGID : S_ISUID);
	return bits ? fchmodat(AT_FDCWD, r->link, st.st_mode & ~bits, 0) : 0;
}

static struct timespec time_of(bool given, bool now, uint64_t seconds, uint32_t ns)
{
	return (struct timespec){ (time_t)seconds, !given ? UTIME_OMIT : now ? UTIME_NOW : ns };
}

/* chown(-1, -1) arrives without any attribute, and unchecked. It clears the set-id bits, which only
 * their owner may do. */
static bool is_empty_chown(const struct share_request *r, uint32_t set)
{
	struct stat st;

	return !set && fstat(r->fd, &st) == 0 &&
	       (!(st.st_mode & (S_ISUID | S_ISGID)) || !r->header->uid ||
	        r->header->uid == st.st_uid);
}

ssize_t share_setattr(struct share_request *r)
{
	const struct fuse_setattr_in *in = r->in;
	const uint32_t set = in->valid;
	const struct timespec times[] = {
		time_of(set & FATTR_ATIME, set & FATTR_ATIME_NOW, in->atime, in->atimensec),
		time_of(set & FATTR_MTIME, set & FATTR_MTIME_NOW, in->mtime, in->mtimensec),
	};

	if (((set & (FATTR_UID | FATTR_GID)) || is_empty_chown(r, set)) &&
	    fchownat(r->fd, "", set & FATTR_UID ? in->uid : (uid_t)-1,
	             set & FATTR_GID ? in->gid : (gid_t)-1, AT_EMPTY_PATH))
		return -1;
	if (((set & FATTR_KILL_SUIDGID) && share_drop_setid(r)) ||
	    ((set & FATTR_MODE) && fchmodat(AT_FDCWD, r->link, in->mode, 0)) ||
	    ((set & FATTR_SIZE) && truncate(r->link, (off_t)in->size)) ||
	    ((set & (FATTR_ATIME | FATTR_MTIME)) && utimensat(r->fd, "", times, AT_EMPTY_PATH)))
		return -1;
	return share_getattr(r);
}

ssize_t share_readlink(struct share_request *r)
{
	return readlinkat(r->fd, "", r->out, PATH_MAX - 1);
}

/* New files get their owner, group and ACL from the home's kernel, in one step. */
int share_act_as_caller(const struct share_request *r, mode_t mask)
{
	umask(mask);
	setfsuid(r->header->uid);
	setfsgid(r->header->gid);
	if ((uid_t)setfsuid((uid_t)-1) != r->header->uid ||
	    (gid_t)setfsgid((gid_t)-1) != r->header->gid)
		return share_fail(EOVERFLOW);
	return 0;
}

ssize_t share_symlink(struct share_request *r)
{
	if (share_act_as_caller(r, 0) || symlinkat(r->names[1], r->fd, r->names[0]))
		return -1;
	return share_lookup(r);
}

ssize_t share_mknod(struct share_request *r)
{
	const struct fuse_mknod_in *in = r->in;

	if (S_ISCHR(in->mode) || S_ISBLK(in->mode))
		return share_fail(EPERM);
	if (share_act_as_caller(r, in->umask) || mknodat(r->fd, r->names[0], in->mode, 0))
		return -1;
	return share_lookup(r);
}

ssize_t share_mkdir(struct share_request *r)
{
	const struct fuse_mkdir_in *in = r->in;

	if (share_act_as_caller(r, in->umask) || mkdirat(r->fd, r->names[0], in->mode))
		return -1;
	return share_lookup(r);
}

ssize_t share_link(struct share_request *r)
{
	char old[12];

	share_link_name(r->second, old);
	return linkat(AT_FDCWD, old, r->fd, r->names[0], AT_SYMLINK_FOLLOW) ? -1 : share_lookup(r);
}

ssize_t share_remove(struct share_request *r)
{
	return unlinkat(r->fd, r->names[0], r->header->opcode == FUSE_RMDIR ? AT_REMOVEDIR : 0);
}

static uint64_t node_at(int dir, const char *name)
{
	auto_fd fd = openat(dir, name, O_PATH | O_NOFOLLOW);

	return fd < 0 ? 0 : share_node_id(fd);
}

ssize_t share_rename(struct share_request *r)
{
	const struct fuse_rename2_in *in = r->in;
	struct share_renamed *out = r->out;

	if (syscall(SYS_renameat2, r->fd, r->names[0], r->second, r->names[1],
	            r->header->opcode == FUSE_RENAME2 ? in->flags : 0))
		return -1;
	out->at_old = node_at(r->fd, r->names[0]);
	out->at_new = node_at(r->second, r->names[1]);
	return sizeof *out;
}

ssize_t share_statfs(struct share_request *r)
{
	struct fuse_kstatfs *out = r->out;
	struct statfs st;

	if (fstatfs(r->s->root, &st))
		return -1;
	*out = (struct fuse_kstatfs){
		.blocks = st.f_blocks,
		.bfree = st.f_bfree,
		.bavail = st.f_bavail,
		.files = st.f_files,
		.ffree = st.f_ffree,
		.bsize = (uint32_t)st.f_bsize,
		.frsize = (uint32_t)st.f_frsize,
		.namelen = NAME_MAX,
	};
	return sizeof *out;
}

/* Without a name, the list. */
ssize_t share_getxattr(struct share_request *r)
{
	const struct fuse_getxattr_in *in = r->in;
	struct fuse_getxattr_out *out = r->out;
	size_t room = MIN(in->size, SHARE_IO_MAX);
	ssize_t n;

	if (!r->names[0])
		n = listxattr(r->link, r->out, room);
	else if (strcmp(r->names[0], SHARE_SYNC_XATTR) == 0)
		n = syncfs(r->s->root);
	else
		n = getxattr(r->link, r->names[0], r->out, room);
	if (n < 0 || room)
		return n;
	*out = (struct fuse_getxattr_out){ .size = (uint32_t)n };
	return sizeof *out;
}

ssize_t share_setxattr(struct share_request *r)
{
	const struct fuse_setxattr_in *in = r->in;

	return setxattr(r->link, r->names[0], r->data.p, r->data.n, (int)in->flags);
}

/* copy_fill() calls syncfs(2) before it removes its mark, but FUSE does not pass that on. */
ssize_t share_removexattr(struct share_request *r)
{
	if (r->s->filling && r->header->nodeid == FUSE_ROOT_ID) {
		if (syncfs(r->s->root))
			return -1;
		r->s->filling = false;
	}
	return removexattr(r->link, r->names[0]);
}
