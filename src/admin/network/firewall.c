/* The routes of `triton fwrule`, below /triton/v1/firewall. Every account may use them for itself;
 * an operator names another with ?account=LOGIN. */
#include "admin/door/routes.h"

#include "api/handler.h"
#include "api/network/firewall.h"
#include "base/log.h"

#include <errno.h>

int admin_choose_account(struct req *r, struct err *e)
{
	struct str login = req_query(r, "account"), record;
	struct principal *p = arena_new(&r->arena, struct principal);
	auto_view t = { 0 };
	int found;

	if (!login.n || str_eq(login, who(r)->login))
		return 0;
	if (!who(r)->operator_)
		return err_set(e, EPERM, "only an operator may name another account");
	if (account_login_check(login, e) || api_view(r, &t, e))
		return -1;
	found = view_get_raw(&t, &r->arena, key_make(&r->arena, KEY_ACCOUNT, login), &record, e);
	if (found <= 0)
		return found ? -1 : err_set(e, ENOENT, "no such account: %.*s", STR_ARG(login));
	if (!str_is(r->head.method, "GET"))
		log_info("operator request", L("req_id", (const char *)r->id),
		         L("account", who(r)->login), L("key", who(r)->key), L("for", login),
		         L("method", r->head.method), L("path", str_head(r->head.path, 200)));
	*p = *who(r);
	p->chooser = p->login;
	p->login = login;
	r->principal = p;
	return 0;
}

int admin_fwrules(struct req *r, struct err *e)
{
	struct fwrules all;

	if (admin_choose_account(r, e) || api_fwrules(r, &all, e))
		return -1;
	return reply_array(r, fwrule_fields, sizeof *all.v, &all, e);
}

int admin_fwrule_add(struct req *r, struct err *e)
{
	struct fwrule_put q = { .enabled = true };
	struct fwrule rule;

	if (admin_choose_account(r, e) || req_json(r, fwrule_put_fields, &q, e) ||
	    api_fwrule_put(r, &q, &rule, e))
		return -1;
	return reply(r, 201, fwrule_fields, &rule, e);
}

int admin_fwrule_remove(struct req *r, struct err *e)
{
	if (admin_choose_account(r, e) || api_fwrule_remove(r, req_var(r, "id"), e))
		return -1;
	return reply_empty(r, 204, e);
}

int admin_fwrule_enabled(struct req *r, struct err *e)
{
	struct fwrule_put q = { .id = req_var(r, "id"), .set_enabled = true };
	struct fwrule rule;

	q.enabled = str_is(r->head.method, "PUT");
	if (admin_choose_account(r, e) || api_fwrule_put(r, &q, &rule, e))
		return -1;
	return reply(r, 200, fwrule_fields, &rule, e);
}

int admin_firewall_log(struct req *r, struct err *e)
{
	struct fw_log log;

	if (admin_choose_account(r, e) || api_firewall_log(r, req_query(r, "rule"), &log, e))
		return -1;
	return reply(r, 200, fw_log_fields, &log, e);
}

int admin_guarded(struct req *r, struct err *e)
{
	struct str ref = req_query(r, "rule");
	struct guarded_containers all;
	struct fwrule rule;

	if (admin_choose_account(r, e) || (ref.n && api_fwrule_find(r, ref, &rule, e)) ||
	    api_guarded(r, ref.n ? &rule : NULL, &all, e))
		return -1;
	return reply_array(r, guarded_container_fields, sizeof *all.v, &all, e);
}

int admin_guard(struct req *r, struct err *e)
{
	struct container c = { 0 };

	if (admin_choose_account(r, e) || container_of(r, &c, e) ||
	    api_firewall_set(r, &c, str_is(r->head.method, "PUT"), e))
		return -1;
	return reply_empty(r, 204, e);
}
