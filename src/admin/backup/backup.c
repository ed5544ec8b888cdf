/* POST /triton/v1/backup {"point": HEX}: the state, and the CA's key, which serve seals for that
 * P-256 point so that it never lies in this process's memory. */
#include "admin/admin.h"

#include "api/handler.h"
#include "base/agreed_time.h"
#include "base/version.h"
#include "codec/crypto/seal.h"
#include "codec/hex.h"
#include "store/backup/backup.h"

#include <errno.h>

int admin_backup(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	auto_buf out = BUF_INIT(BACKUP_EXPORT_MAX);
	struct api *api = api_of(r);
	struct ca_seal hex = { 0 }, client = { 0 }, sealed = { 0 };
	struct backup_head head = { .version = str_of(triton_version),
		                    .made.ns = agreed_now_ns(),
		                    .node = api->node_id,
		                    .ca_cert = api->ca_pem };

	if (req_json(r, ca_seal_fields, &hex, e))
		return -1;
	if (!hex_decode(&r->arena, hex.point, &client.point) || client.point.n != SEAL_POINT)
		return err_set(e, EINVAL, "point must be an uncompressed P-256 point in hex");
	if (api_role_call(r, api->serve, OP_BACKUP_KEY, ca_seal_fields, &client, ca_seal_fields,
	                  &sealed, 10000, e))
		return -1;
	head.ca_key = sealed.point;
	if (api_view(r, &t, e) || backup_export(&t, &r->arena, &head, &out, e))
		return -1;
	view_end(&t); /* a slow client must not hold a read transaction */
	return reply_text(r, 200, "application/octet-stream", buf_as_str(&out), e);
}
