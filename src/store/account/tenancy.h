/* What the settings for tenants (model/account/tenancy.h) decide. */
#ifndef STORE_TENANCY_H
#define STORE_TENANCY_H

#include "model/account/tenancy.h"
#include "model/billing/package.h"
#include "model/node/failover.h"
#include "store/view.h"

struct command_env;

/* Both leave `out` zeroed if nothing was ever set. They return 0 or -1. */
int tenancy_load(struct command_env *c, struct tenancy *out, struct err *e);
int tenancy_read(struct view_txn *t, struct arena *a, struct tenancy *out, struct err *e);

/* Makes the part of the change that is about tenants, if there is one. */
int tenancy_set(struct command_env *c, const struct datacenter_settings *q, struct err *e);
int tenancy_set_limits(struct command_env *c, const struct limits *change, struct err *e);

/* Once, when the data center reaches RECORDS_0_9: closes the private ranges to its tenants. */
int tenancy_close_private(struct command_env *c, struct err *e);

/* tenancy_check_vm() by the present settings: for a create or a start, and for a node's restart. */
int tenancy_admit_vm(struct command_env *c, const struct container *ct, struct err *e);
int tenancy_admit_vm_here(struct view_txn *t, struct arena *a, const struct container *ct,
                          struct err *e);

/* Replaces the negative limits of a new account. An operator's are lifted. */
int tenancy_limit_account(struct command_env *c, struct account *a, struct err *e);
/* Gives a new package the data center's price, if there is one. */
int tenancy_price_package(struct command_env *c, const struct package *p, struct err *e);

#endif
