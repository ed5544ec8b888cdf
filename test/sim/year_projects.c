/* Two projects are deployed in a copy of the state that a history has left. Their deploys succeed,
 * fail, are abandoned, overlap and go back, while images are pruned. */
#include "sim/year.h"

#include "model/binds.h"
#include "model/deploy.h"
#include "model/project.h"

#define DEPLOYS 16

struct deployed {
	struct app app; /* only its name, which is also that of the project */
	struct str holder;
	struct str images[2 * DEPLOYS + 1]; /* that each release had when it was first seen */
};

static struct project_record record_of(const struct deployed *s)
{
	struct project_records all = { 0 };

	READ_ALL(KEY_PROJECT, project_record, all);
	EACH_IN (p, all) {
		if (str_eq(p->name, s->app.name))
			return *p;
	}
	return (struct project_record){ 0 };
}

static bool lock_set(const struct deployed *s, struct str holder)
{
	return AS_OWNER(NULL, CMD_PROJECT_LOCK, project_lock,
	                { s->app.name, holder, record_of(s).lock_version });
}

static void must(bool accepted, const char *what)
{
	if (!accepted)
		year_fail("%s is refused: %s", what, year.e.msg);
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

static void deploy(struct deployed *s, const struct deployed *other, struct str image)
{
	struct project_record p = record_of(s);
	int64_t target = year_chance(4) ? 0 : p.previous;
	bool fails = p.current && year_chance(4) == 0;
	struct service_put put;

	if (p.lock_holder.n && lock_set(s, STR("hasty")))
		year_fail("two deploys have the lock");
	if (p.lock_holder.n)
		year_wait(DEPLOY_LEASE_SECONDS + 1);
	s->holder = image;
	must(lock_set(s, s->holder), "the lock");
	told(AS_OWNER(NULL, CMD_PROJECT_VOLUME_ENSURE, project_volume_ensure,
	              { s->app.name, .holder = s->holder }));
	must(AS_OWNER(NULL, CMD_DEPLOY_BEGIN, deploy_begin,
	              { s->app.name, s->holder, .release = target }),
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
}

static void check_releases(struct deployed *s)
{
	LIST_OF(struct release_record) all = { 0 };
	struct container running = app_template(&s->app).container;
	struct project_record p = record_of(s);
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
			must(lock_set(&sites[at], STR_NONE), "the lock's release");
		must(AS_OWNER(NULL, CMD_IMAGE_PRUNE, image_prune,
		              { .image_ids = images, .all = true }),
		     "a prune");
		if (!year.failed)
			check_releases(&sites[at]);
	}
}

void check_projects(void)
{
	if (!year.failed)
		year_check_copy(STR("two projects are deployed"), projects_live, NULL);
}
