/* Asks a name for a challenge as a CA would, to learn whether an order can succeed now. That costs
 * nothing of the CA's limits, and no visitor has a part in it. */
#ifndef DOOR_SELF_CHECK_H
#define DOOR_SELF_CHECK_H

#include "base/str.h"

/* Whether the name leads to a door of the ACME account with this thumbprint. Blocks. */
bool self_check_passes(struct str name, struct str thumbprint);

#endif
