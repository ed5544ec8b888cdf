#include "model/node/check.h"

static const struct field finding_fields[] = {
	FIELD(1, finding, name, "name", 0),
	FIELD(2, finding, result, "result", 0),
	FIELD(3, finding, detail, "detail", 0),
	FIELD(4, finding, remedy, "remedy", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field check_report_fields[] = {
	FIELD(1, check_report, ok, "ok", 0),
	FIELD_LIST(2, check_report, checks, "checks", 0, finding_fields, struct finding),
	FIELD_END,
};

const struct field probe_request_fields[] = {
	FIELD(1, probe_request, address, "address", FIELD_REQUIRED),
	FIELD(2, probe_request, dialled, "dialled", 0),
	FIELD_END,
};

const struct field probe_answer_fields[] = {
	FIELD(1, probe_answer, seen, "seen", FIELD_REQUIRED),
	FIELD(2, probe_answer, direct, "direct", 0),
	FIELD(3, probe_answer, problem, "problem", 0),
	FIELD(4, probe_answer, now, "now", FIELD_REQUIRED),
	FIELD(5, probe_answer, encrypted, "encrypted", FIELD_OMIT_EMPTY),
	FIELD_END,
};
