/* Locks are the home kernel's own, so they also hold against containers on the home, and end with
 * the server. Each owner of byte ranges gets an open file description (F_OFD_SETLK). The server
 * must not block, so it polls for those who wait. */
#include "base/map_values.h"
#include "volume/share/server.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/param.h>
#include <unistd.h>

#define WAITERS_MAX 1024
#define RANGES_MAX  65536 /* of one owner in one file */

struct owner {
	int fd;
	uint64_t handle; /* that it last locked through */
	struct buf held; /* of struct fuse_file_lock; the kernel does not list an owner's locks */
};

struct waiter {
	uint64_t unique;
	struct fuse_lk_in in;
};

static struct owner *owner_of(struct share_server *s, const struct share_file *f,
                              const struct fuse_lk_in *in)
{
	const uint64_t key[] = { f->node, in->owner };
	struct owner *o = map_get(&s->owners, SHARE_KEY(key));
	char link[12];
	int fd;

	if (o) {
		o->handle = in->fh;
		return o;
	}
	fd = open(share_link_name(f->fd, link), O_RDWR);
	if (fd < 0 && (fd = open(link, O_RDONLY)) < 0)
		return NULL;
	o = share_alloc(sizeof *o);
	*o = (struct owner){ .fd = fd, .handle = in->fh };
	map_put(&s->owners, SHARE_KEY(key), o);
	return o;
}

static void owner_drop(struct share_server *s, struct str key)
{
	struct owner *o = map_del(&s->owners, key);

	if (!o)
		return;
	close(o->fd);
	buf_release(&o->held);
	free(o);
}

static struct flock range_of(const struct fuse_file_lock *l)
{
	return (struct flock){ .l_type = (short)l->type,
		               .l_start = (off_t)l->start,
		               .l_len = l->end >= INT64_MAX ? 0 : (off_t)(l->end - l->start + 1) };
}

/* Like the kernel, this merges ranges of one type and cuts those of another. */
static void ranges_after(const struct buf *held, struct fuse_file_lock set, struct buf *out)
{
	for (size_t at = 0; at < held->n; at += sizeof set) {
		struct fuse_file_lock left = *(struct fuse_file_lock *)(held->p + at), right = left;

		if (left.type == set.type && left.start <= set.end + 1 &&
		    set.start <= left.end + 1) {
			set.start = MIN(set.start, left.start);
			set.end = MAX(set.end, left.end);
			continue;
		}
		left.end = MIN(left.end, set.start - 1);
		right.start = MAX(right.start, set.end + 1);
		if (left.start < set.start)
			buf_add(out, &left, sizeof left);
		if (right.end > set.end)
			buf_add(out, &right, sizeof right);
	}
	if (set.type != F_UNLCK)
		buf_add(out, &set, sizeof set);
}

static int lock_range(struct owner *o, const struct fuse_file_lock *set)
{
	auto_buf after = BUF_INIT(RANGES_MAX * sizeof *set);
	struct flock range = range_of(set);
	struct buf before = o->held;

	ranges_after(&before, *set, &after);
	if (!buf_ok(&after))
		return share_fail(ENOLCK);
	if (fcntl(o->fd, F_OFD_SETLK, &range))
		return -1;
	o->held = after;
	after = before;
	return 0;
}

/* A conversion that fails has given up the earlier lock (flock(2)). */
static int lock_file(struct share_file *f, int how)
{
	int rc = flock(f->fd, how | LOCK_NB);

	f->flocked = rc || how == LOCK_UN ? 0 : how;
	return rc;
}

static int try_lock(struct share_server *s, const struct fuse_lk_in *in)
{
	struct share_file *f = map_get(&s->files, SHARE_KEY(in->fh));
	int how = in->lk.type == F_RDLCK ? LOCK_SH : in->lk.type == F_WRLCK ? LOCK_EX : LOCK_UN;
	struct owner *o;

	if (!f)
		return share_fail(EIO);
	f->has_locked = true;
	if (in->lk_flags & FUSE_LK_FLOCK)
		return lock_file(f, how);
	o = owner_of(s, f, in);
	return o ? lock_range(o, &in->lk) : share_fail(ENOLCK);
}

ssize_t share_getlk(struct share_request *r)
{
	const struct fuse_lk_in *in = r->in;
	const uint64_t key[] = { r->file->node, in->owner };
	const struct owner *o = map_get(&r->s->owners, SHARE_KEY(key));
	struct flock range = range_of(&in->lk);
	struct fuse_file_lock *out = r->out;

	if (fcntl(o ? o->fd : r->fd, F_OFD_GETLK, &range))
		return -1;
	*out = (struct fuse_file_lock){ .start = (uint64_t)range.l_start,
		                        .type = (uint32_t)range.l_type };
	out->end = range.l_len ? out->start + (uint64_t)range.l_len - 1 : INT64_MAX;
	return sizeof *out;
}

static int waiter_add(struct share_server *s, struct waiter w)
{
	if (s->waiters.n >= WAITERS_MAX)
		return share_fail(ENOLCK);
	free(map_put(&s->waiters, SHARE_KEY(w.unique),
	             memcpy(share_alloc(sizeof w), &w, sizeof w)));
	return 0;
}

ssize_t share_setlk(struct share_request *r)
{
	const struct fuse_lk_in *in = r->in;
	int rc = try_lock(r->s, in);

	if (rc == 0 || errno != EAGAIN || r->header->opcode != FUSE_SETLKW)
		return rc;
	return waiter_add(r->s, (struct waiter){ r->header->unique, *in }) ? -1 : SHARE_NO_REPLY;
}

void share_locks_retry(struct share_server *s)
{
	for (struct map_entry it = { 0 }; s->waiters.n && map_next_entry(&s->waiters, &it);) {
		const struct waiter *w = it.val;
		int rc = try_lock(s, &w->in);

		if (rc && errno == EAGAIN)
			continue;
		share_reply(s, w->unique, rc);
		free(map_del(&s->waiters, it.key));
	}
}

ssize_t share_interrupt(struct share_request *r)
{
	const struct fuse_interrupt_in *in = r->in;
	struct waiter *w = map_del(&r->s->waiters, SHARE_KEY(in->unique));

	if (w)
		share_reply(r->s, w->unique, share_fail(EINTR));
	free(w);
	return SHARE_NO_REPLY;
}

/* POSIX: closing any descriptor of a file releases the process's locks on it. */
ssize_t share_flush(struct share_request *r)
{
	const struct fuse_flush_in *in = r->in;
	const uint64_t key[] = { r->header->nodeid, in->lock_owner };

	owner_drop(r->s, SHARE_KEY(key));
	return 0;
}

/* No flush names the owner of a client's OFD lock. */
void share_locks_release(struct share_server *s, const uint64_t *handle)
{
	for (struct map_entry it = { 0 }; map_next_entry(&s->owners, &it);)
		if (!handle || ((struct owner *)it.val)->handle == *handle)
			owner_drop(s, it.key);
}

/* --- checkpoints: a struct waiter for each lock, with unique 0 if it is held --- */

void share_locks_save(struct share_server *s, struct buf *out)
{
	for (struct map_entry it = { 0 }; map_next_entry(&s->files, &it);) {
		struct waiter w = { .in.lk_flags = FUSE_LK_FLOCK };
		const struct share_file *f = it.val;

		memcpy(&w.in.fh, it.key.p, sizeof w.in.fh);
		w.in.lk.type = f->flocked == LOCK_SH ? F_RDLCK : F_WRLCK;
		if (f->flocked)
			buf_add(out, &w, sizeof w);
	}
	for (struct map_entry it = { 0 }; map_next_entry(&s->owners, &it);) {
		const struct owner *o = it.val;
		struct waiter w = { .in.fh = o->handle };

		memcpy(&w.in.owner, it.key.p + sizeof(uint64_t), sizeof w.in.owner);
		for (size_t i = 0; i < o->held.n; i += sizeof w.in.lk) {
			memcpy(&w.in.lk, o->held.p + i, sizeof w.in.lk);
			buf_add(out, &w, sizeof w);
		}
	}
	for (struct map_entry it = { 0 }; map_next_entry(&s->waiters, &it);)
		buf_add(out, it.val, sizeof(struct waiter));
}

int share_locks_restore(struct share_server *s, struct str saved)
{
	for (struct waiter w; saved.n >= sizeof w; saved = str_drop(saved, sizeof w)) {
		memcpy(&w, saved.p, sizeof w);
		if (w.unique ? waiter_add(s, w) : try_lock(s, &w.in))
			return -1;
	}
	return 0;
}
