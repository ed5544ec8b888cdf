/* When a container holds room on its node. Usually that is from its creation to its removal. It is
 * `released`, and holds none until it is started, in three cases:
 *
 * - It overcommits (model/container/sizing.h) and does not run.
 * - It is firm, does not run, will not start by itself, and its stopped time has no price.
 * - Compose replaces a container, and the node has room for only one of the two. Compose creates
 *   the new one first but never runs both, so the room passes from one to the other.
 *
 * A container is firm if `tenants` was on at its creation, and at that of its service if it is a
 * task. So neither the switch nor an upgrade takes the room from what ran before. Build steps and
 * the data center's own containers never are: they must start on a node that is full. */
#ifndef STORE_BOOKING_H
#define STORE_BOOKING_H

#include "sched/place.h"
#include "store/cmd.h"

bool booking_new_is_firm(struct command_env *c); /* a container or a service */

/* The terms and the final size that booking_place() would give it. */
int booking_size(struct command_env *c, struct container *ct, struct err *e);
/* place_choose() for a new container whose resources are decided. Also decides ct->booking. */
int booking_place(struct command_env *c, struct container *ct, struct err *e);

/* Before a start: applies the account's present grant, and takes room if the container holds none.
 * ENOSPC: its node has too little. EPERM: its account has. The caller saves the record, here and
 * below. */
int booking_start(struct command_env *c, struct container *ct, struct err *e);
int booking_follow_stop(struct command_env *c, struct container *ct, struct err *e);

/* After a removed container's room was given back: a replacement that waits for it gets it. */
int booking_hand_over(struct command_env *c, const struct container *gone, struct err *e);

/* After a change of the package's prices: releases the stopped containers that now cost nothing.
 * It stops at what one command can write, and goes on when the price is set again. */
int booking_follow_price(struct command_env *c, struct str package, struct err *e);

/* Adds to a refusal for lack of room that the grant would help, if it would. Returns -1. */
int booking_suggest_grant(struct command_env *c, const struct container *ct, struct err *e);

/* --- store/container/placement.c --- */

/* Writes the order of candidates anew. */
int place_order_rebuild(struct command_env *c, struct err *e);

/* place_choose(), as if `old` held no room. It may be NULL. */
int place_choose_instead_of(struct command_env *c, struct container *ct,
                            const struct container *old, struct err *e);

#endif
