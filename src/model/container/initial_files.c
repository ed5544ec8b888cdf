#include "model/container/initial_files.h"

#include "model/keys.h"

const struct field initial_chunk_fields[] = {
	FIELD(1, initial_chunk, id, "id", 0),
	FIELD(2, initial_chunk, node, "node", 0),
	FIELD(3, initial_chunk, archive, "archive", 0),
	FIELD(4, initial_chunk, index, "index", 0),
	FIELD(5, initial_chunk, last, "last", 0),
	FIELD(6, initial_chunk, path, "path", 0),
	FIELD(7, initial_chunk, no_overwrite_dir_non_dir, "no_overwrite_dir_non_dir", 0),
	FIELD(8, initial_chunk, copy_uid_gid, "copy_uid_gid", 0),
	FIELD(9, initial_chunk, data, "data", FIELD_SECRET),
	FIELD(10, initial_chunk, sealed, "sealed", 0),
	FIELD_END,
};

struct str initial_chunk_key(struct arena *a, const struct container *c, struct str archive,
                             int64_t index)
{
	return arena_printf(a, KEY_INITIAL_FILES "/%.*s/%.*s/%.*s/%lld", STR_ARG(c->account),
	                    STR_ARG(c->id), STR_ARG(archive), (long long)index);
}

static bool is_within(struct str path, struct str dir)
{
	while (str_starts(path, STR("/")))
		path = str_drop(path, 1);
	dir = str_drop(dir, 1);
	return str_starts(path, dir) && (path.n == dir.n || path.p[dir.n] == '/');
}

bool initial_files_wanted(const struct container *c, struct str path)
{
	struct container service = *c;
	auto_arena a = ARENA_INIT;

	service.mounts =
		(struct mount_points){ arena_new_n(&a, struct mount_point, c->mounts.n), 0 };
	for (size_t i = 0; i < c->mounts.n; i++) {
		if (!str_is(c->mounts.v[i].type, "volume"))
			service.mounts.v[service.mounts.n++] = c->mounts.v[i];
		else if (is_within(path, c->mounts.v[i].destination))
			return false;
	}
	service.want = WANT_RUNNING;
	service.stopped_by_user = false;
	service.host.restart_policy.name = STR("always");
	return (!c->started.ns || c->initial.due) && !c->host.auto_remove &&
	       container_moves(&service);
}
