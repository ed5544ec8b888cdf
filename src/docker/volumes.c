/* Volumes of an account. */
#include "api/auth/resource.h"
#include "docker/docker.h"
#include "docker/bodies.h"

#include "base/clock.h"
#include "codec/json.h"
#include "api/auth/users.h"
#include "api/service/services.h"
#include "model/image/build.h"
#include "model/volume/binds.h"
#include "model/volume/node_volume.h"
#include "model/volume/share.h"

#include <errno.h>

static const char *const volume_filters[] = { "dangling", "driver", "label", "label!", "name", NULL };

/* A volume without any of these is dangling. */
static int needs_read(struct req *r, struct view_txn *t, const struct volumes *all, struct users *users, struct err *e)
{
	return users_read(r, t, users, e) || services_need_volumes(r, t, all, users, e) ? -1 : 0;
}

int volume_list(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	auto_buf b = BUF_INIT(64 << 20);
	struct render_env env = render_env_of(r);
	struct filters f;
	struct patterns names;
	struct volumes all = { 0 };
	auto_users users = { 0 };
	bool given, dangling;
	size_t n = 0;

	if (filters_parse(&r->arena, req_query(r, "filters"), volume_filters, &f, e) || filters_patterns(&r->arena, &f, "name", &names, e) ||
	    filters_bool(&f, "dangling", &given, &dangling, e) ||
	    api_view(r, &t, e) || volumes_read(r, &t, &all, e) || (given && needs_read(r, &t, &all, &users, e)))
		return -1;
	view_end(&t);
	buf_puts(&b, "{\"Volumes\":[");
	for (size_t i = 0; i < all.n; i++) {
		const struct volume *v = &all.v[i];

		if (volume_is_node_volume(&v->options)) /* Docker's clients know one name for all of them */
			continue;
		if (is_cache_mount(v->name, &v->labels))
			continue;
		if (!patterns_match(&names, v->name) || !filters_match(&f, "driver", v->driver) || !filters_match_labels(&f, &v->labels) ||
		    (given && dangling == (users_of_volume(&users, v->name) > 0)))
			continue;
		if (n++)
			buf_char(&b, ',');
		render_volume(&env, &b, v);
	}
	buf_puts(&b, "],\"Warnings\":null}");
	return patterns_spent(&names, e) ? -1 : reply_json(r, 200, &b, e);
}

struct volume_request { struct str name, driver; struct pairs options, labels; struct raw cluster; };
const struct field volume_request_fields[] = {
	FIELD(1, volume_request, name,    "Name",       0),
	FIELD(2, volume_request, driver,  "Driver",     0),
	FIELD(3, volume_request, options, "DriverOpts", 0),
	FIELD(4, volume_request, labels,  "Labels",     0),
	FIELD(5, volume_request, cluster, "ClusterVolumeSpec", 0),
	FIELD_END
};

int volume_create(struct req *r, struct err *e)
{
	auto_buf b = BUF_INIT(1 << 20);
	struct render_env env = render_env_of(r);
	struct volume_request q = { 0 };
	struct volume in, out = { 0 };

	if (req_json(r, volume_request_fields, &q, e))
		return -1;
	if (q.cluster.json.n && !str_is(q.cluster.json, "null"))
		return err_set(e, EINVAL, "This node is not a swarm manager: cluster volumes are not supported");
	if (!volume_driver_known(q.driver))
		return err_set(e, ENOENT, "error looking up volume plugin %.*s: plugin \"%.*s\" not found",
			       STR_ARG(str_head(q.driver, 40)), STR_ARG(str_head(q.driver, 40)));
	in = (struct volume){ .name = q.name, .account = who(r)->login, .driver = q.driver, .labels = q.labels, .options = q.options,
		.anonymous = q.name.n == 0 };
	if (api_volume_create(r, &in, &out, e))
		return -1;
	render_volume(&env, &b, &out);
	return reply_json(r, 201, &b, e);
}

int volume_inspect(struct req *r, struct err *e)
{
	auto_buf b = BUF_INIT(1 << 20);
	struct render_env env = render_env_of(r);
	struct volume v = { 0 };
	auto_view t = { 0 };

	if (api_volume_find(r, req_var(r, "name"), &v, e) || api_view(r, &t, e) || drbd_volume_summarize(&t, &r->arena, &v, &env.mirror, e))
		return -1;
	view_end(&t);
	render_volume(&env, &b, &v);
	return reply_json(r, 200, &b, e);
}

int volume_remove(struct req *r, struct err *e)
{
	struct volume v = { 0 };

	if (api_volume_find(r, req_var(r, "name"), &v, e)) {
		if (e->code != ENOENT || !req_query_bool(r, "force"))
			return -1;
	} else if (api_command(r, CMD_VOLUME_REMOVE, by_name_fields, &(struct by_name){ v.name }, NULL, NULL, e)) {
		return -1;
	}
	return reply_empty(r, 204, e);
}

struct volumes_pruned { struct strs names; int64_t reclaimed; };
static const struct field volumes_pruned_fields[] = {
	FIELD(1, volumes_pruned, names,     "VolumesDeleted", FIELD_NULL_EMPTY),
	FIELD(2, volumes_pruned, reclaimed, "SpaceReclaimed", 0),
	FIELD_END
};

static int64_t bytes_with_node_volumes(struct req *r, const struct volume *v, const struct volumes *all)
{
	int64_t sum = volume_bytes(r, v);

	for (size_t i = 0; i < all->n && volume_has_node_scope(&v->options); i++) {
		const struct str *of = pairs_get(&all->v[i].options, STR(OPTION_NODE_VOLUME_OF));
		int64_t bytes = of && str_eq(*of, v->name) ? volume_bytes(r, &all->v[i]) : 0;

		sum += bytes > 0 ? bytes : 0;
	}
	return sum;
}

int volume_prune(struct req *r, struct err *e)
{
	static const char *const allowed[] = { "all", "label", "label!", NULL };
	auto_view t = { 0 };
	struct filters f;
	struct volumes all = { 0 };
	auto_users users = { 0 };
	struct volumes_pruned out = { 0 };
	bool given, named;

	if (filters_parse(&r->arena, req_query(r, "filters"), allowed, &f, e) || filters_bool(&f, "all", &given, &named, e) ||
	    api_view(r, &t, e) || volumes_read(r, &t, &all, e) || needs_read(r, &t, &all, &users, e))
		return -1;
	view_end(&t);
	if (api_before(r, 42))                        /* prune took named ones as well */
		named = true;
	for (size_t i = 0; i < all.n; i++) {
		const struct volume *v = &all.v[i];
		struct err ignored;
		int64_t bytes;

		if ((!named && !v->anonymous) || users_of_volume(&users, v->name) || !filters_match_labels(&f, &v->labels) ||
		    !resource_allows(r, "deletevolume", "volumes", v->name))
			continue;
		if (is_cache_mount(v->name, &v->labels))
			continue;
		if (volume_holds_binds(v->name))      /* no prune of Docker deletes the source of a bind */
			continue;
		if (volume_is_node_volume(&v->options)) /* it goes with the volume that it belongs to */
			continue;
		bytes = bytes_with_node_volumes(r, v, &all);
		if (api_command(r, CMD_VOLUME_REMOVE, by_name_fields, &(struct by_name){ v->name }, NULL, NULL, &ignored))
			continue;
		strs_add(&r->arena, &out.names, v->name);
		out.reclaimed += bytes > 0 ? bytes : 0;
	}
	return reply(r, 200, volumes_pruned_fields, &out, e);
}
