#include "node/credentials.h"

#include "model/sealed_credential.h"
#include "model/secrets_key.h"
#include "node/node.h"
#include "os/fd.h"

#include <errno.h>

int op_credential_open(struct ipc_req *r, void *in, struct err *e)
{
	const struct node_role *n = r->ctx;
	const struct sealed_credential *q = in;
	struct credential_record it = { 0 };
	auto_view t = { 0 };
	auto_fd file = -1;
	struct str val;
	size_t size;
	char *plain;
	int found = view_begin(n->view, &t, e) ?: view_get_raw(&t, r->arena, q->key, &val, e);

	if (found < 0 || (found && credential_decode(r->arena, q->key, val, &it, e)))
		return -1;
	if (!found || !str_eq(*it.sealed, q->sealed) || !sealed_size(q->sealed))
		return err_set(e, EAGAIN, "the key has just changed; try again");
	file = secrets_open_to_file(n->rt.data, &(struct strs){ it.sealed, 1 }, e);
	if (file < 0)
		return -1;
	size = sealed_size(q->sealed);
	plain = arena_alloc(r->arena, size);
	if (fd_read_full(file, plain, size) != (ssize_t)size)
		return err_sys(e, "read an opened secret");
	ipc_reply(r, text_reply_fields, &(struct text_reply){ str_make(plain, size) }, NULL, 0);
	secret_wipe(plain, size);
	return 0;
}
