/* The order in which a project's services stop: the reverse of depends_on. Pure.
 *
 * A service that is removed, scaled to 0 or suspended goes on as it is (STOP_WAITS) while
 * dependents that are stopping too still have tasks. Clients send one request for each service, in
 * any order. So it also gives the other dependents a moment to be stopped, which begins anew with
 * each service of the project that is. An update never waits.
 *
 * Tasks that stop with their node or for a move have the same order: see `needed` in
 * model/service/service.h, store/cmd/shutdown.c and node/shutdown.c. */
#ifndef SCHED_STOP_ORDER_H
#define SCHED_STOP_ORDER_H

#include "sched/rollout.h"

#define STOP_REQUESTS_NS (2 * NS_PER_SECOND) /* that moment */

/* Whether it is of a project at all. */
bool stop_order_applies(const struct service *s);
bool stop_order_relates(const struct service *s, const struct service *other); /* of the same one */
bool service_is_to_stop(const struct service *s, bool suspended);

/* Those of `all`, the account's services, that depend on `s`, also through others. Services that
 * depend on each other stop together, so no wait is circular. */
struct services stop_order_dependents(struct arena *a, struct services all,
                                      const struct service *s);

struct dependent {
	const struct service *service;
	struct tasks tasks;
};
DEFINE_LIST(dependents, struct dependent);

/* For a service that is to stop since `stop_asked`. Returns until when it waits unless something
 * changes, or 0 if it stops now. */
int64_t stop_order_wait(const struct rollout *r, struct dependents all);

/* For r->needed. */
bool stop_order_is_needed(const struct rollout *r, struct dependents all);

#endif
