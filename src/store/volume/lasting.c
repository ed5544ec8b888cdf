#include "store/volume/lasting.h"

#include "codec/rec.h"
#include "model/image/build.h"
#include "model/keys.h"
#include "model/service/service.h"
#include "model/volume/migration.h"
#include "model/volume/volume_default.h"
#include "store/service/service.h"
#include "store/state_walk.h"

bool container_is_permanent(const struct container *c)
{
	struct str policy = c->host.restart_policy.name;

	if (c->task.id.n || c->want == WANT_REMOVED || container_runs_once(c))
		return false;
	return (policy.n && !str_is(policy, "no")) ||
	       pairs_get(&c->config.labels, STR(LABEL_COMPOSE_NUMBER));
}

bool container_has_dependencies(const struct container *c)
{
	return pairs_value(&c->config.labels, "com.docker.compose.depends_on").n > 0;
}

static bool keeps_anonymous_volumes(const struct container *c)
{
	return container_is_permanent(c) || (c->suspended && !c->suspended_auto_remove) ||
	       (c->want == WANT_RUNNING && !c->host.auto_remove && !container_runs_once(c));
}

static int anonymous_read(struct lasting *l, struct err *e)
{
	auto_state_walk all = { .state = l->state,
		                .prefix = key_prefix(l->state.a, KEY_CONTAINER, l->account) };
	struct container brief;
	int more;

	while ((more = STATE_NEXT(&all, container_held_fields, &brief, e)) > 0) {
		struct container c = { 0 };

		if (!brief.mounts.n || brief.task.id.n)
			continue;
		if (rec_decode(&all.a, all.val, container_fields, &c, e))
			return -1;
		for (size_t i = 0; keeps_anonymous_volumes(&c) && i < c.mounts.n; i++)
			if (c.mounts.v[i].name.n)
				map_put(&l->anonymous, c.mounts.v[i].name, l);
	}
	return more;
}

/* A service may name a volume that was the anonymous one of a container. */
static int named_by_services_read(struct lasting *l, struct err *e)
{
	auto_state_walk all = { .state = l->state,
		                .prefix = key_prefix(l->state.a, KEY_TASK_TEMPLATE, l->account) };
	struct task_template it;
	int more;

	while ((more = STATE_NEXT(&all, task_template_fields, &it, e)) > 0)
		for (size_t i = 0; i < it.container.mounts.n; i++)
			if (it.container.mounts.v[i].name.n)
				map_put(&l->anonymous, it.container.mounts.v[i].name, l);
	return more;
}

bool volume_is_lasting(struct lasting *l, const struct volume *v)
{
	struct err e;

	if (!v->node.n || pairs_get(&v->options, STR("type")) || str_is(v->hold, HOLD_RESTORE) ||
	    pairs_get(&v->labels, STR(LABEL_BUILD_CACHE)))
		return false;
	if (!v->anonymous)
		return true;
	if (!str_eq(l->account, v->account)) {
		map_release(&l->anonymous);
		l->account = arena_str(l->state.a, v->account);
		l->unknown = anonymous_read(l, &e) < 0 || named_by_services_read(l, &e) < 0;
	}
	return l->unknown || map_get(&l->anonymous, v->name);
}

void lasting_release(struct lasting *l)
{
	map_release(&l->anonymous);
}

static struct str setting_read(struct object_tree state)
{
	const struct str key = STR(KEY_DEFAULT_SNAPSHOT);
	struct pair record;
	struct err e;

	return state.first(state.txn, key, key, &record, &e) == 1 ? record.val : STR("");
}

int64_t default_snapshot_interval(struct object_tree state)
{
	struct err unset;
	int64_t ns;

	return default_snapshot_parse(setting_read(state), &ns, &unset) ? 0 : ns;
}

bool default_snapshot_is_declined(struct object_tree state)
{
	return str_is(setting_read(state), "off");
}
