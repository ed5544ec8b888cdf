/* `triton deploy db` deploys only the named services and those that they depend on. The whole file
 * still decides their specs, so that the next deploy of all finds them unchanged. */
#include "tool/deploy/deploy.h"

#include "tool/deploy/translate.h"

#include <errno.h>

static void service_choose(struct deploy *d, const struct json *service)
{
	const struct json *all = json_at(d->project.compose, "services");

	if (!service || strs_has(&d->project.only, str_of(service->name)))
		return;
	strs_add(d->a, &d->project.only, str_of(service->name));
	JSON_EACH (on, json_at(service, "depends_on"))
		service_choose(d, json_member(all, on->name));
}

static int services_choose(struct deploy *d, struct err *e)
{
	const struct json *all = json_at(d->project.compose, "services");

	if (json_first(d->dc.stack.containers))
		return err_set(e, EINVAL,
		               "%s runs under `docker compose`, so deploy all its services first",
		               d->project.name);
	for (size_t i = 0; i < d->subset.named.n; i++) {
		const char *key = d->subset.named.v[i].p;

		if (!json_member(all, key))
			return err_set(
				e, EINVAL,
				"the file has no service %s; name its profile with --profile, a "
				"file with -f, or the stack with -p",
				key);
		service_choose(d, json_member(all, key));
	}
	d->subset.services = json_make(d->a, "{}");
	JSON_EACH (service, all)
		if (project_deploys(&d->project, service->name))
			json_set(d->a, d->subset.services, service->name, service);
	return 0;
}

/* --- host names: a service that does not exist cannot remember them, so the inputs do --- */

static bool service_exists(const struct deploy *d, const char *key)
{
	return json_find(d->dc.stack.services, "Spec/" SPEC_KEY, key);
}

static const char *service_of_flag(struct arena *a, struct str flag)
{
	struct str name, target, service, port;

	str_cut(flag, '=', &name, &target);
	str_cut(target, ':', &service, &port);
	return arena_cstr(a, service);
}

static void hosts_take_up(struct deploy *d)
{
	struct strs all = { 0 };

	JSON_EACH (flag, d->copy.source ? NULL : json_at(d->dc.history.inputs, "later-host")) {
		const char *key = service_of_flag(d->a, str_of(flag->text));

		if (json_member(json_at(d->project.compose, "services"), key) &&
		    !service_exists(d, key))
			strs_add(d->a, &all, str_of(flag->text));
	}
	for (size_t i = 0; i < d->project.hosts.n; i++)
		strs_add(d->a, &all, d->project.hosts.v[i]);
	d->project.hosts = all;
}

/* Only the service that has a name, or is to get it, can carry a change of it out. */
static void host_check(struct deploy *d, struct str flag)
{
	const char *key = service_of_flag(d->a, flag);
	struct str name, target;

	str_cut(flag, '=', &name, &target);
	JSON_EACH (service, d->dc.stack.services) {
		const struct json *spec = json_at(service, "Spec");
		struct strs has = spec_hosts(d->a, spec);

		if (!project_deploys(&d->project, spec_key(spec)) &&
		    strs_has(&has, arena_lower(d->a, name)) != (strcmp(spec_key(spec), key) == 0))
			refuse(&d->findings, "--host %.*s changes %s; name that service too",
			       STR_ARG(flag), spec_key(spec));
	}
}

static void hosts_put_off(struct deploy *d)
{
	for (size_t i = 0; i < d->project.hosts.n; i++)
		host_check(d, d->project.hosts.v[i]);
	JSON_EACH (host, hosts_resolve(&d->project, &d->dc.stack, &d->findings)) {
		const char *key = json_text(host, "service");

		if (project_deploys(&d->project, key) || service_exists(d, key))
			continue;
		json_append(d->a, d->inputs, "later-host",
		            json_make(d->a, "'%s=%s%s%s'", host->name, key,
		                      json_has(host, "port") ? ":" : "", json_text(host, "port")));
		note(&d->findings, "%s is served once %s is deployed", host->name, key);
	}
}

/* --- the others --- */

int subset_choose(struct deploy *d, struct err *e)
{
	hosts_take_up(d);
	if (!d->subset.named.n)
		return 0;
	if (services_choose(d, e))
		return -1;
	hosts_put_off(d);
	d->project.keeps_hosts = d->dc.history.state.record.hosts.n;
	d->subset.left_out = json_make(d->a, "{}");
	JSON_EACH (spec, stack_last_specs(d->a, &d->dc.stack)) {
		if (project_deploys(&d->project, spec_key(spec)))
			continue;
		json_set(d->a, d->subset.left_out, spec->name, spec);
		strs_add(d->a, &d->dc.untouched, str_of(spec->name));
	}
	untouched_hide(&d->dc, d->a, d->dc.stack.services);
	return 0;
}

/* A project's snapshot is of no use without all its volumes. */
void subset_plan(struct deploy *d, struct plan *plan)
{
	JSON_EACH (spec, plan->snapshots.n ? d->subset.left_out : NULL)
		spec_snapshots_add(d->a, &d->dc.stack, spec, &plan->snapshots);
}
