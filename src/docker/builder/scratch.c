#include "docker/builder/scratch.h"

#include "docker/builder/node.h"
#include "docker/builder/task.h"
#include "docker/docker.h"
#include "os/fd.h"

#include <errno.h>
#include <fcntl.h>

int scratch_new(struct req *r, struct str *id, struct err *e)
{
	return scratch_new_on(r, build_node(r), id, e);
}

int scratch_new_on(struct req *r, struct str node, struct str *id, struct err *e)
{
	struct build_file in = { .account = who(r)->login };
	struct by_id out = { 0 };
	int guard[2];

	if (pipe2(guard, O_CLOEXEC))
		return err_sys(e, "pipe");
	if (api_on(r, node, OP_BUILD_OPEN, build_file_fields, &in, by_id_fields, &out, guard, 1,
	           NULL, NULL, NODE_TIMEOUT_MS, e))
		fd_close(&guard[1]);
	close(guard[0]);
	*id = out.id;
	return guard[1];
}

/* The node answers when everything is unpacked, so the call waits in a thread of its own. */
struct unpacking {
	struct req *r;
	struct build_file in;
	int tar, rc;
	struct err err;
};

static void unpack(void *arg)
{
	struct unpacking *u = arg;
	struct ipc_call c = { .op = OP_BUILD_OPEN,
		              .in_fields = build_file_fields,
		              .in = &u->in,
		              .fds = &u->tar,
		              .nfds = 1,
		              .timeout_ms = -1 };
	auto_arena a = ARENA_INIT;

	u->rc = build_node(u->r).n ? api_ask(u->r, &a, build_node(u->r), &c, &u->err)
	                           : ipc_call(api_of(u->r)->node, &a, &c, &u->err);
	close(u->tar); /* a node that refused leaves the writer with EPIPE */
}

int scratch_fill(struct req *r, struct str id, scratch_fill_fn *fill, void *ctx, struct err *e)
{
	struct unpacking u = { .r = r, .in = { .account = who(r)->login, .id = id } };
	pthread_t thread;
	int tar[2], rc;

	if (fd_pipe_wide(tar, e))
		return -1;
	u.tar = tar[0];
	if (task_thread(&thread, r, unpack, &u, e)) {
		close(tar[0]);
		close(tar[1]);
		return -1;
	}
	rc = fill(ctx, tar[1], e);
	close(tar[1]);
	pthread_join(thread, NULL);
	if (!u.rc || (rc && e->code != EPIPE))
		return rc;
	*e = u.err;
	if (e->code != ENOSPC && e->code != EDQUOT && e->code != EAGAIN && e->code != EIO &&
	    e->code != EFBIG)
		e->code = EINVAL; /* the archive's fault */
	return err_wrap(e, "unable to read the build context");
}

static int write_body(void *r, int tar, struct err *e)
{
	return archive_body(r, tar, e);
}

int scratch_fill_from_body(struct req *r, struct str id, struct err *e)
{
	return scratch_fill(r, id, write_body, r, e);
}

int scratch_open(struct req *r, struct str id, struct str path, struct err *e)
{
	return scratch_open_on(r, build_node(r), id, path, e);
}

int scratch_open_on(struct req *r, struct str node, struct str id, struct str path, struct err *e)
{
	struct build_file in = { .account = who(r)->login, .id = id, .path = path };
	size_t n = 1;
	int fd = -1;

	if (path.n > 4000 || str_has_nul(path))
		return err_set(e, EINVAL, "the path of a file is too long");
	if (api_on(r, node, OP_BUILD_FILE, build_file_fields, &in, NULL, NULL, NULL, 0, &fd, &n,
	           NODE_TIMEOUT_MS, e))
		return -1;
	return n == 1 ? fd : err_set(e, EIO, "the node sent no file");
}

int scratch_read(struct req *r, struct str id, struct str path, size_t max, struct str *text,
                 struct err *e)
{
	auto_fd fd = scratch_open(r, id, path, e);

	if (fd < 0)
		return e->code == ENOENT || e->code == ENOTDIR ? 0 : -1;
	return scratch_take(r, fd, path, max, text, e);
}

int scratch_take(struct req *r, int fd, struct str path, size_t max, struct str *text,
                 struct err *e)
{
	char *p = arena_alloc(&r->arena, max + 1);
	ssize_t got = fd_read_full(fd, p, max + 1);

	if (got < 0)
		return err_set(e, EIO, "%.*s could not be read", STR_ARG(str_head(path, 200)));
	if ((size_t)got > max)
		return err_set(e, EFBIG, "%.*s is larger than %zu bytes",
		               STR_ARG(str_head(path, 200)), max);
	*text = str_make(p, (size_t)got);
	return 1;
}
