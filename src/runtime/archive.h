/* docker cp, export, changes: files of a container's root as a tar stream, running or stopped. Everything happens in a forked child
 * that has entered the container's mount and user namespace (running) or made the root again privately (stopped) and
 * has no other rights. The spec is the one the container was started with (layers, mounts, uid_first). */
#ifndef RUNTIME_ARCHIVE_H
#define RUNTIME_ARCHIVE_H

#include "runtime/runtime.h"

struct archive_info {                                 /* as Docker's path stat */
	struct str name, link_target;
	int64_t    size;
	uint32_t   mode;                              /* st_mode; archive_go_mode() makes Go's of it */
	struct field_time mtime;
};
uint32_t archive_go_mode(uint32_t st_mode);

struct archive_put { bool no_overwrite_dir_non_dir, copy_uid_gid; int64_t room; }; /* room: bytes of files that no quota holds back; 0: any */

/* `init`: pid of the container's init, 0: stopped. All fork; `pid` is the child (the caller reaps it).
 * How it went comes on `report` (SOCK_SEQPACKET end) for archive_result(), so an event loop can wait for it: a container that was never started
 * may get gigabytes of its image's files into its volumes first. Errors: ENOENT, ENOTDIR, EINVAL... */
int archive_stat(struct runtime *rt, const struct runtime_spec *s, pid_t init, struct str path, int *report, pid_t *pid, struct err *e);
/* A tar of `path` goes to `out` (pipe or socket), which ends with the archive; the result comes before it. */
int archive_get(struct runtime *rt, const struct runtime_spec *s, pid_t init, struct str path, int out, int *report, pid_t *pid, struct err *e);
/* Unpack the tar from `in` into the directory `path`. */
int archive_put(struct runtime *rt, const struct runtime_spec *s, pid_t init, struct str path, const struct archive_put *how,
	int in, int *report, pid_t *pid, struct err *e);
int archive_result(struct arena *a, int report, struct archive_info *info, struct err *e); /* info: of stat and get */
/* The whole root without the mounts below it. To begin may take long: for the root of a stopped container an overlay is mounted. */
int archive_export(struct runtime *rt, const struct runtime_spec *s, pid_t init, int out, int *report, pid_t *pid, struct err *e);

/* What the container changed, as a layer in the image format (commit, build): the overlay's own part, with whiteouts. Running or not.
 * When it fails the archive is not whole (tar_follow()), and the log says why. */
int archive_diff(struct runtime *rt, const struct runtime_spec *s, pid_t init, int out, pid_t *pid, struct err *e);

/* What differs from the image as GET changes shows it: a JSON array, "null" when nothing does; and the bytes of it, a decimal number. */
int archive_changes(struct runtime *rt, const struct runtime_spec *s, pid_t init, int out, int *report, pid_t *pid, struct err *e);
int archive_size(struct runtime *rt, const struct runtime_spec *s, pid_t init, int out, int *report, pid_t *pid, struct err *e);
/* The same of a volume: what its files have, each once. Nothing comes when it cannot be counted. */
int archive_volume_size(struct runtime *rt, struct str account, struct str name, int out, pid_t *pid, struct err *e);
/* Confines the forked process that calls it, which keeps `out`, and counts the bytes that the files below `dir` take on the disk. */
int64_t archive_count_allocated(struct runtime *rt, struct str account, int dir, int out, struct err *e);

#endif
