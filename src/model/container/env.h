/* Environments: lists of NAME=VALUE. NAME alone means unset. */
#ifndef MODEL_ENV_H
#define MODEL_ENV_H

#include "codec/field.h"

/* An entry of `more` replaces that of the same name, or is appended. The strings are borrowed. */
struct strs env_merge(struct arena *a, const struct strs *l, const struct strs *more);

#endif
