/* Owners, modes, times and extended attributes, which include ACLs and file capabilities. Unlike
 * os/xattr.h, an attribute that cannot be set is an error. */
#include "volume/copy/parts.h"

#include "os/path.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/xattr.h>

#define XATTR_BYTES (64 << 10)

static ssize_t list_names(struct copy_inode at, char *names, size_t size)
{
	return at.fd >= 0 ? flistxattr(at.fd, names, size) : llistxattr(at.name, names, size);
}

/* The node's own label, and the aliases under which XFS lists ACLs. */
static bool is_local(const char *name)
{
	return strcmp(name, "security.selinux") == 0 ||
	       str_starts(str_of(name), STR("trusted.SGI_ACL_"));
}

static int xattrs_read(struct arena *a, struct copy_inode at, struct pairs *out, struct err *e)
{
	static char names[XATTR_BYTES], value[XATTR_BYTES];
	ssize_t n = list_names(at, NULL, 0);

	if (n > 0)
		n = list_names(at, names, sizeof names);
	if (n < 0)
		return errno == EOPNOTSUPP ? 0 : err_sys(e, "list extended attributes");
	for (const char *name = names; name < names + n; name += strlen(name) + 1) {
		ssize_t size = at.fd >= 0 ? fgetxattr(at.fd, name, value, sizeof value)
		                          : lgetxattr(at.name, name, value, sizeof value);

		if (size < 0 && errno != ENODATA)
			return err_sys(e, "read an extended attribute");
		if (size >= 0 && !is_local(name))
			pairs_add(a, out, arena_str(a, str_of(name)),
			          arena_str(a, str_make(value, (size_t)size)));
	}
	if (out->n)
		qsort(out->v, out->n, sizeof *out->v, str_order);
	return 0;
}

static int xattrs_write(struct arena *a, struct copy_inode at, const struct pairs *wanted,
                        struct err *e)
{
	struct pairs old = { 0 }; /* a new file may have inherited an ACL */

	if (xattrs_read(a, at, &old, e))
		return -1;
	for (size_t i = 0; i < old.n; i++)
		if (at.fd >= 0 ? fremovexattr(at.fd, old.v[i].key.p)
		               : lremovexattr(at.name, old.v[i].key.p))
			return err_sys(e, "remove an extended attribute");
	for (size_t i = 0; i < wanted->n; i++) {
		const char *name = arena_cstr(a, wanted->v[i].key);
		struct str v = wanted->v[i].val, shown = path_printable(a, wanted->v[i].key);

		if (at.fd >= 0 ? fsetxattr(at.fd, name, v.p, v.n, 0)
		               : lsetxattr(at.name, name, v.p, v.n, 0))
			return err_sys(e, "set the attribute %.*s", STR_ARG(shown));
	}
	return 0;
}

int copy_attrs_read(struct arena *a, struct copy_inode at, const struct stat *st,
                    struct copy_frame *f, struct err *e)
{
	f->mode = st->st_mode;
	f->uid = st->st_uid;
	f->gid = st->st_gid;
	f->rdev = st->st_rdev;
	f->mtime_s = st->st_mtim.tv_sec;
	f->mtime_ns = st->st_mtim.tv_nsec;
	f->atime_s = st->st_atim.tv_sec;
	f->atime_ns = st->st_atim.tv_nsec;
	return xattrs_read(a, at, &f->xattrs, e);
}

/* The owner comes first: chown(2) clears capabilities and set-id bits. */
int copy_attrs_write(struct arena *a, struct copy_inode at, const struct copy_frame *f,
                     struct err *e)
{
	const struct timespec times[] = { { f->atime_s, f->atime_ns },
		                          { f->mtime_s, f->mtime_ns } };
	mode_t mode = f->mode & 07777;
	bool is_open = at.fd >= 0;

	if (is_open ? fchown(at.fd, f->uid, f->gid)
	            : fchownat(AT_FDCWD, at.name, f->uid, f->gid, AT_SYMLINK_NOFOLLOW))
		return err_sys(e, "set the owner");
	if (xattrs_write(a, at, &f->xattrs, e))
		return -1;
	if (!S_ISLNK(f->mode) &&
	    (is_open ? fchmod(at.fd, mode) : fchmodat(AT_FDCWD, at.name, mode, 0)))
		return err_sys(e, "set the mode");
	if (is_open ? futimens(at.fd, times)
	            : utimensat(AT_FDCWD, at.name, times, AT_SYMLINK_NOFOLLOW))
		return err_sys(e, "set the times");
	return 0;
}
