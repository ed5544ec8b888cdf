/* Events: records "e/<revision>/<n>" that commands write with the change itself, so no change lacks its event and no
 * event lacks its change. Readers scan from the revision they saw last. */
#ifndef STORE_EVENT_H
#define STORE_EVENT_H

#include "model/image/image.h"
#include "store/commands.h"

#define EVENT_KEEP_NS   (48ll * 3600 * 1000000000)    /* the age at which they go (store/event_trim.h) */
#define EVENT_LABELS    (16 << 10)                    /* bytes of a container's labels, and what they take in memory: more are left out */

/* "e/00000000000000000042/000007". */
struct str event_key(struct arena *a, int64_t revision, int64_t n);

/* The time of the next event: now, but later than that of the one before, whatever the clocks have done. */
int event_time(struct command_env *c, int64_t *ns, struct err *e);

/* Write one event; time (later than that of any before it), account and number are filled in. */
int event_put(struct command_env *c, struct event *ev, struct err *e);

/* The usual. `from` is the image's name for containers, else empty; `attributes` may be NULL. */
int event_add(struct command_env *c, const char *type, const char *action, struct str id, struct str from,
              const struct pairs *attributes, struct err *e);

/* Adds the labels that fit into EVENT_LABELS to an event's attributes. */
void event_labels(struct arena *a, const struct pairs *labels, struct pairs *attributes);

/* Container events carry image, name and the labels (dockerd's attributes), and `extra`. Each goes to all nodes and stays for days, and an exec
 * has three: of labels that are too many or too long, those that fit. */
int event_container(struct command_env *c, const struct container *ct, const char *action,
                    const struct pairs *extra, struct err *e);
/* The same, marked as coming from a health check. */
int event_probe(struct command_env *c, const struct container *ct, const char *action,
                const struct pairs *extra, struct err *e);

int64_t event_newest_time(struct txn *t);             /* 0: there is none */

#endif
