#include "model/service/secret.h"

#include "model/container/container.h"
#include "model/keys.h"

#include <ctype.h>

const struct field secret_fields[] = {
	FIELD(1, secret, id, "id", 0),
	FIELD(2, secret, account, "account", 0),
	FIELD(3, secret, name, "name", 0),
	FIELD(4, secret, is_config, "is_config", 0),
	FIELD(5, secret, labels, "labels", 0),
	FIELD(6, secret, version, "version", 0),
	FIELD(7, secret, revision, "revision", 0),
	FIELD(8, secret, fingerprint, "fingerprint", FIELD_SECRET),
	FIELD(9, secret, created, "created", 0),
	FIELD(10, secret, updated, "updated", 0),
	FIELD(11, secret, size, "size", FIELD_SECRET),
	FIELD(12, secret, is_template, "is_template", FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(secret, unknown),
	FIELD_END,
};

const struct field secret_data_fields[] = {
	FIELD(1, secret_data, bytes, "bytes", FIELD_SECRET),
	FIELD_END,
};

const struct field secret_file_fields[] = {
	FIELD(1, secret_file, id, "id", 0),
	FIELD(2, secret_file, name, "name", 0),
	FIELD(3, secret_file, is_config, "is_config", 0),
	FIELD(4, secret_file, revision, "revision", 0),
	FIELD(5, secret_file, target, "target", 0),
	FIELD(6, secret_file, uid, "uid", 0),
	FIELD(7, secret_file, gid, "gid", 0),
	FIELD(8, secret_file, mode, "mode", 0),
	FIELD_END,
};

const struct field secret_put_fields[] = {
	FIELD(1, secret_put, id, "id", 0),
	FIELD(2, secret_put, version, "version", 0),
	FIELD(3, secret_put, name, "name", 0),
	FIELD(4, secret_put, is_config, "is_config", 0),
	FIELD(5, secret_put, labels, "labels", 0),
	FIELD(6, secret_put, bytes, "bytes", FIELD_SECRET),
	FIELD(7, secret_put, fingerprint, "fingerprint", FIELD_SECRET),
	FIELD(8, secret_put, is_template, "is_template", 0),
	FIELD_END,
};

bool secret_name_is_valid(struct str name)
{
	for (size_t i = 0; i < name.n; i++) {
		char c = name.p[i];
		bool inside = i > 0 && i < name.n - 1;

		if (!isalnum((unsigned char)c) && !(inside && (c == '-' || c == '_' || c == '.')))
			return false;
	}
	return name.n && name.n <= SECRET_NAME_MAX;
}

struct str secret_scope(struct arena *a, struct str account, bool is_config, struct str name)
{
	return arena_printf(a, "%.*s/%s/%.*s", STR_ARG(account), secret_noun(is_config),
	                    STR_ARG(name));
}

struct str secret_key(struct arena *a, struct str account, struct str id)
{
	return key_make(a, KEY_SECRET, account, id);
}

struct str secret_data_key(struct arena *a, struct str account, struct str id, int64_t revision)
{
	return key_make(a, KEY_SECRET_DATA, account, id,
	                arena_printf(a, "%lld", (long long)revision));
}
