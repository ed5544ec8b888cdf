#include "model/service/service.h"

#include "model/keys.h"

static const struct field update_policy_fields[] = {
	FIELD(1, update_policy, parallelism, "parallelism", 0),
	FIELD(2, update_policy, delay_ns, "delay_ns", 0),
	FIELD(3, update_policy, monitor_ns, "monitor_ns", 0),
	FIELD(4, update_policy, failure_action, "failure_action", 0),
	FIELD(5, update_policy, max_failure_ratio, "max_failure_ratio", 0),
	FIELD(6, update_policy, start_first, "start_first", 0),
	FIELD_END,
};

static const struct field task_restart_fields[] = {
	FIELD(1, task_restart, condition, "condition", 0),
	FIELD(2, task_restart, delay_ns, "delay_ns", 0),
	FIELD(3, task_restart, window_ns, "window_ns", 0),
	FIELD(4, task_restart, max_attempts, "max_attempts", 0),
	FIELD_END,
};

static const struct field scale_policy_fields[] = {
	FIELD(1, scale_policy, min, "min", 0),
	FIELD(2, scale_policy, max, "max", 0),
	FIELD(3, scale_policy, requests, "requests", 0),
	FIELD(4, scale_policy, idle_ns, "idle_ns", 0),
	FIELD_END,
};

const struct field service_port_fields[] = {
	FIELD(1, service_port, name, "Name", FIELD_OMIT_EMPTY),
	FIELD(2, service_port, protocol, "Protocol", FIELD_OMIT_EMPTY),
	FIELD(3, service_port, target, "TargetPort", FIELD_OMIT_EMPTY),
	FIELD(4, service_port, published, "PublishedPort", FIELD_OMIT_EMPTY),
	FIELD(5, service_port, mode, "PublishMode", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static const struct field service_network_fields[] = {
	FIELD(1, service_network, id, "id", 0),
	FIELD(2, service_network, aliases, "aliases", 0),
	FIELD_END,
};

const struct field service_spec_fields[] = {
	FIELD(1, service_spec, json, "json", 0),
	FIELD(2, service_spec, name, "name", 0),
	FIELD(3, service_spec, labels, "labels", 0),
	FIELD(4, service_spec, mode, "mode", 0),
	FIELD(5, service_spec, replicas, "replicas", 0),
	FIELD(6, service_spec, max_concurrent, "max_concurrent", 0),
	FIELD(7, service_spec, max_per_node, "max_per_node", 0),
	FIELD(8, service_spec, template, "template", 0),
	FIELD_OBJ(9, service_spec, update, "update", 0, update_policy_fields),
	FIELD_OBJ(10, service_spec, rollback, "rollback", 0, update_policy_fields),
	FIELD_OBJ(11, service_spec, restart, "restart", 0, task_restart_fields),
	FIELD(12, service_spec, grace_ns, "grace_ns", 0),
	FIELD(13, service_spec, dnsrr, "dnsrr", 0),
	FIELD_LIST(14, service_spec, ports, "ports", 0, service_port_fields, struct service_port),
	FIELD_LIST(15, service_spec, networks, "networks", 0, service_network_fields,
	           struct service_network),
	FIELD(147, service_spec, schedule, "schedule", FIELD_OMIT_EMPTY),
	FIELD(148, service_spec, zone, "zone", FIELD_OMIT_EMPTY),
	FIELD(112, service_spec, timeout_ns, "timeout_ns", FIELD_OMIT_EMPTY),
	FIELD_OBJ(223, service_spec, scale, "scale", FIELD_OMIT_EMPTY, scale_policy_fields),
	FIELD(120, service_spec, schedules_author, "schedules_author", FIELD_OMIT_EMPTY),
	FIELD(77, service_spec, route_timeout_s, "route_timeout_s", FIELD_OMIT_EMPTY),
	FIELD(97, service_spec, compose, "compose", FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(service_spec, unknown),
	FIELD_END,
};

static const struct field update_status_fields[] = {
	FIELD(1, update_status, state, "state", 0),
	FIELD(2, update_status, message, "message", 0),
	FIELD(3, update_status, started, "started", 0),
	FIELD(4, update_status, completed, "completed", 0),
	FIELD(5, update_status, first_serial, "first_serial", 0),
	FIELD(6, update_status, failures, "failures", 0),
	FIELD(7, update_status, proven, "proven", 0),
	FIELD(244, update_status, for_secret, "for_secret", 0),
	FIELD_END,
};

static const struct field job_run_fields[] = {
	FIELD(1, job_run, state, "state", 0), FIELD(2, job_run, began, "began", 0),
	FIELD(3, job_run, ended, "ended", 0), FIELD(4, job_run, next, "next", 0),
	FIELD(5, job_run, error, "error", 0), FIELD_END,
};

static const struct field job_rerun_fields[] = {
	FIELD(1, job_rerun, done, "done", 0),
	FIELD(2, job_rerun, due, "due", 0),
	FIELD(3, job_rerun, volume, "volume", 0),
	FIELD(4, job_rerun, holding_since, "holding_since", 0),
	FIELD(5, job_rerun, stuck_since, "stuck_since", 0),
	FIELD(6, job_rerun, failures, "failures", 0),
	FIELD(7, job_rerun, error, "error", 0),
	FIELD(8, job_rerun, not_before, "not_before", 0),
	FIELD(9, job_rerun, overdue, "overdue", 0),
	FIELD_END,
};

const struct field service_fields[] = {
	FIELD(1, service, id, "id", 0),
	FIELD(2, service, account, "account", 0),
	FIELD(3, service, version, "version", 0),
	FIELD(4, service, created, "created", 0),
	FIELD(5, service, updated, "updated", 0),
	FIELD_OBJ(6, service, spec, "spec", 0, service_spec_fields),
	FIELD_OBJ(7, service, previous, "previous", 0, service_spec_fields),
	FIELD_OBJ(8, service, status, "status", 0, update_status_fields),
	FIELD(9, service, iteration, "iteration", 0),
	FIELD(10, service, serial, "serial", 0),
	FIELD(11, service, removed, "removed", 0),
	FIELD_OBJ(147, service, run, "run", FIELD_OMIT_EMPTY, job_run_fields),
	FIELD_OBJ(140, service, rerun, "rerun", FIELD_OMIT_EMPTY, job_rerun_fields),
	FIELD(141, service, held, "held", FIELD_OMIT_EMPTY),
	FIELD(222, service, idle_since, "idle_since", FIELD_OMIT_EMPTY),
	FIELD(223, service, calm_since, "calm_since", FIELD_OMIT_EMPTY),
	FIELD(109, service, stop_phase, "stop_phase", FIELD_OMIT_EMPTY),
	FIELD(110, service, stop_asked, "stop_asked", FIELD_OMIT_EMPTY),
	FIELD(111, service, firm, "firm", FIELD_OMIT_EMPTY),
	FIELD(171, service, guarded, "guarded", FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(service, unknown),
	FIELD_END,
};

const struct field task_template_fields[] = {
	FIELD(1, task_template, hash, "hash", 0),
	FIELD(2, task_template, json, "json", 0),
	FIELD_OBJ(3, task_template, container, "container", 0, container_fields),
	FIELD_KEEP_UNKNOWN(task_template, unknown),
	FIELD_END,
};

static const struct field task_compose_fields[] = {
	FIELD(1, task_compose, restarts, "restarts", 0),
	FIELD_OBJ(2, task_compose, crashes, "crashes", 0, crashes_fields),
	FIELD(3, task_compose, crashing_since, "crashing_since", 0),
	FIELD(4, task_compose, final, "final", 0),
	FIELD(5, task_compose, lasted, "lasted", 0),
	FIELD(6, task_compose, passed, "passed", 0),
	FIELD(7, task_compose, passed_this_run, "passed_this_run", 0),
	FIELD(8, task_compose, reachable, "reachable", 0),
	FIELD(9, task_compose, alone, "alone", 0),
	FIELD(10, task_compose, expected, "expected", 0),
	FIELD(11, task_compose, ports, "ports", 0),
	FIELD(12, task_compose, asked, "asked", 0),
	FIELD(13, task_compose, answered, "answered", 0),
	FIELD(31, task_compose, activity, "activity", FIELD_OMIT_EMPTY),
	FIELD(32, task_compose, withdrawn, "withdrawn", FIELD_OMIT_EMPTY),
	FIELD(33, task_compose, needed, "needed", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field task_fields[] = {
	FIELD(1, task, id, "id", 0),
	FIELD(2, task, service, "service", 0),
	FIELD(3, task, account, "account", 0),
	FIELD(4, task, serial, "serial", 0),
	FIELD(5, task, slot, "slot", 0),
	FIELD(6, task, node, "node", 0),
	FIELD(7, task, container, "container", 0),
	FIELD(8, task, template, "template", 0),
	FIELD(9, task, iteration, "iteration", 0),
	FIELD(10, task, created, "created", 0),
	FIELD(11, task, changed, "changed", 0),
	FIELD(12, task, state, "state", 0),
	FIELD(13, task, error, "error", 0),
	FIELD(14, task, goal, "goal", 0),
	FIELD(15, task, serving, "serving", 0),
	FIELD(16, task, ready, "ready", 0),
	FIELD(17, task, draining, "draining", 0),
	FIELD(18, task, signalled, "signalled", 0),
	FIELD(19, task, faulty, "faulty", 0),
	FIELD(20, task, judged, "judged", 0),
	FIELD(21, task, retired, "retired", 0),
	FIELD(22, task, attempt, "attempt", 0),
	FIELD(23, task, first_failure, "first_failure", 0),
	FIELD(24, task, not_before, "not_before", 0),
	FIELD(25, task, refusals, "refusals", 0),
	FIELD(26, task, fits, "fits", 0),
	FIELD(27, task, started, "started", 0),
	FIELD(28, task, health, "health", 0),
	FIELD(29, task, exit_code, "exit_code", 0),
	FIELD(30, task, paused, "paused", 0),
	FIELD(31, task, probed, "probed", 0),
	FIELD(32, task, listens, "listens", 0),
	FIELD_LIST(33, task, endpoints, "endpoints", 0, endpoint_settings_fields,
	           struct endpoint_settings),
	FIELD(35, task, anchored, "anchored", 0),
	FIELD(36, task, awaits, "awaits", FIELD_OMIT_EMPTY),
	FIELD(37, task, unfit, "unfit", FIELD_OMIT_EMPTY),
	FIELD(39, task, paid_until, "paid_until", FIELD_OMIT_EMPTY),
	FIELD(186, task, spreads, "spreads", FIELD_OMIT_EMPTY),
	FIELD(104, task, dormant, "dormant", FIELD_OMIT_EMPTY),
	FIELD(105, task, reservation, "reservation", FIELD_OMIT_EMPTY),
	FIELD(38, task, stands_in, "stands_in", FIELD_OMIT_EMPTY),
	FIELD(187, task, makes_way, "makes_way", FIELD_OMIT_EMPTY),
	FIELD(161, task, first_file, "first_file", FIELD_OMIT_EMPTY),
	FIELD_OBJ(162, task, kept, "kept", FIELD_OMIT_EMPTY, log_span_fields),
	FIELD(163, task, log_objects, "log_objects", FIELD_OMIT_EMPTY),
	FIELD(164, task, log_complete, "log_complete", FIELD_OMIT_EMPTY),
	FIELD(112, task, log_error, "log_error", FIELD_OMIT_EMPTY),
	FIELD_OBJ(97, task, compose, "compose", FIELD_OMIT_EMPTY, task_compose_fields),
	FIELD(131, task, listening, "listening", FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(task, unknown),
	FIELD_END,
};

const struct field task_listens_fields[] = {
	FIELD(1, task_listens, id, "id", 0),
	FIELD(2, task_listens, surveyed, "surveyed", 0),
	FIELD(3, task_listens, ports, "ports", 0),
	FIELD(4, task_listens, listening, "listening", 0),
	FIELD(5, task_listens, busy, "busy", 0),
	FIELD(6, task_listens, lingers, "lingers", 0),
	FIELD_END,
};

const struct field service_put_fields[] = {
	FIELD(1, service_put, id, "id", 0),
	FIELD(2, service_put, version, "version", 0),
	FIELD(3, service_put, rollback, "rollback", 0),
	FIELD_OBJ(4, service_put, spec, "spec", 0, service_spec_fields),
	FIELD_OBJ(5, service_put, template, "template", 0, task_template_fields),
	FIELD(244, service_put, keep_revisions, "keep_revisions", 0),
	FIELD_END,
};

const struct field service_stored_fields[] = {
	FIELD(1, service_stored, id, "ID", FIELD_OMIT_EMPTY),
	FIELD(2, service_stored, warnings, "Warnings", FIELD_NULL_EMPTY),
	FIELD_END,
};

const struct field task_release_fields[] = {
	FIELD(1, task_release, revision, "revision", 0),
	FIELD(2, task_release, except, "except", 0),
	FIELD_END,
};

static const struct field service_load_fields[] = {
	FIELD(1, service_load, service, "service", 0),
	FIELD(2, service_load, percent, "percent", 0),
	FIELD(3, service_load, active, "active", 0),
	FIELD_END,
};

const struct field service_loads_fields[] = {
	FIELD_LIST(1, service_loads, of, "of", 0, service_load_fields, struct service_load),
	FIELD_END,
};

const struct field swarm_set_fields[] = {
	FIELD(1, swarm_set, active, "active", 0),
	FIELD_END,
};

const char *update_state_name(int64_t state)
{
	static const char *const names[] = {
		"",
		"updating",
		"paused",
		"completed",
		"rollback_started",
		"rollback_paused",
		"rollback_completed",
	};

	return state >= 0 && state <= ROLLBACK_COMPLETED ? names[state] : "";
}

const char *run_state_name(int64_t state)
{
	static const char *const names[] = { "scheduled", "running", "failing", "succeeded",
		                             "failed" };

	return state >= 0 && state <= RUN_FAILED ? names[state] : "";
}

const char *task_state_name(int64_t state)
{
	static const char *const names[] = {
		"pending", "preparing", "starting", "running",  "complete",
		"failed",  "shutdown",  "rejected", "orphaned",
	};

	return state >= 0 && state <= TASK_ORPHANED ? names[state] : "";
}

struct str service_key(struct arena *a, struct str account, struct str id)
{
	return key_make(a, KEY_SERVICE, account, id);
}

struct str task_key(struct arena *a, struct str account, struct str service, struct str id)
{
	return key_make(a, KEY_TASK, account, service, id);
}

struct str task_template_key(struct arena *a, const struct service *s, struct str hash)
{
	return key_make(a, KEY_TASK_TEMPLATE, s->account, s->id, hash);
}

struct str task_name(struct arena *a, const struct service *s, const struct task *t)
{
	struct str slot = mode_is_global(s->spec.mode)
	                          ? t->node
	                          : arena_printf(a, "%lld", (long long)t->slot);

	return arena_printf(a, "%.*s.%.*s.%.*s", STR_ARG(s->spec.name), STR_ARG(slot),
	                    STR_ARG(t->id));
}
