/* Making an image from a container. */
#include "api/api.h"

#include "api/auth/confinement.h"
#include "api/container/create.h"
#include "api/container/create_steps.h"
#include "model/container/instance.h"
#include "model/container/vm.h"
#include "model/node/node_kind.h"

#include <errno.h>

void commit_config(struct arena *a, const struct container *c, struct container_config *config)
{
	struct container_config given = c->config;

	given.labels = labels_without_package(a, &c->config.labels);
	given.labels = pairs_except(
		a, &given.labels, &(struct pairs){ &(struct pair){ .key = STR(LABEL_SYSTEM) }, 1 });
	config_merge(a, config, &given);
	config->hostname = config->domainname = STR_NONE; /* the container's own */
	config->attach_stdin = config->attach_stdout = config->attach_stderr = config->open_stdin =
		config->stdin_once = config->tty = false;
}

/* A worker may record only an image that was asked for. */
static int permit(struct req *r, const struct container *c, struct str ref, struct err *e)
{
	const struct commit_permit q = { .container = c->id, .ref = ref };
	const struct node *node;
	auto_view t = { 0 };

	if (api_view(r, &t, e))
		return -1;
	node = node_seen(r, &t, &(struct nodes_seen){ 0 }, c->node);
	view_end(&t);
	if (!node || node_is_manager(node))
		return 0;
	return api_command(r, CMD_COMMIT_PERMIT, commit_permit_fields, &q, NULL, NULL, e);
}

int api_container_commit(struct req *r, const struct container *c, struct pull_call *call,
                         bool pause, struct str *id, struct err *e)
{
	struct err ignored;
	int rc;

	if (vm_refuse(c, "commit", e))
		return -1;
	call->account = who(r)->login;
	call->container = c->id;
	call->confined_to = api_confinement(r);
	call->base.step = STR_NONE; /* builds would take it from their cache */
	call->created_by = strs_join(&r->arena, &c->config.cmd, ' ');
	if (container_fetch_images(r, c, e) || permit(r, c, call->ref, e))
		return -1;
	pause = pause && c->status == STATUS_RUNNING && c->want == WANT_RUNNING;
	if (pause && container_freeze(r, c, true, true, e)) {
		if (e->code == EPIPE) /* the client left: it must not stay paused */
			container_freeze(r, c, false, false, &ignored);
		if (e->code != EBUSY)
			return -1;
		pause = false; /* another commit has paused it, or it has just ended */
	}
	call->paused = pause;
	rc = image_job_with(r, c->node, OP_COMMIT, pull_call_fields, call, id, e);
	/* After a success the node has ended the pause, and one that exists now is somebody else's.
	 */
	if (pause && rc)
		container_freeze(r, c, false, false, &ignored);
	else if (pause)
		container_await_thaw(r, c, &ignored);
	return rc;
}
