/* Docker images as CloudAPI's: NAME@VERSION is repository and tag. Finding and showing them. */
#include "cloud/machine.h"

#include "api/image/catalog.h"
#include "base/map_values.h"
#include "codec/crypto/sha256.h"
#include "codec/json.h"
#include "model/container/vm.h"

#include <errno.h>

struct manifest_view {
	struct str id, name, version, os, type, state, owner, description, homepage, eula, origin;
	struct raw requirements, tags;
	struct strs acl;
	struct field_time published_at;
	bool public;
};

static const struct field manifest_view_fields[] = {
	FIELD(0, manifest_view, id, "id", 0),
	FIELD(0, manifest_view, name, "name", 0),
	FIELD(0, manifest_view, version, "version", 0),
	FIELD(0, manifest_view, os, "os", 0),
	FIELD(0, manifest_view, requirements, "requirements", 0),
	FIELD(0, manifest_view, type, "type", 0),
	FIELD(0, manifest_view, description, "description", FIELD_OMIT_EMPTY),
	FIELD(0, manifest_view, homepage, "homepage", FIELD_OMIT_EMPTY),
	FIELD(0, manifest_view, eula, "eula", FIELD_OMIT_EMPTY),
	FIELD(0, manifest_view, tags, "tags", 0),
	FIELD(0, manifest_view, acl, "acl", FIELD_OMIT_EMPTY),
	FIELD(0, manifest_view, published_at, "published_at", 0),
	FIELD(0, manifest_view, owner, "owner", 0),
	FIELD(0, manifest_view, public, "public", 0),
	FIELD(0, manifest_view, state, "state", 0),
	FIELD(0, manifest_view, origin, "origin", FIELD_OMIT_EMPTY),
	FIELD_END,
};

/* Before version 9 the values are strings. */
static struct str tags_encode(struct req *r, const struct pairs *tags)
{
	struct arena *a = &r->arena;
	struct pairs strings = { 0 };

	if (cloud_version(r) >= 9)
		return scalars_encode(a, tags);
	for (const struct pair *tag = tags->v; tag < tags->v + tags->n; tag++)
		pairs_add(a, &strings, tag->key, scalar_quote(a, scalar_text(a, tag->val)));
	return scalars_encode(a, &strings);
}

static int view_of(struct req *r, struct view_txn *t, const struct listing *l,
                   struct manifest_view *v, struct err *e)
{
	static const char *const types[2][2] = { { "lx-dataset", "smartmachine" },
		                                 { "zvol", "virtualmachine" } };
	auto_arena scratch = ARENA_INIT;
	struct arena *a = &r->arena;
	struct account owner = { 0 };
	struct image image = { 0 };

	if (view_get(t, &scratch, key_make(&scratch, KEY_IMAGE, l->account, l->image_id),
	             image_fields, &image, e) < 0 ||
	    view_get(t, &scratch, key_make(&scratch, KEY_ACCOUNT, l->account), account_fields,
	             &owner, e) < 0)
		return -1;
	*v = (struct manifest_view){
		.id = uuid_of_id(a, digest_hex(l->image_id)),
		.name = catalog_name(l->ref),
		.version = catalog_version(l->ref),
		.os = STR("linux"),
		.type = str_of(types[image_is_disk(&image)][cloud_version(r) == 7]),
		.state = STR("active"),
		.owner = arena_str(a, owner.id),
		.description =
			l->revision ? l->description : arena_str(a, str_head(image.comment, 512)),
		.homepage = l->homepage,
		.eula = l->eula,
		.tags.json = tags_encode(r, &l->tags),
		.public = l->public,
		.origin = uuid_of_id(a, digest_hex(image.parent)),
		.requirements.json = STR("{}"),
		.published_at = image.created.ns ? image.created : image.put,
	};
	if (str_eq(l->account, who(r)->login))
		v->acl = l->acl;
	else if (!l->public)
		strs_add(a, &v->acl, cloud_caller(r)->id); /* not who else has it */
	return 0;
}

int cloud_image_find(struct req *r, struct str ref, struct image *image, struct listing *listing,
                     struct err *e)
{
	auto_view t = { 0 };
	struct arena *a = &r->arena;
	struct str digits = uuid_digits(a, ref);
	struct catalog all;
	int missing;

	*image = (struct image){ 0 };
	if (digits.n)
		ref = arena_printf(a, "sha256:%.*s", STR_ARG(digits));
	if (api_view(r, &t, e) || catalog_read(a, &t, cloud_caller(r), &all, e))
		return -1;
	missing = image_find(r, &t, ref, image, e);
	if (missing && e->code != ENOENT)
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		*listing = all.v[i];
		if (str_eq(listing->image_id, image->id))
			return 0;
		if (missing &&
		    (digits.n ? str_starts(listing->image_id, ref) : str_eq(listing->ref, ref))) {
			struct str key =
				key_make(a, KEY_IMAGE, listing->account, listing->image_id);

			return view_get(&t, a, key, image_fields, image, e) == 1 ? 0 : -1;
		}
	}
	*listing = (struct listing){ .account = who(r)->login,
		                     .image_id = image->id,
		                     .ref = image->id };
	return missing;
}

static bool matches(struct params *p, const struct manifest_view *v)
{
	return param_matches(p, "os", v->os) && param_matches(p, "type", v->type) &&
	       param_matches(p, "owner", v->owner) &&
	       param_matches(p, "public", str_of(v->public ? "true" : "false")) &&
	       (param_matches(p, "state", v->state) || param_matches(p, "state", STR("all")));
}

/* Clients choose the newest image of a name, so a stranger's could displace the intended one. */
static bool is_displacing(struct req *r, struct map *trusted_names, const struct listing *l)
{
	if (!l->public && !str_eq(l->account, who(r)->login))
		return map_get(trusted_names, l->ref);
	map_put(trusted_names, l->ref, r);
	return false;
}

int cloud_image_list(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	auto_map listed = { 0 }, names = { 0 };
	struct manifest_view *v;
	struct catalog all;
	struct params p;
	size_t n = 0;

	if (params_read(r, &p, e) || api_view(r, &t, e) ||
	    catalog_read(p.a, &t, cloud_caller(r), &all, e))
		return -1;
	v = arena_new_n(p.a, struct manifest_view, all.n);
	for (const struct listing *l = all.v; l < all.v + all.n; l++) {
		if (is_displacing(r, &names, l) || map_get(&listed, l->image_id) ||
		    !param_matches(&p, "name", catalog_name(l->ref)) ||
		    !param_matches(&p, "version", catalog_version(l->ref)))
			continue;
		map_put(&listed, l->image_id, v);
		if (view_of(r, &t, l, &v[n], e))
			return -1;
		n += matches(&p, &v[n]);
	}
	view_end(&t);
	return cloud_reply_list(r, manifest_view_fields, v, n, sizeof *v, e);
}

int cloud_image_encode(struct req *r, struct str ref, struct buf *out, struct err *e)
{
	auto_view t = { 0 };
	struct manifest_view v;
	struct listing listing;
	struct image image;

	if (cloud_image_find(r, ref, &image, &listing, e) || api_view(r, &t, e) ||
	    view_of(r, &t, &listing, &v, e))
		return -1;
	json_encode(out, manifest_view_fields, &v);
	return 0;
}

int cloud_image_reply(struct req *r, int status, struct str ref, struct err *e)
{
	struct buf *out = reply_buf(r, CLOUD_REPLY_MAX);

	return cloud_image_encode(r, ref, out, e) ? -1 : cloud_reply_buf(r, status, out, e);
}

int cloud_image_get(struct req *r, struct err *e)
{
	return cloud_image_reply(r, 200, req_var(r, "id"), e);
}
