/* The commands in the text of a problem, which stand between backticks. Pure. */
#ifndef MODEL_REMEDY_H
#define MODEL_REMEDY_H

#include "base/arena.h"

/* Appends "FLAG VALUE" to each command that begins with `prefix` and lacks that flag, except for
 * those that talk to no data center. An empty value changes nothing. */
struct str remedy_add_flag(struct arena *a, struct str text, const char *prefix, const char *flag,
                           struct str value);

#endif
