#include "store/gate/gate.h"

#include "base/find.h"
#include "codec/rec.h"
#include "model/account/author.h"
#include "model/account/rbac.h"
#include "model/door/route_labels.h"
#include "model/image/build.h"
#include "model/service/secret.h"
#include "model/service/service.h"
#include "model/volume/binds.h"
#include "model/volume/migration.h"
#include "model/volume/volume_restore.h"
#include "model/volume/volume_snapshot.h"
#include "store/cmd.h"
#include "store/gate/author.h"
#include "store/gate/builds.h"
#include "store/gate/changes.h"
#include "store/gate/judge.h"
#include "store/gate/names.h"
#include "store/gate/project.h"
#include "store/project/read.h"
#include "store/service/service.h"
#include "store/volume/places.h"

#include <errno.h>

/* The kinds of records that are judged, and those whose former values the judge reads. */
static const char *const watched[] = {
	KEY_CONTAINER "/",
	KEY_SERVICE "/",
	KEY_VOLUME "/",
	KEY_TASK_TEMPLATE "/",
	KEY_ROLE_TAGS "/",
	KEY_SECRET "/",
	KEY_REMOVED "/",
	KEY_RESTORE "/",
	KEY_MIGRATION "/",
	KEY_PROJECT "/",
	NULL,
};

struct gate {
	struct command_env *c;
	struct changes *all;
	struct judge judge; /* without roles until judge_of() */
	bool made_container, removed_volume;
	int cmd;
};

struct str gate_sender(const struct command_env *c)
{
	return c->caller ? c->caller->user : STR_NONE;
}

/* Most commands have no effect that needs a right, so the roles are read on first use. */
static const struct judge *judge_of(struct gate *g, struct err *e)
{
	if (!g->judge.request.user.n && judge_roles_read(&g->judge, &g->c->caller->roles, e))
		return NULL;
	return &g->judge;
}

/* --- projects --- */

static int project_check(struct gate *g, struct str name, struct err *e)
{
	const struct judge *j;

	if (!name.n)
		return 0;
	return (j = judge_of(g, e)) ? judge_project(j, name, e) : -1;
}

/* A deploy takes what has its project's labels for its own, and reads its settings from there. */
static int labels_check(struct gate *g, const struct pairs *labels, struct err *e)
{
	return project_check(g, pairs_value(labels, LABEL_STACK), e)
	               ?: project_check(g, pairs_value(labels, LABEL_COMPOSE_PROJECT), e);
}

static int record_check(struct gate *g, const struct change *change, struct err *e)
{
	const struct judge *j;
	struct str account, name;

	if (g->cmd == CMD_SERVICE_REMOVE) /* the record only follows it */
		return 0;
	str_cut(change_of(change, KEY_PROJECT), '/', &account, &name);
	if (!(j = judge_of(g, e)))
		return -1;
	return g->cmd == CMD_PROJECT_REMOVE ? judge_project_removal(j, name, e)
	                                    : judge_deploy(j, name, e);
}

/* A route names its certificate and its password file, and gets whatever bytes have that name. */
static int route_secret_check(struct gate *g, struct str name, struct err *e)
{
	auto_state_walk all = { .state = g->judge.state, .prefix = STR(KEY_DOOR_BACKEND "/") };
	const struct judge *j = judge_of(g, e);
	struct door_backend b;
	int more;

	if (!j || !judge_is_limited_to_projects(j))
		return j ? 0 : -1;
	while ((more = STATE_NEXT(&all, door_backend_fields, &b, e)) > 0) {
		struct strs hosts = { 0 };

		if (str_eq(b.account, j->account) &&
		    (str_eq(b.route.secret, name) || str_eq(b.route.options.users, name)))
			hosts = route_request_hosts(&all.a, &b.route);
		for (size_t i = 0; i < hosts.n; i++)
			if (judge_host_name(j, hosts.v[i], e))
				return err_wrap(e, "a route uses the secret %.*s", STR_ARG(name));
	}
	return more;
}

/* The history of a project of 0.6.0 is found by its name. */
static int secret_check(struct gate *g, const struct change *change, struct err *e)
{
	struct secret before = { 0 }, after = { 0 };

	if (change_before(g->all, change, secret_fields, &before, e) < 0 ||
	    change_after(g->all, change, secret_fields, &after, e) < 0)
		return -1;
	if (str_ends(after.name, STR(CONFIG_OF_HISTORY)) &&
	    project_check(g, str_head(after.name, (size_t)str_rfind(after.name, '.')), e))
		return -1;
	if (after.revision != before.revision && !after.is_config && !before.is_config &&
	    route_secret_check(g, after.name.n ? after.name : before.name, e))
		return -1;
	return labels_check(g, &before.labels, e) ?: labels_check(g, &after.labels, e);
}

/* --- containers and services --- */

static int written_check(struct gate *g, const struct container *ct, struct err *e)
{
	const struct judge *j;

	if (labels_check(g, &ct->config.labels, e))
		return -1;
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

/* On a project's network, its database may trust whoever asks. */
static int network_check(struct gate *g, struct str id, struct err *e)
{
	struct network n = { 0 };

	if (state_get(g->judge.state, key_make(&g->all->a, KEY_NETWORK, g->c->account, id),
	              network_fields, &n, e) < 0)
		return -1;
	return labels_check(g, &n.labels, e);
}

/* The right to remove a container or a service is that to end all its effects, except a route. */
static int container_removal_check(struct gate *g, const struct container *ct, struct err *e)
{
	const struct judge *j;

	if (ct->want == WANT_REMOVED || ct->task.id.n || !route_labels_present(&ct->config.labels))
		return 0;
	return (j = judge_of(g, e)) ? judge_site_removal(j, ct, e) : -1;
}

static int container_check(struct gate *g, const struct change *change, struct err *e)
{
	struct container before = { 0 }, after = { 0 };
	int is = change_after(g->all, change, container_fields, &after, e);
	int was = is < 0 ? -1 : change_before(g->all, change, container_fields, &before, e);

	if (was < 0)
		return -1;
	if (!is || after.want == WANT_REMOVED)
		return container_removal_check(g, &before, e);
	if (!after.task.id.n && names_check(g, names_of_container(&g->all->a, &before),
	                                    names_of_container(&g->all->a, &after), STR_NONE, e))
		return -1;
	for (size_t i = 0; i < after.endpoints.n && !after.task.service.n; i++)
		if (!FIND_BY(&before.endpoints, network_id, after.endpoints.v[i].network_id) &&
		    network_check(g, after.endpoints.v[i].network_id, e))
			return -1;
	if (was)
		return difference_check(g, &before, &after, e);
	g->made_container = true;
	return after.task.id.n ? 0 : written_check(g, &after, e);
}

static void volumes_add(struct arena *a, const struct effects *all, struct effects *to)
{
	for (size_t i = 0; i < all->n; i++)
		if (all->v[i].kind == EFFECT_VOLUME)
			ARENA_APPEND(a, to, all->v[i]);
}

/* A template names its volumes, and a name may have come to mean somebody else's volume since its
 * author was judged. So whoever asks for new tasks needs the right to the volumes as they are. */
static int volumes_check_again(struct gate *g, const struct container *ct, struct err *e)
{
	struct effects all = effects_of(&g->all->a, ct), volumes = { 0 };
	const struct judge *j;

	volumes_add(&g->all->a, &all, &volumes);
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
static int site_check(struct gate *g, const char *action, const struct service *before,
                      const struct container *had, struct err *e)
{
	struct effects all = effects_of(&g->all->a, had);
	const struct judge *j;

	if (!all.n)
		return 0;
	return (j = judge_of(g, e)) ? judge_site_change(j, action, before, &all, e) : -1;
}

struct service_change {
	struct service before, after;
	struct container had, has; /* their templates; only `had` for a removal */
	bool is_update;            /* or its creation */
	bool is_removal;
};

static int service_change_read(struct gate *g, const struct change *change,
                               struct service_change *s, struct err *e)
{
	struct object_tree present = command_state(g->c);

	*s = (struct service_change){ 0 };
	present.a = &g->all->a;
	if (change_before(g->all, change, service_fields, &s->before, e) < 0 ||
	    change_after(g->all, change, service_fields, &s->after, e) < 0)
		return -1;
	if (!s->after.id.n || s->after.removed)
		s->is_removal = s->before.id.n && !s->before.removed;
	else
		s->is_update = s->after.version != s->before.version;
	if ((s->is_update || s->is_removal) && s->before.id.n &&
	    template_container_get(g->judge.state, &s->before, s->before.spec.template, &s->had, e))
		return -1;
	return s->is_update ? template_container_get(present, &s->after, s->after.spec.template,
	                                             &s->has, e)
	                    : 0;
}

/* A template that the service or a release has had was judged when its author wrote it. */
static bool has_new_template(const struct gate *g, const struct service_change *s)
{
	struct str code = template_digest(s->after.spec.template);

	if (g->cmd == CMD_RELEASE_APPLY)
		return false;
	return !s->before.id.n || (!str_eq(code, template_digest(s->before.spec.template)) &&
	                           !str_eq(code, template_digest(s->before.previous.template)));
}

static int service_check(struct gate *g, const struct change *change, struct err *e)
{
	struct pairs had_names, has_names;
	struct service_change s;

	if (service_change_read(g, change, &s, e))
		return -1;
	if (s.is_removal)
		return site_check(g, "deleteservice", &s.before, &s.had, e)
		               ?: labels_check(g, &s.before.spec.labels, e);
	if (!s.is_update)
		return 0;
	if (labels_check(g, &s.before.spec.labels, e) || labels_check(g, &s.after.spec.labels, e))
		return -1;
	if (names_of_service(g->judge.state, &s.before, &s.had, &had_names, e) ||
	    names_of_service(g->judge.state, &s.after, &s.has, &has_names, e) ||
	    names_check(g, had_names, has_names, s.after.id, e))
		return -1;
	for (size_t i = 0; i < s.after.spec.networks.n; i++)
		if (!FIND_BY(&s.before.spec.networks, id, s.after.spec.networks.v[i].id) &&
		    network_check(g, s.after.spec.networks.v[i].id, e))
			return -1;
	if (!s.before.id.n)
		return written_check(g, &s.has, e);
	if (!only_secrets_differ(&s.before, &s.after) &&
	    site_check(g, "updateservice", &s.before, &s.had, e))
		return -1;
	if (has_new_template(g, &s) && written_check(g, &s.has, e))
		return -1;
	if (asks_for_tasks(&s.before, &s.after) && volumes_check_again(g, &s.has, e))
		return -1;
	return difference_check(g, &s.had, &s.has, e);
}

/* --- their authors, whoever the sender is --- */

/* Empty if the author is the account, or the sender, who is judged anyway. */
static struct str other_author(const struct gate *g, const struct container *ct)
{
	return str_eq(ct->author, gate_sender(g->c)) ? STR_NONE : author_user_id(ct->author);
}

static int template_author_check(struct gate *g, const struct change *change, struct err *e)
{
	struct arena *a = &g->all->a;
	struct effects had, has, gained;
	struct service_change s;

	if (service_change_read(g, change, &s, e))
		return -1;
	if (!s.is_update || only_secrets_differ(&s.before, &s.after))
		return 0;
	if (has_new_template(g, &s) && author_check_named(g->c, &s.has, e))
		return -1;
	if (!other_author(g, &s.has).n)
		return 0;
	had = effects_of(a, &s.had);
	has = effects_of(a, &s.has);
	gained = effects_missing(a, &has, &had, false);
	if (!str_eq(s.had.image_id, s.has.image_id)) /* new code gets all of them */
		gained = has;
	else if (asks_for_tasks(&s.before, &s.after))
		volumes_add(a, &has, &gained);
	return author_check_effects(g->c, g->judge.state, s.has.author, &gained, e);
}

/* A task has the author of its template. */
static int container_author_check(struct gate *g, const struct change *change, struct err *e)
{
	struct container ct = { 0 };
	struct effects all;
	int is_new = change->was.p ? 0 : change_after(g->all, change, container_fields, &ct, e);

	if (is_new <= 0 || ct.task.id.n)
		return is_new < 0 ? -1 : 0;
	if (author_check_named(g->c, &ct, e))
		return -1;
	if (!other_author(g, &ct).n)
		return 0;
	all = effects_of(&g->all->a, &ct);
	return author_check_effects(g->c, g->judge.state, ct.author, &all, e);
}

/* --- volumes --- */

/* These come and go with containers, builds and `triton sync`, whose actions cover them. */
static bool is_incidental(const struct gate *g, const struct volume *v)
{
	return v->anonymous || g->cmd == CMD_PROJECT_VOLUME_ENSURE || str_is(v->name, BIND_TREE) ||
	       is_cache_mount(v->name, &v->labels);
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
	if (!was && (!(j = judge_of(g, e)) || judge_build_cache(j, after.name, e)))
		return -1;
	if (was == is ? pairs_eq(&before.options, &after.options)
	              : is_incidental(g, is ? &after : &before))
		return 0;
	if (project_check(g, volume_project(is ? &after : &before), e))
		return -1;
	if (!was && g->made_container) /* it was judged as a mount */
		return 0;
	if (!(j = judge_of(g, e)))
		return -1;
	if (!was)
		return judge_collection(j, "createvolume", "volumes", e);
	if ((g->cmd == CMD_PROJECT_REMOVE || g->cmd == CMD_PROJECT_COPY) &&
	    volume_is_of_copy(&before) &&
	    judge_has_made_copy(j, pairs_value(&before.labels, LABEL_COPY)))
		return 0;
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

/* Who copies a volume needs the rights of one who mounts it. */
static int copy_check(struct gate *g, const struct change *change, struct err *e)
{
	struct effect source = { .kind = EFFECT_VOLUME };
	struct volume_restore after = { 0 };
	const struct judge *j;
	struct str label;

	if (g->cmd != CMD_PROJECT_COPY)
		return 0;
	if (change_after(g->all, change, volume_restore_fields, &after, e) < 0)
		return -1;
	if (!str_cut(after.snapshot, '@', &source.object, &label))
		return 0;
	return (j = judge_of(g, e)) ? judge_added(j, &(struct effects){ &source, 1 }, e) : -1;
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

/* Kept files are also purged to make room for those of a volume that is removed, and with their
 * move. */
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

struct check {
	const char *kind;
	int (*run)(struct gate *g, const struct change *change, struct err *e);
};

static const struct check sender_checks[] = {
	{ KEY_PROJECT, record_check },
	{ KEY_SECRET, secret_check },
	{ KEY_SERVICE, service_check },
	{ KEY_CONTAINER, container_check },
	{ KEY_VOLUME, volume_check }, /* after the containers, which may have made some */
	{ KEY_RESTORE, copy_check },
	{ KEY_RESTORE, undelete_check },
	{ KEY_REMOVED, purge_check }, /* after the volumes */
	{ NULL, NULL },
};

static const struct check author_checks[] = {
	{ KEY_SERVICE, template_author_check },
	{ KEY_CONTAINER, container_author_check },
	{ NULL, NULL },
};

static int checks_run(struct gate *g, const struct check *checks, struct err *e)
{
	for (const struct check *check = checks; check->kind; check++)
		for (const struct change *it = g->all->v; it < g->all->v + g->all->n; it++)
			if (change_of(it, check->kind).p && check->run(g, it, e))
				return -1;
	return 0;
}

int gate_check_rights(struct command_env *c, const struct command_def *d, struct txn_mark mark,
                      struct err *e)
{
	auto_changes all = { 0 };
	struct gate g = { .c = c, .all = &all, .cmd = d->cmd };

	if (!gate_sender(c).n && !(d->flags & MAKES))
		return 0;
	changes_collect(&all, c->t, mark, watched);
	g.judge =
		(struct judge){ changes_former_state(&all), c->account, .user_id = gate_sender(c) };
	if (gate_sender(c).n) {
		g.judge.request = (struct policy_request){ .source_ip = c->caller->source_ip,
			                                   .method = c->caller->method,
			                                   .user_agent = c->caller->user_agent,
			                                   .datacenter = c->caller->datacenter,
			                                   .now_ns = c->now_ns };
		if (checks_run(&g, sender_checks, e))
			return -1;
	}
	return checks_run(&g, author_checks, e);
}
