/* GET /triton/v1/access: the SSH keys that are accepted, and what their owners connect to. */
#ifndef MODEL_ACCESS_H
#define MODEL_ACCESS_H

#include "codec/field.h"

struct access_key {
	struct str account, name, md5, sha256, line;
	bool operator_;
};
DEFINE_LIST(access_keys, struct access_key);

struct access {
	struct str docker; /* HOST:PORT; empty if this node has no Docker API */
	struct str ca_pem;
	struct access_keys keys; /* of enabled accounts */
};
extern const struct field access_fields[];

#endif
