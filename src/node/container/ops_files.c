/* A container's files: cp, diff, export and sizes. */
#include "node/ops.h"

#include "node/service/ended_tasks.h"
#include "node/image/parts.h"
#include "node/volume/disk_holders.h"
#include "node/volume/drbd_volumes.h"
#include "node/handlers.h"
#include "node/container/life.h"
#include "node/volume/shares.h"
#include "node/container/spec.h"
#include "os/fd.h"
#include "runtime/archive.h"
#include "runtime/sizes.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

/* `looks`: no file is read or written, so an ended task will do. The docker command shows no error of a stat, but of the copy after it. */
static int files_find(struct ipc_req *r, struct str account, struct str id, bool looks, struct runtime_spec *s, pid_t *init, struct err *e)
{
	struct node_role *n = node_of(r);
	struct local *l = map_get(&n->locals, id);
	auto_view t = { 0 };
	struct container c = { 0 };

	if (view_begin(n->view, &t, e) || node_record_of(r, &t, account, id, &c, e) || (!looks && ended_task_check_files(n, &t, &c, e)))
		return -1;
	life_events(n, &t);
	if (str_starts(c.host.network_mode, STR("container:")))
		c.host.network_mode = STR("none");    /* files only: nobody is joined */
	spec_make(r->arena, &c, s);
	build_inputs_add(r->arena, s);
	if (drbd_volumes_check_container(n, &t, &c, e) || shares_spec(n, &t, r->arena, &c, s, e) || runtime_create(&n->rt, id, s->disk, e))
		return -1;
	s->disk_room = disk_holder_room(&t, c.account);
	runtime_container_confine(&n->rt, s);
	for (size_t i = 0; i < s->mounts.n; i++)
		if (s->mounts.v[i].kind == MOUNT_VOLUME && runtime_volume_prepare(&n->rt, s, &s->mounts.v[i], e))
			return -1;
	*init = l ? life_init(l) : 0;
	return 0;
}

int node_files_of(struct ipc_req *r, struct str account, struct str id, struct runtime_spec *s, pid_t *init, struct err *e)
{
	return files_find(r, account, id, false, s, init, e);
}

static struct archive_stat stat_of(const struct archive_info *i)
{
	return (struct archive_stat){ .name = i->name, .size = i->size, .mode = archive_go_mode(i->mode), .mtime = i->mtime, .link_target = i->link_target };
}

struct archive_wait {
	struct loop_watch   watch;
	struct loop        *loop;
	struct ipc_token   *token;
	const struct field *answer;                   /* NULL: only that it is done */
	int                 tar;                      /* what goes with it, or -1 */
};

static void archive_done(struct loop_watch *w, uint32_t events)
{
	struct archive_wait *p = (struct archive_wait *)w;
	struct archive_info info = { 0 };
	struct archive_stat out;
	auto_arena a = ARENA_INIT;
	struct err e;

	(void)events;
	if (archive_result(&a, w->fd, &info, &e)) {
		ipc_token_fail(p->token, &e);
	} else {
		out = stat_of(&info);
		ipc_token_reply(p->token, p->answer, p->answer ? &out : NULL, &p->tar, p->tar >= 0);
	}
	loop_remove(p->loop, w);
	close(w->fd);
	fd_close(&p->tar);
	free(p);
}

/* Answers when the child has said how it went: that may take as long as the container's files want. Takes both descriptors. */
static int archive_later(struct ipc_req *r, int report, const struct field *answer, int tar, struct err *e)
{
	struct archive_wait *p = calloc(1, sizeof(*p));

	if (!p)
		abort();
	*p = (struct archive_wait){ { .fd = report, .ready = archive_done }, &node_of(r)->loop, ipc_defer(r), answer, tar };
	return loop_add(p->loop, &p->watch, EPOLLIN, e);
}

int op_archive_stat(struct ipc_req *r, void *in, struct err *e)
{
	struct archive_call *q = in;
	struct runtime_spec s;
	pid_t init, child;
	int report;

	if (files_find(r, q->account, q->id, true, &s, &init, e) || archive_stat(&node_of(r)->rt, &s, init, q->path, &report, &child, e))
		return -1;
	return archive_later(r, report, archive_stat_fields, -1, e);
}

int op_archive_get(struct ipc_req *r, void *in, struct err *e)
{
	struct archive_call *q = in;
	struct runtime_spec s;
	pid_t init, child;
	int fds[2], report, rc;

	if (node_files_of(r, q->account, q->id, &s, &init, e) || fd_pipe_wide(fds, e))
		return -1;
	rc = archive_get(&node_of(r)->rt, &s, init, q->path, fds[1], &report, &child, e);
	close(fds[1]);
	if (rc == 0)
		return archive_later(r, report, archive_stat_fields, fds[0], e);
	close(fds[0]);
	return -1;
}

#define COPY_ALWAYS (64 << 10)                        /* bytes: Compose copies configs into a container before it starts it */

int op_archive_put(struct ipc_req *r, void *in, struct err *e)
{
	struct archive_call *q = in;
	struct archive_put how = { q->no_overwrite_dir_non_dir, q->copy_uid_gid, 0 };
	struct runtime_spec s;
	auto_fd tar = ipc_msg_take(r->msg, 0);
	pid_t init, child;
	int report;

	if (tar < 0)
		return err_set(e, EBADMSG, "an archive without a descriptor");
	if (node_of(r)->stopping)                     /* a volume's last snapshot would lack the files */
		return err_set(e, EAGAIN, "the container's node is shutting down; try again when it is back");
	if (node_files_of(r, q->account, q->id, &s, &init, e))
		return -1;
	if (!node_of(r)->rt.quotas && s.disk_room)
		how.room = s.disk_room + COPY_ALWAYS;
	if (archive_put(&node_of(r)->rt, &s, init, q->path, &how, tar, &report, &child, e))
		return -1;
	return archive_later(r, report, NULL, -1, e);
}

/* What a child of archive.h writes goes back as a descriptor. Takes both ends of the pipe; `rc`: could it be started? */
static int child_reply(struct ipc_req *r, int fds[2], int rc)
{
	close(fds[1]);
	if (rc == 0)
		ipc_reply(r, NULL, NULL, &fds[0], 1);
	close(fds[0]);
	return rc;
}

static int own_part(struct ipc_req *r, struct str id,
		    int (*begin)(struct runtime *, const struct runtime_spec *, pid_t init, int out, int *report, pid_t *, struct err *), struct err *e)
{
	struct str account;
	struct runtime_spec s;
	auto_view t = { 0 };
	pid_t init, child;
	int fds[2], report, rc;

	if (view_begin(node_of(r)->view, &t, e) || node_account_of(r, &t, id, &account, e))
		return -1;
	view_end(&t);
	if (files_find(r, account, id, begin == archive_size, &s, &init, e))
		return -1;
	if (fd_pipe_wide(fds, e))
		return -1;
	rc = begin(&node_of(r)->rt, &s, init, fds[1], &report, &child, e);
	close(fds[1]);
	if (rc == 0)
		return archive_later(r, report, NULL, fds[0], e);
	close(fds[0]);
	return rc;
}

int op_changes(struct ipc_req *r, void *in, struct err *e)
{
	return own_part(r, ((struct by_id *)in)->id, archive_changes, e);
}

int op_size(struct ipc_req *r, void *in, struct err *e)
{
	return own_part(r, ((struct by_id *)in)->id, archive_size, e);
}

int op_volume_size(struct ipc_req *r, void *in, struct err *e)
{
	struct volume_call *q = in;
	pid_t child;
	int fds[2];

	if (fd_pipe_wide(fds, e))
		return -1;
	return child_reply(r, fds, archive_volume_size(&node_of(r)->rt, q->account, q->name, fds[1], &child, e));
}

/* Blanks the ids that are not of this account's containers. */
static int keep_own(struct ipc_req *r, struct str account, struct strs *ids, struct err *e)
{
	auto_view t = { 0 };
	struct str owner;
	struct err gone;

	if (view_begin(node_of(r)->view, &t, e))
		return -1;
	for (size_t i = 0; i < ids->n; i++)
		if (node_account_of(r, &t, ids->v[i], &owner, &gone) || !str_eq(owner, account))
			ids->v[i] = STR_NONE;
	return 0;
}

int op_sizes(struct ipc_req *r, void *in, struct err *e)
{
	struct sizes_call *q = in;
	int fds[2];

	if ((!q->volumes && keep_own(r, q->account, &q->names, e)) || fd_pipe_wide(fds, e))
		return -1;
	return child_reply(r, fds, sizes_count(&node_of(r)->rt, q, fds[1], e));
}

int op_export(struct ipc_req *r, void *in, struct err *e)
{
	return own_part(r, ((struct by_id *)in)->id, archive_export, e);
}
