#include "store/volume_users.h"

#include "codec/rec.h"
#include "model/reach.h"
#include "model/share.h"

static const struct field user_fields[] = {
	FIELD(1, container, id, "id", 0),
	FIELD(4, container, node, "node", 0),
	FIELD_LIST(15, container, mounts, "mounts", 0, mount_point_fields, struct mount_point),
	FIELD(20, container, want, "want", 0),
	FIELD_END,
};

struct user_scan {
	struct arena *a;
	const struct container *ct;
	struct strs running, stopped; /* nodes */
};

static bool mounts_local_volume(const struct container *ct, struct str name)
{
	for (const struct mount_point *m = ct->mounts.v; m < ct->mounts.v + ct->mounts.n; m++)
		if (str_is(m->type, "volume") && str_eq(m->name, name) &&
		    !mount_is_shared(m, m->driver) && !volume_type_of(&m->options).n)
			return true;
	return false;
}

static int visit(void *ctx, struct str key, struct str val)
{
	struct container other = { 0 };
	struct user_scan *s = ctx;
	auto_arena a = ARENA_INIT;
	struct strs *nodes;

	(void)key;
	if (rec_decode(&a, val, user_fields, &other, NULL) || str_eq(other.id, s->ct->id))
		return 0;
	nodes = other.want == WANT_RUNNING ? &s->running : &s->stopped;
	for (size_t i = 0; i < s->ct->mounts.n && !strs_has(nodes, other.node); i++)
		if (mounts_local_volume(&other, s->ct->mounts.v[i].name))
			strs_add(s->a, nodes, arena_str(s->a, other.node));
	return 0;
}

int volume_user_nodes(struct command_env *c, const struct container *ct, struct strs *nodes,
                      struct err *e)
{
	struct user_scan s = { .a = c->a, .ct = ct, .running = *nodes };

	if (txn_scan(c->t, key_prefix(c->a, KEY_CONTAINER, ct->account), STR_NONE, visit, &s, e) <
	    0)
		return -1;
	*nodes = s.running;
	for (size_t i = 0; i < s.stopped.n; i++)
		strs_add(c->a, nodes, s.stopped.v[i]);
	return 0;
}
