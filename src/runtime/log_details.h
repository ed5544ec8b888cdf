/* What `docker logs --details` shows before each line, and the drivers gelf and fluentd send with it: the labels and variables that --log-opt
 * labels, labels-regex, env and env-regex name, and the tag (others send it anyway). Pure; nothing blocks. */
#ifndef RUNTIME_LOG_DETAILS_H
#define RUNTIME_LOG_DETAILS_H

#include "model/container/container.h"

int log_details_check(const struct log_config *l, struct err *e); /* EINVAL: a pattern that is none */
void log_details(struct arena *a, const struct container *c, struct pairs *out); /* sorted by key */

#endif
