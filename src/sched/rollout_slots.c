/* The planner's view of a service's tasks, slot by slot. */
#include "sched/rollout_private.h"

#include "sched/rerun.h"

static int slot_order(const void *x, const void *y)
{
	const struct slot *a = x, *b = y;

	return a->number != b->number ? (a->number < b->number ? -1 : 1)
	                              : str_cmp(a->node, b->node);
}

static int newest_first(const void *x, const void *y)
{
	const struct task *a = *(struct task *const *)x, *b = *(struct task *const *)y;

	return (a->serial < b->serial) - (a->serial > b->serial);
}

static struct slot slot_of(const struct plan *p, const struct task *t)
{
	return (struct slot){ .number = t->slot,
		              .node = mode_is_global(p->s->spec.mode) ? t->node : STR("") };
}

static struct slot *slot_find(const struct plan *p, const struct task *t)
{
	const struct slot key = slot_of(p, t);

	return bsearch(&key, p->slots, p->slot_count, sizeof key, slot_order);
}

/* One for each that is needed or has a task, in order. */
void slots_list(struct plan *p)
{
	const struct service_spec *spec = &p->s->spec;
	const struct rollout *r = p->r;
	size_t most = mode_is_global(spec->mode) ? r->node_count : (size_t)service_slot_count(p->s);
	size_t n = 0;

	if (service_sleeps(p->s) && is_resting(p))
		most = 1;
	p->slots = arena_new_n(p->a, struct slot, most + r->tasks.n + 1);
	for (size_t i = 0; i < most && !p->s->removed; i++) {
		if (!mode_is_global(spec->mode))
			p->slots[n++] =
				(struct slot){ .number = (int64_t)i + !is_job(p), .needed = true };
		else if (!is_unsuitable(p, r->nodes[i].id))
			p->slots[n++] = (struct slot){ .node = r->nodes[i].id, .needed = true };
	}
	p->needed_count = n;
	for (size_t i = 0; i < r->tasks.n; i++)
		p->slots[n++] = slot_of(p, &r->tasks.v[i]);
	qsort(p->slots, n, sizeof *p->slots, slot_order);
	p->slot_count = 0;
	for (size_t i = 0; i < n; i++) {
		if (p->slot_count && slot_order(&p->slots[p->slot_count - 1], &p->slots[i]) == 0)
			p->slots[p->slot_count - 1].needed |= p->slots[i].needed;
		else
			p->slots[p->slot_count++] = p->slots[i];
	}
}

/* Each slot gets room for one new task, so that no pointer moves while the plan is made. */
void slots_fill(struct plan *p)
{
	struct tasks *all = &p->r->tasks;
	struct task *room = arena_new_n(p->a, struct task, all->n + p->slot_count);

	for (size_t i = 0; i < all->n; i++) {
		room[i] = all->v[i];
		slot_find(p, &room[i])->count++;
	}
	all->v = room;
	for (size_t i = 0; i < p->slot_count; i++) {
		p->slots[i].tasks = arena_new_n(p->a, struct task *, p->slots[i].count + 1);
		p->slots[i].count = 0;
	}
	for (size_t i = 0; i < all->n; i++) {
		struct slot *slot = slot_find(p, &room[i]);

		slot->tasks[slot->count++] = &room[i];
	}
	for (size_t i = 0; i < p->slot_count; i++)
		qsort(p->slots[i].tasks, p->slots[i].count, sizeof(struct task *), newest_first);
}

struct task *slot_add(struct plan *p, struct slot *slot, struct str template)
{
	struct task *t = &p->r->tasks.v[p->r->tasks.n++];

	*t = (struct task){
		.service = p->s->id,
		.account = p->s->account,
		.serial = ++p->s->serial,
		.slot = slot->number,
		.node = slot->node,
		.template = template,
		.iteration = p->s->iteration,
		.created = { p->now },
		.changed = { p->now },
	};
	compose_inherit(p, slot, t);
	memmove(slot->tasks + 1, slot->tasks, slot->count++ * sizeof(struct task *));
	slot->tasks[0] = t;
	return t;
}

struct str slot_former_template(const struct plan *p, const struct slot *slot, struct str template)
{
	for (size_t i = 0; i < slot->count && !is_job(p); i++) {
		const struct task *t = slot->tasks[i];

		if (t->goal != GOAL_REMOVE && (t->ready.ns || t->stands_in.n))
			return str_eq(t->template, template) ? STR_NONE : t->template;
	}
	return STR_NONE;
}
