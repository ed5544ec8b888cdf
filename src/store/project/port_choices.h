/* What --publish and --unpublish have said about a project's ports. */
#ifndef STORE_PROJECT_PORT_CHOICES_H
#define STORE_PROJECT_PORT_CHOICES_H

#include "codec/json_tree.h"
#include "store/project/read.h"

struct port_choices {
	struct strs publish, unpublish;
};

/* From the inputs of its last deploy (tool/deploy/inputs.c). Empty if those cannot be read. */
struct port_choices port_choices_read(struct object_tree state, struct str account,
                                      struct str project);

/* Takes the ports that --unpublish has closed out of a release's spec, so that going back to that
 * release does not open them. */
void port_choices_apply(struct arena *a, const struct port_choices *choices, struct json *spec);

/* Makes a kept release the current one. Its inputs return with it, except that closed ports stay
 * closed. */
void project_return_to(struct object_tree state, struct project_record *p, int64_t release);

#endif
