#include "docker/builder/build.h"

#include "base/fd.h"
#include "base/find.h"
#include "codec/crypto/sha256.h"
#include "model/node/failover.h"
#include "model/node/group.h"
#include "model/node/node_kind.h"
#include "store/backup/restored.h"

#include <errno.h>
#include <fcntl.h>

void build_node_set(struct req *r, struct str node)
{
	((struct principal *)r->principal)->build_node = arena_str(&r->arena, node);
}

int build_node_choose(struct req *r, struct err *e)
{
	struct str login = who(r)->login, best = STR_NONE;
	struct arena *a = &r->arena;
	struct account account = { 0 };
	struct nodes all = { 0 };
	const struct node *self;
	auto_view t = { 0 };

	if (api_view(r, &t, e))
		return -1;
	if (!view_count(&t, STR(KEY_GROUPS)))
		return 0;
	if (view_get(&t, a, key_make(a, KEY_ACCOUNT, login), account_fields, &account, e) < 0 ||
	    view_nodes(&t, a, &all, e))
		return -1;
	self = FIND_BY(&all, id, api_of(r)->node_id);
	if (!self || group_takes(self, &account))
		return 0;
	/* Base images and BUILDPLATFORM follow the architecture of the node that drives. */
	for (const struct node *n = all.v; n < all.v + all.n; n++) {
		struct str rank = sha256_hex(a, key_make(a, KEY_NODE, n->id, login));

		if (group_takes(n, &account) && !node_is_lost(n) && !node_is_leaving(n) &&
		    str_eq(n->arch, self->arch) && str_cmp(rank, best) > 0) {
			best = rank;
			build_node_set(r, n->id);
		}
	}
	if (best.n)
		return 0;
	return err_set(e, EAGAIN,
	               "group %.*s has no active %.*s node to build on; ask the operator to "
	               "activate one, or to add one with `triton node group`",
	               STR_ARG(group_name(account.group)), STR_ARG(self->arch));
}

int build_ask(struct req *r, int op, const struct field *f, const void *in, const struct field *of,
              void *out, const int *fds, size_t nfds, int *got, size_t *ngot, int timeout_ms,
              struct err *e)
{
	return api_on(r, build_node(r), op, f, in, of, out, fds, nfds, got, ngot, timeout_ms, e);
}

int build_ask_stream(struct req *r, int op, const struct field *f, const void *in, struct err *e)
{
	size_t n = 1;
	int fd = -1;

	if (build_ask(r, op, f, in, NULL, NULL, NULL, 0, &fd, &n, -1, e))
		return -1;
	return n == 1 ? fd : err_set(e, EIO, "the node sent no files");
}

int build_image_here(struct req *r, struct str id, struct err *e)
{
	return image_there(r, build_node(r), id, e);
}

bool build_step_is_here(struct req *r, struct str id)
{
	struct arena *a = &r->arena;
	struct str key = key_make(a, KEY_IMAGE_COPY, build_node_id(r), who(r)->login, id), nothing;
	auto_view t = { 0 };
	struct err ignored;

	if (build_node(r).n && api_view(r, &t, &ignored) == 0 &&
	    !restored_image_node(&t, a, who(r)->login, id).n &&
	    view_get_raw(&t, a, key, &nothing, &ignored) == 1)
		return true;
	view_end(&t);
	return build_image_here(r, id, &ignored) == 0;
}

/* The leader does not take a worker's word for a layer or an id that is known already
 * (store/node/worker_images.c), as the empty layer soon is. So the worker shows the bytes, and this
 * node makes the image of them. */
static int make_here(struct req *r, int op, const struct field *f, const void *in,
                     const struct pull_call *call, struct str *id, struct err *e)
{
	const bool has_layer = op == OP_BUILD_COPY || call->container.n;
	auto_fd layer = -1;
	int progress[2], rc;

	if ((call->base.id.n && image_here(r, call->base.id, e)) ||
	    (has_layer && (layer = build_ask_stream(r, op, f, in, e)) < 0))
		return -1;
	if (pipe2(progress, O_CLOEXEC))
		return err_sys(e, "pipe");
	rc = api_node(r, OP_COMMIT, pull_call_fields, call, NULL, NULL,
	              (int[]){ progress[1], layer }, 1 + has_layer, NULL, NULL, -1, e);
	close(progress[1]);
	fd_close(&layer);
	rc = rc || image_job_result(r, progress[0], id, e);
	close(progress[0]);
	return rc ? -1 : build_image_here(r, *id, e);
}

int build_make(struct build *b, int op, const struct field *f, const void *in,
               const struct pull_call *call, struct err *e)
{
	struct req *r = b->r;
	const struct commit_permit permit = { .container = call->container,
		                              .node = build_node(r),
		                              .step = call->base.step };
	struct str id;

	if (!permit.node.n)
		return image_job_with(r, STR_NONE, op, f, in, &id, e) ?: build_next(b, id, e);
	if (api_command(r, CMD_COMMIT_PERMIT, commit_permit_fields, &permit, NULL, NULL, e))
		return -1;
	if (image_job_with(r, permit.node, op, f, in, &id, e) &&
	    (!strstr(e->msg, WORKER_REFUSED) || make_here(r, op, f, in, call, &id, e)))
		return -1;
	return api_fresh(api_of(r), b->a, e) ?: build_next(b, id, e);
}
