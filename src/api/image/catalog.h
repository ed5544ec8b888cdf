/* The images that an account can choose from: its own, public ones, and those shared with it. */
#ifndef API_CATALOG_H
#define API_CATALOG_H

#include "api/api.h"
#include "model/container/listing.h"

DEFINE_LIST(catalog, struct listing);

/* In order of precedence: the account's listings, one for each of its tags (oldest first), public
 * ones, shared ones. An image can occur several times. `account` NULL: only the public ones. */
int catalog_read(struct arena *a, struct view_txn *t, const struct account *account,
                 struct catalog *out, struct err *e);

/* Joins them into a Docker reference (EINVAL), and splits one. */
int catalog_ref(struct arena *a, struct str name, struct str version, struct str *out,
                struct err *e);
struct str catalog_name(struct str ref);
struct str catalog_version(struct str ref);

#endif
