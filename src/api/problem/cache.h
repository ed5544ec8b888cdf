/* What a costly search for one type of problem has found is kept for a while, in proportion to its
 * cost. So however often the list is read, a large data center spends only a small part of one CPU
 * on it, and in a small one nothing is kept and the list is always current. Thread safe. */
#ifndef API_PROBLEM_CACHE_H
#define API_PROBLEM_CACHE_H

#include "model/problem.h"

/* Returns whether a result is kept under that key, and if so copies it to `a`. */
bool problem_cache_get(struct str key, int64_t now_ms, struct arena *a, struct problems *out);

/* `work` is the number of records that the search has read. */
void problem_cache_put(struct str key, int64_t now_ms, int64_t work, struct problems found);

#endif
