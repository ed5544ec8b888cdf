#include "audit/files.h"

#include "os/path.h"

#include <fcntl.h>
#include <stdio.h>

#define NUMBER_MAX 999999999
#define NEXT_KEPT  "kept.new"

static const struct {
	const char *name;
	int64_t keep;
	size_t kept_bytes;
} logs[AUDIT_LOGS] = {
	[AUDIT_CHANGES] = { "changes", 16, 32 << 20 },
	[AUDIT_OBJECTS] = { "objects", 8, 16 << 20 },
	[AUDIT_REFUSALS] = { "refusals", 2, 8 << 20 },
};

static const char *name_of(struct arena *a, enum audit_log log, int64_t number)
{
	if (number == AUDIT_KEPT)
		return arena_printf(a, "kept-%s.log", logs[log].name).p;
	return arena_printf(a, "%s.%06lld.log", logs[log].name, (long long)number).p;
}

/* 0: not a file of this log, such as a copy that somebody made. */
static int64_t number_of(struct arena *a, enum audit_log log, struct str name)
{
	int64_t number = 0;

	for (size_t i = 0; i < name.n && number <= NUMBER_MAX; i++)
		if (name.p[i] >= '0' && name.p[i] <= '9')
			number = number * 10 + (name.p[i] - '0');
	return number <= NUMBER_MAX && str_is(name, name_of(a, log, number)) ? number : 0;
}

int audit_range(int dir, enum audit_log log, struct audit_range *out, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct strs names;

	*out = (struct audit_range){ 0 };
	if (path_list(&a, dir, ".", &names, e))
		return -1;
	for (size_t i = 0; i < names.n; i++) {
		int64_t number = number_of(&a, log, names.v[i]);

		if (number && (!out->first || number < out->first))
			out->first = number;
		if (number > out->last)
			out->last = number;
	}
	return 0;
}

int audit_file_open(int dir, enum audit_log log, int64_t number, struct err *e)
{
	auto_arena a = ARENA_INIT;

	return path_open(dir, name_of(&a, log, number), O_RDONLY, 0, e);
}

/* A power failure can leave half a line, which must not spoil the next. */
static int open_at_line(int dir, const char *name, off_t *size, struct err *e)
{
	auto_fd fd = path_open(dir, name, O_RDWR | O_APPEND | O_CREAT, 0640, e);
	char last;

	if (fd < 0)
		return -1;
	*size = lseek(fd, 0, SEEK_END);
	if (*size > 0 && pread(fd, &last, 1, *size - 1) == 1 && last != '\n' &&
	    write(fd, "\n", 1) != 1)
		return err_sys(e, "write %s", name);
	return fd_take(&fd);
}

int audit_file_append(int dir, enum audit_log log, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct audit_range range;
	off_t size = 0;
	int fd;

	if (audit_range(dir, log, &range, e))
		return -1;
	if (!range.last)
		range.first = range.last = 1;
	fd = open_at_line(dir, name_of(&a, log, range.last), &size, e);
	if (fd < 0 || size < AUDIT_FILE_BYTES)
		return fd;
	close(fd);
	range.last++;
	for (int64_t n = range.first; n <= range.last - logs[log].keep - AUDIT_BACKLOG; n++)
		unlinkat(dir, name_of(&a, log, n), 0);
	return open_at_line(dir, name_of(&a, log, range.last), &size, e);
}

bool audit_surplus(int dir, enum audit_log log, struct audit_range *out)
{
	if (audit_range(dir, log, out, NULL))
		return false;
	out->last -= logs[log].keep;
	return out->last >= out->first;
}

size_t audit_kept_bytes(enum audit_log log)
{
	return logs[log].kept_bytes;
}

int audit_kept_begin(int dir, struct err *e)
{
	unlinkat(dir, NEXT_KEPT, 0);
	return path_open(dir, NEXT_KEPT, O_WRONLY | O_CREAT | O_EXCL, 0640, e);
}

bool audit_kept_end(int dir, enum audit_log log, struct audit_range old, bool is_whole)
{
	auto_arena a = ARENA_INIT;

	if (!is_whole || renameat(dir, NEXT_KEPT, dir, name_of(&a, log, AUDIT_KEPT))) {
		unlinkat(dir, NEXT_KEPT, 0);
		return false;
	}
	for (int64_t n = old.first; n <= old.last; n++)
		unlinkat(dir, name_of(&a, log, n), 0);
	return true;
}
