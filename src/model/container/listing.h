/* An image's entry in CloudAPI's catalog: its name, its description, and who else may use it. An
 * image that CloudAPI has never changed has none. Pure. */
#ifndef MODEL_LISTING_H
#define MODEL_LISTING_H

#include "model/account/account.h"

#define KEY_LISTING       "listing" /* listing/<account>/<image id> */
#define LISTINGS_MAX      1000      /* of one account */
#define LISTING_BYTES_MAX (8 << 10)

struct listing {
	struct str account, image_id;
	struct str ref; /* "name:version" */
	struct str description, homepage, eula;
	struct pairs tags; /* values are JSON scalars */
	struct strs acl;   /* account ids */
	bool public;
	int64_t revision; /* of its last change */
	struct str unknown;
};
extern const struct field listing_fields[];

struct listing_put {
	struct listing listing; /* with the revision that was read */
	struct str old_ref;     /* a tag that listing.ref replaces, or empty */
};
extern const struct field listing_put_fields[];

struct image_clone {
	struct str owner, image_id;
	bool named; /* otherwise a copy without a tag, for an instance */
};
extern const struct field image_clone_fields[];

/* The body of /triton/v1/images. */
struct publication {
	struct str image, name, owner; /* name: NAME@VERSION */
};
extern const struct field publication_fields[];

/* EINVAL when it is too large. */
int listing_check(const struct listing *l, struct err *e);
bool listing_admits(const struct listing *l, const struct account *other);

#endif
