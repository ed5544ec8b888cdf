/* The bounds of the stored events. An account keeps EVENT_ACCOUNT_BYTES of them. When all together
 * have more than EVENT_BYTES, those that have most lose their oldest. The newest
 * EVENT_ACCOUNT_BYTES always stay, whoever made them, since streams may not have sent them yet. */
#ifndef STORE_EVENT_TRIM_H
#define STORE_EVENT_TRIM_H

#include "store/event.h"

#define EVENT_BYTES         (64 << 20)
#define EVENT_ACCOUNT_BYTES (16 << 20)
#define EVENT_WEIGHT_MIN    1024      /* what a shorter event counts as */
#define EVENT_LEEWAY        (2 << 20) /* of new events, before all are weighed again */

/* Deletes what is beyond the bounds. Call it at the end of each batch that has events, with a
 * `leeway` that was 0 at first. */
int event_trim(struct command_env *c, int64_t *leeway, struct err *e);

#endif
