/* The names that containers and services answer to on their networks (dns/names.c). Whoever takes
 * a name of a service gets its requests, and so needs the right to change that service. */
#ifndef STORE_GATE_NAMES_H
#define STORE_GATE_NAMES_H

#include "model/service/service.h"
#include "store/gate/judge.h"

/* These two give pairs of a network's id, or "bridge", and a name in lower case. A zeroed record
 * has none. */
struct pairs names_of_container(struct arena *a, const struct container *ct);
int names_of_service(struct object_tree state, const struct service *s,
                     const struct container *template, struct pairs *out, struct err *e);

/* Those of `has` that `had` lacks. */
struct pairs names_added(struct arena *a, const struct pairs *had, const struct pairs *has);

/* `service` is the id of the one that takes the names, or empty for a container. Passes over the
 * account's services once. */
int judge_names(const struct judge *j, const struct pairs *added, struct str service,
                struct err *e);

#endif
