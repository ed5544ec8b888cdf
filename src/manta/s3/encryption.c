/* Server-side encryption. triton encrypts no object by itself. Where the disks are encrypted, all
 * objects are, which is what AES256 (SSE-S3) promises, so nothing is stored for it. */
#include "manta/s3/s3.h"

#include "store/view_records.h"

#include <errno.h>

#define HEADER "x-amz-server-side-encryption"

/* Nothing is known of the disks of an external bucket. */
static bool disks_are_encrypted(struct s3 *s)
{
	struct storage settings = { 0 };
	auto_view t = { 0 };
	auto_records nodes = { 0 };
	struct node n;
	struct err e;

	if (api_view(s->r, &t, &e) ||
	    view_get(&t, s->o.a, STR(KEY_STORAGE), storage_fields, &settings, &e) < 0)
		return false;
	if (str_is(settings.encrypted_disks, "yes"))
		return true;
	nodes = view_records(&t, STR(KEY_NODE "/"), node_fields, &e);
	while (!settings.bucket.n && RECORDS_NEXT(&nodes, &n))
		if (!n.encrypted_disk)
			return false;
	return !settings.bucket.n && !nodes.failed;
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
		return s3_malformed(s, "give one rule with an SSEAlgorithm", e);
	return algorithm_check(s, xml_text(s->o.a, usual, "SSEAlgorithm"), e);
}
