/* The routes below /triton/v1/alerts, which are for every account. */
#ifndef ADMIN_ALERTS_H
#define ADMIN_ALERTS_H

#include "api/api.h"

endpoint_fn admin_alerts, admin_alert_add, admin_alert_remove, admin_alert_test,
	admin_alert_silence;

#endif
