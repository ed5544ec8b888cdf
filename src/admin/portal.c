/* POST and DELETE /triton/v1/portal, and CloudAPI's POST /:account/portal. */
#include "admin/door/routes.h"

#include "api/auth/session.h"
#include "base/ip.h"

/* The name by which the client reached this node works from where its browser is. */
static struct str portal_address(struct req *r)
{
	struct str own = api_of(r)->portal.address, asked = req_header(r, "Host"), host, port;

	if (who(r)->local || api_of(r)->portal.is_public || !own.n || !asked.n)
		return own;
	if (!r->conn->cert.n) /* on CloudAPI's port already */
		return asked;
	if (str_rfind(asked, ':') > str_rfind(asked, ']'))
		asked.n = (size_t)str_rfind(asked, ':');
	host_port_cut(own, &host, &port);
	return arena_printf(&r->arena, "%.*s:%.*s", STR_ARG(asked), STR_ARG(port));
}

int admin_portal_link(struct req *r, struct err *e)
{
	struct portal_link link = { 0 };

	if (req_query_i64(r, "seconds", LINK_SECONDS, &link.seconds, e) ||
	    session_link(r, portal_address(r), &link, e))
		return -1;
	return reply(r, 201, portal_link_fields, &link, e);
}

int admin_portal_sign_out(struct req *r, struct err *e)
{
	return session_end(r, e) ? -1 : reply_empty(r, 204, e);
}
