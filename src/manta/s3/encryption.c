/* Server-side encryption. triton encrypts no object by itself. Where the disks are encrypted, all
 * objects are, which is what AES256 (SSE-S3) promises, so nothing is stored for it. */
#include "manta/s3/web.h"

#include "codec/rec.h"

#include <errno.h>

#define HEADER "x-amz-server-side-encryption"

/* Nothing is known of the disks of an external bucket. */
static bool disks_are_encrypted(struct s3 *s)
{
	struct storage settings = { 0 };
	struct view_scan nodes;
	struct str key, val;
	auto_view t = { 0 };
	struct err e;
	bool all = true;

	if (api_view(s->r, &t, &e) ||
	    view_get(&t, s->o.a, STR(KEY_STORAGE), storage_fields, &settings, &e) < 0)
		return false;
	if (str_is(settings.encrypted_disks, "yes"))
		return true;
	if (settings.bucket.n || view_scan(&t, &nodes, STR(KEY_NODE "/"), &e))
		return false;
	while (all && view_next(&nodes, &key, &val)) {
		auto_arena a = ARENA_INIT;
		struct node n = { 0 };

		all = rec_decode(&a, val, node_fields, &n, &e) == 0 && n.encrypted_disk;
	}
	view_scan_end(&nodes);
	return all;
}

static int algorithm_check(struct s3 *s, struct str algorithm, struct err *e)
{
	if (!str_is(algorithm, "AES256"))
		return err_set(e, ENOTSUP, HEADER " is supported only with AES256");
	if (disks_are_encrypted(s))
		return 0;
	return err_set(e, ENOTSUP,
	               HEADER " needs encrypted disks; if they are, an operator declares it with "
	                      "`triton storage set encrypted-disks yes`");
}

int s3_encryption_apply(struct s3 *s, struct err *e)
{
	struct str asked = req_header(s->r, HEADER);

	if (asked.n && !str_eq_nocase(asked, STR("false")))
		return algorithm_check(s, asked, e) ?: reply_header(s->r, HEADER, asked);
	if (s->route->run == s3_get && disks_are_encrypted(s))
		reply_header(s->r, HEADER, STR("AES256"));
	return 0;
}

int s3_encryption_get(struct s3 *s, struct err *e)
{
	if (!disks_are_encrypted(s))
		return s3_setting_absent(s, e);
	buf_puts(s->xml, "<Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256"
	                 "</SSEAlgorithm></ApplyServerSideEncryptionByDefault>"
	                 "<BucketKeyEnabled>false</BucketKeyEnabled></Rule>");
	return 0;
}

int s3_encryption_put(struct s3 *s, struct err *e)
{
	struct str rules, rule = STR_NONE, usual = STR_NONE;

	if (s3_document(s, "ServerSideEncryptionConfiguration", &rules, e))
		return -1;
	if (xml_next(&rules, "Rule", &rule) <= 0 ||
	    xml_next(&rule, "ApplyServerSideEncryptionByDefault", &usual) <= 0 ||
	    xml_next(&rules, "Rule", &rule))
		return s3_fail(s, "MalformedXML", EINVAL, "give one rule with an SSEAlgorithm", e);
	return algorithm_check(s, xml_text(s->o.a, usual, "SSEAlgorithm"), e);
}
