#include "manta/job_parse.h"

#include "base/budget.h"
#include "codec/json.h"
#include "object/path.h"

#include <errno.h>
#include <sys/param.h>

#define AGENT "/poseidon/public/medusa/agent.sh"

static const struct field definition_fields[] = {
	FIELD(1, job, name, "name", 0),
	FIELD_LIST(2, job, phases, "phases", 0, job_phase_fields, struct job_phase),
	FIELD_END,
};

static const struct field message_fields[] = {
	FIELD(1, mlogin_message, type, "type", 0),
	FIELD(2, mlogin_message, term, "term", 0),
	FIELD(3, mlogin_message, cwd, "cwd", 0),
	FIELD(4, mlogin_message, arguments, "arguments", 0),
	FIELD(5, mlogin_message, columns, "columns", 0),
	FIELD(6, mlogin_message, lines, "lines", 0),
	FIELD_END,
};

static int path_normalize(struct arena *a, struct str *path, struct err *e)
{
	auto_arena scratch = ARENA_INIT;
	struct object_path p;

	if (object_path_parse(&scratch, *path, &p, e))
		return -1;
	*path = arena_str(a, p.text);
	return 0;
}

/* The first two assets of mlogin's job are the original's agent and its configuration. */
static void mlogin_recognize(struct job *j)
{
	struct job_phase *p = j->phases.v;

	if (j->phases.n != 1 || p->count > 1 || p->assets.n < 2 || !str_is(p->assets.v[0], AGENT))
		return;
	j->interactive = true;
	p->assets = (struct strs){ p->assets.v + 2, p->assets.n - 2 };
}

int job_definition_parse(struct arena *a, struct str json, struct job *j, struct err *e)
{
	if (json_decode(a, json, definition_fields, j, e))
		return -1;
	mlogin_recognize(j);
	for (size_t i = 0; i < j->phases.n; i++) {
		struct job_phase *p = &j->phases.v[i];

		if (!p->type.n)
			p->type = STR("map");
		for (size_t k = 0; k < p->assets.n; k++)
			if (path_normalize(a, &p->assets.v[k], e))
				return err_wrap(e, "phase %zu: asset %zu", i, k + 1);
	}
	return job_check(j, e);
}

int job_inputs_parse(struct arena *a, struct str text, int64_t present, struct strs *out,
                     struct err *e)
{
	*out = (struct strs){ 0 };
	for (struct str line; str_next(&text, '\n', &line);) {
		line.n -= str_ends(line, STR("\r"));
		if (!line.n)
			continue;
		if (present + (int64_t)out->n >= JOB_INPUTS_MAX)
			return err_set(e, EINVAL, "the job takes at most %d inputs",
			               JOB_INPUTS_MAX);
		if (budget_check(e) || path_normalize(a, &line, e))
			return err_wrap(e, "input %zu", out->n + 1);
		strs_add(a, out, line);
	}
	return 0;
}

int mlogin_message_parse(struct arena *a, struct str text, struct mlogin_message *out,
                         struct err *e)
{
	*out = (struct mlogin_message){ 0 };
	if (!str_starts(text, STR(MLOGIN_PREFIX)))
		return 0;
	if (json_decode(a, str_drop(text, STR(MLOGIN_PREFIX).n), message_fields, out, e))
		return -1;
	if (MIN(out->lines, out->columns) < 0 || MAX(out->lines, out->columns) > UINT16_MAX)
		return err_set(e, EINVAL, "the terminal's size is out of range");
	return 1;
}
