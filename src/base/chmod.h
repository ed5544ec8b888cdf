/* File modes as chmod(1) takes them. Pure. */
#ifndef BASE_CHMOD_H
#define BASE_CHMOD_H

#include "base/str.h"

#define CHMOD_TEXT_MAX 100

/* Applies "0755" or "u=rwX,go-w" to the st_mode `*mode`, whose file type stays. There is no umask.
 * Returns false, and changes nothing, if the text is malformed. */
bool chmod_apply(struct str text, uint32_t *mode);

#endif
