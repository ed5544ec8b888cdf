#include "volume/sync/client.h"

#include "os/path.h"
#include "volume/sync/walk.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>

#define FLUSH_BYTES (32 << 20) /* sent in vain at most, when the disk is full */

void sync_listing_release(struct sync_listing *l)
{
	map_release(&l->index);
	arena_release(&l->arena);
	*l = (struct sync_listing){ 0 };
}

static int listing_add(void *ctx, const struct sync_message *entry, struct err *e)
{
	struct sync_listing *l = ctx;

	(void)e;
	l->v = arena_more(&l->arena, l->v, l->n, sizeof *l->v);
	l->v[l->n] = *entry;
	l->v[l->n].path = arena_str(&l->arena, entry->path);
	l->v[l->n].data = arena_str(&l->arena, entry->data);
	l->v[l->n].digest = arena_str(&l->arena, entry->digest);
	map_count_set(&l->index, entry->path, ++l->n);
	return 0;
}

const struct sync_message *sync_listing_find(const struct sync_listing *l, struct str path)
{
	size_t at = map_count(&l->index, path);

	return at ? &l->v[at - 1] : NULL;
}

/* A root that is a link stands for its target, as the source of a bind does. */
int sync_list_local(struct str root, struct str excludes, struct sync_listing *out, struct err *e)
{
	const struct sync_walk walk = { root, excludes, listing_add, .ctx = out };
	char real[PATH_MAX];

	if (!realpath(arena_cstr(&out->arena, root), real))
		return err_sys(e, "cannot read %.*s", STR_ARG(root));
	if (sync_walk(&walk, AT_FDCWD, real, e))
		return -1;
	return out->n ? 0 : err_set(e, EINVAL, "%.*s is not a file or a directory", STR_ARG(root));
}

int sync_list_remote(struct sync_stream *s, struct str root, struct str excludes,
                     struct sync_listing *out, struct err *e)
{
	struct sync_message m = { .kind = SYNC_LIST, .path = root, .data = excludes };

	return sync_ask(s, &m, listing_add, out, e);
}

static bool is_link_of_container(const struct sync_message *entry)
{
	return entry && S_ISLNK(entry->mode) && entry->writer == WRITER_CONTAINER;
}

/* A link without a mark is sent again, and so gets one. */
static bool is_same(const struct sync_message *x, const struct sync_message *y)
{
	if (is_link_of_container(y))
		return false;
	if (S_ISREG(x->mode))
		return x->mode == y->mode && x->size == y->size && x->mtime_ns == y->mtime_ns;
	return (x->mode & S_IFMT) == (y->mode & S_IFMT) && str_eq(x->data, y->data);
}

struct sync_plan sync_compare(struct arena *a, const struct sync_listing *old,
                              const struct sync_listing *now, bool prune)
{
	struct sync_plan plan = { .send = arena_array(a, now->n, sizeof(void *)) };

	for (size_t i = old->n; prune && i-- > 0;)
		if (!map_count(&now->index, old->v[i].path))
			strs_add(a, &plan.prune, old->v[i].path);
	for (const struct sync_message *entry = now->v; entry < now->v + now->n; entry++) {
		size_t at = map_count(&old->index, entry->path);

		if (at && is_same(entry, &old->v[at - 1])) {
			plan.unchanged += !S_ISDIR(entry->mode);
		} else {
			plan.send[plan.n++] = entry;
			plan.bytes += entry->size;
		}
	}
	return plan;
}

static bool is_changed(const struct sync_message *file, bool if_unknown)
{
	if (!file || !S_ISREG(file->mode))
		return false;
	return file->writer == WRITER_UNKNOWN ? if_unknown : file->writer != WRITER_SYNC;
}

struct strs sync_find_changed(struct arena *a, struct sync_plan *plan,
                              const struct sync_listing *there, bool spare)
{
	struct strs changed = { 0 };
	size_t sent = 0, pruned = 0;

	for (size_t i = 0; i < plan->n; i++) {
		const struct sync_message *m = plan->send[i];
		bool found = is_changed(sync_listing_find(there, m->path), spare);

		if (found)
			strs_add(a, &changed, m->path);
		if (found && spare)
			plan->bytes -= m->size;
		else
			plan->send[sent++] = m;
	}
	for (size_t i = 0; i < plan->prune.n; i++) {
		const struct sync_message *m = sync_listing_find(there, plan->prune.v[i]);

		if (!is_link_of_container(m) && (!spare || !is_changed(m, true)))
			plan->prune.v[pruned++] = plan->prune.v[i];
	}
	plan->n = sent;
	plan->prune.n = pruned;
	plan->spare = spare;
	return changed;
}

struct push {
	struct sync_stream *stream;
	struct sync_totals *totals;
	sync_progress_fn *progress;
	int64_t planned, sent, flushed;
	char *chunk;
};

static int flush(struct push *p, struct err *e)
{
	struct sync_message m = { .kind = SYNC_FLUSH };

	if (sync_ask(p->stream, &m, NULL, NULL, e))
		return -1;
	p->totals->deleted += m.size;
	p->flushed = p->sent;
	return 0;
}

static int send_file(struct push *p, const struct sync_plan *plan, struct sync_message m,
                     struct err *e)
{
	auto_arena a = ARENA_INIT;
	const char *path = arena_printf(&a, "%.*s%s", STR_ARG(plan->from), m.path.p + plan->to.n).p;
	auto_fd fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);

	if (fd < 0)
		return errno == ENOENT ? 0 : err_sys(e, "cannot read %s", path);
	do {
		ssize_t n = fd_read_full(fd, p->chunk, SYNC_DATA_MAX);

		if (n < 0)
			return err_sys(e, "cannot read %s", path);
		m.kind = n == SYNC_DATA_MAX ? SYNC_DATA : SYNC_ENTRY;
		m.data = str_make(p->chunk, (size_t)n);
		p->sent += n;
		if (sync_send(p->stream, &m, e) ||
		    (p->sent - p->flushed >= FLUSH_BYTES && flush(p, e)))
			return -1;
		if (p->progress)
			p->progress(p->sent, p->planned);
	} while (m.kind == SYNC_DATA);
	return 0;
}

int sync_push(struct sync_stream *s, const struct sync_plan *plan, sync_progress_fn *progress,
              struct sync_totals *totals, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct push p = { s, totals, progress, plan->bytes,
		          .chunk = arena_alloc(&a, SYNC_DATA_MAX) };

	for (size_t i = 0; i < plan->prune.n; i++) {
		const struct sync_message m = { .kind = SYNC_PRUNE,
			                        .path = plan->prune.v[i],
			                        .spare = plan->spare };

		if (sync_send(s, &m, e))
			return -1;
	}
	for (size_t i = 0; i < plan->n; i++) {
		struct sync_message m = *plan->send[i];

		m.spare = plan->spare;
		if (m.kind == SYNC_ENTRY && S_ISREG(m.mode) ? send_file(&p, plan, m, e)
		                                            : sync_send(s, &m, e))
			return -1;
		totals->files += !S_ISDIR(m.mode);
	}
	totals->bytes += p.sent;
	return flush(&p, e);
}
