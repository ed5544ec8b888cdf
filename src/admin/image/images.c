/* /triton/v1/images: the images that operators offer to every account. */
#include "admin/door/routes.h"

#include "api/handler.h"
#include "api/image/catalog.h"

#include <errno.h>

static int public_read(struct req *r, struct catalog *out, struct err *e)
{
	auto_view t = { 0 };

	return api_view(r, &t, e) ? -1 : catalog_read(&r->arena, &t, NULL, out, e);
}

static struct publication publication_of(struct arena *a, const struct listing *l)
{
	struct str name = catalog_name(l->ref), version = catalog_version(l->ref);

	return (struct publication){
		.name = arena_printf(a, "%.*s@%.*s", STR_ARG(name), STR_ARG(version)),
		.image = l->image_id,
		.owner = l->account,
	};
}

int admin_images(struct req *r, struct err *e)
{
	struct publication *v;
	struct catalog all;

	if (public_read(r, &all, e))
		return -1;
	v = arena_new_n(&r->arena, struct publication, all.n);
	for (size_t i = 0; i < all.n; i++)
		v[i] = publication_of(&r->arena, &all.v[i]);
	return reply_array(r, publication_fields, sizeof *v, &(struct field_list){ v, all.n }, e);
}

/* The public image NAME@VERSION. If there is none, `out` has only its ref. */
static int public_find(struct req *r, struct str text, struct listing *out, struct err *e)
{
	struct str name, version;
	struct catalog all;

	*out = (struct listing){ 0 };
	if (!str_cut(text, '@', &name, &version))
		return err_set(e, EINVAL, "'%.*s' is not NAME@VERSION, such as debian@12",
		               STR_ARG(str_head(text, 64)));
	if (catalog_ref(&r->arena, name, version, &out->ref, e) || public_read(r, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		if (str_eq(all.v[i].ref, out->ref))
			*out = all.v[i];
	return 0;
}

static int own_listing(struct req *r, struct str ref, struct listing *out, struct err *e)
{
	auto_view t = { 0 };
	struct image image = { 0 };

	if (api_view(r, &t, e) || image_find(r, &t, ref, &image, e) ||
	    view_get(&t, &r->arena, key_make(&r->arena, KEY_LISTING, who(r)->login, image.id),
	             listing_fields, out, e) < 0)
		return -1;
	out->account = who(r)->login;
	out->image_id = image.id;
	return 0;
}

int admin_image_publish(struct req *r, struct err *e)
{
	struct publication q = { 0 };
	struct listing_put in = { 0 };
	struct listing named;

	if (req_json(r, publication_fields, &q, e) || public_find(r, q.name, &named, e) ||
	    own_listing(r, q.image, &in.listing, e))
		return -1;
	if (named.public && !str_eq(named.image_id, in.listing.image_id))
		return err_set(e, EEXIST, "%.*s is another public image; choose another version",
		               STR_ARG(q.name));
	if (in.listing.public && !named.public)
		return err_set(e, EEXIST, "the image is public as %s; unpublish that first",
		               publication_of(&r->arena, &in.listing).name.p);
	in.listing.ref = named.ref;
	in.listing.public = true;
	if (api_command(r, CMD_LISTING_PUT, listing_put_fields, &in, NULL, NULL, e))
		return -1;
	q = publication_of(&r->arena, &in.listing);
	return reply(r, 201, publication_fields, &q, e);
}

int admin_image_unpublish(struct req *r, struct err *e)
{
	struct str name = req_query(r, "name");
	struct image_clone in;
	struct listing l;

	if (public_find(r, name, &l, e))
		return -1;
	if (!l.public)
		return err_set(e, ENOENT, "there is no public image %.*s", STR_ARG(name));
	in = (struct image_clone){ .owner = l.account, .image_id = l.image_id };
	if (api_command(r, CMD_LISTING_UNPUBLISH, image_clone_fields, &in, NULL, NULL, e))
		return -1;
	return reply_empty(r, 204, e);
}
