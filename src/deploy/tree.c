#include "deploy/tree.h"

#include "base/budget.h"
#include "base/clock.h"
#include "model/volume/binds.h"

#include <errno.h>
#include <sys/stat.h>

struct str tree_path(struct remote *dc, const char *below)
{
	return arena_printf(dc->a, PROJECTS_PATH "/%s%s", dc->project, below);
}

const char *tree_shown_path(struct remote *dc, const char *live)
{
	const char *top = dc->origin ?: tree_path(dc, "/" PROJECT_FILES).p;

	return path_is_within(live, top) ? arena_printf(dc->a, ".%s", live + strlen(top)).p : live;
}

int tree_connect(struct remote *dc, struct err *e)
{
	if (dc->tree.write)
		return 0;
	return dc->open(dc, "POST", STR("/triton/binds/sync?lazy=1"), STR_NONE, e)
	               ?: sync_stream_take(dc->http, &dc->tree, e);
}

/* After a failure, the rest of the answer may still be on its way. */
static int ask(struct remote *dc, struct sync_message *m, sync_entry_fn *each, void *ctx,
               struct err *e)
{
	if (tree_connect(dc, e) == 0 && sync_ask(&dc->tree, m, each, ctx, e) == 0)
		return 0;
	sync_disconnect(&dc->tree);
	return -1;
}

struct listing {
	struct sync_message asked;
	sync_entry_fn *each;
	void *ctx;
};

static int entry_pass(void *ctx, const struct sync_message *found, struct err *e)
{
	const struct listing *l = ctx;
	struct sync_message entry = *found;

	entry.path = str_drop(found->path, l->asked.path.n);
	entry.hashes = l->asked.hashes;
	return budget_check(e) ?: l->each(l->ctx, &entry, e);
}

int tree_list(struct remote *dc, struct sync_message m, sync_entry_fn *each, void *ctx,
              struct err *e)
{
	m.kind = SYNC_LIST;
	return ask(dc, &m, entry_pass, &(struct listing){ m, each, ctx }, e);
}

static int data_add(void *out, const struct sync_message *m, struct err *e)
{
	buf_str(out, m->data);
	return buf_ok(out) ? budget_check(e) : err_set(e, EFBIG, "it is too large");
}

int tree_fetch(struct remote *dc, struct str path, struct buf *out, struct err *e)
{
	return ask(dc, &(struct sync_message){ SYNC_READ, .path = path }, data_add, out, e);
}

int tree_has(struct remote *dc, const char *path, struct err *e)
{
	struct sync_message m = { SYNC_STAT, .path = str_of(path) };

	return ask(dc, &m, NULL, NULL, e) ?: m.mode != 0;
}

int tree_send(struct remote *dc, const struct sync_message *change, struct err *e)
{
	return tree_connect(dc, e) ?: sync_send(&dc->tree, change, e);
}

int tree_await(struct remote *dc, struct err *e)
{
	return ask(dc, &(struct sync_message){ .kind = SYNC_FLUSH }, NULL, NULL, e);
}

int tree_store(struct remote *dc, struct str path, struct str bytes, struct err *e)
{
	struct sync_message m = { .path = path,
		                  .mode = S_IFREG | 0600,
		                  .mtime_ns = clock_wall_ns() };

	for (struct str rest = bytes; rest.n; rest = str_drop(rest, SYNC_DATA_MAX)) {
		m.kind = rest.n > SYNC_DATA_MAX ? SYNC_DATA : SYNC_ENTRY;
		m.data = str_head(rest, SYNC_DATA_MAX);
		if (tree_send(dc, &m, e))
			return -1;
	}
	return tree_await(dc, e);
}

int tree_directory_ensure(struct remote *dc, const struct operation_directory *it, struct err *e)
{
	const struct sync_message m = { SYNC_ENTRY, it->path, .mode = S_IFDIR | 0755, it->uid,
		                        it->gid };
	int exists = tree_has(dc, arena_cstr(dc->a, it->path), e);

	if (exists)
		return exists < 0 ? -1 : 0;
	return tree_send(dc, &m, e) ?: tree_await(dc, e);
}
