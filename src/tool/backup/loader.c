#include "tool/backup/loader.h"

#include "api/volume/volume_snapshots.h"
#include "base/clock.h"
#include "codec/crypto/pubkey.h"
#include "codec/json.h"
#include "codec/rec.h"
#include "os/fd.h"
#include "tool/backup/expand.h"
#include "tool/table.h"

#include <errno.h>

#define ANSWER_MAX  (16 << 20)
#define POLL_MAX_MS 1000

int load_answer_read(struct admin *c, struct load_answer *out, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str rest, line;

	if (http_body(&c->http, &a, ANSWER_MAX, &rest, e))
		return -1;
	while (str_next(&rest, '\n', &line))
		if (json_decode(&a, line, load_answer_fields, out, NULL) == 0 && out->error.n)
			return err_set(e, EIO, "%.*s", STR_ARG(out->error));
	return 0;
}

static void *upload_run(void *arg)
{
	struct upload *u = arg;

	u->rc = admin_upload(u->c, u->method, u->target, &u->body, &u->err) ||
	        load_answer_read(u->c, &u->answer, &u->err);
	source_drain(source_of_fd(&u->body.fd), SIZE_MAX / 2, &(struct err){ 0 });
	fd_close(&u->body.fd);
	return NULL;
}

int upload_start(struct upload *u, struct admin *c, const char *method, struct str target,
                 int64_t size, struct err *e)
{
	pthread_attr_t attr;
	int ends[2];

	if (fd_pipe_wide(ends, e))
		return -1;
	*u = (struct upload){ c, method, target, { .fd = ends[0], .size = size }, .to = ends[1] };
	pthread_attr_init(&attr);
	pthread_attr_setstacksize(&attr, 1 << 20);
	errno = pthread_create(&u->thread, &attr, upload_run, u);
	return errno ? err_sys(e, "start a thread") : 0;
}

int upload_finish(struct upload *u, int rc, struct err *e)
{
	fd_close(&u->to);
	pthread_join(u->thread, NULL);
	if (rc || u->rc)
		http_client_release(&u->c->http);
	if (!rc && u->rc)
		*e = u->err;
	return rc || u->rc ? -1 : 0;
}

int load_problem(struct inventory *from, const char *kind, struct str name, struct err *e)
{
	auto_arena a = ARENA_INIT;

	err_wrap(e, "%s %.*s was not restored", kind, STR_ARG(name));
	if (!backup_was_rejected(e) && e->code != ENOENT && e->code != EBADMSG)
		return -1;
	backup_problem(from->totals, &a, e);
	return 0;
}

void load_warn_of_older(const char *kind, struct str name, struct str backup)
{
	backup_progress_end();
	fprintf(stderr,
	        "triton: warning: %s %.*s comes from the older backup %.*s, since it or its "
	        "project could not be read later\n",
	        kind, STR_ARG(name), STR_ARG(backup));
}

/* --- objects --- */

static int write_content(struct inventory *from, const struct saved_object *o, int *to,
                         struct err *e)
{
	const struct blob_parts *parts = &o->blob.parts;
	auto_arena a = ARENA_INIT;

	if (!o->object.blob.n)
		return tar_writer_to_fd(to, o->object.data.p, o->object.data.n, e);
	if (o->blob.packed)
		return object_expand(from, &o->blob, *to, e);
	if (!parts->n)
		return inventory_read(from, blob_piece(&a, o->object.blob), tar_writer_to_fd, to,
		                      e);
	for (size_t i = 0; i < parts->n; i++)
		if (inventory_read(from, blob_piece(&a, parts->v[i].id), tar_writer_to_fd, to, e))
			return -1;
	return 0;
}

/* The body begins with the description (admin/backup/backup_data.h). */
static int object_start(struct upload *u, struct admin *c, const char *target,
                        const struct object_change *q, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_buf head = BUF_INIT(BACKUP_DESCRIPTION_MAX);
	struct str description = rec_encode_arena(&a, object_change_fields, q);

	buf_be32(&head, (uint32_t)description.n);
	buf_str(&head, description);
	if (upload_start(u, c, "PUT", str_of(target), -1, e))
		return -1;
	return tar_writer_to_fd(&u->to, head.p, head.n, e) ? upload_finish(u, -1, e) : 0;
}

int load_object(struct admin *c, struct inventory *from, const struct saved_object *o,
                struct str path, bool replace, bool *kept, struct err *e)
{
	const struct object_change q = {
		.path = path,
		.flat = o->flat,
		.object = o->object,
		.conditions.none_match = replace ? STR_NONE : STR("*"),
	};
	struct upload u;

	if (object_start(&u, c, "/triton/v1/backup/objects", &q, e) ||
	    upload_finish(&u, write_content(from, o, &u.to, e), e))
		return -1;
	*kept = u.answer.kept;
	return 0;
}

/* --- volumes and disks --- */

struct str first_format_snapshot(struct arena *a, const struct inventory *from,
                                 const struct volume *v)
{
	return arena_printf(a, "%.*s@triton-backup-%.*s", STR_ARG(v->name),
	                    STR_ARG(from->backup.name));
}

/* It is filed under no volume's own name, where a failover would take it for the latest. The same
 * restore always has the same name, so a repetition finds what an interrupted one has left. */
struct str staged_name(struct arena *a, const struct inventory *from, struct str tree,
                       struct str to)
{
	struct str hash =
		hash_sha256_hex(a, arena_printf(a, "%.*s %.*s", STR_ARG(tree), STR_ARG(to)));

	return arena_printf(a, "triton-backup@%.*s-%.12s", STR_ARG(from->backup.name), hash.p);
}

struct str staged_path(struct arena *a, struct str account, struct str name)
{
	struct str volume, snapshot;

	str_cut(name, '@', &volume, &snapshot);
	return arena_printf(a, "/%.*s/stor/volume-snapshots/%.*s/%.*s", STR_ARG(account),
	                    STR_ARG(volume), STR_ARG(snapshot));
}

int tree_stage(struct admin *c, struct inventory *from, const struct saved_tree *tree,
               const struct saved_object *source, struct str account, struct str name,
               int64_t quota, bool may_stay, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct pair header = { STR(SNAPSHOT_QUOTA_HEADER),
		               arena_printf(&a, "%lld", (long long)quota) };
	struct object_change q = { .object = { .size = -1, .copies = may_stay ? 0 : 1 } };
	struct upload u;

	q.path = staged_path(&a, account, name);
	q.object.meta.headers = (struct pairs){ &header, 1 };
	if (object_start(&u, c, "/triton/v1/backup/objects?staged=1", &q, e))
		return -1;
	if (upload_finish(&u,
	                  source ? write_content(from, source, &u.to, e)
	                         : tree_expand(from, tree, u.to, e),
	                  e) == 0)
		return 0;
	snapshot_discard(c, account, name);
	return -1;
}

void snapshot_discard(struct admin *c, struct str account, struct str snapshot)
{
	auto_arena a = ARENA_INIT;
	struct err ignored;

	backup_call(c, &a, "DELETE",
	            arena_printf(&a, "/triton/v1/snapshots/%.*s?account=%.*s", STR_ARG(snapshot),
	                         STR_ARG(account)),
	            NULL, NULL, &ignored);
}

static struct str restore_target(struct arena *a, const struct volume *v)
{
	return arena_printf(a, "/triton/v1/volumes/%.*s/restore?account=%.*s", STR_ARG(v->name),
	                    STR_ARG(v->account));
}

int volume_await(struct admin *c, struct inventory *from, struct arena *a, const struct volume *v,
                 struct volume_restore *out, struct err *e)
{
	for (int wait_ms = 20;; wait_ms += wait_ms < POLL_MAX_MS ? 10 : 0) {
		arena_release(a);
		*out = (struct volume_restore){ 0 };
		if (backup_call(c, a, "GET", restore_target(a, v), volume_restore_fields, out, e))
			return -1;
		if (!restore_is_running(out))
			return 0;
		backup_progress(from->totals, from->doing);
		clock_sleep_ms(wait_ms);
	}
}

int volume_fill(struct admin *c, struct inventory *from, const struct volume *v,
                struct str snapshot, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct volume_restore r;

	if (backup_call(c, &a, "POST",
	                arena_printf(&a, "%s&snapshot=%s", restore_target(&a, v).p, snapshot.p),
	                NULL, NULL, e) ||
	    volume_await(c, from, &a, v, &r, e))
		return -1;
	if (!r.installed)
		return err_set(e, EIO, "%.*s", STR_ARG(r.error));
	if (r.error.n)
		fprintf(stderr, "triton: warning: volume %.*s/%.*s: %.*s\n", STR_ARG(v->account),
		        STR_ARG(v->name), STR_ARG(table_clean(&a, r.error)));
	return 0;
}
