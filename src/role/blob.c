#include "role/blob.h"

#include "base/dir.h"
#include "base/log.h"
#include "ipc/op.h"
#include "ipc/spawn.h"
#include "object/disk.h"
#include "os/fd.h"
#include "role/confine.h"
#include "role/peer/peer.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>

static struct loop loop;
static int root;

static void *session_run(void *arg)
{
	auto_fd socket = (int)(intptr_t)arg;

	blob_disk_serve(root, socket);
	return NULL;
}

static int on_session(struct ipc_req *r, void *in, struct err *e)
{
	auto_fd theirs = -1;
	int ours;

	(void)in;
	if (fd_socket_pair(SOCK_STREAM, &ours, &theirs, e))
		return -1;
	if (peer_thread(session_run, (void *)(intptr_t)ours, e)) {
		close(ours);
		return -1;
	}
	return ipc_reply(r, NULL, NULL, &theirs, 1);
}

/* If a channel breaks while its partner lives, only a restart brings a new one. */
static void on_close(struct ipc_chan *c, void *ctx, const struct err *why)
{
	(void)ctx;
	if (ipc_chan_role(c) == ROLE_SERVE || (why->code != ECONNRESET && why->code != EPIPE))
		loop_stop(&loop);
}

static int on_channel(struct ipc_req *r, void *in, struct err *e);

static const struct ipc_chan_fns fns = { on_close, ipc_log_refused };
static const struct ipc_op ops[] = {
	{ OP_BLOB_SESSION, ROLE_API | ROLE_PEER, NULL, 0, on_session },
	{ OP_CHANNEL, ROLE_SERVE, channel_fields, sizeof(struct channel), on_channel },
	{ 0 },
};

static int on_channel(struct ipc_req *r, void *in, struct err *e)
{
	const struct channel *to = in;

	return ipc_chan_new(&loop, ipc_msg_take(r->msg, 0), to->role, ops, &fns, NULL, e) ? 0 : -1;
}

/* For a directory that is new or came from another machine. Each directory changes hands after its
 * content, so an interrupted run is resumed. */
static int take_over(int parent, const char *name, unsigned uid, int depth, struct err *e)
{
	int flags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC, rc = 0;
	int fd = depth ? openat(parent, name, flags) : -1;
	DIR *d = fd < 0 ? NULL : fdopendir(fd);

	if (d) {
		for (const char *child; (child = dir_next(d, &rc, e));)
			if (str_is_hex(str_of(child), strlen(child)) || strcmp(child, "tmp") == 0)
				rc = take_over(fd, child, uid, depth - 1, e);
		closedir(d);
	}
	if (rc == 0 && fchownat(parent, name, uid, uid, AT_SYMLINK_NOFOLLOW))
		return err_sys(e, "change the owner of %s in " BLOB_DIRECTORY, name);
	return rc;
}

static int enter(const char *data_dir, unsigned uid, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_fd data = open(data_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	const char *path = arena_printf(&a, "%s/" BLOB_DIRECTORY, data_dir).p;
	struct stat st;

	if (mkdir(path, 0700) && errno != EEXIST)
		return err_sys(e, "create %s", path);
	root = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (root < 0 || fstat(root, &st) ||
	    (st.st_uid != uid && (fsync(data) || fchmod(root, 0700))))
		return err_sys(e, "open %s", path);
	if (st.st_uid != uid && take_over(root, ".", uid, 2, e))
		return -1;
	return confine(&confine_blob, uid, path, e);
}

static int run(int argc, char **argv, struct err *e)
{
	struct ipc_chan *serve;

	if (argc < 3 || spawn_fd("serve", 0) < 0)
		return err_set(e, EINVAL, "the blob role is started by triton serve");
	if (enter(argv[1], (unsigned)strtoul(argv[2], NULL, 10), e) || blob_disk_prepare(root, e) ||
	    loop_init(&loop, e))
		return -1;
	arena_keep_blocks(true);
	serve = ipc_chan_new(&loop, spawn_fd("serve", 0), ROLE_SERVE, ops, &fns, NULL, e);
	if (!serve)
		return -1;
	ipc_chan_event(serve, OP_READY, NULL, NULL, NULL, 0);
	return loop_run(&loop, e);
}

int role_blob(int argc, char **argv)
{
	struct err e = { 0 };

	log_open("blob", 2, LOG_INFO);
	signal(SIGPIPE, SIG_IGN);
	signal(SIGXFSZ, SIG_IGN);
	if (run(argc, argv, &e) == 0)
		return 0;
	log_failed("blob role failed", &e);
	return 1;
}
