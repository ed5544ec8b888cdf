/* The users of a `local` volume belong on one node: mappings and sockets do not cross mounts of a
 * served volume. */
#include "store/cmd.h"

#include "model/container/reach.h"
#include "model/volume/share.h"

static const struct field user_fields[] = {
	FIELD(1, container, id, "id", 0),
	FIELD(4, container, node, "node", 0),
	FIELD_LIST(15, container, mounts, "mounts", 0, mount_point_fields, struct mount_point),
	FIELD(20, container, want, "want", 0),
	FIELD_END,
};

static bool mounts_local_volume(const struct container *ct, struct str name)
{
	for (const struct mount_point *m = ct->mounts.v; m < ct->mounts.v + ct->mounts.n; m++)
		if (str_is(m->type, "volume") && str_eq(m->name, name) &&
		    !mount_is_shared(m, m->driver) && !volume_type_of(&m->options).n)
			return true;
	return false;
}

int volume_user_nodes(struct command_env *c, const struct container *ct, struct strs *nodes,
                      struct err *e)
{
	auto_scan s =
		scan_readable(c, key_prefix(c->a, KEY_CONTAINER, ct->account), user_fields, e);
	struct strs stopped = { 0 };
	struct container other;

	while (SCAN_NEXT(&s, &other)) {
		struct strs *list = other.want == WANT_RUNNING ? nodes : &stopped;

		if (str_eq(other.id, ct->id))
			continue;
		for (size_t i = 0; i < ct->mounts.n && !strs_has(list, other.node); i++)
			if (mounts_local_volume(&other, ct->mounts.v[i].name))
				strs_add(c->a, list, arena_str(c->a, other.node));
	}
	for (size_t i = 0; i < stopped.n; i++)
		strs_add(c->a, nodes, stopped.v[i]);
	return s.rc;
}
