#include "tool/deploy/model.h"

#include "base/ip.h"
#include "model/node/architecture.h"

#include <errno.h>

#define RANGE_LEVELS 3 /* the tasks get at least an eighth of a subnet */

/* --- pre_start: each step becomes a migration --- */

static void keys_copy(struct arena *a, const struct json *from, struct json *to, const char *keys)
{
	for (struct str rest = str_of(keys), key; str_next(&rest, ' ', &key);) {
		const struct json *value = json_at(from, arena_cstr(a, key));

		if (value)
			json_set(a, to, value->name, value);
	}
}

static struct json *step_service(struct arena *a, const struct json *service,
                                 const struct json *step)
{
	struct json *job = json_make(a, "{}");

	keys_copy(a, service, job,
	          "configs depends_on dns dns_opt dns_search environment extra_hosts network_mode "
	          "profiles secrets volumes working_dir");
	if (!json_has(step, "image") || json_is(service, "image", json_text(step, "image")))
		keys_copy(a, service, job, "build image platform pull_policy user");
	keys_copy(a, step, job, "command image user working_dir");
	JSON_EACH (variable, json_at(step, "environment"))
		json_set(a,
		         json_at(job, "environment")
		                 ?: json_set(a, job, "environment", json_make(a, "{}")),
		         variable->name, variable);
	JSON_EACH (on, json_at(service, "networks"))
		json_put(a, job, arena_printf(a, "networks/%s", on->name).p, json_make(a, "{}"));
	return job;
}

static void steps_expand(struct json *model, struct json *service, struct findings *f)
{
	struct json *services = json_at(model, "services");
	const char *built = arena_printf(f->a, "%s-%s", json_text(model, "name"), service->name).p;
	int number = 0;

	JSON_EACH (step, json_at(service, "pre_start")) {
		const char *key = arena_printf(f->a, "%s-pre-start-%d", service->name, ++number).p;

		if (json_member(services, key)) {
			refuse(f, "%s: a step of pre_start needs the name %s; rename that service",
			       service->name, key);
			return;
		}
		if (!json_has(service, "image") && json_is(step, "image", built))
			json_set(f->a, step, "image", NULL);
		json_set(f->a, services, key, step_service(f->a, service, step));
		json_put(f->a, service, arena_printf(f->a, "depends_on/%s/condition", key).p,
		         json_string(f->a, "service_completed_successfully"));
	}
	JSON_EACH (mount, number ? json_at(service, "volumes") : NULL)
		if (json_is(mount, "type", "volume") && !json_has(mount, "source"))
			refuse(f,
			       "%s: pre_start cannot share the anonymous volume at %s; give it a "
			       "name",
			       service->name, json_text(mount, "target"));
}

/* --- fixed addresses --- */

static bool has_fixed_address(const struct json *model, const char *network, struct cidr block)
{
	const char *key = block.ip.family == 4 ? "ipv4_address" : "ipv6_address";
	struct ip ip;

	JSON_EACH (service, json_at(model, "services")) {
		const struct json *on = json_member(json_at(service, "networks"), network);

		if (ip_parse(str_of(json_text(on, key)), &ip) && cidr_has(block, ip))
			return true;
	}
	return false;
}

/* A fixed address is the service's, and each task takes another. That must not be the one of a
 * service which is created later, so the tasks get the largest block that has none. */
static void range_choose(struct arena *a, const struct json *model, const char *network,
                         struct json *config)
{
	char text[IP_TEXT_MAX + 4];
	struct cidr subnet, block;

	if (json_has(config, "ip_range") ||
	    !cidr_parse(str_of(json_text(config, "subnet")), &subnet) ||
	    !has_fixed_address(model, network, subnet))
		return;
	for (uint8_t bits = subnet.bits + 1;
	     bits <= subnet.bits + RANGE_LEVELS && bits < (subnet.ip.family == 4 ? 30 : 126);
	     bits++)
		for (uint32_t i = 0; cidr_split(subnet, bits, i, &block); i++)
			if (!has_fixed_address(model, network, block)) {
				json_set(a, config, "ip_range",
				         json_string(a, arena_cstr(a, cidr_format(block, text))));
				json_set(a, config, RANGE_CHOSEN, json_make(a, "true"));
				return;
			}
}

/* --- Compose's output --- */

/* `docker compose run` refuses a network without Compose's labels. */
static void network_expand(struct arena *a, const struct json *model, struct json *network)
{
	if (network->type != JSON_OBJECT)
		return;
	json_put(a, network, "labels/" COMPOSE_PROJECT, json_at(model, "name"));
	json_put(a, network, "labels/com.docker.compose.network", json_string(a, network->name));
	JSON_EACH (config, json_at(network, "ipam/config"))
		range_choose(a, model, network->name, config);
}

struct json *model_parse(struct str output, struct findings *f, struct err *e)
{
	struct json *model;

	if (!str_starts(str_trim(output), STR("{")))
		return err_set_null(e, EINVAL,
		                    "Compose prints no JSON, which is a fault of its version "
		                    "2.25.0; install a later one");
	if (!(model = json_parse(f->a, output, e)))
		return err_wrap_null(e, "the output of Compose");
	JSON_EACH (service, json_at(model, "services")) {
		if (json_has(service, "env_file"))
			return err_set_null(e, EINVAL,
			                    "Compose has not read the env_file of %.64s, which is "
			                    "a fault of its version 2.24.7; install 2.26 or later",
			                    service->name);
		steps_expand(model, service, f);
	}
	JSON_EACH (network, json_at(model, "networks"))
		network_expand(f->a, model, network);
	return model;
}

struct json *model_failure(struct str said, struct err *e)
{
	if (str_contains(said, "MarshalJSON") && str_contains(said, "SSHKey"))
		return err_set_null(e, EINVAL,
		                    "Compose cannot print a `build.ssh` that has a path; load the "
		                    "key with ssh-add, and write `ssh: [default]`");
	return err_set_null(e, EINVAL, "Compose cannot read the project; nothing has changed");
}

/* --- the data center --- */

/* Docker Desktop emulates the other CPU, so files name a platform that only suits the laptop. */
static int platform_fit(struct deploy *d, struct json *service, struct err *e)
{
	struct str os, rest, cpu;
	struct strs cpus = { 0 };
	const struct json *nodes;

	if (!str_cut(str_of(json_text(service, "platform")), '/', &os, &rest) ||
	    !str_is(os, "linux"))
		return 0;
	str_cut(rest, '/', &cpu, &rest);
	if (!(nodes = remote_get(&d->dc, d->a, STR("/nodes"), e)))
		return -1;
	JSON_EACH (node, nodes) {
		struct str has = architecture_name(
			str_of(json_text(node, "Description/Platform/Architecture")));

		if (architecture_runs(has, cpu))
			return 0;
		if (!strs_has(&cpus, has))
			strs_add(d->a, &cpus, has);
	}
	note(&d->findings, "%s: no node runs the platform %s, so it gets the image for %s",
	     service->name, json_text(service, "platform"), words_join(d->a, cpus));
	json_set(d->a, service, "platform", NULL);
	return 0;
}

int model_fit(struct deploy *d, struct err *e)
{
	JSON_EACH (service, json_at(d->project.compose, "services"))
		if (platform_fit(d, service, e))
			return -1;
	return 0;
}
