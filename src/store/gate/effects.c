#include "store/gate/effects.h"

#include "base/map_values.h"
#include "codec/rec.h"
#include "model/door/route_labels.h"
#include "model/image/build.h"
#include "model/volume/binds.h"
#include "model/volume/node_volume.h"

static enum effect_kind volume_kind(const struct container *ct, const struct mount_point *m)
{
	if (volume_holds_binds(m->name))
		return EFFECT_TREE;
	if (str_starts(m->name, STR(BUILD_CACHE_PREFIX)) &&
	    pairs_get(&ct->config.labels, STR(LABEL_BUILD)))
		return EFFECT_BUILD_CACHE;
	return EFFECT_VOLUME;
}

/* A volume of the tree that is mounted by its name gives all that is in it. A path in a
 * project's folder counts as that project's. */
static struct str tree_path_of(struct arena *a, const struct mount_point *m)
{
	struct str project = volume_name_project(m->name);

	if (project.n && !tree_path_is_within(m->source, STR(PROJECTS_PATH)))
		return arena_printf(a, PROJECTS_PATH "/%.*s", STR_ARG(project));
	return m->source.n ? m->source : STR("/");
}

static void mount_add(struct arena *a, const struct container *ct, const struct mount_point *m,
                      struct effects *out)
{
	struct effect it = { .anonymous = m->anonymous };

	if (str_is(m->type, "socket")) {
		ARENA_APPEND(a, out, (struct effect){ .kind = EFFECT_SOCKET, .author = m->name });
		return;
	}
	if (str_is(m->type, "bind")) {
		it.kind = EFFECT_HOST_PATH;
		it.object = m->source;
	} else if (str_is(m->type, "volume") && m->name.n) {
		it.kind = volume_kind(ct, m);
		it.object = it.kind == EFFECT_TREE ? tree_path_of(a, m) : mount_volume_name(m);
	} else {
		return;
	}
	it.parameters = arena_printf(a, "%s %zu %.*s%.*s", m->rw ? "rw" : "ro", m->subpath.n,
	                             STR_ARG(m->subpath), STR_ARG(m->destination));
	ARENA_APPEND(a, out, it);
}

static void effect_add(struct arena *a, enum effect_kind kind, struct str object,
                       struct str parameters, struct effects *out)
{
	if (object.n)
		ARENA_APPEND(a, out,
		             (struct effect){
				     .kind = kind, .object = object, .parameters = parameters });
}

static void route_add(struct arena *a, const struct route_request *route, struct effects *out)
{
	struct str parameters =
		rec_encode_arena(a, door_backend_fields, &(struct door_backend){ .route = *route });
	struct strs hosts = route_request_hosts(a, route);

	for (size_t i = 0; i < hosts.n; i++)
		effect_add(a, EFFECT_ROUTE, hosts.v[i], parameters, out);
	effect_add(a, EFFECT_ROUTE_SECRET, route->secret, STR("certificate"), out);
	effect_add(a, EFFECT_ROUTE_SECRET, route->options.users, STR("users"), out);
}

/* Labels that do not parse give no route (store/service/backend.c). */
static void routes_add(struct arena *a, const struct container *ct, struct effects *out)
{
	struct route_requests routes;

	route_labels_parse(a, &ct->config, &routes, NULL);
	for (size_t i = 0; i < routes.n; i++)
		route_add(a, &routes.v[i], out);
}

static void namespace_add(struct arena *a, const char *which, struct str mode, struct effects *out)
{
	const struct str prefix = STR("container:");

	if (str_starts(mode, prefix))
		effect_add(a, EFFECT_NAMESPACE, str_drop(mode, prefix.n), str_of(which), out);
}

static void neighbours_add(struct arena *a, const struct container *ct, struct effects *out)
{
	struct str ref, mode;

	for (size_t i = 0; i < ct->host.volumes_from.n; i++) {
		str_cut(ct->host.volumes_from.v[i], ':', &ref, &mode);
		effect_add(a, EFFECT_VOLUMES_FROM, ref, mode, out);
	}
	for (size_t i = 0; i < ct->link_ids.n; i++)
		effect_add(a, EFFECT_LINK, ct->link_ids.v[i].val, STR_NONE, out);
	namespace_add(a, "network", ct->host.network_mode, out);
	namespace_add(a, "pid", ct->host.pid_mode, out);
	namespace_add(a, "ipc", ct->host.ipc_mode, out);
}

struct effects effects_of(struct arena *a, const struct container *ct)
{
	struct effects all = { 0 };

	neighbours_add(a, ct, &all);
	for (size_t i = 0; i < ct->mounts.n; i++)
		mount_add(a, ct, &ct->mounts.v[i], &all);
	for (const struct secret_file *f = ct->secrets.v; f < ct->secrets.v + ct->secrets.n; f++)
		ARENA_APPEND(a, &all,
		             (struct effect){ .kind = f->is_config ? EFFECT_CONFIG : EFFECT_SECRET,
		                              .object = f->id,
		                              .parameters = arena_printf(a, "%u %u %o %.*s", f->uid,
		                                                         f->gid, f->mode,
		                                                         STR_ARG(f->target)),
		                              .revision = f->revision });
	routes_add(a, ct, &all);
	if (ct->nesting)
		ARENA_APPEND(a, &all,
		             (struct effect){ .kind = EFFECT_NESTING, .author = ct->author });
	return all;
}

/* Parameters may have any bytes, so they are copied and not printed. */
static struct str identity(struct arena *a, const struct effect *it)
{
	struct str parts[] = { arena_printf(a, "%d %zu", (int)it->kind, it->object.n), it->object,
		               it->parameters };

	return strs_join(a, &(struct strs){ parts, 3 }, ' ');
}

struct effects effects_missing(struct arena *a, const struct effects *these,
                               const struct effects *others, bool or_older)
{
	struct effects missing = { 0 };
	auto_map index = { 0 };

	for (size_t i = 0; i < others->n; i++)
		map_put(&index, identity(a, &others->v[i]), &others->v[i]);
	for (size_t i = 0; i < these->n; i++) {
		const struct effect *other = map_get(&index, identity(a, &these->v[i]));

		if (!other || (or_older && these->v[i].revision < other->revision))
			ARENA_APPEND(a, &missing, these->v[i]);
	}
	return missing;
}
