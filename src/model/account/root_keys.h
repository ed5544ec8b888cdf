/* Which SSH keys log in as root on an instance. Its list is VM_KEYS, as metadata or in a VM's
 * environment. That is stored as it was written, and follows the account whenever it is read, so a
 * change of the account's keys writes to no instance. Pure. */
#ifndef MODEL_ROOT_KEYS_H
#define MODEL_ROOT_KEYS_H

#include "model/account/account.h"
#include "model/container/instance.h"

struct known_keys {
	struct strs account, users; /* lines */
};

/* As it was written; `p` is NULL if there is none. */
struct str root_keys_stated(struct arena *a, const struct container *c, const struct instance *i);

/* For a copy of the account's keys: each goes with its original, and new ones are added. */
struct root_key_ties root_keys_tie_all(struct arena *a, struct str list);
/* For a list of the owner's. Those of the known keys go with their originals. If it has all of the
 * account's, as a copy that was read and written back, new ones are added. */
struct root_key_ties root_keys_tie(struct arena *a, struct str list, const struct known_keys *now);

/* The lines that hold now. A VM without a list has the account's keys. */
struct str root_keys_now(struct arena *a, const struct container *c, const struct instance *i,
                         const struct known_keys *now);

#endif
