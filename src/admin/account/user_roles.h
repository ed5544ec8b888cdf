/* The rules of the roles that `triton user add` makes. Pure. */
#ifndef ADMIN_USER_ROLES_H
#define ADMIN_USER_ROLES_H

#include "base/arena.h"
#include "base/err.h"

#define USER_HOSTS_MAX 32

/* EINVAL for an unknown role, or for hosts that are no names or do not go with it. */
int user_role_rules(struct arena *a, struct str role, const struct strs *hosts, struct strs *out,
                    struct err *e);

/* Appends the hosts to which such rules are limited. */
void user_role_hosts(struct arena *a, const struct strs *rules, struct strs *hosts);

#endif
