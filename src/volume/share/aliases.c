/* A volume that has moved has other inodes, but the client's kernel must go on seeing the old ones:
 * it would take each for deleted, with the mounts below it, and SQLite checks inode numbers. */
#include "volume/share/share.h"

#include "base/arena.h"
#include "base/buf.h"
#include "base/map_values.h"

#define MOVES_SHIFT 40 /* keeps the new home's inode numbers apart from those that are retained */

struct known {
	uint64_t node, handle;
	const struct share_name *name;
};

static uint64_t translated(const struct map *m, uint64_t id, uint64_t otherwise)
{
	return map_count(m, SHARE_KEY(id)) ?: otherwise;
}

uint64_t share_alias_at_home(const struct share_aliases *a, uint64_t node)
{
	return translated(&a->to_home, node, node);
}

static void node_from_home(const struct share_aliases *a, uint64_t *node)
{
	*node = translated(&a->from_home, *node, *node);
}

static void ino_from_home(const struct share_aliases *a, uint64_t *ino)
{
	*ino = translated(&a->inos, *ino, *ino ^ a->moves << MOVES_SHIFT);
}

static void listing_from_home(const struct share_aliases *a, char *entries, size_t size)
{
	for (size_t at = 0; at + sizeof(struct fuse_dirent) <= size;) {
		struct fuse_dirent *d = (void *)(entries + at);

		ino_from_home(a, &d->ino);
		at += FUSE_DIRENT_SIZE(d);
	}
}

void share_alias_reply(const struct share_aliases *a, uint32_t opcode, void *body, size_t size)
{
	union {
		struct share_hint hint; /* a recall begins with its node too */
		struct share_renamed renamed;
		struct fuse_entry_out entry;
		struct fuse_attr_out attr;
	} *out = body;

	if (!a->moves || !size)
		return;
	switch (opcode) {
	case 0:
		node_from_home(a, &out->hint.node);
		ino_from_home(a, &out->hint.attr.ino);
		break;
	case FUSE_LOOKUP:
	case FUSE_SYMLINK:
	case FUSE_MKNOD:
	case FUSE_MKDIR:
	case FUSE_LINK:
	case FUSE_CREATE:
		node_from_home(a, &out->entry.nodeid);
		ino_from_home(a, &out->entry.attr.ino);
		break;
	case FUSE_GETATTR:
	case FUSE_SETATTR:
		ino_from_home(a, &out->attr.attr.ino);
		break;
	case FUSE_RENAME:
	case FUSE_RENAME2:
		node_from_home(a, &out->renamed.at_new);
		node_from_home(a, &out->renamed.at_old);
		break;
	case FUSE_READDIR:
		listing_from_home(a, body, size);
		break;
	default:
		break;
	}
}

/* --- finding the nodes again --- */

/* Several nodes can have had one name. An open one is certain, and else the latest is right. */
static int surest_first(const void *x, const void *y)
{
	const struct known *a = x, *b = y;

	if (!a->handle != !b->handle)
		return a->handle ? -1 : 1;
	return (a->name->seen < b->name->seen) - (a->name->seen > b->name->seen);
}

static struct known *known_nodes(struct arena *arena, const struct map *names,
                                 const struct map *opened)
{
	struct known *all = arena_new_n(arena, struct known, names->n), *k = all;
	auto_map handles = { 0 };

	for (struct map_entry it = { 0 }; map_next_entry(opened, &it);) {
		uint64_t node = map_count(opened, it.key), handle;

		memcpy(&handle, it.key.p, sizeof handle);
		if (handle > map_count(&handles, SHARE_KEY(node))) /* of the latest session */
			map_count_set(&handles, SHARE_KEY(node), handle);
	}
	for (struct map_entry it = { 0 }; map_next_entry(names, &it); k++) {
		*k = (struct known){ .handle = map_count(&handles, it.key), .name = it.val };
		memcpy(&k->node, it.key.p, sizeof k->node);
	}
	qsort(all, names->n, sizeof *all, surest_first);
	return all;
}

static void alias_add(struct share_aliases *a, const struct known *k,
                      const struct share_identity *found)
{
	if (!found->node || found->type != k->name->type ||
	    map_count(&a->from_home, SHARE_KEY(found->node)))
		return;
	map_count_set(&a->inos, SHARE_KEY(found->ino), k->name->ino);
	if (k->node == FUSE_ROOT_ID)
		return;
	map_count_set(&a->to_home, SHARE_KEY(k->node), found->node);
	map_count_set(&a->from_home, SHARE_KEY(found->node), k->node);
}

void share_aliases_release(struct share_aliases *a)
{
	map_release(&a->to_home);
	map_release(&a->from_home);
	map_release(&a->inos);
}

int share_aliases_rebuild(struct share_aliases *a, const struct map *names,
                          const struct map *opened, share_resolve_fn *resolve, void *ctx)
{
	struct share_aliases fresh = { .moves = a->moves + 1 };
	auto_arena arena = ARENA_INIT;
	const struct known *all = known_nodes(&arena, names, opened);

	for (size_t done = 0; done < names->n;) {
		auto_buf batch = BUF_INIT(SHARE_IO_MAX);
		const struct share_identity *found;
		char path[PATH_MAX];
		size_t n = 0;

		for (; done + n < names->n && n < SHARE_RESOLVE_MAX; n++) {
			buf_str(&batch, SHARE_KEY(all[done + n].handle));
			buf_add(&batch, path, share_name_path(names, all[done + n].node, path));
		}
		found = resolve(ctx, buf_as_str(&batch), n);
		if (!found) {
			share_aliases_release(&fresh);
			return -1;
		}
		for (size_t i = 0; i < n; i++)
			alias_add(&fresh, &all[done++], &found[i]);
	}
	share_aliases_release(a);
	*a = fresh;
	return 0;
}
