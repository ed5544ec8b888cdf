/* Any bytes as a source's document, and as a helper's stream. A changed document is JSON, and has
 * the new value. */
#include "fuzz/parts/fuzz.h"

#include "tool/import/transfer.h"

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	struct stream s = { .out = BUF_INIT(1000), .line = BUF_INIT(100) };
	const char *text = arena_cstr(&doc_arena, str_make(p, n));
	const struct json *changed = doc_with(doc_parse(text), "HostConfig/Memory", TREE("7"));
	struct err e;

	HOLDS(json_int(doc_parse(PRINT(changed)), "hostconfig/memory") == 7,
	      "a member has not been set");
	constraint_parse(text);
	stream_feed(&s, str_make(p, n), &e);
	buf_release(&s.out);
	buf_release(&s.line);
	arena_release(&doc_arena);
	return 0;
}
