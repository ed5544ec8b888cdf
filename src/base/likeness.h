/* Finds what a mistyped word was meant to be. */
#ifndef BASE_LIKENESS_H
#define BASE_LIKENESS_H

#include "base/str.h"

/* The share of both texts that is in their longest common subsequence, in percent. Unlike the edit
 * distance, it finds that "timezone" is more like "zone" than like "timeout". `known` is in lower
 * case, and not empty. */
size_t likeness(struct str typed, struct str known);

#endif
