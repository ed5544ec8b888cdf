/* Puts an archive that was copied into a container into the state
 * (model/container/initial_files.h). */
#include "api/container/create_steps.h"

#include "base/log.h"
#include "base/rand.h"
#include "model/service/secrets_key.h"

#include <errno.h>

static int send_chunks(struct req *r, struct initial_chunk chunk, const struct buf *tar,
                       struct err *e)
{
	if (!buf_ok(tar))
		return err_set(e, EFBIG, "the archive is larger than %d MiB",
		               INITIAL_BYTES_MAX >> 20);
	for (struct str rest = buf_as_str(tar); !chunk.last; chunk.index++) {
		struct str plain = str_head(rest, INITIAL_CHUNK_BYTES);

		rest = str_drop(rest, plain.n);
		chunk.last = !rest.n;
		if (secret_seal(&r->arena, api_of(r)->sealer, plain, &chunk.data, e) ||
		    api_command(r, CMD_INITIAL_FILES_ADD, initial_chunk_fields, &chunk, NULL, NULL,
		                e))
			return -1;
	}
	return 0;
}

int initial_files_keep(struct req *r, const struct archive_call *call, struct str node,
                       const struct buf *tar, struct err *e)
{
	const struct initial_chunk head = {
		.id = call->id,
		.node = node,
		.archive = rand_hex(&r->arena, INITIAL_ID_DIGITS),
		.sealed = true,
		.path = call->path,
		.no_overwrite_dir_non_dir = call->no_overwrite_dir_non_dir,
		.copy_uid_gid = call->copy_uid_gid,
	};

	if (send_chunks(r, head, tar, e) == 0)
		return 0;
	if (e->code != EFBIG)
		return err_wrap(e, "the files were copied, but not saved for a reschedule");
	log_warn("copied files tie a container to its node", L("id", call->id), L("why", e->msg));
	return api_command(r, CMD_INITIAL_FILES_TIE, initial_chunk_fields, &head, NULL, NULL, e);
}
