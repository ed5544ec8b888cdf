/* Hands an operation over to the data center, and says what has become of it. */
#include "tool/deploy/deploy.h"

#include "base/clock.h"
#include "tool/tty.h"

#include <errno.h>

#define OUTAGE_MS 60000
#define RETRY_MS  500

struct operation_request deploy_request(struct deploy *d)
{
	struct operation_request q = {
		.deploy = { .inputs.json = d->inputs ? json_print(d->a, d->inputs) : STR_NONE,
		            .release = d->release },
		.timeout_ms = d->timeout_ms,
		.untouched = d->dc.untouched,
		.origin = str_of(d->dc.origin),
		.overwrites = d->overwrites,
		.folder = d->folder_id,
		.prune = d->prune,
	};

	JSON_EACH (service, json_at(d->project.compose, "services"))
		if (*own_https_port(d, service->name))
			pairs_add(d->a, &q.https_ports, str_of(service->name),
			          str_of(own_https_port(d, service->name)));
	return q;
}

int operation_mark(struct deploy *d, int64_t number, const char *mark, struct err *e)
{
	struct str target =
		project_target(&d->dc, arena_printf(d->a, "/operations/%lld", (long long)number).p);

	return remote_send(&d->dc, "POST", target, json_make(d->a, "{'%s':true}", mark), e) ? 0
	                                                                                    : -1;
}

/* --- its end --- */

const char *operation_outcome(const struct json *op)
{
	static const char *const of_success[OPERATION_KINDS] = {
		[OPERATION_DEPLOY] = "deployed",  [OPERATION_ROLLBACK] = "deployed",
		[OPERATION_RESTORE] = "restored", [OPERATION_SNAPSHOT] = "taken",
		[OPERATION_REMOVE] = "removed",   [OPERATION_FAILOVER] = "changed",
	};
	int64_t kind = operation_kind_named(str_of(json_text(op, "kind")));

	if (json_is(op, "phase", "done"))
		return of_success[kind] ?: "done";
	return json_is(op, "phase", "gone-back") && json_has(op, "has_begun") &&
	                       kind <= OPERATION_ROLLBACK
	               ? "rolled-back"
	               : "failed";
}

const char *operation_undo_label(const struct json *restore)
{
	return json_text(restore, "snapshot");
}

static void services_end_show(struct deploy *d, const struct json *op)
{
	const char *name = d->project.name;
	bool restores = json_is(op, "kind", "restore");
	struct err unknown;

	d->dc.is_patient = true;
	if (!json_has(op, "has_begun") || remote_read(&d->dc, &unknown))
		return;
	if (json_is(op, "phase", "done"))
		d->addresses = show_addresses(d);
	else if (!restores && json_has(op, "release") && d->dc.history.state.record.previous)
		deploy_say(d, "To return to release %lld: triton deploy --rollback -p %s",
		           (long long)d->dc.history.state.record.previous, name);
	if (!restores && !json_is(op, "phase", "done"))
		show_snapshots(d);
	if (restores && !json_is(op, "phase", "gone-back") && *operation_undo_label(op))
		deploy_say(d, "To undo this: triton project restore %s %s", name,
		           operation_undo_label(op));
}

static void failover_end_show(struct deploy *d)
{
	struct err unknown;
	const struct json *now = remote_get(&d->dc, d->a, project_target(&d->dc, ""), &unknown);

	if (now)
		deploy_say(d, "Failover is %s for %s%s%s", json_has(now, "failover") ? "on" : "off",
		           d->project.name, json_has(now, "standby") ? "; its standby is " : "",
		           json_text(now, "standby"));
}

static int end_show(struct deploy *d, struct err *e)
{
	const struct json *op = d->operation;
	bool is_done = json_is(op, "phase", "done");

	tty_on_interruption(NULL);
	JSON_EACH (warning, json_at(op, "warnings"))
		note(&d->findings, "%s", warning->text);
	if (json_is(op, "kind", "failover"))
		failover_end_show(d);
	else
		services_end_show(d, op);
	if (is_done && json_is(op, "kind", "snapshot"))
		deploy_say(d, "To go back to it: triton project restore %s %s", d->project.name,
		           json_text(op, "snapshot"));
	if (is_done && json_is(op, "kind", "remove"))
		deploy_say(d, "%s is removed", d->project.name);
	return is_done ? 0
	               : err_set(e, EIO, "%s", table_clean(d->a, str_of(json_text(op, "error"))).p);
}

static int follow(struct deploy *d, int64_t number, struct err *e)
{
	if (d->served)
		return d->served->number = number, 0;
	if (operation_watch(d, number, e))
		return -1;
	if (json_is(d->operation, "kind", "rollback") && !json_has(d->operation, "watched"))
		operation_mark(d, number, "watched", &(struct err){ 0 });
	return end_show(d, e);
}

static void interruption_expect(struct deploy *d, int64_t number)
{
	tty_on_interruption(
		arena_printf(d->a,
	                     "\nOperation %lld goes on. `triton project wait %s` follows it, and "
	                     "`triton project cancel %s` makes it go back.\n",
	                     (long long)number, d->project.name, d->project.name)
			.p);
}

int deploy_follow(struct deploy *d, int64_t number, struct err *e)
{
	const struct operation *op = &d->dc.history.last;

	interruption_expect(d, number);
	lock_release(d);
	deploy_say(d, "Operation %lld, a %s by %.*s, %s", (long long)number,
	           operation_noun(op->kind), STR_ARG(op->author.login),
	           op->ended.ns ? "has ended" : "is under way");
	return follow(d, number, e);
}

/* --- the hand-over --- */

/* The data center knows a repeated request by the holder of the lock. */
static const struct json *begin_send(struct deploy *d, const struct operation_begin *q,
                                     struct err *e)
{
	int64_t until_ms = clock_mono_ms() + OUTAGE_MS;
	auto_buf b = BUF_INIT(SIZE_MAX);
	const struct json *body, *answer;

	json_encode(&b, operation_begin_fields, q);
	body = json_parse(d->a, buf_as_str(&b), NULL);
	while (!(answer = remote_send(&d->dc, "POST", project_target(&d->dc, "/operations"), body,
	                              e)) &&
	       remote_is_outage(e) && clock_mono_ms() < until_ms) {
		http_client_release(&d->admin.http);
		clock_sleep_ms(RETRY_MS);
	}
	return answer;
}

int deploy_hand_over(struct deploy *d, enum operation_kind kind, struct operation_request *q,
                     struct err *e)
{
	const struct operation_begin begin = { .holder = str_of(d->lock.token),
		                               .kind = str_of(operation_kind_name(kind)),
		                               .fingerprint = d->fingerprint,
		                               .request = *q };
	const struct json *answer;

	tty_on_interruption(
		"\nInterrupted during the hand-over; `triton project show` says whether "
		"an operation has begun.\n");
	if (!(answer = begin_send(d, &begin, e)))
		return err_wrap(e, "%s",
		                remote_is_outage(e) ? "the operation may not have begun"
		                                    : "no service has changed");
	interruption_expect(d, json_int(answer, "number"));
	deploy_say(d, "Operation %s has begun; it goes on if this command is interrupted",
	           json_text(answer, "number"));
	lock_release(d);
	return follow(d, json_int(answer, "number"), e);
}
