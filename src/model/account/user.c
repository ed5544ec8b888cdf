#include "model/account/user.h"

const struct field user_request_fields[] = {
	FIELD(1, user_request, name, "name", FIELD_REQUIRED),
	FIELD(2, user_request, role, "role", FIELD_REQUIRED),
	FIELD(3, user_request, key, "key", FIELD_REQUIRED),
	FIELD(4, user_request, hosts, "hosts", 0),
	FIELD_END,
};

const struct field user_summary_fields[] = {
	FIELD(1, user_summary, name, "name", 0),
	FIELD(2, user_summary, id, "id", 0),
	FIELD(3, user_summary, account, "account", 0),
	FIELD(4, user_summary, roles, "roles", 0),
	FIELD(5, user_summary, hosts, "hosts", 0),
	FIELD(6, user_summary, keys, "keys", 0),
	FIELD(7, user_summary, created, "created", 0),
	FIELD(10, user_summary, added_keys, "added_keys", FIELD_OMIT_EMPTY),
	FIELD(8, user_summary, cloudapi, "cloudapi", FIELD_OMIT_EMPTY),
	FIELD(11, user_summary, client, "client", FIELD_OMIT_EMPTY),
	FIELD(9, user_summary, ca_fingerprint, "ca_fingerprint", FIELD_OMIT_EMPTY),
	FIELD_END,
};
