/* A whole release. */
#include "tool/deploy/translate.h"

#include "base/find.h"
#include "model/service/service.h"
#include "model/volume/binds.h"

static void finding_add(struct arena *a, struct strs *list, struct str text)
{
	if (!strs_has(list, text))
		strs_add(a, list, text);
}

void refuse(struct findings *f, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	finding_add(f->a, &f->refusals, arena_vprintf(f->a, format, ap));
	va_end(ap);
}

void note(struct findings *f, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	finding_add(f->a, &f->notes, arena_vprintf(f->a, format, ap));
	va_end(ap);
}

/* Compose allows dots, which the names of tasks need for themselves. */
static const char *service_name(struct arena *a, const struct project *p, const char *key)
{
	char *name = arena_cstr(a, arena_printf(a, "%s_%s", p->name, key));

	for (char *dot = name; (dot = strchr(dot, '.'));)
		*dot = '-';
	if (strlen(name) > SERVICE_NAME_MAX)
		return arena_printf(a, "%.*s-%.8s", SERVICE_NAME_MAX - 9, name,
		                    short_hash(a, str_of(name)))
		        .p;
	return name;
}

static void translate(struct translation *t)
{
	struct strs after = { 0 };

	t->spec = json_make(t->a, "{'Name':'%s'}", t->name);
	SPEC_PUT(t, "Labels/" STACK_LABEL, "'%s'", t->project->name);
	SPEC_PUT(t, CONTAINER "Labels/" STACK_LABEL, "'%s'", t->project->name);
	SPEC_PUT(t, SPEC_KEY, "'%s'", t->key);
	JSON_EACH (on, json_at(t->from, "depends_on"))
		strs_add(t->a, &after, str_of(service_name(t->a, t->project, on->name)));
	if (after.n)
		SPEC_PUT(t, SPEC_AFTER, "'%s'", arena_cstr(t->a, strs_join(t->a, &after, ',')));
	translate_container(t);
	translate_mode(t);
	translate_mounts(t);
	translate_networks(t);
	translate_copy(t);
	translate_ports(t);
	translate_copy_password(t);
	translate_policies(t);
	translate_rules(t);
	/* As the docker command sends it back: the order of labels and options counts as a change.
	 */
	json_sort(t->spec);
}

/* Adds the containers of those that wait for the job, also through other jobs. */
static void waiters_collect(struct arena *a, const struct json *release, const char *job,
                            struct json *waiters)
{
	JSON_EACH (spec, release) {
		if (!spec_depends_on(spec, job) || json_member(waiters, spec->name))
			continue;
		json_set(a, waiters, spec->name, json_at(spec, "TaskTemplate"));
		if (spec_runs_once(spec))
			waiters_collect(a, release, spec->name, waiters);
	}
}

/* With this label a migration changes, and so runs, exactly when one of its waiters changes. */
static void job_tie(struct arena *a, const struct json *release, struct json *job)
{
	struct json *waiters = json_make(a, "{}");

	waiters_collect(a, release, job->name, waiters);
	if (waiters->first)
		json_put(a, job, SPEC_PREPARES,
		         json_string(a, short_hash(a, json_print(a, waiters))));
}

static void clashes_refuse(const struct json *release, const struct translation *t)
{
	JSON_EACH (other, release) {
		if (strcmp(other->name, t->name) == 0)
			refuse(t->findings, "%s and %s would both be called %s; rename one",
			       spec_key(other), t->key, t->name);
		JSON_EACH (port, json_at(t->spec, "EndpointSpec/Ports"))
			if (spec_publishes(other, port) && !json_is(port, "PublishMode", "host"))
				refuse(t->findings, "%s and %s both publish port %s; change one",
				       spec_key(other), t->key, json_text(port, "PublishedPort"));
	}
}

struct json *release_make(const struct project *p, const struct stack *s, struct findings *f)
{
	struct json *release = json_make(f->a, "{}"), *hosts = hosts_resolve(p, s, f);

	keys_review(p->compose, f);
	JSON_EACH (service, json_at(p->compose, "services")) {
		const char *name = service_name(f->a, p, service->name);
		struct translation t = {
			.a = f->a,
			.project = p,
			.stack = s,
			.findings = f,
			.key = service->name,
			.name = name,
			.from = service,
			.image = json_member(p->images, service->name),
			.present = json_at(json_member(s->services, name), "Spec"),
			.hosts = hosts,
		};

		if (!project_deploys(p, service->name))
			continue;
		translate(&t);
		clashes_refuse(release, &t);
		json_set(f->a, release, name, t.spec);
	}
	if (!release->first)
		refuse(f,
		       "the file has no service to deploy; choose a profile with --profile, or "
		       "remove the stack with `docker stack rm %s`",
		       p->name);
	JSON_EACH (spec, release)
		if (spec_runs_once(spec))
			job_tie(f->a, release, spec);
	return release;
}

struct json *stack_last_specs(struct arena *a, const struct stack *s)
{
	struct json *all = release_of_stack(a, s);

	JSON_EACH (spec, s->released)
		if (!json_member(all, spec->name))
			json_set(a, all, spec->name, spec);
	return all;
}

const struct json *stack_last_spec(const struct stack *s, const char *key)
{
	return json_at(json_find(s->services, "Spec/" SPEC_KEY, key), "Spec")
	               ?: json_find(s->released, SPEC_KEY, key);
}
