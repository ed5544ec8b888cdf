#include "model/account/session.h"

#include "model/account/account.h"

struct str session_secret_account(struct str secret)
{
	struct str login;

	if (secret.n <= SESSION_DIGITS)
		return STR_NONE;
	login = str_head(secret, secret.n - SESSION_DIGITS - 1);
	if (secret.p[login.n] != '.' || account_login_check(login, NULL) ||
	    !str_is_hex(str_drop(secret, login.n + 1), SESSION_DIGITS))
		return STR_NONE;
	return login;
}

struct str session_protocol_token(struct str protocols)
{
	struct str prefix = STR("token."), one;

	while (protocols.n && str_next(&protocols, ',', &one))
		if (str_starts(str_trim(one), prefix))
			return str_drop(str_trim(one), prefix.n);
	return STR_NONE;
}

const struct field portal_session_fields[] = {
	FIELD(1, portal_session, key, "key", 0),
	FIELD(2, portal_session, created, "created", 0),
	FIELD(3, portal_session, expires, "expires", 0),
	FIELD(4, portal_session, is_link, "link", 0),
	FIELD(5, portal_session, key_added, "key_added", 0),
	FIELD_END,
};

const struct field session_change_fields[] = {
	FIELD(1, session_change, link, "link", 0),
	FIELD(2, session_change, token, "token", 0),
	FIELD(3, session_change, key, "key", 0),
	FIELD(4, session_change, seconds, "seconds", 0),
	FIELD(5, session_change, key_added, "key_added", 0),
	FIELD_END,
};

const struct field portal_link_fields[] = {
	FIELD(1, portal_link, url, "url", 0),
	FIELD(2, portal_link, account, "account", 0),
	FIELD(3, portal_link, seconds, "seconds", 0),
	FIELD(4, portal_link, certificate, "certificate", 0),
	FIELD_END,
};
