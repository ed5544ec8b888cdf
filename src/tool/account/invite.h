/* The lines that `triton user add` and `triton account add` print for the owner of the new key. */
#ifndef TOOL_INVITE_H
#define TOOL_INVITE_H

#include "tool/admin.h"

struct invitee {
	struct str account;
	struct str cloudapi, ca_fingerprint, client; /* as the node has answered */
	struct str code; /* of an invitation, whose holder chooses the login and the key */
};

/* Pure. `key` is the path of the public key, if it has one. */
const char *invite_lines(struct arena *a, struct invitee who, struct strs managers, struct str key);
/* Asks for the managers, and leaves c->answer as it is. c->key names the public key's file. */
const char *invite_text(struct admin *c, struct invitee who);

#endif
