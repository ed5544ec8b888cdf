#include "model/project/operation.h"

#include "base/clock.h"
#include "base/find.h"
#include "codec/json_format.h"
#include "model/keys.h"

/* --- records --- */

static const struct field checkout_fields[] = {
	FIELD(1, operation_checkout, live, "live", FIELD_REQUIRED),
	FIELD(2, operation_checkout, version, "version", 0),
	FIELD(3, operation_checkout, changes, "changes", 0),
	FIELD(4, operation_checkout, digest, "digest", 0),
	FIELD(5, operation_checkout, deleted, "deleted", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static const struct field directory_fields[] = {
	FIELD(1, operation_directory, path, "path", FIELD_REQUIRED),
	FIELD(2, operation_directory, uid, "uid", 0),
	FIELD(3, operation_directory, gid, "gid", 0),
	FIELD_END,
};

const struct field operation_request_fields[] = {
	FIELD_OBJ(1, operation_request, deploy, "deploy", 0, deploy_begin_fields),
	FIELD(2, operation_request, timeout_ms, "timeout_ms", 0),
	FIELD(3, operation_request, volumes, "volumes", 0),
	FIELD(4, operation_request, untouched, "untouched", 0),
	FIELD(5, operation_request, https_ports, "https_ports", 0),
	FIELD_LIST(8, operation_request, checkouts, "checkouts", 0, checkout_fields,
	           struct operation_checkout),
	FIELD(9, operation_request, origin, "origin", 0),
	FIELD(10, operation_request, overwrites, "overwrites", 0),
	FIELD(11, operation_request, folder, "folder", 0),
	FIELD(12, operation_request, prune, "prune", 0),
	FIELD_OBJ(13, operation_request, restore, "restore", FIELD_OMIT_EMPTY,
	          project_restore_fields),
	FIELD_OBJ(14, operation_request, copy, "copy", FIELD_OMIT_EMPTY, project_copy_fields),
	FIELD(15, operation_request, copy_writer, "copy_writer", FIELD_OMIT_EMPTY),
	FIELD_LIST(16, operation_request, copy_directories, "copy_directories", FIELD_OMIT_EMPTY,
	           directory_fields, struct operation_directory),
	FIELD(17, operation_request, failover, "failover", FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(operation_request, unknown),
	FIELD_END,
};

static const struct field step_fields[] = {
	FIELD(1, operation_step, service, "service", 0),
	FIELD(2, operation_step, name, "name", 0),
	FIELD(3, operation_step, action, "action", 0),
	FIELD(4, operation_step, state, "state", 0),
	FIELD(5, operation_step, version, "version", 0),
	FIELD(6, operation_step, is_sent, "is_sent", 0),
	FIELD(7, operation_step, restarts, "restarts", 0),
	FIELD(8, operation_step, in_the_way, "in_the_way", 0),
	FIELD(9, operation_step, keeps_networks, "keeps_networks", 0),
	FIELD(10, operation_step, keeps_routes, "keeps_routes", 0),
	FIELD(11, operation_step, is_last, "is_last", 0),
	FIELD(12, operation_step, existed, "existed", 0),
	FIELD(13, operation_step, ran, "ran", 0),
	FIELD(14, operation_step, had_open_port, "had_open_port", 0),
	FIELD(15, operation_step, had_closed_port, "had_closed_port", 0),
	FIELD(16, operation_step, newest_task, "newest_task", 0),
	FIELD(17, operation_step, task, "task", 0),
	FIELD(18, operation_step, message, "message", 0),
	FIELD_END,
};

static const struct field line_fields[] = {
	FIELD(1, operation_line, time, "time", 0),
	FIELD(2, operation_line, kind, "kind", 0),
	FIELD(3, operation_line, text, "text", FIELD_SECRET),
	FIELD(4, operation_line, task, "task", 0),
	FIELD_END,
};

static const struct field done_fields[] = {
	FIELD(1, operation_done, snapshots, "snapshots", 0),
	FIELD(2, operation_done, stopped, "stopped", 0),
	FIELD(3, operation_done, created, "created", 0),
	FIELD(4, operation_done, wrote_files, "wrote_files", 0),
	FIELD_KEEP_UNKNOWN(operation_done, unknown),
	FIELD_END,
};

#define PROGRESS_HEAD                                                      \
	FIELD(1, operation_progress, phase, "phase", 0),                   \
		FIELD(2, operation_progress, error, "error", 0),           \
		FIELD(3, operation_progress, as_account, "as_account", 0), \
		FIELD(4, operation_progress, snapshot, "snapshot", 0),     \
		FIELD(5, operation_progress, has_begun, "has_begun", 0)

static const struct field progress_head_fields[] = { PROGRESS_HEAD, FIELD_END };

const struct field operation_progress_fields[] = {
	PROGRESS_HEAD,
	FIELD(6, operation_progress, activity, "activity", 0),
	FIELD(7, operation_progress, release, "release", 0),
	FIELD_LIST(8, operation_progress, steps, "steps", 0, step_fields, struct operation_step),
	FIELD(9, operation_progress, checked_out, "checked_out", 0),
	FIELD(10, operation_progress, refreshed, "refreshed", 0),
	FIELD(11, operation_progress, answered, "answered", 0),
	FIELD(12, operation_progress, snapshots, "snapshots", 0),
	FIELD(14, operation_progress, warnings, "warnings", 0),
	FIELD_LIST(15, operation_progress, log, "log", 0, line_fields, struct operation_line),
	FIELD(16, operation_progress, lines_dropped, "lines_dropped", 0),
	FIELD(30, operation_progress, removed, "removed", 0),
	FIELD_OBJ(31, operation_progress, done, "done", FIELD_NO_JSON, done_fields),
	FIELD_LIST(32, operation_progress, failed, "failed", FIELD_NO_JSON, step_fields,
	           struct operation_step),
	FIELD_KEEP_UNKNOWN(operation_progress, unknown),
	FIELD_END,
};

static const struct field author_fields[] = {
	FIELD(1, operation_author, login, "login", 0),
	FIELD(2, operation_author, user_id, "user_id", 0),
	FIELD(3, operation_author, key, "key", 0),
	FIELD(4, operation_author, roles, "roles", 0),
	FIELD(5, operation_author, actor, "actor", 0),
	FIELD(6, operation_author, address, "address", 0),
	FIELD_END,
};

#define OPERATION_HEAD                                                                          \
	FIELD(1, operation, account, "account", 0), FIELD(2, operation, project, "project", 0), \
		FIELD(3, operation, number, "number", 0), FIELD(4, operation, kind, "kind", 0), \
		FIELD(5, operation, target, "target", 0),                                       \
		FIELD(6, operation, fingerprint, "fingerprint", 0),                             \
		FIELD(7, operation, client, "client", 0),                                       \
		FIELD_OBJ(8, operation, author, "author", 0, author_fields),                    \
		FIELD(9, operation, began, "began", 0),                                         \
		FIELD(10, operation, ended, "ended", FIELD_OMIT_EMPTY),                         \
		FIELD(11, operation, node, "node", 0), FIELD(12, operation, term, "term", 0),   \
		FIELD(13, operation, version, "version", 0),                                    \
		FIELD(14, operation, cancelled_by, "cancelled_by", 0),                          \
		FIELD(15, operation, watched, "watched", 0),                                    \
		FIELD(16, operation, dismissed, "dismissed", 0)

const struct field operation_head_fields[] = {
	OPERATION_HEAD,
	FIELD_OBJ(17, operation, progress, "progress", 0, progress_head_fields),
	FIELD_END,
};

const struct field operation_fields[] = {
	OPERATION_HEAD,
	FIELD_OBJ(17, operation, progress, "progress", 0, operation_progress_fields),
	FIELD_KEEP_UNKNOWN(operation, unknown),
	FIELD_END,
};

const struct field operation_begin_fields[] = {
	FIELD(1, operation_begin, project, "project", FIELD_NO_JSON),
	FIELD(2, operation_begin, holder, "holder", FIELD_REQUIRED),
	FIELD(3, operation_begin, kind, "kind", FIELD_REQUIRED),
	FIELD(4, operation_begin, fingerprint, "fingerprint", 0),
	FIELD_OBJ(5, operation_begin, request, "request", 0, operation_request_fields),
	FIELD_OBJ(6, operation_begin, author, "author", FIELD_NO_JSON, author_fields),
	FIELD_END,
};

const struct field operation_fence_fields[] = {
	FIELD(1, operation_fence, project, "project", 0),
	FIELD(2, operation_fence, number, "number", 0),
	FIELD(3, operation_fence, term, "term", 0),
	FIELD_END,
};

const struct field operation_report_fields[] = {
	FIELD_OBJ(1, operation_report, fence, "fence", 0, operation_fence_fields),
	FIELD_OBJ(2, operation_report, progress, "progress", 0, operation_progress_fields),
	FIELD_END,
};

const struct field operation_command_fields[] = {
	FIELD_OBJ(1, operation_command, fence, "fence", 0, operation_fence_fields),
	FIELD(2, operation_command, cmd, "cmd", 0),
	FIELD(3, operation_command, payload, "payload", 0),
	FIELD_END,
};

const struct field operation_mark_fields[] = {
	FIELD(1, operation_mark, project, "project", FIELD_NO_JSON),
	FIELD(2, operation_mark, number, "number", FIELD_NO_JSON),
	FIELD(3, operation_mark, cancelled, "cancelled", 0),
	FIELD(4, operation_mark, watched, "watched", 0),
	FIELD(5, operation_mark, dismissed, "dismissed", 0),
	FIELD_END,
};

/* The keys of a project's operations sort by their numbers. */
struct str operation_key(struct arena *a, struct str account, struct str project, int64_t number)
{
	return key_make(a, KEY_OPERATION, account, project,
	                arena_printf(a, "%012lld", (long long)number));
}

struct str operation_request_key(struct arena *a, struct str account, struct str project)
{
	return key_make(a, KEY_OPERATION_REQUEST, account, project);
}

struct str operation_holder(struct arena *a, const struct operation *op)
{
	return arena_printf(a, "operation %lld, a %s by %.*s", (long long)op->number,
	                    operation_noun(op->kind), STR_ARG(op->author.login));
}

/* --- kinds and phases --- */

#define BIT(phase) (1u << (phase))
#define ROLLOUT    (BIT(PHASE_ROLLING_OUT) | BIT(PHASE_CHECKING) | BIT(PHASE_FINISHING))

static const struct kind {
	const char *name;
	unsigned before, after; /* its phases on each side of the point of no return */
} kinds[OPERATION_KINDS] = {
	{ "", 0, 0 },
	[OPERATION_DEPLOY] = { "deploy",
	                       BIT(PHASE_VERIFYING) | BIT(PHASE_COPYING) | BIT(PHASE_SAVING) |
	                               ROLLOUT,
	                       0 },
	[OPERATION_ROLLBACK] = { "rollback", BIT(PHASE_VERIFYING) | BIT(PHASE_SAVING) | ROLLOUT,
	                         0 },
	[OPERATION_RESTORE] = { "restore",
	                        BIT(PHASE_STAGING) | BIT(PHASE_STOPPING) | BIT(PHASE_SAVING) |
	                                BIT(PHASE_SWITCHING),
	                        BIT(PHASE_INSTALLING) | ROLLOUT },
	[OPERATION_SNAPSHOT] = { "snapshot", BIT(PHASE_SAVING), 0 },
	[OPERATION_REMOVE] = { "remove", 0, BIT(PHASE_REMOVING) },
	[OPERATION_FAILOVER] = { "failover", BIT(PHASE_GATHERING) | BIT(PHASE_REPLICATING), 0 },
};

static const struct kind *kind_of(int64_t kind)
{
	return &kinds[kind > 0 && kind < OPERATION_KINDS ? kind : 0];
}

static bool is_among(unsigned phases, int64_t phase)
{
	return phase > 0 && phase < OPERATION_PHASES && phases & BIT(phase);
}

static bool has_phase(int64_t kind, int64_t phase)
{
	return is_among(kind_of(kind)->before | kind_of(kind)->after | BIT(PHASE_DONE), phase);
}

int64_t operation_phase_after(int64_t kind, int64_t phase)
{
	while (++phase < PHASE_DONE && !has_phase(kind, phase))
		;
	return phase;
}

bool operation_may_go_back(int64_t kind, int64_t phase)
{
	return is_among(kind_of(kind)->before, phase);
}

bool operation_may_pass(int64_t kind, int64_t from, int64_t to)
{
	if (from >= PHASE_DONE)
		return false;
	if (to == from || to == PHASE_FAILED)
		return true;
	if (from == PHASE_GOING_BACK)
		return to == PHASE_GONE_BACK;
	if (to == PHASE_GOING_BACK)
		return operation_may_go_back(kind, from);
	return to > from && has_phase(kind, to);
}

/* --- names --- */

static const char *name_in(const char *const *names, int64_t count, int64_t index)
{
	return index >= 0 && index < count ? names[index] : "";
}

const char *operation_kind_name(int64_t kind)
{
	return kind_of(kind)->name;
}

const char *operation_noun(int64_t kind)
{
	if (kind == OPERATION_FAILOVER)
		return "change of failover";
	return kind == OPERATION_REMOVE ? "removal" : operation_kind_name(kind);
}

int64_t operation_kind_named(struct str name)
{
	for (int64_t kind = 1; kind < OPERATION_KINDS; kind++)
		if (str_is(name, kinds[kind].name))
			return kind;
	return 0;
}

const char *operation_phase_name(int64_t phase)
{
	static const char *const names[OPERATION_PHASES] = {
		"",          "verifying",   "copying",     "staging",  "stopping",  "saving",
		"switching", "installing",  "rolling-out", "checking", "finishing", "removing",
		"gathering", "replicating", "going-back",  "done",     "gone-back", "failed",
	};

	return name_in(names, OPERATION_PHASES, phase);
}

const char *step_action_name(int64_t action)
{
	static const char *const names[STEP_ACTIONS] = { "unchanged", "create", "update",
		                                         "restart",   "run",    "remove" };

	return name_in(names, STEP_ACTIONS, action);
}

/* --- as the API shows it --- */

static struct str time_text(struct arena *a, struct field_time time)
{
	char text[RFC3339_MAX];

	return arena_str(a, clock_rfc3339(time.ns, text));
}

static void steps_print(struct buf *b, const struct operation_steps *steps)
{
	static const char *const states[STEP_STATES] = { "waiting", "begun", "begun", "started",
		                                         "ready",   "done",  "failed" };

	for (const struct operation_step *s = steps->v; s < steps->v + steps->n; s++)
		json_printf(b,
		            "%s{'name':'%.*s','service':'%.*s','action':'%s','state':'%s',"
		            "'message':'%.*s','task':'%.*s'}",
		            s == steps->v ? "" : ",", STR_ARG(s->name), STR_ARG(s->service),
		            step_action_name(s->action), name_in(states, STEP_STATES, s->state),
		            STR_ARG(s->message), STR_ARG(s->task));
}

/* In the end, a step that has failed says more than the one that has undone it. */
static struct operation_steps steps_shown(struct arena *a, const struct operation *op)
{
	const struct operation_progress *p = &op->progress;
	struct operation_steps all = { 0 };

	if (!operation_has_ended(op))
		return p->steps;
	for (size_t i = 0; i < p->failed.n; i++)
		ARENA_APPEND(a, &all, p->failed.v[i]);
	for (const struct operation_step *s = p->steps.v; s < p->steps.v + p->steps.n; s++)
		if (s->state == STEP_FAILED || !FIND_BY(&p->failed, service, s->service))
			ARENA_APPEND(a, &all, *s);
	return all;
}

static void log_print(struct buf *b, struct arena *a, const struct operation_progress *p,
                      struct operation_view view)
{
	static const char *const line_kinds[LINE_KINDS] = { "news", "detail", "output", "job-end" };
	const char *comma = "";

	for (size_t i = 0; i < p->log.n; i++) {
		const struct operation_line *line = &p->log.v[i];

		if (p->lines_dropped + (int64_t)i < view.first ||
		    (line->kind == LINE_OUTPUT && !view.with_output))
			continue;
		json_printf(b, "%s{'time':'%.*s','kind':'%s','text':'%.*s','task':'%.*s'}", comma,
		            STR_ARG(time_text(a, line->time)),
		            name_in(line_kinds, LINE_KINDS, line->kind), STR_ARG(line->text),
		            STR_ARG(line->task));
		comma = ",";
	}
}

struct str operation_json(struct arena *a, const struct operation *op, struct operation_view view)
{
	const struct operation_progress *p = &op->progress;
	const struct operation_steps steps = steps_shown(a, op);
	auto_buf b = BUF_INIT(8 * OPERATION_PROGRESS_MAX);

	json_printf(&b,
	            "{'number':%lld,'kind':'%s','phase':'%s','version':%lld,'node':'%.*s',"
	            "'author':'%.*s','cancelled_by':'%.*s','target':%lld,'fingerprint':'%.*s',"
	            "'watched':%s,'dismissed':%s,'began':'%.*s',",
	            (long long)op->number, operation_kind_name(op->kind),
	            operation_phase_name(p->phase), (long long)op->version, STR_ARG(view.node),
	            STR_ARG(op->author.login), STR_ARG(op->cancelled_by), (long long)op->target,
	            STR_ARG(op->fingerprint), JSON_BOOL_ARG(op->watched),
	            JSON_BOOL_ARG(op->dismissed), STR_ARG(time_text(a, op->began)));
	if (operation_has_ended(op))
		json_printf(&b, "'ended':'%.*s',", STR_ARG(time_text(a, op->ended)));
	json_printf(&b,
	            "'activity':'%.*s','error':'%.*s','has_begun':%s,'release':%lld,"
	            "'snapshot':'%.*s','snapshots':%s,'warnings':%s,"
	            "'lines':%lld,'steps':[",
	            STR_ARG(p->activity), STR_ARG(p->error), JSON_BOOL_ARG(p->has_begun),
	            (long long)p->release, STR_ARG(p->snapshot), json_strings(a, p->snapshots).p,
	            json_strings(a, p->warnings).p,
	            (long long)p->lines_dropped + (long long)p->log.n);
	steps_print(&b, &steps);
	json_printf(&b, "],'log':[");
	log_print(&b, a, p, view);
	buf_puts(&b, "]}");
	return arena_str(a, buf_as_str(&b));
}
