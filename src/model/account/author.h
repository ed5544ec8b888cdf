/* Every container and template names its author (store/gate/gate.h): a user by its id, or the
 * account itself. The data center's own are those of the account "operator". A record from before
 * release 0.6.0 has an empty author, unless a user has asked for nesting in it. */
#ifndef MODEL_AUTHOR_H
#define MODEL_AUTHOR_H

#include "base/str.h"

#define AUTHOR_ACCOUNT "account"
/* No user has this id, so it counts as one that has been removed. */
#define AUTHOR_UNKNOWN_USER "unknown-user"

/* `user_id` is empty for the account. */
static inline struct str author_of(struct str user_id)
{
	return user_id.n ? user_id : STR(AUTHOR_ACCOUNT);
}

/* The reverse. */
static inline struct str author_user_id(struct str author)
{
	return str_is(author, AUTHOR_ACCOUNT) ? STR_NONE : author;
}

#endif
