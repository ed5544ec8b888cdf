#include "volume/sync/mark.h"

#include "base/clock.h"
#include "os/path.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#define MARK_MAX      128
#define UNFINISHED    "-"
#define DIGEST_DIGITS 64
#define LINK_MARK_NS  7962 /* arbitrary */

bool sync_is_marked(int fd)
{
	return fgetxattr(fd, SYNC_MARK, NULL, 0) >= 0;
}

static int mark_set(int fd, struct str value, struct err *e)
{
	if (fsetxattr(fd, SYNC_MARK, value.p, value.n, 0) && errno != ENOTSUP)
		return err_sys(e, "set " SYNC_MARK);
	return 0;
}

int sync_mark(int fd, struct err *e)
{
	return mark_set(fd, STR(UNFINISHED), e);
}

int sync_mark_complete(int fd, struct str digest, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct stat st;

	if (fstat(fd, &st))
		return err_sys(e, "stat");
	return mark_set(
		fd, sync_mark_text(&a, st.st_size, st.st_mtim, str_head(digest, DIGEST_DIGITS)), e);
}

int sync_mark_link(int dir, const char *name, struct err *e)
{
	const struct timespec times[2] = { { .tv_nsec = UTIME_OMIT },
		                           { time(NULL), LINK_MARK_NS } };

	return utimensat(dir, name, times, AT_SYMLINK_NOFOLLOW) ? err_sys(e, "set the time") : 0;
}

enum sync_writer sync_link_writer(int64_t mtime_ns)
{
	return mtime_ns % NS_PER_SECOND == LINK_MARK_NS ? WRITER_SYNC : WRITER_CONTAINER;
}

void sync_mark_read(struct arena *a, int dir, const char *name, const struct stat *st,
                    struct sync_message *entry)
{
	char *value = arena_alloc(a, MARK_MAX);
	ssize_t n = fchdir(dir) ?: lgetxattr(name, SYNC_MARK, value, MARK_MAX);
	struct str found, untouched;

	if (n <= 0) {
		entry->writer = n < 0 && errno == ENODATA ? WRITER_CONTAINER : WRITER_UNKNOWN;
		return;
	}
	found = str_make(value, (size_t)n);
	untouched = sync_mark_text(a, st->st_size, st->st_mtim, STR(""));
	entry->writer = str_is(found, UNFINISHED) ? WRITER_SYNC : WRITER_CONTAINER;
	if (str_starts(found, untouched)) {
		entry->writer = WRITER_SYNC;
		entry->digest = str_drop(found, untouched.n);
	}
}
