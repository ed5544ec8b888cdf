/* Compose's model of the project, checked and brought into the form that the translation reads. */
#ifndef TOOL_DEPLOY_MODEL_H
#define TOOL_DEPLOY_MODEL_H

#include "tool/deploy/deploy.h"

/* Parses the output of `docker compose config`, and expands it. EINVAL for a version of Compose
 * whose output is wrong. Pure. */
struct json *model_parse(struct str output, struct findings *f, struct err *e);
/* Sets `e` to what it means that Compose has failed with this text. Returns NULL. */
struct json *model_failure(struct str said, struct err *e);

/* Fits the model to the data center's nodes. Blocks. */
int model_fit(struct deploy *d, struct err *e);

#endif
