/* The JSON shapes of volumes (render.h). */
#include "docker/render.h"

#include "codec/json.h"
#include "model/node/failover.h"
#include "model/container/instance.h"
#include "model/volume/volume_snapshot.h"

struct volume_json {
	struct str   name, driver, mountpoint, scope;
	struct field_time created;
	struct pairs labels, options, status;
	struct raw   usage;
};
static const struct field volume_json_fields[] = {
	FIELD(1, volume_json, created,    "CreatedAt",  0),
	FIELD(2, volume_json, driver,     "Driver",     0),
	FIELD(3, volume_json, labels,     "Labels",     FIELD_NULL_EMPTY),
	FIELD(4, volume_json, mountpoint, "Mountpoint", 0),
	FIELD(5, volume_json, name,       "Name",       0),
	FIELD(6, volume_json, options,    "Options",    FIELD_NULL_EMPTY),
	FIELD(7, volume_json, scope,      "Scope",      0),
	FIELD(20, volume_json, status,    "Status",     FIELD_OMIT_EMPTY),
	FIELD(8, volume_json, usage,      "UsageData",  FIELD_OMIT_EMPTY),
	FIELD_END
};

void render_volume(struct render_env *env, struct buf *b, const struct volume *v)
{
	struct volume_json j = {
		.name = v->name, .driver = v->driver, .mountpoint = volume_mountpoint(env, v->account, v->name), .scope = STR("local"),
		.created = v->created, .labels = v->labels, .options = v->bind.n ? v->bind : v->options, .usage = env->usage,
	};
	auto_arena a = ARENA_INIT;

	if (volume_follows_project(&j.options))       /* no request can have that option */
		j.options = pairs_except(&a, &j.options, &(struct pairs){ &(struct pair){ .key = STR(OPTION_PROJECT_FAILOVER) }, 1 });
	if (volume_fails_over(&v->options))
		pairs_set(&a, &j.status, STR("Failover"), snapshot_failover_risk(&a, &v->options));
	if (env->mirror.copies.n)
		pairs_set(&a, &j.status, STR("Copies"), env->mirror.copies);
	if (env->mirror.home.n)
		pairs_set(&a, &j.status, STR("Home"), env->mirror.home);
	if (env->mirror.standby.n)
		pairs_set(&a, &j.status, STR("Standby"), env->mirror.standby);
	if (env->mirror.error.n)
		pairs_set(&a, &j.status, STR("Error"), env->mirror.error);
	json_encode(b, volume_json_fields, &j);
}
