/* An account has one set of image names and one build cache, and whoever writes them chooses the
 * code of other projects. So what a user who is limited to host names writes there is confined:
 *
 *     a name that the user gives    has the user's id (image_tag.confined_to), unless it is pulled
 *     a RUN, or --cache-from        is recorded under a digest that others do not look for
 *     a cache mount                 is a volume whose name begins with build_cache_prefix()
 *
 * The digest of any other step covers all that goes into it, so everybody may take that step from
 * the cache. Every refusal is EPERM. */
#ifndef STORE_GATE_BUILDS_H
#define STORE_GATE_BUILDS_H

#include "model/image/image.h"
#include "store/gate/judge.h"

/* The user's id if the user is limited to host names, or nothing. */
struct str judge_confinement(const struct judge *j);

struct str build_cache_prefix(struct arena *a, struct str confined_to);
/* Passes any volume that is no cache of a build. */
int judge_build_cache(const struct judge *j, struct str volume, struct err *e);

/* Whether the sender may take code by this name, for a build or else for `project`. A confined
 * name is good for the projects that its user may deploy anyway. */
int judge_image_name(const struct judge *sender, const struct image_tag *tag, struct str project,
                     struct err *e);

#endif
