/* The kernel's tables of mounts in /proc write blanks and backslashes in a path as \ooo. */
#ifndef OS_MOUNT_TABLE_H
#define OS_MOUNT_TABLE_H

#include "base/arena.h"

static inline const char *mount_unescape(struct arena *a, struct str s)
{
	char *out = arena_alloc(a, s.n + 1), *to = out;

	for (size_t i = 0; i < s.n; i++) {
		if (s.p[i] != '\\' || i + 3 >= s.n) {
			*to++ = s.p[i];
			continue;
		}
		*to++ = (char)((s.p[i + 1] & 3) << 6 | (s.p[i + 2] & 7) << 3 | (s.p[i + 3] & 7));
		i += 3;
	}
	return out;
}

#endif
