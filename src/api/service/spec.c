/* See api/service/spec.h. The part of the spec that describes the container is in task_spec.c. */
#include "api/service/spec.h"

#include "codec/json_format.h"
#include "model/network/network_ids.h"

#include <errno.h>

#define SHOWN(s)   STR_ARG(str_head(s, 64))
#define DEFAULT_NS INT64_C(5000000000) /* of the monitor period and the restart delay */
#define PORTS_MAX  1024

#define ORDER_IS_DEFAULT "OrderIsDefault" /* see policy_defaults() */

struct spec_json {
	struct str name;
	struct pairs labels;
	struct raw task, mode, update, rollback, endpoint, networks;
};
static const struct field spec_json_fields[] = {
	FIELD(0, spec_json, name, "Name", 0),
	FIELD(0, spec_json, labels, "Labels", 0),
	FIELD(0, spec_json, task, "TaskTemplate", 0),
	FIELD(0, spec_json, mode, "Mode", 0),
	FIELD(0, spec_json, update, "UpdateConfig", FIELD_OMIT_EMPTY),
	FIELD(0, spec_json, rollback, "RollbackConfig", FIELD_OMIT_EMPTY),
	FIELD(0, spec_json, networks, "Networks", FIELD_OMIT_EMPTY), /* before API 1.25 */
	FIELD(0, spec_json, endpoint, "EndpointSpec", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static const struct field attachment_fields[] = {
	FIELD(0, network_attachment, target, "Target", 0),
	FIELD(0, network_attachment, aliases, "Aliases", FIELD_OMIT_EMPTY),
	FIELD(0, network_attachment, driver_opts, "DriverOpts", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static struct raw encoded(struct arena *a, const struct field *f, const void *in)
{
	auto_buf b = BUF_INIT(SIZE_MAX);

	json_encode(&b, f, in);
	return (struct raw){ arena_str(a, buf_as_str(&b)) };
}

/* The index of `word` in `words`, which ends with NULL; 0 for an empty one. */
static int choice(const char *what, struct str word, const char *const *words, int64_t *out,
                  struct err *e)
{
	for (*out = 0; words[*out]; ++*out)
		if (!word.n || str_is(word, words[*out]))
			return 0;
	return err_set(e, EINVAL, "invalid %s \"%.*s\": use %s, %s%s%s", what, SHOWN(word),
	               words[0], words[1], words[2] ? ", " : "", words[2] ?: "");
}

/* --- mode --- */

struct mode_json {
	struct raw of[4]; /* by enum service_mode */
	int64_t replicas, concurrent, completions;
};
static const struct field mode_fields[] = {
	FIELD(0, mode_json, of[MODE_REPLICATED], "Replicated", 0),
	FIELD(0, mode_json, of[MODE_GLOBAL], "Global", 0),
	FIELD(0, mode_json, of[MODE_REPLICATED_JOB], "ReplicatedJob", 0),
	FIELD(0, mode_json, of[MODE_GLOBAL_JOB], "GlobalJob", 0),
	FIELD_END,
};
static const struct field count_fields[] = {
	FIELD(0, mode_json, replicas, "Replicas", 0),
	FIELD(0, mode_json, concurrent, "MaxConcurrent", 0),
	FIELD(0, mode_json, completions, "TotalCompletions", 0),
	FIELD_END,
};

static int mode_decode(struct arena *a, struct raw json, struct service_spec *spec, struct err *e)
{
	struct mode_json m = { .replicas = 1, .concurrent = 1, .completions = INT64_MIN };
	int given = 0;

	if (spec_part_decode(a, json, mode_fields, &m, e))
		return -1;
	for (int i = 0; i <= MODE_GLOBAL_JOB; i++)
		if (spec_part_is_set(m.of[i])) {
			spec->mode = i;
			given++;
		}
	if (given > 1)
		return err_set(e, EINVAL, "a service has one mode, not %d", given);
	if (mode_is_global(spec->mode))
		return 0;
	if (spec_part_decode(a, m.of[spec->mode], count_fields, &m, e))
		return -1;
	spec->replicas = m.replicas;
	if (spec->mode == MODE_REPLICATED_JOB) {
		spec->max_concurrent = m.concurrent;
		spec->replicas = m.completions == INT64_MIN ? m.concurrent : m.completions;
	}
	if (spec->replicas < 0 || spec->replicas > SERVICE_REPLICAS_MAX || spec->max_concurrent < 0)
		return err_set(e, EINVAL, "a service has from 0 to %d replicas",
		               SERVICE_REPLICAS_MAX);
	return 0;
}

static struct str mode_encode(struct arena *a, const struct service_spec *spec)
{
	if (mode_is_global(spec->mode))
		return json_format(a, "{'%s':{}}",
		                   spec->mode == MODE_GLOBAL ? "Global" : "GlobalJob");
	if (spec->mode == MODE_REPLICATED)
		return json_format(a, "{'Replicated':{'Replicas':%lld}}",
		                   (long long)spec->replicas);
	return json_format(a, "{'ReplicatedJob':{'MaxConcurrent':%lld,'TotalCompletions':%lld}}",
	                   (long long)spec->max_concurrent, (long long)spec->replicas);
}

/* --- policies --- */

static const char *const actions[] = { "pause", "continue", "rollback", NULL };
static const char *const orders[] = { "stop-first", "start-first", NULL };

struct policy_json {
	struct update_policy policy;
	struct str action, order;
	bool order_is_default;
};
static const struct field policy_fields[] = {
	FIELD(0, policy_json, policy.parallelism, "Parallelism", 0),
	FIELD(0, policy_json, policy.delay_ns, "Delay", FIELD_OMIT_EMPTY),
	FIELD(0, policy_json, action, "FailureAction", FIELD_OMIT_EMPTY),
	FIELD(0, policy_json, policy.monitor_ns, "Monitor", FIELD_OMIT_EMPTY),
	FIELD(0, policy_json, policy.max_failure_ratio, "MaxFailureRatio", 0),
	FIELD(0, policy_json, order, "Order", FIELD_OMIT_EMPTY),
	FIELD(0, policy_json, order_is_default, ORDER_IS_DEFAULT, FIELD_OMIT_EMPTY),
	FIELD_END,
};

static int policy_decode(struct arena *a, struct raw *json, bool may_overlap,
                         struct update_policy *out, struct err *e)
{
	struct policy_json j = { .policy.parallelism = 1 };
	int64_t order;

	if (spec_part_decode(a, *json, policy_fields, &j, e) ||
	    choice("failure action", j.action, actions, &j.policy.failure_action, e) ||
	    choice("order", j.order, orders, &order, e) ||
	    spec_span_check("Delay", j.policy.delay_ns, e) ||
	    spec_span_check("Monitor", j.policy.monitor_ns, e))
		return -1;
	if (j.policy.parallelism < 0)
		return err_set(e, EINVAL, "Parallelism cannot be negative");
	if (!(j.policy.max_failure_ratio >= 0 && j.policy.max_failure_ratio <= 1))
		return err_set(e, EINVAL, "MaxFailureRatio must be between 0 and 1");
	if (j.order_is_default) {
		j.order = order ? STR_NONE : j.order; /* unless the client has changed it */
		j.order_is_default = false;
		*json = encoded(a, policy_fields, &j);
	}
	*out = j.policy;
	out->monitor_ns = out->monitor_ns ?: DEFAULT_NS;
	out->start_first = j.order.n ? order : may_overlap;
	return 0;
}

struct restart_json {
	struct task_restart policy;
	struct str condition;
};
static const struct field restart_fields[] = {
	FIELD(0, restart_json, condition, "Condition", 0),
	FIELD(0, restart_json, policy.delay_ns, "Delay", 0),
	FIELD(0, restart_json, policy.max_attempts, "MaxAttempts", 0),
	FIELD(0, restart_json, policy.window_ns, "Window", 0),
	FIELD_END,
};

static int restart_decode(struct arena *a, struct raw json, struct task_restart *out, struct err *e)
{
	static const char *const conditions[] = { "any", "on-failure", "none", NULL };
	struct restart_json j = { .policy.delay_ns = DEFAULT_NS };

	if (spec_part_decode(a, json, restart_fields, &j, e) ||
	    choice("condition", j.condition, conditions, &j.policy.condition, e) ||
	    spec_span_check("Delay", j.policy.delay_ns, e) ||
	    spec_span_check("Window", j.policy.window_ns, e))
		return err_wrap(e, "RestartPolicy");
	*out = j.policy;
	return out->max_attempts < 0 ? err_set(e, EINVAL, "MaxAttempts cannot be negative") : 0;
}

/* Two tasks of one slot would share a volume, or the ports of the host. */
static bool may_overlap(const struct service_request *q)
{
	const struct mount_requests *mounts = &q->create.host.mounts;

	for (size_t i = 0; i < mounts->n; i++)
		if (mounts->v[i].source.n && !mounts->v[i].read_only &&
		    !str_is(mounts->v[i].type, "image"))
			return false;
	for (size_t i = 0; i < q->networks.n; i++)
		if (str_is(q->networks.v[i].target, "host") ||
		    str_is(q->networks.v[i].target, NETWORK_ID_HOST))
			return false;
	return true;
}

/* --- endpoint --- */

struct endpoint_json {
	struct str mode;
	struct service_ports ports;
};
static const struct field endpoint_json_fields[] = {
	FIELD(0, endpoint_json, mode, "Mode", 0),
	FIELD_LIST(0, endpoint_json, ports, "Ports", FIELD_OMIT_EMPTY, service_port_fields,
	           struct service_port),
	FIELD_END,
};

static int port_check(struct service_port *p, bool dnsrr, struct err *e)
{
	static const char *const protocols[] = { "tcp", "udp", NULL };
	static const char *const modes[] = { "ingress", "host", NULL };
	int64_t protocol, mode;

	if (choice("protocol", p->protocol, protocols, &protocol, e) ||
	    choice("publish mode", p->mode, modes, &mode, e))
		return -1;
	p->protocol = str_of(protocols[protocol]);
	p->mode = str_of(modes[mode]);
	if (p->target < 1 || p->target > 65535 || p->published < 0 || p->published > 65535)
		return err_set(e, EINVAL, "a port is a number from 1 to 65535");
	if (dnsrr && str_is(p->mode, "ingress"))
		return err_set(e, EINVAL,
		               "port %lld is published in ingress mode, which cannot be used with "
		               "endpoint mode dnsrr",
		               (long long)p->target);
	return 0;
}

static int endpoint_decode(struct arena *a, struct service_request *q, struct err *e)
{
	static const char *const modes[] = { "vip", "dnsrr", NULL };
	struct endpoint_json j = { 0 };
	int64_t mode;

	if (spec_part_decode(a, q->endpoint, endpoint_json_fields, &j, e) ||
	    choice("endpoint mode", j.mode, modes, &mode, e))
		return -1;
	if (j.ports.n > PORTS_MAX)
		return err_set(e, EINVAL, "a service publishes at most %d ports", PORTS_MAX);
	for (size_t i = 0; i < j.ports.n; i++)
		if (port_check(&j.ports.v[i], mode, e))
			return -1;
	j.mode = str_of(modes[mode]);
	q->spec.dnsrr = mode;
	q->spec.ports = j.ports;
	q->endpoint = encoded(a, endpoint_json_fields, &j);
	return 0;
}

/* --- the whole --- */

/* It is a DNS label, and a dot would make the names of tasks ambiguous. */
static int name_check(struct str name, struct err *e)
{
	if (!name.n || (str_is_name(name, 1, SERVICE_NAME_MAX) && str_find(name, '.') < 0 &&
	                str_name_char(name.p[name.n - 1], true)))
		return 0;
	return err_set(
		e, EINVAL,
		"invalid service name \"%.*s\": use up to %d letters, digits, '-' and '_', with "
		"a letter or digit at both ends",
		SHOWN(name), SERVICE_NAME_MAX);
}

int service_decode(struct arena *a, struct str body, struct service_request *q, struct err *e)
{
	struct spec_json j = { 0 };
	struct task_spec_parts parts;
	struct raw networks;

	if (body.n > SERVICE_SPEC_MAX)
		return err_set(e, EFBIG, "a service's spec has at most %d KiB",
		               SERVICE_SPEC_MAX >> 10);
	if (json_decode(a, body, spec_json_fields, &j, e))
		return -1;
	*q = (struct service_request){
		.spec = { .name = j.name, .labels = j.labels },
		.task = j.task,
		.update = j.update,
		.rollback = j.rollback,
		.endpoint = j.endpoint,
		.has_outer_networks = raw_given(j.networks),
	};
	if (name_check(j.name, e) || mode_decode(a, j.mode, &q->spec, e) ||
	    endpoint_decode(a, q, e) || task_spec_decode(a, q, &parts, e) ||
	    restart_decode(a, parts.restart, &q->spec.restart, e))
		return -1;
	networks = raw_given(parts.networks) ? parts.networks : j.networks;
	if (raw_given(networks) && json_decode_list(a, networks.json, attachment_fields,
	                                            sizeof *q->networks.v, &q->networks, e))
		return -1;
	if (policy_decode(a, &q->update, may_overlap(q), &q->spec.update, e))
		return err_wrap(e, "UpdateConfig");
	if (policy_decode(a, &q->rollback, may_overlap(q), &q->spec.rollback, e))
		return err_wrap(e, "RollbackConfig");
	/* Swarm accepts this, and has nothing to roll a rollback back to either. */
	if (q->spec.rollback.failure_action == ON_FAILURE_ROLLBACK)
		q->spec.rollback.failure_action = ON_FAILURE_PAUSE;
	return 0;
}

static struct pairs members_of(struct arena *a, struct str object)
{
	struct json_reader r = json_reader_of(a, object);
	struct pairs all = { 0 };
	struct str name, value;

	json_enter_object(&r);
	while (json_next_member(&r, &name) && json_read_raw(&r, &value))
		pairs_add(a, &all, name, value);
	return all;
}

static struct raw with_networks(struct arena *a, struct raw task,
                                const struct network_attachments *networks)
{
	struct pairs all = members_of(a, task.json);
	auto_buf b = BUF_INIT(SIZE_MAX);

	json_printf(&b, "{'Networks':");
	json_encode_list(&b, attachment_fields, sizeof *networks->v, networks);
	for (const struct pair *m = all.v; m < all.v + all.n; m++)
		if (!str_eq_nocase(m->key, STR("Networks")))
			json_printf(&b, ",'%.*s':%.*s", STR_ARG(m->key), STR_ARG(m->val));
	buf_char(&b, '}');
	return (struct raw){ arena_str(a, buf_as_str(&b)) };
}

struct raw service_encode(struct arena *a, struct service_request *q)
{
	struct spec_json j = {
		.name = q->spec.name,
		.labels = q->spec.labels,
		.task = q->networks.n ? with_networks(a, q->task, &q->networks) : q->task,
		.mode = { mode_encode(a, &q->spec) },
		.update = q->update,
		.rollback = q->rollback,
		.endpoint = q->endpoint,
	};

	if (q->has_outer_networks && q->networks.n) {
		struct pairs task = members_of(a, j.task.json);

		j.networks.json = pairs_value(&task, "Networks");
	}
	q->spec.json = encoded(a, spec_json_fields, &j);
	return j.task;
}

/* --- reading back --- */

/* Gives `object` the members of `defaults` that it lacks, and leaves out what is null or an empty
 * list of networks, as Swarm does. An object that is missing is added only with `whole`. */
static struct str filled(struct arena *a, struct str object, struct str defaults, bool whole)
{
	struct pairs all = members_of(a, object), usual = members_of(a, defaults);
	auto_buf b = BUF_INIT(SIZE_MAX);

	for (const struct pair *d = usual.v; d < usual.v + usual.n; d++) {
		struct str fallback = whole || d->val.p[0] != '{' ? d->val : STR("null");
		struct pair *m = NULL;

		for (size_t i = 0; i < all.n; i++)
			if (str_eq_nocase(all.v[i].key, d->key))
				m = &all.v[i];
		if (!m)
			pairs_add(a, &all, d->key, fallback);
		else if (str_is(m->val, "null") || str_is(m->val, "\"\""))
			m->val = fallback;
		else if (m->val.p[0] == '{' && d->val.p[0] == '{')
			m->val = filled(a, m->val, d->val, whole);
	}
	for (const struct pair *m = all.v; m < all.v + all.n; m++) {
		if (str_is(m->val, "null") ||
		    (str_is(m->key, "Networks") && !raw_given((struct raw){ m->val })))
			continue;
		buf_puts(&b, b.n ? "," : "");
		json_quote(&b, m->key);
		buf_printf(&b, ":%.*s", STR_ARG(m->val));
	}
	return arena_printf(a, "{%.*s}", STR_ARG(buf_as_str(&b)));
}

/* Clients write back what they read, and the default start-first must not stay when the service
 * gets a volume. So it is shown only with insertDefaults, and with a mark that policy_decode()
 * heeds. */
static struct str policy_defaults(struct arena *a, const struct update_policy *p, struct raw given,
                                  bool inserted)
{
	const char *order = "\"stop-first\"";
	struct policy_json j = { 0 };

	spec_part_decode(a, given, policy_fields, &j, NULL);
	if (p->start_first)
		order = inserted && !j.order.n ? "\"start-first\",\"" ORDER_IS_DEFAULT "\":true"
		                               : "null";
	return json_format(a,
	                   "{'Parallelism':1,'FailureAction':'pause','MaxFailureRatio':0,"
	                   "'Monitor':%s,'Order':%s}",
	                   inserted ? arena_printf(a, "%lld", (long long)DEFAULT_NS).p : "null",
	                   order);
}

struct raw service_read_back(struct arena *a, const struct service_spec *spec, bool inserted)
{
	struct str json = spec->json.json;
	struct spec_json j = { 0 };

	if (json_decode(a, json, spec_json_fields, &j, NULL))
		return spec->json;
	j.mode.json = mode_encode(a, spec);
	if (spec->scale.max)
		json = encoded(a, spec_json_fields, &j).json;
	if (inserted)
		json = filled(
			a, json,
			json_format(a,
		                    "{'TaskTemplate':{'ContainerSpec':{'StopGracePeriod':%lld,"
		                    "'DNSConfig':{}},'Resources':{},'Placement':{},"
		                    "'RestartPolicy':{'Delay':%lld}}}",
		                    (long long)TASK_GRACE_NS, (long long)DEFAULT_NS),
			true);
	if (inserted && !mode_is_job(spec->mode))
		json = filled(a, json, json_format(a, "{'UpdateConfig':{},'RollbackConfig':{}}"),
		              true);
	return (struct raw){ filled(
		a, json,
		json_format(
			a,
			"{'TaskTemplate':{'ContainerSpec':{},'ForceUpdate':0,'Runtime':'container',"
			"'RestartPolicy':{'Condition':'any','MaxAttempts':0}},"
			"'UpdateConfig':%.*s,'RollbackConfig':%.*s}",
			STR_ARG(policy_defaults(a, &spec->update, j.update, inserted)),
			STR_ARG(policy_defaults(a, &spec->rollback, j.rollback, inserted))),
		false) };
}
