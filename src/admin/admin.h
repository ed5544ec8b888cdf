/* The operator endpoints below /triton/v1. */
#ifndef ADMIN_ADMIN_H
#define ADMIN_ADMIN_H

#include "api/api.h"

/* A node by name, id or prefix of an id. ENOENT; EINVAL when ambiguous. */
int admin_node_find(struct req *r, struct view_txn *t, struct str ref, struct node *out, struct err *e);
int admin_node_named(struct req *r, struct str ref, struct node *out, struct err *e); /* with a transaction of its own */
int admin_move_target(struct req *r, struct str ref, struct node *out, struct err *e); /* the same, with a remedy for any account */
/* With ?account=LOGIN, an operator's request is about that account from here on. */
int admin_choose_account(struct req *r, struct err *e);
/* EBUSY if a remote request would leave no operator with a key, by taking this key (empty: all) from this account. */
int admin_lockout_check(struct req *r, struct str login, struct str key, struct err *e);

endpoint_fn admin_access, admin_account_promote, admin_account_demote, admin_backup, admin_log, admin_machine, admin_roles, admin_waiting, admin_accept;
endpoint_fn admin_access_hand_over;
endpoint_fn admin_alerts, admin_alert_add, admin_alert_remove, admin_alert_test, admin_alert_silence;
endpoint_fn admin_port_check;
endpoint_fn admin_barrier, admin_problems, admin_node_promote, admin_node_demote, admin_node_group, admin_account_group;
int admin_accounts(struct req *r, struct err *e), admin_account_add(struct req *r, struct err *e), admin_account_show(struct req *r, struct err *e),
	admin_account_rm(struct req *r, struct err *e), admin_account_disable(struct req *r, struct err *e),
	admin_account_enable(struct req *r, struct err *e), admin_account_limit(struct req *r, struct err *e), admin_default_limits(struct req *r, struct err *e),
	admin_account_grant(struct req *r, struct err *e),
	admin_keys(struct req *r, struct err *e), admin_key_add(struct req *r, struct err *e),
	admin_nodes(struct req *r, struct err *e), admin_node_show(struct req *r, struct err *e), admin_node_update(struct req *r, struct err *e),
	admin_node_removal_plan(struct req *r, struct err *e), admin_node_df(struct req *r, struct err *e),
	admin_node_remove(struct req *r, struct err *e), admin_key_rm(struct req *r, struct err *e), admin_usage(struct req *r, struct err *e), admin_status(struct req *r, struct err *e), admin_dump(struct req *r, struct err *e),
	admin_token_add(struct req *r, struct err *e), admin_packages(struct req *r, struct err *e), admin_package_add(struct req *r, struct err *e),
	admin_package_remove(struct req *r, struct err *e);
int admin_authority_show(struct req *r, struct err *e), admin_authority_rotate(struct req *r, struct err *e);
int admin_authority_reseal(struct req *r, struct err *e), admin_authority_finish(struct req *r, struct err *e);
int admin_datacenter_show(struct req *r, struct err *e), admin_datacenter_set(struct req *r, struct err *e);

/* Totals for the query's `from` and `to`, but not before `since_ns`. An empty account: of all. */
int usage_read(struct req *r, struct str account, int64_t since_ns, struct usage_answer *answer, struct err *e);

extern const struct endpoint admin_endpoints[];
int admin_services(struct req *r, struct err *e);
int admin_service_run(struct req *r, struct err *e);

#endif
