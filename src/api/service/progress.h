/* Whether a deploy has come to its end, and to which. */
#ifndef API_SERVICE_PROGRESS_H
#define API_SERVICE_PROGRESS_H

#include "model/service.h"
#include "model/service_progress.h"
#include "store/view.h"

int service_progress_read(struct view_txn *t, struct arena *a, const struct service *s,
                          struct service_progress *out, struct err *e);

#endif
