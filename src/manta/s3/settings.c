/* Reading and writing the configuration of a bucket (model/object/s3_setting.h). */
#include "manta/s3/s3.h"

#include "api/object/blobs.h"
#include "codec/rec.h"

#include <errno.h>

int s3_setting_get(struct s3 *s, const char *kind, struct str *out, struct err *e)
{
	struct str key = s3_setting_key(s->o.a, s->owner, s->bucket, str_of(kind));
	auto_view t = { 0 };

	*out = STR_NONE;
	return api_view(s->r, &t, e) || view_get_raw(&t, s->o.a, key, out, e) < 0 ? -1 : 0;
}

int s3_setting_decode(struct s3 *s, const char *kind, const struct field *f, void *out,
                      struct err *e)
{
	struct str record;

	if (s3_setting_get(s, kind, &record, e))
		return -1;
	return record.n ? rec_decode(s->o.a, record, f, out, e) : 0;
}

int s3_setting_put(struct s3 *s, const char *kind, struct str value, struct err *e)
{
	struct s3_setting in = { s->bucket, str_of(kind), value };

	return storage_command(s->o, s->owner, CMD_S3_SETTING, s3_setting_fields, &in, NULL, NULL,
	                       e);
}

int s3_setting_show(struct s3 *s, struct err *e)
{
	struct str xml;

	if (s3_setting_get(s, s->route->setting, &xml, e))
		return -1;
	buf_str(s->xml, xml);
	return xml.n ? 0 : s3_setting_absent(s, e);
}

int s3_setting_delete(struct s3 *s, struct err *e)
{
	return s3_setting_put(s, s->route->setting, STR_NONE, e);
}

int s3_setting_absent(struct s3 *s, struct err *e)
{
	return s3_fail(s, s->route->missing, ENOENT, "the bucket has no such configuration", e);
}

int s3_payer_get(struct s3 *s, struct err *e)
{
	(void)e;
	xml_put(s->xml, "Payer", STR("BucketOwner"));
	return 0;
}

int s3_bucket_head(struct s3 *s, struct err *e)
{
	(void)e;
	return reply_header(s->r, "x-amz-bucket-region", STR("us-east-1"));
}
