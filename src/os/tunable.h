/* Machine-wide kernel settings that a node changes for as long as it needs them. Each change is
 * first noted in a journal in the run directory, which lasts as long as the settings do: until the
 * next boot. So a later process can undo what an earlier one did. */
#ifndef OS_TUNABLE_H
#define OS_TUNABLE_H

#include "base/arena.h"
#include "base/err.h"

#define TUNABLE_JOURNAL "tuning"

struct tunables {
	int root; /* "/", or a directory that plays it; paths are relative to it */
	int run;  /* holds the journal */
};

struct tunable_change {
	const char *path, *value;
	const char *shown; /* part of the file's text while the change holds */
	const char *undo;  /* written to take it back */
};

/* Without the last newline, with a NUL behind it. Empty if it cannot be read. */
struct str tunable_read(struct arena *a, int root, const char *path);
/* The rest of its first line that begins with `prefix`, in the same way. */
struct str tunable_line(struct arena *a, int root, const char *path, struct str prefix);

int tunable_set(const struct tunables *t, const struct tunable_change *c, struct err *e);

/* Undoes the changes that still hold, last first, and removes the journal. What somebody else has
 * set since then stays. */
int tunables_restore(const struct tunables *t, struct err *e);

#endif
