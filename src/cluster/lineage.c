#include "cluster/lineage.h"

#include "os/path.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

#define STAGED "log-staged"

#ifndef RENAME_EXCHANGE
#define RENAME_EXCHANGE 2
#endif

static bool is_valid(struct str s)
{
	return s.n <= LINEAGE_MAX && s.n % LINEAGE_ID == 0 && str_is_hex(s, s.n);
}

enum lineage_relation lineage_compare(struct str ours, struct str theirs)
{
	if (!is_valid(theirs))
		return LINEAGE_INVALID;
	if (str_eq(ours, theirs))
		return LINEAGE_SAME;
	if (str_starts(ours, theirs))
		return LINEAGE_OLDER;
	return str_starts(theirs, ours) ? LINEAGE_NEWER : LINEAGE_DIVERGED;
}

int lineage_read(struct arena *a, int state, struct str *out, struct err *e)
{
	struct err why;

	if (path_read(a, state, "log/lineage", LINEAGE_MAX, out, &why)) {
		*out = STR("");
		return why.code == ENOENT ? 0 : err_set(e, why.code, "%s", why.msg);
	}
	if (!out->n || !is_valid(*out))
		return err_set(e, EUCLEAN,
		               "state/log/lineage is damaged; copy it from another node");
	return 0;
}

static int make_log_dir(int state, const char *name, struct str lineage, struct err *e)
{
	auto_fd dir = -1;

	if (!lineage.n || !is_valid(lineage))
		return err_set(e, EINVAL, "the log's lineage is malformed or too long");
	if ((mkdirat(state, name, 0700) && errno != EEXIST) || fsync(state))
		return err_sys(e, "create state/%s", name);
	dir = path_open(state, name, O_RDONLY | O_DIRECTORY, 0, e);
	return dir < 0 || path_write(dir, "lineage", lineage, 0600, true, e) ? -1 : fd_take(&dir);
}

int lineage_write(int state, struct str lineage, struct err *e)
{
	auto_fd dir = make_log_dir(state, "log", lineage, e);

	return dir < 0 ? -1 : 0;
}

int lineage_stage(int state, struct str lineage, struct err *e)
{
	auto_fd dir =
		path_remove_tree(state, STAGED, e) ? -1 : make_log_dir(state, STAGED, lineage, e);

	/* serve takes a log without meta-0 for a disk that is not mounted. */
	return dir < 0 || path_write(dir, "meta-0", STR(""), 0600, true, e) ? -1 : fd_take(&dir);
}

int lineage_commit(int state, struct str lineage, struct err *e)
{
	char kept[32];

	snprintf(kept, sizeof kept, "log-before-%.*s",
	         STR_ARG(str_drop(lineage, lineage.n - LINEAGE_ID)));
	if (path_remove_tree(state, "db", e) || path_remove_tree(state, kept, e))
		return -1;
	if (renameat(state, STAGED, state, kept) || fsync(state) ||
	    syscall(SYS_renameat2, state, kept, state, "log", RENAME_EXCHANGE) || fsync(state))
		return err_sys(e, "replace state/log");
	return 0;
}
