/* The routes by which `triton restore --data` stores what is no blob or image. */
#include "admin/backup/backup_data.h"

#include "admin/admin.h"
#include "api/object/blobs.h"
#include "api/volume/volume_archive.h"
#include "base/clock.h"
#include "base/rand.h"
#include "codec/json.h"
#include "codec/rec.h"
#include "model/backup/backup.h"
#include "model/backup/disk_restore.h"

#include <arpa/inet.h>
#include <errno.h>

#define INSTALL_TRIES 100

/* --- objects --- */

static int description_read(struct req *r, struct object_change *out, struct err *e)
{
	struct source body = backup_request_body(r);
	uint32_t length = 0;
	char *record;

	if (source_read_full(body, &length, 4, e) < 0)
		return -1;
	length = ntohl(length);
	if (length > BACKUP_DESCRIPTION_MAX)
		return err_set(e, EINVAL, "the object's description is too long");
	record = arena_alloc(&r->arena, length);
	if (source_read_full(body, record, length, e) != length)
		return err_set(e, EINVAL, "the object's description is incomplete");
	return rec_decode(&r->arena, str_make(record, length), object_change_fields, out, e);
}

/* The bytes are written as the operator's and then adopted, which no limit of the owner prevents.
 */
static int put_staged(struct req *r, struct object_write w, struct err *e)
{
	struct object_change change;
	struct str path = w.path;
	struct storage_view storage;
	struct account owner = { 0 };
	struct object_path parsed;
	struct holders up = { 0 };

	if (storage_view_get(OBJECTS_OF(r), &storage, e) ||
	    object_path_parse(&r->arena, path, &parsed, e) ||
	    storage_get(OBJECTS_OF(r), key_make(&r->arena, KEY_ACCOUNT, parsed.login),
	                account_fields, &owner, e) < 0)
		return -1;
	for (size_t i = 0; i < storage.holders.n; i++)
		if (storage.holders.v[i].up)
			ARENA_APPEND(&r->arena, &up, storage.holders.v[i]);
	if (placement_possible(&up, owner.group, OBJECT_COPIES_DEFAULT) <
	    placement_possible(&storage.holders, owner.group,
	                       OBJECT_COPIES_DEFAULT)) /* as after a recovery */
		w.copies = 1;
	w.for_account = parsed.login;
	w.path = arena_printf(&r->arena, "/" OPERATOR_ACCOUNT "/stor/triton-backup-%s",
	                      rand_hex(&r->arena, 16).p);
	if (object_stage(OBJECTS_OF(r), &w, backup_request_body(r), &change, e))
		return -1;
	change.path = path;
	return storage_command(OBJECTS_OF(r), STR_NONE, CMD_BLOB_ADOPT, object_change_fields,
	                       &change, NULL, NULL, e);
}

/* One that exists keeps its settings. */
static int put_directory(struct req *r, struct object_change *q, struct err *e)
{
	struct object there;

	if (object_stat(OBJECTS_OF(r), q->path, &there, e) == 0 && there.directory)
		return 0;
	q->conditions = (struct object_conditions){ 0 };
	q->parents = true;
	return object_command(OBJECTS_OF(r), CMD_OBJECT_PUT, q, NULL, e);
}

int admin_backup_object_put(struct req *r, struct err *e)
{
	struct source body = backup_request_body(r);
	struct object_change q = { 0 };
	struct load_answer answer = { 0 };
	struct object_write w;
	int rc;

	if (description_read(r, &q, e))
		return -1;
	w = (struct object_write){
		.path = q.path,
		.flat = q.flat,
		.meta = q.object.meta,
		.conditions = q.conditions,
		.copies = q.object.copies,
		.size = q.object.size,
		.md5 = q.object.md5,
		.parents = true,
	};
	if (req_query_bool(r, "staged"))
		rc = put_staged(r, w, e);
	else
		rc = q.object.directory ? put_directory(r, &q, e)
		                        : object_put(OBJECTS_OF(r), &w, body, NULL, e);
	answer.kept = rc && e->code == ESTALE;
	if ((rc && !answer.kept) || source_drain(body, OBJECT_SIZE_MAX, e) < 0)
		return -1;
	return reply(r, 200, load_answer_fields, &answer, e);
}

/* --- volumes --- */

int admin_backup_volume_create(struct req *r, struct err *e)
{
	struct volume in = { 0 }, out = { 0 };

	if (admin_choose_account(r, e) || req_json(r, volume_fields, &in, e))
		return -1;
	if (api_volume_find(r, in.name, &out, e) == 0)
		return err_set(e, EEXIST, "volume %.*s exists", STR_ARG(in.name));
	return api_volume_create(r, &in, &out, e) ? -1 : reply(r, 201, volume_fields, &out, e);
}

/* --- disks --- */

static int disk_step(struct req *r, struct disk_restore *q, const char *action, struct err *e)
{
	struct disk_restore result = { 0 };

	q->action = str_of(action);
	if (api_command(r, CMD_DISK_RESTORE, disk_restore_fields, q, disk_restore_fields, &result,
	                e))
		return -1;
	q->node = str_is(q->action, "place") ? result.node : q->node;
	return 0;
}

static int keep_alive(struct transfer *t, struct err *e)
{
	return reply_write(t->r, "\n", 1, e);
}

static int disk_fill(struct req *r, struct disk_restore *q, struct err *e)
{
	auto_transfer t = transfer_of(r, (struct transfer_call){ .kind = TRANSFER_DISK,
	                                                         .account = who(r)->login,
	                                                         .id = rand_hex(&r->arena, 32),
	                                                         .volume = q->id });
	struct object archive;

	t.tick = keep_alive;
	if (object_stat(OBJECTS_OF(r), req_query(r, "from"), &archive, e) ||
	    volume_archive_unpack(&t, q->node, &archive, e) || disk_step(r, q, "switch", e))
		return -1;
	for (int tries = 0; transfer_install(&t, q->node, e); clock_sleep_ms(100))
		if (e->code != EAGAIN || ++tries == INSTALL_TRIES) /* the node may not know yet */
			return -1;
	if (disk_step(r, q, "release", e))
		return -1;
	if (req_query_bool(r, "start") && api_command(r, CMD_CONTAINER_START, by_id_fields,
	                                              &(struct by_id){ q->id }, NULL, NULL, e))
		return err_wrap(e, "its disk is back, but it did not start");
	return 0;
}

int admin_backup_disk_put(struct req *r, struct err *e)
{
	struct disk_restore q = { .id = req_var(r, "id") };
	struct load_answer answer = { 0 };
	auto_buf line = BUF_INIT(4096);
	struct err why;

	if (admin_choose_account(r, e) || (disk_step(r, &q, "place", e) && e->code != ENOENT))
		return -1;
	answer.kept = !q.node.n;
	if (answer.kept || !req_query(r, "from").n)
		return reply(r, 200, load_answer_fields, &answer, e);
	if (reply_begin(r, 200, "application/json", e))
		return -1;
	answer.error = disk_fill(r, &q, &why) ? str_of(why.msg) : STR_NONE;
	json_encode(&line, load_answer_fields, &answer);
	return reply_write(r, line.p, line.n, e) ? -1 : reply_end(r, e);
}
