/* The staging directories of node/volume/transfer.h. */
#include "node/volume/transfer.h"

#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/rand.h"
#include "model/volume/binds.h"
#include "model/volume/volume_restore.h"
#include "model/volume/volume_standby.h"
#include "node/volume/removed.h"
#include "node/volume/shares.h"
#include "os/path.h"
#include "os/proc.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>

#define REPLACED_KEEP_NS NS_PER_DAY

struct tree_paths tree_paths_of(struct arena *a, enum tree_kind kind, struct str account,
                                struct str id, struct str name)
{
	static const char *const staged[] = { "volumes", "containers", "logs", "checkpoints" };
	const char *homes[] = { arena_printf(a, "fs/volumes/%.*s", STR_ARG(account)).p,
		                "fs/containers", "containers",
		                arena_printf(a, CHECKPOINTS_DIR "/%.*s", STR_ARG(account)).p };

	return (struct tree_paths){
		.name = arena_cstr(a, name),
		.home = homes[kind],
		.staging = arena_printf(a, STAGING_DIR "/%.*s/%s", STR_ARG(id), staged[kind]).p,
	};
}

int staging_lock(struct node_role *n, struct str id, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_fd dir = path_mkdirs(n->rt.data, arena_printf(&a, STAGING_DIR "/%.*s", STR_ARG(id)).p,
	                          0700, e);
	auto_fd lock = dir < 0 ? -1 : path_open(dir, "lock", O_RDWR | O_CREAT, 0600, e);

	if (lock >= 0 && flock(lock, LOCK_EX | LOCK_NB))
		return err_set(e, EAGAIN, "an earlier copy has not ended yet");
	if (lock >= 0 && ftruncate(lock, 0))
		return err_sys(e, "empty the lock of a staging directory");
	return fd_take(&lock);
}

void staging_note_holder(int lock, pid_t pid)
{
	if (fd_write_all(lock, &pid, sizeof pid))
		log_warn("the receiver of a copy could not be noted", L("error", strerror(errno)));
}

bool staging_kill_holder(struct node_role *n, struct str id)
{
	auto_arena a = ARENA_INIT;
	const char *path = arena_printf(&a, STAGING_DIR "/%.*s/lock", STR_ARG(id)).p;
	auto_fd lock = path_open(n->rt.data, path, O_RDONLY, 0, NULL), holder = -1;
	pid_t pid;

	if (lock < 0 || read(lock, &pid, sizeof pid) != sizeof pid)
		return false;
	holder = proc_pidfd(pid, NULL); /* first: the lock then vouches for it */
	if (flock(lock, LOCK_EX | LOCK_NB) == 0)
		return false;
	proc_pidfd_signal(holder, SIGKILL, NULL);
	return true;
}

/* Replaces to/name. ENOENT, and no change, without from/name. */
static int relocate(struct node_role *n, const char *from, const char *to, const char *name,
                    struct err *e)
{
	auto_arena a = ARENA_INIT;
	const char *old = arena_printf(&a, "%s/%s", from, name).p;
	auto_fd dir = -1;

	if (faccessat(n->rt.data, old, F_OK, 0))
		return err_sys(e, "look for %s", old);
	dir = path_mkdirs(n->rt.data, to, 0700, e);
	if (dir < 0 || path_put_aside(dir, name, e))
		return -1;
	return renameat(n->rt.data, old, dir, name) ? err_sys(e, "move %s to %s", old, to) : 0;
}

int staging_install(struct node_role *n, const struct tree_paths *p, struct err *e)
{
	return relocate(n, p->staging, p->home, p->name, e);
}

int staging_retire(struct node_role *n, const struct tree_paths *p, struct err *e)
{
	auto_arena a = ARENA_INIT;

	if (faccessat(n->rt.data, arena_printf(&a, "%s/%s", p->staging, p->name).p, F_OK, 0) == 0)
		return 0; /* this is a later one of that name */
	return relocate(n, p->home, p->staging, p->name, e) && e->code != ENOENT ? -1 : 0;
}

int staging_retain(struct node_role *n, struct view_txn *t, enum tree_kind kind, struct str account,
                   struct str name, struct err *e)
{
	auto_arena a = ARENA_INIT;
	const struct migration *last = NULL;
	struct migrations all = { 0 };
	struct tree_paths p;

	if (view_list(t, &a, key_prefix(&a, KEY_MIGRATION, account), migration_fields,
	              sizeof *all.v, &all, e))
		return -1;
	for (const struct migration *m = all.v; !last && m < all.v + all.n; m++)
		if (pairs_get(kind == TREE_VOLUME ? &m->volumes : &m->containers, name))
			last = m;
	if (last && last->held && str_eq(last->target, n->id))
		return 1;
	if (kind == TREE_VOLUME && removed_set_aside(n, t, account, name, e))
		return -1;
	if (!last || !last->switched || !str_eq(last->source, n->id))
		return 0;
	p = tree_paths_of(&a, kind, account, last->id, name);
	return staging_retire(n, &p, e);
}

static int trash(struct node_role *n, struct arena *a, const char *dir, struct str name,
                 struct err *e)
{
	const char *from = arena_printf(a, "%s/%s", dir, name.p).p;
	const char *to = arena_printf(a, "fs/trash/%016llx", (unsigned long long)rand_u64()).p;

	return renameat(n->rt.data, from, n->rt.data, to) ? err_sys(e, "remove %s", from) : 0;
}

/* Puts the project's folder where a project without one has its files. `dir` holds a tree. */
static int folder_graft(int dir, struct str project, struct str folder, struct err *e)
{
	auto_arena a = ARENA_INIT;
	size_t slash = (size_t)str_rfind(folder, '/');
	const char *above = arena_printf(&a, "_data%.*s", STR_ARG(str_head(folder, slash))).p;
	auto_fd parent = path_open(dir, above, O_PATH | O_DIRECTORY, 0, e), own = -1;
	const char *name = arena_cstr(&a, str_drop(folder, slash + 1));

	if (parent < 0)
		return path_is_absent(e->code) ? 0 : -1;
	if (fstatat(parent, name, &(struct stat){ 0 }, AT_SYMLINK_NOFOLLOW) && errno == ENOENT)
		return 0;
	own = path_mkdirs(dir, arena_printf(&a, "_data" PROJECTS_PATH "/%s", project.p).p, 0755, e);
	if (own < 0)
		return -1;
	if (renameat(parent, name, own, PROJECT_FILES) && errno != ENOTEMPTY && errno != EEXIST)
		return err_sys(e, "take the folder of %s out of the tree", project.p);
	return 0;
}

/* A project's own volume has no directory "deploy", so staged files that have one are a tree. */
int staging_narrow(struct node_role *n, const struct tree_paths *p, const struct volume_restore *r,
                   struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str project = arena_str(&a, volume_name_project(str_of(p->name)));
	const char *path = arena_printf(&a, "%s/%s", p->staging, p->name).p;
	auto_fd dir = -1, projects = -1, own = -1, rest = -1;

	if (!project.n)
		return 0;
	dir = path_open(n->rt.data, path, O_PATH | O_DIRECTORY, 0, e);
	if (dir >= 0 && r->folder.n && str_starts(r->snapshot, STR(BIND_TREE "@")) &&
	    folder_graft(dir, project, r->folder, e))
		return -1;
	projects = dir < 0 ? -1 : path_open(dir, "_data" PROJECTS_PATH, O_PATH | O_DIRECTORY, 0, e);
	if (projects < 0)
		return path_is_absent(e->code) ? 0 : -1;
	path = arena_printf(&a, "%s/.rest-%s", p->staging, rand_hex(&a, 16).p).p;
	if ((own = path_mkdirs(projects, project.p, 0755, e)) < 0 ||
	    (rest = path_mkdirs(n->rt.data, path, 0700, e)) < 0)
		return -1;
	if (renameat(projects, project.p, dir, "own") || renameat(dir, "_data", rest, "tree") ||
	    renameat(dir, "own", dir, "_data"))
		return err_sys(e, "take the files of %.*s out of the tree", STR_ARG(project));
	return 0;
}

/* Tree by tree, so that their project quotas are released. */
static int discard(struct node_role *n, struct str id, struct err *e)
{
	auto_fd lock = staging_lock(n, id, e);
	auto_arena a = ARENA_INIT;
	struct strs names;

	if (lock < 0 && e->code != ENOSPC)
		return e->code == EAGAIN ? 0 : -1;
	for (enum tree_kind kind = 0; kind < TREE_KINDS; kind++) {
		const char *dir = tree_paths_of(&a, kind, STR(""), id, STR("")).staging;

		path_list(&a, n->rt.data, dir, &names, NULL);
		for (size_t i = 0; i < names.n; i++)
			if (trash(n, &a, dir, names.v[i], e))
				return -1;
	}
	return trash(n, &a, STAGING_DIR, id, e);
}

static int add_replaced(struct view_txn *t, struct arena *a, struct strs *needed, struct err *e)
{
	struct volume_restores all = { 0 };

	if (view_list(t, a, STR(KEY_RESTORE "/"), volume_restore_fields, sizeof *all.v, &all, e))
		return -1;
	for (const struct volume_restore *r = all.v; r < all.v + all.n; r++)
		if (!r->installed || agreed_known_ns() - r->origin_installed.ns < REPLACED_KEEP_NS)
			strs_add(a, needed, r->kept);
	return 0;
}

void staging_sweep(struct node_role *n, struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	struct migrations all = { 0 };
	struct volume_standbys standbys = { 0 };
	struct strs ids, needed = { 0 };
	struct err e;

	share_checkpoints_sweep(n, t);
	if (path_list(&a, n->rt.data, STAGING_DIR, &ids, &e) || !ids.n ||
	    add_replaced(t, &a, &needed, &e) ||
	    view_list(t, &a, STR(KEY_STANDBY "/"), volume_standby_fields, sizeof *standbys.v,
	              &standbys, &e) ||
	    view_list(t, &a, STR(KEY_MIGRATION "/"), migration_fields, sizeof *all.v, &all, &e))
		return;
	for (size_t i = 0; i < standbys.n; i++)
		if (str_eq(standbys.v[i].node, n->id))
			strs_add(&a, &needed, standbys.v[i].id);
	for (const struct migration *m = all.v; m < all.v + all.n; m++) {
		if ((m->switched && str_eq(m->source, n->id)) ||
		    (migration_is_pending(m) && str_eq(m->target, n->id)))
			strs_add(&a, &needed, m->id);
		else if (strs_has(&ids, m->id))
			staging_kill_holder(n, m->id);
	}
	for (size_t i = 0; i < ids.n; i++)
		if (!strs_has(&needed, ids.v[i]) && discard(n, ids.v[i], &e))
			log_failed("a staging directory could not be removed", &e,
			           L("id", ids.v[i]));
}
