/* Sends the list of problems to the receivers of alerts (model/alert.h), and calls heartbeats. */
#ifndef API_PROBLEM_ALERTS_H
#define API_PROBLEM_ALERTS_H

#include "api/api.h"
#include "model/alert.h"

/* Starts a thread for each receiver, which works only while this node leads. */
void alerts_scan(struct api *api, struct view_txn *t);

/* The silences of an account that have not ended. */
int alert_silences_read(struct view_txn *t, struct arena *a, struct str account,
                        struct alert_silences *out, struct err *e);
/* Zeroed if the receiver has none yet. */
int alert_report_read(struct view_txn *t, struct arena *a, const struct alert_receiver *to,
                      struct alert_report *out, struct err *e);

/* Sends a test message or a heartbeat from this node, and records the outcome. Blocks. */
int alert_test(struct req *r, const struct alert_receiver *to, struct err *e);

#endif
