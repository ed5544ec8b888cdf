/* GET /triton/v1/ports/{protocol}/{port}?address=IP answers with {} if the account could publish
 * that port now, and otherwise with the reason. The plan of `triton import` asks, because the door
 * and other accounts hold ports that the account cannot list. */
#include "admin/admin.h"

#include "api/handler.h"
#include "base/agreed_time.h"
#include "store/network/ports.h"
#include "store/trial.h"

#include <errno.h>

int admin_port_check(struct req *r, struct err *e)
{
	struct published_port port = { .proto = req_var(r, "protocol"),
		                       .host_ip = req_query(r, "address") };
	auto_view t = { 0 };
	struct command_env c;
	struct trial *trial;
	int rc;

	if (!str_is_name(port.proto, 3, 4) || !str_to_i64(req_var(r, "port"), &port.host_port) ||
	    port.host_port < 1 || port.host_port > UINT16_MAX)
		return err_set(e, EINVAL, "name a protocol and a port from 1 to 65535, as tcp/80");
	if (api_view(r, &t, e) || !(trial = trial_new(&t, agreed_now_ns(), e)))
		return -1;
	c = trial_env(trial, &r->arena, who(r)->login);
	rc = port_check_free(&c, &port, e);
	trial_free(trial);
	view_end(&t);
	return rc ? -1 : reply(r, 200, (const struct field[]){ FIELD_END }, &port, e);
}
