#include "model/container/listing.h"

#include "codec/rec.h"

#include <errno.h>

const struct field listing_fields[] = {
	FIELD(1, listing, account, "account", 0),
	FIELD(2, listing, image_id, "image_id", 0),
	FIELD(3, listing, ref, "ref", 0),
	FIELD(4, listing, description, "description", 0),
	FIELD(5, listing, homepage, "homepage", 0),
	FIELD(6, listing, eula, "eula", 0),
	FIELD(7, listing, tags, "tags", 0),
	FIELD(8, listing, acl, "acl", 0),
	FIELD(9, listing, public, "public", 0),
	FIELD(10, listing, revision, "revision", 0),
	FIELD_KEEP_UNKNOWN(listing, unknown),
	FIELD_END,
};

const struct field listing_put_fields[] = {
	FIELD_OBJ(1, listing_put, listing, "listing", 0, listing_fields),
	FIELD(2, listing_put, old_ref, "old_ref", 0),
	FIELD_END,
};

const struct field image_clone_fields[] = {
	FIELD(1, image_clone, owner, "owner", 0),
	FIELD(2, image_clone, image_id, "image_id", 0),
	FIELD(3, image_clone, named, "named", 0),
	FIELD_END,
};

const struct field publication_fields[] = {
	FIELD(1, publication, name, "name", 0),
	FIELD(2, publication, image, "image", 0),
	FIELD(3, publication, owner, "owner", 0),
	FIELD_END,
};

int listing_check(const struct listing *l, struct err *e)
{
	auto_arena a = ARENA_INIT;

	if (rec_encode_arena(&a, listing_fields, l).n <= LISTING_BYTES_MAX)
		return 0;
	return err_set(e, EINVAL, "an image's description, tags and acl can have %d KiB together",
	               LISTING_BYTES_MAX >> 10);
}

bool listing_admits(const struct listing *l, const struct account *other)
{
	return l->public || (other->id.n && strs_has(&l->acl, other->id));
}
