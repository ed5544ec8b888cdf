/* Reading an object, block by block, from whichever copy has that block intact. */
#include "api/object/blobs.h"

#include "api/object/archive.h"
#include "api/object/transfer.h"
#include "object/bucket.h"

#include <errno.h>

struct object_reader {
	struct api *api;
	struct object_transfer transfer;
	struct blob_parts parts; /* that are left; the first is being read */
	int64_t at;              /* in that part */
	int64_t left;            /* bytes still to fetch */
	struct str ready;        /* fetched, and not yet returned */
	bool skipped;            /* the start of that part was not read */
	struct blob_session session;
	struct arena a;            /* of this part */
	struct blob_copies copies; /* as last seen: files outlive the record by a grace period */
	struct archive *packed;    /* instead of the parts; `at` is what it has yet to pass over */
};

/* Where the range ends within the current part. */
static int64_t part_end(const struct object_reader *r)
{
	return r->left < r->parts.v->size - r->at ? r->at + r->left : r->parts.v->size;
}

/* Nothing repairs a blob in a bucket, so one that was read whole is trusted again. */
static void clear_suspicion(struct object_reader *r)
{
	struct str holder = r->session.holder;
	struct err ignored;

	if (!r->skipped && holder_is_bucket(holder) && strs_has(&r->copies.suspects, holder))
		blob_record((struct objects){ .api = r->api, .a = &r->a }, BLOB_CONFIRM, holder,
		            r->parts.v->id, &ignored);
}

static int read_block(struct object_reader *r, struct err *e)
{
	const struct blob_part *part = r->parts.v;
	int64_t index = r->at / BLOB_BLOCK, rest = part->size - index * BLOB_BLOCK;
	struct blob_session *s = &r->session;

	if (frame_read(s->fd, s->frame, frame_seed(part->id, index),
	               rest < BLOB_BLOCK ? (size_t)rest : BLOB_BLOCK, e))
		return -1;
	r->ready = str_drop(frame_payload(s->frame), (size_t)(r->at % BLOB_BLOCK));
	r->ready = str_head(r->ready, (size_t)r->left);
	r->at += (int64_t)r->ready.n;
	r->left -= (int64_t)r->ready.n;
	s->busy = r->at < part_end(r);
	if (r->at == part->size)
		clear_suspicion(r);
	return 0;
}

static int read_from(struct object_reader *r, struct str holder, struct err *e)
{
	struct blob_request q = frame_range(r->parts.v->id, r->parts.v->size, r->at, part_end(r));

	if (holder_is_bucket(holder) && transfer_take_memory(&r->transfer, BUCKET_SESSION_BYTES, e))
		return -1;
	if (blob_request(r->api, &r->session, holder, FRAME_GET, &q, e))
		return -1;
	r->session.busy = true;
	return read_block(r, e);
}

enum distance { LOCAL, REMOTE, DOUBTFUL, DISTANCES };

static enum distance distance_of(struct objects o, struct str holder)
{
	struct str key = key_make(o.a, KEY_NODE, holder);
	struct node n = { 0 };
	struct err ignored;

	if (holder_is_failing(holder))
		return DOUBTFUL;
	if (str_eq(holder, o.api->node_id))
		return LOCAL;
	return storage_get(o, key, node_fields, &n, &ignored) == 1 && !node_is_lost(&n) ? REMOTE
	                                                                                : DOUBTFUL;
}

static struct strs nearest_first(struct objects o, const struct blob_copies *c)
{
	enum distance *distances = arena_new_n(o.a, enum distance, c->holders.n);
	struct strs out = { 0 };

	for (size_t i = 0; i < c->holders.n; i++)
		distances[i] = distance_of(o, c->holders.v[i]);
	for (enum distance d = LOCAL; d < DISTANCES; d++)
		for (size_t i = 0; i < c->holders.n; i++)
			if (distances[i] == d)
				strs_add(o.a, &out, c->holders.v[i]);
	for (size_t i = 0; i < c->suspects.n; i++)
		strs_add(o.a, &out, c->suspects.v[i]);
	return out;
}

static int read_from_any(struct object_reader *r, struct err *e)
{
	struct objects o = { .api = r->api, .a = &r->a };
	struct err why = { .msg = "no node has one" };
	struct str id = r->parts.v->id;
	struct strs order;
	struct blob b;

	if (blob_get(o, id, &b, e) == 0)
		r->copies = b.copies;
	else if (!r->copies.wanted)
		return -1;
	order = nearest_first(o, &r->copies);
	for (size_t i = 0; i < order.n; i++) {
		if (read_from(r, order.v[i], &why) == 0)
			return 0;
		if (i < r->copies.holders.n)
			blob_report(o, order.v[i], id, &why);
	}
	if (order.n && holder_is_bucket(order.v[0]) && !blob_is_damaged(&why))
		return err_set(e, EAGAIN, "the object cannot be read now: %s", why.msg);
	return err_set(e, EAGAIN, "no intact copy of the object can be read: %s", why.msg);
}

static int fetch_packed(struct object_reader *r, struct err *e)
{
	if (archive_bytes(r->packed, &r->at, &r->ready, e))
		return -1;
	r->ready = str_head(r->ready, (size_t)r->left);
	r->left -= (int64_t)r->ready.n;
	return r->ready.n ? 0 : err_set(e, EBADMSG, "the snapshot is shorter than its size");
}

/* Fills r->ready, unless the range has ended. */
static int fetch(struct object_reader *r, struct err *e)
{
	struct err retried;

	if (r->ready.n || !r->left)
		return 0;
	if (r->packed)
		return fetch_packed(r, e);
	while (r->parts.n && r->at >= r->parts.v->size) {
		r->at -= r->parts.v->size;
		r->skipped = r->at > 0;
		r->parts.v++;
		r->parts.n--;
		blob_session_close(&r->session);
		r->copies = (struct blob_copies){ 0 };
		arena_release(&r->a);
	}
	if (!r->parts.n)
		return err_set(e, ENOENT, "the object was deleted or replaced meanwhile");
	/* The same holder gets a second try: a slow client can make its connection time out. */
	return r->session.busy && read_block(r, &retried) == 0 ? 0 : read_from_any(r, e);
}

static struct object_reader *open_blob(struct objects o, struct object_transfer transfer,
                                       struct str id, struct blob b, int64_t offset, int64_t length,
                                       struct err *e)
{
	struct object_reader *r = arena_new(o.a, struct object_reader);

	if (transfer_begin(&transfer, e))
		return NULL;
	if (!b.parts.n)
		ARENA_APPEND(o.a, &b.parts, (struct blob_part){ .id = id, .size = b.size });
	*r = (struct object_reader){
		.api = o.api,
		.transfer = transfer,
		.parts = b.parts,
		.at = offset,
		.left = length,
		.skipped = offset > 0,
		.copies = b.copies,
	};
	if (b.packed)
		r->packed = archive_open(o, STR_NONE, &(struct object){ .blob = id }, STR_NONE, e);
	if ((b.packed && !r->packed) || fetch(r, e))
		object_close(&r);
	return r;
}

struct object_reader *blob_open(struct objects o, struct str id, const struct blob *b,
                                struct err *e)
{
	return open_blob(o, (struct object_transfer){ 0 }, id, *b, 0, b->size, e);
}

static struct object_reader *reader_open(struct objects o, struct object_transfer transfer,
                                         const struct object *obj, int64_t offset, int64_t length,
                                         struct err *e)
{
	struct object_reader *r;
	struct blob b;

	if (offset < 0 || length < 0 || length > obj->size - offset)
		return err_set_null(e, ERANGE, "the range is outside the object");
	if (obj->blob.n)
		return blob_get(o, obj->blob, &b, e)
		               ? NULL
		               : open_blob(o, transfer, obj->blob, b, offset, length, e);
	r = arena_new(o.a, struct object_reader);
	r->ready = str_head(str_drop(obj->data, (size_t)offset), (size_t)length);
	return r;
}

struct object_reader *object_open(struct objects o, struct str owner, const struct object *obj,
                                  int64_t offset, int64_t length, struct err *e)
{
	return reader_open(o, (struct object_transfer){ .account = owner }, obj, offset, length, e);
}

struct object_reader *object_open_keyless(struct objects o, struct str owner, struct str address,
                                          const struct object *obj, int64_t offset, int64_t length,
                                          struct err *e)
{
	struct object_transfer t = { .account = owner, .keyless = true, .address = address };

	return reader_open(o, t, obj, offset, length, e);
}

int object_next(struct object_reader *r, struct str *bytes, struct err *e)
{
	if (fetch(r, e))
		return -1;
	*bytes = r->ready;
	r->ready = STR_NONE;
	return bytes->n > 0;
}

static ssize_t source_next(void *ctx, void *to, size_t n, struct err *e)
{
	struct object_reader *r = ctx;

	if (fetch(r, e))
		return -1;
	n = str_head(r->ready, n).n;
	bytes_copy(to, r->ready.p, n);
	r->ready = str_drop(r->ready, n);
	return (ssize_t)n;
}

struct source object_source(struct object_reader *r)
{
	return (struct source){ source_next, r };
}

void object_close(struct object_reader **r)
{
	if (!*r)
		return;
	blob_session_close(&(*r)->session);
	archive_close(&(*r)->packed);
	arena_release(&(*r)->a);
	transfer_end(&(*r)->transfer);
	*r = NULL;
}
