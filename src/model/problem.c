#include "model/problem.h"

#include <ctype.h>

const struct field problem_fields[] = {
	FIELD(1, problem, account, "account", 0),
	FIELD(2, problem, kind, "kind", 0),
	FIELD(3, problem, name, "name", 0),
	FIELD(4, problem, text, "text", FIELD_OMIT_EMPTY),
	FIELD(5, problem, type, "type", FIELD_OMIT_EMPTY),
	FIELD(6, problem, severity, "severity", FIELD_OMIT_EMPTY),
	FIELD(7, problem, level, "level", FIELD_NO_JSON),
	FIELD(8, problem, wait, "wait", FIELD_NO_JSON),
	FIELD(9, problem, since_ns, "since", FIELD_NO_JSON),
	FIELD(10, problem, project, "project", FIELD_OMIT_EMPTY),
	FIELD_END,
};

struct str problem_severity(int64_t level)
{
	if (level == PROBLEM_NOTICE)
		return STR("notice");
	return level == PROBLEM_WARNING ? STR("warning") : STR("critical");
}

struct str problem_subject(struct arena *a, const struct problem *p)
{
	struct str owner = str_is(p->kind, "account") ? STR("") : p->account;

	return arena_printf(a, "%c%.*s%s%.*s%s%.*s",
	                    p->kind.n ? toupper((unsigned char)*p->kind.p) : '?',
	                    STR_ARG(str_drop(p->kind, 1)), p->name.n ? " " : "", STR_ARG(p->name),
	                    owner.n ? " of account " : "", STR_ARG(owner));
}
