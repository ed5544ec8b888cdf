/* Any request head. A path that was accepted is stable, and a range lies within the object. */
#include "manta/signature.h"
#include "object/path.h"

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	auto_arena a = ARENA_INIT;
	struct object_path path, again;
	struct manta_signature s;
	struct http_head h = { 0 };
	int64_t offset, length;
	struct str text;
	struct err e;
	int status;
	ptrdiff_t end = http_head_end(str_make(p, n), &status, &e);

	if (end <= 0 || http_parse_request(&a, str_make(p, (size_t)end), &h, &status, &e))
		return 0;
	manta_signature_of_headers(&a, &h, 1800000000, &s, &e);
	manta_signature_of_url(&a, &h, 1800000000, &s, &e);
	etag_matches(http_header(&h, "If-Match"), STR("etag"));
	object_meta_check(&(struct object_meta){ .headers = h.headers }, &e);
	object_range_parse(http_header(&h, "Range"), 1000, &offset, &length);
	if (offset < 0 || length < 1 || offset + length > 1000)
		abort();
	if (http_unescape(&a, h.path, false, &text) &&
	    object_path_parse(&a, text, &path, &e) == 0 &&
	    (object_path_parse(&a, path.text, &again, &e) || !str_eq(again.text, path.text)))
		abort();
	return 0;
}
