/* CloudAPI's volumes are the account's Docker volumes of the driver tritonnfs. */
#include "cloud/machine.h"

#include "base/map_values.h"
#include "base/rand.h"
#include "codec/crypto/sha256.h"
#include "codec/json_format.h"
#include "codec/uuid.h"
#include "model/volume/share.h"
#include "sched/rules.h"

#include <errno.h>

#define SIZE_DEFAULT_MIB 10240
#define TERMS_MAX        32
#define NETWORKS_MAX     32

struct volume_view {
	struct str id, owner_uuid, name, type, state, filesystem_path;
	int64_t size;
	struct field_time created;
	struct strs networks, refs;
	struct pairs tags;
};

static const struct field view_fields[] = {
	FIELD(0, volume_view, id, "id", 0),
	FIELD(0, volume_view, owner_uuid, "owner_uuid", 0),
	FIELD(0, volume_view, name, "name", 0),
	FIELD(0, volume_view, type, "type", 0),
	FIELD(0, volume_view, state, "state", 0),
	FIELD(0, volume_view, filesystem_path, "filesystem_path", 0),
	FIELD(0, volume_view, size, "size", 0),
	FIELD(0, volume_view, created, "created", 0),
	FIELD(0, volume_view, networks, "networks", 0),
	FIELD(0, volume_view, refs, "refs", 0),
	FIELD(0, volume_view, tags, "tags", 0),
	FIELD_END,
};

static struct str id_of(struct arena *a, const struct volume *v)
{
	struct str identity = arena_printf(a, "%.*s/%.*s/%lld", STR_ARG(v->account),
	                                   STR_ARG(v->name), (long long)v->created.ns);

	return uuid_of_id(a, sha256_hex(a, identity));
}

static struct volume_view view_of(struct req *r, const struct volume *v)
{
	struct strs networks = { 0 };

	for (size_t i = 0; i < v->networks.n; i++)
		strs_add(&r->arena, &networks, uuid_of_id(&r->arena, v->networks.v[i]));
	return (struct volume_view){
		.networks = networks,
		.id = id_of(&r->arena, v),
		.owner_uuid = cloud_caller(r)->id,
		.name = v->name,
		.type = v->driver,
		.state = STR("ready"),
		.size = volume_quota(v) >> 20,
		.created = v->created,
		.tags = v->labels,
	};
}

static int refs_add(struct req *r, struct volume_view *views, size_t n, struct err *e)
{
	struct containers all = { 0 };
	auto_map by_name = { 0 };

	if (api_list(r, key_prefix(&r->arena, KEY_CONTAINER, who(r)->login), container_brief_fields,
	             sizeof *all.v, &all, e))
		return -1;
	for (size_t i = 0; i < n; i++)
		map_put(&by_name, views[i].name, &views[i]);
	for (size_t i = 0; i < all.n; i++) {
		struct str id = uuid_of_id(&r->arena, all.v[i].id);

		for (size_t k = 0; k < all.v[i].mounts.n; k++) {
			struct volume_view *v = map_get(&by_name, all.v[i].mounts.v[k].name);

			if (v && !(v->refs.n && str_eq(v->refs.v[v->refs.n - 1], id)))
				strs_add(&r->arena, &v->refs, id);
		}
	}
	return 0;
}

static int shared_volumes(struct req *r, struct volumes *all, struct err *e)
{
	auto_view t = { 0 };
	size_t n = 0;

	if (api_view(r, &t, e) || volumes_read(r, &t, all, e))
		return -1;
	for (size_t i = 0; i < all->n; i++)
		if (str_is(all->v[i].driver, DRIVER_SHARED))
			all->v[n++] = all->v[i];
	all->n = n;
	return 0;
}

int cloud_volume_resolve(struct req *r, struct str *ref, struct err *e)
{
	struct volumes all = { 0 };

	if (shared_volumes(r, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		if (str_eq(id_of(&r->arena, &all.v[i]), *ref)) {
			*ref = all.v[i].name;
			break;
		}
	return 0;
}

/* --- filters --- */

static const char *const properties[] = { "name", "size", "state", "type", "id", "owner" };
#define PROPERTIES (sizeof properties / sizeof *properties)

/* {"eq" or "ne": [PROPERTY, VALUE]} or {"and" or "or": [PREDICATE...]} */
struct predicate {
	bool inverse; /* ne, or */
	size_t property, count;
	struct str value;
	struct predicate *terms;
};

static int predicate_parse(struct arena *a, struct str json, struct predicate *out, size_t *terms,
                           struct err *e)
{
	struct strs args;
	struct params p;
	struct str op;

	if (params_of_json(a, json, &p, e) || p.all.n != 1)
		return err_set(e, EINVAL, "a predicate is a JSON object with one member");
	op = p.all.v[0].key;
	args = param_list(&p, arena_cstr(a, op));
	out->inverse = str_is(op, "ne") || str_is(op, "or");
	if ((str_is(op, "eq") || str_is(op, "ne")) && args.n == 2) {
		out->value = scalar_text(a, args.v[1]);
		for (; out->property < PROPERTIES; out->property++)
			if (str_is(scalar_text(a, args.v[0]), properties[out->property]))
				return 0;
	}
	*terms += args.n;
	if ((!str_is(op, "and") && !str_is(op, "or")) || !args.n || *terms > TERMS_MAX)
		return err_set(e, EINVAL,
		               "a predicate has up to %d of and, or, eq and ne, on name, size, "
		               "state, type, id and owner",
		               TERMS_MAX);
	out->terms = arena_new_n(a, struct predicate, args.n);
	for (; out->count < args.n; out->count++)
		if (predicate_parse(a, args.v[out->count], &out->terms[out->count], terms, e))
			return -1;
	return 0;
}

static bool predicate_holds(const struct predicate *p, const struct str *values)
{
	if (!p->count)
		return str_eq(values[p->property], p->value) != p->inverse;
	for (size_t i = 0; i < p->count; i++)
		if (predicate_holds(&p->terms[i], values) == p->inverse)
			return p->inverse;
	return !p->inverse;
}

static bool matches(struct params *p, const struct predicate *predicate,
                    const struct volume_view *v)
{
	const struct str values[PROPERTIES] = {
		v->name,  arena_printf(p->a, "%lld", (long long)v->size),
		v->state, v->type,
		v->id,    v->owner_uuid
	};

	for (size_t i = 0; i < PROPERTIES; i++)
		if (!param_matches(p, properties[i], values[i]))
			return false;
	return !predicate || predicate_holds(predicate, values);
}

/* --- routes --- */

int cloud_volume_list(struct req *r, struct err *e)
{
	struct predicate predicate = { 0 };
	struct volumes all = { 0 };
	struct volume_view *views;
	struct params p;
	struct str json;
	size_t n = 0;

	if (params_read(r, &p, e) || shared_volumes(r, &all, e))
		return -1;
	json = param_text(&p, "predicate");
	if (json.n && predicate_parse(p.a, json, &predicate, &(size_t){ 1 }, e))
		return -1;
	views = arena_new_n(p.a, struct volume_view, all.n);
	for (size_t i = 0; i < all.n; i++) {
		views[n] = view_of(r, &all.v[i]);
		n += matches(&p, json.n ? &predicate : NULL, &views[n]);
	}
	if (params_check(&p, e) || refs_add(r, views, n, e))
		return -1;
	return cloud_reply_list(r, view_fields, views, n, sizeof *views, e);
}

static int find(struct req *r, struct volume *v, struct err *e)
{
	if (api_volume_find(r, req_var(r, "volume"), v, e))
		return -1;
	if (!str_is(v->driver, DRIVER_SHARED))
		return err_set(e, ENOENT, "volume %.*s is not shared; use docker volume",
		               STR_ARG(v->name));
	return 0;
}

static int volume_reply(struct req *r, int status, const struct volume *v, struct err *e)
{
	struct volume_view view = view_of(r, v);

	return refs_add(r, &view, 1, e) ? -1 : cloud_reply_status(r, status, view_fields, &view, e);
}

int cloud_volume_get(struct req *r, struct err *e)
{
	struct volume v = { 0 };

	return find(r, &v, e) ? -1 : volume_reply(r, 200, &v, e);
}

int cloud_volume_delete(struct req *r, struct err *e)
{
	struct volume v = { 0 };

	if (find(r, &v, e) ||
	    cloud_command(r, CMD_VOLUME_REMOVE, by_name_fields, &(struct by_name){ v.name }, e))
		return -1;
	return reply_empty(r, 204, e);
}

static int type_check(struct params *p, struct err *e)
{
	if (!param_matches(p, "type", STR(DRIVER_SHARED)))
		return err_set(e, EINVAL, "the only type of volume is " DRIVER_SHARED);
	return params_check(p, e);
}

static int tags_read(struct params *p, struct pairs *labels, struct err *e)
{
	struct params tags;

	if (params_of_json(p->a, param_json(p, "tags"), &tags, e))
		return err_wrap(e, "tags");
	for (size_t i = 0; i < tags.all.n; i++) {
		if (scalar_entry_check(p->a, "tag", &tags.all.v[i], e))
			return -1;
		pairs_add(p->a, labels, tags.all.v[i].key, scalar_text(p->a, tags.all.v[i].val));
	}
	return 0;
}

static int networks_read(struct req *r, struct params *p, struct strs *ids, struct err *e)
{
	struct strs refs = param_list(p, "networks");

	if (refs.n > NETWORKS_MAX)
		return err_set(e, EINVAL, "a volume has at most %d networks", NETWORKS_MAX);
	for (size_t i = 0; i < refs.n; i++) {
		struct network n;

		if (cloud_network_find(r, scalar_text(p->a, refs.v[i]), &n, e))
			return cloud_bad_reference(e);
		if (!strs_has(ids, n.id))
			strs_add(p->a, ids, n.id);
	}
	return 0;
}

static int affinities_read(struct params *p, struct str *out, struct err *e)
{
	struct container_config like = { 0 };

	if (cloud_affinity_read(p, &like.env, e) || rules_take(p->a, &like, e))
		return -1;
	*out = pairs_value(&like.labels, LABEL_AFFINITIES);
	return 0;
}

int cloud_volume_create(struct req *r, struct err *e)
{
	struct volume in = { .driver = STR(DRIVER_SHARED) }, out = { 0 };
	struct params p;

	if (params_read(r, &p, e))
		return -1;
	in.name = param_text(&p, "name");
	if (!in.name.n) /* an anonymous one would go with the next prune */
		in.name = arena_printf(p.a, "volume-%s", rand_hex(p.a, 16).p);
	pairs_add(p.a, &in.options, STR("size"),
	          arena_printf(p.a, "%lldm",
	                       (long long)param_int(&p, "size", SIZE_DEFAULT_MIB, 1, INT32_MAX)));
	if (networks_read(r, &p, &in.networks, e) || affinities_read(&p, &in.affinities, e) ||
	    type_check(&p, e) || tags_read(&p, &in.labels, e))
		return -1;
	if (api_volume_find(r, in.name, &out, e) == 0)
		return err_set(e, EEXIST, "volume %.*s already exists", STR_ARG(in.name));
	return api_volume_create(r, &in, &out, e) ? -1 : volume_reply(r, 201, &out, e);
}

/* Suggestions: any size is accepted. */
int cloud_volume_sizes(struct req *r, struct err *e)
{
	struct buf *b = reply_buf(r, CLOUD_REPLY_MAX);
	struct params p;

	if (params_read(r, &p, e) || type_check(&p, e))
		return -1;
	for (int i = 1; i <= 10; i++)
		json_printf(json_array_next(b), "{'type':'" DRIVER_SHARED "','size':%d}",
		            i * SIZE_DEFAULT_MIB);
	return cloud_reply_buf(r, 200, json_array_end(b), e);
}

int cloud_volumes_read(struct params *p, struct host_config *host, struct err *e)
{
	struct strs list = param_list(p, "volumes");

	for (size_t i = 0; i < list.n; i++) {
		struct str name, path, mode;
		struct params one;

		if (params_of_json(p->a, list.v[i], &one, e))
			return err_wrap(e, "volumes");
		name = param_required(&one, "name");
		path = param_required(&one, "mountpoint");
		mode = param_matches(&one, "mode", STR("rw")) ? STR("rw") : STR("ro");
		if (type_check(&one, e) || volume_name_check(name, e))
			return err_wrap(e, "volumes");
		if (!param_matches(&one, "mode", mode) || str_find(path, ':') >= 0 ||
		    str_has_nul(path))
			return err_set(e, EINVAL,
			               "volume %.*s: the mode is ro or rw, and the mountpoint has "
			               "no colon",
			               STR_ARG(name));
		strs_add(p->a, &host->binds,
		         strs_join(p->a, &(struct strs){ (struct str[]){ name, path, mode }, 3 },
		                   ':'));
		host->volume_driver = STR(DRIVER_SHARED);
	}
	return 0;
}
