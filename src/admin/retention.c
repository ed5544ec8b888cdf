/* /triton/v1/retention: how much of its services' logs an account keeps. */
#include "admin/routes.h"

#include "api/object/blobs.h"
#include "base/size.h"
#include "base/version.h"
#include "model/kept_log.h"

int admin_retention_show(struct req *r, struct err *e)
{
	struct kept_log log = { 0 };
	int found = admin_choose_account(r, e)
	                    ?: storage_get(OBJECTS_OF(r),
	                                   key_make(&r->arena, KEY_KEPT_LOG, who(r)->login),
	                                   kept_log_fields, &log, e);

	if (!found)
		log.size = KEPT_LOG_SIZE_DEFAULT;
	return found < 0 ? -1 : reply(r, 200, kept_log_fields, &log, e);
}

int admin_retention_set(struct req *r, struct err *e)
{
	struct kept_log in = { 0 };

	if (size_parse(req_query(r, "size"), &in.size, e) || admin_choose_account(r, e) ||
	    records_need(r, RECORDS_KEPT_LOGS, "keeping logs", e) ||
	    api_command(r, CMD_LOG_RETENTION, kept_log_fields, &in, NULL, NULL, e))
		return -1;
	return admin_retention_show(r, e);
}
