/* Makes releases from services, and gives up the old ones. */
#include "store/project/project.h"

#include "base/find.h"
#include "codec/crypto/sha256.h"
#include "codec/json_tree.h"
#include "codec/rec.h"
#include "model/backup/backup_gaps.h"
#include "model/door/route_labels.h"
#include "model/project/deploy.h"
#include "model/volume/binds.h"
#include "store/gate/gate.h"
#include "store/project/data.h"
#include "store/project/deployed_tasks.h"
#include "store/service/secret.h"

#include <errno.h>

/* A spec stands in a release as JSON and decoded, and the data center adds to both. */
#define RELEASE_BYTES_MAX (5 * RELEASE_SPECS_MAX / 2)

static struct str digest_extend(struct arena *a, struct str digest, struct str more)
{
	return sha256_hex(a, key_join(a, digest, more));
}

struct stack_digests stack_digests_of(struct arena *a, const struct stack_members *members)
{
	struct stack_digests d = { STR(""), STR("") };

	for (size_t i = 0; i < members->n; i++) {
		const struct service_spec *spec = &members->v[i].service.spec;

		d.code = digest_extend(a, d.code,
		                       key_join(a, spec->name, template_digest(spec->template)));
		d.specs = digest_extend(a, key_join(a, d.specs, d.code), spec->json.json);
	}
	return d;
}

static void need(struct arena *a, struct strs *ids, struct str id)
{
	if (id.n && !strs_has(ids, id))
		strs_add(a, ids, id);
}

void versions_need(struct arena *a, const struct container *template, struct strs *images)
{
	struct str label = pairs_value(&template->config.labels, LABEL_DEPLOY_FILES);
	const struct str mark = STR(PROJECT_IMAGES "/");

	for (ptrdiff_t at; (at = str_find_str(label, mark)) >= 0;) {
		label = str_drop(label, (size_t)at + mark.n);
		if (str_is_hex(str_head(label, SHA256_HEX), SHA256_HEX))
			need(a, images, arena_printf(a, "sha256:%.*s", SHA256_HEX, label.p));
	}
}

static void secret_need(struct command_env *c, struct str name, struct release_record *r)
{
	struct secret s = { 0 };
	struct err damaged;

	if (name.n && secret_named(command_state(c), c->account, name, &s, &damaged) > 0)
		need(c->a, &r->secrets, s.id);
}

static void member_add(struct command_env *c, const struct stack_member *m,
                       struct release_record *r)
{
	const struct service_spec *spec = &m->service.spec;
	const struct container *ct = &m->template;
	struct route_requests routes;
	struct arena *a = c->a;

	ARENA_APPEND(a, &r->services,
	             (struct release_service){ spec->name, ct->author, ct->image_id, *spec });
	need(a, &r->images, ct->image_id);
	versions_need(a, ct, &r->images);
	for (size_t i = 0; i < ct->mounts.n; i++)
		need(a, &r->images, ct->mounts.v[i].image_id);
	for (size_t i = 0; i < ct->secrets.n; i++)
		need(a, &r->secrets, ct->secrets.v[i].id);
	route_labels_parse(a, &ct->config, &routes, NULL);
	for (size_t i = 0; i < routes.n; i++) {
		secret_need(c, routes.v[i].secret, r);
		secret_need(c, routes.v[i].options.users, r);
	}
	for (size_t i = 0; i < spec->networks.n; i++)
		need(a, &r->networks, spec->networks.v[i].id);
}

void project_settle(struct command_env *c, struct project_record *p,
                    const struct stack_members *members)
{
	struct stack_digests digests = stack_digests_of(c->a, members);

	p->specs_digest = digests.specs;
	p->code_digest = digests.code;
	if (members->n)
		p->hosts = (struct strs){ 0 };
	for (size_t i = 0; i < members->n; i++)
		container_hosts_add(c->a, &members->v[i].template, &p->hosts);
}

/* A decoded list has no room to grow, and the oldest entries leave it here. */
static void entry_add(struct arena *a, struct project_record *p, struct release_entry entry)
{
	const struct release_entry *old = p->releases.v;
	size_t count = p->releases.n;

	p->releases.v = NULL;
	p->releases.n = 0;
	for (size_t i = 0; i < count; i++)
		if (old[i].kept || count - i < RELEASES_LISTED)
			ARENA_APPEND(a, &p->releases, old[i]);
	ARENA_APPEND(a, &p->releases, entry);
}

int release_add(struct command_env *c, struct project_record *p,
                const struct stack_members *members, const struct deploy_begin *deploy,
                struct err *e)
{
	struct release_record r = { .project = p->name, .inputs = deploy->inputs }, before;
	struct str bytes;

	r.number = p->releases.n ? p->releases.v[p->releases.n - 1].number + 1 : 1;
	if (!r.inputs.json.n)
		r.inputs = p->last_inputs;
	if (!r.inputs.json.n && p->current) {
		if (release_get(command_state(c), c->account, p->name, p->current, &before, e))
			return -1;
		r.inputs = before.inputs;
	}
	for (size_t i = 0; i < members->n; i++)
		member_add(c, &members->v[i], &r);
	bytes = rec_encode_arena(c->a, release_record_fields, &r);
	if (bytes.n > RELEASE_BYTES_MAX)
		return err_set(e, EINVAL,
		               "the services of %.*s have more than %d KiB of specs; remove some",
		               STR_ARG(p->name), RELEASE_SPECS_MAX >> 10);
	entry_add(c->a, p,
	          (struct release_entry){
			  r.number, deploy->author, { c->now_ns }, deploy->commit, true });
	p->current = r.number;
	p->first_has_failed = false;
	p->last_inputs = (struct raw){ 0 };
	if (deploy->author.n)
		p->restored.ns = p->data_release = 0;
	project_settle(c, p, members);
	return former_release_drop(c, p, e)
	               ?: txn_put_raw(c->t, release_key(c->a, c->account, p->name, r.number), bytes,
	                              e);
}

static bool is_settled(struct arena *a, const struct project_record *p,
                       const struct stack_members *members)
{
	return p->current && str_eq(stack_digests_of(a, members).specs, p->specs_digest);
}

/* Where no release has the service, as in a project of 0.6.0, its previous spec stands for that. */
static int deployed_tasks_take(struct command_env *c, const struct project_record *p,
                               const struct stack_members *members, struct err *e)
{
	struct release_record base = { 0 };

	if (p->current && release_get(command_state(c), c->account, p->name, p->current, &base, e))
		return -1;
	for (size_t i = 0; i < members->n; i++) {
		struct service *s = &members->v[i].service;
		const struct release_service *was = FIND_BY(&base.services, name, s->spec.name);

		spec_take_tasks(c->a, &s->spec, was ? &was->spec : &s->previous);
	}
	return 0;
}

int release_add_drift(struct command_env *c, struct project_record *p, struct err *e)
{
	struct stack_members members;

	if (stack_members_read(command_state(c), c->account, p->name, &members, e))
		return -1;
	if (!members.n)
		p->current = 0;
	if (!members.n || is_settled(c->a, p, &members))
		return 0;
	if (deployed_tasks_take(c, p, &members, e))
		return -1;
	if (is_settled(c->a, p, &members))
		return 0;
	return release_add(c, p, &members, &(struct deploy_begin){ 0 }, e);
}

int former_release_keep(struct command_env *c, struct project_record *p,
                        const struct release_record *last, struct err *e)
{
	struct release_record former = { p->name, RELEASE_FORMER, .services = last->services };

	p->has_former_release = true;
	return txn_put(c->t, release_key(c->a, c->account, p->name, RELEASE_FORMER),
	               release_record_fields, &former, e);
}

int former_release_drop(struct command_env *c, struct project_record *p, struct err *e)
{
	p->has_former_release = false;
	return txn_del(c->t, release_key(c->a, c->account, p->name, RELEASE_FORMER), e);
}

void release_periods_follow(struct command_env *c, struct project_record *p)
{
	const struct release_period *old = p->periods.v;
	size_t count = p->periods.n;

	if (release_current_at(p, INT64_MAX) == p->current)
		return;
	p->periods.v = NULL;
	p->periods.n = 0;
	for (size_t i = count < RELEASES_LISTED ? 0 : 1; i < count; i++)
		ARENA_APPEND(c->a, &p->periods, old[i]);
	ARENA_APPEND(c->a, &p->periods,
	             (struct release_period){ p->current, { c->now_ns }, p->deploy_began });
}

/* The snapshots of deploys do not count, or a busy project would keep a week's images. */
static bool snapshot_needs(const struct project_snapshots *all, int64_t number)
{
	for (size_t i = 0; i < all->n; i++)
		if (all->v[i].release == number &&
		    !str_starts(all->v[i].label, STR(DEPLOY_SNAPSHOT)))
			return true;
	return false;
}

static bool backup_needs(struct command_env *c, const struct project_record *p, int64_t number)
{
	struct backup_status backups = { 0 };
	struct backup_run own;

	txn_get(c->t, c->a, STR(KEY_BACKUP), backup_status_fields, &backups, NULL);
	own = backup_last_whole(&backups, p->account, backup_group_of_project(c->a, p->name));
	if (backups.scheduled.former.secret.n || !own.started.ns)
		own = backups.scheduled.former.good;
	return number == release_current_at(p, own.started.ns);
}

/* A release that was made by hand may be read with the help of this one (release_get()), and must
 * not change when it goes. */
static int release_drop(struct command_env *c, struct project_record *p, struct release_entry *it,
                        struct err *e)
{
	struct release_record r;
	struct err damaged;

	for (const struct release_entry *later = it + 1; later < p->releases.v + p->releases.n;
	     later++)
		if (later->kept && release_changed_from(p, later->number) == it->number &&
		    release_get(command_state(c), c->account, p->name, later->number, &r,
		                &damaged) == 0 &&
		    txn_put(c->t, release_key(c->a, c->account, p->name, later->number),
		            release_record_fields, &r, e))
			return -1;
	it->kept = false;
	return txn_del(c->t, release_key(c->a, c->account, p->name, it->number), e);
}

int releases_trim(struct command_env *c, struct project_record *p, size_t kept, struct err *e)
{
	const struct project_snapshots whole =
		kept ? p->snapshots : project_snapshots_of(command_state(c), p, c->now_ns);

	for (size_t i = 0; i + kept < p->releases.n; i++) {
		struct release_entry *it = &p->releases.v[i];

		if (!it->kept || it->number == p->current || it->number == p->previous ||
		    snapshot_needs(&whole, it->number) || (kept && backup_needs(c, p, it->number)))
			continue;
		if (release_drop(c, p, it, e))
			return -1;
	}
	return 0;
}

int releases_drop(struct command_env *c, struct project_record *p, struct err *e)
{
	for (size_t i = p->releases.n; i-- > 0;)
		if (p->releases.v[i].kept && release_drop(c, p, &p->releases.v[i], e))
			return -1;
	return 0;
}

static bool is_retired(struct command_env *c, struct str project)
{
	struct project_record p;
	struct err damaged;

	return project_get(command_state(c), c->account, project, &p, &damaged) > 0 && !p.current;
}

int releases_check_secret(struct command_env *c, const struct secret *s, struct err *e)
{
	struct str project = str_head(labels_project(&s->labels), PROJECT_NAME_MAX);
	auto_scan all = scan_all(c, key_prefix(c->a, KEY_RELEASE, c->account, project),
	                         release_needs_fields, e);
	struct release_record r;

	while (pairs_get(&s->labels, STR(LABEL_DEPLOY_CONTENT)) && SCAN_NEXT(&all, &r))
		if (strs_has(&r.secrets, s->id))
			return err_set(
				e, is_retired(c, project) ? ETXTBSY : EINVAL,
				"%s '%.*s' is a part of release %lld of %.*s, and is removed "
				"when that is no longer kept",
				secret_noun(s->is_config), STR_ARG(s->name), (long long)r.number,
				STR_ARG(project));
	return all.rc;
}

static void spec_name_network(struct arena *a, struct service_spec *spec, const struct network *n)
{
	struct json *tree = json_parse(a, spec->json.json, NULL);
	struct json *lists[] = { json_at(tree, "TaskTemplate/Networks"),
		                 json_at(tree, "Networks") };

	if (!tree || !FIND_BY(&spec->networks, id, n->id))
		return;
	for (size_t i = 0; i < sizeof lists / sizeof(void *); i++)
		JSON_EACH (on, lists[i])
			if (json_is(on, "Target", arena_cstr(a, n->id)))
				json_set(a, on, "Target", json_string(a, arena_cstr(a, n->name)));
	spec->json.json = json_print(a, tree);
}

int releases_leave_network(struct command_env *c, const struct network *n, struct err *e)
{
	struct str project = str_head(labels_project(&n->labels), PROJECT_NAME_MAX);
	auto_scan all = scan_copies(c, key_prefix(c->a, KEY_RELEASE, c->account, project),
	                            release_record_fields, e);
	struct release_record r;

	while (project.n && SCAN_NEXT(&all, &r)) {
		if (!strs_has(&r.networks, n->id) && !strs_has(&r.networks, n->name))
			continue;
		if (gate_sender(c).n)
			return err_set(
				e, EPERM,
				"network %.*s is a part of release %lld of %.*s, so only the "
				"account's own key can remove it",
				STR_ARG(n->name), (long long)r.number, STR_ARG(project));
		for (size_t i = 0; i < r.networks.n; i++)
			if (str_eq(r.networks.v[i], n->id))
				r.networks.v[i] = n->name;
		for (size_t i = 0; i < r.services.n; i++)
			spec_name_network(c->a, &r.services.v[i].spec, n);
		if (txn_put(c->t, all.key, release_record_fields, &r, e))
			return -1;
	}
	return all.rc;
}
