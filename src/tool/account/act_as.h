/* --act-as: an operator's commands, and docker, work as another account.
 *
 * ~/.triton/act-as/OPERATOR/LOGIN takes the place of the operator's profile directory. Its cert.pem
 * names both accounts and is signed with the operator's SSH key; key.pem and ca.pem are links to
 * the profile's. A header would be simpler, but docker cannot send one everywhere, and an older
 * node would ignore it and work on the operator's own containers. */
#ifndef TOOL_ACT_AS_H
#define TOOL_ACT_AS_H

#include "tool/admin.h"
#include "tool/profile.h"

/* Sets p->dir to that directory, and makes it if need be, which may ask for a passphrase. `key` is
 * as for `triton setup -k`, or NULL for the profile's. */
int act_as_profile(struct arena *a, struct profile *p, const char *login, const char *key,
                   struct err *e);

/* Unless the command line has chosen a profile: takes both accounts from docker's environment if
 * that acts as one, or else with --act-as finds the profile of an operator. */
void act_as_choose(struct admin *c);

/* If the default profile is no operator's, sets c->as to an operator's of the same data center. */
void operator_profile_choose(struct admin *c);

#endif
