/* Object lock on the wire. The leader enforces it (object/lock.h). */
#include "manta/s3/s3.h"

#include "base/agreed_time.h"
#include "base/clock.h"

#include <errno.h>

#define MODE_HEADER  "x-amz-object-lock-mode"
#define UNTIL_HEADER "x-amz-object-lock-retain-until-date"
#define HOLD_HEADER  "x-amz-object-lock-legal-hold"

static const char *const modes[] = {
	[LOCK_GOVERNANCE] = "GOVERNANCE", [LOCK_COMPLIANCE] = "COMPLIANCE"
};
static const char *const holds[] = { [HOLD_ON] = "ON", [HOLD_OFF] = "OFF" };

static int64_t choice(const char *const names[3], struct str text) /* 0 if invalid */
{
	return str_is(text, names[1]) ? 1 : str_is(text, names[2]) ? 2 : 0;
}

static int bucket_check(struct s3 *s, struct err *e)
{
	if (s->root.versioning.lock)
		return 0;
	return s3_fail(s, "InvalidRequest", EINVAL, "the bucket has no object lock configuration",
	               e);
}

static int until_read(struct str text, struct field_time *out, struct err *e)
{
	if (str_find(text, 'T') < 0 || !clock_parse(text, &out->ns) || out->ns <= agreed_now_ns())
		return err_set(e, EINVAL,
		               "the retention must end at a future time before 2262, in ISO 8601");
	out->ns -= out->ns % 1000000; /* as it is shown, so that sending it back shortens nothing */
	return 0;
}

int s3_bucket_lock_read(struct s3 *s, struct bucket_versioning *out, struct err *e)
{
	struct str wanted = req_header(s->r, "x-amz-bucket-object-lock-enabled");

	if (!wanted.n || str_eq_nocase(wanted, STR("false")))
		return 0;
	if (!str_eq_nocase(wanted, STR("true")))
		return err_set(e, EINVAL, "x-amz-bucket-object-lock-enabled must be true or false");
	if (s->root.directory && !s->root.versioning.lock)
		return s3_fail(s, "BucketAlreadyOwnedByYou", EEXIST,
		               "the bucket exists; use PutObjectLockConfiguration", e);
	*out = (struct bucket_versioning){ .status = VERSIONING_ENABLED, .lock = true };
	return 0;
}

int s3_lock_read(struct s3 *s, struct object_lock *out, struct err *e)
{
	struct str mode = req_header(s->r, MODE_HEADER), until = req_header(s->r, UNTIL_HEADER),
		   hold = req_header(s->r, HOLD_HEADER);

	if (!mode.n && !until.n && !hold.n)
		return 0;
	if (bucket_check(s, e))
		return -1;
	*out = (struct object_lock){ .mode = choice(modes, mode), .hold = choice(holds, hold) };
	if ((mode.n || until.n) && !out->mode)
		return err_set(e, EINVAL, MODE_HEADER " must be GOVERNANCE or COMPLIANCE");
	if (hold.n && !out->hold)
		return err_set(e, EINVAL, HOLD_HEADER " must be ON or OFF");
	if (mode.n && (until_read(until, &out->until, e) ||
	               s3_authorize(s, "PutObjectRetention", "putobjectretention", e)))
		return -1;
	return hold.n ? s3_authorize(s, "PutObjectLegalHold", "putobjectlegalhold", e) : 0;
}

bool s3_bypasses(struct s3 *s)
{
	struct err denied;

	return str_eq_nocase(req_header(s->r, "x-amz-bypass-governance-retention"), STR("true")) &&
	       !s3_authorize(s, "BypassGovernanceRetention", "bypassgovernanceretention", &denied);
}

void s3_reply_lock(struct s3 *s, const struct object_lock *lock)
{
	if (lock->mode) {
		reply_header(s->r, MODE_HEADER, str_of(modes[lock->mode]));
		reply_header(s->r, UNTIL_HEADER, manta_time(s->o.a, lock->until.ns));
	}
	if (lock->hold)
		reply_header(s->r, HOLD_HEADER, str_of(holds[lock->hold]));
}

int s3_bucket_lock_get(struct s3 *s, struct err *e)
{
	const struct bucket_versioning *b = &s->root.versioning;

	if (!b->lock)
		return s3_fail(s, "ObjectLockConfigurationNotFoundError", ENOENT,
		               "the bucket has no object lock configuration", e);
	xml_put(s->xml, "ObjectLockEnabled", STR("Enabled"));
	if (!b->mode)
		return 0;
	buf_puts(s->xml, "<Rule><DefaultRetention>");
	xml_put(s->xml, "Mode", str_of(modes[b->mode]));
	xml_put_number(s->xml, b->days ? "Days" : "Years", b->days ?: b->years);
	buf_puts(s->xml, "</DefaultRetention></Rule>");
	return 0;
}

static int default_read(struct s3 *s, struct str rule, struct bucket_versioning *b, struct err *e)
{
	struct str days = xml_text(s->o.a, rule, "Days"), years = xml_text(s->o.a, rule, "Years");
	int64_t *count = days.p ? &b->days : &b->years;

	b->mode = choice(modes, xml_text(s->o.a, rule, "Mode"));
	if (!b->mode || (days.p && years.p) || !str_to_i64(days.p ? days : years, count))
		return s3_malformed(s, "give GOVERNANCE or COMPLIANCE, and either Days or Years",
		                    e);
	return *count > 0 ? 0
	                  : s3_fail(s, "InvalidRetentionPeriod", EINVAL,
	                            "the default retention must be positive", e);
}

int s3_bucket_lock_put(struct s3 *s, struct err *e)
{
	struct object_change c = { .path = s->path, .object.versioning.lock = true };
	struct str body, rule;
	int has_rule;

	if (s3_document(s, "ObjectLockConfiguration", &body, e))
		return -1;
	if (!str_is(xml_text(s->o.a, body, "ObjectLockEnabled"), "Enabled") ||
	    (has_rule = xml_next(&body, "Rule", &rule)) < 0)
		return s3_malformed(s, "ObjectLockEnabled must be Enabled", e);
	if ((has_rule && default_read(s, rule, &c.object.versioning, e)))
		return -1;
	return object_command(s->o, CMD_BUCKET_VERSIONING, &c, NULL, e);
}

static int lock_find(struct s3 *s, struct object_lock *out, struct err *e)
{
	struct object obj;

	if (bucket_check(s, e) || s3_object_find(s, &obj, e))
		return -1;
	*out = obj.lock;
	return 0;
}

static int lock_set(struct s3 *s, struct object_lock lock, struct err *e)
{
	struct object_change c = s3_change(s);

	c.bypass = s3_bypasses(s);
	if (lock_find(s, &c.object.lock, e))
		return -1;
	c.object.lock = lock;
	return object_command(s->o, CMD_OBJECT_LOCK, &c, NULL, e);
}

int s3_retention_get(struct s3 *s, struct err *e)
{
	struct object_lock lock;

	if (lock_find(s, &lock, e))
		return -1;
	if (!lock.mode)
		return s3_fail(s, "NoSuchObjectLockConfiguration", ENOENT,
		               "the version has no retention", e);
	xml_put(s->xml, "Mode", str_of(modes[lock.mode]));
	xml_put(s->xml, "RetainUntilDate", manta_time(s->o.a, lock.until.ns));
	return 0;
}

/* An empty document ends the retention. */
int s3_retention_put(struct s3 *s, struct err *e)
{
	struct object_lock lock = { 0 };
	struct str body;

	if (s3_document(s, "Retention", &body, e) || bucket_check(s, e))
		return -1;
	if (str_find(body, '<') < 0)
		return lock_set(s, lock, e);
	lock.mode = choice(modes, xml_text(s->o.a, body, "Mode"));
	if (!lock.mode)
		return s3_malformed(s, "Mode must be GOVERNANCE or COMPLIANCE", e);
	return until_read(xml_text(s->o.a, body, "RetainUntilDate"), &lock.until, e)
	               ?: lock_set(s, lock, e);
}

int s3_hold_get(struct s3 *s, struct err *e)
{
	struct object_lock lock;

	if (lock_find(s, &lock, e))
		return -1;
	if (!lock.hold)
		return s3_fail(s, "NoSuchObjectLockConfiguration", ENOENT,
		               "the version never had a legal hold", e);
	xml_put(s->xml, "Status", str_of(holds[lock.hold]));
	return 0;
}

int s3_hold_put(struct s3 *s, struct err *e)
{
	struct object_lock lock = { 0 };
	struct str body;

	if (s3_document(s, "LegalHold", &body, e) || bucket_check(s, e))
		return -1;
	lock.hold = choice(holds, xml_text(s->o.a, body, "Status"));
	return lock.hold ? lock_set(s, lock, e) : s3_malformed(s, "Status must be ON or OFF", e);
}
