/* Counts the requests that this process has answered, by listener, route and status. Clients choose
 * none of the labels, so the number of series is bounded. Thread safe. */
#ifndef HTTP_REQUEST_METRICS_H
#define HTTP_REQUEST_METRICS_H

#include "http/server.h"

void request_metrics_observe(const struct req *r);
void request_metrics_write(struct buf *out);

#endif
