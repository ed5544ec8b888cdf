/* A project with a database, a migration and a site lives through real operations, whose drivers
 * die (year_driver.c). Each must end as its release deserves and give up the lock. Then one whole
 * release runs on the right data, and no task has started more often than the change needs. */
#include "sim/year.h"

#include "api/object/blobs.h"
#include "base/clock.h"
#include "base/find.h"
#include "deploy/run.h"
#include "store/project/data.h"

#define PROJECT    "store"
#define VOLUME     PROJECT "_data"
#define EVENTS     4
#define TIMEOUT_MS 10000

enum part { DATABASE, MIGRATION, SITE, WORKER, PARTS };

static const struct {
	const char *key, *after;
	int tasks;
} parts[PARTS] = {
	[DATABASE] = { "db", NULL, 1 },
	[MIGRATION] = { "migrate", "db", 1 },
	[SITE] = { "web", "migrate", 2 },
	[WORKER] = { "worker", "db", 1 },
};

/* A release names an image for each part that it has. */
struct version {
	struct str images[PARTS];
};

struct saved {
	struct str label;
	struct version version;
	uint64_t data;
};

static struct {
	struct version now, before; /* `before` is that to which a rollback returns */
	uint64_t data;
	bool is_restored; /* since the last deploy, so the data may lack a migration */
	LIST_OF(struct saved) snapshots;
	int images;
	int starts[PARTS]; /* during the present operation */
} store;

static const struct deployed project = { .app.name = { PROJECT, sizeof PROJECT - 1 } };

static struct str service_name(enum part part)
{
	return arena_printf(&year.tick, PROJECT "_%s", parts[part].key);
}

void deploys_see_start(const struct container *c)
{
	struct str name = pairs_value(&c->config.labels, LABEL_SERVICE_NAME);

	for (enum part part = 0; part < PARTS && str_starts(name, STR(PROJECT "_")); part++)
		store.starts[part] += str_eq(name, service_name(part));
}

/* --- what the client would hand over --- */

/* The modelled nodes know by its name how an image behaves. */
static struct str image_build(const char *name)
{
	struct str id = arena_printf(&year.tick, "sha256:d%063d", ++store.images);
	struct str ref = arena_printf(&year.lasting, "%s:%d", name, store.images);

	if (!AS_OWNER(NULL, CMD_IMAGE_PUT, image_put, { .image.id = id }) ||
	    !AS_OWNER(NULL, CMD_IMAGE_TAG, image_tag, { .ref = ref, .image_id = id }))
		year_fail("an image is refused: %s", year.e.msg);
	hosts_copy_images();
	return ref;
}

/* It follows tool/deploy/translate.c. */
static struct json *spec_of(struct arena *a, const struct version *v, enum part part)
{
	const char *order = part == DATABASE ? "stop-first" : "start-first";
	struct json *spec = json_make(
		a,
		"{'Name':'%s','Labels':{'" STACK_LABEL "':'" PROJECT "','" LABEL_DEPLOY_SERVICE
		"':'%s','" LABEL_DEPLOY_RULES "':'" RULE_COMPOSE "'},"
		"'TaskTemplate':{'ContainerSpec':{'Image':'%s','Args':['%s'],"
		"'Labels':{'" STACK_LABEL "':'" PROJECT "'}},'RestartPolicy':{'Condition':'%s'}},"
		"'UpdateConfig':{'Parallelism':1,'FailureAction':'rollback','Order':'%s'},"
		"'RollbackConfig':{'Parallelism':1,'FailureAction':'pause','Order':'%s'},"
		"'EndpointSpec':{'Mode':'vip'}}",
		service_name(part).p, parts[part].key, v->images[part].p,
		part == MIGRATION ? COMMAND_ONCE : "serve", part == MIGRATION ? "none" : "any",
		order, order);

	json_put(
		a, spec, "Mode",
		part == MIGRATION
			? json_make(a, "{'ReplicatedJob':{'MaxConcurrent':1,'TotalCompletions':1}}")
			: json_make(a, "{'Replicated':{'Replicas':%d}}", parts[part].tasks));
	if (parts[part].after)
		json_put(a, spec, SPEC_AFTER, json_make(a, "'" PROJECT "_%s'", parts[part].after));
	if (part == MIGRATION)
		json_put(a, spec, SPEC_PREPARES, json_string(a, short_hash(a, v->images[SITE])));
	if (part == DATABASE)
		json_append(a, spec, CONTAINER "Mounts",
		            json_make(a, "{'Type':'volume','Source':'" VOLUME "','Target':'/data',"
		                         "'VolumeOptions':{'Labels':{'" STACK_LABEL "':'" PROJECT
		                         "'}}}"));
	json_sort(spec);
	return spec;
}

static struct operation_request request_for(const struct version *v, const char *label_prefix)
{
	struct operation_request q = { .timeout_ms = TIMEOUT_MS };
	struct arena *a = &year.lasting;
	struct json *goal = json_make(a, "{}");

	for (enum part part = 0; part < PARTS; part++)
		if (v->images[part].n)
			json_set(a, goal, service_name(part).p, spec_of(a, v, part));
	q.deploy.goal.json = json_print(a, goal);
	if (home_of(STR(VOLUME))) {
		q.deploy.snapshot = str_of(snapshot_label(a, label_prefix, clock_wall_ns()));
		strs_add(a, &q.volumes, STR(VOLUME));
	}
	return q;
}

/* --- what must hold after an operation --- */

/* Returns the image of the part's spec, or nothing. A task of another version may still be on its
 * way out, but gets no requests. */
static struct str image_running(enum part part)
{
	const struct app app = { .name = service_name(part) };
	struct service s = service_of(&app);
	struct tasks all;
	int running = 0;

	if (!s.id.n)
		return STR_NONE;
	all = tasks_of(&s);
	EACH_IN (t, all) {
		struct container c = container_with(t->container);

		if (!container_is_running(&c) || (t->goal != GOAL_RUN && !t->serving))
			continue;
		if (!str_eq(t->template, s.spec.template))
			year_fail("%s still runs %.*s", parts[part].key, STR_ARG(c.config.image));
		running++;
	}
	if (running != (part == MIGRATION ? 0 : parts[part].tasks))
		year_fail("%s runs %d tasks", parts[part].key, running);
	return app_template(&app).container.config.image;
}

static void check_release(const struct project_record *p)
{
	struct release_record current = { 0 };

	if (p->current)
		year_get(&year.tick, release_key(&year.tick, STR(OWNER), p->name, p->current),
		         release_record_fields, &current);
	for (enum part part = 0; part < PARTS; part++) {
		struct str wanted = store.now.images[part], running = image_running(part);
		struct str name = service_name(part);
		const struct release_service *kept = FIND_BY(&current.services, name, name);

		if (!str_eq(running, wanted))
			year_fail("%s has the image \"%.*s\" in place of \"%.*s\"", parts[part].key,
			          STR_ARG(running), STR_ARG(wanted));
		else if (!kept != !wanted.n ||
		         (kept &&
		          !str_eq(kept->image_id,
		                  app_template(&(struct app){ .name = name }).container.image_id)))
			year_fail("%s is not as the current release has it", parts[part].key);
	}
	if (home_of(STR(VOLUME)) && data_of(STR(VOLUME)) != store.data)
		year_fail("the volume has the writes %llx in place of %llx",
		          (unsigned long long)data_of(STR(VOLUME)), (unsigned long long)store.data);
}

/* The tasks that an operation starts if it gets to its end. A restore stops them all first. */
static int starts_needed(const struct operation *op, enum part part, const struct version *from,
                         const struct version *to)
{
	if (!to->images[part].n || (part == MIGRATION && op->kind != OPERATION_DEPLOY))
		return 0;
	return op->kind == OPERATION_RESTORE || !str_eq(from->images[part], to->images[part])
	               ? parts[part].tasks
	               : 0;
}

/* The way back starts each task once more, but no migration. That runs again only for restored
 * data, which may lack it. A service that crashes starts any number of times. */
static void check_starts(const struct operation *op, const struct version *from,
                         const struct version *to)
{
	bool is_done = op->progress.phase == PHASE_DONE;

	for (enum part part = 0; part < PARTS; part++) {
		int needed = starts_needed(op, part, from, to), least = is_done ? needed : 0;
		int most = needed;

		if (part == MIGRATION)
			most = needed || store.is_restored;
		else if (str_starts(to->images[part], STR("crashing")))
			continue;
		else if (!is_done)
			most += starts_needed(op, part, to, from);
		if (store.starts[part] < least || store.starts[part] > most)
			year_fail("%s has started %d times in a %s, not %d to %d", parts[part].key,
			          store.starts[part], operation_noun(op->kind), least, most);
	}
}

/* A cancellation may come too late in the last phase that can go back, and in the one before
 * "finishing". */
static void check_end(const struct driven *end, bool is_sound)
{
	const struct operation *op = &end->op;
	int64_t next = operation_phase_after(op->kind, end->cancelled_in);
	bool must_go_back = !is_sound || (end->cancelled_in && next != PHASE_FINISHING &&
	                                  operation_may_go_back(op->kind, next));

	if (op->progress.phase == PHASE_DONE
	            ? must_go_back
	            : op->progress.phase != PHASE_GONE_BACK || (is_sound && !end->cancelled_in))
		year_fail("a %s ends as %s: %.*s", operation_noun(op->kind),
		          operation_phase_name(op->progress.phase), STR_ARG(op->progress.error));
}

/* Carries it out, and returns whether it is done. Then `to` must run on `data`. */
static bool operate(enum operation_kind kind, const struct operation_request *q, struct version to,
                    uint64_t data)
{
	struct str client = arena_printf(&year.lasting, "client %lld", (long long)year_revision());
	size_t releases = project_record_of(&project).releases.n;
	struct version from = store.now;
	struct operation begun = { 0 };
	struct project_record p;
	struct driven end;
	bool is_sound = true, is_done;

	year_trace("a %s", operation_noun(kind));
	for (enum part part = 0; part < PARTS; part++) {
		is_sound &= !str_starts(to.images[part], STR("crashing"));
		store.starts[part] = 0;
	}
	if (!lock_take(&project, client) ||
	    !AS_OWNER(year.hosts, CMD_OPERATION_BEGIN, operation_begin,
	              { STR(PROJECT), client, str_of(operation_kind_name(kind)), .request = *q,
	                .author.login = STR(OWNER) })) {
		year_fail("an operation cannot begin: %s", year.e.msg);
		return false;
	}
	year_result(operation_head_fields, &begun);
	ARENA_APPEND(&year.lasting, &store.snapshots,
	             (struct saved){ q->deploy.snapshot, from, store.data });
	end = operation_drive_to_end(STR(PROJECT), begun.number, year_roll(4) == 0);
	if (year.failed)
		return false;
	check_end(&end, is_sound);
	is_done = end.op.progress.phase == PHASE_DONE;
	if (is_done) {
		store.now = to;
		store.data = data;
		store.is_restored = kind == OPERATION_RESTORE ||
		                    (store.is_restored && kind != OPERATION_DEPLOY);
	}
	p = project_record_of(&project);
	if (p.operation || p.lock_holder.n || p.deploy_began.ns)
		year_fail("an operation has ended, but keeps the lock");
	if (kind != OPERATION_REMOVE &&
	    p.releases.n != releases + (is_done && kind == OPERATION_DEPLOY))
		year_fail("a %s leads from %zu to %zu releases", operation_noun(kind), releases,
		          p.releases.n);
	check_release(&p);
	check_starts(&end.op, &from, &to);
	return is_done && !year.failed;
}

/* --- events --- */

/* With PARTS, nothing crashes. */
static void deploy(enum part crashing)
{
	struct version from = store.now, to = from;
	struct operation_request q;

	for (enum part part = 0; part < PARTS; part++)
		if (part != DATABASE || part == crashing || !to.images[part].n || !year_roll(3))
			to.images[part] = image_build(part == crashing ? "crashing" : "sound");
	if (crashing != WORKER && year_roll(2))
		to.images[WORKER] = STR_NONE;
	q = request_for(&to, DEPLOY_SNAPSHOT);
	if (operate(OPERATION_DEPLOY, &q, to, store.data))
		store.before = from;
}

static void roll_back(void)
{
	struct operation_request q = request_for(&store.before, DEPLOY_SNAPSHOT);
	struct version from = store.now;

	q.deploy.release = project_record_of(&project).previous;
	if (operate(OPERATION_ROLLBACK, &q, store.before, store.data))
		store.before = from;
}

static void snapshot(void)
{
	struct operation_request q = request_for(&store.now, "");
	bool is_done = operate(OPERATION_SNAPSHOT, &q, store.now, store.data);
	struct project_record p = project_record_of(&project);

	if (is_done != (FIND_BY(&p.snapshots, label, q.deploy.snapshot) != NULL))
		year_fail("the list of snapshots contradicts the end of the operation");
}

static struct project_restore restore_order(const struct project_record *p, struct str label)
{
	struct restore_plan plan = { 0 };
	auto_view t = { 0 };

	if (view_begin(year.view, &t, &year.e) ||
	    restore_plan_make(object_tree_of(&t, &year.tick), p, label, &plan, &year.e))
		year_fail("a listed snapshot cannot be restored: %s", year.e.msg);
	return (struct project_restore){ .snapshot = label, plan.taken, plan.volumes };
}

/* Any snapshot will do, also one that a deploy or another restore has taken. */
static void restore(void)
{
	struct project_record p = project_record_of(&project);
	const struct project_snapshot *listed = &p.snapshots.v[year_roll((int)p.snapshots.n)];
	struct saved saved = *FIND_BY(&store.snapshots, label, listed->label);
	struct operation_request q = request_for(&saved.version, RESTORE_SNAPSHOT);
	bool changes_release = listed->release != p.current;
	struct version from = store.now;

	q.deploy.release = listed->release;
	q.restore = restore_order(&p, saved.label);
	if (operate(OPERATION_RESTORE, &q, saved.version, saved.data) && changes_release)
		store.before = from;
}

static void remove_all(void)
{
	struct operation_request q = request_for(&store.now, "");

	if (operate(OPERATION_REMOVE, &q, (struct version){ 0 }, 0) &&
	    volume_named(STR(VOLUME)).name.n)
		year_fail("a removal leaves the volume");
}

static void event(void)
{
	struct project_record p = project_record_of(&project);
	int what = year_roll(8);

	if (!p.current || what < 2 || (what == 4 && !p.previous))
		deploy(PARTS);
	else if (what < 4)
		deploy((enum part)year_roll(PARTS));
	else if (what < 6 && p.previous)
		roll_back();
	else if (what > 4 && p.snapshots.n)
		restore();
	else
		snapshot();
}

void check_deploys(void)
{
	chores_begin();
	for (int i = 0; i <= EVENTS && !year.failed; i++) {
		year_tick(); /* the labels of snapshots need different times */
		event();
		if (home_of(STR(VOLUME)))
			data_write_bits(STR(VOLUME), store.data |= UINT64_C(1) << i);
	}
	if (!year.failed && project_record_of(&project).current)
		remove_all();
}
