/* `triton node remove`. */
#include "tool/volume.h"

#include "codec/json.h"
#include "model/node_removal.h"

#include <errno.h>

#define ANSWER_MS 600000

/* Reads the next line of the answer, or the rest of it. `ahead` keeps what came after that. */
static int line_read(struct admin *c, struct str *ahead, struct str *line, struct err *e)
{
	auto_buf all = BUF_INIT(64 << 20);
	char chunk[16 << 10];
	struct str got = *ahead;

	for (buf_add(&all, got.p, got.n); str_find(got, '\n') < 0; buf_add(&all, got.p, got.n)) {
		ssize_t n = http_body_read(&c->http, chunk, sizeof chunk, e);

		if (n < 0)
			return err_wrap(e, "the removal was interrupted; repeat the command");
		if (n == 0)
			break;
		got = (struct str){ chunk, (size_t)n };
	}
	got = arena_str(&c->arena, buf_as_str(&all));
	if (!str_cut(got, '\n', line, ahead)) {
		*line = got;
		*ahead = STR("");
	}
	return 0;
}

static int answer_read(struct admin *c, struct node_removed *out, struct err *e)
{
	struct str ahead = STR(""), line;
	int rc;

	do {
		*out = (struct node_removed){ 0 };
		rc = line_read(c, &ahead, &line, e)
		             ?: json_decode(&c->arena, line, node_removed_fields, out, e);
		volume_progress(c, table_clean(&c->arena, out->progress));
	} while (!rc && out->progress.n);
	if (!rc && out->error.n)
		return err_set(e, EBUSY, "%.*s", STR_ARG(table_clean(&c->arena, out->error)));
	return rc;
}

static void print_saved(const struct volume_fate *f)
{
	printf("Volume %.*s/%.*s is now on node %.*s", STR_ARG(f->account), STR_ARG(f->name),
	       STR_ARG(f->node));
	if (f->snapshot.n)
		printf(", with the files of %.*s", STR_ARG(f->snapshot));
	puts(".");
}

static void print_deleted(struct arena *a, const struct volume_fate *f)
{
	printf("Volume %.*s/%.*s is deleted", STR_ARG(f->account), STR_ARG(f->name));
	if (f->error.n)
		printf(", since it could not fail over: %.*s", STR_ARG(table_clean(a, f->error)));
	puts(f->snapshot.n || f->error.n ? "." : ", and has no snapshot.");
	if (f->snapshot.n)
		printf("  If a service has made it again, empty:  %.*s\n"
		       "  Otherwise, as its account:              %.*s\n",
		       STR_ARG(table_clean(a, f->restore)), STR_ARG(table_clean(a, f->create)));
}

int node_remove(struct admin *c, char **word, struct err *e)
{
	const char *query = c->force ? "?progress=1&force=1" : "?progress=1";
	struct node_removed out;

	c->http.answer_ms = ANSWER_MS;
	if (admin_open(c, "DELETE", admin_path(c, "/triton/v1/nodes/", word[0], query), STR_NONE,
	               e) ||
	    answer_read(c, &out, e))
		return -1;
	if (c->json) {
		admin_print_json(node_removed_fields, &out);
		return 0;
	}
	if (out.votes)
		printf("Node %s is gone, but the others need its vote to take it away: leave it "
		       "on, "
		       "or bring back those that are down, until `triton status` counts a voter "
		       "less.\n",
		       word[0]);
	else
		printf("Node %s is gone.\n", word[0]);
	for (size_t i = 0; i < out.saved.n; i++)
		print_saved(&out.saved.v[i]);
	for (size_t i = 0; i < out.deleted.n; i++)
		print_deleted(&c->arena, &out.deleted.v[i]);
	if (out.removed_volumes)
		printf("%lld removed volume%s went with it, and cannot be undeleted.\n",
		       (long long)out.removed_volumes, out.removed_volumes == 1 ? "" : "s");
	return 0;
}
