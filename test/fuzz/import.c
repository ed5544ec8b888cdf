/* Any bytes as a source's document, and as a helper's stream. A changed document is JSON, and has
 * the new value. */
#include "fuzz/parts/fuzz.h"

#include "tool/import/transfer.h"

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	struct stream s = { .out = BUF_INIT(1000), .line = BUF_INIT(100) };
	const char *doc = arena_cstr(&doc_arena, str_make(p, n));
	const char *changed = doc_set(doc, "HostConfig/Memory", "7");
	struct err e;

	HOLDS(doc_number(changed, "hostconfig/memory") == 7 || json_check(str_of(doc), &e),
	      "a member has not been set");
	HOLDS(json_check(str_of(doc_list(doc_items(doc, "Mounts"))), &e) == 0,
	      "a list is not JSON");
	constraint_parse(doc);
	stream_feed(&s, str_make(p, n), &e);
	buf_release(&s.out);
	buf_release(&s.line);
	arena_release(&doc_arena);
	return 0;
}
