/* Freezes the writers of a volume on all nodes (node/volume/freeze.c). A node that does not freeze
 * its own promptly is left out, so that one mount's trouble does not keep the other users frozen.
 */
#include "api/volume/transfer.h"

#include "base/clock.h"
#include "base/fd.h"
#include "model/keys.h"
#include "model/volume/migration.h"

#include <errno.h>
#include <poll.h>
#include <sys/param.h>
#include <sys/socket.h>

#define HOME_MS     10000
#define READY_MS    3000 /* for another node, while nothing is frozen yet */
#define FREEZING_MS 1000
#define AGAIN_MS    10

struct frozen_node {
	struct str id, user; /* the name of one */
	int fd;
	char asked, agreed; /* the order that it has not answered yet; the last one that it met */
	bool lost;
};

static bool uses(const struct container *c, struct str volume)
{
	for (size_t i = 0; i < c->mounts.n; i++)
		if (str_eq(c->mounts.v[i].name, volume))
			return true;
	return false;
}

static struct frozen_node *node_add(struct freezer *f, struct arena *a, struct str id)
{
	for (size_t i = 0; i < f->count; i++)
		if (str_eq(f->nodes[i].id, id))
			return &f->nodes[i];
	f->nodes = arena_more(a, f->nodes, f->count, sizeof *f->nodes);
	f->nodes[f->count] = (struct frozen_node){ .id = arena_str(a, id), .fd = -1 };
	return &f->nodes[f->count++];
}

/* The home comes first. */
static int nodes_find(struct freezer *f, struct req *r, const struct volume *v, struct err *e)
{
	struct nodes_seen seen = { 0 };
	struct containers all = { 0 };
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };

	node_add(f, &r->arena, v->node);
	if (api_view(r, &t, e) || view_list(&t, &a, key_prefix(&a, KEY_CONTAINER, v->account),
	                                    container_brief_fields, sizeof *all.v, &all, e))
		return -1;
	for (const struct container *c = all.v; c < all.v + all.n; c++) {
		struct frozen_node *n = uses(c, v->name) ? node_add(f, &r->arena, c->node) : NULL;

		if (n && (!n->user.n || container_is_running(c))) {
			n->user = arena_str(&r->arena, c->name);
			n->lost = node_is_lost(node_seen(r, &t, &seen, c->node));
		}
	}
	return 0;
}

/* Returns whether the node's answer to `order` is still open. Closing its socket thaws it. */
static bool ask(struct frozen_node *n, char order)
{
	if (n->fd < 0 || n->agreed == order)
		return false;
	if (!n->asked) {
		n->asked = order;
		send(n->fd, &order, 1, MSG_NOSIGNAL); /* a failure shows in hear() */
	}
	return true;
}

/* Returns whether it has refused. */
static bool hear(struct frozen_node *n)
{
	char answer = 0;

	if (read(n->fd, &answer, 1) != 1 || n->asked == FREEZE_CHECK)
		fd_close(&n->fd);
	if (answer == 'y')
		n->agreed = n->asked;
	n->asked = 0;
	return answer == 'n';
}

/* Repeats the order to all at once, until they have met it or the time is over. */
static void order_all(struct arena *a, struct frozen_node *nodes, size_t count, char order, int ms)
{
	struct pollfd *fds = arena_new_n(a, struct pollfd, count);

	for (int64_t until_ms = clock_mono_ms() + ms; clock_mono_ms() < until_ms;) {
		bool open = false, refused = false;

		for (size_t i = 0; i < count; i++) {
			fds[i] = (struct pollfd){ ask(&nodes[i], order) ? nodes[i].fd : -1, POLLIN,
				                  0 };
			open |= fds[i].fd >= 0;
		}
		if (!open)
			return;
		poll(fds, count, AGAIN_MS);
		for (size_t i = 0; i < count; i++)
			refused |= fds[i].revents && hear(&nodes[i]);
		if (refused)
			clock_sleep_ms(AGAIN_MS);
	}
}

static int node_open(struct req *r, struct frozen_node *n, const struct volume *v, int ms,
                     struct err *e)
{
	return api_on(r, n->id, OP_VOLUME_FREEZE, volume_call_fields,
	              &(struct volume_call){ v->account, v->name }, NULL, NULL, NULL, 0, &n->fd,
	              &(size_t){ 1 }, ms, e);
}

int freezer_prepare(struct freezer *f, const struct transfer *t, struct err *e)
{
	const struct volume *v = &(struct volume){ .account = t->call.account,
		                                   .name = t->call.volume,
		                                   .node = t->source };
	struct req *r = t->r;
	struct arena *a = &r->arena;
	struct err ignored;

	*f = (struct freezer){ .brief = f->brief };
	if (nodes_find(f, r, v, e))
		return -1;
	for (size_t i = 1; i < f->count; i++)
		if (!f->nodes[i].lost)
			node_open(r, &f->nodes[i], v, READY_MS, &ignored);
	if (node_open(r, f->nodes, v, HOME_MS, e))
		return err_wrap(e, "freeze the volume's containers");
	order_all(a, f->nodes, 1, FREEZE_READY, HOME_MS);
	if (!f->nodes->agreed)
		return err_set(e, EAGAIN,
		               "a container that uses the volume cannot be frozen; stop it first");
	order_all(a, f->nodes, f->count, f->brief ? FREEZE_READY_BRIEF : FREEZE_READY, READY_MS);
	return 0;
}

void freezer_apply(struct freezer *f, struct arena *a)
{
	f->began_ms = clock_mono_ms();
	order_all(a, f->nodes, f->count, FREEZE_APPLY, FREEZING_MS);
	for (const struct frozen_node *n = f->nodes; n < f->nodes + f->count; n++)
		if (n->agreed != FREEZE_APPLY)
			f->unfrozen = arena_printf(
				a, "container %.*s cannot be frozen because its node %s",
				STR_ARG(n->user), n->lost ? "is lost" : "does not respond in time");
}

/* Returns whether they had stayed frozen. */
static bool freezer_end(struct freezer *f, struct arena *a)
{
	bool stayed = true;

	for (size_t i = 0; i < f->count; i++)
		if (f->nodes[i].agreed != FREEZE_APPLY)
			fd_close(&f->nodes[i].fd);
	order_all(a, f->nodes, f->count, FREEZE_CHECK, HOME_MS);
	for (; f->count; f->count--) {
		stayed &= f->nodes[f->count - 1].agreed != FREEZE_APPLY;
		fd_close(&f->nodes[f->count - 1].fd);
	}
	return stayed;
}

int64_t freezer_limit_ms(const struct freezer *f)
{
	return f->brief ? FREEZE_BRIEF_MS : FREEZE_MAX_MS;
}

int freezer_exceed(struct freezer *f, int64_t needed_ms, struct err *e)
{
	auto_arena a = ARENA_INIT;
	const char *about =
		needed_ms ? arena_printf(&a, " (about %lld s)", (long long)needed_ms / 1000).p : "";

	f->exceeded = true;
	if (f->brief && needed_ms < FREEZE_MAX_MS)
		return err_set(
			e, EBUSY,
			"it would pause the containers for more than 5 s%s; move the volume to a "
			"node with XFS, or allow %d s by giving it a schedule of its own",
			about, FREEZE_MAX_MS / 1000);
	return err_set(e, EBUSY,
	               "the last changes take more than %d s to copy%s; stop the volume's "
	               "containers first, or move it to a node with XFS",
	               FREEZE_MAX_MS / 1000, about);
}

int freezer_thaw(struct freezer *f, struct arena *a, int64_t *frozen_ms, struct err *e)
{
	int64_t ms;

	if (!f->count)
		return 0;
	ms = f->began_ms ? MIN(clock_mono_ms() - f->began_ms, freezer_limit_ms(f)) : 0;
	*frozen_ms = MAX(*frozen_ms, ms);
	if (freezer_end(f, a) || !e)
		return 0;
	if (ms < freezer_limit_ms(f))
		return err_set(e, EAGAIN, "a container was thawed during the snapshot");
	return freezer_exceed(f, 0, e);
}
