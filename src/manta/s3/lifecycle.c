/* A bucket's lifecycle rules on the wire. api/object/lifecycle.c applies them. */
#include "manta/s3/s3.h"

#include "base/clock.h"
#include "base/rand.h"
#include "codec/rec.h"
#include "manta/s3/lifecycle_xml.h"
#include "object/lifecycle.h"
#include "object/reserved.h"

#include <errno.h>

#define RULE_ID_DIGITS 16

int s3_lifecycle_get(struct s3 *s, struct err *e)
{
	struct lifecycle l = { 0 };

	if (s3_setting_decode(s, S3_LIFECYCLE, lifecycle_fields, &l, e))
		return -1;
	if (!l.rules.n)
		return s3_fail(s, "NoSuchLifecycleConfiguration", ENOENT,
		               "the bucket has no lifecycle rules", e);
	lifecycle_xml_write(s->xml, &l);
	return 0;
}

static int rule_authorize(struct s3 *s, const struct lifecycle_rule *rule, struct err *e)
{
	if (!rule->enabled)
		return 0;
	if ((rule->days || rule->date.ns) && s3_authorize_keys(s, "deleteobject", rule->prefix, e))
		return -1;
	if ((rule->noncurrent_days || rule->markers) &&
	    s3_authorize_keys(s, "deleteobjectversion", rule->prefix, e))
		return -1;
	return rule->upload_days ? s3_authorize_keys(s, "putobject", rule->prefix, e) : 0;
}

int s3_lifecycle_put(struct s3 *s, struct err *e)
{
	struct lifecycle l;
	struct str body;

	if (str_is(s->bucket, SNAPSHOTS_BUCKET) && s->o.for_client)
		return err_set(e, EPERM, "only the account's own key can make snapshots expire");
	if (str_is(s->bucket, SNAPSHOTS_BUCKET))
		reply_header(s->r, "Warning",
		             STR("299 triton \"These rules can delete a volume's last snapshot; "
		                 "prefer its option keep\""));
	if (s3_document(s, "LifecycleConfiguration", &body, e))
		return -1;
	if (lifecycle_xml_read(s->o.a, body, &l, e)) {
		s->code = e->code == EBADMSG ? "MalformedXML" : NULL;
		return -1;
	}
	for (size_t i = 0; i < l.rules.n; i++) {
		if (rule_authorize(s, &l.rules.v[i], e))
			return -1;
		if (!l.rules.v[i].id.n)
			l.rules.v[i].id = rand_hex(s->o.a, RULE_ID_DIGITS);
	}
	return s3_setting_put(s, S3_LIFECYCLE, rec_encode_arena(s->o.a, lifecycle_fields, &l), e);
}

void s3_reply_expiry(struct s3 *s, const struct object *obj)
{
	bool upload = obj->upload.target.n;
	char text[RFC3339_MAX];
	struct str date, rule;
	struct expiry when;
	struct lifecycle l = { 0 };
	struct err ignored;

	if (s3_setting_decode(s, S3_LIFECYCLE, lifecycle_fields, &l, &ignored))
		return;
	when = (upload ? lifecycle_of_upload : lifecycle_of_object)(&l, s->key, obj);
	if (!when.ns || (upload && when.ns > obj->upload.expires.ns))
		return;
	date = clock_http_date(when.ns, text);
	rule = sigv4_escape(s->o.a, when.rule, true);
	if (upload) {
		reply_header(s->r, "x-amz-abort-date", date);
		reply_header(s->r, "x-amz-abort-rule-id", rule);
	} else {
		reply_header(s->r, "x-amz-expiration",
		             arena_printf(s->o.a, "expiry-date=\"%.*s\", rule-id=\"%.*s\"",
		                          STR_ARG(date), STR_ARG(rule)));
	}
}
