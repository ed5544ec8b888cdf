/* The client's table of names; see share.h. */
#include "volume/share/share.h"

#include "base/arena.h"

#include <sys/stat.h>

void *share_alloc(size_t size)
{
	return or_die(calloc(1, size));
}

void share_name_set(struct map *names, uint64_t node, uint64_t parent, const char *name,
                    uint64_t lookups)
{
	static uint64_t serial;
	struct share_name *old = map_get(names, SHARE_KEY(node));
	size_t size = strlen(name) + 1;
	struct share_name *n;

	if (!old && !lookups)
		return;
	if (old && old->parent == parent && strcmp(old->text, name) == 0) {
		old->lookups += lookups;
		old->seen = ++serial;
		return;
	}
	n = share_alloc(sizeof *n + size);
	if (old)
		*n = *old;
	n->parent = parent;
	n->seen = ++serial;
	n->lookups += lookups;
	memcpy(n->text, name, size);
	free(map_put(names, SHARE_KEY(node), n));
}

void share_name_describe(struct map *names, uint64_t node, uint64_t ino, uint64_t mode)
{
	struct share_name *n = map_get(names, SHARE_KEY(node));

	if (n) {
		n->ino = ino;
		n->type = mode & S_IFMT;
	}
}

void share_name_forget(struct map *names, uint64_t node, uint64_t lookups)
{
	struct share_name *n = map_get(names, SHARE_KEY(node));

	if (n && n->lookups > lookups)
		n->lookups -= lookups;
	else
		free(map_del(names, SHARE_KEY(node)));
}

/* Renames on other nodes can leave a cycle in the table; PATH_MAX ends that too. */
size_t share_name_path(const struct map *names, uint64_t node, char *out)
{
	size_t at = PATH_MAX - 1;

	out[0] = out[at] = 0;
	while (node != FUSE_ROOT_ID) {
		const struct share_name *n = map_get(names, SHARE_KEY(node));
		size_t length = n ? strlen(n->text) : PATH_MAX;

		if (length + 2 > at)
			return 1;
		at -= length;
		memcpy(out + at, n->text, length);
		out[--at] = '/';
		node = n->parent;
	}
	out[--at] = '.';
	memmove(out, out + at, PATH_MAX - at);
	return PATH_MAX - at;
}
