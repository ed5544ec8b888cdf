#include "api/client_release.h"

#include "api/handler.h"
#include "model/messages.h"
#include "model/node/listeners.h"

#include <errno.h>

/* The name by which the client has reached this node is likeliest to work. */
static struct str cloudapi_url(struct req *r)
{
	struct str host = req_header(r, "Host");
	ptrdiff_t colon = str_rfind(host, ':');
	struct node self = { 0 };
	struct err unknown;

	api_get(r, key_make(&r->arena, KEY_NODE, api_of(r)->node_id), node_fields, &self, &unknown);
	if (colon > str_rfind(host, ']'))
		host = str_head(host, (size_t)colon);
	return arena_printf(&r->arena, "https://%.*s:%u", STR_ARG(str_head(host, 253)),
	                    listeners_find(&self.listeners, "cloudapi").port);
}

int api_refuse_client(struct req *r, struct err *e)
{
	struct str url = cloudapi_url(r);

	return err_set(e, ENOTSUP, MSG_CLIENT_TOO_OLD "; fetch the right one: " MSG_CLIENT_DOWNLOAD,
	               STR_ARG(url));
}
