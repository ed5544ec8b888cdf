/* What the api role asks of this node: streams, terminals, exec, files, figures. The caller's right to the container was
 * checked by the api; the account is looked at again here. */
#include "node/node.h"
#include "node/build.h"

#include "base/clock.h"
#include "base/log.h"
#include "codec/json.h"
#include "image/egress.h"
#include "ipc/rundir.h"
#include "ipc/sandbox.h"
#include "node/metrics.h"
#include "node/shares.h"
#include "node/snapshots.h"
#include "node/sync.h"
#include "node/system.h"
#include "node/transfer.h"
#include "os/errand.h"
#include "os/fd.h"
#include "os/machine.h"
#include "runtime/archive.h"
#include "runtime/logs.h"
#include "runtime/sizes.h"
#include "runtime/top.h"
#include "runtime/tmpfs.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/statvfs.h>
#include <sys/sysinfo.h>
#include <sys/utsname.h>
#include <time.h>
#include <unistd.h>

static struct node_role *node_of(struct ipc_req *r)
{
	return r->ctx;
}

int node_record_of(struct ipc_req *r, struct view_txn *t, struct str account, struct str id, struct container *c, struct err *e)
{
	struct node_role *n = node_of(r);
	int found = view_get(t, r->arena, key_make(r->arena, "c", account, id, STR_NONE), container_fields, c, e);

	if (found < 0)
		return -1;
	if (!found || !str_eq(c->node, n->id))
		return err_set(e, ENOENT, "No such container: %.*s", STR_ARG(id));
	return 0;
}

static int account_of(struct ipc_req *r, struct view_txn *t, struct str id, struct str *account, struct err *e)
{
	int found = view_get_raw(t, r->arena, key_make(r->arena, "C", id, STR_NONE, STR_NONE), account, e);

	return found < 0 ? -1 : found ? 0 : err_set(e, ENOENT, "No such container: %.*s", STR_ARG(id));
}

/* A call names its account, or a container. */
struct str node_call_owner(struct ipc_req *r, const struct ipc_op *op, const void *in)
{
	struct str account = STR_NONE;
	auto_view t = { 0 };
	struct err ignored;

	for (const struct field *f = op->fields; f && f->kind != F_END; f++)
		if (f->kind == F_STR && strcmp(f->json, "account") == 0)
			return *(const struct str *)((const char *)in + f->off);
	if (op->fields == by_id_fields && view_begin(node_of(r)->view, &t, &ignored) == 0)
		account_of(r, &t, ((const struct by_id *)in)->id, &account, &ignored);
	return account;
}

/* --- docker update ------------------------------------------------------------------------------------ */

#define LIMITS_AGAIN_MS 50

/* The record says it, the control group is made to. It may take as long as a disk does, and goes one after the other for each container, so
 * that the last word is the record's. */
struct update {
	struct list       link;
	struct loop_watch watch;                      /* the child's word; fd -1: not begun */
	struct loop_timer again;                      /* while it waits for that revision, or the end of a start */
	struct node_role *n;
	struct arena      arena;
	struct str        id;
	int64_t           revision;
	struct ipc_token *token;
};

static void limits_end(struct update *p, const struct err *e)
{
	if (e->code)
		ipc_token_fail(p->token, e);
	else
		ipc_token_reply(p->token, NULL, NULL, NULL, 0);
	loop_cancel(&p->n->loop, &p->again);
	list_remove(&p->link);
	arena_release(&p->arena);
	free(p);
}

static void limits_begin(struct update *p)
{
	const struct local *l = map_get(&p->n->locals, p->id);
	auto_view t = { 0 };
	struct err e = { 0 };

	if (view_begin(p->n->view, &t, &e)) {
		limits_end(p, &e);
		return;
	}
	if (view_revision(&t) < p->revision || !p->n->recovered || (l && l->phase == STARTING)) { /* it would run with the record of before */
		loop_after(&p->n->loop, &p->again, LIMITS_AGAIN_MS);
		return;
	}
	p->watch.fd = life_limits(p->n, &t, p->id, &e);
	if (p->watch.fd >= 0 && loop_add(&p->n->loop, &p->watch, EPOLLIN, &e) == 0)
		return;
	fd_close(&p->watch.fd);
	limits_end(p, &e);
}

/* Those that have no earlier one of their container before them. */
static void limits_next(struct node_role *n)
{
	struct list *pos, *tmp, *before;

	list_each(pos, tmp, &n->limits) {
		struct update *p = list_entry(pos, struct update, link);

		for (before = n->limits.next; before != pos && !str_eq(list_entry(before, struct update, link)->id, p->id);)
			before = before->next;
		if (before == pos && p->watch.fd < 0)
			limits_begin(p);
	}
}

static void limits_again(struct loop_timer *t)
{
	limits_next(list_entry(t, struct update, again)->n);
}

static void limits_said(struct loop_watch *w, uint32_t events)
{
	struct update *p = list_entry(w, struct update, watch);
	struct node_role *n = p->n;
	struct err e;

	(void)events;
	if (recv(w->fd, &e, sizeof(e), MSG_DONTWAIT) != (ssize_t)sizeof(e))
		err_set(&e, EIO, "the process that sets the limits ended without a word");
	loop_remove(&n->loop, w);
	close(w->fd);
	limits_end(p, &e);
	limits_next(n);
}

static int op_limits(struct ipc_req *r, void *in, struct err *e)
{
	const struct container_updated *q = in;
	struct update *p = calloc(1, sizeof(*p));

	(void)e;
	if (!p)
		abort();
	p->n = node_of(r);
	p->id = arena_str(&p->arena, q->id);
	p->revision = q->revision;
	p->watch = (struct loop_watch){ .fd = -1, .ready = limits_said };
	p->again.fire = limits_again;
	p->token = ipc_defer(r);
	list_add_tail(&p->n->limits, &p->link);
	limits_next(p->n);
	return 0;
}

/* --- logs, top, stats --------------------------------------------------------------------------------- */

static struct str details_of(struct arena *a, const struct pairs *labels)
{
	auto_buf b = BUF_INIT(2 * IPC_BODY_MAX);      /* they came in one message */

	for (size_t i = 0; i < labels->n; i++)
		buf_printf(&b, "%s%.*s=%.*s", i ? "," : "", STR_ARG(labels->v[i].key), STR_ARG(labels->v[i].val));
	return arena_str(a, buf_as_str(&b));
}

static int op_logs(struct ipc_req *r, void *in, struct err *e)
{
	struct node_role *n = node_of(r);
	struct logs_call *q = in;
	struct logs_query lq = { .follow = q->follow, .stdout_ = q->stdout_, .stderr_ = q->stderr_, .timestamps = q->timestamps,
		.details = q->details, .tty = q->tty, .since_ns = q->since_ns, .until_ns = q->until_ns, .tail = q->tail,
		.details_text = details_of(r->arena, &q->labels) };
	struct local *l = map_get(&n->locals, q->id);
	auto_view t = { 0 };
	struct container c = { 0 };
	auto_fd conn = -1;
	int fds[2];
	pid_t pid;

	if (view_begin(n->view, &t, e) || node_record_of(r, &t, q->account, q->id, &c, e))
		return -1;
	view_end(&t);
	if (lq.follow && l && l->phase == RUNNING && (conn = shim_connect(&n->rt, q->id, e)) >= 0 && shim_send(conn, &(struct shim_call){ .op = SHIM_WATCH, .end_only = true }, -1, e))
		fd_close(&conn);
	lq.follow = conn >= 0;
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds))
		return err_sys(e, "socketpair");
	pid = logs_serve(&n->rt, q->account, q->id, &lq, conn, fds[0], e);
	close(fds[0]);
	if (pid >= 0)
		ipc_reply(r, NULL, NULL, &fds[1], 1);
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
static int op_top(struct ipc_req *r, void *in, struct err *e)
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

static void disk_stats(struct arena *a, const struct cgroup_stats *s, struct disk_stats_list *out)
{
	*out = (struct disk_stats_list){ arena_new_n(a, struct disk_stats, s->ndisks), s->ndisks };
	for (size_t i = 0; i < s->ndisks; i++) {
		const struct cgroup_disk *d = &s->disks[i];

		out->v[i] = (struct disk_stats){ d->major, d->minor, d->read, d->write, d->read_ops, d->write_ops };
	}
}

static int op_stats(struct ipc_req *r, void *in, struct err *e)
{
	struct node_role *n = node_of(r);
	struct str id = ((struct by_id *)in)->id;
	struct local *l = map_get(&n->locals, id);
	struct cgroup_stats s = { 0 };
	struct stats_reply out = { 0 };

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
	disk_stats(r->arena, &s, &out.disks);
	runtime_net_stats(r->arena, life_init(l), &out.nets);
	return ipc_reply(r, stats_reply_fields, &out, NULL, 0);
}

static int op_roles(struct ipc_req *r, void *in, struct err *e)
{
	struct role_report out = { 0 };

	(void)in;
	return rundir_roles(r->arena, node_of(r)->run_path, &out.roles, e) ? -1 : ipc_reply(r, role_report_fields, &out, NULL, 0);
}

static int op_node_log(struct ipc_req *r, void *in, struct err *e)
{
	return rundir_log(r->arena, node_of(r)->run_path, in, e) ? -1 : ipc_reply(r, log_cursor_fields, in, NULL, 0);
}

static int op_info(struct ipc_req *r, void *in, struct err *e)
{
	struct node_role *n = node_of(r);
	struct utsname u;
	struct sysinfo mem;
	struct statvfs fs = { 0 };
	struct node_info out;

	(void)in;
	(void)e;
	uname(&u);
	sysinfo(&mem);
	fstatvfs(n->rt.data, &fs);
	out = (struct node_info){ .kernel = str_of(u.release), .arch = str_of(u.machine), .cgroup_version = n->rt.cgroups.version == 2 ? STR("2") : STR("1"),
		.cpus = sysconf(_SC_NPROCESSORS_ONLN), .memory = (int64_t)mem.totalram * mem.mem_unit,
		.memory_free = machine_memory_available(), .disk = (int64_t)fs.f_blocks * (int64_t)fs.f_frsize,
		.disk_free = (int64_t)fs.f_bavail * (int64_t)fs.f_frsize, .quotas = n->rt.quotas, .no_soft_limit = n->rt.cgroups.no_soft_limit };
	out.shares_tmpfs = tmpfs_can_share();
	out.ulimit_max = runtime_ulimit_max(r->arena);
	out.egress = egress_redact(r->arena, image_host_egress(n->images));
	return ipc_reply(r, node_info_fields, &out, NULL, 0);
}

/* --- files -------------------------------------------------------------------------------------------- */

int node_files_of(struct ipc_req *r, struct str account, struct str id, struct runtime_spec *s, pid_t *init, struct err *e)
{
	struct node_role *n = node_of(r);
	struct local *l = map_get(&n->locals, id);
	auto_view t = { 0 };
	struct container c = { 0 };

	if (view_begin(n->view, &t, e) || node_record_of(r, &t, account, id, &c, e))
		return -1;
	life_events(n, &t);
	if (str_starts(c.host.network_mode, STR("container:")))
		c.host.network_mode = STR("none");    /* files only: nobody is joined */
	spec_make(r->arena, &c, s);
	build_inputs_add(r->arena, s);
	if (shares_spec(n, &t, r->arena, &c, s, e) || runtime_create(&n->rt, id, s->disk, e))
		return -1;
	for (size_t i = 0; i < s->mounts.n; i++) {
		const struct runtime_mount *m = &s->mounts.v[i];

		if (m->kind == MOUNT_VOLUME &&
		    runtime_volume_create(&n->rt, c.account, str_drop(m->source, c.account.n + 1), m->created_ns, m->tmpfs_size ? m->tmpfs_size : s->disk, e))
			return -1;
	}
	*init = l ? life_init(l) : 0;
	return 0;
}

static struct archive_stat stat_of(const struct archive_info *i)
{
	return (struct archive_stat){ .name = i->name, .size = i->size, .mode = archive_go_mode(i->mode), .mtime = i->mtime, .link_target = i->link_target };
}

struct archive_wait {
	struct loop_watch   watch;
	struct loop        *loop;
	struct ipc_token   *token;
	const struct field *answer;                   /* NULL: only that it is done */
	int                 tar;                      /* what goes with it, or -1 */
};

static void archive_done(struct loop_watch *w, uint32_t events)
{
	struct archive_wait *p = (struct archive_wait *)w;
	struct archive_info info = { 0 };
	struct archive_stat out;
	auto_arena a = ARENA_INIT;
	struct err e;

	(void)events;
	if (archive_result(&a, w->fd, &info, &e)) {
		ipc_token_fail(p->token, &e);
	} else {
		out = stat_of(&info);
		ipc_token_reply(p->token, p->answer, p->answer ? &out : NULL, &p->tar, p->tar >= 0);
	}
	loop_remove(p->loop, w);
	close(w->fd);
	fd_close(&p->tar);
	free(p);
}

/* Answers when the child has said how it went: that may take as long as the container's files want. Takes both descriptors. */
static int archive_later(struct ipc_req *r, int report, const struct field *answer, int tar, struct err *e)
{
	struct archive_wait *p = calloc(1, sizeof(*p));

	if (!p)
		abort();
	*p = (struct archive_wait){ { .fd = report, .ready = archive_done }, &node_of(r)->loop, ipc_defer(r), answer, tar };
	return loop_add(p->loop, &p->watch, EPOLLIN, e);
}

static int op_archive_stat(struct ipc_req *r, void *in, struct err *e)
{
	struct archive_call *q = in;
	struct runtime_spec s;
	pid_t init, child;
	int report;

	if (node_files_of(r, q->account, q->id, &s, &init, e) || archive_stat(&node_of(r)->rt, &s, init, q->path, &report, &child, e))
		return -1;
	return archive_later(r, report, archive_stat_fields, -1, e);
}

static int op_archive_get(struct ipc_req *r, void *in, struct err *e)
{
	struct archive_call *q = in;
	struct runtime_spec s;
	pid_t init, child;
	int fds[2], report, rc;

	if (node_files_of(r, q->account, q->id, &s, &init, e) || fd_pipe_wide(fds, e))
		return -1;
	rc = archive_get(&node_of(r)->rt, &s, init, q->path, fds[1], &report, &child, e);
	close(fds[1]);
	if (rc == 0)
		return archive_later(r, report, archive_stat_fields, fds[0], e);
	close(fds[0]);
	return -1;
}

static int op_archive_put(struct ipc_req *r, void *in, struct err *e)
{
	struct archive_call *q = in;
	struct archive_put how = { q->no_overwrite_dir_non_dir, q->copy_uid_gid };
	struct runtime_spec s;
	auto_fd tar = ipc_msg_take(r->msg, 0);
	pid_t init, child;
	int report;

	if (tar < 0)
		return err_set(e, EBADMSG, "an archive without a descriptor");
	if (node_files_of(r, q->account, q->id, &s, &init, e) || archive_put(&node_of(r)->rt, &s, init, q->path, &how, tar, &report, &child, e))
		return -1;
	return archive_later(r, report, NULL, -1, e);
}

/* What a child of archive.h writes goes back as a descriptor. Takes both ends of the pipe; `rc`: could it be started? */
static int child_reply(struct ipc_req *r, int fds[2], int rc)
{
	close(fds[1]);
	if (rc == 0)
		ipc_reply(r, NULL, NULL, &fds[0], 1);
	close(fds[0]);
	return rc;
}

static int own_part(struct ipc_req *r, struct str id,
		    int (*begin)(struct runtime *, const struct runtime_spec *, pid_t init, int out, int *report, pid_t *, struct err *), struct err *e)
{
	struct str account;
	struct runtime_spec s;
	auto_view t = { 0 };
	pid_t init, child;
	int fds[2], report, rc;

	if (view_begin(node_of(r)->view, &t, e) || account_of(r, &t, id, &account, e))
		return -1;
	view_end(&t);
	if (node_files_of(r, account, id, &s, &init, e))
		return -1;
	if (fd_pipe_wide(fds, e))
		return -1;
	rc = begin(&node_of(r)->rt, &s, init, fds[1], &report, &child, e);
	close(fds[1]);
	if (rc == 0)
		return archive_later(r, report, NULL, fds[0], e);
	close(fds[0]);
	return rc;
}

static int op_changes(struct ipc_req *r, void *in, struct err *e)
{
	return own_part(r, ((struct by_id *)in)->id, archive_changes, e);
}

static int op_size(struct ipc_req *r, void *in, struct err *e)
{
	return own_part(r, ((struct by_id *)in)->id, archive_size, e);
}

static int op_volume_size(struct ipc_req *r, void *in, struct err *e)
{
	struct volume_call *q = in;
	pid_t child;
	int fds[2];

	if (fd_pipe_wide(fds, e))
		return -1;
	return child_reply(r, fds, archive_volume_size(&node_of(r)->rt, q->account, q->name, fds[1], &child, e));
}

/* Blanks the ids that are not of this account's containers. */
static int keep_own(struct ipc_req *r, struct str account, struct strs *ids, struct err *e)
{
	auto_view t = { 0 };
	struct str owner;
	struct err gone;

	if (view_begin(node_of(r)->view, &t, e))
		return -1;
	for (size_t i = 0; i < ids->n; i++)
		if (account_of(r, &t, ids->v[i], &owner, &gone) || !str_eq(owner, account))
			ids->v[i] = STR_NONE;
	return 0;
}

static int op_sizes(struct ipc_req *r, void *in, struct err *e)
{
	struct sizes_call *q = in;
	int fds[2];

	if ((!q->volumes && keep_own(r, q->account, &q->names, e)) || fd_pipe_wide(fds, e))
		return -1;
	return child_reply(r, fds, sizes_count(&node_of(r)->rt, q, fds[1], e));
}

static int op_export(struct ipc_req *r, void *in, struct err *e)
{
	return own_part(r, ((struct by_id *)in)->id, archive_export, e);
}

#define CLIENTS (ROLE_API | ROLE_PEER)                /* of this node, of another one */

const struct ipc_op node_api_ops[] = {
	{ OP_ATTACH,       CLIENTS, stream_call_fields,  sizeof(struct stream_call),  op_attach },
	{ OP_EXEC_START,   CLIENTS, exec_call_fields,    sizeof(struct exec_call),    op_exec_start },
	{ OP_EXEC_SYNC,    CLIENTS, by_id_fields,        sizeof(struct by_id),        op_exec_sync },
	{ OP_RESIZE,       CLIENTS, resize_call_fields,  sizeof(struct resize_call),  op_resize },
	{ OP_LIMITS,       CLIENTS, container_updated_fields, sizeof(struct container_updated), op_limits },
	{ OP_LOGS,         CLIENTS, logs_call_fields,    sizeof(struct logs_call),    op_logs },
	{ OP_SYSTEM,       CLIENTS, NULL,                0,                           op_system },
	{ OP_TOP,          CLIENTS, top_call_fields,     sizeof(struct top_call),     op_top },
	{ OP_HEALTH,       CLIENTS, by_id_fields,        sizeof(struct by_id),        op_health },
	{ OP_STATS,        CLIENTS, by_id_fields,        sizeof(struct by_id),        op_stats },
	{ OP_METRICS,      CLIENTS, by_id_fields,        sizeof(struct by_id),        op_metrics },
	{ OP_ROLE_METRICS, CLIENTS, NULL,                0,                           op_role_metrics },
	{ OP_ARCHIVE_STAT, CLIENTS, archive_call_fields, sizeof(struct archive_call), op_archive_stat },
	{ OP_ARCHIVE_GET,  CLIENTS, archive_call_fields, sizeof(struct archive_call), op_archive_get },
	{ OP_ARCHIVE_PUT,  CLIENTS, archive_call_fields, sizeof(struct archive_call), op_archive_put },
	{ OP_PULL,         CLIENTS, pull_call_fields,    sizeof(struct pull_call),    op_pull },
	{ OP_LOAD,         CLIENTS, pull_call_fields,    sizeof(struct pull_call),    op_load },
	{ OP_IMPORT,       CLIENTS, pull_call_fields,    sizeof(struct pull_call),    op_import },
	{ OP_COMMIT,       CLIENTS, pull_call_fields,    sizeof(struct pull_call),    op_commit },
	{ OP_IMAGE_HERE,   CLIENTS, image_call_fields,   sizeof(struct image_call),   op_image_here },
	{ OP_BUILD_FETCH,  CLIENTS, pull_call_fields,    sizeof(struct pull_call),    op_build_fetch },
	{ OP_BUILD_OPEN,   CLIENTS, build_file_fields,   sizeof(struct build_file),   op_build_open },
	{ OP_BUILD_FILE,   CLIENTS, build_file_fields,   sizeof(struct build_file),   op_build_file },
	{ OP_BUILD_HASH,   CLIENTS, build_copy_fields,   sizeof(struct build_copy),   op_build_hash },
	{ OP_BUILD_COPY,   CLIENTS, build_copy_fields,   sizeof(struct build_copy),   op_build_copy },
	{ OP_BUILD_INPUTS, ROLE_API, step_inputs_fields, sizeof(struct step_inputs),  op_build_inputs },
	{ OP_BUILD_EXPORT, ROLE_API, build_copy_fields,  sizeof(struct build_copy),   op_build_export },
	{ OP_LOGIN,        CLIENTS, pull_call_fields,    sizeof(struct pull_call),    op_login },
	{ OP_CHANGES,      CLIENTS, by_id_fields,        sizeof(struct by_id),        op_changes },
	{ OP_SIZE,         CLIENTS, by_id_fields,        sizeof(struct by_id),        op_size },
	{ OP_VOLUME_SIZE,  CLIENTS, volume_call_fields,  sizeof(struct volume_call),  op_volume_size },
	{ OP_TRANSFER_RECEIVE, CLIENTS, transfer_call_fields, sizeof(struct transfer_call), op_transfer_receive },
	{ OP_TRANSFER_SEND, ROLE_API, transfer_call_fields, sizeof(struct transfer_call), op_transfer_send },
	{ OP_TRANSFER_STOPPED, CLIENTS, transfer_call_fields, sizeof(struct transfer_call), op_transfer_stopped },
	{ OP_TRANSFER_INSTALL, CLIENTS, transfer_call_fields, sizeof(struct transfer_call), op_transfer_install },
	{ OP_VOLUME_FREEZE, CLIENTS, volume_call_fields, sizeof(struct volume_call),  op_volume_freeze },
	{ OP_SHARE,        ROLE_PEER, share_call_fields, sizeof(struct share_call),   op_share },
	{ OP_SYNC,         CLIENTS, volume_call_fields,  sizeof(struct volume_call),  op_sync },
	{ OP_SIZES,        CLIENTS, sizes_call_fields,   sizeof(struct sizes_call),   op_sizes },
	{ OP_PUSH,         CLIENTS, pull_call_fields,    sizeof(struct pull_call),    op_push },
	{ OP_SEARCH,       CLIENTS, pull_call_fields,    sizeof(struct pull_call),    op_search },
	{ OP_DESCRIBE,     CLIENTS, pull_call_fields,    sizeof(struct pull_call),    op_describe },
	{ OP_SAVE,         CLIENTS, save_call_fields,    sizeof(struct save_call),    op_save },
	{ OP_EXPORT,       CLIENTS, by_id_fields,        sizeof(struct by_id),        op_export },
	{ OP_SNAPSHOT,     CLIENTS, snapshot_call_fields, sizeof(struct snapshot_call), op_snapshot },
	{ OP_NODE_ROLES,   CLIENTS, NULL,                0,                           op_roles },
	{ OP_NODE_LOG,     CLIENTS, log_cursor_fields,   sizeof(struct log_cursor),   op_node_log },
	{ OP_NODE_INFO,    CLIENTS, NULL,                0,                           op_info },
	{ 0 }
};
