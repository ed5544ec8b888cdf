/* Sizes as users write them. */
#ifndef BASE_SIZE_H
#define BASE_SIZE_H

#include "base/err.h"
#include "base/str.h"

/* "64m", "1g", "512k", "1024": bytes. */
int size_parse(struct str s, int64_t *bytes, struct err *e);

#endif
