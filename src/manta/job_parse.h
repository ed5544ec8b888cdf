/* What mjob and mlogin send. Pure; the callers limit the length. Paths come out normalized. */
#ifndef MANTA_JOB_PARSE_H
#define MANTA_JOB_PARSE_H

#include "model/object/job.h"

#define MLOGIN_PREFIX "mlogin:"

/* Sets only the name, the phases and `interactive`. */
int job_definition_parse(struct arena *a, struct str json, struct job *j, struct err *e);
/* One path a line, for a job that has `present` inputs already. */
int job_inputs_parse(struct arena *a, struct str text, int64_t present, struct strs *out,
                     struct err *e);

struct mlogin_message {
	struct str type, term, cwd;
	struct strs arguments;
	int64_t columns, lines;
};

/* 1, 0 if the text is not for mlogin's agent, or -1. */
int mlogin_message_parse(struct arena *a, struct str text, struct mlogin_message *out,
                         struct err *e);

#endif
