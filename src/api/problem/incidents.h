/* A project that is down is one incident to a receiver of alerts, whatever else follows from it. */
#ifndef API_PROBLEM_INCIDENTS_H
#define API_PROBLEM_INCIDENTS_H

#include "api/api.h"
#include "model/problem.h"

/* Adds to `found` a problem for each project that is down, of those that the caller may see. What
 * follows from one of these, or from one that is `open`, gets WAIT_FOR_CAUSE. */
int incidents_add(struct req *r, const struct problems *open, struct problems *found,
                  struct err *e);

#endif
