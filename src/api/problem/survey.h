/* The facts from which an operator's problems follow: the replicated state's view of the data
 * center, and what each node reports now. */
#ifndef API_PROBLEM_SURVEY_H
#define API_PROBLEM_SURVEY_H

#include "api/api.h"
#include "model/admin.h"

#define SURVEY_WAIT_MS 2000 /* for a node's answer */

enum survey_extent { ASK_THIS_NODE, ASK_LIVE_NODES, ASK_ALL_NODES };

/* Fills in the nodes, without their containers, and the state of encryption, images, objects and
 * backups. Blocks. */
int status_survey(struct req *r, enum survey_extent extent, struct status *s, struct err *e);

#endif
