#include "model/node/managers.h"

const struct field managers_fields[] = {
	FIELD(0, managers, endpoints, "endpoints", FIELD_REQUIRED),
	FIELD_END,
};
