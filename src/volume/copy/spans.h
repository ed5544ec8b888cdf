/* Shortens the passes over many files. A span is a row of files in one directory that have long
 * been unchanged. A pass notes where its manifest has them, and the next copies those bytes if the
 * files still have their names and stamps.
 *
 * A frozen pass may leave the stamps for after the thaw: a file that has its stamp before and after
 * the pause had it during the pause. Private to the packer (volume/copy/packer.h). */
#ifndef VOLUME_COPY_SPANS_H
#define VOLUME_COPY_SPANS_H

#include "volume/copy/manifest.h"

#include <sys/stat.h>

struct span {
	int64_t begin, end; /* in the manifest */
	int64_t bytes;      /* that its files need */
	uint64_t dir;       /* the inode */
	uint32_t count, names;
	unsigned char stamps[32];
	const char *unchecked; /* the directory's path, if the pass has left the stamps */
};

struct span_list {
	struct arena arena;
	struct span *v;
	size_t n;
};

struct spans {
	struct span_list old, made; /* of the manifest that the pass reads; that it writes */
	size_t at, tried;           /* in `old` */
	struct span open;           /* without a count there is none */
	struct sha256 sum;
	bool trusts;     /* this pass may leave the stamps */
	bool stirred;    /* since the last live pass began, a file of a span has changed */
	bool any_copied; /* so the digest and the use of the packs are void */
	bool were_wrong; /* stamps that the last pass has left */
};

struct packer;

void spans_pass_begin(struct spans *s);
void spans_pass_end(struct spans *s); /* if it has succeeded */
void spans_release(struct spans *s);

/* Before the entry of a file that has its stamp is put. */
int span_extend(struct packer *p, int dir, struct str name, const struct stat *st, struct err *e);
/* Before any other entry is put, and at the end of a directory. */
int span_close(struct packer *p, struct err *e);
void span_note_change(struct packer *p); /* of the entry that p->old is at */

/* p->old is at the first of `names`. Returns how many of them it has put and passed, or -1. */
int span_copy(struct packer *p, int dir, struct strs names, struct err *e);
/* Looks at the stamps that the last pass has left, and sets `were_wrong`. */
void spans_check(struct packer *p);

#endif
