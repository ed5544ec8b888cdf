/* What a service's spec says about volumes that exist. Their options are compared here, when the
 * spec changes, and never when a task starts. */
#include "store/service/volumes.h"

#include "model/service/placeholder.h"
#include "model/volume/share.h"
#include "store/cmd.h"
#include "store/gate/gate.h"
#include "store/volume/migration.h"

#include <errno.h>

#define WARNINGS_MAX 20

/* A mount that only names its volume, as with `external: true`, says nothing about it. */
static bool describes(const struct mount_point *m)
{
	return str_is(m->type, "volume") &&
	       (m->options.n || m->labels.n || str_is(m->driver, DRIVER_SHARED));
}

static const struct mount_point *description_of(const struct mount_points *all, struct str name)
{
	static const struct mount_point none;

	for (size_t i = 0; i < all->n; i++)
		if (describes(&all->v[i]) && str_eq(all->v[i].name, name))
			return &all->v[i];
	return &none;
}

/* The names that `pattern` has in any slot, since a volume outlives a scale-down. */
static int names_of(struct command_env *c, struct arena *a, const struct service *s,
                    struct str pattern, struct strs *out, struct err *e)
{
	struct placeholder_values v = { .service_id = s->id, .node_os = STR("linux") };
	bool global = mode_is_global(s->spec.mode);
	struct nodes nodes = { 0 };

	if (global && nodes_list(c, &nodes, e))
		return -1;
	for (size_t i = 0; i < (global ? nodes.n : SERVICE_REPLICAS_MAX); i++) {
		struct str name;

		if (global) {
			v.task_slot = v.node_id = nodes.v[i].id;
			v.node_hostname = nodes.v[i].name;
			v.node_architecture = nodes.v[i].arch;
		} else {
			v.task_slot = arena_printf(a, "%zu", i + !mode_is_job(s->spec.mode));
		}
		name = placeholders_expand(a, pattern, &v);
		strs_add(a, out, name);
		if (str_eq(name, pattern))
			break;
	}
	return 0;
}

/* --- options that cannot change --- */

static struct volume volume_of(struct command_env *c, const struct mount_point *m)
{
	return (struct volume){ .account = c->account,
		                .name = m->name,
		                .driver = m->driver,
		                .options = m->options,
		                .size = m->tmpfs_size };
}

/* The value in one spelling; "" for the default. */
static struct str fixed_option(struct arena *a, const struct volume *v, struct str key)
{
	const struct str *val = pairs_get(&v->options, key);

	if (str_is(key, "driver") && str_is(v->driver, DRIVER_SHARED))
		return v->driver;
	if (!val || (str_is(key, "copies") && str_is(*val, "1")))
		return STR("");
	return str_is(key, "size") ? arena_printf(a, "%lld", (long long)v->size) : *val;
}

static int fixed_options_check(const struct volume *v, const struct volume *before,
                               const struct volume *after, struct err *e)
{
	struct str keys = STR("driver type o device copies size scope"), key;
	auto_arena a = ARENA_INIT;

	while (str_next(&keys, ' ', &key)) {
		struct str wanted = fixed_option(&a, after, key);

		if (!str_eq(wanted, fixed_option(&a, before, key)) &&
		    !str_eq(wanted, fixed_option(&a, v, key)))
			return err_set(
				e, EINVAL,
				"its option \"%.*s\" cannot change; keep what `docker volume "
				"inspect` shows, or restore a snapshot into a new volume",
				STR_ARG(key));
	}
	return 0;
}

/* Tasks would wait for ever for a volume that cannot be created. */
static int creation_check(struct command_env *c, struct volume v, struct err *e)
{
	struct txn_mark mark = txn_mark(c->t);
	int64_t events = *c->event_n;

	v.name = alloc_id(c);
	if (volume_ensure(c, &v, e))
		return -1;
	*c->event_n = events;
	return txn_undo(c->t, mark, e);
}

/* --- schedules --- */

static bool states_the_same(const struct mount_points *these, const struct mount_points *others)
{
	for (const struct mount_point *m = these->v; m < these->v + these->n; m++)
		if (description_of(these, m->name) == m &&
		    (!describes(description_of(others, m->name)) ||
		     !pairs_eq(&m->options, &description_of(others, m->name)->options)))
			return false;
	return true;
}

struct str schedules_author(struct command_env *c, const struct service_spec *spec,
                            const struct mount_points *before, const struct mount_points *after)
{
	bool same = states_the_same(before, after) && states_the_same(after, before);

	return same ? spec->schedules_author : gate_sender(c);
}

/* A rollback sets what one spec says because the other says something else, so both authors have a
 * hand in it. Each spec may have been harmless when it was written. */
static int rollback_check(struct command_env *c, const struct spec_change *change,
                          const struct volume *v, struct err *e)
{
	return author_check_schedule(c, change->undone_author, v, e)
	               ?: author_check_schedule(c, change->service->spec.schedules_author, v, e);
}

static int schedule_apply(struct command_env *c, struct spec_change *change, struct volume *v,
                          const struct volume *before, const struct volume *after, struct err *e)
{
	const struct service_put *q = change->request;
	struct pairs had = v->options;
	struct snapshot_schedule has, was, wanted;
	int changed;

	if (snapshot_schedule_parse(&before->options, &was, e) ||
	    snapshot_schedule_parse(&after->options, &wanted, e))
		return -1;
	if (snapshot_schedule_eq(&was, &wanted) &&
	    (!q || q->keep_revisions || !pairs_get(&after->options, STR("snapshot"))))
		return 0;
	/* A rollback undoes its update, and not what was set since. */
	if (!q && (snapshot_schedule_parse(&had, &has, e) || !snapshot_schedule_eq(&has, &was)))
		return 0;
	if (!q && rollback_check(c, change, v, e))
		return -1;
	changed = snapshot_schedule_set(c, v, snapshot_options_replace(c->a, &had, &after->options),
	                                e);
	if (changed <= 0)
		return changed;
	if (change->warnings.n < WARNINGS_MAX)
		strs_add(c->a, &change->warnings,
		         arena_printf(c->a, "Volume %.*s now has %s; it had %s", STR_ARG(v->name),
		                      snapshot_schedule_text(c->a, &v->options).p,
		                      snapshot_schedule_text(c->a, &had).p));
	return 0;
}

static int volume_apply(struct command_env *c, struct spec_change *change, struct str name,
                        const struct mount_point *m, struct err *e)
{
	struct volume before = volume_of(c, description_of(&change->before, m->name));
	struct volume after = volume_of(c, m), v = { 0 };
	struct txn_mark mark = txn_mark(c->t);

	if (volume_load(c, name, &v, e) ||
	    (change->request && fixed_options_check(&v, &before, &after, e)))
		return -1;
	if (schedule_apply(c, change, &v, &before, &after, e) == 0)
		return 0;
	return change->request ? -1 : txn_undo(c->t, mark, e);
}

static int mount_apply(struct command_env *c, struct spec_change *change,
                       const struct mount_point *m, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct strs names = { 0 };
	bool exists = false;

	if (names_of(c, &a, change->service, m->name, &names, e))
		return -1;
	for (size_t i = 0; i < names.n; i++) {
		if (!txn_has(c->t, key_make(&a, KEY_VOLUME, c->account, names.v[i])))
			continue;
		exists = true;
		if (volume_apply(c, change, names.v[i], m, e))
			return err_wrap(e, "volume %.*s", STR_ARG(names.v[i]));
	}
	if (!exists && change->request && m->options.n && creation_check(c, volume_of(c, m), e))
		return err_wrap(e, "the volume at %.*s", STR_ARG(str_head(m->destination, 100)));
	return 0;
}

int service_volumes_apply(struct command_env *c, struct spec_change *change, struct err *e)
{
	for (size_t i = 0; i < change->after.n; i++) {
		const struct mount_point *m = &change->after.v[i];

		if (description_of(&change->after, m->name) == m && mount_apply(c, change, m, e))
			return -1;
	}
	return 0;
}
