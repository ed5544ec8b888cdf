#include "ipc/rundir.h"

#include "os/fd.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>

#define TEXT_BYTES  4096
#define GENERATIONS 10 /* at least as many as serve keeps */

const struct field role_line_fields[] = {
	FIELD(1, role_line, name, "name", 0),
	FIELD(2, role_line, pid, "pid", 0),
	FIELD(3, role_line, since, "since", 0),
	FIELD(4, role_line, restarts, "restarts", 0),
	FIELD(5, role_line, alive, "alive", 0),
	FIELD(6, role_line, pss_kib, "pss_kib", 0),
	FIELD_END,
};

const struct field role_report_fields[] = {
	FIELD_LIST(1, role_report, roles, "roles", 0, role_line_fields, struct role_line),
	FIELD_END,
};

const struct field log_cursor_fields[] = {
	FIELD(1, log_cursor, tail, "tail", 0),
	FIELD(2, log_cursor, inode, "inode", 0),
	FIELD(3, log_cursor, offset, "offset", 0),
	FIELD(4, log_cursor, text, "text", 0),
	FIELD_END,
};

static int read_text(struct arena *a, const char *path, struct str *out, struct err *e)
{
	char *p = arena_alloc(a, TEXT_BYTES);
	auto_fd fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t n = fd < 0 ? -1 : fd_read_full(fd, p, TEXT_BYTES);

	*out = str_make(p, n < 0 ? 0 : (size_t)n);
	return n < 0 ? err_sys(e, "cannot read %s", path) : 0;
}

/* Its share of memory; 0 when it cannot be seen. */
static int64_t pss_kib(struct arena *a, int64_t pid)
{
	struct str text, line, value;
	int64_t kib;

	if (read_text(a, arena_printf(a, "/proc/%lld/smaps_rollup", (long long)pid).p, &text, NULL))
		return 0;
	while (str_next(&text, '\n', &line))
		if (str_starts(line, STR("Pss:"))) {
			str_cut(str_trim(str_drop(line, 4)), ' ', &value, &line);
			return str_to_i64(value, &kib) ? kib : 0;
		}
	return 0;
}

int rundir_roles(struct arena *a, const char *run_dir, struct role_lines *out, struct err *e)
{
	struct str text, line;
	struct err why;

	if (read_text(a, arena_printf(a, "%s/roles", run_dir).p, &text, &why))
		return err_set(
			e, ESRCH,
			"triton serve does not run here: %s (--run-dir DIR names another "
			"instance; on a laptop, run `triton install` or `triton setup` first)",
			why.msg);
	out->v = arena_new_n(a, struct role_line, 32);
	while (out->n < 32 && str_next(&text, '\n', &line)) {
		struct role_line *r = &out->v[out->n];
		struct str pid, since;

		if (!str_cut(line, ' ', &r->name, &line) || !str_cut(line, ' ', &pid, &line) ||
		    !str_cut(line, ' ', &since, &line) || !str_to_i64(pid, &r->pid) ||
		    !str_to_i64(since, &r->since) || !str_to_i64(line, &r->restarts))
			continue;
		r->alive = r->pid > 0 && (kill((pid_t)r->pid, 0) == 0 || errno == EPERM);
		r->pss_kib = r->alive ? pss_kib(a, r->pid) : 0;
		out->n++;
	}
	return 0;
}

static const char *log_path(struct arena *a, const char *run_dir, int generation)
{
	const char *suffix = generation ? arena_printf(a, ".%d", generation).p : "";

	return arena_printf(a, "%s/log/triton.log%s", run_dir, suffix).p;
}

/* The current file, 0, also if the cursor's file is gone. */
static int generation_of(struct arena *a, const char *run_dir, uint64_t inode)
{
	struct stat st;

	for (int i = 0; inode && i < GENERATIONS; i++)
		if (stat(log_path(a, run_dir, i), &st) == 0 && st.st_ino == inode)
			return i;
	return 0;
}

static int64_t tail_offset(int fd, char *chunk, int64_t end, int64_t lines)
{
	while (end > 0 && lines >= 0) {
		int64_t n = end < LOG_CHUNK_BYTES ? end : LOG_CHUNK_BYTES;

		if (pread(fd, chunk, (size_t)n, end - n) != n)
			break;
		for (; n > 0; n--, end--)
			if (chunk[n - 1] == '\n' && lines-- == 0)
				return end;
	}
	return 0;
}

int rundir_log(struct arena *a, const char *run_dir, struct log_cursor *c, struct err *e)
{
	char *chunk = arena_alloc(a, LOG_CHUNK_BYTES);

	c->text = STR_NONE;
	for (int i = generation_of(a, run_dir, c->inode); i >= 0 && !c->text.n; i--) {
		const char *path = log_path(a, run_dir, i);
		auto_fd fd = open(path, O_RDONLY | O_CLOEXEC);
		struct stat st;
		ssize_t n;

		if (fd < 0 && errno == ENOENT && c->inode) /* in the middle of a rotation */
			return 0;
		if (fd < 0 || fstat(fd, &st))
			return err_sys(e, "cannot read %s", path);
		if (!c->inode)
			c->offset = tail_offset(fd, chunk, st.st_size, c->tail);
		else if (c->inode != st.st_ino || c->offset > st.st_size)
			c->offset = 0;
		c->inode = st.st_ino;
		n = pread(fd, chunk, LOG_CHUNK_BYTES, c->offset);
		if (n < 0)
			return err_sys(e, "cannot read %s", path);
		c->offset += n;
		c->text = str_make(chunk, (size_t)n);
	}
	return 0;
}
