#include "model/node/authority.h"

const struct field authority_fields[] = {
	FIELD(1, authority, fingerprint, "fingerprint", 0),
	FIELD(2, authority, key_id, "key_id", 0),
	FIELD(3, authority, number, "number", 0),
	FIELD(4, authority, former, "former", 0),
	FIELD(5, authority, began, "began", 0),
	FIELD(6, authority, unfinished, "unfinished", 0),
	FIELD(7, authority, former_key_id, "former_key_id", 0),
	FIELD_KEEP_UNKNOWN(authority, unknown),
	FIELD_END,
};

const struct field authority_rotation_fields[] = {
	FIELD(1, authority_rotation, replaces, "replaces", 0),
	FIELD(2, authority_rotation, fingerprint, "fingerprint", 0),
	FIELD(3, authority_rotation, key_id, "key_id", 0),
	FIELD(4, authority_rotation, certificates, "certificates", 0),
	FIELD(5, authority_rotation, number, "number", 0),
	FIELD(6, authority_rotation, keys, "keys", FIELD_SECRET),
	FIELD_END,
};

const struct field authority_files_fields[] = {
	FIELD(1, authority_files, fingerprint, "fingerprint", 0),
	FIELD(2, authority_files, keys, "keys", FIELD_SECRET),
	FIELD(3, authority_files, certificates, "certificates", 0),
	FIELD_END,
};

const struct field resealing_fields[] = {
	FIELD(1, resealing, key, "key", 0),
	FIELD(2, resealing, was, "was", FIELD_SECRET),
	FIELD(3, resealing, value, "value", FIELD_SECRET),
	FIELD_END,
};

const struct field authority_named_fields[] = {
	FIELD(1, authority_named, fingerprint, "fingerprint", FIELD_REQUIRED),
	FIELD(2, authority_named, acme_key, "acme_key", FIELD_SECRET | FIELD_OMIT_EMPTY),
	FIELD(3, authority_named, acme_thumbprint, "acme_thumbprint", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field authority_status_fields[] = {
	FIELD(1, authority_status, fingerprint, "fingerprint", 0),
	FIELD(2, authority_status, ca_pem, "ca_pem", 0),
	FIELD(3, authority_status, cloudapi, "cloudapi", 0),
	FIELD(4, authority_status, began, "began", FIELD_OMIT_EMPTY),
	FIELD(5, authority_status, unfinished, "unfinished", 0),
	FIELD(6, authority_status, to_reseal, "to_reseal", 0),
	FIELD(7, authority_status, waiting, "waiting", 0),
	FIELD(8, authority_status, down, "down", 0),
	FIELD_END,
};
