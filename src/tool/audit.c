/* `triton audit`. */
#include "audit/line.h"
#include "base/clock.h"
#include "tool/commands.h"
#include "tool/request.h"

#include <errno.h>

#define TABLE_ROWS 1000 /* are aligned together, so that memory does not grow with the log */
#define HEADING    "TIME|NODE|WHO|FROM|API|EVENT|STATUS|REQUEST"

const char audit_usage[] =
	"usage: triton audit [--since TIME] [--until TIME] [--account LOGIN] [--event EVENT] "
	"[--match TEXT] [--node NODE] [--tail N]\n"
	"\n"
	"Shows who changed, entered or copied what, and who was refused, in all APIs and on all\n"
	"nodes; the newest first. An account sees its own lines, an operator all. Times are UTC.\n"
	"If a node cannot be read, the others are shown and the exit status is 1.\n"
	"\n"
	"  triton audit --since 2h --event refusal\n"
	"  triton audit --match web --json\n";

struct audit_command {
	struct admin admin;
	const char *account, *since, *until, *event, *match, *node, *tail;
	struct arena rows;
	struct table table;
	size_t nrows, gaps;
};

const struct option audit_options[] = {
	OPTION_VALUE(
		audit_command, since, "since", 0, "TIME",
		"from this time on: 2027-01-05, 2027-01-05T09:30:00Z, or 2h for two hours ago"),
	OPTION_VALUE(audit_command, until, "until", 0, "TIME", "before this time"),
	OPTION_VALUE(audit_command, account, "account", 0, "LOGIN",
	             "what this account did, and what was done to it"),
	OPTION_VALUE(audit_command, event, "event", 0, "EVENT", AUDIT_EVENTS),
	OPTION_VALUE(audit_command, match, "match", 0, "TEXT",
	             "lines that contain this: a name, id, key or address"),
	OPTION_VALUE(audit_command, node, "node", 0, "NODE", "only requests that this node served"),
	OPTION_VALUE(audit_command, tail, "tail", 'n', "N",
	             "the newest N lines, or all (default: 100; with --since, all)"),
	OPTION_SWITCH(audit_command, admin.json, "json", 0, "print a JSON object a line"),
	ADMIN_TARGET_OPTIONS(audit_command),
	ACT_AS_OPTION(audit_command, admin.act_as),
	OPTION_END,
};

static struct str describe(struct arena *a, const struct audit_line *entry)
{
	auto_buf b = BUF_INIT((size_t)2 * AUDIT_LINE_MAX);

	buf_printf(&b, "%.*s %.*s", STR_ARG(entry->method), STR_ARG(entry->path));
	for (size_t i = 0; i < entry->query.n; i++)
		buf_printf(&b, "%c%.*s%s%.*s", i ? '&' : '?', STR_ARG(entry->query.v[i].key),
		           entry->query.v[i].val.n ? "=" : "", STR_ARG(entry->query.v[i].val));
	if (entry->container.n)
		buf_printf(&b, " in %.*s", STR_ARG(str_head(entry->container, 12)));
	for (size_t i = 0; i < entry->changes.n; i++) {
		const struct audit_change *c = &entry->changes.v[i];
		struct str what = c->name.n ? c->name : str_head(c->id, 12);

		buf_printf(&b, "%s%.*s%s%.*s%s", i ? ", " : " (", STR_ARG(c->command),
		           what.n ? " " : "", STR_ARG(what), i + 1 < entry->changes.n ? "" : ")");
	}
	if (entry->dropped)
		buf_printf(&b, " [%lld lines were dropped before]", (long long)entry->dropped);
	return arena_str(a, buf_as_str(&b));
}

static void print_rows(struct audit_command *c)
{
	if (c->table.arena)
		table_print(&c->table, stdout);
	arena_release(&c->rows);
	c->table = (struct table){ 0 };
}

static int add_row(struct audit_command *c, struct str line, struct err *e)
{
	struct audit_line entry = { 0 };
	struct table *t = &c->table;
	char time[RFC3339_MAX];

	if (!t->arena)
		*t = table_make(&c->rows, HEADING);
	if (json_decode(&c->rows, arena_str(&c->rows, line), audit_line_fields, &entry, e))
		return err_wrap(e, "a line of the audit log");
	clock_rfc3339(entry.time.ns, time);
	table_cellf(t, "%.10s %.8s", time, time + 11);
	table_cell(t, entry.node);
	table_cellf(t, "%.*s%s%.*s", STR_ARG(entry.account), entry.user.n ? "/" : "",
	            STR_ARG(entry.user));
	table_row(t, entry.origin.n ? str_head(entry.origin, 12) : entry.address, entry.api,
	          entry.event, table_number(t, entry.status), describe(&c->rows, &entry));
	if (++c->nrows % TABLE_ROWS == 0)
		print_rows(c);
	return 0;
}

static int take_line(struct audit_command *c, struct str line, struct err *e)
{
	struct arena *a = &c->admin.arena;
	struct audit_gap gap = { 0 };

	if (str_starts(line, STR("{\"missing\""))) {
		if (json_decode(a, line, audit_gap_fields, &gap, e))
			return -1;
		print_rows(c);
		fflush(stdout);
		fprintf(stderr, "triton audit: the lines of node %.*s are missing: %.*s\n",
		        STR_ARG(table_clean(a, gap.node)), STR_ARG(table_clean(a, gap.message)));
		c->gaps++;
		return 0;
	}
	if (!c->admin.json)
		return add_row(c, line, e);
	admin_puts(line);
	return 0;
}

static int read_lines(struct audit_command *c, struct err *e)
{
	char in[2 * AUDIT_LINE_MAX];
	size_t have = 0;
	ssize_t got;

	while ((got = http_body_read(&c->admin.http, in + have, sizeof in - have, e)) > 0) {
		struct str rest = str_make(in, have + (size_t)got), line;

		while (str_cut(rest, '\n', &line, &rest))
			if (take_line(c, line, e))
				return -1;
		if (line.n > AUDIT_LINE_MAX)
			return err_set(e, EBADMSG, "the node sent a line that is too long");
		if (ferror(stdout))
			return err_sys(e, "cannot write the output");
		have = line.n;
		if (have)
			memmove(in, line.p, have);
	}
	return got < 0 ? err_wrap(e, "the node stopped responding") : 0;
}

static int show(struct audit_command *c, int64_t limit, struct err *e)
{
	const char *const filters[][2] = {
		{ "account", c->account }, { "since", c->since }, { "until", c->until },
		{ "event", c->event },     { "match", c->match }, { "node", c->node },
	};
	struct admin *admin = &c->admin;
	struct str target =
		arena_printf(&admin->arena, "/triton/v1/audit?limit=%lld", (long long)limit);
	int rc;

	for (size_t i = 0; i < sizeof filters / sizeof *filters; i++) {
		if (!filters[i][1])
			continue;
		if (!*filters[i][1]) /* a script's unset variable must not select everything */
			return err_set(e, EINVAL, "--%s cannot be empty", filters[i][0]);
		target = admin_query(admin, target, filters[i][0], filters[i][1]);
	}
	admin->http.stall_ms = -1; /* the node gives up on others that are silent */
	if (admin_open(admin, "GET", target, STR_NONE, e))
		return -1;
	if (!admin->json)
		c->table = table_make(&c->rows, HEADING);
	rc = read_lines(c, e);
	print_rows(c);
	return rc;
}

int tool_audit(int argc, char **argv)
{
	struct audit_command c = { .admin = ADMIN_INIT };
	struct err e = { 0 };
	int rc = options_parse(audit_options, "audit", argc, argv, &c, &e);
	int64_t limit = c.tail || c.since ? -1 : 100;

	if (rc > 0)
		err_set(&e, EINVAL, "unexpected \"%.40s\"; search with --match", argv[1]);
	if (rc == 0 && c.tail && strcmp(c.tail, "all") != 0 &&
	    (!str_to_i64(str_of(c.tail), &limit) || limit < 0))
		rc = err_set(&e, EINVAL, "--tail %.40s: a number of lines, or all", c.tail);
	if (rc)
		return admin_misuse("audit", e.msg);
	return admin_finish(&c.admin, "audit", show(&c, limit, &e), &e) || c.gaps;
}
