/* A container that Compose replaces leaves its addresses to its replacement, because a proxy such
 * as nginx resolves a name only once. Other addresses are not reused for a minute, lest a peer
 * mistake the new holder for the old one; here the peer is meant to.
 *
 * Both containers exist for a while, so they exchange their addresses when neither runs. Compose 1
 * starts the new one before it removes the old one, and later versions do the reverse. Each
 * function saves the other container; the caller saves or forgets the one that it passes. */
#ifndef STORE_ADDRESS_HANDOVER_H
#define STORE_ADDRESS_HANDOVER_H

#include "store/cmd.h"

int addresses_inherit(struct command_env *c, struct container *starting, struct err *e);

/* Only once its node has reported the removal: on a lost node it may still run. */
int addresses_hand_over(struct command_env *c, struct container *removed, struct err *e);

#endif
