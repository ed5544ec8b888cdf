/* Deletes what was put aside. Accounts take turns, so that one's millions of files do not keep the
 * room of the others from coming back. */
#include "runtime/runtime.h"

#include "base/clock.h"
#include "base/map_values.h"
#include "base/rand.h"
#include "os/fd.h"
#include "os/path.h"
#include "os/quota.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>

#define TRASH_DIR "fs/trash"
#define TURN_MS   250

struct item {
	const char *dir, *name;
};
DEFINE_LIST(items, struct item);

struct round {
	struct runtime *rt;
	struct arena a;
	struct map owners; /* login -> struct items; "" has what is nobody's */
	bool is_unfinished, has_failed;
	struct err *e;
};

/* `owner` is STR_NONE if the names say whose they are. */
static void collect(struct round *r, const char *dir, struct str owner)
{
	struct strs names;
	struct err why;

	if (path_list(&r->a, r->rt->data, dir, &names, &why)) {
		if (why.code != ENOENT)
			r->has_failed = err_set(r->e, why.code, "%s", why.msg);
		return;
	}
	for (size_t i = 0; i < names.n; i++) {
		struct str whose = owner.p ? owner : path_aside_owner(names.v[i]);
		struct items *its = map_get(&r->owners, whose);

		if (strcmp(dir, TRASH_DIR) != 0 && !str_starts(names.v[i], STR(PATH_ASIDE)))
			continue;
		if (!its)
			map_put(&r->owners, whose, its = arena_new(&r->a, struct items));
		ARENA_APPEND(&r->a, its, ((struct item){ dir, names.v[i].p }));
	}
}

static void collect_all(struct round *r)
{
	static const char *const dirs[] = { TRASH_DIR,   "containers", "fs/containers",
		                            "fs/layers", "fs/build",   "blobs/sha256" };
	struct strs accounts = { 0 };

	for (size_t i = 0; i < sizeof dirs / sizeof *dirs; i++)
		collect(r, dirs[i], STR_NONE);
	r->has_failed |= runtime_volume_list(&r->a, r->rt, STR_NONE, &accounts, r->e) != 0;
	for (size_t i = 0; i < accounts.n; i++)
		collect(r, arena_printf(&r->a, "fs/volumes/%.*s", STR_ARG(accounts.v[i])).p,
		        accounts.v[i]);
}

static int item_delete(struct round *r, struct item it, int64_t until_ms, struct err *e)
{
	auto_fd dir = path_open(r->rt->data, it.dir, O_RDONLY | O_DIRECTORY, 0, e);
	auto_fd tree = openat(dir, it.name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
	uint32_t project = r->rt->quotas && tree >= 0 ? quota_project(tree) : 0;

	if (strcmp(it.dir, "containers") == 0 && flock(tree, LOCK_EX | LOCK_NB) &&
	    errno == EWOULDBLOCK)
		return 0; /* runtime_logs_hold() */
	fd_close(&tree);
	if (dir < 0 || path_remove_tree_until(dir, it.name, until_ms, e))
		return -1;
	quota_forget(dir, project);
	return 0;
}

/* It begins anywhere, so that no large tree is always ahead of the owner's small ones. */
static void turn(struct round *r, const struct items *its)
{
	int64_t until_ms = clock_mono_ms() + TURN_MS;
	size_t first = rand_u64() % its->n;
	bool is_over = false;

	for (size_t i = 0; i < its->n && !is_over; i++) {
		struct err why = { 0 };

		if (item_delete(r, its->v[(first + i) % its->n], until_ms, &why) &&
		    why.code != ETIMEDOUT)
			r->has_failed = err_set(r->e, why.code, "%s", why.msg);
		else if (why.code == ETIMEDOUT || clock_mono_ms() >= until_ms)
			is_over = true;
	}
	r->is_unfinished |= is_over;
}

int runtime_empty_trash(struct runtime *rt, struct err *e)
{
	auto_fd lock = path_open(rt->data, TRASH_DIR, O_RDONLY | O_DIRECTORY, 0, e);
	struct round r;

	if (lock < 0)
		return -1;
	if (flock(lock, LOCK_EX | LOCK_NB)) /* each round of the one at work looks again */
		return 0;
	do {
		const struct items *its;

		r = (struct round){ .rt = rt, .e = e };
		collect_all(&r);
		for (size_t at = 0; (its = map_next_value(&r.owners, &at));)
			turn(&r, its);
		map_release(&r.owners);
		arena_release(&r.a);
	} while (r.is_unfinished);
	return r.has_failed ? -1 : 0;
}
