#include "model/network/egress.h"

const struct field egress_fields[] = {
	FIELD(1, egress, mirrors, "mirrors", 0),
	FIELD(2, egress, insecure, "insecure", 0),
	FIELD(3, egress, http_proxy, "http_proxy", FIELD_SECRET),
	FIELD(4, egress, https_proxy, "https_proxy", FIELD_SECRET),
	FIELD(5, egress, no_proxy, "no_proxy", 0),
	FIELD_END,
};
