/* Hexadecimal ids written as UUIDs. */
#ifndef CODEC_UUID_H
#define CODEC_UUID_H

#include "base/arena.h"

/* The first 32 of the hex digits as a UUID, and back (empty when it is no UUID). */
struct str uuid_of_id(struct arena *a, struct str hex);
struct str uuid_digits(struct arena *a, struct str uuid);

#endif
