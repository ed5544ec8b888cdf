/* The commands that mend a problem or a loss. Pure.
 *
 * A loss has its command in a field. In the text of a problem, each stands between backticks, since
 * that text quotes errors which nodes have stored as sentences. */
#ifndef MODEL_REMEDY_H
#define MODEL_REMEDY_H

#include "base/arena.h"

struct remedy {
	struct str command; /* as its owner types it */
	struct str account; /* of that owner, if somebody else is to type it; otherwise empty */
};

/* Returns what to type. A command that cannot name an account, as Docker's, stays as it is. */
struct str remedy_command(struct arena *a, struct remedy r);
/* Returns the text for an operator, with each command as a remedy of that account. */
struct str remedy_text_for(struct arena *a, struct str text, struct str account);

/* Appends "FLAG VALUE" to each command that begins with `prefix` and lacks that flag, except for
 * those that talk to no data center. An empty value changes nothing. */
struct str remedy_add_flag(struct arena *a, struct str text, const char *prefix, const char *flag,
                           struct str value);

#endif
