/* `triton storage`: the object store for operators. */
#ifndef TOOL_STORAGE_H
#define TOOL_STORAGE_H

#include "model/object.h"
#include "tool/admin.h"

void storage_health_print(struct arena *a, const struct storage_health *h);

/* storage_adopt.c: brings the blob files below `from` into the local node's directory. */
int storage_import(struct admin *c, const char *from, struct err *e);
int storage_bucket_set(struct admin *c, struct str url, struct err *e); /* or "off" */

#endif
