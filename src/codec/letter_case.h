/* Searching text without regard to the case of its letters, in any alphabet. Pure. */
#ifndef CODEC_LETTER_CASE_H
#define CODEC_LETTER_CASE_H

#include "base/str.h"

/* Both should be UTF-8. Bytes that are not only match themselves. */
bool text_contains_nocase(struct str text, struct str part);

#endif
