/* A move, restore or failover takes a task along with its volume, even if a constraint pins it to
 * another node. The slot's later tasks start at the volume too, until the service gets another pin.
 * The slot's history is the only record of that. See task.h. */
#include "store/service/task.h"

#include "base/find.h"
#include "codec/json_format.h"
#include "sched/rules.h"
#include "store/volume/places.h"

/* Returns the slot's task on `home`, if it has not ended or is the last that had a node. */
static const struct task *predecessor_on(const struct rollout *r, const struct task *t,
                                         struct str home)
{
	const struct task *last = NULL;

	for (const struct task *other = r->tasks.v; other < r->tasks.v + r->tasks.n; other++) {
		if (other->slot != t->slot || !other->node.n)
			continue;
		if (!task_has_ended(other) && str_eq(other->node, home))
			return other;
		if (!last || other->serial > last->serial)
			last = other;
	}
	return last && str_eq(last->node, home) ? last : NULL;
}

int task_pins_lift(struct command_env *c, const struct rollout *r, const struct task *t,
                   struct container *ct, struct err *e)
{
	struct container unplaced = *ct;
	struct task_template template = { 0 };
	const struct task *predecessor;
	struct strs kept = { 0 };
	struct rules own, earlier;
	struct reach tie;

	if (t->node.n || !ct->mounts.n || !pairs_get(&ct->config.labels, STR(LABEL_CONSTRAINTS)))
		return 0;
	unplaced.account = t->account;
	unplaced.node = STR_NONE;
	if (reach_read(command_state(c), &unplaced, REACH_ELSEWHERE, &tie, e))
		return -1;
	predecessor = tie.site ? predecessor_on(r, t, tie.site->home.id) : NULL;
	if (!predecessor)
		return 0;
	if (template_get(c, r->service, predecessor->template, &template, e) < 0 ||
	    constraints_of(c->a, &template.container, &earlier, e) ||
	    constraints_of(c->a, ct, &own, e))
		return -1;
	for (const struct rule *rule = own.v; rule < own.v + own.n; rule++)
		if (!rule_is_pin(rule) || rule_meets(rule, &tie.site->home) ||
		    !FIND_BY(&earlier, text, rule->text))
			strs_add(c->a, &kept, rule->text);
	if (kept.n < own.n)
		pairs_set(c->a, &ct->config.labels, STR(LABEL_CONSTRAINTS),
		          json_strings(c->a, kept));
	return 0;
}
