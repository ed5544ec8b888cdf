#include "model/node/tidy.h"

const struct field tidy_fields[] = {
	FIELD(1, tidy, stage, "stage", 0),
	FIELD(2, tidy, bytes, "bytes", 0),
	FIELD(3, tidy, count, "count", 0),
	FIELD(4, tidy, building, "building", 0),
	FIELD(5, tidy, spare_lost, "spare_lost", 0),
	FIELD(6, tidy, payers, "payers", 0),
	FIELD_END,
};
