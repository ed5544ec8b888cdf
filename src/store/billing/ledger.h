/* Billed minutes in the replicated state. They are written in the transaction that changes the
 * container, so no crash, election or repeated report can lose or double them. Nothing is written
 * while a container stays as it is. */
#ifndef STORE_LEDGER_H
#define STORE_LEDGER_H

#include "model/billing/billing.h"
#include "model/node/room.h"
#include "store/cmd.h"

/* Call these before the container's record is written or deleted. */
int ledger_container_changed(struct command_env *c, const struct container *ct, struct err *e);
int ledger_container_removed(struct command_env *c, const struct container *ct, struct err *e);
/* Its machine went down at some time after `last_seen_ns`. */
int ledger_container_interrupted(struct command_env *c, const struct container *ct,
                                 int64_t last_seen_ns, struct err *e);

/* The end of the last minute that the container is charged for, or 0 if it has no tally. */
int64_t ledger_paid_until(struct command_env *c, struct str container);
/* A new container takes over the rest of a minute that its predecessor is charged for. */
int ledger_container_inherits(struct command_env *c, const struct container *ct,
                              int64_t paid_until_ns, struct err *e);

/* `n->lost` has changed. Updates `n->lost_since`; the caller saves `n`. */
int ledger_node_changed(struct command_env *c, struct node_room *n, struct err *e);
/* It is lost, and may have gone down long before, with all others. So its containers are billed up
 * to its last report of usage. */
int ledger_node_unheard(struct command_env *c, struct str node, struct err *e);
/* At its registration. If it has been off, that time is free for its stopped containers. */
int ledger_node_started(struct command_env *c, const struct node *n, struct err *e);
/* Of a node that is lost. */
struct outage ledger_outage(const struct node_room *n, int64_t end_ns);

int ledger_add(struct command_env *c, const struct charge *charges, size_t n, struct err *e);

int billing_load(struct command_env *c, struct billing *out, struct err *e);
int billing_save(struct command_env *c, const struct billing *b, struct err *e);

#endif
