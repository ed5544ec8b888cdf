/* Decides what a receiver of alerts is told and when, and writes the message. Pure. */
#ifndef API_PROBLEM_MESSAGE_H
#define API_PROBLEM_MESSAGE_H

#include "base/map.h"
#include "model/account/loss.h"
#include "model/alert.h"

#define ALERT_TEXT_MAX 1900  /* bytes; Discord takes 2,000 characters */
#define ALERT_BODY_MAX 32768 /* ntfy's limit */

struct alert_input {
	struct problems found;     /* what is wrong now */
	struct problems open;      /* what the receiver knows of */
	struct losses losses;      /* that it has not been sent */
	struct strs silenced;      /* names of objects and types */
	int64_t period_ms, now_ms; /* now_ms is monotonic and above 0 */
	int64_t now_ns;            /* the agreed time */
};

struct alert_message {
	struct problems firing, resolved;
	struct losses losses; /* each is sent once, and never resolved */
	struct problems open; /* once it is delivered */
	int64_t losses_sent;  /* likewise; 0: as before */
};

/* Returns whether a message is due; that borrows from `in`. Between calls, `since` remembers when
 * each difference between `found` and `open` began. An empty map only delays the next message. */
bool alert_plan(struct arena *a, const struct alert_input *in, struct map *since,
                struct alert_message *out);

/* One JSON object for all kinds of receiver (docs/operating/alerts.md). An empty message is a test.
 * `host` is the receiver's. */
struct str alert_body(struct arena *a, struct str datacenter, struct str host,
                      const struct alert_message *m);

#endif
