/* The public key file in a request to add an account or keys. */
#ifndef ADMIN_KEYS_H
#define ADMIN_KEYS_H

#include "api/api.h"
#include "model/admin.h"

/* The records for the keys in `text`, into a zeroed `out`. Errors: those of keyfile_parse. */
int admin_keys_parse(struct req *r, struct str login, struct str text, struct keys_added *out,
                     struct err *e);

/* Stores them. A key that the account has already becomes a warning; EEXIST when none is new, or
 * when one belongs to another account. Blocks. */
int admin_keys_add(struct req *r, struct keys_added *k, struct err *e);

/* Adds to `k` what a new client needs to connect. */
int admin_keys_connection(struct req *r, struct keys_added *k, struct err *e);
/* Adds k->lines, if the portal asks. */
int admin_keys_lines(struct req *r, struct str login, struct keys_added *k, struct err *e);
/* The same with its name at the door, but only in a data center for tenants. */
int admin_keys_invite(struct req *r, struct str login, struct keys_added *k, struct err *e);

/* 201 with one JSON object: the members of `object`, then those of `k`. */
int admin_keys_reply(struct req *r, const struct field *f, const void *object,
                     const struct keys_added *k, struct err *e);

#endif
