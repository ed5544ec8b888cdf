/* The Docker API: its versions, its handlers and what they share. */
#ifndef DOCKER_DOCKER_H
#define DOCKER_DOCKER_H

#include "api/api.h"
#include "docker/filters.h"
#include "docker/render.h"

#define API_VERSION     "1.51"
#define API_MINOR       51
#define API_VERSION_MIN "1.24"
#define ENGINE_VERSION  "28.3.3"                      /* the Docker Engine that has API_VERSION */

#define NODE_LABEL "com.triton.node"                  /* `docker ps` shows and filters by the node's name */

static inline bool api_before(const struct req *r, int minor) /* does the client speak an API older than 1.<minor>? */
{
	return r->api_major == 1 && r->api_minor < minor;
}

/* Of the listeners (auth.c). */
int authorize_docker(struct req *r, struct err *e), authorize_local(struct req *r, struct err *e);
int authorize_guest(struct req *r, struct err *e);    /* of a container's socket (guest_auth.c) */
int authorize_operation(struct req *r, struct err *e); /* of the driver of an operation (operation_auth.c) */
int version_check(struct req *r, struct err *e);      /* of the API, in the path */
void docker_headers(struct req *r, struct buf *b);
int docker_authorize_user(struct req *r, struct err *e); /* once the caller is known: do a user's rules allow the request? */

int platform_one(struct req *r, struct str *text, struct err *e); /* of the query, at most one; "os/arch[/variant]" */
struct render_env render_env_of(struct req *r);

/* The caller's images as a JSON array to `b`, and the bytes of all their layers, each layer counted once. */
int images_usage(struct req *r, struct view_txn *t, struct buf *b, int64_t *bytes, struct err *e);

/* The request's body into a pipe, which stays open. A reader that has heard enough is no error: its answer says why. */
int archive_body(struct req *r, int to, struct err *e);

/* --size: what the container wrote (`rw`; -1: the node counts it now) and what its image has, to env->size. Blocks. */
int container_sizes(struct req *r, const struct container *c, int64_t rw, struct render_env *env, struct err *e);

/* The registry's credentials from X-Registry-Auth into `call`, if there are any. EINVAL. */
int registry_auth_read(struct req *r, struct pull_call *call, struct err *e);
/* What X-Registry-Config has for the registry `host` ("docker.io", "localhost:5000") into a call; nothing when it has none. EINVAL. */
int registry_auth_for(struct req *r, struct str host, struct pull_call *call, struct err *e);
/* An operation on images (OP_PULL, OP_PUSH) whose progress is the answer, as it comes. */
int registry_stream(struct req *r, int op, const struct pull_call *call, struct err *e);

extern const struct endpoint docker_endpoints[];

/* Handlers, by file. */
int sys_ping(struct req *r, struct err *e), sys_version(struct req *r, struct err *e), sys_info(struct req *r, struct err *e),
	sys_ca(struct req *r, struct err *e), sys_events(struct req *r, struct err *e), sys_df(struct req *r, struct err *e),
	sys_no_swarm(struct req *r, struct err *e),
	sys_no_swarm_mode(struct req *r, struct err *e), sys_no_plugin(struct req *r, struct err *e),
	sys_no_plugins(struct req *r, struct err *e), sys_empty_list(struct req *r, struct err *e),
	sys_no_experiments(struct req *r, struct err *e);
int containers_get(struct req *r, struct err *e), container_create(struct req *r, struct err *e),
	container_inspect(struct req *r, struct err *e), container_start(struct req *r, struct err *e),
	container_stop(struct req *r, struct err *e), container_restart(struct req *r, struct err *e),
	container_kill(struct req *r, struct err *e), container_remove(struct req *r, struct err *e),
	container_rename(struct req *r, struct err *e), container_wait(struct req *r, struct err *e),
	container_pause(struct req *r, struct err *e), container_unpause(struct req *r, struct err *e),
	container_update(struct req *r, struct err *e), container_prune(struct req *r, struct err *e);
endpoint_fn exec_start_ws;
endpoint_fn backup_image_save, backup_image_load, binds_sync, binds_folders, forward_port; /* beyond Docker's API */
int container_attach(struct req *r, struct err *e), container_attach_ws(struct req *r, struct err *e), container_logs(struct req *r, struct err *e),
	container_resize(struct req *r, struct err *e), container_top(struct req *r, struct err *e),
	container_stats(struct req *r, struct err *e), container_changes(struct req *r, struct err *e),
	container_export(struct req *r, struct err *e), exec_create(struct req *r, struct err *e),
	exec_start(struct req *r, struct err *e), exec_inspect(struct req *r, struct err *e), exec_resize(struct req *r, struct err *e);
int archive_head(struct req *r, struct err *e), archive_read(struct req *r, struct err *e), archive_write(struct req *r, struct err *e);
int image_list(struct req *r, struct err *e), image_create(struct req *r, struct err *e), image_inspect(struct req *r, struct err *e),
	image_history(struct req *r, struct err *e), image_tag_add(struct req *r, struct err *e), image_delete(struct req *r, struct err *e),
	vmm_load(struct req *r, struct err *e),
	image_load(struct req *r, struct err *e), image_prune(struct req *r, struct err *e), image_save(struct req *r, struct err *e),
	image_commit(struct req *r, struct err *e), image_login(struct req *r, struct err *e), image_build(struct req *r, struct err *e), build_prune(struct req *r, struct err *e),
	image_push(struct req *r, struct err *e), image_search(struct req *r, struct err *e), image_distribution(struct req *r, struct err *e);
int buildkit_grpc(struct req *r, struct err *e), buildkit_session(struct req *r, struct err *e), build_cancel(struct req *r, struct err *e);
int build_cache_usage(struct req *r, struct buf *b, struct err *e); /* a JSON array */
int networks_get(struct req *r, struct err *e), network_inspect(struct req *r, struct err *e), network_create(struct req *r, struct err *e),
	network_remove(struct req *r, struct err *e), network_prune(struct req *r, struct err *e),
	network_connect(struct req *r, struct err *e), network_disconnect(struct req *r, struct err *e);
int volume_list(struct req *r, struct err *e), volume_create(struct req *r, struct err *e), volume_inspect(struct req *r, struct err *e),
	volume_remove(struct req *r, struct err *e), volume_prune(struct req *r, struct err *e);

#endif
