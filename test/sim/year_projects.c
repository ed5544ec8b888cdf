/* Two projects are deployed in a copy of the state that a history has left. Their deploys succeed,
 * fail, are abandoned, overlap and go back, while images are pruned. Then one is restored, copied
 * and removed. */
#include "sim/year.h"

#include "api/volume/volume_snapshots.h"
#include "base/find.h"
#include "model/node/failover.h"
#include "model/project/deploy.h"
#include "model/project/operation.h"
#include "model/volume/binds.h"

struct project_record project_record_of(const struct deployed *s)
{
	struct project_records all = { 0 };

	READ_ALL(KEY_PROJECT, project_record, all);
	EACH_IN (p, all) {
		if (str_eq(p->name, s->app.name))
			return *p;
	}
	return (struct project_record){ 0 };
}

static void must(bool accepted, const char *what)
{
	if (!accepted)
		year_fail("%s is refused: %s", what, year.e.msg);
}

bool lock_take(const struct deployed *s, struct str holder)
{
	must(AS_OWNER(NULL, CMD_PROJECT_LOCK, project_lock, { s->app.name, holder, .waits = true }),
	     "a place in the queue");
	if (str_eq(project_record_of(s).lock_holder, holder))
		return true;
	must(AS_OWNER(NULL, CMD_PROJECT_LOCK, project_lock,
	              { s->app.name, holder, .leaves = true }),
	     "the end of a wait");
	return false;
}

static void lock_leave(const struct deployed *s)
{
	must(AS_OWNER(NULL, CMD_PROJECT_LOCK, project_lock,
	              { s->app.name, s->holder, .leaves = true }),
	     "the lock's release");
}

void operation_begin(struct deployed *s, const char *kind, int64_t release)
{
	struct operation op = { 0 };

	must(AS_OWNER(NULL, CMD_OPERATION_BEGIN, operation_begin,
	              { s->app.name, s->holder, str_of(kind),
	                .request = { .deploy.release = release, .timeout_ms = 1000 } }),
	     "a hand-over");
	year_result(operation_head_fields, &op);
	s->fence = (struct operation_fence){ s->app.name, op.number, op.term };
	s->holder = operation_holder(&year.lasting, &op);
	year.operation_of = s->app.name;
}

void operation_end(struct deployed *s, int64_t phase)
{
	year.operation_of = STR_NONE;
	must(AS_OWNER(NULL, CMD_OPERATION_REPORT, operation_report,
	              { s->fence, { .phase = phase } }),
	     "the end of an operation");
	s->holder = arena_printf(&year.lasting, "after %lld", (long long)s->fence.number);
	must(lock_take(s, s->holder), "the lock");
}

/* It has no task, so it needs no room. `volume` is the project whose volume it writes. */
static struct service_put put_of(const struct deployed *s, struct str image, struct str volume)
{
	struct service old = service_of(&s->app);
	struct service_put put = { old.id, old.version, .spec.name = s->app.name };
	struct container *c = &put.template.container;
	struct arena *a = &year.tick;
	struct str path = arena_printf(a, PROJECTS_PATH "/%s/files", s->app.name.p);

	pairs_add(a, &put.spec.labels, STR(LABEL_STACK), s->app.name);
	pairs_add(a, &put.spec.labels, STR(LABEL_DEPLOY_SERVICE), STR("web"));
	put.spec.template = put.template.hash = arena_printf(a, "%.*s-0", STR_ARG(image));
	c->image_id = image;
	c->author = STR("account");
	c->host.network_mode = STR("none");
	ARENA_APPEND(a, &c->mounts,
	             (struct mount_point){ STR("volume"), STR(BIND_TREE), path, .rw = true,
	                                   .subpath = path });
	ARENA_APPEND(a, &c->mounts,
	             (struct mount_point){ STR("volume"), volume, .rw = true,
	                                   .labels = put.spec.labels });
	return put;
}

static void go_back(const struct deployed *s, int64_t release)
{
	must(AS_OWNER(NULL, CMD_RELEASE_APPLY, release_apply,
	              { s->app.name, s->holder, release,
	                put_of(s, s->images[release], s->app.name) }),
	     "a kept release");
}

/* It gets the home that the deploy has planned, unless that node has closed since. */
static void volume_ensure(const struct deployed *s)
{
	const struct host *planned = &year.hosts[year_chance(year.host_count)];
	struct pair home = { project_volume_name(&year.tick, s->app.name), planned->id };
	bool is_new = !volume_named(home.key).name.n;
	struct node n = node_of(planned);

	must(AS_OWNER(NULL, CMD_PROJECT_LAYOUT, project_layout_set,
	              { s->app.name, s->holder, { true, .homes = { &home, 1 } } }),
	     "a layout");
	if (told(AS_OWNER(NULL, CMD_PROJECT_VOLUME_ENSURE, project_volume_ensure,
	                  { s->app.name, .holder = s->holder })) &&
	    is_new &&
	    (home_of(home.key) == planned) != (n.id.n && !node_is_lost(&n) && !node_is_leaving(&n)))
		year_fail("the volume of %s does not follow its layout", s->app.name.p);
}

static void deploy(struct deployed *s, const struct deployed *other, struct str image)
{
	struct project_record p = project_record_of(s);
	int64_t target = year_chance(4) ? 0 : p.previous;
	bool fails = p.current && year_chance(4) == 0;
	struct service_put put;

	if (p.lock_holder.n && lock_take(s, STR("hasty")))
		year_fail("two deploys have the lock");
	if (p.lock_holder.n)
		year_wait(DEPLOY_LEASE_SECONDS + 1);
	s->holder = image;
	must(lock_take(s, s->holder), "the lock");
	volume_ensure(s);
	operation_begin(s, target ? "rollback" : "deploy", target);
	must(AS_OWNER(NULL, CMD_DEPLOY_BEGIN, deploy_begin, { s->app.name, .holder = s->holder }),
	     "a deploy");
	must(AS_OWNER(NULL, CMD_IMAGE_PUT, image_put, { .image.id = image }), "an image");
	put = put_of(s, image, other->app.name);
	if (service_of(&other->app).id.n &&
	    year_send(NULL, OWNER, CMD_SERVICE_PUT, service_put_fields, &put))
		year_fail("%s writes the volume of %s", s->app.name.p, other->app.name.p);
	put = put_of(s, image, s->app.name);
	if (target)
		go_back(s, target);
	else
		must(year_send(NULL, OWNER, CMD_SERVICE_PUT, service_put_fields, &put),
		     "a service");
	if (fails)
		go_back(s, p.current);
	must(AS_OWNER(NULL, CMD_DEPLOY_END, deploy_end, { s->app.name, s->holder, !fails, true }),
	     "its end");
	operation_end(s, PHASE_FAILED);
}

static void check_releases(struct deployed *s)
{
	LIST_OF(struct release_record) all = { 0 };
	struct container running = app_template(&s->app).container;
	struct project_record p = project_record_of(s);
	size_t kept = 0;

	READ_ALL(KEY_RELEASE, release_record, all);
	EACH_IN (r, all) {
		struct str *image = &s->images[r->number];

		if (!str_eq(r->project, p.name))
			continue;
		*image = image->n ? *image : arena_str(&year.lasting, r->services.v->image_id);
		if (!str_eq(*image, r->services.v->image_id) ||
		    !year_scan(key_make(&year.tick, KEY_IMAGE, STR(OWNER), *image)).n)
			year_fail("release %d of %s has changed, or lost its image", (int)r->number,
			          s->app.name.p);
		kept += r->number + RELEASES_KEPT > (int64_t)p.releases.n;
	}
	if (kept != (p.releases.n < RELEASES_KEPT ? p.releases.n : RELEASES_KEPT))
		year_fail("%s keeps %zu of its last releases", s->app.name.p, kept);
	if (!str_eq(running.image_id, s->images[p.current]))
		year_fail("%s does not run its current release", s->app.name.p);
	if (p.has_volume && !str_eq(volume_name_project(running.mounts.v->name), p.name))
		year_fail("the bound data of %s is not in its own volume", s->app.name.p);
}

/* --- whole projects; no tick passes, so the steps of the restores are sent from here --- */

static bool restore_step(struct str volume, const char *action)
{
	struct volume_restores all = { 0 };
	const struct volume_restore *r;

	READ_ALL(KEY_RESTORE, volume_restore, all);
	r = FIND_BY(&all, volume, volume);
	return r && AS_OWNER(host_named(r->target), CMD_RESTORE_STEP, restore_step,
	                     { volume, r->id, .action = str_of(action) });
}

static void snapshot_take(const struct deployed *s, struct str volume, struct str label)
{
	auto_request r = request_begin(OWNER);

	if (AS_OWNER(NULL, CMD_PROJECT_SNAPSHOT, project_snapshot_set,
	             { s->app.name, s->holder, .label = label }))
		year_fail("a project's snapshot lacks a volume");
	must(AS_OWNER(home_of(volume), CMD_OBJECT_PUT, object_change,
	              { .path = volume_snapshot_path(r, volume, label),
	                .parents = true,
	                .object = { .md5 = STR("0123456789abcdef"), .copies = 1 } }),
	     "a volume's snapshot");
	must(AS_OWNER(NULL, CMD_PROJECT_SNAPSHOT, project_snapshot_set,
	              { s->app.name, s->holder, .label = label }),
	     "a project's snapshot");
}

/* The operation may end at the last moment, and then nothing must change. */
static void restore(struct deployed *s, struct str volume)
{
	struct project_record p = project_record_of(s);
	const struct project_snapshot *from = p.snapshots.v;
	struct project_restore q = { p.name, .snapshot = from->label, from->created,
		                     from->volumes };
	bool is_interrupted = year_chance(3) == 0, has_switched;

	operation_begin(s, "restore", from->release);
	q.holder = s->holder;
	must(year_send(NULL, OWNER, CMD_PROJECT_STAGE, project_restore_fields, &q), "a restore");
	must(AS_OWNER(NULL, CMD_DEPLOY_BEGIN, deploy_begin, { p.name, .holder = s->holder }),
	     "the release of a snapshot");
	if (year_send(NULL, OWNER, CMD_PROJECT_SWITCH, project_restore_fields, &q))
		year_fail("a project switches to files that are not verified");
	must(restore_step(volume, "stage"), "a staged volume");
	if (is_interrupted)
		operation_end(s, PHASE_FAILED);
	if (restore_step(volume, "switch"))
		year_fail("a volume switches without its project");
	has_switched = year_send(NULL, OWNER, CMD_PROJECT_SWITCH, project_restore_fields, &q);
	if (has_switched == is_interrupted || has_switched != (volume_named(volume).hold.n > 0) ||
	    project_record_of(s).current != (has_switched ? from->release : p.current))
		year_fail("code and data of %s do not go back together", s->app.name.p);
	if (!is_interrupted)
		operation_end(s, PHASE_FAILED);
}

/* The former release may stay, as long as it holds on to nothing. */
static bool keeps_a_release(const struct deployed *s)
{
	LIST_OF(struct release_record) all = { 0 };

	READ_ALL(KEY_RELEASE, release_record, all);
	EACH_IN (r, all) {
		if (str_eq(r->project, s->app.name) &&
		    (r->number != RELEASE_FORMER || r->images.n || r->secrets.n || r->networks.n))
			return true;
	}
	return false;
}

static void remove_with(const struct deployed *s, struct str volume)
{
	if (AS_OWNER(NULL, CMD_PROJECT_REMOVE, project_remove,
	             { s->app.name, .holder = s->holder }))
		year_fail("a removal takes a volume that its plan has not named");
	must(AS_OWNER(NULL, CMD_PROJECT_REMOVE, project_remove,
	              { s->app.name, s->holder, .volumes = { &volume, 1 } }),
	     "a removal");
	if (volume_named(volume).name.n || keeps_a_release(s))
		year_fail("%s has left its data or its releases", s->app.name.p);
}

static void copy_and_remove(const struct deployed *source, struct str volume, struct str label)
{
	struct deployed s = { .app.name = STR("site-copy"), .holder = STR("copier") };
	struct pair copied = { project_volume_name(&year.lasting, s.app.name), volume };

	must(lock_take(&s, s.holder), "the lock");
	if (!told(AS_OWNER(NULL, CMD_PROJECT_COPY, project_copy,
	                   { s.app.name,
	                     s.holder,
	                     { source->app.name, .snapshot = label },
	                     { &copied, 1 } })))
		return; /* the account's limits may have no room for it */
	operation_begin(&s, "deploy", 0);
	if (AS_OWNER(NULL, CMD_DEPLOY_BEGIN, deploy_begin, { s.app.name, .holder = s.holder }))
		year_fail("a copy starts without its data");
	operation_end(&s, PHASE_FAILED);
	remove_with(&s, copied.key);
}

/* Its volume follows the switch, which a data center with too few managers refuses. */
static void failover_switch(const struct deployed *s, struct str volume, bool on)
{
	bool is_on = told(AS_OWNER(NULL, CMD_PROJECT_FAILOVER, project_failover,
	                           { s->app.name, s->holder, on })) &&
	             on;
	struct volume v = volume_named(volume);

	if (project_record_of(s).failover != is_on || volume_fails_over(&v.options) != is_on)
		year_fail("the volume of %s does not follow its failover", s->app.name.p);
}

static void whole_life(struct deployed *s, const struct deployed *other)
{
	struct str volume = project_volume_name(&year.lasting, s->app.name), label = STR("whole");
	struct node home = home_of(volume) ? node_of(home_of(volume)) : (struct node){ 0 };

	if (!home.id.n || str_is(home.state, "lost") || project_record_of(s).lock_holder.n)
		return;
	must(lock_take(s, s->holder), "the lock");
	snapshot_take(s, volume, label);
	failover_switch(s, volume, true);
	for (int i = 0; i <= RELEASES_KEPT && !year.failed; i++) {
		lock_leave(s);
		deploy(s, other, arena_printf(&year.lasting, "sha256:e%063d", i));
		check_releases(s);
	}
	if (year.failed)
		return;
	copy_and_remove(s, volume, label);
	if (year_chance(2))
		failover_switch(s, volume, false);
	restore(s, volume);
	remove_with(s, volume);
}

static void projects_live(const void *unused)
{
	struct deployed sites[2] = { { .app.name = STR("site-one") },
		                     { .app.name = STR("site-two") } };
	struct strs images = { 0 };
	bool is_abandoned = false;

	(void)unused;
	for (int i = 0, at = 0; i < DEPLOYS && !year.failed; i++) {
		at = is_abandoned ? at : year_chance(3) == 0;
		strs_add(&year.lasting, &images, arena_printf(&year.lasting, "sha256:f%063d", i));
		deploy(&sites[at], &sites[!at], images.v[i]);
		is_abandoned = year_chance(DEPLOYS) == 0;
		if (!is_abandoned)
			lock_leave(&sites[at]);
		must(AS_OWNER(NULL, CMD_IMAGE_PRUNE, image_prune,
		              { .image_ids = images, .all = true }),
		     "a prune");
		if (!year.failed)
			check_releases(&sites[at]);
	}
	if (!year.failed)
		whole_life(&sites[0], &sites[1]);
}

void check_projects(void)
{
	if (!year.failed)
		year_check_copy(STR("two projects are deployed"), projects_live, NULL);
}
