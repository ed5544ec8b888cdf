/* Sizes as users write them. */
#ifndef BASE_SIZE_H
#define BASE_SIZE_H

#include "base/err.h"
#include "base/str.h"

/* "64m", "1.5g", "2 GB", "1GiB", "1024": bytes. Every unit is a power of 1024, as for Docker's memory flags. */
int size_parse(struct str s, int64_t *bytes, struct err *e);

#endif
