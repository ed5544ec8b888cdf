/* Only the job of the backup schedule has the key and can reach the destination. So one more
 * container of that job fetches a volume, images or objects (tool/backup/agent.c). */
#include "api/volume/restores.h"

#include "api/handler.h"
#include "api/service/services.h"
#include "base/budget.h"
#include "model/account/author.h"
#include "model/backup/backup.h"
#include "model/backup/backup_schedule.h"
#include "os/fd.h"
#include "store/image/image_census.h"

#include <errno.h>
#include <sys/param.h>

#define FETCH_S        (24 * 3600)
#define IMAGES_AT_ONCE 100

enum { ARG_AGENT, ARG_ACTION, ARG_DEST, ARG_OBJECT, ARGS };

static int template_read(struct req *r, struct container *out, struct err *e)
{
	struct task_template stored = { 0 };
	struct backup_status status = { 0 };
	const struct former_backups *former = &status.scheduled.former;
	auto_view t = { 0 };
	struct service job;

	if (api_view(r, &t, e) || service_find(r, &t, STR(BACKUP_JOB), &job, e) ||
	    view_get(&t, &r->arena, task_template_key(&r->arena, &job, job.spec.template),
	             task_template_fields, &stored, e) < 0 ||
	    view_get(&t, &r->arena, STR(KEY_BACKUP), backup_status_fields, &status, e) < 0)
		return -1;
	*out = stored.container;
	if (out->args.n != ARGS || out->secrets.n != 1)
		return err_set(e, EINVAL,
		               "the service " BACKUP_JOB
		               " was changed by hand; repeat `triton backup schedule DEST`");
	if (former->secret.n) {
		out->args.v[ARG_DEST] = former->dest;
		out->secrets.v[0].id = former->secret;
		out->secrets.v[0].revision = 1;
	}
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

/* The backup has the job's own image too, but cannot be read without it. */
static int failure_explain(struct req *r, const struct container *agent, struct err *e)
{
	struct image_census census;
	auto_view t = { 0 };
	struct err unknown;

	if (api_view(r, &t, &unknown) || image_census_take(&t, &r->arena, &census, &unknown))
		return -1;
	for (size_t i = 0; i < census.images.n; i++) {
		const struct census_image *image = &census.images.v[i];

		if (str_is(image->account, OPERATOR_ACCOUNT) &&
		    str_eq(image->id, agent->image_id) && census.nodes.n > 1 && !image->copies)
			return err_set(e, e->code,
			               "no active node has the image " BACKUP_IMAGE
			               ", which reads the backups; first load it, as root on a "
			               "manager: triton system update --force");
	}
	return -1;
}

static int fetch(struct req *r, const char *action, struct str object, int64_t *number,
                 struct err *e)
{
	struct container_create create = { 0 };
	struct container c = { 0 };
	struct str said = STR("");
	int rc;

	if (template_read(r, &create.c, e))
		return -1;
	create.c.args.v[ARG_ACTION] = str_of(action);
	create.c.args.v[ARG_OBJECT] = object;
	create.c.author = STR(AUTHOR_ACCOUNT);
	create.c.config.hostname = STR_NONE;
	create.c.config.tty = true;
	create.c.host.auto_remove = true;
	if (api_command(r, CMD_CONTAINER_CREATE, container_create_fields, &create, container_fields,
	                &c, e))
		return failure_explain(r, &create.c, e);
	rc = backup_agent_run(r, &c, FETCH_S, &said, e);
	remove_and_wait(r, &c, true, true, &(struct err){ 0 });
	if (!rc && (!str_starts(said, STR(BACKUP_CHECK_FOUND)) ||
	            !str_to_i64(str_drop(said, strlen(BACKUP_CHECK_FOUND)), number)))
		return err_set(e, EINVAL, "%.*s", STR_ARG(said));
	return rc ? failure_explain(r, &create.c, e) : 0;
}

int backup_fetch(struct req *r, struct volume_restore *restore, struct err *e)
{
	struct principal own = { .login = STR(OPERATOR_ACCOUNT), .operator_ = true, .local = true };
	struct req job = { .listener = r->listener, .principal = &own };
	struct volume v = { 0 };
	int64_t taken_ns = 0;
	int rc;

	if (api_volume_find(r, restore->volume, &v, e))
		return -1;
	rc = fetch(&job, BACKUP_AGENT_FETCH,
	           arena_printf(&job.arena, "%.*s/%.*s/%lld/%.*s%s%.*s", STR_ARG(v.account),
	                        STR_ARG(v.name), (long long)volume_id(&v),
	                        STR_ARG(restore->snapshot), restore->backup.n ? "/" : "",
	                        STR_ARG(restore->backup)),
	           &taken_ns, e);
	arena_release(&job.arena);
	if (rc)
		return err_wrap(e, "fetch it from the backup");
	/* Without a name, the time may be that of a backup by hand. Older agents round theirs. */
	if (!restore->backup.n && taken_ns < restore->taken.ns)
		return err_set(e, EINVAL,
		               "the schedule's last backup is older than the one that was "
		               "announced; an operator can restore either with %s",
		               volume_copy_manual_remedy(&r->arena, v.account, v.name).p);
	restore->taken.ns = taken_ns ?: restore->taken.ns;
	return 0;
}

static int lost_images_read(struct req *r, struct strs *out, struct err *e)
{
	struct image_census census;
	auto_view t = { 0 };

	if (api_view(r, &t, e) || image_census_take(&t, &r->arena, &census, e))
		return -1;
	for (size_t i = 0; i < census.images.n; i++) {
		const struct census_image *image = &census.images.v[i];

		if (image->wanted && !image->copies)
			strs_add(&r->arena, out,
			         arena_printf(&r->arena, "%.*s/%.*s", STR_ARG(image->account),
			                      STR_ARG(image->id)));
	}
	return 0;
}

int backup_fetch_images(struct req *r, struct images_restored *out, struct err *e)
{
	struct principal own = { .login = STR(OPERATOR_ACCOUNT), .operator_ = true, .local = true };
	struct req job = { .listener = r->listener, .principal = &own };
	struct strs lost = { 0 };
	int rc = lost_images_read(r, &lost, e);

	*out = (struct images_restored){ .lost = (int64_t)lost.n };
	for (size_t i = 0; !rc && i < lost.n; i += IMAGES_AT_ONCE) {
		struct strs some = { lost.v + i, MIN(lost.n - i, IMAGES_AT_ONCE) };
		int64_t count = 0;

		rc = fetch(&job, BACKUP_AGENT_IMAGES, strs_join(&job.arena, &some, ','), &count, e);
		out->restored += count;
	}
	arena_release(&job.arena);
	return rc ? err_wrap(e, "fetch %zu lost images from the scheduled backup", lost.n) : 0;
}

int backup_fetch_objects(struct req *r, struct err *e)
{
	struct principal own = { .login = STR(OPERATOR_ACCOUNT), .operator_ = true, .local = true };
	struct req job = { .listener = r->listener, .principal = &own };
	struct backup_status status = { 0 };
	int rc;

	if (api_get(r, STR(KEY_BACKUP), backup_status_fields, &status, e) < 0)
		return -1;
	if (!status.scheduled.place.repository.n || !backup_last_scheduled(&status).n)
		return 0;
	rc = fetch(&job, BACKUP_AGENT_BLOBS, backup_last_scheduled(&status), &(int64_t){ 0 }, e);
	arena_release(&job.arena);
	return rc;
}
