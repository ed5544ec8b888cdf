#include "model/account/accesskey.h"

#include "model/keys.h"

#define ID_MAX 128

const struct field accesskey_fields[] = {
	FIELD(95, accesskey, sealed, "sealed", FIELD_SECRET | FIELD_NO_JSON),
	FIELD(1, accesskey, secret, "accesskeysecret", FIELD_SECRET),
	FIELD(2, accesskey, id, "accesskeyid", 0),
	FIELD(3, accesskey, user, "user", FIELD_OMIT_EMPTY),
	FIELD(4, accesskey, description, "description", 0),
	FIELD(5, accesskey, created, "created", 0),
	FIELD_END,
};

struct str accesskey_login(struct str id)
{
	return str_head(id, (size_t)str_rfind(id, '_'));
}

struct str accesskey_key(struct arena *a, struct str id)
{
	id = str_head(id, ID_MAX);
	return key_make(a, KEY_ACCESSKEY, accesskey_login(id), id);
}
