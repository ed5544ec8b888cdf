/* model/account/root_keys.h with the keys that the state has. */
#ifndef STORE_ROOT_KEYS_H
#define STORE_ROOT_KEYS_H

#include "model/account/root_keys.h"
#include "store/view.h"

struct command_env;

/* Sets the ties of a list that the owner has just written. */
int root_keys_note(struct command_env *c, const struct container *ct, struct instance *i,
                   struct err *e);

/* The same for a new container, if it is a VM with a list in its environment. */
int root_keys_note_new(struct command_env *c, const struct container *ct, struct err *e);

/* root_keys_now(). If the instance's metadata has the list, it is brought up to date too. */
int root_keys_read(struct view_txn *t, struct arena *a, const struct container *c,
                   struct instance *i, struct str *out, struct err *e);

#endif
