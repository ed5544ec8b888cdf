/* Compares this node's files with the state, one shard at a time. An inventory compares names. A
 * scrub also reads every byte. */
#include "api/object/blobs.h"

#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/map_values.h"
#include "codec/rec.h"
#include "store/view_records.h"

#include <errno.h>
#include <stdlib.h>

#define TICK_MS       1000
#define FAILED_MS     10000
#define SPACE_MS      10000
#define INVENTORY_MS  3600000
#define SHARD_NS      (14 * NS_PER_DAY / BLOB_SHARDS)
#define VERIFY_STEP   (128 * BLOB_BLOCK)
#define ORPHAN_GRACES 5 /* a younger file may be waiting for its commit */

struct scrubber {
	struct api *api;
	struct storage_view storage;      /* while a shard is checked */
	int64_t shard, scrubs, unchecked; /* of the pass that is under way */
	int64_t inventory_ms, space_ms;   /* when the next is due */
};

int blob_verify(struct api *api, struct str holder, struct str id, int64_t size, int64_t rate,
                struct err *e)
{
	int64_t start_ms = clock_mono_ms(), at = 0;
	auto_session s = { 0 };

	do {
		int64_t end = size - at > VERIFY_STEP ? at + VERIFY_STEP : size;
		struct blob_request q = frame_range(id, size, at, end);

		if (blob_request(api, &s, holder, FRAME_VERIFY, &q, e))
			return -1;
		at = end;
		blob_pace(start_ms, at, rate);
	} while (at < size);
	return 0;
}

int blob_label_read(struct objects o, struct str holder, struct str id, struct blob_label *out,
                    struct err *e)
{
	auto_session s = { 0 };

	if (blob_request(o.api, &s, holder, FRAME_STAT, &(struct blob_request){ .id = id }, e))
		return -1;
	return blob_decode(o.a, &s, blob_label_fields, out, e);
}

/* Below the owner's lost+found, at its old path if `nested`. If the owner is gone, the operator's.
 */
static struct str found_path(struct objects o, const struct blob_label *label, struct str id,
                             bool nested)
{
	struct str login = STR(OPERATOR_ACCOUNT), rest = label->path;
	struct account owner = { 0 };
	struct object_path p;
	struct err ignored;
	struct str key; /* one that is no path is left out */

	if ((object_path_parse(o.a, label->path, &p, &ignored) == 0 ||
	     key_path_split(o.a, label->path, &p, &key, &ignored) == 0) &&
	    storage_get(o, key_make(o.a, KEY_ACCOUNT, p.login), account_fields, &owner, &ignored) ==
	            1 &&
	    str_eq(owner.id, label->account_id)) {
		login = p.login;
		rest = str_drop(p.text, login.n + 1);
	}
	if (!nested)
		return arena_printf(o.a, "/%.*s/stor/lost+found.%.*s", STR_ARG(login), STR_ARG(id));
	return arena_printf(o.a, "/%.*s/stor/lost+found%.*s.%.*s", STR_ARG(login), STR_ARG(rest),
	                    STR_ARG(id));
}

/* Names a file whose record was lost in a restore or a recovery. */
static int adopt(struct objects o, const struct blob_label *label, struct str id, struct err *e)
{
	struct object_change in = {
		.object = { .blob = id, .size = label->size, .md5 = label->md5 },
		.conditions.none_match = STR("*"),
		.parents = true,
		.holders = { &o.api->node_id, 1 },
		.sealed = view_newest(o.api->view),
	};

	if (!label->md5.n)
		in.object.parts_etag = late_md5_etag(o.a);
	in.object.copies = label->copies;
	in.object.meta.type = label->type;
	for (int nested = 1; nested >= 0; nested--) {
		in.path = found_path(o, label, id, nested);
		if (storage_command(o, STR_NONE, CMD_BLOB_ADOPT, object_change_fields, &in, NULL,
		                    NULL, e) == 0) {
			log_warn("an object without a name was found", L("path", in.path));
			return 0;
		}
		if (e->code == EAGAIN)
			return -1;
	}
	if (e->code == EEXIST) /* another node was first; the next round adds this copy */
		e->code = EAGAIN;
	return -1;
}

static int check_orphan(struct scrubber *s, struct objects o, const struct blob_file *file,
                        struct err *e)
{
	int64_t wait_ms = (s->storage.settings.grace_s * ORPHAN_GRACES - file->age_s) * 1000;
	struct str self = o.api->node_id;
	struct blob_label label = { 0 };

	if (blob_label_read(o, self, file->id, &label, e) && e->code != EUCLEAN)
		return -1;
	if (label.path.n && !str_eq(label.generation, s->storage.generation) &&
	    !str_starts(label.path, STR("/" EXPENDABLE_LOGIN "/")))
		return adopt(o, &label, file->id, e);
	if (wait_ms <= 0)
		return blob_record(o, BLOB_DISCARD, self, file->id, e);
	if (clock_mono_ms() + wait_ms < s->inventory_ms)
		s->inventory_ms = clock_mono_ms() + wait_ms;
	return 0;
}

static int check_blob(struct scrubber *s, const struct blob_file *file, bool read, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct objects o = { .api = s->api, .a = &a };
	struct str self = s->api->node_id, id = file->id;
	struct blob_garbage garbage = { 0 };
	struct blob b;
	bool trusted;

	if (storage_get(o, garbage_key(&a, self, id), blob_garbage_fields, &garbage, e))
		return 0;
	if (blob_get(o, id, &b, e))
		return e->code == ENOENT ? check_orphan(s, o, file, e) : -1;
	trusted = strs_has(&b.copies.holders, self);
	if (trusted && !read)
		return 0;
	if (!trusted && blob_record(o, BLOB_CLAIM, self, id, e))
		return e->code == EPERM ? 0 : -1; /* a worker's spare copy: it goes with the blob */
	if (blob_verify(s->api, self, id, b.size, s->storage.settings.repair_rate, e) == 0)
		return trusted ? 0 : blob_record(o, BLOB_CONFIRM, self, id, e);
	if (!blob_is_damaged(e))
		return -1;
	if (trusted)
		blob_report(o, self, id, e);
	return 0;
}

/* `files` maps ids to struct blob_file. */
static int list_files(struct objects o, int64_t shard, struct map *files, struct err *e)
{
	struct blob_request q = { .offset = shard };
	auto_session s = { 0 };

	if (blob_request(o.api, &s, o.api->node_id, FRAME_LIST, &q, e))
		return -1;
	while ((s.busy = frame_payload(s.frame).n > 0)) {
		struct blob_file *file = arena_new(o.a, struct blob_file);

		if (blob_decode(o.a, &s, blob_file_fields, file, e) || blob_response(&s, e))
			return -1;
		map_put(files, file->id, file);
	}
	return 0;
}

int shard_list(struct objects o, int64_t shard, const struct map *except, blob_filter_fn *wanted,
               struct strs *ids, struct err *e)
{
	struct str prefix = arena_printf(o.a, KEY_BLOB "/%02x", (unsigned)shard);
	auto_view t = { 0 };

	if (view_begin(o.api->view, &t, e))
		return -1;
	auto_records all = view_keys(&t, prefix, e);

	while (view_keys_next(&all)) {
		struct str id = str_drop(all.key, prefix.n - 2);
		struct blob b = { 0 };

		if (!map_get(except, id) && rec_decode(&all.a, all.val, blob_fields, &b, e) == 0 &&
		    wanted(o.api, &b))
			strs_add(o.a, ids, arena_str(o.a, id));
	}
	return all.failed ? -1 : 0;
}

static bool is_held_here(const struct api *api, const struct blob *b)
{
	return strs_has(&b->copies.holders, api->node_id);
}

/* Fails only for what will pass: one bad file must not stop the scrub. */
static int check_one(struct scrubber *s, const struct blob_file *file, bool read, struct err *e)
{
	if (check_blob(s, file, read, e) == 0 || e->code == ENOENT)
		return 0;
	if (e->code == EAGAIN || e->code == ETIMEDOUT)
		return -1;
	log_failed("a blob cannot be checked", e, L("blob", file->id));
	return 0;
}

static int check_shard(struct scrubber *s, int64_t shard, bool read, struct err *e)
{
	auto_map files = { 0 };
	auto_arena a = ARENA_INIT;
	struct objects o = { .api = s->api, .a = &a };
	struct strs missing = { 0 };
	const struct blob_file *file;

	if (list_files(o, shard, &files, e) || (files.n && api_fresh(s->api, &a, e)) ||
	    storage_view_get(o, &s->storage, e) ||
	    shard_list(o, shard, &files, is_held_here, &missing, e))
		return -1;
	for (size_t i = 0; i < missing.n; i++)
		if (check_one(s, &(struct blob_file){ .id = missing.v[i] }, true, e))
			return -1;
	for (size_t at = 0; (file = map_next_value(&files, &at));)
		if (check_one(s, file, read, e))
			return -1;
	return 0;
}

/* Goes on at the shard where it failed. */
static int check_all(struct scrubber *s, bool read, struct err *e)
{
	if (!s->shard) {
		s->inventory_ms = clock_mono_ms() + INVENTORY_MS;
		s->unchecked = 0;
	}
	for (; s->shard < BLOB_SHARDS; s->shard++)
		if (check_shard(s, s->shard, read, e) ||
		    (read && buckets_scrub(s->api, s->shard, true, &s->unchecked, e)))
			return -1;
	s->shard = 0;
	return 0;
}

static int report(struct scrubber *s, struct objects o, struct blob_disk *disk, bool changed,
                  struct err *e)
{
	auto_session session = { 0 };
	struct blob_disk now = { 0 };

	if (!changed && clock_mono_ms() < s->space_ms)
		return 0;
	if (blob_request(o.api, &session, o.api->node_id, FRAME_SPACE, &(struct blob_request){ 0 },
	                 e) ||
	    blob_decode(o.a, &session, blob_disk_fields, &now, e))
		return -1;
	s->space_ms = clock_mono_ms() + SPACE_MS;
	if (!changed && now.pressure == disk->pressure &&
	    llabs(now.free - disk->free) <= disk->free / 50)
		return 0;
	disk->free = now.free;
	disk->pressure = now.pressure;
	return storage_command(o, STR_NONE, CMD_BLOB_DISK, blob_disk_fields, disk, NULL, NULL, e);
}

static int scrub_step(struct scrubber *s, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct objects o = { .api = s->api, .a = &a };
	struct str key = key_make(&a, KEY_DISK, s->api->node_id);
	struct storage settings = { 0 };
	struct blob_disk disk = { 0 };
	int64_t now = agreed_now_ns();
	int used = storage_get(o, STR(KEY_STORAGE), storage_fields, &settings, e);
	bool requested, due;

	if (used < 0 || storage_get(o, key, blob_disk_fields, &disk, e) < 0)
		return -1;
	requested = disk.scrubs != settings.scrubs;
	due = used && llabs(now - disk.scrubbed.ns) >= SHARD_NS;
	if (s->scrubs != settings.scrubs)
		s->shard = 0;
	s->scrubs = disk.scrubs = settings.scrubs;
	if ((requested || s->shard || clock_mono_ms() >= s->inventory_ms) &&
	    (api_fresh(s->api, &a, e) || check_all(s, requested, e))) {
		if (!s->shard)
			s->inventory_ms = 0;
		return -1;
	}
	if (requested)
		disk.unchecked = s->unchecked;
	if (due) {
		if (check_shard(s, disk.shard, true, e) ||
		    buckets_scrub(s->api, disk.shard, false, &(int64_t){ 0 }, e))
			return -1;
		disk.shard = (disk.shard + 1) % BLOB_SHARDS;
		disk.scrubbed.ns = now;
	}
	return used ? report(s, o, &disk, requested || due, e) : 0;
}

void *blob_scrub_run(void *api)
{
	struct scrubber s = { .api = api };
	struct err e;

	for (;; clock_sleep_ms(TICK_MS)) {
		if (scrub_step(&s, &e) && e.code != EAGAIN) {
			log_failed("blobs cannot be scrubbed", &e);
			clock_sleep_ms(FAILED_MS);
		}
	}
	return NULL;
}
