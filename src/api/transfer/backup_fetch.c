/* Only the job of the backup schedule has the key and can reach the destination. So one more
 * container of that job fetches a volume (tool/backup/agent.c). */
#include "api/transfer/restores.h"

#include "api/handler.h"
#include "api/service/services.h"
#include "base/budget.h"
#include "model/author.h"
#include "model/backup_schedule.h"
#include "os/fd.h"

#include <errno.h>

#define FETCH_S (24 * 3600)

enum { ARG_AGENT, ARG_ACTION, ARG_DEST, ARG_OBJECT, ARGS };

static int template_read(struct req *r, struct container *out, struct err *e)
{
	struct task_template stored = { 0 };
	auto_view t = { 0 };
	struct service job;

	if (api_view(r, &t, e) || service_find(r, &t, STR(BACKUP_JOB), &job, e) ||
	    view_get(&t, &r->arena, task_template_key(&r->arena, &job, job.spec.template),
	             task_template_fields, &stored, e) < 0)
		return -1;
	*out = stored.container;
	if (out->args.n != ARGS)
		return err_set(e, EINVAL,
		               "the service " BACKUP_JOB
		               " was changed by hand; repeat `triton backup schedule DEST`");
	return 0;
}

int backup_agent_run(struct req *r, struct container *c, int timeout_s, struct str *said,
                     struct err *e)
{
	const struct stream_call call = { c->id, c->account, .stdout_ = true, .stderr_ = true,
		                          .stream = true };
	char *text = arena_alloc(&r->arena, ERR_MSG_MAX);
	auto_fd fd =
		api_stream(r, c->node, OP_ATTACH, stream_call_fields, &call, NODE_TIMEOUT_MS, e);
	ssize_t n;

	if (fd < 0 || api_container_start(r, c, e))
		return -1;
	stream_set_timeout(fd, timeout_s);
	budget_rest();
	n = fd_read_full(fd, text, ERR_MSG_MAX - 1);
	if (n <= 0)
		return err_set(e, EIO, "the destination does not answer; check its address");
	*said = str_make(text, strcspn(text, "\r\n"));
	return 0;
}

static int fetch(struct req *r, struct str object, int64_t *taken_ns, struct err *e)
{
	struct container_create create = { 0 };
	struct container c = { 0 };
	struct str said = STR("");
	int rc;

	if (template_read(r, &create.c, e))
		return -1;
	create.c.args.v[ARG_ACTION] = STR(BACKUP_AGENT_FETCH);
	create.c.args.v[ARG_OBJECT] = object;
	create.c.author = STR(AUTHOR_ACCOUNT);
	create.c.config.hostname = STR_NONE;
	create.c.config.tty = true;
	create.c.host.auto_remove = true;
	if (api_command(r, CMD_CONTAINER_CREATE, container_create_fields, &create, container_fields,
	                &c, e))
		return -1;
	rc = backup_agent_run(r, &c, FETCH_S, &said, e);
	remove_and_wait(r, &c, true, true, &(struct err){ 0 });
	if (!rc && (!str_starts(said, STR(BACKUP_CHECK_FOUND)) ||
	            !str_to_i64(str_drop(said, strlen(BACKUP_CHECK_FOUND)), taken_ns)))
		return err_set(e, EINVAL, "%.*s", STR_ARG(said));
	return rc;
}

int backup_fetch(struct req *r, struct volume_restore *restore, struct err *e)
{
	struct principal own = { .login = STR(OPERATOR_ACCOUNT), .operator_ = true, .local = true };
	struct req job = { .listener = r->listener, .principal = &own };
	struct volume v = { 0 };
	int rc;

	if (api_volume_find(r, restore->volume, &v, e))
		return -1;
	rc = fetch(&job,
	           arena_printf(&job.arena, "%.*s/%.*s/%lld/%.*s", STR_ARG(v.account),
	                        STR_ARG(v.name), (long long)v.created.ns,
	                        STR_ARG(restore->snapshot)),
	           &restore->taken.ns, e);
	arena_release(&job.arena);
	return rc ? err_wrap(e, "fetch it from the backup") : 0;
}
