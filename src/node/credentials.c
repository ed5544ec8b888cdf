/* Opens for the api role the secret of an access key or a bucket, and nothing else that is sealed.
 */
#include "node/handlers.h"

#include "model/account/sealed_credential.h"
#include "model/service/secrets_key.h"
#include "node/container/start_steps.h"

#include <errno.h>

int op_credential_open(struct ipc_req *r, void *in, struct err *e)
{
	const struct node_role *n = r->ctx;
	const struct sealed_credential *q = in;
	struct credential_record it = { 0 };
	auto_view t = { 0 };
	struct str val, plain;
	int found = view_begin(n->view, &t, e) ?: view_get_raw(&t, r->arena, q->key, &val, e);

	if (found < 0 || (found && credential_decode(r->arena, q->key, val, &it, e)))
		return -1;
	if (!found || !str_eq(*it.sealed, q->sealed) || !sealed_size(q->sealed))
		return err_set(e, EAGAIN, "the key has just changed; try again");
	if (secret_unseal(n, r->arena, *it.sealed, &plain, e))
		return -1;
	ipc_reply(r, text_reply_fields, &(struct text_reply){ plain }, NULL, 0);
	secret_wipe((char *)plain.p, plain.n);
	return 0;
}
