/* `triton status`: what this instance is doing. The roles come from the file that serve keeps in the run directory, so that
 * they are shown even when nothing answers. */
#include "tool/admin.h"
#include "tool/backup/backup.h"
#include "tool/commands.h"
#include "tool/profile.h"
#include "tool/table.h"
#include "tool/verbs.h"

#include "base/clock.h"
#include "codec/json.h"
#include "ipc/rundir.h"
#include "model/account/account.h"
#include "model/admin.h"
#include "model/barrier.h"
#include "model/remedy.h"
#include "store/backup/restored.h"

#include <errno.h>

#define REQUEST_MS 20000

const char status_usage[] =
	"usage: triton status [--node NODE] [--wait [--timeout TIME]]\n"
	"\n"
	"What is wrong, with its cause and remedy. An account sees the problems of its services, volumes and\n"
	"certificates, and what it has lost in the last week. An operator sees all, and also the nodes, the state,\n"
	"and the processes of this instance.\n"
	"Exits with 1 if this node has no quorum or one of its roles does not respond.\n"
	"\n"
	"With --wait, it first waits until the data center has carried out what it was told. An account waits\n"
	"only for its own things. If the time runs out, it names what is still busy, and exits with 1.\n";

struct status_command { struct admin admin; const char *node, *timeout; bool wait; };

const struct option status_options[] = {
	OPTION_VALUE(status_command, node, "node", 0, "NODE", "show the processes of this node"),
	OPTION_SWITCH(status_command, wait, "wait", 0, "first wait until nothing is busy"),
	OPTION_VALUE(status_command, timeout, "timeout", 0, "TIME", "how long to wait at most (default 2m, up to 1h)"),
	ADMIN_TARGET_OPTIONS(status_command),
	ACT_AS_OPTION(status_command, admin.act_as),
	OPTION_SWITCH(status_command, admin.json, "json", 0, "print JSON"),
	OPTION_END
};

static int roles_fetch(struct admin *c, const char *node, struct role_lines *out, struct err *e)
{
	struct role_report report = { 0 };
	struct str answer;

	if (admin_call(c, "GET", admin_path(c, "/triton/v1/roles?node=", node, ""), STR_NONE, &answer, e) ||
	    json_decode(&c->arena, answer, role_report_fields, &report, e))
		return -1;
	*out = report.roles;
	return 0;
}

static void roles_print(struct admin *c, const struct role_lines *roles)
{
	struct table t = table_make(&c->arena, "ROLE|STATE|>PID|SINCE|>RESTARTS|>MEMORY");

	for (size_t i = 0; i < roles->n; i++) {
		const struct role_line *r = &roles->v[i];

		table_cell(&t, r->name);
		table_cell(&t, r->alive ? STR("running") : STR("down"));
		table_cellf(&t, "%lld", (long long)r->pid);
		table_cell(&t, table_span(&c->arena, clock_wall_ns() / 1000000000 - r->since));
		table_cellf(&t, "%lld", (long long)r->restarts);
		table_cell(&t, r->pss_kib ? table_size(&c->arena, r->pss_kib << 10) : STR_NONE);
	}
	table_print(&t, stdout);
}

static struct str used(struct arena *a, const struct node_status *n, int64_t all, int64_t free)
{
	if (n->stale || !n->cgroup.n)
		return arena_printf(a, "? of %.*s", STR_ARG(table_size(a, all)));
	return arena_printf(a, "%.*s of %.*s", STR_ARG(table_size(a, all - free)), STR_ARG(table_size(a, all)));
}

static void nodes_print(struct admin *c, const struct status *s)
{
	struct arena *a = &c->arena;
	struct table t = table_make(a, "NODE|STATE|>CPUS|CPU RESERVED|MEMORY USED|RESERVED|DISK USED|CONTAINERS|KERNEL");

	for (size_t i = 0; i < s->nodes.n; i++) {
		const struct node_status *n = &s->nodes.v[i];

		table_cell(&t, n->name.n ? n->name : str_head(n->id, 12));
		table_cellf(&t, "%.*s%s%s%s", STR_ARG(n->planned.n ? n->planned : n->state), n->role.n && !str_is(n->role, "manager") ? arena_printf(a, ", %.*s", STR_ARG(n->role)).p : "",
			    str_is(n->availability, "drain") ? ", drained" : "",
			    s->quorum && n->server && n->server == s->state.leader_server ? ", leads" : "");
		table_cellf(&t, "%lld", (long long)n->cpus);
		table_cellf(&t, "%.2f", (double)n->cpu_given_nano / 1e9);
		table_cell(&t, used(a, n, n->memory, n->memory_free));
		table_cell(&t, table_size(a, n->memory_given));
		table_cell(&t, used(a, n, n->disk, n->disk_free));
		table_cellf(&t, "%lld, %lld running%s", (long long)n->containers, (long long)n->running, n->stale || !s->quorum ? " (stale)" : "");
		table_cellf(&t, "%.*s %.*s%s%.*s%s", STR_ARG(n->kernel), STR_ARG(n->arch), n->cgroup.n ? ", cgroup " : "", STR_ARG(n->cgroup),
			    !n->cgroup.n ? "" : n->quotas ? ", disk quotas" : ", no disk quotas");
	}
	table_print(&t, stdout);
	io_weights_warn(a, &s->nodes, stdout);
}

static void raid_print(const struct node_statuses *nodes)
{
	size_t well = 0;

	for (size_t i = 0; i < nodes->n; i++)
		well += str_is(nodes->v[i].disks.raid, "ok");
	if (well)
		printf("Disks        RAID complete on %zu of %zu nodes\n", well, nodes->n);
}

static bool is_same_incident(const struct problem *a, const struct problem *b)
{
	return a->project.n && str_eq(a->project, b->project) && str_eq(a->account, b->account);
}

/* The services of a project that are down share one line, with the first cause that names a command. It is empty for the others. */
static struct str problem_line(struct arena *a, const struct problems *all, const struct problem *p, struct str reader)
{
	const struct problem project = { p->account, STR("project"), .name = p->project };
	struct str owner = str_eq(p->account, reader) ? STR("") : arena_printf(a, " --act-as %.*s", STR_ARG(p->account));
	const struct problem *cause = p;
	size_t count = 0;

	for (const struct problem *it = all->v; it < all->v + all->n; it++) {
		if (!is_same_incident(it, p))
			continue;
		if (it < p)
			return STR_NONE;
		if (str_find(cause->text, '`') < 0)
			cause = it;
		count++;
	}
	if (count < 2)
		return arena_printf(a, "%s: %.*s", problem_subject(a, p).p, STR_ARG(p->text));
	return arena_printf(a, "%s: %zu services are down, see `triton project show %.*s%s`. Of %.*s, %.*s", problem_subject(a, &project).p, count,
			    STR_ARG(p->project), owner.p, STR_ARG(cause->name), STR_ARG(cause->text));
}

/* With several profiles, a remedy must say whose it is. */
static void problems_print(struct admin *c, const struct problems *all, struct str reader)
{
	struct arena *a = &c->arena;
	struct str as = str_of(c->act_as || (c->as && profile_list(a).n > 1) ? admin_account(c) : NULL);

	for (const struct problem *p = all->v; p < all->v + all->n; p++) {
		struct str line = problem_line(a, all, p, reader);

		if (line.n)
			admin_puts(table_clean(a, arena_printf(a, "%-12.*s %.*s", STR_ARG(p->severity),
							       STR_ARG(remedy_add_flag(a, line, "triton ", c->act_as ? "--act-as" : "--as", as)))));
	}
}

static void losses_print(struct admin *c, const struct losses *all)
{
	struct arena *a = &c->arena;
	struct str as = str_of(c->as && profile_list(a).n > 1 ? c->as : NULL);

	if (all->n)
		puts("\nLosses of the last week:");
	for (const struct loss *l = all->v; l < all->v + all->n; l++) {
		const struct problem p = loss_as_problem(l);
		struct str size = l->bytes ? arena_printf(a, " (%.*s)", STR_ARG(table_size(a, l->bytes))) : STR("");

		admin_puts(table_clean(a, arena_printf(a, "%s  %s%s: %.*s", loss_time_text(a, l->time.ns).p, problem_subject(a, &p).p, size.p,
						       STR_ARG(remedy_add_flag(a, l->text, "triton ", "--as", as)))));
	}
}

static size_t managers_down(const struct status *s)
{
	size_t count = 0;

	for (const struct node_status *n = s->nodes.v; n < s->nodes.v + s->nodes.n; n++)
		count += n->server && !str_is(n->role, "worker") && !str_is(n->state, "up");
	return count;
}

static void status_print(struct admin *c, const struct status *s)
{
	if (s->state.removed)
		printf("REMOVED: this node is no longer a member of the data center, and what follows is old.\n\n");
	else if (!s->quorum)
		printf("NO QUORUM: this node has no contact with a majority of the voters, so it accepts no changes.\n"
		       "No snapshots are taken either, so do not reboot a node that has volumes which fail over.\n"
		       "Bring the other nodes back. If they are gone for good, a manager's status says below what to type.\n\n");
	printf("Data center  %.*s, up %.*s\n", STR_ARG(s->datacenter), STR_ARG(table_span(&c->arena, s->uptime_s)));
	if (s->docker.n)
		printf("Docker API   tcp://%.*s\n", STR_ARG(s->docker));
	printf("Accounts     %lld\n", (long long)s->accounts);
	printf("State        revision %lld%s, term %lld, ", (long long)s->state.revision, s->quorum ? "" : " (stale)", (long long)s->state.term);
	if (s->quorum && managers_down(s))
		printf("%lld voter%s, %zu manager%s DOWN", (long long)s->state.voters, s->state.voters == 1 ? "" : "s", managers_down(s), managers_down(s) == 1 ? "" : "s");
	else if (s->quorum)
		printf("%lld of %zu nodes vote", (long long)s->state.voters, s->nodes.n);
	else if (s->state.voters)
		printf("a quorum needs %lld of %lld voters", (long long)s->state.voters / 2 + 1, (long long)s->state.voters);
	else
		printf("no voter is known");
	printf(", log %.*s\n", STR_ARG(table_size(&c->arena, s->state.log_bytes)));
	if (s->quorum && s->state.voters == 1 && s->nodes.n > 1)
		printf("             nothing can change while the only voter is down; with three managers, one may fail\n");
	if (s->on_partition.n)
		printf("Failover     on-partition %.*s: a node without a leader %s\n", STR_ARG(s->on_partition),
		       str_is(s->on_partition, "keep") ? "keeps its containers running, unless their volumes fail over" : "stops its reschedulable containers (`triton help datacenter`)");
	if (s->encryption.n)
		printf("Encryption   %.*s\n", STR_ARG(s->encryption));
	if (s->mirrors.degraded)
		printf("Mirrors      %lld of %lld with only one current copy (`triton volume list --all`)\n", (long long)s->mirrors.degraded, (long long)s->mirrors.volumes);
	else if (s->mirrors.volumes)
		printf("Mirrors      %lld, all in sync\n", (long long)s->mirrors.volumes);
	raid_print(&s->nodes);
	if (s->storage.objects)
		storage_health_print(&c->arena, &s->storage);
	backup_status_print(&c->arena, &(struct backup_status){ .last_good = s->backup.last_good, .lost = s->backup.lost, .scheduled = s->backup.scheduled, .runs = s->quorum ? s->backup.runs : (struct backup_runs){ 0 } }); /* its errors are problems */
	if (s->rotating)
		printf("CA           a rotation is unfinished; `triton datacenter rotate` goes on with it\n");
	if (s->problem.n)
		printf("Problem      %.*s\n", STR_ARG(s->problem));
	if (s->no_content.images || s->no_content.volumes || s->no_content.containers)
		printf("No content   images: %lld, volumes: %lld, containers: %lld; %s\n"
		       "             (`docker images` and `docker volume ls` list them with -f label=" LABEL_CONTENT "=missing)\n",
		       (long long)s->no_content.images, (long long)s->no_content.volumes, (long long)s->no_content.containers,
		       s->backup.restoring.n ? "`triton restore --data` brings back what the backup has" : "their files were not in the backup, or went with a removed node");
	if (s->problems.n)
		putchar('\n');
	problems_print(c, &s->problems, str_of(c->as ?: OPERATOR_ACCOUNT));
	losses_print(c, &s->losses);
	putchar('\n');
	nodes_print(c, s);
	putchar('\n');
}

/* What the instance said, with `roles` and `busy` as further members unless they are NULL. */
static void json_print(struct str answer, const struct role_lines *roles, const struct problems *busy)
{
	auto_buf b = BUF_INIT(16 << 20);
	ptrdiff_t end = str_rfind(answer, '}');

	buf_str(&b, end > 0 ? str_head(answer, (size_t)end) : STR("{"));
	if (roles) {
		buf_puts(&b, end > 1 ? ",\"roles\":" : "\"roles\":");
		json_encode_list(&b, role_line_fields, sizeof(*roles->v), roles);
	}
	if (busy) {
		buf_puts(&b, ",\"busy\":");
		json_encode_list(&b, busy_thing_fields, sizeof(*busy->v), busy);
	}
	buf_char(&b, '}');
	admin_puts(buf_as_str(&b));
}

/* Returns false for an operator, and after an error. */
static bool account_show(struct admin *c, const struct problems *busy, struct err *e)
{
	struct problem_list own = { 0 };
	struct str answer;

	if (admin_call(c, "GET", STR("/triton/v1/problems?own=1"), STR_NONE, &answer, e) ||
	    json_decode(&c->arena, answer, problem_list_fields, &own, e) || own.operator_)
		return false;
	if (c->json) {
		json_print(answer, NULL, busy);
		return true;
	}
	printf("Data center  %.*s\nAccount      %.*s\n\n", STR_ARG(table_clean(&c->arena, own.datacenter)), STR_ARG(table_clean(&c->arena, own.account)));
	problems_print(c, &own.problems, own.account);
	if (!own.problems.n)
		puts("No problems.");
	losses_print(c, &own.losses);
	return true;
}

static int status_show(struct admin *c, const char *node, const struct problems *busy, struct err *e)
{
	struct role_lines roles = { 0 };
	struct status s = { 0 };
	struct str answer = STR_NONE;
	struct err no_roles = { 0 };
	bool here = !c->as && !node, have_roles = here && rundir_roles(&c->arena, c->run_dir, &roles, &no_roles) == 0;
	int rc = admin_call(c, "GET", STR("/triton/v1/status"), STR_NONE, &answer, e);

	if (rc && !have_roles)
		return here ? err_set(e, ESRCH, "%s", no_roles.msg) : -1;
	if (rc == 0)
		rc = json_decode(&c->arena, answer, status_fields, &s, e);
	if (!here)
		have_roles = roles_fetch(c, node, &roles, &no_roles) == 0;
	if (c->json) {
		json_print(answer, &roles, busy);
	} else {
		if (rc == 0)
			status_print(c, &s);
		roles_print(c, &roles);
	}
	if (rc == 0 && !s.quorum && !s.state.removed)
		return err_set(e, EAGAIN, "no quorum");
	if (rc == 0 && !here && !have_roles)
		return err_set(e, EIO, "%s", no_roles.msg);
	return rc == 0 && s.problem.n ? err_set(e, EIO, "%.*s", STR_ARG(s.problem)) : rc;
}

/* Without a quorum only an operator gets an answer. All others are told that cause, and not that they are no operators. */
static int show(struct admin *c, const char *node, const struct problems *busy, struct err *e)
{
	struct err own = { 0 };

	if (c->as && !node && account_show(c, busy, &own))
		return 0;
	if (status_show(c, node, busy, e) == 0)
		return 0;
	if (own.code == EAGAIN && e->code != EAGAIN)
		*e = own;
	return -1;
}

static int timeout_read(const struct status_command *c, int64_t *ms, struct err *e)
{
	int64_t ns = BARRIER_DEFAULT_S * NS_PER_SECOND;

	if (c->timeout && !c->wait)
		return err_set(e, EINVAL, "--timeout limits --wait; give both, or neither");
	if (c->timeout && (!clock_parse_span(str_of(c->timeout), &ns) || ns < NS_PER_MS || ns > BARRIER_MAX_S * NS_PER_SECOND))
		return err_set(e, EINVAL, "--timeout %s is no time between 1ms and 1h; write it like 30s or 5m", c->timeout);
	*ms = ns / NS_PER_MS;
	return 0;
}

/* In several requests, since a connection that is silent for long may be cut. */
static int barrier_fetch(struct admin *c, int64_t timeout_ms, struct barrier *out, struct err *e)
{
	int64_t until_ms = clock_mono_ms() + timeout_ms;
	struct str answer;

	do {
		struct str path = arena_printf(&c->arena, "/triton/v1/barrier?timeout_ms=%lld", (long long)(timeout_ms < REQUEST_MS ? timeout_ms : REQUEST_MS));

		*out = (struct barrier){ 0 };
		if (admin_call(c, "GET", path, STR_NONE, &answer, e) || json_decode(&c->arena, answer, barrier_fields, out, e))
			return c->refusal == 404 ? err_set(e, ENOTSUP, "this node runs an older release, which has no --wait; upgrade it") : -1;
		timeout_ms = until_ms - clock_mono_ms();
	} while (out->busy.n && timeout_ms > 0);
	return 0;
}

/* The status may explain why the wait has failed, so it is shown in any case. */
static int wait_and_show(struct status_command *c, int64_t timeout_ms, struct err *e)
{
	struct arena *a = &c->admin.arena;
	struct barrier b = { 0 };
	struct err failure = { 0 };
	bool failed = barrier_fetch(&c->admin, timeout_ms, &b, &failure) != 0;
	int rc = show(&c->admin, c->node, failed ? NULL : &b.busy, e);

	if (failed)
		return rc ?: err_set(e, failure.code, "%s", failure.msg);
	fflush(stdout);
	for (const struct problem *p = b.busy.v; p < b.busy.v + b.busy.n; p++)
		fprintf(stderr, "%.*s\n", STR_ARG(table_clean(a, arena_printf(a, "%s is busy: %.*s", problem_subject(a, p).p, STR_ARG(p->text)))));
	return b.busy.n ? err_set(e, ETIMEDOUT, "the data center is still busy after %s; run this again, or raise --timeout", c->timeout ?: "2m") : rc;
}

int tool_status(int argc, char **argv)
{
	struct status_command c = { .admin = ADMIN_INIT };
	struct err e = { 0 };
	int words = options_parse(status_options, "status", argc, argv, &c, &e), rc;
	int64_t timeout_ms = 0;

	if (words > 0)
		err_set(&e, EINVAL, "%s is one word too many; `triton help status` shows how", argv[1]);
	if (words || timeout_read(&c, &timeout_ms, &e)) {
		fprintf(stderr, "triton status: %s\n", e.msg);
		return 2;
	}
	rc = admin_choose(&c.admin, &e);
	if (rc == 0)
		rc = c.wait ? wait_and_show(&c, timeout_ms, &e) : show(&c.admin, c.node, NULL, &e);
	return admin_finish(&c.admin, "status", rc, &e);
}
