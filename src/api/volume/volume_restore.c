/* `docker volume create -o from=SNAPSHOT`. The volume is recorded first, so that its name and quota
 * are taken, and is held until its files are verified and in place. */
#include "api/volume/volume_snapshots.h"

#include "api/handler.h"
#include "api/object/archive.h"
#include "api/volume/volume_archive.h"
#include "base/rand.h"
#include "model/node/group.h"
#include "model/volume/drbd_volume.h"

#include <errno.h>
#include <sys/socket.h>

#define QUOTA_MAX (INT64_C(1) << 50)

/* The one that is named, else this one, else any that is active. */
static int choose_node(struct req *r, struct volume *v, struct err *e)
{
	const struct str *named = pairs_get(&v->options, STR("node"));
	struct nodes all = { 0 };
	struct account owner = { 0 };
	bool lacks_drbd = false;

	if (api_nodes(r, &all, e) || api_get(r, key_make(&r->arena, KEY_ACCOUNT, who(r)->login),
	                                     account_fields, &owner, e) < 0)
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		const struct node *n = &all.v[i];

		if (!node_is_open_to(n, &owner))
			continue;
		if (v->node.n && volume_has_two_copies(&v->options) && !str_is(n->drbd, DRBD_READY))
			continue;
		if (named ? str_eq(*named, n->name) || str_eq(*named, n->id)
		          : !v->node.n || lacks_drbd || str_eq(n->id, api_of(r)->node_id)) {
			v->node = n->id;
			lacks_drbd =
				volume_has_two_copies(&v->options) && !str_is(n->drbd, DRBD_READY);
		}
	}
	if (!v->node.n && named)
		return err_set(e, EINVAL, "there is no active node %.*s",
		               STR_ARG(str_head(*named, 64)));
	return v->node.n ? 0
	                 : err_set(e, EBUSY, "every node is drained or lost, or in another group");
}

/* An archive that the owner has uploaded again may have no headers. */
int64_t volume_archive_quota(const struct object *o)
{
	const struct str *text = pairs_get(&o->meta.headers, STR(SNAPSHOT_QUOTA_HEADER));
	int64_t bytes;

	if (text && str_to_i64(*text, &bytes) && bytes >= 1 << 20 && bytes <= QUOTA_MAX)
		return bytes;
	return 2 * o->size + (INT64_C(25) << 30);
}

/* Each send returns 1 if the receiver has stopped reading, whose answer then says why. */
static int send_plain(struct transfer *t, const struct object *o, struct err *e)
{
	auto_reader *reader = object_open(OBJECTS_OF(t->r), who(t->r)->login, o, 0, o->size, e);
	struct str bytes;
	int rc = reader ? 0 : -1;

	while (!rc && (rc = object_next(reader, &bytes, e)) == 1) {
		t->status.progress.done += (int64_t)bytes.n;
		rc = transfer_send(t, bytes, e);
	}
	return rc;
}

/* `held`: the receiver's note, which is the id of a packed blob (volume/copy/copy.h). */
static int send_packed(struct transfer *t, const struct object *o, struct str held, struct err *e)
{
	struct objects objects = OBJECTS_OF(t->r);
	auto_archive *from = held.n ? archive_open(objects, who(t->r)->login, o, held, e) : NULL;
	struct copy_frame f;
	struct str bytes;
	int rc;

	if (!from) {
		held = STR_NONE;
		from = archive_open(objects, who(t->r)->login, o, held, e);
	}
	if (!from || archive_next(from, &f, e))
		return -1;
	archive_check_late(from);
	f.path = t->call.reuse ? o->blob : STR_NONE;
	f.data = held;
	rc = transfer_send_frame(t, &f, e);
	while (!rc && (rc = archive_bytes(from, &(int64_t){ 0 }, &bytes, e)) == 0 && bytes.n) {
		t->status.progress.done += (int64_t)bytes.n;
		rc = transfer_send(t, bytes, e);
	}
	return rc;
}

/* `out` gets the data of the next COPY_VERIFIED. */
static int await_answer(struct transfer *t, struct str *out, struct err *e)
{
	struct copy_stream answers = copy_stream_of(t->stream);
	struct copy_frame f = { 0 };
	int rc = 0;

	while (!rc && f.type != COPY_VERIFIED)
		rc = copy_stream_get(&answers, &f, e);
	*out = arena_str(&t->r->arena, f.data);
	copy_stream_release(&answers);
	return rc;
}

int volume_archive_unpack(struct transfer *t, struct str node, const struct object *archive,
                          struct err *e)
{
	struct str held = STR_NONE;

	if (transfer_start_receiver(t, node, e))
		return -1;
	stream_set_timeout(t->stream, TRANSFER_STALL_MS / 1000);
	if (t->call.reuse && await_answer(t, &held, e))
		return -1;
	if (held.n && str_eq(held, archive->blob))
		return 0;
	t->status.progress.total = archive->size;
	if ((object_is_packed(OBJECTS_OF(t->r), archive) ? send_packed(t, archive, held, e)
	                                                 : send_plain(t, archive, e)) < 0)
		return -1;
	shutdown(t->stream, SHUT_WR);
	return await_answer(t, &held, e);
}

static int fill(struct req *r, const struct volume *v, const struct object *o, struct err *e)
{
	const struct transfer_call call = { TRANSFER_RESTORE, v->account, rand_hex(&r->arena, 32),
		                            v->created.ns,    v->name,    false };
	auto_transfer t = transfer_of(r, call);

	return volume_archive_unpack(&t, v->node, o, e) ? -1 : transfer_install(&t, v->node, e);
}

int api_volume_restore(struct req *r, struct volume *in, struct volume *out, struct err *e)
{
	struct volume_snapshot s;
	struct object archive;
	struct err ignored;

	if (who(r)->user.n)
		return err_set(e, EPERM,
		               "only the account itself may restore a snapshot, not its users");
	if (api_volume_snapshot_find(r, *pairs_get(&in->options, STR("from")), &s, e) ||
	    object_stat(OBJECTS_OF(r), s.path, &archive, e) || choose_node(r, in, e))
		return -1;
	in->hold = STR(HOLD_RESTORE);
	in->disk = volume_archive_quota(&archive);
	in->arriving = archive.size;
	if (api_command(r, CMD_VOLUME_CREATE, volume_fields, in, volume_fields, out, e))
		return -1;
	if (fill(r, out, &archive, e)) {
		api_command(r, CMD_VOLUME_RESTORED, volume_fields, out, NULL, NULL, &ignored);
		return err_wrap(e, "cannot restore %.*s@%.*s", STR_ARG(s.volume), STR_ARG(s.name));
	}
	out->hold = STR_NONE;
	return api_command(r, CMD_VOLUME_RESTORED, volume_fields, out, NULL, NULL, e);
}
