/* The rules of object lock (docs/data/s3.md). Pure. */
#ifndef OBJECT_LOCK_H
#define OBJECT_LOCK_H

#include "base/clock.h"
#include "model/object/object.h"

#define LOCK_YEARS_MAX 100

/* EPERM while the version may not be destroyed. `bypass` overrides governance mode. */
int lock_check(const struct object_lock *l, int64_t now_ns, bool bypass, struct err *e);
/* EPERM unless the retention `old` may become `new`: it may only get longer. */
int lock_change_check(const struct object_lock *old, const struct object_lock *new, int64_t now_ns,
                      bool bypass, struct err *e);
/* Gives a new version without a retention that of its bucket. */
void lock_apply_default(struct object_lock *l, const struct bucket_versioning *b, int64_t now_ns);

#endif
