/* How far a service has come, as GET /triton/v1/services shows it. Plain data. */
#ifndef MODEL_SERVICE_PROGRESS_H
#define MODEL_SERVICE_PROGRESS_H

#include "codec/field.h"

struct service_progress {
	struct str name, stack;
	struct str state, message;
	bool settled; /* there is nothing more to wait for */
	bool failed;
	/* It has ended with status 0, and is done. For the clients that know no better, `failed` is
	 * set all the same, and `state` is "failed". */
	bool finished;
	bool held;          /* a task may not start yet; `message` says what it waits for */
	bool compose;       /* it follows Compose's rules */
	bool stopping;      /* a task uses its grace period */
	struct str due_for; /* a migration is under way, or failing, for the data of this volume */
	struct str schedule, zone;
	struct field_time last_run, next_run;
	struct pairs taken_ports; /* "80/tcp" -> why that published port does not lead to it */
};
extern const struct field service_progress_fields[];

DEFINE_LIST(service_progresses, struct service_progress);

#endif
