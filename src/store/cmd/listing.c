/* Commands on the image catalog (model/container/listing.h). */
#include "model/container/listing.h"
#include "store/cmd.h"

#include <errno.h>

static struct str own_key(struct command_env *c, const char *kind, struct str name)
{
	return key_make(c->a, kind, c->account, name);
}

/* Unlike `docker tag`, this never takes a name from another image. */
static int tag_add(struct command_env *c, const struct listing *l, struct err *e)
{
	struct image_tag tag = { 0 };
	int found =
		txn_get(c->t, c->a, own_key(c, KEY_IMAGE_TAG, l->ref), image_tag_fields, &tag, e);
	struct str unused;

	if (found < 0)
		return -1;
	if (found && !str_eq(tag.image_id, l->image_id))
		return err_set(e, EEXIST, "another image is named %.*s; rename or delete it first",
		               STR_ARG(l->ref));
	tag = (struct image_tag){ .ref = l->ref, .image_id = l->image_id };
	return found ? 0 : cmd_image_tag(c, &tag, &unused, e);
}

static int tag_remove(struct command_env *c, struct str ref, struct str image_id, struct err *e)
{
	struct image_tag tag = { 0 };

	if (txn_get(c->t, c->a, own_key(c, KEY_IMAGE_TAG, ref), image_tag_fields, &tag, e) < 0)
		return -1;
	return str_eq(tag.image_id, image_id) ? txn_del(c->t, own_key(c, KEY_IMAGE_TAG, ref), e)
	                                      : 0;
}

static int save(struct command_env *c, struct listing *l, struct err *e)
{
	struct strs all;

	l->account = c->account;
	l->revision = c->revision;
	if (listing_check(l, e) ||
	    txn_put(c->t, own_key(c, KEY_LISTING, l->image_id), listing_fields, l, e) ||
	    txn_keys(c->t, c->a, key_prefix(c->a, KEY_LISTING, c->account), LISTINGS_MAX + 1, &all,
	             e))
		return -1;
	if (all.n > LISTINGS_MAX)
		return err_set(e, EPERM, "an account can describe or share %d images; delete some",
		               LISTINGS_MAX);
	return 0;
}

COMMAND(cmd_listing_put)
{
	struct listing_put *q = in;
	struct listing *l = &q->listing, old = { 0 };

	if (!txn_has(c->t, own_key(c, KEY_IMAGE, l->image_id)))
		return err_set(e, ENOENT, "No such image: %.*s",
		               STR_ARG(str_head(l->image_id, 80)));
	if (txn_get(c->t, c->a, own_key(c, KEY_LISTING, l->image_id), listing_fields, &old, e) <
	            0 ||
	    (l->public && operators_only(c, e)))
		return -1;
	if (old.revision != l->revision)
		return err_set(e, EBUSY, "image %.*s was changed meanwhile; try again",
		               STR_ARG(old.ref));
	if (!str_eq(l->ref, q->old_ref) &&
	    (tag_add(c, l, e) || (q->old_ref.n && tag_remove(c, q->old_ref, l->image_id, e))))
		return -1;
	return save(c, l, e);
}

COMMAND(cmd_listing_unpublish)
{
	const struct image_clone *q = in;
	struct str key = key_make(c->a, KEY_LISTING, q->owner, q->image_id);
	struct listing l = { 0 };

	if (operators_only(c, e) || txn_get(c->t, c->a, key, listing_fields, &l, e) < 0)
		return -1;
	if (!l.public)
		return 0;
	l.public = false;
	l.revision = c->revision;
	return txn_put(c->t, key, listing_fields, &l, e);
}

/* Only the record is copied: nodes keep a layer once, for all accounts that have it. */
static int image_copy(struct command_env *c, const struct listing *l, struct err *e)
{
	struct str key = own_key(c, KEY_IMAGE, l->image_id), unused;
	struct container_event event = { .id = l->image_id, .action = STR("import") };
	struct image image = { 0 };

	if (record_load(c, key_make(c->a, KEY_IMAGE, l->account, l->image_id), image_fields, &image,
	                e, "No such image: %.*s", STR_ARG(l->ref)))
		return -1;
	if (txn_has(c->t, key))
		return 0;
	image.account = c->account;
	image.parent = image.step = STR_NONE;
	image.put.ns = c->now_ns;
	return txn_put(c->t, key, image_fields, &image, e) ? -1
	                                                   : cmd_image_event(c, &event, &unused, e);
}

COMMAND(cmd_image_clone)
{
	const struct image_clone *q = in;
	struct account caller = { 0 };
	struct listing l = { 0 };

	if (account_get(c, c->account, &caller, e) < 0 ||
	    txn_get(c->t, c->a, key_make(c->a, KEY_LISTING, q->owner, q->image_id), listing_fields,
	            &l, e) < 0)
		return -1;
	if (!listing_admits(&l, &caller))
		return err_set(e, ENOENT, "No such image: %.*s",
		               STR_ARG(str_head(q->image_id, 80)));
	if (image_copy(c, &l, e))
		return -1;
	l.public = false;
	l.acl.n = 0;
	return q->named && (tag_add(c, &l, e) || save(c, &l, e)) ? -1 : 0;
}
