/* Foresees whether a service can have its ports and its pool address (store/trial.h). */
#ifndef STORE_SERVICE_ENDPOINT_TRIAL_H
#define STORE_SERVICE_ENDPOINT_TRIAL_H

#include "model/service/service.h"
#include "store/view.h"

int service_endpoint_try(struct view_txn *view, int64_t now_ns, const struct service *s,
                         struct err *e);

#endif
