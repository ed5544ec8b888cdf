/* CPU architectures. Images name them as Go does ("arm64"), nodes as uname does ("aarch64"). */
#ifndef MODEL_ARCHITECTURE_H
#define MODEL_ARCHITECTURE_H

#include "base/str.h"

/* Go's name; an unknown one is returned as it is. */
struct str architecture_name(struct str s);
/* Does such a node run such an image without an emulator? True if either does not say. */
bool architecture_runs(struct str node, struct str image);

/* The microarchitecture level of this processor, as in "linux/amd64/v3". 0 unless it is x86-64. */
int architecture_amd64_level(void);

#endif
