/* Keeps a container's initial files (model/container/initial_files.h), or ties it to its node. */
#include "model/container/initial_files.h"

#include "model/service/secrets_key.h"
#include "store/cmd.h"
#include "store/record.h"

#include <errno.h>

/* The other half stays free for records, or copies could keep the account from creating any. */
#define ACCOUNT_SHARE (ACCOUNT_HELD_MAX / 2)

static int load_container(struct command_env *c, const struct initial_chunk *q,
                          struct container *ct, struct err *e)
{
	if (container_load(c, q->id, ct, e))
		return -1;
	if (!str_eq(ct->node, q->node))
		return err_set(e, EBUSY, "container %.*s has moved to another node; copy again",
		               STR_ARG(ct->name));
	return 0;
}

static int check_room(struct command_env *c, const struct container *ct, size_t bytes,
                      struct err *e)
{
	if (ct->initial.bytes + (int64_t)bytes > INITIAL_BYTES_MAX ||
	    ct->initial.archives.n >= INITIAL_ARCHIVES_MAX)
		return err_set(e, EFBIG, "a container keeps at most %d MiB in %d archives",
		               INITIAL_BYTES_MAX >> 20, INITIAL_ARCHIVES_MAX);
	if (txn_held(c->t, c->account) + (int64_t)bytes > ACCOUNT_SHARE)
		return err_set(e, EFBIG, "account %.*s has %lld MiB in the state already",
		               STR_ARG(c->account), ACCOUNT_SHARE >> 20);
	return 0;
}

COMMAND(cmd_initial_files_add)
{
	const struct initial_chunk *q = in;
	size_t bytes = q->sealed ? sealed_size(q->data) : q->data.n;
	struct container ct = { 0 };

	if (q->archive.n != INITIAL_ID_DIGITS || q->index < 0 ||
	    q->index >= INITIAL_BYTES_MAX / INITIAL_CHUNK_BYTES || bytes > INITIAL_CHUNK_BYTES)
		return err_set(e, EINVAL, "malformed chunk of an archive");
	if (load_container(c, q, &ct, e) || check_room(c, &ct, bytes, e) ||
	    txn_put(c->t, initial_chunk_key(c->a, &ct, q->archive, q->index), initial_chunk_fields,
	            q, e))
		return -1;
	ct.initial.bytes += (int64_t)bytes;
	if (q->last)
		strs_add(c->a, &ct.initial.archives, q->archive);
	return container_save(c, &ct, e);
}

COMMAND(cmd_initial_files_tie)
{
	struct container ct = { 0 };

	if (load_container(c, in, &ct, e))
		return -1;
	ct.initial.node_only = true;
	pairs_set(c->a, &ct.config.labels, STR(LABEL_INITIAL_FILES), STR("node-only"));
	return container_save(c, &ct, e);
}
