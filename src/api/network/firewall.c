#include "api/network/firewall.h"

#include "api/handler.h"
#include "base/budget.h"
#include "firewall/log.h"
#include "firewall/rule.h"
#include "store/view_records.h"

#include <errno.h>

#define LOG_CALL_MS 5000

static int rules_with_prefix(struct req *r, struct str id, struct fwrules *out, struct err *e)
{
	struct str prefix = key_make(&r->arena, KEY_FWRULE, who(r)->login, id);

	*out = (struct fwrules){ 0 };
	return api_list(r, prefix, fwrule_fields, sizeof *out->v, out, e);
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

static void log_add(struct req *r, const struct node *n, const struct fw_log_call *q,
                    struct fw_log *out)
{
	struct arena *a = &r->arena;
	struct fw_log part = { 0 };
	struct err ignored;

	if (node_is_lost(n) ||
	    api_on(r, n->id, OP_FIREWALL_LOG, fw_log_call_fields, q, fw_log_fields, &part, NULL, 0,
	           NULL, NULL, LOG_CALL_MS, &ignored)) {
		strs_add(a, &out->missing, n->name);
		return;
	}
	out->truncated |= part.truncated;
	for (size_t i = 0; i < part.full.n; i++)
		if (!strs_has(&out->full, part.full.v[i]))
			strs_add(a, &out->full, part.full.v[i]);
	for (size_t i = 0; i < part.flows.n; i++) {
		part.flows.v[i].node = n->name;
		ARENA_APPEND(a, &out->flows, part.flows.v[i]);
	}
}

/* Every node is asked: a published port is filtered where the client enters. */
int api_firewall_log(struct req *r, struct str ref, struct fw_log *out, struct err *e)
{
	struct fwrule rule = { 0 };
	struct nodes nodes = { 0 };

	*out = (struct fw_log){ 0 };
	if (ref.n && api_fwrule_find(r, ref, &rule, e))
		return -1;
	if (ref.n && !rule.log)
		return err_set(e, EINVAL, "firewall rule %.*s does not log; add it with --log",
		               STR_ARG(rule.id));
	if (api_nodes(r, &nodes, e))
		return -1;
	for (size_t i = 0; i < nodes.n; i++) {
		if (budget_check(e))
			return -1;
		log_add(r, &nodes.v[i], &(struct fw_log_call){ who(r)->login, rule.id }, out);
	}
	fw_log_trim(out);
	return 0;
}

int api_firewall_set(struct req *r, const struct container *c, bool enabled, struct err *e)
{
	struct firewall_set q = { c->id, enabled };

	return api_command(r, CMD_FIREWALL_SET, firewall_set_fields, &q, NULL, NULL, e);
}

static int add_guarded(struct req *r, struct view_txn *t, struct str id, const struct fwrule *rule,
                       struct guarded_containers *out, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct container c = { 0 };
	struct str key = key_make(&a, KEY_CONTAINER, who(r)->login, id);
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

/* The keys of `kind` name containers. */
static int list_named(struct req *r, const char *kind, const struct fwrule *rule,
                      struct guarded_containers *out, struct err *e)
{
	auto_view t = { 0 };

	*out = (struct guarded_containers){ 0 };
	if (api_view(r, &t, e))
		return -1;
	auto_records all = view_keys(&t, key_prefix(&r->arena, kind, who(r)->login), e);

	while (view_keys_next(&all))
		if (add_guarded(r, &t, all.name, rule, out, e))
			return -1;
	return all.failed ? -1 : 0;
}

int api_guarded(struct req *r, const struct fwrule *rule, struct guarded_containers *out,
                struct err *e)
{
	return list_named(r, KEY_GUARDED, rule, out, e);
}

int api_fwrule_containers(struct req *r, const struct fwrule *rule, struct guarded_containers *out,
                          struct err *e)
{
	return list_named(r, KEY_CONTAINER, rule, out, e);
}
