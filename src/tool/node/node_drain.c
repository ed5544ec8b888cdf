/* What `triton node drain` does about a node's data. */
#include "tool/volume/volume.h"

#include "base/clock.h"
#include "model/admin.h"
#include "tool/verbs.h"

#include <errno.h>

#define REPLACE_MS 600000 /* for which a drain waits for the next task to leave */

/* Adds what has left the node to `all`. The rest is in `stayed`. */
static int evacuate_once(struct admin *c, const char *node, struct evacuation *all,
                         struct evacuation *stayed, struct err *e)
{
	struct evacuation begun = { 0 };
	struct arena *a = &c->arena;

	c->owner = NULL;
	if (volume_request(c, "POST", admin_path(c, "/triton/v1/nodes/", node, "/evacuate"),
	                   evacuation_fields, &begun, e))
		return -1;
	all->kept = begun.kept;
	*stayed = (struct evacuation){ .refused = begun.refused };
	for (size_t i = 0; i < begun.moves.n; i++) {
		struct migration *m = &begun.moves.v[i];
		struct evacuation *outcome;
		int rc;

		c->owner = arena_cstr(a, m->account);
		rc = volume_follow_move(c, m, e);
		outcome = m->switched ? all : stayed;
		ARENA_APPEND(a, &outcome->moves, *m);
		if (rc)
			strs_add(a, &outcome->refused, arena_printf(a, "%s: %s", c->owner, e->msg));
	}
	return 0;
}

static struct str problem_line(struct arena *a, const struct problem *p)
{
	return table_clean(
		a,
		arena_printf(a, "%.*s: %.*s %.*s stays: %.*s", STR_ARG(p->account),
	                     STR_ARG(p->kind), STR_ARG(p->name),
	                     STR_ARG(p->text.n ? p->text : STR("its replacement is not ready"))));
}

static int leftovers_get(struct admin *c, const char *node, struct node_detail *d, struct err *e)
{
	*d = (struct node_detail){ 0 };
	c->owner = NULL;
	return volume_poll(c, admin_path(c, "/triton/v1/nodes/", node, ""), false,
	                   node_detail_fields, d, e);
}

static void print_removed_count(const char *node, const struct node_detail *d)
{
	if (d->removed_volumes)
		printf("Node %s still keeps the files of %lld removed volume%s, which would go "
		       "with "
		       "it; see `triton volume list --removed --all`.\n",
		       node, (long long)d->removed_volumes, d->removed_volumes == 1 ? "" : "s");
}

static void last_active_warn(struct admin *c)
{
	struct node_details all = { 0 };

	if (admin_get_list(c, STR("/triton/v1/nodes"), node_detail_fields, &all,
	                   &(struct err){ 0 }))
		return;
	for (const struct node_detail *d = all.v; d < all.v + all.n; d++)
		if (!str_is(d->node.state, "lost") &&
		    (!d->node.availability.n || str_is(d->node.availability, "active")))
			return;
	fflush(stdout);
	fputs("Warning: no node is active now, so every new container is refused.\n", stderr);
}

int node_print_staying(struct admin *c, const char *node, struct err *e)
{
	struct node_detail d;

	if (leftovers_get(c, node, &d, e))
		return -1;
	for (size_t i = 0; i < d.staying.n; i++)
		printf("account %.*s\n", STR_ARG(problem_line(&c->arena, &d.staying.v[i])));
	print_removed_count(node, &d);
	last_active_warn(c);
	return 0;
}

static size_t count_tasks(const struct problems *all)
{
	size_t n = 0;

	for (size_t i = 0; i < all->n; i++)
		n += str_is(all->v[i].kind, "task");
	return n;
}

/* Waits for the services to replace their tasks, and adds what is left then to `refused`. Moves
 * that were refused have named their containers and volumes already. */
static int await_replacements(struct admin *c, const char *node, const struct strs *kept,
                              struct strs *refused, struct err *e)
{
	int64_t until_ms = 0, fewest = INT64_MAX;
	bool only_tasks = refused->n > 0;
	struct arena *a = &c->arena;
	struct node_detail d;

	for (;; clock_sleep_ms(300)) {
		size_t tasks;

		if (leftovers_get(c, node, &d, e))
			return -1;
		if (d.room.containers < fewest) {
			fewest = d.room.containers;
			until_ms = clock_mono_ms() + REPLACE_MS;
		}
		tasks = count_tasks(&d.leaving);
		if (!tasks || clock_mono_ms() > until_ms)
			break;
		volume_progress(
			c, arena_printf(a, "replacing %zu task%s", tasks, tasks == 1 ? "" : "s"));
	}
	volume_progress(c, STR(""));
	for (size_t i = 0; i < d.staying.n + d.leaving.n; i++) {
		const struct problem *p =
			i < d.staying.n ? &d.staying.v[i] : &d.leaving.v[i - d.staying.n];

		if (str_is(p->kind, "volume") &&
		    strs_has(kept,
		             arena_printf(a, "%.*s/%.*s", STR_ARG(p->account), STR_ARG(p->name))))
			continue;
		if (!only_tasks || str_is(p->kind, "task"))
			strs_add(a, refused, problem_line(a, p));
	}
	return 0;
}

/* Moves that stop the same container cannot run at once, so it takes rounds. A move that has failed
 * or was aborted ends them. */
static int evacuate_in_rounds(struct admin *c, const char *node, struct evacuation *all,
                              struct evacuation *stayed, struct err *e)
{
	size_t before;

	do {
		before = all->moves.n;
		if (evacuate_once(c, node, all, stayed, e))
			return -1;
	} while (stayed->refused.n && !stayed->moves.n && all->moves.n > before);
	return 0;
}

int node_evacuate(struct admin *c, const char *node, struct err *e)
{
	struct evacuation all = { 0 }, stayed;
	struct arena *a = &c->arena;
	struct strs ignored = { 0 };
	struct node_detail left;

	c->http.answer_ms = 600000;
	if (evacuate_in_rounds(c, node, &all, &stayed, e))
		return -1;
	/* Until it has ended, a global task ties its other volumes to one that stays. */
	if (all.kept.n && stayed.refused.n && !stayed.moves.n &&
	    (await_replacements(c, node, &all.kept, &ignored, e) ||
	     evacuate_in_rounds(c, node, &all, &stayed, e)))
		return -1;
	for (size_t i = 0; i < stayed.moves.n; i++)
		ARENA_APPEND(a, &all.moves, stayed.moves.v[i]);
	for (size_t i = 0; i < stayed.refused.n; i++)
		strs_add(a, &all.refused, stayed.refused.v[i]);
	if (await_replacements(c, node, &all.kept, &all.refused, e) ||
	    leftovers_get(c, node, &left, e))
		return -1;
	fflush(stdout);
	if (c->json)
		admin_print_json(evacuation_fields, &all);
	else if (!all.refused.n && all.kept.n)
		printf("Node %s is drained. It keeps only the volumes that global services have on "
		       "each node: %.*s\n",
		       node, STR_ARG(table_clean(a, strs_join(a, &all.kept, ' '))));
	else if (!all.refused.n)
		printf("Node %s is drained, and has no containers or volumes left.\n", node);
	if (!c->json)
		print_removed_count(node, &left);
	last_active_warn(c);
	for (size_t i = 0; !c->json && i < all.refused.n; i++)
		fprintf(stderr, "account %.*s\n", STR_ARG(table_clean(a, all.refused.v[i])));
	return all.refused.n ? err_set(e, EBUSY,
	                               "node %s is drained, but not everything has moved; fix the "
	                               "causes and repeat the command",
	                               node)
	                     : 0;
}
