#include "model/service/task_log.h"

const struct field log_span_fields[] = {
	FIELD(1, log_span, file, "file", 0),
	FIELD(2, log_span, offset, "offset", 0),
	FIELD(3, log_span, bytes, "bytes", FIELD_OMIT_EMPTY),
	FIELD(4, log_span, gap, "gap", FIELD_OMIT_EMPTY),
	FIELD(5, log_span, more, "more", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field task_log_keep_fields[] = {
	FIELD(1, task_log_keep, service, "service", 0),
	FIELD(2, task_log_keep, task, "task", 0),
	FIELD_OBJ(3, task_log_keep, from, "from", 0, log_span_fields),
	FIELD_OBJ(4, task_log_keep, to, "to", 0, log_span_fields),
	FIELD(5, task_log_keep, objects, "objects", 0),
	FIELD(6, task_log_keep, put, "put", 0),
	FIELD_END,
};

const struct field task_log_error_fields[] = {
	FIELD(1, task_log_error, service, "service", 0),
	FIELD(2, task_log_error, task, "task", 0),
	FIELD(3, task_log_error, error, "error", 0),
	FIELD_END,
};
