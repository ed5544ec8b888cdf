#include "admin/backup/backup_data.h"

#include "api/handler.h"
#include "api/object/blobs.h"
#include "base/budget.h"
#include "base/clock.h"
#include "codec/rec.h"
#include "model/backup/backup.h"
#include "model/backup/backup_schedule.h"
#include "store/view_records.h"

#include <errno.h>
#include <poll.h>
#include <sys/param.h>

/* The client pauses for longer than others may, while restic starts, ends or seeks. */
#define PAUSE_MS   (BACKUP_LEASE_S * 1000)
#define WRITE_STEP (32 << 10) /* fits into a socket that is writable */
#define LOST_PAGE  10000

int admin_backup_status(struct req *r, struct err *e)
{
	struct backup_status s = { 0 };

	if (api_get(r, STR(KEY_BACKUP), backup_status_fields, &s, e) < 0)
		return -1;
	return reply(r, 200, backup_status_fields, &s, e);
}

int admin_backup_step(struct req *r, struct err *e)
{
	struct backup_step q = { 0 };
	struct backup_status before = { 0 };

	if (req_json(r, backup_step_fields, &q, e) ||
	    api_command(r, CMD_BACKUP_STEP, backup_step_fields, &q, backup_status_fields, &before,
	                e))
		return -1;
	return reply(r, 200, backup_status_fields, &before, e);
}

int backup_reply_write(void *ctx, const void *p, size_t n, struct err *e)
{
	struct req *r = ctx;

	for (struct str rest = str_make(p, n); rest.n; rest = str_drop(rest, WRITE_STEP)) {
		budget_rest();
		poll(&(struct pollfd){ .fd = r->conn->fd, .events = POLLOUT }, 1, PAUSE_MS);
		if (reply_write(r, rest.p, MIN(rest.n, WRITE_STEP), e))
			return -1;
	}
	return 0;
}

static int blob_id(struct req *r, struct str *id, struct err *e)
{
	*id = req_var(r, "id");
	return str_is_hex(*id, BLOB_ID_DIGITS) ? 0 : err_set(e, EINVAL, "invalid id of a blob");
}

int admin_backup_blobs_lost(struct req *r, struct err *e)
{
	struct str after = req_query(r, "after");
	struct lost_blobs out = { 0 };
	struct storage_view storage;
	auto_view t = { 0 };

	if (api_view(r, &t, e) || storage_view_read(&t, &r->arena, &storage, e))
		return -1;
	auto_records all = view_keys_from(&t, STR(KEY_BLOB "/"), blob_key(&r->arena, after), e);

	while (out.ids.n < LOST_PAGE && view_keys_next(&all)) {
		struct blob b = { 0 };

		if (rec_decode(&all.a, all.val, blob_fields, &b, e))
			return -1;
		if (!b.parts.n && !str_eq(all.name, after) &&
		    placement_judge(&storage.holders, &b.copies).health == BLOB_LOST)
			strs_add(&r->arena, &out.ids, arena_str(&r->arena, all.name));
	}
	view_records_end(&all);
	view_end(&t);
	return all.failed ? -1 : reply(r, 200, lost_blobs_fields, &out, e);
}

int admin_backup_blob_get(struct req *r, struct err *e)
{
	auto_reader *from = NULL;
	struct str id, bytes;
	int64_t size;
	int rc;

	if (blob_id(r, &id, e) || req_query_i64(r, "size", 0, &size, e))
		return -1;
	from = blob_backup_open(OBJECTS_OF(r), id, size, e);
	if (!from || reply_begin_sized(r, 200, "application/octet-stream", size, e))
		return -1;
	while ((rc = object_next(from, &bytes, e)) > 0)
		if (backup_reply_write(r, bytes.p, bytes.n, e))
			return -1;
	return rc ? -1 : reply_end(r, e);
}

static ssize_t body_read(void *ctx, void *p, size_t n, struct err *e)
{
	struct req *r = ctx;

	r->body_until_ms = clock_mono_ms() + PAUSE_MS;
	return req_body_read(r, p, n, e);
}

struct source backup_request_body(struct req *r)
{
	return (struct source){ body_read, r };
}

int admin_backup_blob_put(struct req *r, struct err *e)
{
	struct source body = backup_request_body(r);
	struct str id;

	if (blob_id(r, &id, e) || blob_backup_restore(OBJECTS_OF(r), id, body, e) ||
	    source_drain(body, OBJECT_SIZE_MAX, e) < 0)
		return -1;
	return reply_empty(r, 204, e);
}
