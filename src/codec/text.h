/* Text as people save, paste and type it. Every file that a user writes is read through here.
 * Pure; results live in `a` or are slices of the input. */
#ifndef CODEC_TEXT_H
#define CODEC_TEXT_H

#include "base/arena.h"
#include "base/err.h"

#define TEXT_MAX (16 << 20) /* bytes of a file; most callers have a lower limit */

/* Drops a byte order mark and converts UTF-16 (either byte order, with or without a mark) to
 * UTF-8. All other bytes stay, for formats that pass them on, such as a Dockerfile.
 * Errors: EFBIG; EINVAL for damaged UTF-16 and for UTF-32. */
int text_transcode(struct arena *a, struct str file, struct str *out, struct err *e);

/* text_transcode, and then: bytes that are not UTF-8 are read as Windows-1252, CRLF and CR become
 * LF, a no-break space becomes a space, and invisible characters go. The result is a copy in valid
 * UTF-8 without NUL. Errors: also EINVAL for a binary file. */
int text_decode(struct arena *a, struct str file, struct str *out, struct err *e);

/* A value without the white space, line ends and matching quotes (straight or curly) around it. */
struct str text_value(struct str typed);

/* text_value for a token or URL, which has no white space: a line break inside goes too. */
struct str text_unwrap(struct arena *a, struct str pasted);

/* Takes the next item, without white space, from a list that may be folded over lines: commas and
 * line breaks separate items, and empty ones are passed over. False at the end. */
bool text_list_next(struct str *list, struct str *item);

#endif
