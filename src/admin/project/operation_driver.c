/* A thread for each operation that this node drives. It runs deploy/run.h over a connection to this
 * very process, so each of its requests is authorized and audited like one of its author.
 *
 * The node that gets the hand-over drives. A driver that loses the quorum just ends. The scan
 * starts the next one, here or, once this node is lost, on the first manager that is up. */
#include "admin/project/operations.h"

#include "api/handler.h"
#include "api/object/blobs.h"
#include "api/project/operations.h"
#include "base/budget.h"
#include "base/clock.h"
#include "base/log.h"
#include "codec/rec.h"
#include "deploy/run.h"
#include "model/backup/backup.h"
#include "os/fd.h"
#include "os/proc.h"
#include "store/project/read.h"
#include "store/view_records.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>

#define DRIVERS_MAX         128 /* on one node; further operations wait */
#define DRIVERS_PER_ACCOUNT 16
#define ERROR_BYTES_MAX     (1 << 20)
#define DOOR_CALL_MS        10000
#define REST_MS             1000 /* before the next driver of the same operation */

struct driver {
	struct run run; /* first, so that its callbacks find the driver */
	struct driver *next;
	struct operation_fence fence;
	bool must_claim, has_outage;
	int64_t seen; /* the revision that its last wait has ended with */
	struct http_client http;
	struct listener listener;
	struct principal account;
	struct req req;
};

static struct {
	struct api *api;
	struct server *server;
	struct door *door;
	pthread_mutex_t lock;
	struct driver *all;
} drivers = { .lock = PTHREAD_MUTEX_INITIALIZER };

void operation_drivers_init(struct api *api, struct server *server, struct door *door)
{
	drivers.api = api;
	drivers.server = server;
	drivers.door = door;
}

/* --- its connections --- */

int operation_connect(struct str account, struct err *e)
{
	int ours, theirs;

	if (fd_socket_pair(SOCK_STREAM, &ours, &theirs, e))
		return -1;
	fd_nonblock(theirs, true);
	server_adopt(drivers.server, drivers.door, theirs, account, STR("operation"));
	return ours;
}

static int api_dial(void *driver, int port, struct err *e)
{
	(void)port;
	return operation_connect(((struct driver *)driver)->account.login, e);
}

static int refusal_read(struct driver *d, int status, struct err *e)
{
	static const struct field fields[] = { FIELD(0, by_name, name, "message", 0), FIELD_END };
	struct by_name said = { STR("the request has failed") };
	auto_arena a = ARENA_INIT;
	struct str body;

	if (http_body(&d->http, &a, ERROR_BYTES_MAX, &body, e) == 0)
		json_decode(&a, body, fields, &said, e);
	return err_set(e, status == 503 ? EAGAIN : EIO, "%.*s", STR_ARG(str_head(said.name, 400)));
}

static int request_open(struct remote *dc, const char *method, struct str target, struct str body,
                        struct err *e)
{
	struct driver *d = (struct driver *)dc;
	auto_arena a = ARENA_INIT;
	struct str headers = arena_printf(&a, OPERATION_HEADER ": %.*s/%.*s/%lld/%lld\r\n%s",
	                                  STR_ARG(d->account.login), STR_ARG(d->fence.project),
	                                  (long long)d->fence.number, (long long)d->fence.term,
	                                  body.n ? "Content-Type: application/json\r\n" : "");
	struct http_head head = { 0 };
	int rc = http_request(&d->http, method, target, headers, body, &head, e);

	d->run.is_denied = head.status == 401 || head.status == 403;
	d->has_outage = rc || head.status == 503;
	return rc ?: head.status >= 400 ? refusal_read(d, head.status, e) : 0;
}

/* This role cannot connect, so the peer role does. */
static int door_dial(void *run, int port, struct err *e)
{
	auto_arena a = ARENA_INIT;
	int fd = -1;
	struct ipc_call call = { .op = OP_DOOR_CONNECT,
		                 .in_fields = revision_fields,
		                 .in = &(struct revision){ .n = port },
		                 .out_fds = &fd,
		                 .out_fds_max = 1,
		                 .timeout_ms = DOOR_CALL_MS };

	(void)run;
	if (ipc_call(drivers.api->peer, &a, &call, e))
		return -1;
	return call.out_nfds ? fd : err_set(e, EIO, "the door cannot be reached");
}

/* --- its record --- */

static int record_follow(struct driver *d, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct operation op;

	if (view_begin(drivers.api->view, &t, e) ||
	    operation_get(object_tree_of(&t, &a), d->account.login, d->fence.project,
	                  d->fence.number, operation_head_fields, &op, e) < 0 ||
	    operation_check_fence(&op, &d->fence, e))
		return -1;
	if (account_is_suspended_in(&t, d->account.login))
		return err_set(e, EAGAIN, "the account is suspended");
	if (op.cancelled_by.n && !d->run.op.cancelled_by.n)
		d->run.op.cancelled_by = run_keep(&d->run, op.cancelled_by);
	return 0;
}

static int progress_report(struct run *r, struct err *e)
{
	struct driver *d = (struct driver *)r;
	int rc = api_command(&d->req, CMD_OPERATION_REPORT, operation_report_fields,
	                     &(struct operation_report){ d->fence, r->op.progress }, NULL, NULL, e);

	arena_release(&d->req.arena);
	return rc || operation_has_ended(&r->op) ? rc : record_follow(d, e);
}

/* It ends early if the state changes, but not so early that a busy data center makes it spin. */
static int change_wait(struct run *r, int ms, struct err *e)
{
	struct driver *d = (struct driver *)r;
	auto_arena a = ARENA_INIT;

	if (d->has_outage && api_fresh(drivers.api, &a, e))
		return -1;
	clock_sleep_ms(ms / 4);
	if (ms)
		view_wait(drivers.api->view, d->seen + 1, ms - ms / 4);
	d->seen = view_newest(drivers.api->view);
	return record_follow(d, e);
}

static int records_load(struct driver *d, struct err *e)
{
	struct run *r = &d->run;
	auto_view t = { 0 };

	if (view_begin(drivers.api->view, &t, e) ||
	    operation_get(object_tree_of(&t, &r->lasting), d->account.login, d->fence.project,
	                  d->fence.number, operation_fields, &r->op, e) < 0 ||
	    operation_check_fence(&r->op, &d->fence, e) ||
	    view_get(&t, &r->lasting,
	             operation_request_key(&r->lasting, r->op.account, r->op.project),
	             operation_request_fields, &r->request, e) < 0)
		return -1;
	r->holder = operation_holder(&r->lasting, &r->op).p;
	return 0;
}

static int claim(struct driver *d, struct err *e)
{
	struct operation op = { 0 };

	if (api_fresh(drivers.api, &d->req.arena, e) ||
	    api_command(&d->req, CMD_OPERATION_CLAIM, operation_fence_fields, &d->fence,
	                operation_head_fields, &op, e))
		return -1;
	d->fence.term = op.term;
	d->run.is_resumed = true;
	log_info("operation resumed", L("account", d->account.login),
	         L("project", d->fence.project), L("number", op.number), L("term", op.term));
	return 0;
}

/* --- its thread --- */

static void driver_free(struct driver *d)
{
	struct driver **at = &drivers.all;

	pthread_mutex_lock(&drivers.lock);
	while (*at != d)
		at = &(*at)->next;
	*at = d->next;
	pthread_mutex_unlock(&drivers.lock);
	http_client_release(&d->http);
	arena_release(&d->req.arena);
	arena_release(&d->run.lasting);
	free(d);
}

static void *driver_main(void *arg)
{
	struct driver *d = arg;
	struct err e = { 0 };
	int rc;

	budget_begin(d->account.login);
	rc = (d->must_claim && claim(d, &e)) || records_load(d, &e) || operation_run(&d->run, &e);
	budget_end();
	if (rc && e.code != ESTALE && e.code != EBUSY) {
		log_failed("operation waits for another driver", &e, L("account", d->account.login),
		           L("project", d->fence.project));
		clock_sleep_ms(REST_MS);
	}
	driver_free(d);
	return NULL;
}

static bool has_room_for(const struct operation *op)
{
	size_t all = 0, own = 0;

	for (const struct driver *d = drivers.all; d; d = d->next, all++) {
		if (!str_eq(d->account.login, op->account))
			continue;
		if (str_eq(d->fence.project, op->project) && d->fence.number == op->number)
			return false;
		own++;
	}
	return all < DRIVERS_MAX && own < DRIVERS_PER_ACCOUNT;
}

static struct driver *driver_new(const struct operation *op, bool must_claim)
{
	struct driver *d = or_die(calloc(1, sizeof *d));
	struct arena *a = &d->run.lasting;

	d->run.dc =
		(struct remote){ a, .http = &d->http, .open = request_open, .is_patient = true };
	d->run.report = progress_report;
	d->run.wait = change_wait;
	d->run.door_dial = door_dial;
	d->fence = (struct operation_fence){ arena_str(a, op->project), op->number, op->term };
	d->must_claim = must_claim;
	d->http = (struct http_client){ .host = STR("node"), .dial = api_dial, .dial_ctx = d };
	d->listener.ctx = drivers.api;
	d->account.login = arena_str(a, op->account);
	d->req = (struct req){ .listener = &d->listener, .principal = &d->account };
	return d;
}

static void driver_start(const struct operation *op, bool must_claim)
{
	struct driver *d = NULL;

	pthread_mutex_lock(&drivers.lock);
	if (drivers.api && has_room_for(op)) {
		d = driver_new(op, must_claim);
		d->next = drivers.all;
		drivers.all = d;
	}
	pthread_mutex_unlock(&drivers.lock);
	if (d && proc_thread(driver_main, d))
		driver_free(d);
}

/* A repeated hand-over may name one that has had a driver. */
void operation_drive(const struct operation *op)
{
	if (op->version == 1 && str_eq(op->node, drivers.api->node_id))
		driver_start(op, false);
}

void operations_scan(struct api *api, struct view_txn *t)
{
	auto_records running = view_keys(t, STR(KEY_OPERATION_REQUEST "/"), NULL);
	auto_arena a = ARENA_INIT;
	struct backup_status backups = { 0 };
	struct nodes all = { 0 };
	struct str account, project;
	struct operation op;
	struct err damaged;

	while (view_keys_next(&running)) {
		if (!all.n &&
		    (view_nodes(t, &a, &all, NULL) ||
		     view_get(t, &a, STR(KEY_BACKUP), backup_status_fields, &backups, NULL) < 0 ||
		     backups.restoring.n))
			return;
		str_cut(running.name, '/', &account, &project);
		if (operation_get(object_tree_of(t, &running.a), account, project, 0,
		                  operation_head_fields, &op, &damaged) > 0 &&
		    !operation_has_ended(&op) && background_drives(api, &all, op.node) &&
		    !account_is_suspended_in(t, account))
			driver_start(&op, true);
	}
}
