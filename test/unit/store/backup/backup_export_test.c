#include "store/backup/backup.h"

#include "codec/crypto/sshwire.h"
#include "codec/rec.h"
#include "unit/test.h"

TEST(no_truncated_export_is_accepted)
{
	auto_arena a = ARENA_INIT;
	auto_buf b = BUF_INIT(4096);
	struct backup_head head = {
		.format = 1, .datacenter = STR("dc"), .ca_cert = STR("cert"), .ca_key = STR("key")
	};
	const struct str parts[] = { rec_encode_arena(&a, backup_head_fields, &head),
		                     STR("42"),
		                     STR("K/x"),
		                     STR(""),
		                     STR("a/me"),
		                     STR("value"),
		                     STR("") };
	struct backup_export x;
	struct err e;

	for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++)
		sshwire_put_str(&b, parts[i]);
	CHECK(backup_export_parse(&a, buf_as_str(&b), &x, &e) == 0);
	CHECK(x.revision == 42 && str_is(x.head.datacenter, "dc"));
	for (size_t n = 0; n < b.n; n++)
		CHECK(backup_export_parse(&a, str_make(b.p, n), &x, &e) == -1);
}
