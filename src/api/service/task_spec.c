/* Docker's TaskSpec as a request to create a container. Pure. */
#include "api/service/spec.h"

#include "base/clock.h"
#include "base/ip.h"
#include "codec/base64.h"
#include "codec/json_format.h"
#include "model/service/template.h"
#include "sched/rules.h"
#include "sched/spread.h"

#include <errno.h>

#define SHOWN(s)      STR_ARG(str_head(s, 100))
#define SPAN_MAX_DAYS 3650

bool spec_part_is_set(struct raw part)
{
	return part.json.n && !str_is(part.json, "null");
}

int spec_part_decode(struct arena *a, struct raw part, const struct field *f, void *out,
                     struct err *e)
{
	return spec_part_is_set(part) ? json_decode(a, part.json, f, out, e) : 0;
}

int spec_span_check(const char *what, int64_t ns, struct err *e)
{
	if (ns >= 0 && ns <= SPAN_MAX_DAYS * 86400 * NS_PER_SECOND)
		return 0;
	return err_set(e, EINVAL, "%s must be between 0 and %d days", what, SPAN_MAX_DAYS);
}

/* All tables below fill this one struct. */
struct task_json {
	struct create_request create;
	struct task_spec_parts parts;
	struct raw container, resources, placement, log, plugin, attachment;
	struct str runtime;
	int64_t force;
	struct template_context context;

	struct raw dns, privileges, mounts, ulimits, secrets, configs;
	struct strs hosts;
	int64_t grace_ns;

	struct raw limits, reservations, generic;
	int64_t reserved_cpus;

	struct strs constraints;
	struct raw preferences;
	int64_t max_replicas;

	struct raw credentials, selinux, seccomp, apparmor;
	struct str mode, profile;
	bool no_new_privileges;
};
#define MEMBER(member, name) FIELD(0, task_json, member, name, 0)

static const struct field task_json_fields[] = {
	MEMBER(container, "ContainerSpec"),
	MEMBER(plugin, "PluginSpec"),
	MEMBER(attachment, "NetworkAttachmentSpec"),
	MEMBER(resources, "Resources"),
	MEMBER(parts.restart, "RestartPolicy"),
	MEMBER(placement, "Placement"),
	MEMBER(parts.networks, "Networks"),
	MEMBER(log, "LogDriver"),
	MEMBER(force, "ForceUpdate"),
	MEMBER(runtime, "Runtime"),
	FIELD_END,
};

static const struct field container_json_fields[] = {
	MEMBER(create.config.image, "Image"),
	MEMBER(create.config.labels, "Labels"),
	FIELD(0, task_json, create.config.entrypoint, "Command", FIELD_STR_OR_LIST),
	MEMBER(create.config.cmd, "Args"),
	MEMBER(create.config.hostname, "Hostname"),
	MEMBER(create.config.env, "Env"),
	MEMBER(create.config.working_dir, "Dir"),
	MEMBER(create.config.user, "User"),
	MEMBER(create.config.stop_signal, "StopSignal"),
	MEMBER(create.config.tty, "TTY"),
	MEMBER(create.config.open_stdin, "OpenStdin"),
	MEMBER(create.host.group_add, "Groups"),
	MEMBER(create.host.init, "Init"),
	MEMBER(create.host.readonly_rootfs, "ReadOnly"),
	MEMBER(create.host.isolation, "Isolation"),
	MEMBER(create.host.sysctls, "Sysctls"),
	MEMBER(create.host.cap_add, "CapabilityAdd"),
	MEMBER(create.host.cap_drop, "CapabilityDrop"),
	MEMBER(create.host.oom_score_adj, "OomScoreAdj"),
	FIELD_OBJ(0, task_json, create.config.healthcheck, "Healthcheck", 0, healthcheck_fields),
	MEMBER(privileges, "Privileges"),
	MEMBER(mounts, "Mounts"),
	MEMBER(ulimits, "Ulimits"),
	MEMBER(grace_ns, "StopGracePeriod"),
	MEMBER(hosts, "Hosts"),
	MEMBER(dns, "DNSConfig"),
	MEMBER(secrets, "Secrets"),
	MEMBER(configs, "Configs"),
	FIELD_END,
};

static const struct field dns_fields[] = {
	MEMBER(create.host.dns, "Nameservers"),
	MEMBER(create.host.dns_search, "Search"),
	MEMBER(create.host.dns_options, "Options"),
	FIELD_END,
};

static const struct field log_fields[] = {
	MEMBER(create.host.log_config.type, "Name"),
	MEMBER(create.host.log_config.config, "Options"),
	FIELD_END,
};

static int unsupported(const char *what, struct err *e)
{
	return err_set(e, ENOTSUP, "%s not supported", what);
}

static int resources_decode(struct arena *a, struct task_json *j, struct err *e)
{
	static const struct field both[] = {
		MEMBER(limits, "Limits"),
		MEMBER(reservations, "Reservations"),
		FIELD_END,
	};
	static const struct field limits[] = {
		MEMBER(create.host.nano_cpus, "NanoCPUs"),
		MEMBER(create.host.memory, "MemoryBytes"),
		MEMBER(create.host.pids_limit, "Pids"),
		FIELD_END,
	};
	static const struct field reservations[] = {
		MEMBER(reserved_cpus, "NanoCPUs"),
		MEMBER(create.host.memory_reservation, "MemoryBytes"),
		MEMBER(generic, "GenericResources"),
		FIELD_END,
	};

	if (spec_part_decode(a, j->resources, both, j, e) ||
	    spec_part_decode(a, j->limits, limits, j, e) ||
	    spec_part_decode(a, j->reservations, reservations, j, e))
		return -1;
	if (j->reserved_cpus)
		strs_add(a, &j->create.warnings,
		         STR("A reservation of CPUs has no effect: a task gets the share of its "
		             "package, "
		             "which the memory limit chooses"));
	return raw_given(j->generic) ? unsupported("generic resources are", e) : 0;
}

static int privileges_decode(struct arena *a, struct task_json *j, struct err *e)
{
	static const struct field all[] = {
		MEMBER(credentials, "CredentialSpec"),
		MEMBER(selinux, "SELinuxContext"),
		MEMBER(seccomp, "Seccomp"),
		MEMBER(apparmor, "AppArmor"),
		MEMBER(no_new_privileges, "NoNewPrivileges"),
		FIELD_END,
	};
	static const struct field profile[] = { MEMBER(mode, "Mode"), MEMBER(profile, "Profile"),
		                                FIELD_END };
	struct strs *options = &j->create.host.security_opt;
	struct str text;

	if (spec_part_decode(a, j->privileges, all, j, e) ||
	    spec_part_decode(a, j->apparmor, profile, j, e))
		return -1;
	if (raw_given(j->credentials) || raw_given(j->selinux))
		return unsupported("credential specs and SELinux contexts are", e);
	if (j->no_new_privileges)
		strs_add(a, options, STR("no-new-privileges"));
	if (str_is(j->mode, "disabled"))
		strs_add(a, options, STR("apparmor=unconfined"));
	j->mode = STR_NONE;
	if (spec_part_decode(a, j->seccomp, profile, j, e))
		return -1;
	if (!j->mode.n || str_is(j->mode, "default"))
		return 0;
	text = j->mode;
	if (str_is(j->mode, "custom") ? !base64_decode(a, j->profile, &text)
	                              : !str_is(j->mode, "unconfined"))
		return err_set(e, EINVAL, "invalid seccomp mode or profile: %.*s", SHOWN(j->mode));
	strs_add(a, options, arena_printf(a, "seccomp=%.*s", STR_ARG(text)));
	return 0;
}

/* "10.0.0.1 db database", as in /etc/hosts. */
static int hosts_convert(struct arena *a, struct task_json *j, struct err *e)
{
	for (size_t i = 0; i < j->hosts.n; i++) {
		struct str ip, names, name;

		if (!str_cut(str_trim(j->hosts.v[i]), ' ', &ip, &names))
			return err_set(e, EINVAL,
			               "invalid host \"%.*s\": it needs an address and a name",
			               SHOWN(j->hosts.v[i]));
		while (str_next(&names, ' ', &name))
			if (name.n)
				strs_add(a, &j->create.host.extra_hosts,
				         arena_printf(a, "%.*s:%.*s", STR_ARG(name), STR_ARG(ip)));
	}
	return 0;
}

/* Docker spells these two as in a HostConfig. */
/* A label that has braces for another reason stays as it is. A wrong option would fail each task.
 */
static int volume_options_check_placeholders(struct arena *a, struct raw json, bool global,
                                             struct err *e)
{
	static const struct field driver_fields[] = {
		FIELD(0, volume, options, "Options", 0),
		FIELD_END,
	};
	struct described {
		struct volume driver;
	} d = { 0 };
	static const struct field fields[] = {
		FIELD_OBJ(0, described, driver, "DriverConfig", 0, driver_fields),
		FIELD_END,
	};
	const struct pairs *options = &d.driver.options;

	if (spec_part_decode(a, json, fields, &d, e))
		return -1;
	for (const struct pair *o = options->v; o < options->v + options->n; o++) {
		if (!str_contains(o->val, "{{"))
			continue;
		if (!str_is(o->key, "device") || !placeholders_are_plain(o->val))
			return unsupported(
				"in a volume's options, anything but plain placeholders in "
				"device is",
				e);
		if (!global && str_contains(o->val, ".Node."))
			return unsupported("in a replicated service, .Node in a volume's device is",
			                   e);
	}
	return 0;
}

static int mounts_decode(struct arena *a, struct task_json *j, bool global, struct err *e)
{
	struct str both = json_format(a, "{'Mounts':%.*s,'Ulimits':%.*s}",
	                              STR_ARG(j->mounts.json.n ? j->mounts.json : STR("null")),
	                              STR_ARG(j->ulimits.json.n ? j->ulimits.json : STR("null")));

	if (json_decode(a, both, host_config_fields, &j->create.host, e))
		return -1;
	for (size_t i = 0; i < j->create.host.mounts.n; i++) {
		struct mount_request *m = &j->create.host.mounts.v[i];

		if (str_is(m->type, "cluster"))
			return unsupported("cluster volumes are", e);
		if (str_contains(m->target, "{{") ||
		    (!str_is(m->type, "volume") && str_contains(m->source, "{{")))
			return unsupported("in a mount, placeholders outside a volume's name are",
			                   e);
		if (volume_options_check_placeholders(a, m->volume_options, global, e))
			return -1;
		/* Only plain fields remain, so that it is known which volumes a name can mean. */
		if (!placeholders_are_plain(m->source) &&
		    template_render(a, &m->source, &j->context, e))
			return err_wrap(e, "the volume of %.*s", SHOWN(m->target));
		if (!placeholders_are_plain(m->source))
			return unsupported("in a volume's name, a template within a value is", e);
		if (!global && str_contains(m->source, ".Node."))
			return unsupported("in a replicated service, .Node in a volume's name is",
			                   e);
	}
	return 0;
}

/* NAME of "node.labels.NAME". A node has no labels of its engine besides. */
static struct str label_of(struct str key)
{
	static const struct str prefixes[] = { STR("node.labels."), STR("engine.labels.") };

	for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++)
		if (str_eq_nocase(str_head(key, prefixes[i].n), prefixes[i]))
			return str_drop(key, prefixes[i].n);
	return STR_NONE;
}

/* Swarm's constraint as one of sched/rules.h; nothing if every node meets it. */
static int constraint_convert(struct arena *a, struct task_json *j, struct str text, struct err *e)
{
	static const struct pair keys[] = {
		{ STR("node.id"), STR("node") },
		{ STR("node.hostname"), STR("node") },
		{ STR("node.platform.arch"), STR("architecture") },
		{ STR("node.ip"), STR("node.ip") },
	};
	struct cidr subnet;
	struct str key;
	struct rule r;

	if (rule_parse(a, text, &r, e))
		return -1;
	if (str_eq_nocase(r.key, STR("node.role"))) {
		bool manager = str_eq_nocase(r.value, STR("manager")) != r.not_;

		strs_add(a, &j->create.config.env,
		         manager ? STR(ONLY_MANAGERS) : STR(ONLY_WORKERS));
		return 0;
	}
	if (str_eq_nocase(r.key, STR("node.platform.os")))
		return str_eq_nocase(r.value, STR("linux")) != r.not_
		               ? 0
		               : err_set(e, EINVAL, "no node meets \"%.*s\": all run Linux",
		                         SHOWN(text));
	key = label_of(r.key);
	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
		if (str_eq_nocase(r.key, keys[i].key))
			key = keys[i].val;
	if (str_eq_nocase(r.key, STR("node.ip"))) {
		if (!cidr_or_ip_parse(r.value, &subnet))
			return err_set(e, EINVAL,
			               "invalid constraint \"%.*s\": give an address or a subnet",
			               SHOWN(text));
	}
	if (!key.n)
		return err_set(e, EINVAL,
		               "invalid constraint \"%.*s\": use node.id, node.hostname, node.ip, "
		               "node.role, "
		               "node.platform.os, node.platform.arch or node.labels.NAME",
		               SHOWN(text));
	strs_add(a, &j->create.config.env, /* rules_take() finds it there */
	         arena_printf(a, "constraint:%.*s%s%s%.*s", STR_ARG(key),
	                      r.not_ ? "!=" : "==", r.soft ? "~" : "", STR_ARG(r.value)));
	return 0;
}

struct preference {
	struct raw spread;
	struct str descriptor;
};

static int preferences_decode(struct arena *a, struct task_json *j, struct err *e)
{
	static const struct field outer[] = { FIELD(0, preference, spread, "Spread", 0),
		                              FIELD_END };
	static const struct field inner[] = {
		FIELD(0, preference, descriptor, "SpreadDescriptor", 0),
		FIELD_END,
	};
	LIST_OF(struct preference) all = { 0 };
	struct strs labels = { 0 };

	if (json_decode_list(a, j->preferences.json, outer, sizeof *all.v, &all, e))
		return -1;
	if (all.n > SPREAD_LEVELS_MAX)
		return err_set(e, EINVAL, "a service has at most %d placement preferences",
		               SPREAD_LEVELS_MAX);
	for (struct preference *p = all.v; p < all.v + all.n; p++) {
		if (spec_part_decode(a, p->spread, inner, p, e))
			return -1;
		if (label_of(p->descriptor).n && str_find(p->descriptor, ',') < 0)
			strs_add(a, &labels, label_of(p->descriptor));
		else /* Swarm accepts these too, and files have them */
			strs_add(a, &j->create.warnings,
			         arena_printf(a,
			                      "The preference spread=%.*s has no effect; use "
			                      "node.labels.NAME",
			                      SHOWN(p->descriptor)));
	}
	if (!labels.n)
		return 0;
	pairs_set(a, &j->create.config.labels, STR(LABEL_SPREAD), strs_join(a, &labels, ','));
	return 0;
}

/* "Platforms" are those of the image's index. The image is resolved for this data center anyway. */
static int placement_decode(struct arena *a, struct task_json *j, struct err *e)
{
	static const struct field fields[] = {
		MEMBER(constraints, "Constraints"),
		MEMBER(preferences, "Preferences"),
		MEMBER(max_replicas, "MaxReplicas"),
		FIELD_END,
	};

	if (spec_part_decode(a, j->placement, fields, j, e))
		return -1;
	if (raw_given(j->preferences) && preferences_decode(a, j, e))
		return -1;
	if (j->max_replicas < 0)
		return err_set(e, EINVAL, "MaxReplicas cannot be negative");
	for (size_t i = 0; i < j->constraints.n; i++)
		if (constraint_convert(a, j, j->constraints.v[i], e))
			return -1;
	return 0;
}

static int container_decode(struct arena *a, struct task_json *j, struct err *e)
{
	struct container_config *config = &j->create.config;

	if (spec_part_decode(a, j->container, container_json_fields, j, e) ||
	    spec_part_decode(a, j->dns, dns_fields, j, e) || hosts_convert(a, j, e) ||
	    privileges_decode(a, j, e) || spec_span_check("StopGracePeriod", j->grace_ns, e))
		return -1;
	if (!config->image.n)
		return err_set(e, EINVAL,
		               "a service needs an image: give TaskTemplate.ContainerSpec.Image");
	config->stop_timeout_json.json = arena_printf(
		a, "%lld", (long long)((j->grace_ns + NS_PER_SECOND - 1) / NS_PER_SECOND));
	return 0;
}

/* They are tried with a word for each field, so that a mistake fails the request, not the tasks. */
static int templates_try(struct arena *a, struct task_json *j, struct str *hostname, struct err *e)
{
	struct container_config sample = j->create.config;
	struct template_context c = { .labels = j->context.labels, .work = TEMPLATE_SPEC_WORK };
	bool plain = placeholders_are_plain(sample.hostname);

	for (size_t i = 0; i < j->context.fields.n; i++)
		pairs_add(a, &c.fields, j->context.fields.v[i].key, STR("x"));
	for (size_t i = 0; i < sample.env.n; i++)
		plain = plain && placeholders_are_plain(sample.env.v[i]);
	if (template_render_config(a, &sample, &c, e))
		return -1;
	*hostname = str_contains(j->create.config.hostname, "{{") ? sample.hostname
	                                                          : j->create.config.hostname;
	return 0;
}

int task_spec_decode(struct arena *a, struct service_request *q, struct task_spec_parts *parts,
                     struct err *e)
{
	struct task_json j = {
		.grace_ns = TASK_GRACE_NS,
		.context = { .fields = placeholder_fields(a, NULL),
		             .labels = q->spec.labels,
		             .work = TEMPLATE_SPEC_WORK,
		             .unplaced = true },
	};

	if (spec_part_decode(a, q->task, task_json_fields, &j, e))
		return -1;
	if ((j.runtime.n && !str_is(j.runtime, "container")) || raw_given(j.plugin) ||
	    raw_given(j.attachment))
		return unsupported("tasks that are plugins or network attachments are", e);
	if (container_decode(a, &j, e) || templates_try(a, &j, &q->hostname, e) ||
	    mounts_decode(a, &j, mode_is_global(q->spec.mode), e) || resources_decode(a, &j, e) ||
	    placement_decode(a, &j, e) || spec_part_decode(a, j.log, log_fields, &j, e))
		return -1;
	*parts = j.parts;
	q->create = j.create;
	q->force = j.force;
	q->secrets = j.secrets;
	q->configs = j.configs;
	q->spec.grace_ns = j.grace_ns;
	q->spec.max_per_node = j.max_replicas;
	return 0;
}
