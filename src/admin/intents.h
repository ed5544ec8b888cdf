/* Drives intents (model/intent.h). The request that asks for one does the work, and reports it. If
 * that request ends before the work does, a thread of the same node goes on, or one of the first
 * manager that is up. Everything blocks. */
#ifndef ADMIN_INTENTS_H
#define ADMIN_INTENTS_H

#include "api/background.h"
#include "model/intent.h"

/* Does what is left of the work. */
typedef int intent_fn(struct req *r, const struct intent *it, void *ctx, struct err *e);

/* Records the intent, and does the work. The record stays if the error is no verdict on that. */
int intent_pursue(struct req *r, struct intent it, intent_fn *work, void *ctx, struct err *e);
/* Only records it, for work whose client sends one request for each step. */
int intent_begin(struct req *r, struct intent *it, struct err *e);
int intent_end(struct req *r, const struct intent *it, struct err *e);
/* EBUSY if another has replaced it. */
int intent_check(struct req *r, const struct intent *it, struct err *e);

background_scan_fn intents_scan;

/* For the threads, whose `ctx` is NULL. */
intent_fn suspension_finish, resumption_finish, account_removal_finish, node_removal_finish,
	gathering_finish;

#endif
