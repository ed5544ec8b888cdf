/* What an account reads through the API, for tests that include the store's private headers and so
 * cannot include those of the API. */
#ifndef UNIT_API_PROBLEM_READER_H
#define UNIT_API_PROBLEM_READER_H

#include "model/admin.h"
#include "model/service/service.h"
#include "model/service/service_progress.h"
#include "store/view.h"

/* One line for each problem: "type name: text". */
const char *reader_problems(struct view *view, struct arena *a, struct str login);
/* One line for each loss: "kind name effect: text". */
const char *reader_losses(struct view *view, struct arena *a, struct str login);
/* The problems for an operator. `dc` takes the place of the survey. */
const char *reader_all_problems(struct view *view, struct arena *a, const struct status *dc);

/* Those of them that an alert would name within a minute. */
const char *reader_urgent_problems(struct view *view, struct arena *a, const struct status *dc);

struct tasks reader_tasks(struct view *view, struct arena *a, struct service s);
struct service_progress reader_progress(struct view *view, struct arena *a, struct service s);

#endif
