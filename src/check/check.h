/* Can this machine be a node? Each check tries what a node will do, removes what it made, and adds
 * one finding. All need root, block for some milliseconds, and are for a process with one thread.
 */
#ifndef CHECK_CHECK_H
#define CHECK_CHECK_H

#include "model/node/check.h"

struct checker {
	struct arena *a;
	struct findings found;
};

void check_kernel(struct checker *c);
void check_cgroups(struct checker *c);
void check_network(struct checker *c, bool vxlan);
void check_clock(struct checker *c);
void check_fuse(struct checker *c);

/* `path`: the data directory. If it does not exist yet, its nearest ancestor stands in. */
void check_file_system(struct checker *c, const char *path);
void check_quotas(struct checker *c, const char *path);
void check_clones(struct checker *c, const char *path);
void check_io_controller(struct checker *c, const char *path);

struct str finding_text(struct arena *a, const struct finding *f); /* its detail and remedy */

/* --- for those who write a check --- */

/* `result`: CHECK_*. `remedy` may be NULL. Copies the texts. */
void check_add(struct checker *c, const char *name, const char *result, const char *remedy,
               const char *detail, ...) __attribute__((format(printf, 5, 6)));

/* Runs `attempt` in a child, where it may change namespaces, ids and seccomp filters for good. */
int check_in_child(int (*attempt)(int arg, struct err *e), int arg, struct err *e);

#endif
