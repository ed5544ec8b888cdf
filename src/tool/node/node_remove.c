/* `triton node remove`. */
#include "tool/volume/volume.h"

#include "codec/json.h"
#include "model/admin.h"
#include "model/door/door.h"
#include "model/node/node_removal.h"
#include "tool/account/act_as.h"
#include "tool/managers.h"
#include "tool/tty.h"

#include <errno.h>
#include <unistd.h>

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

static void print_saved(struct arena *a, const struct volume_fate *f)
{
	printf("Volume %.*s/%.*s is now on node %.*s", STR_ARG(f->account), STR_ARG(f->name),
	       STR_ARG(f->node));
	if (f->snapshot.n)
		printf(", with the files of %.*s", STR_ARG(f->snapshot));
	else if (f->copy.n)
		printf(", with the files of its last %.*s", STR_ARG(f->copy));
	if (f->age.n)
		printf(", which are %.*s old", STR_ARG(f->age));
	puts(".");
	if (f->warning.n)
		printf("  %.*s.\n", STR_ARG(table_clean(a, f->warning)));
	if (f->error.n)
		printf("  But: %.*s\n", STR_ARG(table_clean(a, f->error)));
}

static void print_deleted(struct arena *a, const struct volume_fate *f)
{
	printf("Volume %.*s/%.*s is deleted", STR_ARG(f->account), STR_ARG(f->name));
	if (f->error.n)
		printf(", since it could not be saved: %.*s", STR_ARG(table_clean(a, f->error)));
	puts(f->snapshot.n || f->error.n ? "." : ", and has no snapshot.");
	if (f->snapshot.n)
		printf("  If a service has made it again, empty:  %.*s\n"
		       "  Otherwise, as its account:              %.*s\n",
		       STR_ARG(table_clean(a, f->restore)), STR_ARG(table_clean(a, f->create)));
}

/* --- the plan --- */

static const char *override_of(const struct admin *c)
{
	return c->force ? "force=1" : c->give_up_objects ? "give_up_objects=1" : "force=0";
}

static int plan_get(struct admin *c, const char *node, struct node_removed *plan, struct err *e)
{
	const char *rest = arena_printf(&c->arena, "/removal?%s", override_of(c)).p;

	*plan = (struct node_removed){ 0 };
	return volume_request(c, "GET", admin_path(c, "/triton/v1/nodes/", node, rest),
	                      node_removed_fields, plan, e);
}

static void plan_print(struct arena *a, const struct node_removed *plan, FILE *to)
{
	for (size_t i = 0; i < plan->saved.n; i++) {
		const struct volume_fate *f = &plan->saved.v[i];

		fprintf(to, "Volume %.*s/%.*s would ", STR_ARG(f->account), STR_ARG(f->name));
		if (f->copy.n)
			fprintf(to, "be restored from its last %.*s, which is %.*s old.\n",
			        STR_ARG(f->copy), STR_ARG(f->age));
		else
			fputs("go to another node with all its writes.\n", to);
		if (f->warning.n)
			fprintf(to, "  %.*s.\n", STR_ARG(table_clean(a, f->warning)));
	}
	for (size_t i = 0; i < plan->deleted.n; i++) {
		const struct volume_fate *f = &plan->deleted.v[i];

		fprintf(to, "Volume %.*s/%.*s would be deleted%s%.*s.\n", STR_ARG(f->account),
		        STR_ARG(f->name), f->error.n ? ": " : "",
		        STR_ARG(table_clean(a, f->error)));
	}
	for (size_t i = 0; i < plan->deleted_containers.n; i++)
		fprintf(to, "Container %.*s would be deleted.\n",
		        STR_ARG(plan->deleted_containers.v[i]));
	for (size_t i = 0; i < plan->lost_images.n; i++)
		fprintf(to, "Image %.*s is on no node that is up.\n",
		        STR_ARG(table_clean(a, plan->lost_images.v[i])));
	for (size_t i = 0; i < plan->kept_writes.n; i++)
		fprintf(to,
		        "Removed volume %.*s would be deleted. It has the only copy of writes from "
		        "a failover.\n",
		        STR_ARG(table_clean(a, plan->kept_writes.v[i])));
	for (size_t i = 0; i < plan->lost_writes.n; i++)
		fprintf(to, "The only copy of %s would be deleted.\n",
		        table_clean(a, lost_writes_describe(a, &plan->lost_writes.v[i])).p);
	if (plan->no_room.n)
		fprintf(to, "The other nodes lack room: %.*s.\n",
		        STR_ARG(table_clean(a, plan->no_room)));
}

static int dry_run(struct admin *c, const char *node, struct err *e)
{
	struct node_removed plan;

	if (plan_get(c, node, &plan, e))
		return -1;
	if (c->json) {
		admin_print_json(node_removed_fields, &plan);
		return 0;
	}
	plan_print(&c->arena, &plan, stdout);
	if (plan.refusal.n)
		printf("The removal would be refused: %.*s\n",
		       STR_ARG(table_clean(&c->arena, plan.refusal)));
	else
		printf("Node %s would be removed.\n", node);
	return 0;
}

/* A machine that only reboots may count as lost, so a person is asked before writes are lost. */
static int confirm(struct admin *c, const char *node, struct err *e)
{
	struct node_removed plan;
	struct err ignored;

	if (c->json || !isatty(STDIN_FILENO) || !isatty(STDOUT_FILENO) || !isatty(STDERR_FILENO) ||
	    plan_get(c, node, &plan, &ignored) || plan.refusal.n ||
	    !(plan.saved.n + plan.deleted.n + plan.kept_writes.n + plan.lost_writes.n +
	      plan.lost_images.n))
		return 0;
	plan_print(&c->arena, &plan, stderr);
	if (tty_confirm(arena_printf(&c->arena, "Is node %s gone for good?", node).p, &ignored) ==
	    0)
		return err_set(e, ECANCELED, "nothing was changed");
	http_client_release(&c->http); /* the answer may have taken long */
	return 0;
}

/* The message has room for only a few names. */
static int explain_refusal(struct admin *c, const char *node)
{
	struct node_removed plan;
	struct err ignored;

	http_client_release(&c->http);
	if (!c->json && plan_get(c, node, &plan, &ignored) == 0 && plan.deleted.n) {
		fputs("With --force:\n", stderr);
		plan_print(&c->arena, &plan, stderr);
	}
	return -1;
}

/* --- the account --- */

/* An alert cannot know the accounts of the laptop on which its command is pasted. So if the default
 * account is no operator, one of the same data center takes its place. */
static void operator_choose(struct admin *c)
{
	if (c->as || c->run_dir)
		return;
	operator_profile_choose(c);
	if (c->as)
		fprintf(stderr, "Using the operator's account %s.\n", c->as);
}

/* Clients that still get its address would wait for a door that is gone. */
static void dns_remind(struct admin *c)
{
	struct door_status door = { 0 };
	struct err ignored;

	if (volume_request(c, "GET", STR("/triton/v1/door"), door_status_fields, &door, &ignored) ==
	            0 &&
	    door.enabled && !door.address.n)
		puts("If DNS records of your sites have its address, delete them.");
}

/* The status lists no problem for this, since a data center may be meant to have two nodes. */
static void voters_remind(struct admin *c)
{
	struct node_details all = { 0 };
	struct err ignored;

	if (admin_get_list(c, STR("/triton/v1/nodes"), node_detail_fields, &all, &ignored) == 0 &&
	    all.n == 2)
		puts("Of the two nodes that are left only one votes, and its loss would stop all "
		     "changes. Add a third.");
}

int node_remove(struct admin *c, char **word, struct err *e)
{
	const char *query = arena_printf(&c->arena, "?progress=1&%s", override_of(c)).p;
	struct node_removed out;

	operator_choose(c);
	if (c->dry_run)
		return dry_run(c, word[0], e);
	if (confirm(c, word[0], e))
		return -1;
	c->http.answer_ms = ANSWER_MS;
	tty_on_interruption(ADMIN_GOES_ON);
	if (admin_open(c, "DELETE", admin_path(c, "/triton/v1/nodes/", word[0], query), STR_NONE,
	               e) ||
	    answer_read(c, &out, e))
		return e->code == EIO || e->code == EBUSY ? explain_refusal(c, word[0]) : -1;
	managers_forget_removed(c);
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
		print_saved(&c->arena, &out.saved.v[i]);
	for (size_t i = 0; i < out.deleted.n; i++)
		print_deleted(&c->arena, &out.deleted.v[i]);
	for (size_t i = 0; i < out.deleted_containers.n; i++)
		printf("Container %.*s is deleted.\n", STR_ARG(out.deleted_containers.v[i]));
	if (out.removed_volumes)
		printf("%lld removed volume%s went with it, and cannot be undeleted.\n",
		       (long long)out.removed_volumes, out.removed_volumes == 1 ? "" : "s");
	dns_remind(c);
	voters_remind(c);
	return 0;
}
