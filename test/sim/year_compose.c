/* With year.plain, the services of a history are the containers of a Compose project. None of them
 * goes or loses a write, unless its owner has asked for that or a removal has announced it. */
#include "sim/year.h"

#include "base/find.h"
#include "store/service/service.h"

#define REPLICAS_MAX 4
#define START_TICKS  20

struct member {
	struct str id;     /* empty: there is no such container */
	struct str volume; /* that it mounts */
	uint64_t writes;   /* that it, or one that it has replaced, acknowledged on that volume */
	const struct host *files; /* that has what it wrote outside the volume; NULL: nothing yet */
	int64_t seen;             /* the last revision at which it was there */
	bool was_lost;            /* that node, then */
};

static struct member members[APPS_MAX][REPLICAS_MAX];

/* NOLINTBEGIN(bugprone-macro-parentheses): the argument is declared */
#define EACH_MEMBER(m, app) \
	for (struct member *m = members_of(app); m < members_of(app) + REPLICAS_MAX; m++)
/* NOLINTEND(bugprone-macro-parentheses) */

static struct member *members_of(const struct app *app)
{
	return members[app - year.apps];
}

static struct container container_of_member(const struct member *m)
{
	return m->id.n ? container_with(m->id) : (struct container){ 0 };
}

struct container compose_container(const struct app *app)
{
	return container_of_member(members_of(app));
}

/* --- Compose's commands --- */

static struct container member_describe(const struct app *app, const struct member *m)
{
	static const char *const policies[] = { "no", "always", "unless-stopped" };
	struct container c = app_template(app).container;
	struct pairs *labels = &c.config.labels;
	struct arena *a = &year.tick;

	pairs_add(a, labels, STR(LABEL_COMPOSE_PROJECT), STR("site"));
	pairs_add(a, labels, STR(LABEL_COMPOSE_SERVICE), app->name);
	pairs_add(a, labels, STR(LABEL_COMPOSE_NUMBER),
	          arena_printf(a, "%d", 1 + (int)(m - members_of(app))));
	if (app != year.apps)
		pairs_add(a, labels, STR("com.docker.compose.depends_on"), year.apps[0].name);
	c.host.restart_policy.name = str_of(policies[year_chance(3)]);
	/* Compose hands an anonymous volume on to the replacement. */
	if (app->file.storage == ANONYMOUS && m->volume.n && volume_named(m->volume).anonymous)
		c.mounts.v[0].name = m->volume;
	return c;
}

static bool member_remove(struct member *m)
{
	if (m->id.n &&
	    !told(AS_OWNER(NULL, CMD_CONTAINER_REMOVE, container_remove, { m->id, .force = true })))
		return false;
	*m = (struct member){ 0 };
	return true;
}

static bool member_recreate(const struct app *app, struct member *m)
{
	struct str name =
		arena_printf(&year.tick, "site-%s-%lld", app->name.p, (long long)year_revision());
	struct member old = *m;
	struct container made = { 0 };

	if (!told(AS_OWNER(NULL, CMD_CONTAINER_CREATE, container_create,
	                   { member_describe(app, m), name })))
		return false;
	RESULT(container, made);
	m->id = arena_str(&year.lasting, made.id);
	m->volume = made.mounts.n ? arena_str(&year.lasting, made.mounts.v[0].name) : STR_NONE;
	m->writes = str_eq(m->volume, old.volume) ? old.writes : 0;
	m->files = NULL;
	year_trace("  %s is created on %s", name.p, host_named(made.node)->name.p);
	return member_remove(&old);
}

static bool member_up(const struct app *app, struct member *m)
{
	struct container c = container_of_member(m);
	bool is_current = str_eq(c.image_id, app_template(app).container.image_id);

	if (is_current && container_is_running(&c))
		return true;
	if (!is_current && !member_recreate(app, m))
		return false;
	return told(AS_OWNER(NULL, CMD_CONTAINER_START, by_id, { m->id }));
}

bool compose_up(const struct app *app)
{
	bool accepted = true;

	check_compose_members();
	EACH_MEMBER (m, app) {
		bool wanted = m - members_of(app) < app->spec.replicas;

		accepted &= wanted ? member_up(app, m) : member_remove(m);
	}
	return accepted;
}

void compose_down(const struct app *app)
{
	year_trace("docker compose down %s", app->name.p);
	EACH_MEMBER (m, app) {
		member_remove(m);
	}
}

void compose_moved(struct str id)
{
	EACH_APP (app) {
		EACH_MEMBER (m, app) {
			if (str_eq(m->id, id) && m->files)
				m->files = host_named(container_with(id).node);
		}
	}
}

/* Only a fault may cost a container its own files, and its owner is told. */
static void member_follow_files(struct member *m, const struct container *c)
{
	const struct host *now = host_named(c->node);

	if (m->files && now && now != m->files) {
		if (!m->files->removed && !m->was_lost && !str_is(node_of(m->files).state, "lost"))
			year_fail("%.*s has left its files on a node that is up", STR_ARG(c->name));
		if (!m->files->removed && node_of(m->files).shutdown && !c->mounts.n)
			year_fail("%.*s has left its files on a node that has shut down",
			          STR_ARG(c->name));
		loss_expect("container", c->name, m->seen, "starts without its files");
	}
	m->files = c->started.ns ? now : NULL;
	m->seen = year_revision();
	m->was_lost = m->files && str_is(node_of(now).state, "lost");
}

void compose_serve(void)
{
	EACH_APP (app) {
		EACH_MEMBER (m, app) {
			struct container c = container_of_member(m);

			member_follow_files(m, &c);
			if (m->id.n && app->request && year.now_ms < app->request_end_ms &&
			    host_is_working(host_named(c.node)))
				m->writes |= data_write(app, &c);
		}
	}
}

/* --- checks --- */

void compose_give_up(struct str id)
{
	struct container c = container_with(id);

	EACH_APP (app) {
		EACH_MEMBER (m, app) {
			if (str_eq(m->id, id) && (!c.id.n || c.want == WANT_REMOVED))
				*m = (struct member){ 0 };
		}
	}
}

/* A volume that is held is between two sets of files. */
static void member_check(const struct app *app, const struct member *m)
{
	struct container c = container_with(m->id);
	uint64_t wanted = m->writes & ~data_given_up();

	if (!c.id.n || c.want == WANT_REMOVED)
		year_fail("a container of %s (%s) is deleted unannounced", app->name.p,
		          trait_name((int)app->file.storage));
	else if (wanted && !volume_named(m->volume).hold.n && wanted & ~data_of(c.mounts.v[0].name))
		year_fail("%.*s has lost the writes %llx to %.20s unannounced", STR_ARG(c.name),
		          (unsigned long long)(wanted & ~data_of(c.mounts.v[0].name)), m->volume.p);
}

void check_compose_members(void)
{
	EACH_APP (app) {
		EACH_MEMBER (m, app) {
			if (m->id.n)
				member_check(app, m);
		}
	}
}

/* Returns the name of a container that should run, does not, and is missing from the status. */
static struct str first_unexplained(void)
{
	struct problems all = status_problems();

	EACH_APP (app) {
		EACH_MEMBER (m, app) {
			struct container c = container_of_member(m);
			bool runs = container_is_running(&c) && host_is_working(host_named(c.node));

			if (c.id.n && c.want == WANT_RUNNING && !runs &&
			    !FIND_BY(&all, name, c.name))
				return c.name;
		}
	}
	return STR_NONE;
}

void check_compose_recovery(void)
{
	struct str name = STR_NONE;

	for (int ticks = 0; ticks < SETTLE_TICKS && !year.failed; ticks += START_TICKS) {
		year_wait(START_TICKS);
		check_compose_members();
		name = first_unexplained();
		if (!name.n)
			return;
	}
	year_fail("%.*s does not run, and the status does not say why", STR_ARG(name));
}
