/* Firewall rules and guarded containers in the state (model/network/firewall.h). */
#include "store/cmd.h"

#include "codec/rec.h"
#include "firewall/rule.h"
#include "model/network/firewall.h"
#include "store/service/service.h"
#include "store/service/task.h"

#include <errno.h>

static struct str rule_key(struct command_env *c, struct str id)
{
	return key_make(c->a, KEY_FWRULE, c->account, str_head(id, 64));
}

static int rule_load(struct command_env *c, struct str id, struct fwrule *out, struct err *e)
{
	return record_load(c, rule_key(c, id), fwrule_fields, out, e, "no such firewall rule: %.*s",
	                   STR_ARG(str_head(id, 64)));
}

static int rule_new(struct command_env *c, struct fwrule *out, struct err *e)
{
	struct str prefix = key_prefix(c->a, KEY_FWRULE, c->account);
	auto_arena a = ARENA_INIT;
	struct strs keys;

	if (account_there(c, e) || txn_keys(c->t, &a, prefix, FWRULES_MAX, &keys, e))
		return -1;
	if (keys.n == FWRULES_MAX)
		return err_set(e, EPERM, "account %.*s has %d firewall rules; remove one first",
		               STR_ARG(c->account), FWRULES_MAX);
	out->id = alloc_uuid(c);
	return 0;
}

COMMAND(cmd_fwrule_put)
{
	const struct fwrule_put *q = in;
	struct fwrule rule = { 0 };
	bool create = !q->id.n;

	if (q->description.n > FWRULE_DESCRIPTION_MAX || !str_is_utf8(q->description))
		return err_set(e, EINVAL, "a rule's description is at most %d bytes of UTF-8",
		               FWRULE_DESCRIPTION_MAX);
	if (create ? rule_new(c, &rule, e) : rule_load(c, q->id, &rule, e))
		return -1;
	if (create || q->text.n) {
		if (fwrule_parse(c->a, q->text, &rule.match, e))
			return -1;
		rule.text = fwrule_format(c->a, &rule.match);
	}
	if (create || q->set_enabled)
		rule.enabled = q->enabled;
	if (create || q->set_log)
		rule.log = q->log;
	if (create || q->set_description)
		rule.description = q->description;
	*result = rec_encode_arena(c->a, fwrule_fields, &rule);
	if (txn_put(c->t, rule_key(c, rule.id), fwrule_fields, &rule, e))
		return -1;
	return event_add(c, "fwrule", create ? "create" : "update", rule.id, STR_NONE, NULL, e);
}

COMMAND(cmd_fwrule_remove)
{
	struct str id = ((struct by_id *)in)->id;
	struct fwrule rule = { 0 };

	if (rule_load(c, id, &rule, e) || txn_del(c->t, rule_key(c, id), e))
		return -1;
	return event_add(c, "fwrule", "destroy", id, STR_NONE, NULL, e);
}

int firewall_guard(struct command_env *c, const struct container *ct, bool on, struct err *e)
{
	struct str key = key_make(c->a, KEY_GUARDED, ct->account, ct->id);

	if (!on)
		return txn_del(c->t, key, e);
	if (str_is(ct->host.network_mode, "host"))
		return err_set(e, EINVAL,
		               "the firewall cannot guard --network host; use another network");
	if (str_starts(ct->host.network_mode, STR("container:")) || ct->asked.network_mode.n)
		return err_set(e, EINVAL,
		               "with --network container:NAME the firewall of that "
		               "container applies; turn it on there");
	return txn_put_raw(c->t, key, STR(""), e);
}

static bool has_same_label(const struct container *x, const struct container *y, const char *name)
{
	const struct str *one = pairs_get(&x->config.labels, str_of(name));
	const struct str *other = pairs_get(&y->config.labels, str_of(name));

	return one && other && str_eq(*one, *other);
}

/* Compose makes the container that replaces another while that one is still there. */
static int guard_inherit(struct command_env *c, const struct container *ct, struct err *e)
{
	struct str prefix = key_prefix(c->a, KEY_GUARDED, ct->account);
	struct strs keys;

	if (ct->task.id.n || !pairs_get(&ct->config.labels, STR(LABEL_COMPOSE_SERVICE)))
		return 0;
	if (txn_keys(c->t, c->a, prefix, SIZE_MAX, &keys, e))
		return -1;
	for (size_t i = 0; i < keys.n; i++) {
		struct container other = { 0 };

		if (container_load(c, str_drop(keys.v[i], prefix.n), &other, e))
			return -1;
		if (other.task.id.n || !has_same_label(ct, &other, LABEL_COMPOSE_PROJECT) ||
		    !has_same_label(ct, &other, LABEL_COMPOSE_SERVICE))
			continue;
		return firewall_guard(c, ct, true, e)
		               ? err_wrap(e, "%.*s of its service is guarded", STR_ARG(other.name))
		               : 0;
	}
	return 0;
}

int firewall_guard_new(struct command_env *c, const struct container *ct, struct err *e)
{
	const struct str *label = pairs_get(&ct->config.labels, STR(LABEL_FIREWALL));
	bool guarded = false;

	if (!label)
		return guard_inherit(c, ct, e);
	if (firewall_label_parse(*label, &guarded, e))
		return err_wrap(e, "label " LABEL_FIREWALL);
	return guarded ? firewall_guard(c, ct, true, e) : 0;
}

/* Tasks come and go, so the setting belongs to their service. */
static int service_guard(struct command_env *c, struct str id, bool on, struct err *e)
{
	struct service s = { 0 };
	struct tasks all = { 0 };

	if (service_load(c, id, &s, e) ||
	    record_list(c, key_prefix(c->a, KEY_TASK, s.account, s.id), task_fields, sizeof *all.v,
	                &all, e))
		return -1;
	for (const struct task *t = all.v; t < all.v + all.n; t++) {
		struct container ct = { 0 };

		if (t->container.n && !task_has_ended(t) &&
		    (container_load(c, t->container, &ct, e) || firewall_guard(c, &ct, on, e)))
			return -1;
	}
	s.guarded = on;
	return txn_put(c->t, service_key(c->a, s.account, s.id), service_fields, &s, e);
}

COMMAND(cmd_firewall_set)
{
	const struct firewall_set *q = in;
	struct container ct = { 0 };

	if (container_load(c, q->id, &ct, e) || firewall_guard(c, &ct, q->enabled, e) ||
	    (ct.task.id.n && service_guard(c, ct.task.service, q->enabled, e)))
		return -1;
	return event_container(c, &ct, q->enabled ? "enable_firewall" : "disable_firewall", NULL,
	                       e);
}
