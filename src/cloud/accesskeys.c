/* /my/accesskeys and /my/users/USER/accesskeys. */
#include "cloud/machine.h"

#include "api/auth/credentials.h"

#include <errno.h>

int cloud_accesskey_list(struct req *r, struct err *e)
{
	struct accesskeys all;

	if (cloud_owns(r, e) || api_accesskeys(r, req_var(r, "user"), &all, e))
		return -1;
	return cloud_reply_list(r, accesskey_public_fields, all.v, all.n, sizeof(*all.v), e);
}

int cloud_accesskey_get(struct req *r, struct err *e)
{
	const struct accesskey *k;

	if (cloud_owns(r, e) || !(k = api_accesskey(r, req_var(r, "user"), req_var(r, "key"), e)))
		return -1;
	return cloud_reply_object(r, accesskey_public_fields, k, e);
}

int cloud_accesskey_add(struct req *r, struct err *e)
{
	struct accesskey k = { .user = req_var(r, "user") };
	struct params p;

	if (cloud_owns(r, e) || params_read(r, &p, e))
		return -1;
	if (!param_matches(&p, "status", STR("Active")))
		return err_set(e, ENOTSUP, "an access key is active until it is deleted");
	params_unsupported(&p, "scope");
	k.description = param_text(&p, "description");
	if (params_check(&p, e) || api_accesskey_add(r, &k, e))
		return -1;
	return cloud_reply_status(r, 201, accesskey_fields, &k, e);
}

int cloud_accesskey_delete(struct req *r, struct err *e)
{
	if (cloud_owns(r, e) || api_accesskey_remove(r, req_var(r, "user"), req_var(r, "key"), e))
		return -1;
	return reply_empty(r, 204, e);
}
