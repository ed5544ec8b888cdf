/* An account's Docker images as CloudAPI's: NAME@VERSION is repository and tag. */
#include "cloud/machine.h"

#include "base/map.h"
#include "codec/sha256.h"
#include "image/reference.h"

#include <errno.h>
#include <stdlib.h>

struct manifest_view {
	struct str id, name, version, os, type, state, owner, description, origin;
	struct raw requirements;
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
	FIELD(0, manifest_view, published_at, "published_at", 0),
	FIELD(0, manifest_view, owner, "owner", 0),
	FIELD(0, manifest_view, public, "public", 0),
	FIELD(0, manifest_view, state, "state", 0),
	FIELD(0, manifest_view, origin, "origin", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static bool is_tag(struct str ref)
{
	return str_find(ref, '@') < 0;
}

/* `ref` is "repository:tag", or the id of an image that has no tag. */
static struct manifest_view view_of(struct req *r, const struct image *image, struct str ref)
{
	size_t colon = (size_t)str_rfind(ref, ':');

	return (struct manifest_view){
		.id = uuid_of_id(&r->arena, digest_hex(image->id)),
		.name = str_head(ref, colon),
		.version = str_drop(ref, colon + 1),
		.os = STR("linux"),
		.type = str_of(cloud_version(r) == 7 ? "smartmachine" : "lx-dataset"),
		.state = STR("active"),
		.owner = cloud_caller(r)->id,
		.description = arena_str(&r->arena, str_head(image->comment, 512)),
		.origin = uuid_of_id(&r->arena, digest_hex(image->parent)),
		.requirements.json = STR("{}"),
		.published_at = image->created.ns ? image->created : image->put,
	};
}

static int by_age(const void *left, const void *right)
{
	const struct image_tag *x = left, *y = right;

	if (x->when.ns != y->when.ns)
		return x->when.ns < y->when.ns ? -1 : 1;
	return str_cmp(x->ref, y->ref);
}

/* Oldest first, so that another tag does not rename an image. */
static int tags_read(struct req *r, struct view_txn *t, struct image_tags *tags, struct err *e)
{
	if (view_list(t, &r->arena, key_prefix(&r->arena, "t", who(r)->login, STR_NONE),
	              image_tag_fields, sizeof *tags->v, tags, e))
		return -1;
	if (tags->n)
		qsort(tags->v, tags->n, sizeof *tags->v, by_age);
	return 0;
}

int cloud_image_find(struct req *r, struct str ref, struct image *out, struct str *name,
                     struct err *e)
{
	auto_view t = { 0 };
	struct str digits = uuid_digits(&r->arena, ref);
	struct image_tags tags = { 0 };

	*out = (struct image){ 0 };
	if (digits.n)
		ref = arena_printf(&r->arena, "sha256:%.*s", STR_ARG(digits));
	if (api_view(r, &t, e) || image_find(r, &t, ref, out, e) || tags_read(r, &t, &tags, e))
		return -1;
	*name = out->id;
	for (size_t i = tags.n; i-- > 0;)
		if (is_tag(tags.v[i].ref) && str_eq(tags.v[i].image_id, out->id))
			*name = tags.v[i].ref;
	return 0;
}

static bool matches(struct params *p, const struct manifest_view *v)
{
	return param_matches(p, "name", v->name) && param_matches(p, "version", v->version) &&
	       param_matches(p, "os", v->os) && param_matches(p, "type", v->type) &&
	       param_matches(p, "owner", v->owner) && param_matches(p, "public", STR("false")) &&
	       (param_matches(p, "state", v->state) || param_matches(p, "state", STR("all")));
}

int cloud_image_list(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct image_tags tags = { 0 };
	struct map listed = { 0 };
	struct manifest_view *v;
	struct params p;
	size_t n = 0;
	int found = 0;

	if (params_read(r, &p, e) || api_view(r, &t, e) || tags_read(r, &t, &tags, e))
		return -1;
	v = arena_new_n(&r->arena, struct manifest_view, tags.n);
	for (size_t i = 0; i < tags.n && found >= 0; i++) {
		const struct image_tag *tag = &tags.v[i];
		auto_arena a = ARENA_INIT;
		struct image image = { .id = tag->image_id };

		v[n] = view_of(r, &image, tag->ref); /* enough for the filters */
		if (!is_tag(tag->ref) || map_get(&listed, image.id) || !matches(&p, &v[n]))
			continue;
		map_put(&listed, tag->image_id, v);
		found = view_get(&t, &a, key_make(&a, "i", who(r)->login, image.id, STR_NONE),
		                 image_fields, &image, e);
		if (found > 0)
			v[n++] = view_of(r, &image, tag->ref);
	}
	map_release(&listed);
	view_end(&t);
	return found < 0 ? -1 : cloud_reply_list(r, manifest_view_fields, v, n, sizeof *v, e);
}

static int image_reply(struct req *r, int status, struct str ref, struct err *e)
{
	struct manifest_view v;
	struct image image;
	struct str name;

	if (cloud_image_find(r, ref, &image, &name, e))
		return -1;
	v = view_of(r, &image, name);
	return cloud_reply_status(r, status, manifest_view_fields, &v, e);
}

int cloud_image_get(struct req *r, struct err *e)
{
	return image_reply(r, 200, req_var(r, "id"), e);
}

static int new_reference(struct req *r, struct params *p, struct str *out, struct err *e)
{
	struct str name = param_required(p, "name"), version = param_required(p, "version");
	struct str text = arena_printf(p->a, "%.*s:%.*s", STR_ARG(name), STR_ARG(version)), unused;
	struct reference ref;
	struct image existing;

	if (params_check(p, e) || reference_parse(p->a, text, &ref, e))
		return -1;
	if (ref.digest.n || !str_eq(ref.tag, version))
		return err_set(e, EINVAL, "name and version must be a Docker repository and tag");
	*out = reference_familiar(p->a, &ref);
	if (cloud_image_find(r, *out, &existing, &unused, e) == 0)
		return err_set(e, EINVAL, "image %.*s exists; choose another version",
		               STR_ARG(*out));
	return e->code == ENOENT ? 0 : -1;
}

int cloud_image_create(struct req *r, struct err *e)
{
	struct pull_call call = { 0 };
	struct container_config *config = &call.base.config;
	struct str machine, id, unused;
	struct machine m;
	struct params p;

	if (params_read(r, &p, e))
		return -1;
	params_unsupported(&p, "datacenter homepage eula acl tags");
	machine = param_required(&p, "machine");
	call.message = param_text(&p, "description");
	if (new_reference(r, &p, &call.ref, e) || machine_find(r, machine, &m, e) ||
	    cloud_image_find(r, m.c.image_id, &call.base, &unused, e))
		return cloud_bad_reference(e);
	/* The origin's labels stay: the instance's own include its tags and placement rules. */
	m.c.config.labels = config->labels;
	*config = (struct container_config){ 0 };
	commit_config(p.a, &m.c, config);
	return api_container_commit(r, &m.c, &call, true, &id, e) ? -1 : image_reply(r, 201, id, e);
}

int cloud_image_delete(struct req *r, struct err *e)
{
	struct image_removed removed = { 0 };
	struct image_remove in = { 0 };
	struct image image;

	if (cloud_image_find(r, req_var(r, "id"), &image, &in.given, e))
		return -1;
	in.image_id = image.id;
	if (images_remove(r, CMD_IMAGE_REMOVE, image_remove_fields, &in, &removed, e))
		return -1;
	return reply_empty(r, 204, e);
}
