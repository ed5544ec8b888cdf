/* Paths by directory descriptors. Two families:
 *  - path_*: below our own directories (data dir, run dir). No symlink is followed at all.
 *  - path_root_*: inside a tree that a container or an image can write. openat2(2) with RESOLVE_IN_ROOT, so that
 *    symlinks, "..", and races stay inside; magic links are refused.
 * Descriptors are close-on-exec. Errors name the path with control characters escaped. */
#ifndef OS_PATH_H
#define OS_PATH_H

#include "base/arena.h"
#include "base/err.h"
#include "os/fd.h"

#include <stdint.h>
#include <sys/stat.h>

int path_open(int dir, const char *path, int flags, mode_t mode, struct err *e);
int path_mkdirs(int dir, const char *path, mode_t mode, struct err *e); /* mkdir -p; returns an O_PATH descriptor of the last */

int path_root_open(int root, const char *path, int flags, mode_t mode, struct err *e);
/* mkdir -p inside a root. New directories belong to the caller's fsuid. Returns O_PATH|O_DIRECTORY. ENOTDIR if a part
 * exists and is not a directory. The target of a dangling link is made, inside the root. */
int path_root_mkdirs(int root, const char *path, mode_t mode, struct err *e);
/* The same, then an empty file as the last part unless something is there (a mount target). Returns O_PATH. */
int path_root_mkfile(int root, const char *path, mode_t mode, struct err *e);
/* As path_root_mkdirs(), but a dangling link is ENOENT: for a `root` that is not the one the links were written for. */
int path_root_mkdirs_strict(int root, const char *path, mode_t mode, struct err *e);

/* Did a lookup fail since nothing is there? Who asks whether something exists must not take a failing disk, or the lack of a descriptor, for a no. */
bool path_is_absent(int code);

/* What tells this file from every other that its file system has or had (name_to_handle_at(2)). Empty on one that cannot say. */
int path_handle(struct arena *a, int fd, struct str *out, struct err *e);

/* The names in a directory but "." and "..", sorted, each with a NUL behind it. Empty after an error. */
int path_list(struct arena *a, int dir, const char *path, struct strs *out, struct err *e);

/* Remove dir/name and everything below it, without following links or crossing mounts. Absent is success.
 * Deep trees need no more than a few descriptors. */
int path_remove_tree(int dir, const char *name, struct err *e);
/* The same, but ETIMEDOUT once clock_mono_ms() has reached `until_ms`. The next call goes on. */
int path_remove_tree_until(int dir, const char *name, int64_t until_ms, struct err *e);

/* Out of sight at once, for a child of somebody's to remove: under a name that begins with PATH_ASIDE, beside where it was. A rename to another
 * directory would wait for each such rename of the whole file system, and that of a file for whoever writes to it. Absent is success. */
#define PATH_ASIDE ".gone-"
int path_put_aside(int dir, const char *path, struct err *e);
int path_put_aside_for(int dir, const char *path, struct str owner, struct err *e);
struct str path_aside_owner(struct str name);         /* "" if the name has none */

/* Whole small files. Read: at most `max` bytes (EFBIG), a NUL follows in the arena. */
int path_read(struct arena *a, int dir, const char *path, size_t max, struct str *out, struct err *e);
/* Write a new file beside it, optionally fdatasync, then rename over: readers see the old or the new one. With
 * `durable` the directory is synced too. */
int path_write(int dir, const char *name, struct str data, mode_t mode, bool durable, struct err *e);

/* One write to an existing kernel file (proc, sysfs, cgroup). */
int path_put(int dir, const char *path, const char *text, struct err *e);

/* A single name: not empty, not "." or "..", no '/' and no NUL, at most 255 bytes. */
bool path_is_name(struct str s);

/* For error messages: control characters and bytes above 126 as \xNN, cut to 200. */
struct str path_printable(struct arena *a, struct str s);

#endif
