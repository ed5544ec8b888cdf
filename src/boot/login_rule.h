/* Which SSH keys may log in as root on a bare machine. Pure. */
#ifndef BOOT_LOGIN_RULE_H
#define BOOT_LOGIN_RULE_H

#include "boot/conf.h"

/* The lines of authorized_keys. `operators` is what `triton ssh-keys --operators` has printed last;
 * until there is such a list, it is NULL and the keys of triton.conf stand in. `accounts` is what
 * `triton ssh-keys` prints. */
struct str login_keys(struct arena *a, const struct conf *c, const char *operators,
                      const char *accounts);

#endif
