#include "api/firewall.h"

#include "base/version.h"
#include "firewall/rule.h"
#include "firewall/select.h"

#include <errno.h>

static int rules_with_prefix(struct req *r, struct str id, struct fwrules *out, struct err *e)
{
	struct str prefix = key_make(&r->arena, KEY_FWRULE, who(r)->login, id, STR_NONE);
	auto_view t = { 0 };

	*out = (struct fwrules){ 0 };
	if (api_view(r, &t, e))
		return -1;
	return view_list(&t, &r->arena, prefix, fwrule_fields, sizeof *out->v, out, e);
}

int api_fwrules(struct req *r, struct fwrules *out, struct err *e)
{
	return rules_with_prefix(r, STR(""), out, e);
}

int api_fwrule_find(struct req *r, struct str ref, struct fwrule *out, struct err *e)
{
	struct fwrules found = { 0 };

	if (str_is_name(ref, 1, 36) && rules_with_prefix(r, ref, &found, e))
		return -1;
	if (!found.n)
		return err_set(e, ENOENT, "no such firewall rule: %.*s",
		               STR_ARG(str_head(ref, 64)));
	if (found.n > 1)
		return err_set(e, EINVAL, "%zu firewall rules begin with %.*s; give more of the id",
		               found.n, STR_ARG(ref));
	*out = found.v[0];
	return 0;
}

int api_fwrule_put(struct req *r, struct fwrule_put *q, struct fwrule *out, struct err *e)
{
	struct fwrule old = { 0 };
	struct fw_match checked;

	if ((q->text.n && fwrule_parse(&r->arena, q->text, &checked, e)) ||
	    records_need(r, RECORDS_FIREWALL, "a firewall rule", e) ||
	    (q->id.n && api_fwrule_find(r, q->id, &old, e)))
		return -1;
	q->id = old.id;
	*out = (struct fwrule){ 0 };
	return api_command(r, CMD_FWRULE_PUT, fwrule_put_fields, q, fwrule_fields, out, e);
}

int api_fwrule_remove(struct req *r, struct str ref, struct err *e)
{
	struct fwrule rule = { 0 };

	if (api_fwrule_find(r, ref, &rule, e))
		return -1;
	return api_command(r, CMD_FWRULE_REMOVE, by_id_fields, &(struct by_id){ rule.id }, NULL,
	                   NULL, e);
}

int api_firewall_set(struct req *r, const struct container *c, bool enabled, struct err *e)
{
	struct firewall_set q = { c->id, enabled };

	if (records_need(r, RECORDS_FIREWALL, "the firewall", e))
		return -1;
	return api_command(r, CMD_FIREWALL_SET, firewall_set_fields, &q, NULL, NULL, e);
}

static int add_guarded(struct req *r, struct view_txn *t, struct str id, const struct fwrule *rule,
                       struct guarded_containers *out, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct container c = { 0 };
	struct str key = key_make(&a, "c", who(r)->login, id, STR_NONE);
	int found = view_get(t, &a, key, container_firewall_fields, &c, e);
	struct strs selectors;

	if (found <= 0)
		return found;
	selectors = fw_container_selectors(&a, &c);
	if (rule && !fwrule_names(rule, &selectors))
		return 0;
	out->v = arena_more(&r->arena, out->v, out->n, sizeof *out->v);
	out->v[out->n].id = arena_str(&r->arena, c.id);
	out->v[out->n++].name = arena_str(&r->arena, c.name);
	return 0;
}

int api_guarded(struct req *r, const struct fwrule *rule, struct guarded_containers *out,
                struct err *e)
{
	struct str prefix = key_prefix(&r->arena, KEY_GUARDED, who(r)->login, STR_NONE), key, val;
	auto_view t = { 0 };
	struct view_scan s;
	int rc = 0;

	*out = (struct guarded_containers){ 0 };
	if (api_view(r, &t, e) || view_scan(&t, &s, prefix, e))
		return -1;
	while (rc == 0 && view_next(&s, &key, &val))
		rc = add_guarded(r, &t, str_drop(key, prefix.n), rule, out, e);
	view_scan_end(&s);
	return rc;
}
