/* Creating an image from an instance; updating, sharing, cloning and deleting one. */
#include "cloud/machine.h"

#include "api/image/catalog.h"

#include <errno.h>

static void text_read(struct params *p, const char *name, struct str *out)
{
	if (param_json(p, name).n)
		*out = param_text(p, name);
}

/* Unknown accounts are accepted, so that nobody can probe for one. */
static int acl_read(struct params *p, struct strs *acl, struct err *e)
{
	*acl = param_list(p, "acl");
	for (size_t i = 0; i < acl->n; i++) {
		acl->v[i] = uuid_of_id(p->a, uuid_digits(p->a, scalar_text(p->a, acl->v[i])));
		if (!acl->v[i].n)
			return err_set(e, EINVAL, "acl must list account ids, which are UUIDs");
	}
	return 0;
}

static int tags_read(struct params *p, struct pairs *tags, struct err *e)
{
	struct params given;

	if (params_of_json(p->a, scalar_text(p->a, param_json(p, "tags")), &given, e))
		return err_wrap(e, "tags");
	*tags = given.all;
	for (size_t i = 0; i < tags->n; i++)
		if (scalar_entry_check(p->a, "tag", &tags->v[i], e))
			return -1;
	return 0;
}

/* What is not given stays. */
static int listing_read(struct params *p, struct listing *l, struct err *e)
{
	struct str name = catalog_name(l->ref), version = catalog_version(l->ref);

	text_read(p, "name", &name);
	text_read(p, "version", &version);
	text_read(p, "description", &l->description);
	text_read(p, "homepage", &l->homepage);
	text_read(p, "eula", &l->eula);
	if ((param_json(p, "acl").n && acl_read(p, &l->acl, e)) ||
	    (param_json(p, "tags").n && tags_read(p, &l->tags, e)) || params_check(p, e) ||
	    catalog_ref(p->a, name, version, &l->ref, e))
		return -1;
	return listing_check(l, e);
}

static int name_check_free(struct req *r, struct str ref, struct err *e)
{
	auto_view t = { 0 };
	struct image existing = { 0 };

	if (api_view(r, &t, e))
		return -1;
	if (image_find(r, &t, ref, &existing, e))
		return e->code == ENOENT ? 0 : -1;
	return err_set(e, EINVAL, "image %.*s exists; choose another version", STR_ARG(ref));
}

int cloud_image_create(struct req *r, struct err *e)
{
	struct pull_call call = { 0 };
	struct container_config *config = &call.base.config;
	struct listing_put in = { 0 };
	struct listing origin;
	struct str machine;
	struct machine m;
	struct params p;

	if (params_read(r, &p, e))
		return -1;
	if (param_json(&p, "datacenter").n)
		return err_set(e, ENOTSUP,
		               "copying images between data centers is not implemented; "
		               "use docker save and docker load");
	machine = param_required(&p, "machine");
	param_required(&p, "name");
	param_required(&p, "version");
	if (listing_read(&p, &in.listing, e) || name_check_free(r, in.listing.ref, e) ||
	    machine_find(r, machine, &m, e) ||
	    cloud_image_find(r, m.c.image_id, &call.base, &origin, e))
		return cloud_bad_reference(e);
	call.message = in.listing.description;
	call.generalize = m.c.is_system;
	if (!m.c.is_system) {
		/* The origin's labels stay: the instance's include its tags and placement rules. */
		m.c.config.labels = config->labels;
		*config = (struct container_config){ 0 };
		commit_config(p.a, &m.c, config);
	}
	if (api_container_commit(r, &m.c, &call, true, &in.listing.image_id, e) ||
	    cloud_command(r, CMD_LISTING_PUT, listing_put_fields, &in, e))
		return -1;
	return cloud_image_reply(r, 201, in.listing.image_id, e);
}

static int owner_check(struct req *r, const struct listing *l, struct err *e)
{
	if (str_eq(l->account, who(r)->login))
		return 0;
	return err_set(e, EPERM, "image %.*s belongs to another account", STR_ARG(l->ref));
}

static int act(struct req *r, struct params *p, const struct listing *l, struct err *e)
{
	const struct image_clone clone = { .owner = l->account,
		                           .image_id = l->image_id,
		                           .named = true };
	struct listing_put update = { .listing = *l, .old_ref = l->ref };
	struct str action = param_required(p, "action");

	if (params_check(p, e))
		return -1;
	if (str_is(action, "update")) {
		if (owner_check(r, l, e) || listing_read(p, &update.listing, e))
			return -1;
		return cloud_command(r, CMD_LISTING_PUT, listing_put_fields, &update, e);
	}
	if (str_is(action, "clone")) {
		if (str_eq(l->account, who(r)->login))
			return err_set(e, EINVAL, "image %.*s is already yours", STR_ARG(l->ref));
		return cloud_command(r, CMD_IMAGE_CLONE, image_clone_fields, &clone, e);
	}
	return err_set(e, EINVAL, "%.*s is not a valid action", STR_ARG(str_head(action, 64)));
}

int cloud_image_action(struct req *r, struct err *e)
{
	struct listing listing;
	struct image image;
	struct params p;

	if (params_read(r, &p, e) || cloud_image_find(r, req_var(r, "id"), &image, &listing, e))
		return -1;
	if (str_is(param_text(&p, "action"), "export"))
		return owner_check(r, &listing, e) ? -1 : cloud_image_export(r, &p, image.id, e);
	if (act(r, &p, &listing, e))
		return -1;
	return cloud_image_reply(r, 200, image.id, e);
}

int cloud_image_delete(struct req *r, struct err *e)
{
	struct image_removed removed = { 0 };
	struct listing listing;
	struct image_remove in;
	struct image image;

	if (cloud_image_find(r, req_var(r, "id"), &image, &listing, e) ||
	    owner_check(r, &listing, e))
		return -1;
	in = (struct image_remove){ .given = listing.ref, .image_id = image.id };
	if (images_remove(r, CMD_IMAGE_REMOVE, image_remove_fields, &in, &removed, e))
		return -1;
	return reply_empty(r, 204, e);
}
