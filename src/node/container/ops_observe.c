/* Logs, top and stats of a container. */
#include "node/ops.h"

#include "codec/json.h"
#include "ipc/sandbox.h"
#include "node/handlers.h"
#include "node/container/life.h"
#include "node/recover.h"
#include "os/errand.h"
#include "os/fd.h"
#include "runtime/logs.h"
#include "runtime/top.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/sysinfo.h>
#include <time.h>
#include <unistd.h>

static struct str details_of(struct arena *a, const struct pairs *labels)
{
	auto_buf b = BUF_INIT(2 * IPC_BODY_MAX);      /* they came in one message */

	for (size_t i = 0; i < labels->n; i++)
		buf_printf(&b, "%s%.*s=%.*s", i ? "," : "", STR_ARG(labels->v[i].key), STR_ARG(labels->v[i].val));
	return arena_str(a, buf_as_str(&b));
}

int op_logs(struct ipc_req *r, void *in, struct err *e)
{
	struct node_role *n = node_of(r);
	struct logs_call *q = in;
	struct logs_query lq = { .follow = q->follow, .stdout_ = q->stdout_, .stderr_ = q->stderr_, .timestamps = q->timestamps,
		.details = q->details, .tty = q->tty, .since_ns = q->since_ns, .until_ns = q->until_ns, .tail = q->tail,
		.from = q->from, .undecoded = q->undecoded, .whole_lines = q->whole_lines, .details_text = details_of(r->arena, &q->labels) };
	struct local *l = map_get(&n->locals, q->id);
	auto_view t = { 0 };
	struct container c = { 0 };
	struct log_span span;
	auto_fd conn = -1, dir = -1;
	int fds[2];
	pid_t pid;

	if (view_begin(n->view, &t, e) || node_record_of(r, &t, q->account, q->id, &c, e))
		return -1;
	view_end(&t);
	if ((q->from.file || q->undecoded) && (dir = runtime_logs_hold(&n->rt, q->id, e)) < 0 && e->code != ENOENT)
		return -1;
	span = dir < 0 ? (struct log_span){ .gap = q->from.file != 0 } : logs_find(dir, q->from);
	if (q->undecoded && !span.bytes) {
		ipc_reply(r, log_span_fields, &span, NULL, 0);
		return 0;
	}
	if (q->undecoded)
		lq.from = span;
	if (lq.follow && container_is_running(&c) && recover_check(n, e))
		return -1;
	if (lq.follow && l && l->phase == RUNNING && (conn = shim_connect(&n->rt, q->id, e)) >= 0 && shim_send(conn, &(struct shim_call){ .op = SHIM_WATCH, .end_only = true }, -1, e))
		fd_close(&conn);
	lq.follow = conn >= 0;
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds))
		return err_sys(e, "socketpair");
	lq.has_token = q->whole_lines && write(fds[1], "", 1) == 1;
	pid = logs_serve(&n->rt, q->account, q->id, &lq, conn, fds[0], e);
	if (pid == 0 && lq.has_token && read(fds[0], &(char){ 0 }, 1) != 1)
		pid = err_sys(e, "end an empty log");
	close(fds[0]);
	if (pid >= 0)
		ipc_reply(r, log_span_fields, &span, &fds[1], 1);
	close(fds[1]);
	return pid < 0 ? -1 : 0;
}

#define TOP_MAX (900 << 10)
#define TOP_S   20

struct top_said { struct err why; size_t n; char text[TOP_MAX]; }; /* in memory that is shared with who makes the list */

struct top_wait {
	struct loop_watch watch;                      /* the end of a pipe tells that it is made */
	struct loop      *loop;
	struct ipc_token *token;
	struct top_said  *said;
};

static int top_make(int proc, const pid_t *pids, size_t n, const struct top_call *q, struct top_said *out, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_buf b = BUF_INIT(TOP_MAX);
	struct top_table table = { 0 };

	if (runtime_top(&a, proc, pids, n, q->ps_args, &table, e))
		return -1;
	buf_puts(&b, "{\"Titles\":[");
	for (size_t i = 0; i < table.titles.n; i++) {
		buf_puts(&b, i ? "," : "");
		json_quote(&b, table.titles.v[i]);
	}
	buf_puts(&b, "],\"Processes\":[");
	for (size_t i = 0; i < table.n; i++) {
		buf_puts(&b, i ? ",[" : "[");
		for (size_t k = 0; k < table.rows[i].cells.n; k++) {
			buf_puts(&b, k ? "," : "");
			json_quote(&b, table.rows[i].cells.v[k]);
		}
		buf_char(&b, ']');
	}
	buf_puts(&b, "]}\n");
	if (!buf_ok(&b))
		return err_set(e, E2BIG, "the container has too many processes to list");
	memcpy(out->text, b.p, b.n);
	out->n = b.n;
	return 0;
}

static _Noreturn void top_child(struct node_role *n, const struct top_call *q, struct top_said *out, int done)
{
	static const char *const calls[] = { "@base", "openat", NULL };
	struct runtime *rt = &n->rt;
	struct arena a = ARENA_INIT;
	const struct sandbox box = { .uid = n->sender_uid, .gid = n->sender_uid, .root = arena_printf(&a, "/proc/self/fd/%d", rt->held.proc).p,
		.limits = &(struct sandbox_limit){ RLIMIT_CORE, 0 }, .nlimits = 1, .syscalls = calls };
	struct err e;
	size_t count;
	pid_t *pids;

	tzset();                                      /* while the zone's file is in sight */
	alarm(TOP_S);
	if (cgroup_pids(&a, &rt->cgroups, arena_cstr(&a, q->id), &pids, &count, &e) ||
	    errand_begin(&rt->cgroups, q->account, "triton-top", (int[]){ done, rt->held.proc }, 2, &e) || sandbox_enter(&box, &e) ||
	    top_make(rt->held.proc, pids, count, q, out, &e))
		out->why = e;
	_exit(0);
}

static void top_done(struct loop_watch *w, uint32_t events)
{
	struct top_wait *p = (struct top_wait *)w;
	struct top_said *s = p->said;
	struct str text = str_head(str_make(s->text, sizeof(s->text)), s->n);
	struct err why = s->why;

	(void)events;
	why.msg[sizeof(why.msg) - 1] = 0;
	if (!text.n && !why.code)
		err_set(&why, ETIMEDOUT, "the container's processes do not let themselves be listed");
	if (why.code)
		ipc_token_fail(p->token, &why);
	else
		ipc_token_reply(p->token, text_reply_fields, &(struct text_reply){ text }, NULL, 0);
	loop_remove(p->loop, w);
	close(w->fd);
	munmap(s, sizeof(*s));
	free(p);
}

/* By a child: a container may have thousands of processes, and who reads a command line waits for the lock of that process's memory, which is the
 * process's to hold. */
int op_top(struct ipc_req *r, void *in, struct err *e)
{
	struct top_said *said = mmap(NULL, sizeof(*said), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	struct top_wait *p;
	int fds[2];
	pid_t pid;

	if (said == MAP_FAILED)
		return err_sys(e, "memory for a list of processes");
	if (pipe2(fds, O_CLOEXEC)) {
		err_sys(e, "pipe");
		munmap(said, sizeof(*said));
		return -1;
	}
	pid = fork();
	if (pid == 0)
		top_child(node_of(r), in, said, fds[1]);
	close(fds[1]);
	if (pid < 0) {
		err_sys(e, "fork");
		close(fds[0]);
		munmap(said, sizeof(*said));
		return -1;
	}
	p = calloc(1, sizeof(*p));
	if (!p)
		abort();
	*p = (struct top_wait){ { .fd = fds[0], .ready = top_done }, &node_of(r)->loop, ipc_defer(r), said };
	return loop_add(p->loop, &p->watch, EPOLLIN, e);
}

/* All CPUs' time since boot, in ns: the first line of /proc/stat without what other virtual machines took, as dockerd counts. */
static uint64_t system_cpu(void)
{
	unsigned long long v[7] = { 0 }, sum = 0;
	FILE *f = fopen("/proc/stat", "re");

	if (f && fscanf(f, "cpu %llu %llu %llu %llu %llu %llu %llu", &v[0], &v[1], &v[2], &v[3], &v[4], &v[5], &v[6]) == 7)
		for (int i = 0; i < 7; i++)
			sum += v[i];
	if (f)
		fclose(f);
	return sum * (1000000000ull / (unsigned long long)sysconf(_SC_CLK_TCK));
}

/* Without a limit it is the machine's memory, as with Docker. */
static uint64_t machine_limit(uint64_t limit)
{
	struct sysinfo machine;
	uint64_t all;

	sysinfo(&machine);
	all = (uint64_t)machine.totalram * machine.mem_unit;
	return limit < all ? limit : all;
}

static void memory_parts(struct arena *a, struct cgroups *g, const char *name, struct stat_parts *out)
{
	struct str line, key, value;
	char text[8192];

	if (!cgroup_memory_lines(g, name, text, sizeof text))
		return;
	*out = (struct stat_parts){ arena_new_n(a, struct stat_part, strlen(text) / 4), 0 }; /* a line has four bytes at least */
	for (struct str rest = str_of(text); str_next(&rest, '\n', &line);) {
		int64_t n;

		if (str_cut(line, ' ', &key, &value) && str_to_i64(value, &n))
			out->v[out->n++] = (struct stat_part){ arena_str(a, key), (uint64_t)n };
	}
}

static void cpu_times(struct arena *a, const struct cgroups *g, const char *name, struct stat_parts *out)
{
	struct str word;
	char text[8192];
	int64_t ns;

	if (!cgroup_cpu_times(g, name, text, sizeof text))
		return;
	for (struct str rest = str_of(text); str_next(&rest, ' ', &word) && str_to_i64(word, &ns);)
		ARENA_APPEND(a, out, (struct stat_part){ .value = (uint64_t)ns });
}

static void disk_stats(struct arena *a, const struct cgroup_stats *s, struct disk_stats_list *out)
{
	*out = (struct disk_stats_list){ arena_new_n(a, struct disk_stats, s->ndisks), s->ndisks };
	for (size_t i = 0; i < s->ndisks; i++) {
		const struct cgroup_disk *d = &s->disks[i];

		out->v[i] = (struct disk_stats){ d->major, d->minor, d->read, d->write, d->read_ops, d->write_ops };
	}
}

int op_stats(struct ipc_req *r, void *in, struct err *e)
{
	struct node_role *n = node_of(r);
	struct str id = ((struct by_id *)in)->id;
	struct local *l = map_get(&n->locals, id);
	struct cgroup_stats s = { 0 };
	struct stats_reply out = { 0 };

	if (recover_check(n, e))
		return -1;
	if (!l || l->phase != RUNNING)
		return ipc_reply(r, stats_reply_fields, &out, NULL, 0);
	if (runtime_read_stats(&n->rt, id, &s, e))
		return -1;
	out = (struct stats_reply){ .running = true, .cpu_total = s.cpu_total, .cpu_user = s.cpu_user, .cpu_kernel = s.cpu_kernel,
		.system_cpu = system_cpu(), .online_cpus = (uint64_t)sysconf(_SC_NPROCESSORS_ONLN), .throttled_periods = s.throttled_periods,
		.periods = s.periods, .throttled_time = s.throttled_time, .memory = s.memory, .memory_max = s.memory_max,
		.memory_limit = machine_limit(s.memory_limit), .inactive_file = s.inactive_file, .pids = s.pids, .pids_limit = s.pids_limit,
		.failcnt = s.failcnt };
	memory_parts(r->arena, &n->rt.cgroups, arena_cstr(r->arena, id), &out.memory_parts);
	cpu_times(r->arena, &n->rt.cgroups, arena_cstr(r->arena, id), &out.per_cpu);
	disk_stats(r->arena, &s, &out.disks);
	runtime_net_stats(r->arena, life_init(l), &out.nets);
	return ipc_reply(r, stats_reply_fields, &out, NULL, 0);
}
