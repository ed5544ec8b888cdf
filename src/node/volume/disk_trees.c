#include "node/volume/disk_trees.h"

#include "base/map_values.h"
#include "codec/rec.h"
#include "model/container/sizing.h"
#include "model/container/vm.h"
#include "model/door/door.h"
#include "model/volume/drbd_volume.h"
#include "model/volume/share.h"
#include "node/child.h"
#include "os/fd.h"
#include "os/path.h"
#include "os/quota.h"
#include "runtime/jsonlog.h"
#include "runtime/sizes.h"
#include "sched/disk_shares.h"
#include "store/view_records.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/param.h>

#define INODE_BYTES 512 /* which no quota counts */
#define ACCOUNT_SHARE                                                              \
	8 /* of the full ones, so that no account keeps the others out of the list \
	   */

/* A subset of container_fields. */
static const struct field whereabouts_fields[] = {
	FIELD(4, container, node, "node", 0),
	FIELD(20, container, want, "want", 0),
	FIELD_END,
};

static struct str tree_path(struct arena *a, struct str account, const struct disk_tree *it)
{
	return it->is_volume ? key_make(a, "fs/volumes", account, it->name)
	                     : key_make(a, "fs/containers", it->name);
}

static int tree_open(struct node_role *n, struct str account, const struct disk_tree *it)
{
	auto_arena a = ARENA_INIT;

	return path_open(n->rt.data, tree_path(&a, account, it).p, O_RDONLY | O_DIRECTORY, 0, NULL);
}

static int log_dir_open(struct node_role *n, const struct disk_tree *it)
{
	auto_arena a = ARENA_INIT;

	return path_open(n->rt.data, key_make(&a, "containers", it->name).p, O_PATH | O_DIRECTORY,
	                 0, NULL);
}

/* --- listing --- */

static void tree_add(struct node_role *n, struct arena *a, struct str account, struct disk_tree it,
                     struct disk_trees *out)
{
	auto_fd logs = it.is_volume ? -1 : log_dir_open(n, &it);
	auto_fd dir = tree_open(n, account, &it);
	struct quota q;

	if (dir < 0 && logs < 0)
		return;
	if (logs >= 0)
		it.log_bytes = jsonlog_bytes(logs);
	if (n->rt.quotas && quota_get(dir, &q)) {
		it.bytes = q.bytes + q.files * INODE_BYTES;
		it.files = q.files;
		/* A smaller package's disk comes with the next start. */
		if (it.is_running)
			it.ceiling = MAX(it.ceiling, q.max_bytes);
	}
	it.name = arena_str(a, it.name);
	ARENA_APPEND(a, out, it);
}

static struct disk_tree tree_of_container(struct node_role *n, const struct container *c)
{
	const struct local *l = map_get(&n->locals, c->id);
	struct disk_tree it = { .name = c->id,
		                .is_running = l && l->phase == RUNNING,
		                .is_exempt = c->held || !l || l->phase != RUNNING,
		                .fills_ceiling = container_is_vm(c),
		                .ceiling = sizing_disk(c) };
	auto_arena a = ARENA_INIT;

	if (it.is_running && c->mounts.n && !n->rt.quotas)
		it.cpu_ns = cgroup_cpu_ns(&n->rt.cgroups, arena_cstr(&a, c->id));
	return it;
}

struct disk_trees disk_trees_read(struct node_role *n, struct view_txn *t, struct arena *a,
                                  struct str account, bool *is_active)
{
	auto_arena keys = ARENA_INIT;
	auto_records containers = view_records(t, key_prefix(&keys, KEY_CONTAINER, account),
	                                       whereabouts_fields, NULL);
	auto_records volumes =
		view_records(t, key_prefix(&keys, KEY_VOLUME, account), volume_fields, NULL);
	struct disk_trees out = { 0 };
	struct container c;
	struct volume v;

	*is_active = false;
	while (RECORDS_NEXT(&containers, &c)) {
		*is_active |= c.want == WANT_RUNNING;
		if (str_eq(c.node, n->id) &&
		    rec_decode(&containers.a, containers.val, container_fields, &c, NULL) == 0 &&
		    str_is_hex(c.id, 64) && !container_is_door(&c))
			tree_add(n, a, account, tree_of_container(n, &c), &out);
	}
	/* The books count a volume with two copies, and one that is being filled from a snapshot.
	 */
	while (RECORDS_NEXT(&volumes, &v))
		if (str_eq(v.node, n->id) && path_is_name(v.name) &&
		    !volume_type_of(&v.options).n && !volume_booked_bytes(&v))
			tree_add(n, a, account,
			         (struct disk_tree){ .name = v.name,
			                             .is_volume = true,
			                             .is_exempt = v.hold.n,
			                             .ceiling = volume_quota(&v) },
			         &out);
	return out;
}

int disk_trees_count(struct node_role *n, struct str account, const struct disk_trees *all)
{
	const struct node_child child = { .keep = { n->rt.data },
		                          .cgroups = &n->rt.cgroups,
		                          .dies_with_node = true,
		                          .channel = SOCK_STREAM };
	auto_arena a = ARENA_INIT;
	struct strs paths = { 0 };
	int end = -1;

	if (node_fork(child, &end, NULL) != 0)
		return end;
	for (const struct disk_tree *it = all->v; it < all->v + all->n; it++)
		strs_add(&a, &paths,
		         key_make(&a, tree_path(&a, account, it).p,
		                  str_of(it->is_volume ? "_data" : "upper")));
	sizes_count_allocated(&n->rt, account, &paths, end);
	_exit(0);
}

/* --- limiting --- */

/* Each change of a quota takes the disk's journal, so an eighth of the room may stay unused or be
 * exceeded, while more than that is left. */
static bool is_close(int64_t has, int64_t wants, int64_t used, int64_t ceiling)
{
	return has == wants ||
	       (wants < ceiling && has <= ceiling && llabs(has - wants) < (wants - used) / 8);
}

static void tree_limit(struct node_role *n, struct str account, const struct disk_tree *it,
                       int64_t room, int64_t files)
{
	auto_fd dir = tree_open(n, account, it);
	int64_t ceiling, max_bytes, max_files;
	struct quota q;

	if (!quota_get(dir, &q))
		return;
	ceiling = it->ceiling ?: MAX(q.max_bytes, q.max_files * QUOTA_BYTES_PER_FILE);
	room -= MIN(room, MAX(q.bytes + q.files * INODE_BYTES - it->bytes, 0));
	max_bytes = quota_with_room(ceiling, q.bytes, room, it->is_volume ? 0 : CONTAINER_DISK_MIN);
	max_files = ceiling / QUOTA_BYTES_PER_FILE;
	if (it->ceiling && files < max_files - q.files)
		max_files = q.files + MAX(files, 1);
	if (!is_close(q.max_bytes, max_bytes, q.bytes, ceiling) ||
	    !is_close(q.max_files, max_files, q.files, ceiling / QUOTA_BYTES_PER_FILE))
		quota_limit_tree(dir, max_bytes, max_files, NULL);
}

void disk_trees_limit(struct node_role *n, struct str account, const struct disk_trees *all,
                      int64_t room, int64_t files)
{
	for (const struct disk_tree *it = all->v; it < all->v + all->n; it++) {
		auto_fd logs = it->is_running ? log_dir_open(n, it) : -1;

		if (logs >= 0)
			jsonlog_set_room(logs, it->log_bytes, room);
		if (n->rt.quotas && !it->is_exempt)
			tree_limit(n, account, it, room, files);
	}
}

/* --- finding --- */

static int64_t growth_of(const struct map *trees, struct str name)
{
	const struct disk_tree *it = map_get(trees, name);

	return it ? MAX(it->bytes - it->base, 0) : 0;
}

static bool is_writable_volume(const struct mount_point *m)
{
	return str_is(m->type, "volume") && m->rw;
}

static uint64_t busy_ns(const struct disk_tree *it)
{
	return it ? it->cpu_ns - it->cpu_base_ns : 0;
}

/* Maps each volume to the tree of its busiest writer. One that has used no CPU has written nothing.
 */
static void writers_find(struct node_role *n, const struct disk_trees *all, struct map *out)
{
	for (struct disk_tree *it = all->v; it < all->v + all->n; it++) {
		const struct local *l = busy_ns(it) ? map_get(&n->locals, it->name) : NULL;

		for (size_t i = 0; l && i < l->rec.mounts.n; i++) {
			const struct mount_point *m = &l->rec.mounts.v[i];

			if (is_writable_volume(m) && busy_ns(it) > busy_ns(map_get(out, m->name)))
				map_put(out, m->name, it);
		}
	}
}

struct str disk_trees_fastest(struct node_role *n, struct str account, const struct disk_trees *all,
                              int64_t least, int64_t since_ns)
{
	struct str fastest = STR_NONE;
	auto_map trees = { 0 };
	auto_map writers = { 0 };
	const struct local *l;

	for (size_t i = 0; i < all->n; i++)
		map_put(&trees, all->v[i].name, &all->v[i]);
	writers_find(n, all, &writers);
	for (size_t at = 0; (l = map_next_value(&n->locals, &at));) {
		const struct mount_points *mounts = &l->rec.mounts;
		const struct disk_tree *own = map_get(&trees, l->id);
		int64_t growth;

		if (l->phase != RUNNING || l->rec.created.ns < since_ns ||
		    !str_eq(l->account, account))
			continue;
		growth = growth_of(&trees, l->id);
		for (const struct mount_point *m = mounts->v; m < mounts->v + mounts->n; m++)
			if (is_writable_volume(m) && own && map_get(&writers, m->name) == own)
				growth += growth_of(&trees, m->name);
		if (growth >= least) {
			least = growth;
			fastest = l->id;
		}
	}
	return fastest;
}

void disk_trees_add_full(struct arena *a, struct str account, const struct disk_trees *all,
                         struct full_quotas *out)
{
	size_t most = MIN(out->n + ACCOUNT_SHARE, NODE_FULL_QUOTAS_MAX);

	for (const struct disk_tree *it = all->v; it < all->v + all->n && out->n < most; it++) {
		int64_t full = it->ceiling / 100 * QUOTA_FULL_PERCENT;
		bool of_bytes = it->bytes >= full;

		if (it->files && full && !it->fills_ceiling && (it->is_volume || it->is_running) &&
		    (of_bytes || it->files >= full / QUOTA_BYTES_PER_FILE))
			ARENA_APPEND(a, out,
			             (struct full_quota){ .account = account,
			                                  .name = it->name,
			                                  .limit = it->ceiling,
			                                  .is_volume = it->is_volume,
			                                  .of_files = !of_bytes });
	}
}
