/* What the volumes contain. A write is one bit, so the files of a volume are a set of bits. They
 * follow a move and a restore; a volume that changes its node in any other way is empty. */
#include "sim/year.h"

#include "model/volume/node_volume.h"

#define REQUEST_MS 30000

struct files {
	struct str volume;
	int64_t created_ns;
	const struct host *host;
	bool anonymous; /* and a task's, so it goes with that task */
	bool gone;      /* its volume has been removed, and the node may still keep the files */
	uint64_t writes;
	int64_t written; /* the revision at its last write */
	uint64_t saved;  /* what its last snapshot or restore had, and so a failover must bring */
};

static LIST_OF(struct files) all_files;
static struct outcome outcome;

/* The volume of the release that took each service's last write. */
static struct str written_to[APPS_MAX];

static uint64_t bit_of(const struct app *app, int step)
{
	return UINT64_C(1) << (step * APPS_MAX + (app - year.apps));
}

static uint64_t bits_of(const struct app *app)
{
	uint64_t bits = 0;

	for (int step = 0; step <= STEPS_MAX; step++)
		bits |= bit_of(app, step);
	return bits;
}

/* The pointer lasts until the next call. */
static struct files *files_of(struct str volume)
{
	struct volume v = volume_named(volume);

	EACH_IN (f, all_files) {
		if (str_eq(f->volume, volume) && f->created_ns == v.created.ns && !f->gone)
			return f;
	}
	ARENA_APPEND(&year.lasting, &all_files,
	             (struct files){ .volume = arena_str(&year.lasting, volume),
	                             .created_ns = v.created.ns,
	                             .host = host_named(v.node),
	                             .anonymous = v.anonymous && !year.plain });
	return &all_files.v[all_files.n - 1];
}

static struct files *files_at_home(struct str volume)
{
	struct files *f = files_of(volume);

	if (f->host != home_of(volume) && f->writes && !f->anonymous &&
	    !volume_named(volume).hold.n)
		loss_expect("volume", volume, f->written, "goes on empty");
	if (f->host != home_of(volume))
		f->writes = 0;
	f->host = home_of(volume);
	return f;
}

/* --- giving up --- */

static bool belongs_to(const struct files *f, struct str volume)
{
	return volume.n && str_starts(f->volume, volume); /* NAME.NODE is a part of NAME */
}

uint64_t data_given_up(void)
{
	return outcome.given_up;
}

void data_give_up_volume(struct str volume)
{
	EACH_IN (f, all_files) {
		if (belongs_to(f, volume))
			outcome.given_up |= f->writes;
	}
}

void data_give_up_host(const struct host *h)
{
	EACH_IN (f, all_files) {
		if (f->host == h)
			outcome.given_up |= f->writes;
	}
}

void data_give_up_anonymous(const struct app *app)
{
	EACH_IN (f, all_files) {
		if (f->anonymous)
			outcome.given_up |= f->writes & bits_of(app);
	}
}

void data_disturb(const struct host *h)
{
	EACH_IN (f, all_files) {
		if (f->anonymous && f->host == h)
			outcome.given_up |= f->writes;
	}
}

/* An owner who gives a service another volume no longer asks for what is in the former one. */
static void follow_release(const struct app *app)
{
	struct release r = release_of(app);
	struct str *last = &written_to[app - year.apps];
	struct str now = r.storage == ANONYMOUS ? STR("anonymous") : r.volume;

	if (!str_eq(*last, now))
		outcome.given_up |= outcome.acknowledged & bits_of(app);
	*last = now;
}

/* --- writing and copying --- */

void data_request(struct app *app, int step)
{
	app->request = bit_of(app, step);
	app->request_end_ms = year.now_ms + REQUEST_MS;
}

static bool is_undisturbed(const struct host *h)
{
	return host_is_open(h) && !h->mend_ms && !h->stage;
}

uint64_t data_write(struct app *app, const struct container *c)
{
	struct service s = service_of(app);
	uint64_t bit = app->request;
	bool is_current = year.plain || str_starts(s.spec.template, c->config.image);
	struct files *f;

	if (!is_current || c->status != STATUS_RUNNING ||
	    (c->mounts.n && !host_is_working(home_of(c->mounts.v[0].name))))
		return 0;
	app->request = 0;
	if (!bit || !c->mounts.n || !c->mounts.v[0].rw)
		return 0;
	follow_release(app);
	f = files_at_home(c->mounts.v[0].name);
	f->writes |= bit;
	f->written = year_revision();
	outcome.acknowledged |= bit;
	year_trace("  %s writes %llx to %.20s on %s", app->name.p, (unsigned long long)bit,
	           f->volume.p, f->host->name.p);
	/* This task may be about to be replaced. */
	if (f->anonymous && (!is_undisturbed(f->host) || !app_is_whole(app) ||
	                     service_rolls_for_secret(&s) || s.status.state == UPDATE_RUNNING))
		outcome.given_up |= bit;
	return bit;
}

void data_write_bits(struct str volume, uint64_t bits)
{
	files_at_home(volume)->writes |= bits;
}

void data_write_beside(struct str volume)
{
	data_write_bits(volume, UINT64_C(1) << 62);
}

uint64_t data_of(struct str volume)
{
	const struct files *f = files_of(volume);

	return f->host == home_of(volume) ? f->writes : 0;
}

uint64_t data_saved(struct str volume)
{
	return files_of(volume)->saved & data_of(volume);
}

uint64_t data_snapshot(struct str volume)
{
	struct files *f = files_at_home(volume);

	return f->saved = f->writes;
}

void data_moved(struct str volume, const struct host *to)
{
	files_of(volume)->host = to;
}

void data_restored(const struct volume_restore *r, uint64_t snapshot)
{
	struct files *f = files_of(r->volume);
	struct volume v = volume_named(r->volume);

	if (r->failover && !r->set.n && snapshot != f->saved) /* a set takes what all have */
		year_fail("%s fails over with the writes %llx, but its newest copy had %llx",
		          f->volume.p, (unsigned long long)snapshot, (unsigned long long)f->saved);
	if (r->source_lost && f->writes & ~snapshot && !(r->failover && r->untouched))
		loss_expect(r->set.n ? "project" : "volume", r->set.n ? volume_project(&v) : v.name,
		            f->written, "goes back to a copy");
	outcome.given_up |= f->writes & ~snapshot;
	f->writes = snapshot;
	f->saved = r->removed.n ? 0 : snapshot; /* an undelete uses its copy up */
	f->host = host_named(r->target);
}

uint64_t data_of_removed(const struct volume *v)
{
	EACH_IN (f, all_files) {
		if (str_eq(f->volume, v->name) && f->created_ns == v->created.ns)
			return f->writes;
	}
	return 0;
}

void data_expect_back(struct str volume)
{
	EACH_IN (f, all_files) {
		f->gone |= belongs_to(f, volume);
	}
}

/* --- checks --- */

/* The manual lets a service that was scaled to 0 lose its volume with a node. */
static bool needs(const struct app *app, const struct files *f)
{
	return belongs_to(f, release_of(app).volume) &&
	       (app->sleeps || service_of(app).spec.replicas);
}

void check_volumes(void)
{
	check_compose_members();
	EACH_APP (app) {
		follow_release(app);
	}
	EACH_IN (f, all_files) {
		if (f->gone || volume_named(f->volume).created.ns == f->created_ns)
			continue;
		EACH_APP (app) {
			if (f->writes & bits_of(app) & ~outcome.given_up && needs(app, f))
				year_fail("volume %s of %s is gone with its data", f->volume.p,
				          app->name.p);
		}
		if (!f->anonymous)
			outcome.given_up |= f->writes;
		f->gone = true;
	}
}

static uint64_t visible_to(const struct app *app)
{
	struct service s = service_of(app);
	struct tasks all = tasks_of(&s);
	uint64_t writes = 0;

	EACH_IN (t, all) {
		struct container c = container_with(t->container);

		if (t->serving && c.mounts.n)
			writes |= files_at_home(c.mounts.v[0].name)->writes;
	}
	return writes & bits_of(app);
}

void check_data_of_sleepers(void)
{
	check_volumes();
	EACH_APP (app) {
		uint64_t kept = outcome.acknowledged & bits_of(app) & ~outcome.given_up;

		if (app->sleeps && app_is_whole(app) && kept & ~visible_to(app))
			year_fail("%s (%s) is awake without the writes %llx", app->name.p,
			          trait_name((int)release_of(app).storage),
			          (unsigned long long)(kept & ~visible_to(app)));
	}
}

struct outcome data_outcome(void)
{
	struct outcome of_sleepers = { 0 };

	check_volumes();
	EACH_APP (app) {
		if (!app->sleeps)
			continue;
		of_sleepers.acknowledged |= outcome.acknowledged & bits_of(app);
		of_sleepers.visible |= visible_to(app);
	}
	of_sleepers.given_up = outcome.given_up;
	return of_sleepers;
}

/* Tasks and volumes may be on other nodes in the two runs, so a fault may cost only one of them a
 * write that the manual lets it lose. */
void check_same_data(struct outcome with_sleep, struct outcome without)
{
	uint64_t both = with_sleep.acknowledged & without.acknowledged &
	                ~(with_sleep.given_up | without.given_up);

	if (both & without.visible & ~with_sleep.visible)
		year_fail("the writes %llx remain only without sleep",
		          (unsigned long long)(both & without.visible & ~with_sleep.visible));
	if (both & with_sleep.visible & ~without.visible)
		year_fail("the writes %llx remain only with sleep",
		          (unsigned long long)(both & with_sleep.visible & ~without.visible));
}
