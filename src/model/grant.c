#include "model/grant.h"

#include <errno.h>

const struct field grant_change_fields[] = {
	FIELD(1, grant_change, login, "login", 0),
	FIELD(2, grant_change, grant, "grant", 0),
	FIELD(3, grant_change, allow, "allowed", 0),
	FIELD(4, grant_change, running, "running", 0),
	FIELD_END,
};

int net_admin_need(const struct account *account, const char *what, struct err *e)
{
	struct str login = account ? account->login : STR("LOGIN");

	if (account && account->net_admin)
		return 0;
	return err_set(e, EPERM,
	               "%s needs a grant that this account lacks; an operator gives it with "
	               "`triton account allow %.*s " GRANT_NET_ADMIN "`",
	               what, STR_ARG(login));
}
