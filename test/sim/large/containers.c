/* A launch is a create and a start by a client, then the report of the node that has seen them. */
#include "sim/large/large.h"

#include "codec/rec.h"
#include "model/account/author.h"
#include "model/keys.h"
#include "store/view.h"

#include <stdlib.h>

struct launch {
	struct request request; /* first */
	struct launch *next;    /* on its node */
	struct arena a;
	struct machine *asked, *node; /* asked: by the client; NULL: it was moved */
	struct str id, account;
	int64_t revision, generation, running_us;
};

static struct {
	int made, wanted, open, accounts;
	bool on_nodes;
} all;

static void create(struct machine *asked);

struct str account_name(struct arena *a, int i)
{
	return arena_printf(a, "account%d", i);
}

static struct launch *launch_new(void)
{
	struct launch *l = calloc(1, sizeof *l);

	if (!l)
		abort();
	all.open++;
	return l;
}

static void reported(struct request *r, const struct err *e, struct str result, int64_t revision)
{
	struct launch *l = (struct launch *)r;

	(void)result, (void)revision;
	if (e)
		fail("a report: %s", e->msg);
	if (l->asked)
		create(l->asked);
	all.open--;
	arena_release(&l->a);
	free(l);
}

static void report(struct launch *l, struct machine *through)
{
	const struct node_report q = { .id = l->id,
		                       .account = l->account,
		                       .running = true,
		                       .gen = l->generation,
		                       .pid = 4711 };

	l->request.done = reported;
	submit(through, &l->request,
	       (struct replica_call){ .cmd = CMD_NODE_REPORT,
	                              .account = l->account,
	                              .from_node = true,
	                              .node = through == l->node ? STR_NONE : str_of(l->node->id) },
	       node_report_fields, &q);
}

static void hand_to_node(struct launch *l, int64_t revision)
{
	l->revision = revision;
	l->next = l->node->launches;
	l->node->launches = l;
	if (l->node->applied >= revision)
		machine_wake(l->node, world.now_us);
}

int64_t containers_step(struct machine *m)
{
	int64_t due_us = INT64_MAX;

	for (struct launch **at = &m->launches, *l; (l = *at);) {
		if (!l->running_us && l->revision <= m->applied)
			l->running_us = world.now_us + START_US;
		if (l->running_us && l->running_us <= world.now_us) {
			*at = l->next;
			report(l, m);
			continue;
		}
		if (l->running_us && l->running_us < due_us)
			due_us = l->running_us;
		at = &l->next;
	}
	return due_us;
}

static void started(struct request *r, const struct err *e, struct str result, int64_t revision)
{
	struct launch *l = (struct launch *)r;

	(void)result;
	if (e)
		fail("a start: %s", e->msg);
	if (all.on_nodes)
		hand_to_node(l, revision);
	else
		report(l, LEADER);
}

static void created(struct request *r, const struct err *e, struct str result, int64_t revision)
{
	struct launch *l = (struct launch *)r;
	struct container c = { 0 };
	struct err bad;

	(void)revision;
	if (e || rec_decode(&l->a, arena_str(&l->a, result), container_fields, &c, &bad))
		fail("a create: %s", e ? e->msg : bad.msg);
	l->id = c.id;
	l->node = machine_by_id(c.node);
	l->generation = c.start_gen + 1;
	r->done = started;
	submit(l->asked, r,
	       (struct replica_call){ .cmd = CMD_CONTAINER_START, .account = l->account },
	       by_id_fields, &(struct by_id){ l->id });
}

static void create(struct machine *asked)
{
	static struct str args[] = { STR("-c"), STR("exec /usr/bin/server --port 8080") };
	static struct str env[] = { STR("PATH=/usr/local/bin:/usr/bin:/bin"),
		                    STR("MODE=production") };
	const struct container_create q = {
		.c = { .image_id = STR(IMAGE),
		       .author = STR(AUTHOR_ACCOUNT),
		       .path = STR("sh"),
		       .args = { args, 2 },
		       .config = { .image = STR("busybox"), .env = { env, 2 } },
		       .host = { .network_mode = STR("bridge"),
		                 .restart_policy.name = STR("always") } }
	};
	struct launch *l;

	if (all.made == all.wanted)
		return;
	l = launch_new();
	l->asked = asked;
	l->account = account_name(&l->a, all.made++ % all.accounts);
	l->request.done = created;
	submit(asked, &l->request,
	       (struct replica_call){ .cmd = CMD_CONTAINER_CREATE, .account = l->account },
	       container_create_fields, &q);
}

void containers_launch(int count, int clients, int accounts, bool on_nodes)
{
	all.wanted += count;
	all.accounts = accounts;
	all.on_nodes = on_nodes;
	for (int i = 0; i < clients; i++)
		create(&world.nodes[i % MEMBERS]);
}

void container_moved(struct str account, struct str id, int64_t revision)
{
	struct launch *l = launch_new();
	struct container c = { 0 };
	auto_view t = { 0 };
	struct err e;

	if (view_begin(scheduler_view(), &t, &e) ||
	    view_get(&t, &l->a, key_make(&l->a, "c", account, id, STR_NONE), container_fields, &c,
	             &e) != 1)
		fail("container %.*s is gone", STR_ARG(id));
	l->id = c.id;
	l->account = c.account;
	l->node = machine_by_id(c.node);
	l->generation = c.start_gen;
	hand_to_node(l, revision);
}

int containers_pending(void)
{
	return all.open;
}
