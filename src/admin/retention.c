#include "admin/retention.h"

#include "admin/admin.h"
#include "api/object/blobs.h"
#include "api/service/kept_logs.h"
#include "base/size.h"
#include "base/version.h"

static int show(struct req *r, struct err *e)
{
	struct log_retention out = { .size = KEPT_LOG_SIZE_DEFAULT, .days = KEPT_LOG_DAYS };
	struct kept_log log = { 0 };
	struct log_segment oldest;
	int found = storage_get(OBJECTS_OF(r), key_make(&r->arena, KEY_KEPT_LOG, who(r)->login),
	                        kept_log_fields, &log, e);

	if (found < 0 || log_segment_find(OBJECTS_OF(r), who(r)->login, 0, false, &oldest, e) < 0)
		return -1;
	if (found)
		out.size = log.size;
	out.used = log.bytes;
	out.since = oldest.began;
	return reply(r, 200, log_retention_fields, &out, e);
}

int admin_retention_show(struct req *r, struct err *e)
{
	return admin_choose_account(r, e) ?: show(r, e);
}

int admin_retention_set(struct req *r, struct err *e)
{
	struct kept_log in = { 0 };

	if (size_parse(req_query(r, "size"), &in.size, e) || admin_choose_account(r, e) ||
	    records_need(r, RECORDS_KEPT_LOGS, "keeping logs", e) ||
	    api_command(r, CMD_LOG_RETENTION, kept_log_fields, &in, NULL, NULL, e))
		return -1;
	return show(r, e);
}
