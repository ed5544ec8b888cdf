/* Receivers of alerts, and what each has been told. Plain data.
 *
 *     receiver/<account>/<name>    struct alert_receiver
 *     alerted/<account>/<name>     struct alert_report
 *     silence/<account>/<name>     struct alert_silence
 *
 * The leader's api role sends a message and then records it (api/problem/alerts.c). So the next
 * leader repeats a message only if this one dies in between. */
#ifndef MODEL_ALERT_H
#define MODEL_ALERT_H

#include "base/clock.h"
#include "model/problem.h"

#define KEY_ALERT_RECEIVER "receiver"
#define KEY_ALERT_REPORT   "alerted"
#define KEY_ALERT_SILENCE  "silence"

#define ALERT_RECEIVERS_MAX  8 /* of an account */
#define ALERT_SILENCES_MAX   64
#define ALERT_OPEN_MAX       500 /* of a receiver; further problems wait until some have ended */
#define ALERT_URL_MAX        2048
#define ALERT_NAME_MAX       253
#define ALERT_PERIOD_MIN_NS  (5 * NS_PER_SECOND)
#define ALERT_SILENCE_MAX_NS (366 * NS_PER_DAY)

struct alert_receiver {
	struct str account, name;
	struct str host;   /* of its URL; the rest of that is a secret */
	struct str url;    /* only in the request that adds it */
	struct str sealed; /* the URL */
	bool heartbeat;
	int64_t period_s; /* how long a problem must last, or the time between heartbeats */
	struct field_time created;
	/* These are shown from its report, and not stored here. */
	struct field_time sent;
	struct str error;
	int64_t open;
	struct str unknown;
};
extern const struct field alert_receiver_fields[];
DEFINE_LIST(alert_receivers, struct alert_receiver);

struct alert_report {
	struct str account, name;
	struct field_time receiver_created;
	int64_t sequence;     /* of the last message. A command with another than the next sets only
	                         `error` */
	struct problems open; /* sent, and not yet sent as resolved; without their texts */
	int64_t losses_sent; /* the revision of the newest loss that was sent (model/account/loss.h)
	                      */
	struct field_time sent;
	struct str error; /* of the last attempt */
	struct str unknown;
};
extern const struct field alert_report_fields[];

struct alert_silence {
	struct str name; /* of a receiver, an object or a type of problem */
	int64_t seconds; /* from when it was set; 0 ends it */
	struct field_time until;
};
extern const struct field alert_silence_fields[];
DEFINE_LIST(alert_silences, struct alert_silence);

struct alert_list {
	struct alert_receivers receivers;
	struct alert_silences silences;
};
extern const struct field alert_list_fields[];

#endif
