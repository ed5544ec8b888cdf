/* Reads secrets and configs (model/service/secret.h) from a view. */
#ifndef STORE_SECRET_H
#define STORE_SECRET_H

#include "model/service/secret.h"
#include "object/tree.h"
#include "store/view.h"

/* The account's secrets, or its configs. */
int secrets_list(struct view_txn *t, struct arena *a, struct str account, bool configs,
                 struct secrets *out, struct err *e);

/* By id, name or a unique prefix of the id. ENOENT; EINVAL if it is ambiguous. */
int secret_find(struct view_txn *t, struct arena *a, struct str account, bool is_config,
                struct str ref, struct secret *out, struct err *e);

/* The secret, never a config, with exactly this name. Returns 1, 0 if there is none, or -1. */
int secret_named(struct object_tree state, struct str account, struct str name, struct secret *out,
                 struct err *e);

/* The name in the record of a secret or config, borrowed from it. Reads no label, and allocates
 * nothing. */
struct str secret_record_name(struct str record);

/* The bytes of one revision as they are stored: a secret's are for secret_open(). ENOENT. */
int secret_read(struct view_txn *t, struct arena *a, struct str account, struct str id,
                int64_t revision, struct str *bytes, struct err *e);

#endif
