/* Scrubs the blobs in external buckets. There is no second copy to repair from: a bad one counts as
 * lost until a later scrub finds it intact. */
#include "api/object/blobs.h"

#include "base/clock.h"
#include "base/log.h"
#include "object/bucket.h"

static struct str bucket_of(const struct blob *b)
{
	const struct strs *list = b->copies.holders.n ? &b->copies.holders : &b->copies.suspects;

	return list->n && holder_is_bucket(list->v[0]) ? list->v[0] : STR_NONE;
}

static bool is_in_bucket(const struct api *api, const struct blob *b)
{
	(void)api;
	return bucket_of(b).n;
}

/* One request for each segment, since only a response can say that a segment is missing. */
static int verify(struct api *api, struct str id, const struct blob *b, int64_t from, int64_t rate,
                  struct err *e)
{
	int64_t start_ms = clock_mono_ms();
	auto_session s = { 0 };

	for (int64_t at = from; at < b->size;) {
		int64_t end =
			b->size - at > BUCKET_SEGMENT_BYTES ? at + BUCKET_SEGMENT_BYTES : b->size;
		struct blob_request q = frame_range(id, b->size, at, end);

		if (blob_request(api, &s, bucket_of(b), FRAME_GET, &q, e))
			return -1;
		for (s.busy = true; at < end; at += BLOB_BLOCK)
			if (frame_read(s.fd, s.frame, frame_seed(id, at / BLOB_BLOCK),
			               end - at < BLOB_BLOCK ? (size_t)(end - at) : BLOB_BLOCK, e))
				return -1;
		s.busy = false;
		blob_pace(start_ms, end - from, rate);
	}
	return 0;
}

static int check(struct objects o, struct str id, const struct blob *b, bool whole, int64_t rate,
                 struct err *e)
{
	bool trusted = b->copies.holders.n;
	int64_t from = whole || !trusted ? 0 : (b->size - 1) / BLOB_BLOCK * BLOB_BLOCK;

	if (verify(o.api, id, b, from, rate, e) == 0)
		return trusted ? 0 : blob_record(o, BLOB_CONFIRM, bucket_of(b), id, e);
	if (!blob_is_damaged(e))
		return -1;
	if (trusted)
		blob_report(o, bucket_of(b), id, e);
	return 0;
}

int buckets_scrub(struct api *api, int64_t shard, bool whole, int64_t *unchecked, struct err *e)
{
	auto_arena scratch = ARENA_INIT;
	struct objects o = { .api = api, .a = &scratch };
	struct strs ids = { 0 };
	struct storage_view s;

	if (storage_view_get(o, &s, e) ||
	    (holder_is_first_up(&s.holders, o.api->node_id) &&
	     shard_list(o, shard, &(struct map){ 0 }, is_in_bucket, &ids, e)))
		return -1;
	for (size_t i = 0; i < ids.n; i++) {
		auto_arena a = ARENA_INIT;
		struct objects one = { .api = o.api, .a = &a };
		struct blob b;

		if (blob_get(one, ids.v[i], &b, e))
			continue; /* deleted meanwhile */
		if (*unchecked && holder_is_failing(bucket_of(&b))) {
			++*unchecked;
		} else if (check(one, ids.v[i], &b, whole, s.settings.repair_rate, e)) {
			log_failed("a blob in a bucket cannot be checked", e, L("blob", ids.v[i]));
			++*unchecked;
		}
	}
	return 0;
}
