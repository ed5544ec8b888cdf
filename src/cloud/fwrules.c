/* Firewall rules. */
#include "cloud/machine.h"

#include "api/network/firewall.h"
#include "firewall/rule.h"

static const struct field rule_view_fields[] = {
	FIELD(0, fwrule, id, "id", 0),
	FIELD(0, fwrule, text, "rule", 0),
	FIELD(0, fwrule, enabled, "enabled", 0),
	FIELD(0, fwrule, log, "log", 0),
	FIELD(0, fwrule, description, "description", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static int rule_reply(struct req *r, int status, const struct fwrule *rule, struct err *e)
{
	return cloud_reply_status(r, status, rule_view_fields, rule, e);
}

/* Below a machine, only the rules that name it. */
int cloud_fwrule_list(struct req *r, struct err *e)
{
	bool of_machine = req_var(r, "id").n;
	struct strs selectors = { 0 };
	struct fwrules all;
	struct machine m;
	size_t n = 0;

	if ((of_machine && machine_of(r, &m, e)) || api_fwrules(r, &all, e))
		return -1;
	if (of_machine)
		selectors = fw_container_selectors(&r->arena, &m.c);
	for (size_t i = 0; i < all.n; i++)
		if (!of_machine || fwrule_names(&all.v[i], &selectors))
			all.v[n++] = all.v[i];
	return cloud_reply_list(r, rule_view_fields, all.v, n, sizeof *all.v, e);
}

int cloud_fwrule_get(struct req *r, struct err *e)
{
	struct fwrule rule;

	return api_fwrule_find(r, req_var(r, "rule"), &rule, e) ? -1 : rule_reply(r, 200, &rule, e);
}

int cloud_fwrule_put(struct req *r, struct err *e)
{
	struct fwrule_put q = { .id = req_var(r, "rule") };
	struct fwrule rule;
	struct params p;

	if (params_read(r, &p, e))
		return -1;
	q.text = q.id.n ? param_text(&p, "rule") : param_required(&p, "rule");
	q.enabled = param_bool(&p, "enabled");
	q.set_enabled = !q.id.n || param_json(&p, "enabled").n;
	q.log = param_bool(&p, "log");
	q.set_log = param_json(&p, "log").n;
	q.description = param_text(&p, "description");
	q.set_description = param_json(&p, "description").n;
	if (params_check(&p, e) || api_fwrule_put(r, &q, &rule, e))
		return -1;
	return rule_reply(r, q.id.n ? 200 : 201, &rule, e);
}

int cloud_fwrule_switch(struct req *r, struct err *e)
{
	struct fwrule_put q = { .id = req_var(r, "rule"), .set_enabled = true };
	struct fwrule rule;

	q.enabled = str_ends(str_of(r->endpoint->path), STR("/enable"));
	return api_fwrule_put(r, &q, &rule, e) ? -1 : rule_reply(r, 200, &rule, e);
}

int cloud_fwrule_delete(struct req *r, struct err *e)
{
	return api_fwrule_remove(r, req_var(r, "rule"), e) ? -1 : reply_empty(r, 204, e);
}

int cloud_fwrule_machines(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct buf *b = reply_buf(r, CLOUD_REPLY_MAX);
	struct guarded_containers all;
	struct fwrule rule;

	if (api_fwrule_find(r, req_var(r, "rule"), &rule, e) ||
	    api_fwrule_containers(r, &rule, &all, e) || api_view(r, &t, e))
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		auto_arena a = ARENA_INIT;
		struct machine m;

		if (machine_load(&t, &a, key_make(&a, KEY_CONTAINER, who(r)->login, all.v[i].id),
		                 &m, e))
			return -1;
		if (m.c.id.n && machine_is_visible(r, &t, &m)) /* it may be removed by now */
			machine_encode(json_array_next(b), &a, &m, false);
	}
	view_end(&t);
	return cloud_reply_buf(r, 200, json_array_end(b), e);
}
