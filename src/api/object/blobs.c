/* What the replicated state says of blobs and holders, and commands to change it. */
#include "api/object/blobs.h"

#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/log.h"
#include "codec/rec.h"
#include "model/node/room.h"
#include "model/object/bucket.h"
#include "store/view_records.h"

#include <errno.h>

#define COMMAND_MS 30000

static int holder_read(struct view_txn *t, struct arena *a, const struct storage *settings,
                       struct holder *h, struct err *e)
{
	struct str disk_key = key_make(a, KEY_DISK, h->id);
	struct str room_key = key_make(a, KEY_ROOM, h->id);
	struct blob_disk disk = { 0 };
	struct node_room room = { 0 };
	int reported = view_get(t, a, disk_key, blob_disk_fields, &disk, e);

	if (reported < 0 || (!h->up && view_get(t, a, room_key, node_room_fields, &room, e) < 0))
		return -1;
	if (reported)
		h->free = disk.free;
	h->pressure = (enum disk_pressure)disk.pressure;
	h->overdue = !h->up && (agreed_known_ns() - room.lost_since.ns) / NS_PER_SECOND >=
	                               settings->repair_after_s;
	h->failing |= holder_is_failing(h->id);
	return 0;
}

bool bucket_is_writable(struct view_txn *t, struct arena *a, struct str id)
{
	struct bucket b = { 0 };

	return view_get(t, a, key_make(a, KEY_BUCKET, id), bucket_public_fields, &b, NULL) > 0 &&
	       !b.inherited;
}

int storage_view_read(struct view_txn *t, struct arena *a, struct storage_view *out, struct err *e)
{
	struct nodes nodes = { 0 };
	struct cluster dc = { 0 };
	int found;

	*out = (struct storage_view){ .settings = STORAGE_DEFAULTS };
	found = view_get(t, a, STR(KEY_STORAGE), storage_fields, &out->settings, e);
	if (found < 0 || view_cluster(t, a, &dc, e) < 0 || view_nodes(t, a, &nodes, e))
		return -1;
	if (out->settings.bucket.n && !bucket_is_writable(t, a, out->settings.bucket))
		out->settings.bucket = STR_NONE;
	out->generation = dc.generation.n ? dc.generation : dc.id;
	for (size_t i = 0; i < nodes.n; i++) {
		struct holder *h = holders_add(a, &out->holders, &nodes.v[i]);

		if (h && holder_read(t, a, &out->settings, h, e))
			return -1;
	}
	return 0;
}

int storage_view_get(struct objects o, struct storage_view *out, struct err *e)
{
	auto_view t = { 0 };

	return view_begin(o.api->view, &t, e) ? -1 : storage_view_read(&t, o.a, out, e);
}

int blob_groups_read(struct view_txn *t, struct arena *a, struct blob_groups *out, struct err *e)
{
	return view_list(t, a, STR(KEY_GROUP "/"), blob_group_fields, sizeof(*out->v), out, e);
}

/* The parts of a deleted object stay a while for its readers. Nobody misses those. */
static int64_t count_lost_deleted(struct view_txn *t, const struct holders *holders)
{
	auto_records all = view_keys(t, STR(KEY_EXPIRY "/"), NULL);
	int64_t lost = 0;

	while (view_keys_next(&all)) {
		struct str id = str_drop(all.name, (size_t)(str_rfind(all.name, '/') + 1));
		struct blob whole = { 0 };

		view_get(t, &all.a, blob_key(&all.a, id), blob_fields, &whole, NULL);
		for (size_t i = 0; i < whole.parts.n; i++) {
			auto_arena a = ARENA_INIT;
			struct str key = blob_key(&a, whole.parts.v[i].id);
			struct blob part = { 0 };

			lost += view_get(t, &a, key, blob_fields, &part, NULL) == 1 &&
			        !part.copies.expendable &&
			        placement_judge(holders, &part.copies).health == BLOB_LOST;
		}
	}
	return lost;
}

int storage_health_read(struct view_txn *t, struct storage_health *out, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct blob_groups groups;
	struct storage_view s;

	if (storage_view_read(t, &a, &s, e) || blob_groups_read(t, &a, &groups, e))
		return -1;
	*out = (struct storage_health){ .objects = s.settings.objects };
	for (const struct blob_group *g = groups.v; g < groups.v + groups.n; g++) {
		struct verdict v = placement_judge(&s.holders, &g->copies);

		out->bytes += g->bytes * v.readable;
		if (g->copies.expendable)
			continue;
		out->degraded += v.health == BLOB_DEGRADED ? g->blobs : 0;
		out->unavailable += v.health == BLOB_UNAVAILABLE ? g->blobs : 0;
		out->lost += v.health == BLOB_LOST ? g->blobs : 0;
	}
	if (out->lost)
		out->lost -= count_lost_deleted(t, &s.holders);
	return 0;
}

int storage_get(struct objects o, struct str key, const struct field *f, void *out, struct err *e)
{
	auto_view t = { 0 };

	return view_begin(o.api->view, &t, e) ? -1 : view_get(&t, o.a, key, f, out, e);
}

int blob_get(struct objects o, struct str id, struct blob *out, struct err *e)
{
	int found;

	*out = (struct blob){ 0 };
	found = storage_get(o, blob_key(o.a, id), blob_fields, out, e);
	if (!found)
		return err_set(e, ENOENT, "the object was deleted or replaced meanwhile");
	return found < 0 ? -1 : 0;
}

int storage_command(struct objects o, struct str login, int cmd, const struct field *f,
                    const void *in, const struct field *of, void *out, struct err *e)
{
	struct command_call call = {
		.cmd = (uint32_t)cmd,
		.account = login.n ? login : STR(OPERATOR_ACCOUNT),
		.operator_ = !login.n,
		.payload = rec_encode_arena(o.a, f, in),
	};
	struct command_done done = { 0 };
	struct ipc_call c = {
		.op = OP_COMMAND,
		.in_fields = command_call_fields,
		.in = &call,
		.out_fields = command_done_fields,
		.out = &done,
		.timeout_ms = COMMAND_MS,
	};

	if (ipc_call(o.api->state, o.a, &c, e))
		return -1;
	view_notify(o.api->view, done.revision);
	return out && done.payload.n ? rec_decode(o.a, done.payload, of, out, e) : 0;
}

int blob_record(struct objects o, enum blob_verb verb, struct str holder, struct str id,
                struct err *e)
{
	struct blob_change in = { verb, holder, { &id, 1 } };

	return storage_command(o, STR_NONE, CMD_BLOB_CHANGE, blob_change_fields, &in, NULL, NULL,
	                       e);
}

void blob_report(struct objects o, struct str holder, struct str id, const struct err *why)
{
	struct err ignored;

	if (blob_is_damaged(why) && blob_record(o, BLOB_SUSPECT, holder, id, &ignored) == 0)
		log_warn("a copy of a blob is damaged", L("blob", id), L("node", holder),
		         L("err", (const char *)why->msg));
}
