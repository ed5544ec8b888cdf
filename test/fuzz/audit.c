/* Any bytes as a line that a worker sends, and as what a client puts into a request. A tenant gets
 * only its own lines, and no request can make its line unreadable. */
#include "audit/line.h"
#include "codec/json.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	const struct audit_query q = { .account = STR("ann"), .tenant = true, .node = STR("n1") };
	const struct str bytes = str_make(p, n);
	const struct audit_line request = {
		.time = { 1 },
		.event = STR("copy"),
		.account = q.account,
		.host = bytes,
		.path = bytes,
		.query = { &(struct pair){ STR("path"), bytes }, 1 },
	};
	auto_buf line = BUF_INIT(0), out = BUF_INIT(0);
	auto_arena a = ARENA_INIT;
	struct audit_line seen = { 0 };
	struct err e;

	if (audit_select(&q, bytes, &out) &&
	    (json_decode(&a, buf_as_str(&out), audit_line_fields, &seen, &e) ||
	     !str_eq(seen.node, q.node) ||
	     !(str_eq(seen.account, q.account) || str_eq(seen.owner, q.account))))
		abort();
	audit_encode(&a, &request, &line);
	if (!audit_select(&q, buf_as_str(&line), &out) ||
	    !str_eq(audit_account_of(buf_as_str(&line)), q.account) ||
	    audit_account_of(bytes).n > n)
		abort();
	return 0;
}
