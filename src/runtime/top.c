#include "runtime/top.h"

#include "base/clock.h"
#include "runtime/ps_args.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/sysinfo.h>
#include <time.h>
#include <unistd.h>

#define CMDLINE_MAX 4096
#define ROWS_MAX    10000
#define INDENT_MAX  32                                /* levels of a process tree */

struct process {
	int       proc;                               /* the directory that it is in */
	long long pid, ppid, pgrp, session, tty, tpgid, priority, nice, threads, vsize, rss_pages;
	unsigned long long utime, stime, start;       /* clock ticks; start since boot */
	unsigned  uid, gid;
	char      state;
	bool      outside;                            /* in no pid namespace below ours */
	struct str comm, args;
};

struct machine {                                      /* read once for a listing */
	long     ticks, page;
	double   uptime;
	uint64_t memory;
	time_t   now;
};

/* Control characters of a command line would be the container's way to write on the caller's terminal. */
static struct str cleaned(struct arena *a, const char *p, size_t n)
{
	char *to = arena_alloc(a, n + 1);

	while (n && (p[n - 1] == 0 || p[n - 1] == '\n'))
		n--;
	for (size_t i = 0; i < n; i++)
		to[i] = p[i] == 0 ? ' ' : (unsigned char)p[i] < 32 || p[i] == 127 ? '?' : p[i];
	return str_make(to, n);
}

static ssize_t proc_read(const struct process *p, const char *name, char *buf, size_t n)
{
	char path[64];
	ssize_t got;

	snprintf(path, sizeof(path), "%lld/%s", p->pid, name);
	int fd = openat(p->proc, path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return -1;
	got = read(fd, buf, n - 1);
	close(fd);
	buf[got > 0 ? got : 0] = 0;
	return got;
}

/* proc_pid_stat(5): the name in parentheses may hold anything, so what follows begins after the last ')'. */
static bool stat_read(struct arena *a, struct process *p)
{
	char text[1024], *open_paren, *close_paren;
	ssize_t n = proc_read(p, "stat", text, sizeof(text));

	if (n <= 0 || !(open_paren = strchr(text, '(')) || !(close_paren = strrchr(text, ')')))
		return false;
	p->comm = cleaned(a, open_paren + 1, (size_t)(close_paren - open_paren - 1));
	return sscanf(close_paren + 1, " %c %lld %lld %lld %lld %lld %*u %*u %*u %*u %*u %llu %llu %*d %*d %lld %lld %lld %*d %llu %lld %lld",
		      &p->state, &p->ppid, &p->pgrp, &p->session, &p->tty, &p->tpgid, &p->utime, &p->stime, &p->priority, &p->nice, &p->threads, &p->start,
		      &p->vsize, &p->rss_pages) == 14;
}

/* user_namespaces(7): lines of "INSIDE OUTSIDE COUNT"; as the process itself sees its number. */
static unsigned id_inside(const struct process *p, const char *map, unsigned id)
{
	char text[512];
	unsigned inside, outside, count;
	int used;

	if (proc_read(p, map, text, sizeof(text)) <= 0)
		return id;
	for (char *at = text; sscanf(at, "%u %u %u%n", &inside, &outside, &count, &used) == 3; at += used)
		if (id >= outside && id - outside < count)
			return inside + (id - outside);
	return id;
}

static bool process_read(struct arena *a, struct process *p)
{
	char text[CMDLINE_MAX];
	ssize_t n;
	char *at;

	if (!stat_read(a, p))
		return false;
	if (proc_read(p, "status", text, sizeof(text)) > 0) {
		if ((at = strstr(text, "\nUid:")))
			sscanf(at, "\nUid: %u", &p->uid);
		if ((at = strstr(text, "\nGid:")))
			sscanf(at, "\nGid: %u", &p->gid);
		if ((at = strstr(text, "\nNSpid:\t")))
			p->outside = at[8 + strspn(at + 8, "0123456789")] == '\n';
		p->uid = id_inside(p, "uid_map", p->uid);
		p->gid = id_inside(p, "gid_map", p->gid);
	}
	n = proc_read(p, "cmdline", text, sizeof(text));
	p->args = n > 0 ? cleaned(a, text, (size_t)n) : arena_printf(a, "[%.*s]", STR_ARG(p->comm));
	return true;
}

/* --- columns ------------------------------------------------------------------------------------------ */

typedef struct str column_fn(struct arena *a, const struct process *p, const struct machine *m);

static struct str number(struct arena *a, long long n)
{
	return arena_printf(a, "%lld", n);
}

#define NUMBER_COLUMN(name, expr) \
	static struct str name(struct arena *a, const struct process *p, const struct machine *m) { (void)m; return number(a, expr); }

NUMBER_COLUMN(col_pid, p->pid)
NUMBER_COLUMN(col_ppid, p->ppid)
NUMBER_COLUMN(col_pgid, p->pgrp)
NUMBER_COLUMN(col_sid, p->session)
NUMBER_COLUMN(col_uid, p->uid)
NUMBER_COLUMN(col_gid, p->gid)
NUMBER_COLUMN(col_nice, p->nice)
NUMBER_COLUMN(col_priority, p->priority)
NUMBER_COLUMN(col_threads, p->threads)
NUMBER_COLUMN(col_tpgid, p->tpgid)
NUMBER_COLUMN(col_pages, p->vsize / m->page)
NUMBER_COLUMN(col_ticks, (long long)(p->utime + p->stime))
NUMBER_COLUMN(col_start_ticks, (long long)p->start)
NUMBER_COLUMN(col_vsz, p->vsize / 1024)
NUMBER_COLUMN(col_rss, p->rss_pages * m->page / 1024)

static struct str col_user(struct arena *a, const struct process *p, const struct machine *m)
{
	return p->uid ? col_uid(a, p, m) : STR("root");
}

static struct str col_group(struct arena *a, const struct process *p, const struct machine *m)
{
	return p->gid ? col_gid(a, p, m) : STR("root");
}

static struct str col_comm(struct arena *a, const struct process *p, const struct machine *m)
{
	(void)a;
	(void)m;
	return p->comm;
}

static struct str col_args(struct arena *a, const struct process *p, const struct machine *m)
{
	(void)a;
	(void)m;
	return p->args;
}

static struct str col_state(struct arena *a, const struct process *p, const struct machine *m)
{
	(void)m;
	return arena_printf(a, "%c%s%s%s%s", p->state, p->nice < 0 ? "<" : p->nice > 0 ? "N" : "", p->session == p->pid ? "s" : "",
			    p->threads > 1 ? "l" : "", p->tpgid == p->pgrp ? "+" : "");
}

static struct str col_state_letter(struct arena *a, const struct process *p, const struct machine *m)
{
	return str_head(col_state(a, p, m), 1);
}

static struct str col_tty(struct arena *a, const struct process *p, const struct machine *m)
{
	long long minor = (p->tty & 0xff) | ((p->tty >> 12) & 0xfff00), major = (p->tty >> 8) & 0xfff;

	(void)m;
	return major >= 136 && major <= 143 ? arena_printf(a, "pts/%lld", minor) : STR("?");
}

static double seconds_up(const struct process *p, const struct machine *m)
{
	double s = m->uptime - (double)p->start / (double)m->ticks;

	return s > 0 ? s : 0;
}

static struct str col_time(struct arena *a, const struct process *p, const struct machine *m)
{
	unsigned long long s = (p->utime + p->stime) / (unsigned long long)m->ticks;

	return arena_printf(a, "%02llu:%02llu:%02llu", s / 3600, s / 60 % 60, s % 60);
}

static double cpu_share(const struct process *p, const struct machine *m)
{
	double up = seconds_up(p, m);

	return up > 0 ? 100.0 * (double)(p->utime + p->stime) / (double)m->ticks / up : 0;
}

static struct str col_c(struct arena *a, const struct process *p, const struct machine *m)
{
	return arena_printf(a, "%d", (int)cpu_share(p, m));
}

static struct str col_pcpu(struct arena *a, const struct process *p, const struct machine *m)
{
	return arena_printf(a, "%.1f", cpu_share(p, m));
}

static struct str col_pmem(struct arena *a, const struct process *p, const struct machine *m)
{
	return arena_printf(a, "%.1f", 100.0 * (double)p->rss_pages * (double)m->page / (double)m->memory);
}

static struct str col_start(struct arena *a, const struct process *p, const struct machine *m)
{
	time_t at = m->now - (time_t)seconds_up(p, m);
	struct tm tm;
	char text[16];

	localtime_r(&at, &tm);
	strftime(text, sizeof(text), m->now - at < 86400 ? "%H:%M" : "%b%d", &tm);
	return arena_str(a, str_of(text));
}

static struct str col_etime(struct arena *a, const struct process *p, const struct machine *m)
{
	long s = (long)seconds_up(p, m);

	if (s >= 86400)
		return arena_printf(a, "%ld-%02ld:%02ld:%02ld", s / 86400, s / 3600 % 24, s / 60 % 60, s % 60);
	return s >= 3600 ? arena_printf(a, "%02ld:%02ld:%02ld", s / 3600, s / 60 % 60, s % 60) : arena_printf(a, "%02ld:%02ld", s / 60, s % 60);
}

NUMBER_COLUMN(col_etimes, (long long)seconds_up(p, m))

static struct str col_bsdtime(struct arena *a, const struct process *p, const struct machine *m)
{
	unsigned long long s = (p->utime + p->stime) / (unsigned long long)m->ticks;

	return arena_printf(a, "%llu:%02llu", s / 60, s % 60);
}

static struct str col_lstart(struct arena *a, const struct process *p, const struct machine *m)
{
	time_t at = m->now - (time_t)seconds_up(p, m);
	struct tm tm;
	char text[32];

	return arena_str(a, str_make(text, strftime(text, sizeof(text), "%a %b %e %T %Y", localtime_r(&at, &tm))));
}

struct column {
	const char *name, *title;
	column_fn  *fn;
};

/* Names of ps(1) -o and their headings; users but root are shown as numbers, for a name would be the host's. */
static const struct column columns[] = {
	{ "pid", "PID", col_pid }, { "ppid", "PPID", col_ppid }, { "pgid", "PGID", col_pgid }, { "pgrp", "PGRP", col_pgid },
	{ "sid", "SID", col_sid }, { "uid", "UID", col_uid }, { "user", "USER", col_user }, { "euser", "EUSER", col_user }, { "gid", "GID", col_gid },
	{ "group", "GROUP", col_group }, { "c", "C", col_c }, { "pcpu", "%CPU", col_pcpu }, { "%cpu", "%CPU", col_pcpu }, { "pmem", "%MEM", col_pmem },
	{ "%mem", "%MEM", col_pmem }, { "vsz", "VSZ", col_vsz }, { "rss", "RSS", col_rss }, { "tty", "TT", col_tty }, { "tt", "TT", col_tty },
	{ "stat", "STAT", col_state }, { "state", "S", col_state_letter }, { "s", "S", col_state_letter }, { "start", "STARTED", col_start },
	{ "stime", "STIME", col_start }, { "time", "TIME", col_time }, { "cputime", "TIME", col_time }, { "etime", "ELAPSED", col_etime },
	{ "comm", "COMMAND", col_comm }, { "cmd", "CMD", col_args }, { "args", "COMMAND", col_args }, { "command", "COMMAND", col_args },
	{ "ni", "NI", col_nice }, { "nice", "NI", col_nice }, { "pri", "PRI", col_priority }, { "nlwp", "NLWP", col_threads },
	{ "thcount", "THCNT", col_threads }, { "tpgid", "TPGID", col_tpgid }, { "sz", "SZ", col_pages }, { "tname", "TTY", col_tty },
	{ "bsdtime", "TIME", col_bsdtime }, { "start_time", "START", col_start }, { "lstart", "STARTED", col_lstart },
	{ "etimes", "ELAPSED", col_etimes }, { "ucmd", "CMD", col_comm }, { "ucomm", "COMMAND", col_comm }, { "uname", "USER", col_user },
	{ "ruser", "RUSER", col_user }, { "ruid", "RUID", col_uid }, { "vsize", "VSZ", col_vsz }, { "rssize", "RSS", col_rss },
	{ "rsz", "RSZ", col_rss }, { "sess", "SESS", col_sid }, { "priority", "PRI", col_priority },
};

static int column_find(struct str name)
{
	for (size_t i = 0; i < sizeof(columns) / sizeof(*columns); i++)
		if (str_is(name, columns[i].name))
			return (int)i;
	return -1;
}

/* --- which processes, in which order ------------------------------------------------------------------ */

struct entry {
	struct process p;
	struct sort_value { double number; struct str text; int sign; } keys[PS_SORT_MAX];
	struct entry  *parent, *child, *sibling;
};

static bool is_selected(struct arena *a, const struct ps_args *args, const struct process *p, const struct machine *m)
{
	for (size_t i = 0; i < args->nselectors; i++)
		if (str_eq(columns[args->selectors[i].column].fn(a, p, m), args->selectors[i].value))
			return true;
	return args->nselectors == 0;
}

/* Times are sorted by their value, not as they are printed. */
static column_fn *sort_source(column_fn *shown)
{
	if (shown == col_start || shown == col_lstart)
		return col_start_ticks;
	if (shown == col_time || shown == col_bsdtime)
		return col_ticks;
	return shown == col_etime ? col_etimes : shown;
}

static void keys_fill(struct arena *a, const struct ps_args *args, struct entry *en, const struct machine *m)
{
	for (size_t i = 0; i < args->nsort; i++) {
		column_fn *fn = sort_source(columns[args->sort[i].column].fn);
		struct str text = fn(a, &en->p, m);
		double value = fn == col_comm || fn == col_args ? 0 : strtod(text.p, NULL);

		en->keys[i] = (struct sort_value){ value, text, args->sort[i].descending ? -1 : 1 };
	}
}

static int by_keys(const void *x, const void *y)
{
	const struct entry *a = x, *b = y;

	for (size_t i = 0; i < PS_SORT_MAX && a->keys[i].sign; i++) {
		const struct sort_value *u = &a->keys[i], *v = &b->keys[i];
		int order = u->number < v->number ? -1 : u->number > v->number ? 1 : str_cmp(u->text, v->text);

		if (order)
			return order * u->sign;
	}
	return (a->p.pid > b->p.pid) - (a->p.pid < b->p.pid);
}

/* Hangs each entry below its parent, or below `root` in a flat list and where the parent is not listed. Siblings keep their order. */
static void entries_link(struct entry *v, size_t n, bool tree, struct entry *root)
{
	for (size_t i = n; i-- > 0;) {
		struct entry *parent = root;

		for (size_t k = 0; tree && k < n && parent == root; k++)
			if (v[k].p.pid == v[i].p.ppid)
				parent = &v[k];
		v[i].parent = parent;
		v[i].sibling = parent->child;
		parent->child = &v[i];
	}
}

/* Depth first. */
static const struct entry *entry_next(const struct entry *en, int *depth)
{
	if (en->child) {
		++*depth;
		return en->child;
	}
	for (; en && !en->sibling; en = en->parent)
		--*depth;
	return en ? en->sibling : NULL;
}

/* --- the table ---------------------------------------------------------------------------------------- */

static struct machine machine_read(void)
{
	struct machine m = { .ticks = sysconf(_SC_CLK_TCK), .page = sysconf(_SC_PAGESIZE), .now = clock_wall_ns() / 1000000000 };
	struct sysinfo info;
	struct timespec up;

	sysinfo(&info);
	clock_gettime(CLOCK_BOOTTIME, &up);
	m.memory = (uint64_t)info.totalram * info.mem_unit;
	m.uptime = (double)up.tv_sec + (double)up.tv_nsec / 1e9;
	return m;
}

static struct top_row row_of(struct arena *a, const struct ps_args *args, const struct process *p, int depth, const struct machine *m)
{
	struct top_row row = { 0 };

	for (size_t i = 0; i < args->ncolumns; i++) {
		column_fn *fn = columns[args->columns[i].column].fn;
		struct str cell = fn(a, p, m);

		if (depth && (fn == col_comm || fn == col_args))
			cell = arena_printf(a, "%*s\\_ %.*s", 4 * (depth < INDENT_MAX ? depth : INDENT_MAX) - 3, "", STR_ARG(cell));
		strs_add(a, &row.cells, cell);
	}
	return row;
}

int runtime_top(struct arena *a, int proc, const pid_t *pids, size_t npids, struct str ps_args, struct top_table *out, struct err *e)
{
	struct entry *entries = arena_new_n(a, struct entry, npids < ROWS_MAX ? npids : ROWS_MAX), root = { 0 };
	struct machine m = machine_read();
	struct ps_args args;
	size_t n = 0;
	int depth = 0;

	*out = (struct top_table){ 0 };
	if (ps_args_parse(ps_args, column_find, &args, e))
		return -1;
	for (size_t i = 0; i < args.ncolumns; i++)
		strs_add(a, &out->titles, args.columns[i].title.n ? args.columns[i].title : str_of(columns[args.columns[i].column].title));
	for (size_t i = 0; i < npids && n < ROWS_MAX; i++) {
		struct process p = { .proc = proc, .pid = pids[i] };

		if (!process_read(a, &p) || (p.outside && (str_is(p.comm, "triton-agent") || str_is(p.comm, "triton-archive"))))
			continue;                     /* ours: they make exec fast, and copy files into it */
		if (!is_selected(a, &args, &p, &m))
			continue;
		entries[n].p = p;
		keys_fill(a, &args, &entries[n++], &m);
	}
	qsort(entries, n, sizeof(*entries), by_keys);
	entries_link(entries, n, args.tree, &root);
	out->rows = arena_new_n(a, struct top_row, n);
	for (const struct entry *en = root.child; en; en = entry_next(en, &depth))
		out->rows[out->n++] = row_of(a, &args, &en->p, depth, &m);
	return 0;
}
