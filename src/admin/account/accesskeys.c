/* /triton/v1/accesskeys, for tenants too. */
#include "admin/door/routes.h"

#include "api/auth/credentials.h"
#include "api/handler.h"

#include <errno.h>

int admin_accesskeys(struct req *r, struct err *e)
{
	struct accesskeys all;

	if (admin_choose_account(r, e) || api_accesskeys(r, STR_NONE, &all, e))
		return -1;
	return reply_array(r, accesskey_public_fields, sizeof *all.v, &all, e);
}

int admin_accesskey_add(struct req *r, struct err *e)
{
	struct accesskey k = { .user = req_query(r, "user") };

	/* A key would outlive the container whose socket this is. */
	if (r->origin.n)
		return err_set(e, EPERM, "a container cannot add an access key");
	if (who(r)->user.n && k.user.n && !str_eq(k.user, who(r)->user))
		return err_set(e, EPERM, "only the account can add a key for another user");
	if (admin_choose_account(r, e) || api_accesskey_add(r, &k, e))
		return -1;
	return reply(r, 201, accesskey_fields, &k, e);
}

int admin_accesskey_remove(struct req *r, struct err *e)
{
	if (admin_choose_account(r, e) || api_accesskey_remove(r, STR_NONE, req_var(r, "id"), e))
		return -1;
	return reply_empty(r, 204, e);
}
