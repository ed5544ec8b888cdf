/* What a new machine types to get the program and to connect. Both name several managers and the
 * CA's fingerprint, but no version, so they outlast an upgrade and the loss of a node. Pure. */
#ifndef TOOL_INVITATION_H
#define TOOL_INVITATION_H

#include "base/arena.h"

#define INVITATION_NODES_MAX 3

struct invitation {
	struct strs nodes; /* HOST:PORT of CloudAPI */
	struct str fingerprint;
};

/* `cloudapi` is the URL that works for the caller; `managers` are as in model/node/managers.h. */
struct invitation invitation_make(struct arena *a, struct str cloudapi, struct strs managers,
                                  struct str fingerprint);
struct str invitation_url(struct arena *a, const struct invitation *in); /* for `triton setup` */
/* One line for sh, which writes ~/.local/bin/triton. It needs curl and openssl. */
struct str invitation_download(struct arena *a, const struct invitation *in);

#endif
