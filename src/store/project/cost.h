/* What a project will cost after a deploy, and whether its account's limits will hold it. */
#ifndef STORE_PROJECT_COST_H
#define STORE_PROJECT_COST_H

#include "store/project/layout.h"

#define HOURS_PER_MONTH 730

struct project_cost {
	/* Of a month at today's prices. They differ if a service follows its load, and are empty if
	 * no price applies. */
	struct str least, most, currency;
	bool has_jobs;      /* whose minutes come on top */
	struct str refusal; /* empty unless the deploy is certain to meet a limit */
};
extern const struct field project_cost_fields[];

int cost_foresee(struct trial *t, struct arena *a, const struct layout_request *q,
                 struct project_cost *out, struct err *e);

#endif
