/* Which containers the targets of rules name. A target names a container if its selector is among
 * the container's, so one hash lookup finds all that it names. Pure. */
#include "firewall/rule.h"

#include "codec/uuid.h"

struct str fw_target_selector(struct arena *a, const struct fw_target *t)
{
	const uint32_t head[] = { t->kind, t->has_value, (uint32_t)t->name.n };
	size_t size = sizeof head + t->name.n + t->value.n;
	char *p = arena_alloc(a, size);

	memcpy(p, head, sizeof head);
	bytes_copy(p + sizeof head, t->name.p, t->name.n);
	bytes_copy(p + sizeof head + t->name.n, t->value.p, t->value.n);
	return str_make(p, size);
}

static void add(struct arena *a, struct strs *l, struct fw_target t)
{
	strs_add(a, l, fw_target_selector(a, &t));
}

static void add_tag(struct arena *a, struct strs *l, struct str name, struct str value)
{
	add(a, l, (struct fw_target){ .kind = FW_TAG, .name = name });
	add(a, l, (struct fw_target){ FW_TAG, name, value, true });
}

struct strs fw_container_selectors(struct arena *a, const struct container *c)
{
	struct strs l = { 0 };

	add(a, &l, (struct fw_target){ .kind = FW_ALL_VMS });
	add(a, &l, (struct fw_target){ .kind = FW_VM, .name = uuid_of_id(a, c->id) });
	add_tag(a, &l, STR("sdc_docker"), STR("true"));
	for (size_t i = 0; i < c->config.labels.n; i++) {
		const struct pair *label = &c->config.labels.v[i];

		add_tag(a, &l, label->key, label->val);
		add_tag(a, &l, arena_printf(a, "docker:label:%.*s", STR_ARG(label->key)),
		        label->val);
	}
	return l;
}

static bool side_names(const struct fw_targets *side, const struct strs *selectors)
{
	auto_arena a = ARENA_INIT;

	for (size_t i = 0; i < side->n; i++)
		if (strs_has(selectors, fw_target_selector(&a, &side->v[i])))
			return true;
	return false;
}

bool fwrule_names(const struct fwrule *rule, const struct strs *selectors)
{
	return side_names(&rule->match.from, selectors) || side_names(&rule->match.to, selectors);
}
