#include "tool/node/regroup.h"

#include "base/clock.h"
#include "codec/json.h"
#include "model/admin.h"
#include "tool/request.h"
#include "tool/tty.h"

#include <errno.h>

#define POLL_MS     200
#define PATIENCE_MS 30000 /* without progress */

struct str group_shown(struct arena *a, struct str group, struct str former)
{
	return former.n ? arena_printf(a, "%.*s->%.*s", STR_ARG(former), STR_ARG(group_name(group)))
	                : group_name(group);
}

void group_warn(struct admin *c, const char *group, bool is_operator)
{
	struct node_details all = { 0 };
	size_t nodes = 0, managers = 0;
	struct str answer;
	struct err e;

	if (admin_call(c, "GET", STR("/triton/v1/nodes"), STR_NONE, &answer, &e) ||
	    json_decode_list(&c->arena, answer, node_detail_fields, sizeof *all.v, &all, &e))
		return;
	for (const struct node_detail *d = all.v; d < all.v + all.n; d++)
		if (str_is(group_name(d->node.group), group)) {
			nodes++;
			managers += !d->node.worker;
		}
	fflush(stdout);
	if (!nodes)
		fprintf(stderr,
		        "Warning: group %s has no node, so nothing can start there until you run "
		        "`triton node group NODE %s`.\n",
		        group, group);
	else if (managers && !is_operator && nodes < all.n)
		fprintf(stderr,
		        "Warning: group %s has a manager, where a break-in reaches every group.\n",
		        group);
	else if (nodes == 1 && all.n > 1)
		fprintf(stderr, "Warning: group %s has one node, so nothing can fail over there.\n",
		        group);
}

static void lines_print(struct admin *c, const char *heading, const struct strs *lines)
{
	if (lines->n)
		puts(heading);
	for (size_t i = 0; i < lines->n; i++)
		printf("  %s\n", table_clean(&c->arena, lines->v[i]).p);
}

static void plan_print(struct admin *c, const char *kind, const struct regrouping *p)
{
	printf("%s %.*s goes from group %.*s to group %.*s.\n", kind, STR_ARG(p->name),
	       STR_ARG(p->former_group), STR_ARG(p->group));
	lines_print(c, "These move with their data, as in a drain:", &p->named);
	if (p->left > (int64_t)p->named.n)
		printf("  and %lld more\n", (long long)p->left - (long long)p->named.n);
	lines_print(c, "The change will have to wait:", &p->obstacles);
	if (p->left)
		puts("Published ports answer only on the managers and on the nodes of their "
		     "account's group.");
	printf("Before you distrust group %.*s, install anew each node that has left it, and "
	       "replace the\nsecrets of each account that has left it.\n",
	       STR_ARG(p->former_group));
	fflush(stdout);
}

static int plan_agree(struct admin *c, struct err *e)
{
	int agreed = c->yes ? 1 : tty_confirm("Go on?", e);

	if (agreed > 0)
		return 0;
	return err_set(e, ECANCELED, "nothing was changed%s",
	               agreed ? "; give --yes to agree" : "");
}

static int change_follow(struct admin *c, struct str target, struct regrouping *now, struct err *e)
{
	int64_t before = -1, until_ms = 0;

	for (;; clock_sleep_ms(POLL_MS)) {
		*now = (struct regrouping){ 0 };
		if (admin_ask(c, "POST", target, regrouping_fields, now, e))
			return -1;
		if (!now->former_group.n || (now->waiting && !now->going && !now->copies))
			return 0;
		if (now->moves || now->left + now->copies != before)
			until_ms = clock_mono_ms() + PATIENCE_MS;
		else if (clock_mono_ms() > until_ms)
			return 0;
		if (now->left + now->copies != before && now->left && !c->json)
			fprintf(stderr, "%lld left to move\n", (long long)now->left);
		before = now->left + now->copies;
	}
}

static int regroup(struct admin *c, const char *kind, const char *prefix, char **word,
                   struct err *e)
{
	struct str target =
		admin_query(c, admin_path(c, prefix, word[0], "/group"), "group", word[1]);
	struct regrouping now = { 0 };

	if (admin_ask(c, "POST", admin_query(c, target, "dry-run", "1"), regrouping_fields, &now,
	              e))
		return -1;
	if (now.former_group.n && !c->json)
		plan_print(c, kind, &now);
	if (now.former_group.n && !strcmp(kind, "Account"))
		group_warn(c, word[1], now.of_operator);
	if (now.former_group.n && plan_agree(c, e))
		return -1;
	tty_on_interruption(ADMIN_GOES_ON);
	if (change_follow(c, target, &now, e))
		return -1;
	admin_report(c,
	             now.former_group.n ? "%s %.*s is on its way into group %.*s. The data center "
	                                  "finishes that by itself."
	                                : "%s %.*s is in group %.*s.",
	             kind, STR_ARG(now.name), STR_ARG(now.group));
	if (now.former_group.n && !c->json)
		lines_print(c, "It waits for:", now.obstacles.n ? &now.obstacles : &now.named);
	return 0;
}

int node_group(struct admin *c, char **word, struct err *e)
{
	return regroup(c, "Node", "/triton/v1/nodes/", word, e);
}

int account_group(struct admin *c, char **word, struct err *e)
{
	return regroup(c, "Account", "/triton/v1/accounts/", word, e);
}
