/* `triton node report NODE [FILE]`: one text file for a bug report. */
#include "tool/verbs.h"

#include "base/clock.h"
#include "base/version.h"
#include "codec/json_format.h"
#include "model/admin.h"
#include "os/fd.h"
#include "tool/request.h"
#include "tool/tty.h"

#include <errno.h>
#include <fcntl.h>

#define REPORT_MAX (64 << 20)

/* All of these answer without a quorum. */
static const struct {
	const char *title, *target;
	bool of_node; /* its id is appended */
} sections[] = {
	{ "status", "/triton/v1/status", false },
	{ "nodes", "/triton/v1/nodes", false },
	{ "processes", "/triton/v1/roles?node=", true },
	{ "machine", "/triton/v1/machine?node=", true },
	{ "log", "/triton/v1/log?tail=5000&node=", true },
};

/* The node may be down; a mistyped name must not pass for that. */
static int find_node(struct admin *c, const char *ref, struct node *out, struct err *e)
{
	struct node_details all = { 0 };
	size_t matches = 0;

	if (admin_get_list(c, STR("/triton/v1/nodes"), node_detail_fields, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		bool named = str_is(all.v[i].node.name, ref);

		if (named || (*ref && str_starts(all.v[i].node.id, str_of(ref)))) {
			*out = all.v[i].node;
			matches++;
		}
		if (named)
			return 0;
	}
	return matches == 1
	               ? 0
	               : err_set(e, ENOENT, "%s node %s; `triton node list` shows them",
	                         matches ? "more than one id begins like" : "there is no", ref);
}

static void collect(struct admin *c, const struct node *n, struct buf *b, struct strs *missing)
{
	struct arena *a = &c->arena;
	char now[RFC3339_MAX];

	buf_printf(b, "Report on node %.*s, made at %s by triton %s (%s)\n",
	           STR_ARG(table_clean(a, n->name)), clock_rfc3339(clock_wall_ns(), now).p,
	           triton_version, triton_revision);
	for (size_t i = 0; i < sizeof sections / sizeof *sections; i++) {
		struct str text, target = str_of(sections[i].target);
		struct err e;

		if (sections[i].of_node)
			target = admin_path(c, target.p, arena_cstr(a, n->id), "");
		if (admin_call(c, "GET", target, STR_NONE, &text, &e)) {
			text = arena_printf(a, "missing: %s", e.msg);
			strs_add(a, missing, str_of(sections[i].title));
		}
		buf_printf(b, "\n== %s\n", sections[i].title);
		buf_str(b, text);
		buf_char(b, '\n');
	}
}

static struct str default_name(struct arena *a, const struct node *n)
{
	struct str name = str_is_name(n->name, 1, 64) ? n->name : STR("node");

	return arena_printf(a, "triton-report-%.*s-%lld.txt", STR_ARG(name),
	                    (long long)(clock_wall_ns() / NS_PER_SECOND));
}

int node_report_write(struct admin *c, char **word, struct err *e)
{
	auto_buf b = BUF_INIT(REPORT_MAX);
	struct strs missing = { 0 };
	struct node n = { 0 };
	auto_fd fd = -1;

	if (find_node(c, word[0], &n, e))
		return -1;
	const char *path = word[1] ?: default_name(&c->arena, &n).p;
	bool to_stdout = strcmp(path, "-") == 0;

	if (to_stdout && c->json)
		return err_set(e, EINVAL, "--json needs a FILE: the report itself is text");
	if (!c->json && tty_confirm_file(path, "the report", e))
		return -1;
	fd = to_stdout ? dup(STDOUT_FILENO)
	               : open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return err_sys(e, "create %s", path);
	collect(c, &n, &b, &missing);
	if (fd_write_all(fd, b.p, b.n))
		return err_sys(e, "write %s", path);
	if (missing.n)
		fprintf(stderr, "triton node: warning: the report lacks %.*s, and says why\n",
		        STR_ARG(strs_join(&c->arena, &missing, ',')));
	if (c->json)
		admin_puts(json_format(&c->arena, "{'file':'%s','missing':%s}", path,
		                       json_strings(&c->arena, missing).p));
	else if (!to_stdout)
		printf("Wrote %s. It holds no secrets, but names and addresses; read it before you "
		       "pass it on.\n",
		       path);
	return 0;
}
