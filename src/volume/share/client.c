/* The container's end of a served volume; see share.h. */
#include "volume/share/client.h"

#include "base/clock.h"
#include "base/map_values.h"
#include "os/fd.h"
#include "os/proc.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/uio.h>

struct invalidation {
	uint64_t node;
	uint64_t recall; /* its serial; 0: a reply follows */
	uint32_t session;
	struct fuse_out_header reply;
	struct fuse_write_out written;
};

static bool tell_kernel(const struct client *c, uint64_t unique, int code, const void *p, size_t n)
{
	struct fuse_out_header h = { (uint32_t)(sizeof h + n), code, unique };

	return writev(c->fuse, (struct iovec[]){ { &h, sizeof h }, { (void *)p, n } }, 2) > 0;
}

/* Drops a file's cached pages, then delivers a reply. It is a thread because the kernel first waits
 * for reads in flight, which the main thread has to answer. */
static void *invalidate(void *arg)
{
	const struct client *c = arg;
	struct invalidation i;

	while (fd_read_full(c->invalidations[0], &i, sizeof i) == sizeof i) {
		struct fuse_notify_inval_inode_out all = { .ino = i.node };

		tell_kernel(c, 0, FUSE_NOTIFY_INVAL_INODE, &all, sizeof all);
		if (i.recall)
			fd_write_all(c->recalled[1], &i, sizeof i);
		else
			tell_kernel(c, i.reply.unique, 0, &i.written, i.reply.len - sizeof i.reply);
	}
	return NULL;
}

/* A server can outlive its node's roles, and so not know that the volume was restored elsewhere. */
static void *review(void *arg)
{
	struct client *c = arg;
	struct err e;

	for (;;) {
		clock_sleep_ms(SHARE_REVIEW_MS);
		c->revoked = c->dial(c->ctx, NULL, &e) < 0 && e.code == ESTALE;
	}
	return NULL;
}

void share_fail_pending(struct client *c)
{
	for (struct map_entry it = { 0 }; map_next_entry(&c->pending, &it);) {
		const struct pending *p = it.val;

		if (p->promised)
			share_behind_fail(&c->behind, p->in.nodeid, -EIO);
		else
			tell_kernel(c, p->in.unique, -EIO, NULL, 0);
		free(map_del(&c->pending, it.key));
	}
}

/* --- requests --- */

/* Where a request has the name that it gives to a node; -1: it gives none. */
static int name_offset(uint32_t opcode)
{
	switch (opcode) {
	case FUSE_LOOKUP:
	case FUSE_SYMLINK:
		return 0;
	case FUSE_MKDIR:
	case FUSE_LINK:
	case FUSE_RENAME:
		return 8;
	case FUSE_MKNOD:
	case FUSE_CREATE:
	case FUSE_RENAME2:
		return 16;
	default:
		return -1;
	}
}

static bool is_rename(uint32_t opcode)
{
	return opcode == FUSE_RENAME || opcode == FUSE_RENAME2;
}

static void write_behind(struct client *c, struct pending *p, const struct fuse_write_in *in)
{
	const struct fuse_write_out out = { .size = in->size };

	p->writes = in->fh;
	if (!in->size || c->pending.n >= SHARE_BEHIND_MAX ||
	    in->fh >> 32 != c->request.frame.session ||
	    !share_behind_allows(&c->behind, p->in.nodeid, in))
		return;
	p->promised = in->size;
	share_hints_expire(&c->hints, &p->in);
	tell_kernel(c, p->in.unique, 0, &out, sizeof out);
}

/* Longer names are cut here, and refused by the server. */
static const struct pending *remember(struct client *c)
{
	const struct fuse_lk_in *lock = (void *)c->request.body;
	struct pending *p = c->spare ? c->spare : share_alloc(sizeof *p);
	uint32_t opcode = c->request.header.opcode;

	c->spare = NULL;
	*p = (struct pending){ .in = c->request.header };
	for (int at = name_offset(opcode), i = 0; at >= 0 && i <= is_rename(opcode); i++) {
		memccpy(p->names[i], c->request.body + at, 0, NAME_MAX);
		at += (int)strlen(c->request.body + at) + 1;
	}
	if (is_rename(opcode) || opcode == FUSE_LINK)
		memcpy(&p->second, c->request.body, sizeof p->second);
	if ((opcode == FUSE_SETLK || opcode == FUSE_SETLKW) && lock->lk.type != F_UNLCK)
		p->locks = lock->fh;
	if (opcode == FUSE_WRITE)
		write_behind(c, p, (void *)c->request.body);
	map_put(&c->pending, SHARE_KEY(p->in.unique), p);
	return p;
}

static void forward(struct client *c, uint64_t second)
{
	char *message = (char *)&c->request + sizeof c->request.frame;
	size_t size = c->request.header.len;

	size += share_name_path(&c->names, c->request.header.nodeid, message + size);
	size += share_name_path(&c->names, second, message + size);
	c->request.header.nodeid = share_alias_at_home(&c->aliases, c->request.header.nodeid);
	second = share_alias_at_home(&c->aliases, second);
	if (second)
		memcpy(c->request.body, &second, sizeof second);
	share_send_frame(c, size);
}

/* Without FUSE_DIRECT_IO_ALLOW_MMAP: direct I/O is how the server forbids a mapping. */
static void init(const struct client *c)
{
	const struct fuse_init_out out = {
		.major = 7,
		.minor = 38,
		.max_readahead = SHARE_IO_MAX,
		.flags = FUSE_ASYNC_READ | FUSE_POSIX_LOCKS | FUSE_FLOCK_LOCKS | FUSE_BIG_WRITES |
		         FUSE_DONT_MASK | FUSE_AUTO_INVAL_DATA | FUSE_PARALLEL_DIROPS |
		         FUSE_POSIX_ACL | FUSE_MAX_PAGES | FUSE_HANDLE_KILLPRIV_V2 | FUSE_INIT_EXT,
		.max_background = 64,
		.congestion_threshold = 48,
		.max_write = SHARE_IO_MAX,
		.max_pages = (uint16_t)(SHARE_IO_MAX / getpagesize()),
		.time_gran = 1,
	};

	tell_kernel(c, c->request.header.unique, 0, &out, sizeof out);
}

static void forget_batch(struct client *c, const struct fuse_batch_forget_in *in)
{
	const struct fuse_forget_one *all = (const void *)(in + 1);

	for (uint32_t i = 0; i < in->count; i++)
		share_name_forget(&c->names, all[i].nodeid, all[i].nlookup);
}

static bool answer_from_hints(struct client *c)
{
	const struct fuse_in_header *h = &c->request.header;
	const void *answer = NULL;
	ssize_t n = share_hint_answer(&c->hints, h, c->request.body, clock_mono_ms(), &answer);

	if (n)
		tell_kernel(c, h->unique, n < 0 ? (int)n : 0, answer, n < 0 ? 0 : (size_t)n);
	return n != 0;
}

static void on_request(struct client *c)
{
	const struct fuse_in_header *h = &c->request.header;
	const void *body = c->request.body;
	const struct fuse_release_in *release = body;
	bool needless = false;

	switch (h->opcode) {
	case FUSE_INIT:
		init(c);
		return;
	case FUSE_FORGET:
		share_name_forget(&c->names, h->nodeid,
		                  ((const struct fuse_forget_in *)body)->nlookup);
		return;
	case FUSE_BATCH_FORGET:
		forget_batch(c, body);
		return;
	case FUSE_INTERRUPT:
		if (c->socket >= 0)
			forward(c, 0);
		return;
	case FUSE_FLUSH: /* a close releases locks and waits for write-behind */
		needless = c->socket < 0 ||
		           (!c->lockers.n && !map_get(&c->behind, SHARE_KEY(h->nodeid)));
		break;
	case FUSE_WRITE:
		needless = share_behind_error(&c->behind, h);
		break;
	case FUSE_RELEASE:
	case FUSE_RELEASEDIR:
		map_del(&c->lockers, SHARE_KEY(release->fh));
		map_del(&c->opened, SHARE_KEY(release->fh));
		share_behind_release(&c->behind, h->nodeid, release->fh);
		needless = c->socket < 0;
		break;
	default:
		if (answer_from_hints(c))
			return;
	}
	if (!needless && (c->socket >= 0 || share_connect(c)))
		forward(c, remember(c)->second);
	else
		tell_kernel(c, h->unique, needless ? share_behind_error(&c->behind, h) : -EIO, NULL,
		            0);
}

/* --- replies --- */

/* A lock may guard other files: SQLite opens its log, then locks the index, then asks for the log's
 * size. Attributes alone can be dropped without waiting; pages follow if those have changed. */
static void expire_open_files(const struct client *c)
{
	for (struct map_entry it = { 0 }; map_next_entry(&c->opened, &it);) {
		const struct fuse_notify_inval_inode_out attributes = {
			.ino = map_count(&c->opened, it.key), .off = -1
		};

		tell_kernel(c, 0, FUSE_NOTIFY_INVAL_INODE, &attributes, sizeof attributes);
	}
}

static void note_open(struct client *c, const struct pending *p)
{
	const struct fuse_entry_out *entry = (void *)c->reply.body;
	bool created = p->in.opcode == FUSE_CREATE;
	const struct fuse_open_out *out = (const void *)(entry + created);

	if (created || p->in.opcode == FUSE_OPEN || p->in.opcode == FUSE_OPENDIR)
		map_count_set(&c->opened, SHARE_KEY(out->fh),
		              created ? entry->nodeid : p->in.nodeid);
}

static void on_success(struct client *c, const struct pending *p, size_t size)
{
	struct invalidation i = { .node = p->in.nodeid, .reply = c->reply.header };
	const struct share_renamed *renamed = (void *)c->reply.body;
	const struct fuse_entry_out *entry = (void *)c->reply.body;
	bool appended;

	if (is_rename(p->in.opcode)) {
		share_name_set(&c->names, renamed->at_old, p->in.nodeid, p->names[0], 0);
		share_name_set(&c->names, renamed->at_new, p->second, p->names[1], 0);
		size = 0;
	} else if (p->names[0][0]) {
		share_name_set(&c->names, entry->nodeid, p->in.nodeid, p->names[0], 1);
		share_name_describe(&c->names, entry->nodeid, entry->attr.ino, entry->attr.mode);
	}
	note_open(c, p);
	if (p->locks && !map_count(&c->lockers, SHARE_KEY(p->locks))) {
		map_count_set(&c->lockers, SHARE_KEY(p->locks), 1);
		expire_open_files(c);
	}
	memcpy(&i.written, c->reply.body, sizeof i.written);
	appended = p->in.opcode == FUSE_WRITE && i.written.padding == SHARE_APPENDED;
	if (!p->locks && !appended)
		tell_kernel(c, p->in.unique, 0, c->reply.body, size);
	else if (size > sizeof i.written || write(c->invalidations[1], &i, sizeof i) != sizeof i)
		tell_kernel(c, p->in.unique, -EIO, NULL, 0);
}

static void on_promised(struct client *c, const struct pending *p, const struct fuse_write_out *out)
{
	int error = c->reply.header.error;

	if (error || out->size != p->promised)
		share_behind_fail(&c->behind, p->in.nodeid,
		                  !error || error == -ENOSPC || error == -EDQUOT ? -ENOSPC : -EIO);
	else if (out->padding != SHARE_STREAMING)
		share_behind_permit(&c->behind, p->in.nodeid, p->writes, false);
}

/* If the pipe is full, the server gives up waiting. */
static void on_recall(struct client *c, const struct share_recall *r)
{
	const struct invalidation i = { .node = r->node,
		                        .recall = r->serial,
		                        .session = c->request.frame.session };

	c->hints.file_until_ms = 0;
	if (i.recall)
		(void)!write(c->invalidations[1], &i, sizeof i);
}

static void confirm_recall(struct client *c)
{
	struct invalidation i;

	if (read(c->recalled[0], &i, sizeof i) != sizeof i || c->socket < 0 ||
	    i.session != c->request.frame.session)
		return;
	c->request.header = (struct fuse_in_header){
		.len = sizeof c->request.header + sizeof(struct share_recall),
		.opcode = FUSE_NOTIFY_REPLY,
	};
	memcpy(c->request.body, &(struct share_recall){ i.node, i.recall },
	       sizeof(struct share_recall));
	forward(c, 0);
}

void share_on_reply(struct client *c)
{
	const struct fuse_write_out *written = (void *)c->reply.body;
	const struct fuse_out_header *h = &c->reply.header;
	struct pending *p = map_del(&c->pending, SHARE_KEY(h->unique));
	int error;

	share_alias_reply(&c->aliases, p ? p->in.opcode : 0, c->reply.body, h->len - sizeof *h);
	if (!h->unique && h->len == sizeof *h + sizeof(struct share_recall))
		on_recall(c, (void *)c->reply.body);
	else if (!h->unique)
		share_hint_store(&c->hints, str_make(c->reply.body, h->len - sizeof *h),
		                 c->heard_ms);
	if (!p)
		return;
	share_hints_expire(&c->hints, &p->in);
	error = h->error ? h->error : share_behind_error(&c->behind, &p->in);
	if (p->writes && !error && !p->promised)
		share_behind_permit(&c->behind, p->in.nodeid, p->writes,
		                    written->padding == SHARE_STREAMING);
	if (p->promised)
		on_promised(c, p, written);
	else if (!error)
		on_success(c, p, h->len - sizeof *h);
	else if (!tell_kernel(c, h->unique, error, NULL, 0))
		tell_kernel(c, h->unique, -EIO, NULL, 0);
	free(c->spare);
	c->spare = p;
}

void share_forward(int fuse, share_dial_fn *dial, const void *ctx)
{
	static struct client *c; /* the other threads use it until the exit */

	c = share_alloc(sizeof *c);
	c->fuse = fuse;
	c->socket = -1;
	c->dial = dial;
	c->ctx = ctx;
	share_name_set(&c->names, FUSE_ROOT_ID, 0, ".", 1);
	if (fd_nonblock(fuse, true) || pipe2(c->invalidations, O_CLOEXEC) ||
	    fd_nonblock(c->invalidations[1], true) || pipe2(c->recalled, O_CLOEXEC) ||
	    proc_thread(invalidate, c) || proc_thread(review, c))
		return;
	for (;;) {
		struct pollfd fds[] = { { fuse, c->to_send ? 0 : POLLIN, 0 },
			                { c->socket, c->to_send ? POLLIN | POLLOUT : POLLIN, 0 },
			                { c->recalled[0], c->to_send ? 0 : POLLIN, 0 } };

		poll(fds, 3, c->socket < 0 ? -1 : SHARE_BEAT_MS);
		if (fds[0].revents & POLLERR)
			return;
		if (c->socket >= 0)
			share_tend(c, fds[1].revents);
		if (fds[0].revents && !c->to_send &&
		    read(fuse, (char *)&c->request + sizeof c->request.frame, SHARE_MESSAGE_MAX) >
		            0)
			on_request(c);
		if (fds[2].revents && !c->to_send)
			confirm_recall(c);
	}
}
