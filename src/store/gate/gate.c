#include "store/gate/gate.h"

#include "model/binds.h"
#include "model/build.h"
#include "model/migration.h"
#include "model/rbac.h"
#include "model/secret.h"
#include "model/service.h"
#include "model/volume_restore.h"
#include "model/volume_snapshot.h"
#include "store/cmd.h"
#include "store/gate/changes.h"
#include "store/gate/judge.h"
#include "store/gate/names.h"
#include "store/sites.h"

#include <errno.h>

/* The kinds of records that are judged, and those whose former values the judge reads. */
static const char *const watched[] = {
	KEY_CONTAINER "/", KEY_SERVICE "/",
	KEY_VOLUME "/",    KEY_TASK_TEMPLATE "/",
	KEY_ROLE_TAGS "/", KEY_SECRET "/",
	KEY_REMOVED "/",   KEY_RESTORE "/",
	KEY_MIGRATION "/", NULL,
};

struct gate {
	struct command_env *c;
	struct changes *all;
	struct judge judge; /* without roles until judge_of() */
	bool made_container, removed_volume;
};

struct str gate_author(const struct command_env *c)
{
	return c->caller ? c->caller->user : STR_NONE;
}

/* Without `active`, all roles of the user count. */
static int judge_load(struct judge *j, const struct strs *active, struct err *e)
{
	struct str key = key_make(j->state.a, KEY_USER, j->account, j->user_id);
	struct rbac_entry user = { 0 };
	int found = j->state.get(j->state.txn, j->state.a, key, rbac_entry_fields, &user, e);

	if (found <= 0)
		return found ? -1 : err_set(e, EPERM, "the user has been removed");
	j->request.user = user.name;
	for (size_t i = 0; i < user.roles.n; i++)
		if ((!active || strs_has(active, user.roles.v[i])) &&
		    role_read(j->state, j->account, user.roles.v[i], &j->roles, e))
			return -1;
	return 0;
}

/* Most commands have no effect that needs a right, so the roles are read on first use. */
static const struct judge *judge_of(struct gate *g, struct err *e)
{
	if (!g->judge.request.user.n && judge_load(&g->judge, &g->c->caller->roles, e))
		return NULL;
	return &g->judge;
}

/* --- containers and services --- */

static int written_check(struct gate *g, const struct container *ct, struct err *e)
{
	const struct judge *j;

	if (!effects_of(&g->all->a, ct).n)
		return 0;
	return (j = judge_of(g, e)) ? judge_written(j, ct, e) : -1;
}

static int difference_check(struct gate *g, const struct container *before,
                            const struct container *after, struct err *e)
{
	struct arena *a = &g->all->a;
	struct effects had = effects_of(a, before), has = effects_of(a, after);
	struct effects added = effects_missing(a, &has, &had, true);
	struct effects removed = effects_missing(a, &had, &has, false);
	const struct judge *j;

	if (!added.n && !removed.n)
		return 0;
	return (j = judge_of(g, e)) ? judge_added(j, &added, e) ?: judge_removed(j, &removed, e)
	                            : -1;
}

/* Only new names are judged, so one that another service comes to share holds up no update. */
static int names_check(struct gate *g, struct pairs had, struct pairs has, struct str service,
                       struct err *e)
{
	struct pairs added = names_added(&g->all->a, &had, &has);
	const struct judge *j;

	if (!added.n)
		return 0;
	return (j = judge_of(g, e)) ? judge_names(j, &added, service, e) : -1;
}

/* The right to remove a container or a service is that to end all its effects. */
static int container_check(struct gate *g, const struct change *change, struct err *e)
{
	struct container before = { 0 }, after = { 0 };
	int is = change_after(g->all, change, container_fields, &after, e), was;

	if (is <= 0)
		return is;
	was = change_before(g->all, change, container_fields, &before, e);
	if (was < 0 ||
	    (!after.task.id.n && names_check(g, names_of_container(&g->all->a, &before),
	                                     names_of_container(&g->all->a, &after), STR_NONE, e)))
		return -1;
	if (was)
		return difference_check(g, &before, &after, e);
	g->made_container = true;
	return after.task.id.n ? 0 : written_check(g, &after, e);
}

/* A template names its volumes, and a name may have come to mean somebody else's volume since its
 * author was judged. So whoever asks for new tasks needs the right to the volumes as they are. */
static int volumes_check_again(struct gate *g, const struct container *ct, struct err *e)
{
	struct effects all = effects_of(&g->all->a, ct), volumes = { 0 };
	const struct judge *j;

	for (size_t i = 0; i < all.n; i++)
		if (all.v[i].kind == EFFECT_VOLUME)
			ARENA_APPEND(&g->all->a, &volumes, all.v[i]);
	if (!volumes.n)
		return 0;
	return (j = judge_of(g, e)) ? judge_added(j, &volumes, e) : -1;
}

/* More replicas, another run of a job, or --force. New bytes of a secret do not count. */
static bool asks_for_tasks(const struct service *before, const struct service *after)
{
	const struct service_spec *was = &before->spec, *is = &after->spec;
	struct str had, has, revisions;

	str_cut(was->template, '+', &had, &revisions);
	str_cut(is->template, '+', &has, &revisions);
	return is->replicas > was->replicas || is->scale.max > was->scale.max ||
	       mode_is_job(is->mode) ||
	       (!str_eq(had, has) && str_eq(template_digest(had), template_digest(has)));
}

static bool only_secrets_differ(const struct service *before, const struct service *after)
{
	struct str had, has, revisions;

	str_cut(before->spec.template, '+', &had, &revisions);
	str_cut(after->spec.template, '+', &has, &revisions);
	return str_eq(had, has) && !str_eq(before->spec.template, after->spec.template);
}

/* Scaling, a rollback or a published port changes a site as much as a new image does. */
static int site_check(struct gate *g, const struct service *before, const struct container *had,
                      struct err *e)
{
	struct effects all = effects_of(&g->all->a, had);
	const struct judge *j;

	if (!all.n)
		return 0;
	return (j = judge_of(g, e)) ? judge_site_change(j, before, &all, e) : -1;
}

static int template_read(struct object_tree state, const struct service *s, struct container *out,
                         struct err *e)
{
	struct str key = task_template_key(state.a, s, s->spec.template);
	struct task_template t = { 0 };
	int found = state.get(state.txn, state.a, key, task_template_fields, &t, e);

	*out = t.container;
	return found < 0 ? -1 : 0;
}

static int service_check(struct gate *g, const struct change *change, struct err *e)
{
	struct object_tree present = command_state(g->c);
	struct service before = { 0 }, after = { 0 };
	struct container had = { 0 }, has;
	struct str code;

	present.a = &g->all->a;
	if (change_before(g->all, change, service_fields, &before, e) < 0 ||
	    change_after(g->all, change, service_fields, &after, e) < 0)
		return -1;
	if (!after.id.n || after.version == before.version)
		return 0;
	if (template_read(present, &after, &has, e) ||
	    (before.id.n && template_read(g->judge.state, &before, &had, e)) ||
	    names_check(g, names_of_service(present.a, &before, &had),
	                names_of_service(present.a, &after, &has), after.id, e))
		return -1;
	if (!before.id.n)
		return written_check(g, &has, e);
	if (!after.removed && !only_secrets_differ(&before, &after) &&
	    site_check(g, &before, &had, e))
		return -1;
	/* A template that the service has had was judged when its author wrote it. */
	code = template_digest(after.spec.template);
	if (!str_eq(code, template_digest(before.spec.template)) &&
	    !str_eq(code, template_digest(before.previous.template)) && written_check(g, &has, e))
		return -1;
	if (asks_for_tasks(&before, &after) && volumes_check_again(g, &has, e))
		return -1;
	return difference_check(g, &had, &has, e);
}

/* --- volumes --- */

/* These come and go with containers, builds and `triton sync`, whose actions cover them. */
static bool is_incidental(const struct volume *v)
{
	return v->anonymous || str_is(v->name, BIND_TREE) ||
	       (str_starts(v->name, STR(BUILD_CACHE_PREFIX)) &&
	        pairs_get(&v->labels, STR(LABEL_BUILD_CACHE)));
}

static int volume_check(struct gate *g, const struct change *change, struct err *e)
{
	struct volume before = { 0 }, after = { 0 };
	int was = change_before(g->all, change, volume_fields, &before, e);
	int is = was < 0 ? -1 : change_after(g->all, change, volume_fields, &after, e);
	const struct judge *j;

	if (is < 0)
		return -1;
	g->removed_volume |= was && !is;
	if (was == is ? pairs_eq(&before.options, &after.options)
	              : is_incidental(is ? &after : &before))
		return 0;
	if (!was && g->made_container) /* it was judged as a mount */
		return 0;
	if (!(j = judge_of(g, e)))
		return -1;
	if (!was)
		return judge_collection(j, "createvolume", "volumes", e);
	if (judge_volume_loss(j, &before, e) == 0)
		return 0;
	if (!is)
		return -1;
	return err_wrap(e,
	                "volume %.*s has %s, and this would set %s; write what it has into the "
	                "stack file's driver_opts or the mount's volume-opt",
	                STR_ARG(before.name), snapshot_schedule_text(&g->all->a, &before.options).p,
	                snapshot_schedule_text(&g->all->a, &after.options).p);
}

static int undelete_check(struct gate *g, const struct change *change, struct err *e)
{
	struct object_tree former = g->judge.state;
	struct volume_restore before = { 0 }, after = { 0 };
	struct removed_volume it = { 0 };
	const struct judge *j;

	if (change_before(g->all, change, volume_restore_fields, &before, e) < 0 ||
	    change_after(g->all, change, volume_restore_fields, &after, e) < 0)
		return -1;
	if (!after.removed.n || str_eq(before.id, after.id))
		return 0;
	if (former.get(former.txn, former.a,
	               key_make(former.a, KEY_REMOVED, after.account, after.target, after.removed),
	               removed_volume_fields, &it, e) < 0 ||
	    !(j = judge_of(g, e)))
		return -1;
	return judge_removed_volume(j, "getvolume", &it, e)
	               ?: judge_collection(j, "createvolume", "volumes", e);
}

/* Kept files also go to make room for those of a volume that is removed, and with their move. */
static int purge_check(struct gate *g, const struct change *change, struct err *e)
{
	struct removed_volume it = { 0 };
	const struct judge *j;
	int was;

	if (g->removed_volume || txn_has(g->c->t, change->key))
		return 0;
	was = change_before(g->all, change, removed_volume_fields, &it, e);
	if (was <= 0)
		return was;
	if (it.move.n &&
	    changes_have(g->all, key_make(&g->all->a, KEY_MIGRATION, it.volume.account, it.move)))
		return 0;
	return (j = judge_of(g, e)) ? judge_removed_volume(j, "purgevolume", &it, e) : -1;
}

/* --- the whole change --- */

static const struct {
	const char *kind;
	int (*check)(struct gate *g, const struct change *change, struct err *e);
} checks[] = {
	{ KEY_SERVICE, service_check },  { KEY_CONTAINER, container_check },
	{ KEY_VOLUME, volume_check }, /* after the containers, which may have made some */
	{ KEY_RESTORE, undelete_check }, { KEY_REMOVED, purge_check }, /* after the volumes */
};

int gate_check_rights(struct command_env *c, struct txn_mark mark, struct err *e)
{
	auto_changes all = { 0 };
	struct gate g = { .c = c, .all = &all };

	if (!gate_author(c).n)
		return 0;
	changes_collect(&all, c->t, mark, watched);
	g.judge = (struct judge){
		.state = changes_former_state(&all),
		.account = c->account,
		.user_id = c->caller->user,
		.request = { .source_ip = c->caller->source_ip,
		             .method = c->caller->method,
		             .user_agent = c->caller->user_agent,
		             .datacenter = c->caller->datacenter,
		             .now_ns = c->now_ns },
	};
	for (size_t k = 0; k < sizeof checks / sizeof *checks; k++)
		for (const struct change *it = all.v; it < all.v + all.n; it++)
			if (change_of(it, checks[k].kind).p && checks[k].check(&g, it, e))
				return -1;
	return 0;
}

/* --- authors --- */

/* There is no request, so a rule that tests one does not match. */
static int author_load(struct command_env *c, struct arena *a, struct str account,
                       struct str author, struct judge *out, struct err *e)
{
	*out = (struct judge){ .state = command_state(c),
		               .account = account,
		               .user_id = author,
		               .request.now_ns = c->now_ns };
	out->state.a = a;
	return judge_load(out, NULL, e);
}

/* The request that made the container has met the rule's conditions, so any rule for the action
 * counts now. */
int author_check_nesting(struct command_env *c, const struct container *ct, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct judge j;

	if (!ct->nesting || !ct->author.n)
		return 0;
	if (author_load(c, &a, ct->account, ct->author, &j, e) == 0) {
		j.request.action = STR(ACTION_NESTING);
		if (policy_authorize(&j.roles, &j.request, e) == 0)
			return 0;
	}
	return err_wrap(e, "this container nests with the rights of the user who wrote it (to "
	                   "take over a service, change its image or command)");
}

int author_check_schedule(struct command_env *c, struct str author, const struct volume *v,
                          struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct judge j;

	if (!author.n)
		return 0;
	return author_load(c, &a, v->account, author, &j, e) ?: judge_volume_loss(&j, v, e);
}

int gate_follow_roles(struct command_env *c, struct txn_mark mark, struct err *e)
{
	static const char *const rights[] = { KEY_USER "/", KEY_ROLE "/", KEY_POLICY "/", NULL };
	struct account account = { 0 };
	auto_changes all = { 0 };
	struct strs stopped;

	changes_collect(&all, c->t, mark, rights);
	if (!all.n)
		return 0;
	if (account_get(c, c->account, &account, e) < 0)
		return -1;
	return account.nesting ? nesting_withdraw(c, c->account, &stopped, e) : 0;
}
