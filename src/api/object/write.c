/* Writing an object: the bytes go to their holders first, then one command gives them a name. */
#include "api/object/blobs.h"

#include "api/object/transfer.h"
#include "base/budget.h"
#include "base/rand.h"
#include "codec/base64.h"
#include "object/bucket.h"
#include "store/account/disk_holdings.h"

#include <bearssl_hash.h>
#include <errno.h>
#include <sys/param.h>

#define QUOTA_STEP (8 << 20) /* bytes between checks for a limit that has changed */

struct put {
	struct objects o;
	const struct object_write *w;
	struct object_change *change;
	struct source from;
	struct storage_view storage;
	struct account owner;
	struct str group; /* of the workers that may hold it */
	struct object_transfer *transfer;
	struct str path; /* normalized */
	bool part;       /* of an upload: never kept in the entry */
	int64_t copies;  /* that can be made */
	int64_t freed;   /* bytes, by replacing the old object */
	br_md5_context md5;
};

static int size_check(const struct put *p, int64_t size, struct err *e)
{
	int64_t most = p->w->max_size > 0 && p->w->max_size < OBJECT_SIZE_MAX ? p->w->max_size
	                                                                      : OBJECT_SIZE_MAX;

	if (size > most)
		return err_set(e, EFBIG, "the object has more than %lld bytes", (long long)most);
	return 0;
}

/* Its objects count on the nodes' disks too, unless they are in an external bucket. */
static int disk_room_check(struct view_txn *t, struct arena *a, struct str login, struct err *e)
{
	size_t stopped = disk_held_read(object_tree_of(t, a), login, STR_NONE).stopped;
	struct storage settings = { 0 };

	if (!stopped || stopped < view_count(t, STR(KEY_NODE "/")))
		return 0;
	if (view_get(t, a, STR(KEY_STORAGE), storage_fields, &settings, e) < 0)
		return -1;
	if (settings.bucket.n)
		return 0;
	return err_set(e, ENOSPC,
	               "the disks are nearly full, and account %.*s is among those that hold most "
	               "there; delete files or objects",
	               STR_ARG(login));
}

/* Also reserves the bytes, so that the account's other uploads on this node see them. */
static int quota_check(struct put *p, int64_t objects, int64_t size, struct err *e)
{
	int64_t bytes = size * (size > OBJECT_INLINE_MAX ? p->copies : 1);
	struct str login = p->owner.login;
	struct object_usage used = { 0 };
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };

	if (view_begin(p->o.api->view, &t, e) ||
	    object_quota_check(object_tree_of(&t, &a), login, objects, bytes - p->freed, e))
		return -1;
	if (size > OBJECT_INLINE_MAX && disk_room_check(&t, &a, login, e))
		return -1;
	if (!p->owner.limits.storage)
		return 0;
	if (view_get(&t, &a, key_make(&a, KEY_STORED, login), object_usage_fields, &used, e) < 0)
		return -1;
	return transfer_reserve(p->transfer, p->path, bytes, p->freed,
	                        p->owner.limits.storage - used.bytes, e);
}

/* Does a write destroy the object at the end of the walk? */
static bool is_replaced(const struct object_walk *w)
{
	if (!object_walk_end(w) || !object_walk_is_versioned(w))
		return object_walk_end(w);
	return object_walk_bucket(w)->versioning.status == VERSIONING_SUSPENDED &&
	       version_is_null(object_walk_end(w));
}

/* What the leader will check again at the commit. */
static int prepare(struct put *p, struct err *e)
{
	auto_view t = { 0 };
	struct arena *a = p->o.a;
	struct object_tree tree = object_tree_of(&t, a);
	struct object *obj = &p->change->object;
	const struct object *old;
	struct blob replaced = { 0 };
	struct account holder = { 0 };
	struct object_name name = { .path = p->w->path, .flat = p->w->flat };
	struct object_walk w;

	if (size_check(p, p->w->size, e) || view_begin(p->o.api->view, &t, e) ||
	    object_locate(tree, name, false, &w, e) || object_put_check(tree, &w, p->change, e) ||
	    storage_view_read(&t, a, &p->storage, e) ||
	    view_get(&t, a, key_make(a, KEY_ACCOUNT, w.path.login), account_fields, &p->owner, e) <
	            0)
		return -1;
	if (view_get(&t, a,
	             key_make(a, KEY_ACCOUNT,
	                      p->w->for_account.n ? p->w->for_account : object_walk_account(a, &w)),
	             account_fields, &holder, e) < 0)
		return -1;
	p->group = holder.group;
	p->transfer->account = p->owner.login = w.path.login;
	p->path = w.path.text;
	p->part = object_path_in(&w.path, "uploads");
	if (p->part)
		obj->copies = w.chain[w.path.names.n - 1].copies;
	p->copies = p->storage.settings.bucket.n
	                    ? 1
	                    : placement_possible(&p->storage.holders, p->group, obj->copies);
	old = is_replaced(&w) ? object_walk_end(&w) : NULL;
	if (old && old->blob.n &&
	    view_get(&t, a, blob_key(a, old->blob), blob_fields, &replaced, e) < 0)
		return -1;
	if (old)
		p->freed = replaced.links == 1 ? replaced.charged : (int64_t)old->data.n;
	view_end(&t);
	return quota_check(p, !old, p->w->size, e);
}

/* Reads and hashes `n` bytes, or fewer at the end. */
static ssize_t take(struct put *p, char *to, size_t n, struct err *e)
{
	ssize_t got = source_read_full(p->from, to, n, e);

	if (got < 0)
		return -1;
	if (!p->w->late_md5) {
		budget_work();
		br_md5_update(&p->md5, to, (size_t)got);
		budget_rest();
	}
	p->change->object.size += got;
	return size_check(p, p->change->object.size, e) ? -1 : got;
}

static int content_check(struct put *p, struct err *e)
{
	struct object *obj = &p->change->object;
	char *sum = arena_alloc(p->o.a, br_md5_SIZE);

	br_md5_out(&p->md5, sum);
	if (p->w->late_md5)
		obj->parts_etag = late_md5_etag(p->o.a);
	else
		obj->md5 = str_make(sum, br_md5_SIZE);
	obj->checksum = p->w->checksum ? *p->w->checksum : STR_NONE;
	if (p->w->size >= 0 && obj->size != p->w->size)
		return err_set(e, EBADMSG, "%lld bytes were announced, but %lld came",
		               (long long)p->w->size, (long long)obj->size);
	if (p->w->md5.n && !str_eq(p->w->md5, obj->md5))
		return err_set(e, EILSEQ,
		               "the content has MD5 %.*s, not the one that was announced",
		               STR_ARG(base64_encode(p->o.a, obj->md5)));
	return 0;
}

static int stream(struct put *p, struct blob_writer *w, struct str ahead, struct err *e)
{
	char *block = blob_writer_block(w);

	bytes_copy(block, ahead.p, ahead.n);
	for (size_t n = ahead.n;; n = 0) {
		ssize_t got = take(p, block + n, BLOB_BLOCK - n, e);
		int64_t size = p->change->object.size;
		bool unreserved = p->owner.limits.storage && p->w->size < 0;

		if (got < 0)
			return -1;
		if (p->w->size >= 0 && size > p->w->size)
			return err_set(e, EBADMSG, "more than the announced %lld bytes came",
			               (long long)p->w->size);
		if ((unreserved || size % QUOTA_STEP == 0) &&
		    quota_check(p, 0, MAX(size, p->w->size), e))
			return -1;
		n += (size_t)got;
		if (n && blob_writer_send(w, n, e))
			return -1;
		if (n < BLOB_BLOCK)
			return 0;
	}
}

static int bucket_add(struct put *p, struct blob_writer *w, struct err *e)
{
	int64_t size = p->w->size;
	int64_t buffered =
		size >= 0 && size < BUCKET_SEGMENT_BYTES / 2 ? 2 * size : BUCKET_SEGMENT_BYTES;

	if (transfer_take_memory(p->transfer, BUCKET_SESSION_BYTES + (size_t)buffered, e))
		return -1;
	return blob_writer_add_bucket(w, p->storage.settings.bucket, e);
}

static int copies_open(struct put *p, struct blob_writer *w, struct err *e)
{
	struct strs skip = { 0 };

	while ((int64_t)w->holders.n < p->copies)
		if (blob_writer_add(w, &p->storage.holders, &w->holders, &skip, p->o.api->node_id,
		                    p->w->size, e))
			return -1;
	return 0;
}

static int write_blob(struct put *p, struct str ahead, struct err *e)
{
	auto_writer w = { .o = p->o, .id = rand_hex(p->o.a, BLOB_ID_DIGITS) };
	struct object *obj = &p->change->object;
	struct blob_label label = {
		.generation = p->storage.generation,
		.account_id = p->owner.id,
		.path = p->w->path,
		.type = obj->meta.type,
		.copies = obj->copies,
	};

	w.group = p->group;
	w.expendable = str_is(p->owner.login, EXPENDABLE_LOGIN);
	if (p->storage.settings.bucket.n && bucket_add(p, &w, e))
		return -1;
	if (copies_open(p, &w, e)) {
		w.expendable = false;
		if (!p->w->is_fair_share || copies_open(p, &w, e))
			return -1;
	}
	if (stream(p, &w, ahead, e) || content_check(p, e))
		return -1;
	label.size = obj->size;
	label.md5 = obj->md5;
	obj->blob = w.id;
	p->change->holders = w.holders;
	p->change->sealed = view_newest(p->o.api->view);
	return blob_writer_seal(&w, &label, e);
}

int object_stage(struct objects o, const struct object_write *w, struct source from,
                 struct object_change *out, struct err *e)
{
	__attribute__((cleanup(transfer_end))) struct object_transfer transfer = { 0 };
	struct put p = { .o = o, .w = w, .change = out, .from = from, .transfer = &transfer };
	char head[OBJECT_INLINE_MAX + 1];
	bool small = w->size >= 0 && w->size <= BLOB_BLOCK;
	ssize_t n = 0;
	int rc;

	*out = (struct object_change){
		.path = w->path,
		.flat = w->flat,
		.for_client = o.for_client,
		.object = { .meta = w->meta,
		            .lock = w->lock,
		            .copies = w->copies ?: OBJECT_COPIES_DEFAULT },
		.conditions = w->conditions,
		.parents = w->parents,
	};
	br_md5_init(&p.md5);
	if (prepare(&p, e))
		return -1;
	budget_rest();
	if (!p.part && w->size <= OBJECT_INLINE_MAX) {
		n = take(&p, head, sizeof(head), e);
		if (n < 0)
			return -1;
		if (n <= OBJECT_INLINE_MAX) {
			out->object.data = arena_str(o.a, str_make(head, (size_t)n));
			return content_check(&p, e);
		}
	}
	if (transfer_begin(&transfer, e))
		return -1;
	if (small)
		object_batch_enter();
	rc = write_blob(&p, str_make(head, (size_t)n), e);
	if (small)
		object_batch_leave();
	return rc;
}

int object_put(struct objects o, const struct object_write *w, struct source from,
               struct object *out, struct err *e)
{
	struct object_change change;
	struct err ignored;

	if (object_stage(o, w, from, &change, e) == 0 &&
	    object_command(o, CMD_OBJECT_PUT, &change, out, e) == 0)
		return 0;
	/* Without a leader the client should not wait again: the scrub finds the files. */
	if (e->code != EAGAIN && e->code != ETIMEDOUT)
		for (size_t i = 0; i < change.holders.n; i++)
			blob_record(o, BLOB_DISCARD, change.holders.v[i], change.object.blob,
			            &ignored);
	return -1;
}
