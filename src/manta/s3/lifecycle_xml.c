#include "manta/s3/lifecycle_xml.h"

#include "base/clock.h"
#include "base/find.h"
#include "base/scan.h"
#include "codec/xml.h"
#include "object/lock.h"

#include <errno.h>

#define ID_MAX       255
#define TAGS_MAX     10
#define CHILDREN_MAX 16 /* of any element but the root */
#define ELEMENT_MAX  64 /* bytes of a name */

/* The children of an element: each name with its content. */
struct element {
	struct arena *a;
	struct pairs children;
};

/* Only Rule and Tag may be repeated. */
static int element_read(struct arena *a, struct str xml, const char *names, struct element *out,
                        struct err *e)
{
	*out = (struct element){ .a = a };
	while ((xml = str_drop(xml, str_span(xml, " \t\r\n"))).n) {
		struct str name = str_make(xml.p + 1, 0), content;

		while (name.n + 1 < xml.n && name.n < ELEMENT_MAX &&
		       str_name_char(name.p[name.n], true))
			name.n++;
		if (str_ends(name, STR("Transition")))
			return err_set(e, ENOTSUP,
			               "%.*s is not supported: there is one storage class",
			               STR_ARG(name));
		if (xml.p[0] != '<' || !str_lists(str_of(names), ' ', name) ||
		    str_find(STR(" \t\r\n/>"), xml.n > name.n + 1 ? name.p[name.n] : '<') < 0 ||
		    (!str_lists(STR("Rule Tag"), ' ', name) && pairs_get(&out->children, name)) ||
		    xml_next(&xml, arena_cstr(a, name), &content) <= 0)
			return err_set(e, EBADMSG,
			               "<%.*s> is malformed, repeated, or not one of: %s",
			               STR_ARG(name), names);
		if (out->children.n == (str_is(name, "Rule") ? LIFECYCLE_RULES_MAX : CHILDREN_MAX))
			return err_set(e, EINVAL, "there may be %d rules, each with %d tags",
			               LIFECYCLE_RULES_MAX, TAGS_MAX);
		pairs_add(a, &out->children, name, content);
	}
	return 0;
}

static bool has(const struct element *x, const char *name)
{
	return pairs_get(&x->children, str_of(name));
}

/* A child that is absent has no children. */
static int child_read(const struct element *x, const char *name, const char *names,
                      struct element *out, struct err *e)
{
	return element_read(x->a, pairs_value(&x->children, name), names, out, e);
}

/* These two leave `out` alone if the child is absent. */
static int text_read(const struct element *x, const char *name, struct str *out, struct err *e)
{
	const struct str *xml = pairs_get(&x->children, str_of(name));

	if (xml && !(*out = xml_decode(x->a, *xml)).p)
		return err_set(e, EBADMSG, "<%s> must hold text", name);
	return 0;
}

static int number_read(const struct element *x, const char *name, int64_t least, int64_t most,
                       int64_t *out, struct err *e)
{
	struct str text = STR_NONE;

	if (text_read(x, name, &text, e))
		return -1;
	if (text.p && (!str_to_i64(text, out) || *out < least || *out > most))
		return err_set(e, EINVAL, "%s must be between %lld and %lld", name,
		               (long long)least, (long long)most);
	return 0;
}

static int tag_read(struct arena *a, struct str xml, struct lifecycle_rule *r, struct err *e)
{
	struct pair tag = { STR(""), STR("") };
	struct element x;

	if (element_read(a, xml, "Key Value", &x, e) || text_read(&x, "Key", &tag.key, e) ||
	    text_read(&x, "Value", &tag.val, e))
		return -1;
	if (!tag.key.n || pairs_get(&r->tags, tag.key) || r->tags.n == TAGS_MAX)
		return err_set(e, EINVAL, "a filter has at most %d tags, with different keys",
		               TAGS_MAX);
	pairs_add(a, &r->tags, tag.key, tag.val);
	return 0;
}

#define CONDITIONS "Prefix Tag ObjectSizeGreaterThan ObjectSizeLessThan"

static int filter_read(const struct element *rule, struct lifecycle_rule *r, struct err *e)
{
	struct element filter, x;
	int64_t over = -1;

	r->bare_prefix = has(rule, "Prefix");
	if (child_read(rule, "Filter", "And " CONDITIONS, &filter, e))
		return -1;
	if ((r->bare_prefix && has(rule, "Filter")) ||
	    (has(&filter, "And") && filter.children.n > 1))
		return err_set(e, EBADMSG, "put all conditions of a rule into one Filter or And");
	x = filter;
	if ((has(&filter, "And") && child_read(&filter, "And", CONDITIONS, &x, e)) ||
	    text_read(r->bare_prefix ? rule : &x, "Prefix", &r->prefix, e) ||
	    number_read(&x, "ObjectSizeGreaterThan", 0, OBJECT_SIZE_MAX, &over, e) ||
	    number_read(&x, "ObjectSizeLessThan", (over > 0 ? over : 0) + 1, INT64_MAX,
	                &r->size_under, e))
		return -1;
	r->min_size = over + 1;
	for (size_t i = 0; i < x.children.n; i++)
		if (str_is(x.children.v[i].key, "Tag") && tag_read(x.a, x.children.v[i].val, r, e))
			return -1;
	return r->prefix.n <= OBJECT_KEY_MAX
	               ? 0
	               : err_set(e, EINVAL, "a Prefix is longer than any key");
}

static int expiration_read(const struct element *rule, struct lifecycle_rule *r, struct err *e)
{
	struct str date = STR_NONE, markers = STR("false");
	struct element x;

	if (child_read(rule, "Expiration", "Days Date ExpiredObjectDeleteMarker", &x, e) ||
	    number_read(&x, "Days", 1, LIFECYCLE_DAYS_MAX, &r->days, e) ||
	    text_read(&x, "Date", &date, e) ||
	    text_read(&x, "ExpiredObjectDeleteMarker", &markers, e))
		return -1;
	if (date.p && (str_find(date, 'T') < 0 || !clock_parse(date, &r->date.ns) ||
	               r->date.ns <= 0 || r->date.ns % NS_PER_DAY))
		return err_set(e, EINVAL,
		               "Date must be a midnight in UTC between 1971 and 2261, in ISO 8601");
	r->markers = str_is(markers, "true");
	if ((!r->markers && !str_is(markers, "false")) || (r->days && date.p) ||
	    (has(rule, "Expiration") && !x.children.n))
		return err_set(e, EBADMSG,
		               "Expiration takes Days, a Date or ExpiredObjectDeleteMarker");
	return 0;
}

static int actions_read(const struct element *rule, struct lifecycle_rule *r, struct err *e)
{
	struct element old, uploads;

	if (expiration_read(rule, r, e) ||
	    child_read(rule, "NoncurrentVersionExpiration",
	               "NoncurrentDays NewerNoncurrentVersions", &old, e) ||
	    number_read(&old, "NoncurrentDays", 1, LIFECYCLE_DAYS_MAX, &r->noncurrent_days, e) ||
	    number_read(&old, "NewerNoncurrentVersions", 1, LIFECYCLE_KEEP_MAX, &r->keep, e) ||
	    child_read(rule, "AbortIncompleteMultipartUpload", "DaysAfterInitiation", &uploads,
	               e) ||
	    number_read(&uploads, "DaysAfterInitiation", 1, LIFECYCLE_DAYS_MAX, &r->upload_days, e))
		return -1;
	if ((has(rule, "NoncurrentVersionExpiration") && !r->noncurrent_days) ||
	    (has(rule, "AbortIncompleteMultipartUpload") && !r->upload_days))
		return err_set(e, EBADMSG, "NoncurrentDays or DaysAfterInitiation is missing");
	if (!has(rule, "Expiration") && !r->noncurrent_days && !r->upload_days)
		return err_set(e, EINVAL, "a rule needs an action");
	if ((r->markers || r->upload_days) && (r->tags.n || r->min_size || r->size_under))
		return err_set(e, EINVAL,
		               "a rule for markers or uploads can filter only by prefix");
	return 0;
}

static int rule_read(struct arena *a, struct str xml, struct lifecycle_rule *r, struct err *e)
{
	struct str status = STR_NONE;
	struct element x;

	if (element_read(a, xml,
	                 "ID Status Prefix Filter Expiration NoncurrentVersionExpiration "
	                 "AbortIncompleteMultipartUpload",
	                 &x, e) ||
	    text_read(&x, "ID", &r->id, e) || text_read(&x, "Status", &status, e))
		return -1;
	r->enabled = str_is(status, "Enabled");
	if (!r->enabled && !str_is(status, "Disabled"))
		return err_set(e, EBADMSG, "Status must be Enabled or Disabled");
	if (r->id.n > ID_MAX)
		return err_set(e, EINVAL, "an ID has at most %d bytes", ID_MAX);
	return filter_read(&x, r, e) ?: actions_read(&x, r, e);
}

int lifecycle_xml_read(struct arena *a, struct str xml, struct lifecycle *out, struct err *e)
{
	struct lifecycle_rule *rules;
	struct element root;

	if (element_read(a, xml, "Rule", &root, e))
		return -1;
	if (!root.children.n)
		return err_set(e, EBADMSG, "there is no rule; use DeleteBucketLifecycle");
	rules = arena_new_n(a, struct lifecycle_rule, root.children.n);
	for (size_t i = 0; i < root.children.n; i++) {
		if (rule_read(a, root.children.v[i].val, &rules[i], e))
			return err_wrap(e, "rule %zu", i + 1);
		for (size_t k = 0; k < i; k++)
			if (rules[i].id.n && str_eq(rules[i].id, rules[k].id))
				return err_set(e, EINVAL, "rules %zu and %zu have the same ID",
				               k + 1, i + 1);
	}
	*out = (struct lifecycle){ { rules, root.children.n } };
	return 0;
}

static void put_if_set(struct buf *b, const char *name, int64_t n)
{
	if (n)
		xml_put_number(b, name, n);
}

static void filter_write(struct buf *b, const struct lifecycle_rule *r)
{
	size_t conditions = r->tags.n + (r->prefix.n > 0) + (r->min_size > 0) + (r->size_under > 0);

	buf_puts(b, conditions > 1 ? "<Filter><And>" : "<Filter>");
	if (r->prefix.n || !conditions)
		xml_put(b, "Prefix", r->prefix);
	for (size_t i = 0; i < r->tags.n; i++) {
		buf_puts(b, "<Tag>");
		xml_put(b, "Key", r->tags.v[i].key);
		xml_put(b, "Value", r->tags.v[i].val);
		buf_puts(b, "</Tag>");
	}
	if (r->min_size)
		xml_put_number(b, "ObjectSizeGreaterThan", r->min_size - 1);
	put_if_set(b, "ObjectSizeLessThan", r->size_under);
	buf_puts(b, conditions > 1 ? "</And></Filter>" : "</Filter>");
}

static void expiration_write(struct buf *b, const struct lifecycle_rule *r)
{
	char date[RFC3339_MAX];

	buf_puts(b, "<Expiration>");
	put_if_set(b, "Days", r->days);
	if (r->date.ns)
		xml_put(b, "Date", clock_rfc3339(r->date.ns, date));
	if (r->markers || !(r->days || r->date.ns))
		xml_put(b, "ExpiredObjectDeleteMarker", r->markers ? STR("true") : STR("false"));
	buf_puts(b, "</Expiration>");
}

static void rule_write(struct buf *b, const struct lifecycle_rule *r)
{
	buf_puts(b, "<Rule>");
	xml_put(b, "ID", r->id);
	if (r->bare_prefix)
		xml_put(b, "Prefix", r->prefix);
	else
		filter_write(b, r);
	xml_put(b, "Status", r->enabled ? STR("Enabled") : STR("Disabled"));
	if (r->days || r->date.ns || r->markers || !(r->noncurrent_days || r->upload_days))
		expiration_write(b, r);
	if (r->noncurrent_days) {
		buf_puts(b, "<NoncurrentVersionExpiration>");
		xml_put_number(b, "NoncurrentDays", r->noncurrent_days);
		put_if_set(b, "NewerNoncurrentVersions", r->keep);
		buf_puts(b, "</NoncurrentVersionExpiration>");
	}
	if (r->upload_days) {
		buf_puts(b, "<AbortIncompleteMultipartUpload>");
		xml_put_number(b, "DaysAfterInitiation", r->upload_days);
		buf_puts(b, "</AbortIncompleteMultipartUpload>");
	}
	buf_puts(b, "</Rule>");
}

void lifecycle_xml_write(struct buf *b, const struct lifecycle *l)
{
	for (size_t i = 0; i < l->rules.n; i++)
		rule_write(b, &l->rules.v[i]);
}
