/* The one table of triton's labels, and what is said about a label that has no effect. Pure.
 *
 * To add a label, give it a row in labels.c and write docs/labels.md anew with
 * `LABEL_TABLE=write build/unit container/labels`. */
#ifndef API_LABELS_H
#define API_LABELS_H

#include "base/arena.h"
#include "base/err.h"

enum label_place {
	ON_CONTAINER = 1 << 0, /* a plain one, or an image */
	ON_VM = 1 << 1,
	ON_TASK = 1 << 2, /* the labels that a service gives its containers */
	ON_SERVICE = 1 << 3,
	ON_NODE = 1 << 4,
	ON_OTHER = 1 << 5, /* a volume, a network or a secret */
};

/* Checks one label's value, with the code that later reads it. EINVAL. */
typedef int label_parser(struct arena *a, struct pair label, struct err *e);

struct label {
	const char *key; /* a `*` stands for a name that the user chooses */
	unsigned places;
	label_parser *parse; /* NULL: any text will do, or only the leader can judge it */
	const char *meaning; /* for the manual; NULL for a label that triton sets itself */
};
extern const struct label label_table[]; /* ends with a row without a key */

/* "a container or a node" */
struct str label_places_text(struct arena *a, unsigned places);

/* EINVAL for the first label in triton's name space that is unknown, has no effect in that place,
 * or is malformed. The message has the remedy. */
int labels_check(struct arena *a, const struct pairs *labels, enum label_place place,
                 struct err *e);

/* EINVAL for a key that begins with `prefix` and is unknown. */
int labels_require_known(const struct pairs *labels, const char *prefix, struct err *e);

/* Adds a warning for each label that labels_check() would stop at. */
void labels_warn(struct arena *a, const struct pairs *labels, enum label_place place,
                 struct strs *warnings);

/* Refuses a mistake that is made for the first time. Earlier releases took any label, so one whose
 * key is in `accepted` passes, and so does one that resembles none of triton's. */
int labels_admit(struct arena *a, const struct pairs *labels, enum label_place place,
                 const struct pairs *accepted, struct err *e);

#endif
