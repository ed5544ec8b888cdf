#include "model/node/join.h"

const struct field join_request_fields[] = {
	FIELD(1, join_request, protocol, "protocol", FIELD_REQUIRED),
	FIELD(2, join_request, token,    "token",    0),
	FIELD(3, join_request, id,       "id",       FIELD_REQUIRED),
	FIELD(4, join_request, name,     "name",     FIELD_REQUIRED),
	FIELD(5, join_request, address,  "address",  FIELD_REQUIRED),
	FIELD(6, join_request, version,  "version",  0),
	FIELD(7, join_request, point,    "point",    FIELD_REQUIRED),
	FIELD(8, join_request, now,      "now",      FIELD_REQUIRED),
	FIELD(9, join_request, records,  "records",  0),
	FIELD(10, join_request, named,   "named",    0),
	FIELD(11, join_request, system_image, "system_image", FIELD_OMIT_EMPTY),
	FIELD(91, join_request, can_encrypt, "can_encrypt", FIELD_OMIT_EMPTY),
	FIELD_END
};

const struct field join_answer_fields[] = {
	FIELD(1, join_answer, ca_pem,     "ca_pem",     0),
	FIELD(2, join_answer, sealed,     "sealed",     0),
	FIELD(3, join_answer, server,     "server",     0),
	FIELD(4, join_answer, datacenter, "datacenter", 0),
	FIELD(5, join_answer, suffix,     "suffix",     0),
	FIELD(6, join_answer, name,       "name",       0),
	FIELD(7, join_answer, lineage,    "lineage",    FIELD_OMIT_EMPTY),
	FIELD(95, join_answer, certificate, "certificate", FIELD_OMIT_EMPTY),
	FIELD_END
};

const struct field credentials_fields[] = {
	FIELD(1, credentials, sealed,      "sealed",      0),
	FIELD(2, credentials, certificate, "certificate", 0),
	FIELD_END
};

const struct field rejoin_fields[] = {
	FIELD(1, rejoin, lineage, "lineage", 0),
	FIELD(2, rejoin, server,  "server",  0),
	FIELD_END
};
