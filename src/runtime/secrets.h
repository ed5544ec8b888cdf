/* The plain text of a spec's sealed mounts and templates, for as long as its start takes. */
#ifndef RUNTIME_SECRETS_H
#define RUNTIME_SECRETS_H

#include "runtime/runtime.h"

/* Shared mappings, so that closing them also takes the text from the processes forked meanwhile. */
struct opened_secrets {
	struct str unsealed, rendered;
};

/* Afterwards the `data` of each mount is plain. Blocks for about 2 ms a secret. */
int secrets_open(struct runtime *rt, struct arena *a, struct runtime_spec *s,
                 struct opened_secrets *out, struct err *e);
void secrets_close(struct opened_secrets *opened);

#endif
