/* A service's container, its mode and its policies. */
#include "tool/deploy/translate.h"

#include "base/clock.h"
#include "base/size.h"

#include <stdlib.h>

#define LIMITS       "TaskTemplate/Resources/Limits/"
#define RESERVATIONS "TaskTemplate/Resources/Reservations/"
#define RESTART      "TaskTemplate/RestartPolicy/"
#define PLACEMENT    "TaskTemplate/Placement/"

#define CPU_PERIOD_US 100000
#define CPUS_MAX      1e6
#define JOB_ATTEMPTS  3

/* Returns NULL for a value that it cannot read. */
typedef struct json *convert_fn(struct arena *a, const struct json *value);

static struct json *as_span(struct arena *a, const struct json *value)
{
	int64_t ns;

	return clock_parse_span(str_of(value->text), &ns) ? json_number(a, ns) : NULL;
}

static struct json *as_bytes(struct arena *a, const struct json *value)
{
	struct err ignored;
	int64_t bytes;

	return size_parse(str_of(value->text), &bytes, &ignored) ? NULL : json_number(a, bytes);
}

static struct json *cpus_of(struct arena *a, double cpus)
{
	if (!(cpus >= 0 && cpus < CPUS_MAX))
		return NULL;
	return json_number(a, (int64_t)(cpus * 2000 + 1) / 2 * 1000000);
}

static struct json *as_cpus(struct arena *a, const struct json *value)
{
	char *end;
	double cpus = strtod(value->text, &end);

	return *end ? NULL : cpus_of(a, cpus);
}

/* A service's variables and host name are templates, and those of Compose are not. */
static struct json *as_literal(struct arena *a, const struct json *value)
{
	auto_buf b = BUF_INIT(SIZE_MAX);
	const char *rest = value->text;

	for (const char *braces; (braces = strstr(rest, "{{")); rest = braces + 2) {
		buf_add(&b, rest, (size_t)(braces - rest));
		buf_puts(&b, "{{\"{{\"}}");
	}
	buf_puts(&b, rest);
	return json_string(a, arena_cstr(a, buf_as_str(&b)));
}

/* Compose also takes the words of `restart` here. */
static struct json *as_condition(struct arena *a, const struct json *value)
{
	if (json_is(value, "", "always") || json_is(value, "", "unless-stopped"))
		return json_string(a, "any");
	return json_string(a, json_is(value, "", "no") ? "none" : value->text);
}

/* Of two rows with one target, the later wins. */
struct mapping {
	const char *from, *to;
	convert_fn *convert;
};

static const struct mapping container_mappings[] = {
	{ "cap_add", CONTAINER "CapabilityAdd", json_copy },
	{ "cap_drop", CONTAINER "CapabilityDrop", json_copy },
	{ "command", CONTAINER "Args", json_copy },
	{ "dns", CONTAINER "DNSConfig/Nameservers", json_copy },
	{ "dns_opt", CONTAINER "DNSConfig/Options", json_copy },
	{ "dns_search", CONTAINER "DNSConfig/Search", json_copy },
	{ "entrypoint", CONTAINER "Command", json_copy },
	{ "group_add", CONTAINER "Groups", json_copy },
	{ "healthcheck/interval", CONTAINER "Healthcheck/Interval", as_span },
	{ "healthcheck/retries", CONTAINER "Healthcheck/Retries", json_copy },
	{ "healthcheck/start_interval", CONTAINER "Healthcheck/StartInterval", as_span },
	{ "healthcheck/start_period", CONTAINER "Healthcheck/StartPeriod", as_span },
	{ "healthcheck/test", CONTAINER "Healthcheck/Test", json_copy },
	{ "healthcheck/timeout", CONTAINER "Healthcheck/Timeout", as_span },
	{ "hostname", CONTAINER "Hostname", as_literal },
	{ "init", CONTAINER "Init", json_copy },
	{ "isolation", CONTAINER "Isolation", json_copy },
	{ "oom_score_adj", CONTAINER "OomScoreAdj", json_copy },
	{ "read_only", CONTAINER "ReadOnly", json_copy },
	{ "stdin_open", CONTAINER "OpenStdin", json_copy },
	{ "stop_grace_period", CONTAINER "StopGracePeriod", as_span },
	{ "stop_signal", CONTAINER "StopSignal", json_copy },
	{ "sysctls", CONTAINER "Sysctls", json_copy },
	{ "tty", CONTAINER "TTY", json_copy },
	{ "user", CONTAINER "User", json_copy },
	{ "working_dir", CONTAINER "Dir", json_copy },
	{ "logging/driver", "TaskTemplate/LogDriver/Name", json_copy },
	{ "logging/options", "TaskTemplate/LogDriver/Options", json_copy },
	{ "cpus", LIMITS "NanoCPUs", as_cpus },
	{ "mem_limit", LIMITS "MemoryBytes", as_bytes },
	{ "mem_reservation", RESERVATIONS "MemoryBytes", as_bytes },
	{ "pids_limit", LIMITS "Pids", json_copy },
	{ "deploy/resources/limits/cpus", LIMITS "NanoCPUs", as_cpus },
	{ "deploy/resources/limits/memory", LIMITS "MemoryBytes", as_bytes },
	{ "deploy/resources/limits/pids", LIMITS "Pids", json_copy },
	{ "deploy/resources/reservations/cpus", RESERVATIONS "NanoCPUs", as_cpus },
	{ "deploy/resources/reservations/memory", RESERVATIONS "MemoryBytes", as_bytes },
	{ 0 },
};

static const struct mapping policy_mappings[] = {
	{ "deploy/endpoint_mode", "EndpointSpec/Mode", json_copy },
	{ "deploy/placement/constraints", PLACEMENT "Constraints", json_copy },
	{ "deploy/placement/max_replicas_per_node", PLACEMENT "MaxReplicas", json_copy },
	{ "deploy/restart_policy/condition", RESTART "Condition", as_condition },
	{ "deploy/restart_policy/delay", RESTART "Delay", as_span },
	{ "deploy/restart_policy/max_attempts", RESTART "MaxAttempts", json_copy },
	{ "deploy/restart_policy/window", RESTART "Window", as_span },
	{ 0 },
};

static const struct mapping update_mappings[] = {
	{ "delay", "Delay", as_span },
	{ "failure_action", "FailureAction", json_copy },
	{ "max_failure_ratio", "MaxFailureRatio", json_copy },
	{ "monitor", "Monitor", as_span },
	{ "order", "Order", json_copy },
	{ "parallelism", "Parallelism", json_copy },
	{ 0 },
};

static void mappings_apply(struct translation *t, const struct mapping *m, const struct json *from,
                           struct json *to)
{
	for (; m->from; m++) {
		const struct json *value = json_at(from, m->from);

		if (value && !json_put(t->a, to, m->to, m->convert(t->a, value)))
			refuse(t->findings, "%s: \"%s\" is no valid value for %s", t->key,
			       value->text, m->from);
	}
}

/* --- the container --- */

/* A name without a value takes the image's variable away. */
static void environment_translate(struct translation *t)
{
	JSON_EACH (variable, json_at(t->from, "environment")) {
		struct str line =
			arena_printf(t->a, "%s%s%s", variable->name,
		                     variable->type == JSON_NULL ? "" : "=", variable->text);

		json_append(t->a, t->spec, CONTAINER "Env",
		            as_literal(t->a, json_string(t->a, line.p)));
	}
}

/* One of triton's own goes where it has its effect (docs/labels.md), whichever list has it. */
static void labels_translate(struct translation *t, const char *from, const char *usual)
{
	JSON_EACH (label, json_at(t->from, from)) {
		struct str name = str_of(label->name);
		const char *to = usual;

		if (str_starts(name, STR("com.triton.")) || str_starts(name, STR("triton.cns.")) ||
		    str_starts(name, STR("triton.cmon.")))
			to = CONTAINER "Labels";
		else if (str_starts(name, STR("triton.")))
			to = "Labels";
		if (str_starts(name, STR("deploy.triton.")) || str_is(name, STACK_LABEL))
			refuse(t->findings, "%s: the deploy itself sets the label %s; remove it",
			       t->key, label->name);
		else
			json_set(t->a, json_at(t->spec, to), label->name, label);
	}
}

/* Compose's versions write a list with '=', a list with ':', or a map. */
static void extra_hosts_translate(struct translation *t)
{
	struct strs lines = { 0 };

	JSON_EACH (host, json_at(t->from, "extra_hosts")) {
		struct str name = str_of(host->name), text = str_of(host->text), address = text;

		if (!name.n && !str_cut(text, '=', &name, &address))
			str_cut(text, ':', &name, &address);
		strs_add(t->a, &lines,
		         arena_printf(t->a, "%.*s %.*s", STR_ARG(address), STR_ARG(name)));
	}
	if (!lines.n)
		return;
	qsort(lines.v, lines.n, sizeof *lines.v, str_order);
	SPEC_PUT(t, CONTAINER "Hosts", "%s", json_strings(t->a, lines).p);
}

static void security_translate(struct translation *t, const char *option)
{
	struct str text = str_of(option);

	if (str_is(text, "no-new-privileges") || str_glob(STR("no-new-privileges?true"), text))
		SPEC_PUT(t, CONTAINER "Privileges/NoNewPrivileges", "true");
	else if (str_glob(STR("seccomp?unconfined"), text))
		SPEC_PUT(t, CONTAINER "Privileges/Seccomp/Mode", "'unconfined'");
	else if (str_glob(STR("apparmor?unconfined"), text))
		SPEC_PUT(t, CONTAINER "Privileges/AppArmor/Mode", "'disabled'");
	else if (str_starts(text, STR("label")))
		note(t->findings, "%s: security_opt %s has no effect without SELinux", t->key,
		     option);
	else if (!str_glob(STR("no-new-privileges?false"), text))
		refuse(t->findings,
		       "%s: a service cannot have security_opt %s; remove it, or use `docker "
		       "compose up`",
		       t->key, option);
}

static void image_translate(struct translation *t)
{
	const char *platform = json_text(t->from, "platform");

	SPEC_PUT(t, CONTAINER "Image", "'%s'",
	         t->image ? json_text(t->image, "Pinned") : "unknown");
	if (*platform && !str_starts(str_of(platform), STR("linux")))
		refuse(t->findings, "%s: no node runs the platform %s; use an image for Linux",
		       t->key, platform);
	/* [""] takes the image's entrypoint away, but its command too. */
	if (!json_at(t->from, "entrypoint") || json_has(t->from, "entrypoint"))
		return;
	SPEC_PUT(t, CONTAINER "Command", "['']");
	if (!json_has(t->from, "command"))
		json_put(t->a, t->spec, CONTAINER "Args", json_at(t->image, "Config/Cmd"));
}

void translate_container(struct translation *t)
{
	int64_t quota_us = json_int(t->from, "cpu_quota");
	int64_t period_us = json_int(t->from, "cpu_period") ?: CPU_PERIOD_US;

	SPEC_PUT(t, CONTAINER "StopGracePeriod", "%lld", (long long)(10 * NS_PER_SECOND));
	if (quota_us > 0)
		json_put(t->a, t->spec, LIMITS "NanoCPUs",
		         cpus_of(t->a, (double)quota_us / (double)period_us));
	mappings_apply(t, container_mappings, t->from, t->spec);
	image_translate(t);
	environment_translate(t);
	labels_translate(t, "labels", CONTAINER "Labels");
	labels_translate(t, "deploy/labels", "Labels");
	extra_hosts_translate(t);
	if (json_has(t->from, "healthcheck/disable"))
		SPEC_PUT(t, CONTAINER "Healthcheck", "{'Test':['NONE']}");
	JSON_EACH (option, json_at(t->from, "security_opt"))
		security_translate(t, option->text);
	JSON_EACH (limit, json_at(t->from, "ulimits"))
		SPEC_ADD(t, CONTAINER "Ulimits", "{'Name':'%s','Soft':%lld,'Hard':%lld}",
		         limit->name, (long long)json_int(limit, limit->first ? "soft" : ""),
		         (long long)json_int(limit, limit->first ? "hard" : ""));
}

/* --- mode and policies --- */

bool is_depended_on(const struct translation *t, const char *condition)
{
	JSON_EACH (other, json_at(t->project->compose, "services")) {
		const struct json *on = json_member(json_at(other, "depends_on"), t->key);

		if (on && (!condition || json_is(on, "condition", condition)))
			return true;
	}
	return false;
}

/* Where the file gives no number, `docker service scale` holds. */
void translate_mode(struct translation *t)
{
	const struct json *stated =
		json_at(t->from, "deploy/replicas") ?: json_at(t->from, "scale");
	const struct json *present = json_at(t->present, "Mode/Replicated");
	struct str mode = str_of(json_text(t->from, "deploy/mode"));
	long long replicas = stated ? json_int(stated, "") : 1;
	bool is_job = str_ends(mode, STR("-job")) || json_has(t->spec, "Labels/triton.schedule") ||
	              is_depended_on(t, "service_completed_successfully");

	if (str_is(mode, "global") || str_is(mode, "global-job"))
		SPEC_PUT(t, "Mode", "{'%s':{}}", is_job ? "GlobalJob" : "Global");
	else if (mode.n && !str_is(mode, "replicated") && !str_is(mode, "replicated-job"))
		refuse(t->findings,
		       "%s: deploy.mode is replicated, global, replicated-job or global-job, not "
		       "%s",
		       t->key, mode.p);
	else if (is_job)
		SPEC_PUT(t, "Mode/ReplicatedJob", "{'MaxConcurrent':%lld,'TotalCompletions':%lld}",
		         replicas, replicas);
	else if (present && (json_has(t->spec, "Labels/triton.scale.max") ||
	                     (!stated && json_has(present, "Replicas"))))
		json_put(t->a, t->spec, "Mode/Replicated", present);
	else
		SPEC_PUT(t, "Mode/Replicated/Replicas", "%lld", replicas);
}

static void restart_translate(struct translation *t)
{
	const char *given = json_text(t->from, "restart"), *condition = "on-failure";
	bool is_job = spec_is_job(t->spec);
	int64_t attempts = is_job ? JOB_ATTEMPTS : 0;
	struct str word, count;

	if (str_cut(str_of(given), ':', &word, &count) && !str_to_i64(count, &attempts))
		word = str_of(given);
	if (str_is(word, "always") || str_is(word, "unless-stopped"))
		condition = is_job ? condition : "any";
	else if (str_is(word, "no") ||
	         (!word.n && is_job && !json_has(t->from, "deploy/restart_policy")))
		condition = "none";
	else if (word.n && !str_is(word, "on-failure"))
		refuse(t->findings,
		       "%s: restart is no, always, on-failure[:N] or unless-stopped, not %s",
		       t->key, given);
	SPEC_PUT(t, "TaskTemplate/RestartPolicy",
	         "{'Condition':'%s','MaxAttempts':%lld,'Delay':%lld}", condition,
	         (long long)attempts, (long long)(5 * NS_PER_SECOND));
}

static void update_translate(struct translation *t, const char *from, const char *to,
                             const char *on_failure)
{
	bool alone = translation_writes_data(t) || json_is(t->from, "network_mode", "host");
	struct json *policy = SPEC_PUT(t, to, "{'Parallelism':1,'FailureAction':'%s','Order':'%s'}",
	                               on_failure, alone ? "stop-first" : "start-first");

	mappings_apply(t, update_mappings, json_at(t->from, from), policy);
}

/* The data center itself rolls a failed update back, since the laptop may be gone by then. */
void translate_policies(struct translation *t)
{
	restart_translate(t);
	SPEC_PUT(t, "EndpointSpec/Mode", "'vip'");
	mappings_apply(t, policy_mappings, t->from, t->spec);
	JSON_EACH (preference, json_at(t->from, "deploy/placement/preferences"))
		SPEC_ADD(t, PLACEMENT "Preferences", "{'Spread':{'SpreadDescriptor':'%s'}}",
		         json_text(preference, "spread"));
	update_translate(t, "deploy/update_config", "UpdateConfig", "rollback");
	update_translate(t, "deploy/rollback_config", "RollbackConfig", "pause");
}
