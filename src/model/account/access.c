#include "model/account/access.h"

static const struct field access_key_fields[] = {
	FIELD(1, access_key, account, "account", 0),
	FIELD(2, access_key, name, "name", 0),
	FIELD(3, access_key, md5, "md5", 0),
	FIELD(4, access_key, sha256, "sha256", 0),
	FIELD(5, access_key, line, "line", 0),
	FIELD(6, access_key, operator_, "operator", 0),
	FIELD_END,
};

const struct field access_fields[] = {
	FIELD(1, access, docker, "docker", 0),
	FIELD(2, access, ca_pem, "ca_pem", 0),
	FIELD_LIST(3, access, keys, "keys", 0, access_key_fields, struct access_key),
	FIELD_END,
};
