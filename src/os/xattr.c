#include "os/xattr.h"

#include <errno.h>
#include <sys/xattr.h>

#define BYTES_MAX (64 << 10)                          /* the kernel's, of a value and of all names */

/* EINVAL, EOVERFLOW: it speaks of ids that are not ours. ENODATA: gone meanwhile. */
static bool is_left_out(void)
{
	return errno == EOPNOTSUPP || errno == EPERM || errno == EACCES || errno == EINVAL || errno == EOVERFLOW || errno == ENODATA;
}

int xattr_read_all(struct arena *a, int fd, struct pairs *out, struct err *e)
{
	char names[BYTES_MAX], value[BYTES_MAX];
	ssize_t n = flistxattr(fd, NULL, 0);          /* few files have any */

	if (n > 0)
		n = flistxattr(fd, names, sizeof names);
	if (n < 0)
		return is_left_out() ? 0 : err_sys(e, "list extended attributes");
	for (const char *name = names; name < names + n; name += strlen(name) + 1) {
		ssize_t size = fgetxattr(fd, name, value, sizeof value);

		if (size >= 0)
			pairs_add(a, out, arena_str(a, str_of(name)), arena_str(a, str_make(value, (size_t)size)));
		else if (!is_left_out())
			return err_sys(e, "read an extended attribute");
	}
	return 0;
}

int xattr_write(int fd, const struct pair *x, struct err *e)
{
	auto_arena a = ARENA_INIT;

	return fsetxattr(fd, arena_cstr(&a, x->key), x->val.p, x->val.n, 0) && !is_left_out() ? err_sys(e, "set an extended attribute") : 0;
}
