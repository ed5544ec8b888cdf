/* OP_SYNC and OP_SYNC_IMAGE: start the worker that serves one session of a sync, on a volume or on
 * the files of an image. */
#include "node/volume/disk_holders.h"
#include "node/volume/transfer.h"

#include "base/log.h"
#include "codec/crypto/sha256.h"
#include "image/unpack.h"
#include "ipc/sandbox.h"
#include "node/child.h"
#include "node/container/life.h"
#include "node/volume/drbd_volumes.h"
#include "os/caps.h"
#include "os/errand.h"
#include "os/mount.h"
#include "os/ns.h"
#include "os/path.h"
#include "volume/sync/server.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <sys/prctl.h>

/* Returns a read-only overlay of `layers`, which are in the detached mount `all`. Layers must be
 * attached, so it is put together in a mount namespace of its own. */
static int layers_mount(int all, const struct strs *layers, struct err *e)
{
	auto_arena a = ARENA_INIT;
	int *lowers = arena_new_n(&a, int, layers->n);
	const char *name = NULL;

	if (unshare(CLONE_NEWNS))
		return err_sys(e, "make a mount namespace");
	if (mount_make_private("/", e) || mount_attach(all, AT_FDCWD, "/", e))
		return -1;
	for (size_t i = 0; i < layers->n; i++) {
		name = arena_cstr(&a, digest_hex(layers->v[layers->n - 1 - i]));
		if ((lowers[i] = path_open(all, name, O_PATH | O_DIRECTORY, 0, e)) < 0)
			return err_wrap(e, "the image is lost");
	}
	if (mount_overlay(lowers[layers->n - 1], lowers, layers->n, -1, -1, false, e))
		return -1;
	for (size_t i = 0; i < layers->n; i++)
		close(lowers[i]);
	return path_open(all, name, O_PATH | O_DIRECTORY, 0, e);
}

/* Becomes root of a new user namespace whose only file system is the volume or the image, and
 * returns that. For an image, `files` is the directory of all layers. */
static int confine_to(int files, const struct strs *layers, struct err *e)
{
	static const char *const calls[] = { "@base",     "@files", "fsetxattr", "fgetxattr",
		                             "lgetxattr", "fchdir", NULL };
	const struct sandbox box = {
		.caps = CAP_BIT(CHOWN) | CAP_BIT(DAC_OVERRIDE) | CAP_BIT(FOWNER),
		.syscalls = calls,
	};
	auto_fd userns = ns_user_new(UNPACK_ID_FIRST, UID_RANGE, e);
	auto_fd tree = userns < 0 ? -1 : mount_clone(files, "", false, e);

	close(files);
	if (tree < 0 || mount_set(tree, MOUNT_NODEV | MOUNT_NOSUID, false, userns, e))
		return -1;
	if (layers->n) {
		auto_fd all = fd_take(&tree);

		if ((tree = layers_mount(all, layers, e)) < 0 ||
		    mount_set(tree, MOUNT_NODEV | MOUNT_NOSUID, false, -1, e) ||
		    mount_pivot(tree, e))
			return -1;
	}
	if (fchdir(tree) || chroot("."))
		return err_sys(e, "enter the volume");
	if (ns_enter(userns, CLONE_NEWUSER, e))
		return -1;
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	umask(022);
	return sandbox_enter(&box, e) ? -1 : fd_take(&tree);
}

static _Noreturn void worker(struct runtime *rt, struct str account, int files,
                             const struct strs *layers, int client)
{
	struct sync_stream stream = sync_stream_of_fd(&client);
	struct err e = { 0 };
	int tree = -1;

	if (errand_begin(&rt->cgroups, account, "triton-sync", (int[]){ files, client }, 2, &e) ==
	    0)
		tree = confine_to(files, layers, &e);
	if (tree < 0)
		log_failed("a sync could not start", &e, L("account", account));
	else if (sync_serve(tree, &stream, &e) == 0)
		_exit(0);
	sync_send(&stream, &(struct sync_message){ .kind = SYNC_END, .data = str_of(e.msg) },
	          &(struct err){ 0 });
	_exit(1);
}

int node_volume_open(struct node_role *n, struct arena *a, const struct volume_call *q,
                     struct err *e)
{
	struct str key = key_make(a, KEY_VOLUME, q->account, q->name);
	auto_view t = { 0 };
	struct volume v = { 0 };

	if (view_begin(n->view, &t, e) || view_get(&t, a, key, volume_fields, &v, e) < 0)
		return -1;
	if (!str_eq(v.node, n->id))
		return err_set(e, EAGAIN, "volume %.*s has moved or was removed; try again",
		               STR_ARG(q->name));
	if (v.hold.n)
		return err_set(e, EAGAIN, "the files are being moved or restored; try again");
	life_events(n, &t);
	if (drbd_volumes_check(n, &t, q->account, q->name, e) ||
	    runtime_volume_create(&n->rt, q->account, q->name, v.created.ns, volume_quota(&v), e))
		return -1;
	runtime_volume_confine(&n->rt, q->account, q->name, disk_holder_room(&t, q->account));
	return runtime_volume_open(&n->rt, q->account, q->name, e);
}

static pid_t worker_start(struct node_role *n, struct str account, int files,
                          const struct strs *layers, int *end, struct err *e)
{
	struct node_child child = { .keep = { files },
		                    .cgroups = &n->rt.cgroups,
		                    .channel = SOCK_STREAM };
	pid_t pid = files < 0 ? -1 : node_fork(child, end, e);

	if (pid == 0)
		worker(&n->rt, account, files, layers, *end);
	return pid;
}

int op_sync(struct ipc_req *r, void *in, struct err *e)
{
	const struct volume_call *q = in;
	auto_fd files = node_volume_open(r->ctx, r->arena, q, e), end = -1;
	pid_t pid = worker_start(r->ctx, q->account, files, &(struct strs){ 0 }, &end, e);

	if (pid < 0)
		return -1;
	writers_add(q, pid);
	return ipc_reply(r, NULL, NULL, &end, 1);
}

int op_sync_image(struct ipc_req *r, void *in, struct err *e)
{
	const struct image_call *q = in;
	struct node_role *n = r->ctx;
	auto_fd layers = -1, end = -1;
	struct image image = { 0 };
	auto_view t = { 0 };

	if (view_begin(n->view, &t, e) ||
	    view_get(&t, r->arena, key_make(r->arena, KEY_IMAGE, q->account, q->image),
	             image_fields, &image, e) < 0)
		return -1;
	view_end(&t);
	if (!image.layers.n)
		return err_set(e, ENOENT, "the image has no files");
	layers = path_open(n->rt.data, "fs/layers", O_PATH | O_DIRECTORY, 0, e);
	if (worker_start(n, q->account, layers, &image.layers, &end, e) < 0)
		return -1;
	return ipc_reply(r, NULL, NULL, &end, 1);
}
