#include "model/account/invitation.h"

#include "base/find.h"
#include "codec/crypto/pubkey.h"

#include <ctype.h>

const struct field account_invitation_fields[] = {
	FIELD(1, account_invitation, id, "id", 0),
	FIELD(2, account_invitation, hash, "hash", FIELD_NO_JSON),
	FIELD(3, account_invitation, by, "by", 0),
	FIELD(4, account_invitation, created, "created", 0),
	FIELD(5, account_invitation, expires, "expires", 0),
	FIELD(6, account_invitation, uses, "uses", 0),
	FIELD(7, account_invitation, used, "used", 0),
	FIELD_OBJ(8, account_invitation, limits, "limits", 0, limits_fields),
	FIELD(9, account_invitation, group, "group", FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(account_invitation, unknown),
	FIELD_END,
};

const struct field invitation_answer_fields[] = {
	FIELD(1, invitation_answer, code, "code", 0),
	FIELD(2, invitation_answer, login, "login", 0),
	FIELD(3, invitation_answer, key, "key", 0),
	FIELD(4, invitation_answer, signature, "signature", 0),
	FIELD_END,
};

const struct field invitation_use_fields[] = {
	FIELD(1, invitation_use, hash, "hash", 0),
	FIELD(2, invitation_use, login, "login", 0),
	FIELD_OBJ(3, invitation_use, key, "key", 0, account_key_fields),
	FIELD_END,
};

struct str invitation_hash(struct arena *a, struct str code)
{
	char *lower = arena_cstr(a, str_trim(code));

	for (char *p = lower; *p; p++)
		*p = (char)tolower((unsigned char)*p);
	return hash_sha256_hex(a, str_of(lower));
}

bool login_is_reserved(struct str login)
{
	return str_lists(STR("abuse admin administrator api billing hostmaster mail my "
	                     "ns " OPERATOR_ACCOUNT " portal postmaster root s3 security support "
	                     "system triton webmaster www"),
	                 ' ', login) ||
	       str_starts(login, STR("ns-")) || str_starts(login, STR("triton-"));
}
