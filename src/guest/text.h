/* The guest program's text handling. It needs only libc, and is also part of triton. */
#ifndef GUEST_TEXT_H
#define GUEST_TEXT_H

#include <stdio.h>

#define GUEST_KEYS_BEGIN "# BEGIN root_authorized_keys: rewritten from metadata at every boot\n"
#define GUEST_KEYS_END   "# END root_authorized_keys\n"

struct guest_text {
	char *p; /* malloc'd, with a NUL after it; NULL after an error */
	size_t n;
};

/* Leaves the body of an HTTP response. Returns the status, or 0 when it is incomplete. */
int guest_strip_head(struct guest_text *answer);

/* Undoes what Windows does to a script: a byte order mark, and CRLF from its first line on. */
void guest_normalize(struct guest_text *script);

/* Writes the file `old` with `keys` between the two marks. Other lines are the owner's and stay. */
void guest_merge_keys(FILE *out, struct guest_text old, struct guest_text keys);

#endif
