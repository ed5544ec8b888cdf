#include "model/account/account.h"

#include <errno.h>

const struct field limits_fields[] = {
	FIELD(1, limits, containers, "containers", 0),
	FIELD(2, limits, memory,     "memory",     0),
	FIELD(3, limits, disk,       "disk",       0),
	FIELD(4, limits, addresses,  "addresses",  0),
	FIELD(160, limits, storage,  "storage",    FIELD_OMIT_EMPTY),
	FIELD(161, limits, objects,  "objects",    FIELD_OMIT_EMPTY),
	FIELD_END
};

const struct field account_fields[] = {
	FIELD(1, account, login,     "login",    FIELD_REQUIRED),
	FIELD(2, account, operator_, "operator", 0),
	FIELD(3, account, disabled,  "disabled", 0),
	FIELD(150, account, suspended, "suspended", FIELD_OMIT_EMPTY),
	FIELD(151, account, usage_by_id, "usage_by_id", FIELD_NO_JSON | FIELD_OMIT_EMPTY),
	FIELD(219, account, net_admin, "net_admin", FIELD_OMIT_EMPTY),
	FIELD(268, account, nesting, "nesting", FIELD_OMIT_EMPTY),
	FIELD(75, account, overcommit, "overcommit", FIELD_OMIT_EMPTY),
	FIELD(155, account, unfiltered, "unfiltered", FIELD_OMIT_EMPTY),
	FIELD(156, account, own_localhost, "own_localhost", FIELD_NO_JSON | FIELD_OMIT_EMPTY),
	FIELD(4, account, created,   "created",  0),
	FIELD(20, account, updated,  "updated",  FIELD_OMIT_EMPTY),
	FIELD(21, account, contact,  "contact",  FIELD_OMIT_EMPTY),
	FIELD(22, account, default_network, "default_network", FIELD_OMIT_EMPTY),
	FIELD(5, account, id,        "id",       0),
	FIELD(291, account, invitation, "invitation", FIELD_OMIT_EMPTY),
	FIELD(292, account, group, "group", FIELD_OMIT_EMPTY),
	FIELD(293, account, former_group, "former_group", FIELD_OMIT_EMPTY),
	FIELD_OBJ(6, account, limits, "limits",  0, limits_fields),
	FIELD_KEEP_UNKNOWN(account, unknown),
	FIELD_END
};

const struct field account_key_fields[] = {
	FIELD(1, account_key, account,     "account",     0),
	FIELD(2, account_key, name,        "name",        0),
	FIELD(3, account_key, fingerprint, "fingerprint", 0),
	FIELD(4, account_key, sha256,      "sha256",      0),
	FIELD(5, account_key, line,        "key",         0),
	FIELD(6, account_key, created,     "created",     0),
	FIELD(7, account_key, text,        "text",        FIELD_NO_JSON),
	FIELD(8, account_key, self_service, "self_service", FIELD_OMIT_EMPTY),
	FIELD(110, account_key, user,      "user",        FIELD_OMIT_EMPTY),
	FIELD(130, account_key, added_by,  "added_by",    FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(account_key, unknown),
	FIELD_END
};

int account_login_check(struct str login, struct err *e)
{
	if (login.n < 2 || login.n > 32 || login.p[0] < 'a' || login.p[0] > 'z')
		goto bad;
	for (size_t i = 0; i < login.n; i++) {
		char c = login.p[i];

		if (!(c >= 'a' && c <= 'z') && !(c >= '0' && c <= '9') && c != '.' && c != '_' && c != '-')
			goto bad;
	}
	return 0;
bad:
	return err_set(e, EINVAL, "login \"%.*s\" must be 2 to 32 characters of a-z, 0-9, '.', '_', '-' and start with a letter",
		       STR_ARG(str_head(login, 64)));
}

bool account_is_id(struct str text)
{
	static const char shape[] = "00000000-0000-0000-0000-000000000000";

	for (size_t i = 0; i < text.n && i < sizeof shape; i++)
		if (shape[i] == '-' ? text.p[i] != '-' : !str_is_hex(str_make(text.p + i, 1), 1))
			return false;
	return text.n == sizeof shape - 1;
}
