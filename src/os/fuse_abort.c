/* The kernel says of a connection only which user id has mounted it. A private id names the
 * container. The high ids are shared by all containers (os/ns.h), so a connection with such an id
 * counts as this container's if no process outside has it mounted. */
#include "os/fuse_abort.h"

#include "os/fd.h"
#include "os/mount.h"
#include "os/ns.h"
#include "os/path.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/nsfs.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

/* A connection's number is the minor of its device, whose major is 0. */
#define MINORS (1 << 20)

#define NODE_READ_AHEAD "1024" /* KiB */
#define DONT_SYNC       0x4000 /* AT_STATX_DONT_SYNC */

static bool is_within(pid_t pid, ino_t userns)
{
	auto_fd level = ns_open(pid, "user", NULL);
	struct stat st;

	while (level >= 0 && fstat(level, &st) == 0) {
		int parent;

		if (st.st_ino == userns)
			return true;
		parent = ioctl(level, NS_GET_PARENT);
		fd_close(&level);
		level = parent;
	}
	return false;
}

/* The third field of each line is the device. What the container wrote comes after it. */
static void mark_mounts(pid_t pid, bool *mounted)
{
	char path[40], *line = NULL;
	size_t room = 0;
	FILE *mounts;

	snprintf(path, sizeof path, "/proc/%d/mountinfo", (int)pid);
	mounts = fopen(path, "re");
	if (!mounts)
		return; /* it has ended */
	while (getline(&line, &room, mounts) > 0) {
		struct str rest = str_of(line), field = STR_NONE;
		uint64_t minor;

		for (int i = 0; i < 3; i++)
			str_next(&rest, ' ', &field);
		if (str_starts(field, STR("0:")) && str_to_u64(str_drop(field, 2), &minor) &&
		    minor < MINORS)
			mounted[minor] = true;
	}
	free(line);
	fclose(mounts);
}

/* Returns a flag for each minor, or NULL. */
static const bool *mounted_outside(struct arena *a, pid_t init, uid_t first, struct err *e)
{
	auto_fd proc = open("/proc", O_PATH | O_DIRECTORY | O_CLOEXEC);
	auto_fd userns = ns_open(init, "user", e);
	bool *mounted = arena_new_n(a, bool, MINORS);
	struct strs names = { 0 };
	uint32_t root;
	struct stat st;

	if (userns < 0 || ns_first_id(init, &root, e) || path_list(a, proc, ".", &names, e))
		return NULL;
	if (root != first || fstat(userns, &st)) { /* the pid has been reused */
		err_set(e, ENOENT, "process %d has ended", (int)init);
		return NULL;
	}
	for (size_t i = 0; i < names.n; i++) {
		uint64_t pid;

		if (str_to_u64(names.v[i], &pid) && !is_within((pid_t)pid, st.st_ino))
			mark_mounts((pid_t)pid, mounted);
	}
	return mounted;
}

static bool file_is(struct arena *a, int dir, const char *path, const char *wanted)
{
	struct str text;
	struct err ignored;

	return path_read(a, dir, path, 64, &text, &ignored) == 0 && str_is(text, wanted);
}

void fuse_mark_as_nodes(int mount)
{
	struct { /* struct statx, which only some versions of musl have */
		uint64_t before[17];
		uint32_t dev_major, dev_minor;
		uint64_t after[14];
	} st;
	char path[64];

	if (syscall(SYS_statx, mount, "", AT_EMPTY_PATH | DONT_SYNC, 0, &st))
		return;
	snprintf(path, sizeof path, "/sys/devices/virtual/bdi/%u:%u/read_ahead_kb", st.dev_major,
	         st.dev_minor);
	path_put(AT_FDCWD, path, NODE_READ_AHEAD, NULL);
}

static bool is_the_nodes(struct arena *a, struct str number)
{
	struct str path = arena_printf(a, "/sys/devices/virtual/bdi/0:%.*s", STR_ARG(number));
	auto_fd bdi = open(path.p, O_PATH | O_DIRECTORY | O_CLOEXEC);

	return bdi >= 0 && file_is(a, bdi, "read_ahead_kb", NODE_READ_AHEAD "\n");
}

int fuse_abort(pid_t init, uid_t first, uid_t count, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_fd control = mount_new("fusectl", NULL, 0, 0, e);
	const bool *outside = NULL;
	bool failed = false;
	struct strs names = { 0 };

	if (control < 0 || path_list(&a, control, ".", &names, e))
		return -1;
	for (size_t i = 0; i < names.n; i++) {
		/* By descriptor, because the next connection gets the number of one that ends. */
		auto_fd dir = path_open(control, arena_cstr(&a, names.v[i]), O_PATH | O_DIRECTORY,
		                        0, NULL);
		uint64_t minor;
		struct stat st;
		bool ours;

		if (dir < 0 || fstat(dir, &st) || !str_to_u64(names.v[i], &minor) ||
		    minor >= MINORS)
			continue;
		ours = st.st_uid - first < count;
		if (st.st_uid - NS_RING_FIRST < NS_RING_SIZE &&
		    !file_is(&a, dir, "waiting", "0\n")) {
			if (!outside && !failed)
				outside = mounted_outside(&a, init, first, e);
			failed = !outside;
			ours = outside && !outside[minor];
		}
		if (ours && !is_the_nodes(&a, names.v[i]))
			path_put(dir, "abort", "1", NULL);
	}
	return failed ? -1 : 0;
}
