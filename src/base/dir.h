/* readdir(3) for who must not take a failure for the end. */
#ifndef BASE_DIR_H
#define BASE_DIR_H

#include "base/err.h"

#include <dirent.h>
#include <errno.h>
#include <string.h>

/* The next name but "." and "..", borrowed until the next call. NULL at the end, when *rc is not 0, or with -1 in it and `e`. */
static inline const char *dir_next(DIR *d, int *rc, struct err *e)
{
	while (*rc == 0) {
		struct dirent *ent;

		errno = 0;
		ent = readdir(d);
		if (!ent && errno)
			*rc = err_sys(e, "read a directory");
		if (!ent)
			break;
		if (strcmp(ent->d_name, ".") && strcmp(ent->d_name, ".."))
			return ent->d_name;
	}
	return NULL;
}

#endif
