/* The verbs of `triton project`. Those that change something are made of a deploy's stages. */
#ifndef TOOL_PROJECT_VERBS_H
#define TOOL_PROJECT_VERBS_H

#include "tool/deploy/deploy.h"

struct project_call {
	struct deploy deploy;
	const char *label; /* or NULL */
	bool backup;
	const struct json *shown; /* api/project/report.h */
	struct json *result;      /* what --json prints */
};

#define RESULT_SET(c, name, ...) \
	json_set((c)->deploy.a, (c)->result, name, json_make((c)->deploy.a, __VA_ARGS__))

/* command.c: reads c->shown again. */
int project_shown_read(struct project_call *c, struct err *e);
/* Returns 1 if the plan is to be carried out, and then has the lock; 0 after a dry run; or -1. */
int project_plan_confirm(struct project_call *c, const char *question, struct err *e);

int project_restore_run(struct project_call *c, struct err *e); /* that verb, with all its stages */

/* report.c */
int project_list(struct project_call *c, struct err *e);
int project_show(struct project_call *c, struct err *e);
const char *project_time(struct arena *a, const struct json *time);

/* snapshot.c */
int project_snapshot(struct project_call *c, struct err *e);
int project_snapshot_remove(struct project_call *c, struct err *e);

/* wait.c */
int project_wait(struct project_call *c, struct err *e);
int project_cancel(struct project_call *c, struct err *e);

int project_restore(struct project_call *c, struct err *e); /* restore.c */
int project_remove(struct project_call *c, struct err *e);  /* remove.c */
int project_failover(struct project_call *c,
                     struct err *e); /* failover.c; the label is on or off */

#endif
