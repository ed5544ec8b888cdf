/* Checksums of multipart uploads and copies, and how responses show them. Those of a request's body
 * are verified in body.c. */
#include "manta/s3/s3.h"

#include "base/budget.h"

#include <errno.h>

int s3_checksum_algorithm(struct s3 *s, const struct checksum_algorithm **out, struct err *e)
{
	struct str name = req_header(s->r, "x-amz-checksum-algorithm");

	*out = checksum_algorithm_of(name);
	if (name.n && !*out)
		return err_set(e, ENOTSUP, "the checksum algorithm %.*s is not supported",
		               STR_ARG(name));
	return 0;
}

/* Reads the object unless it has that checksum. */
int s3_checksum_of(struct s3 *s, const struct object *obj, const struct checksum_algorithm *k,
                   struct str *out, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_reader *from = NULL;
	struct checksum sum;
	struct str bytes;
	int rc = -1;

	*out = obj->checksum;
	if (checksum_algorithm_of(*out) == k && str_find(*out, '-') < 0)
		return 0;
	checksum_init(&sum, k);
	from = object_open((struct objects){ .api = s->o.api, .a = &a }, s->owner, obj, 0,
	                   obj->size, e);
	while (from && (rc = object_next(from, &bytes, e)) > 0) {
		budget_work();
		checksum_add(&sum, bytes);
		budget_rest();
	}
	*out = checksum_end(s->o.a, &sum);
	return rc;
}

struct pairs s3_checksum_headers(struct s3 *s, struct str text, const char *type)
{
	const struct checksum_algorithm *k = checksum_algorithm_of(text);
	struct pairs out = { 0 };

	if (k)
		pairs_add(s->o.a, &out, str_of(k->header), checksum_value(text));
	if (k && type)
		pairs_add(s->o.a, &out, STR("x-amz-checksum-type"), str_of(type));
	return out;
}

void s3_put_checksum(struct s3 *s, struct str text, const char *type)
{
	const struct checksum_algorithm *k = checksum_algorithm_of(text);

	if (k)
		xml_put(s->xml, k->element, checksum_value(text));
	if (k && type)
		xml_put(s->xml, "ChecksumType", str_of(type));
}

void s3_put_algorithm(struct s3 *s, struct str text)
{
	const struct checksum_algorithm *k = checksum_algorithm_of(text);

	if (!k)
		return;
	xml_put(s->xml, "ChecksumAlgorithm", str_of(k->name));
	xml_put(s->xml, "ChecksumType", str_of(checksum_type(text)));
}

/* Only CRCs can be joined, and Amazon composes none of 64 bits. */
static int type_check(const struct checksum_algorithm *k, struct str type, struct err *e)
{
	if (str_is(type, CHECKSUM_COMPOSITE) ? k->bytes != 8
	                                     : k->crc && str_is(type, CHECKSUM_FULL_OBJECT))
		return 0;
	return err_set(e, EBADRQC, "a multipart upload cannot have a %s checksum of type %.*s",
	               k->name, STR_ARG(type));
}

int s3_checksum_announce(struct s3 *s, struct str *out, struct err *e)
{
	struct str type = req_header(s->r, "x-amz-checksum-type");
	const struct checksum_algorithm *k;

	if (s3_checksum_algorithm(s, &k, e))
		return -1;
	if (!k)
		return type.n ? err_set(e, EBADRQC, "x-amz-checksum-type needs an algorithm") : 0;
	if (!type.n)
		type = k->bytes == 8 ? STR(CHECKSUM_FULL_OBJECT) : STR(CHECKSUM_COMPOSITE);
	if (type_check(k, type, e))
		return -1;
	*out = checksum_text(s->o.a, k, type);
	reply_header(s->r, "x-amz-checksum-algorithm", str_of(k->name));
	reply_header(s->r, "x-amz-checksum-type", type);
	return 0;
}

int s3_part_checksum_check(struct s3 *s, const struct object *part, struct str xml, struct err *e)
{
	struct str name, content, sum;
	int rc;

	while ((rc = xml_child(&xml, &name, &content)) > 0) {
		const struct checksum_algorithm *k = checksum_algorithm_of(str_drop(name, 8));

		if (!str_starts(name, STR("Checksum")) || !content.n)
			continue;
		if (!k)
			return err_set(e, ENOTSUP, "%.*s is not supported", STR_ARG(name));
		if (s3_checksum_of(s, part, k, &sum, e))
			return -1;
		if (!str_eq(checksum_value(sum), xml_decode(s->o.a, content)))
			return err_set(e, EDOM, "part %.*s has another %s", STR_ARG(part->name),
			               k->element);
	}
	return rc ? s3_malformed(s, "the list of parts is malformed", e) : 0;
}

/* The checksum of the whole that a completion claims, as in records. */
static int claim_read(struct s3 *s, struct str *out, struct err *e)
{
	*out = STR_NONE;
	for (const struct checksum_algorithm *k = checksum_algorithms; k->name; k++) {
		struct str value = req_header(s->r, k->header);

		if (value.p && out->n)
			return err_set(e, EBADRQC,
			               "a request has at most one x-amz-checksum header");
		if (value.p)
			*out = checksum_text(s->o.a, k, value);
	}
	return 0;
}

int s3_completion_check(struct s3 *s, struct str checksum, int64_t size, struct err *e)
{
	struct str type = req_header(s->r, "x-amz-checksum-type"), claim, bare, count;
	struct str announced = req_header(s->r, "x-amz-mp-object-size");
	int64_t n;

	if (claim_read(s, &claim, e))
		return -1;
	if (announced.p && (!str_to_i64(announced, &n) || n != size))
		return err_set(e, EBADRQC, "the parts have %lld bytes, not x-amz-mp-object-size",
		               (long long)size);
	if (type.n && checksum.n && !str_is(type, checksum_type(checksum)))
		return err_set(e, EILSEQ, "the upload's checksum is of type %s",
		               checksum_type(checksum));
	str_cut(checksum, '-', &bare, &count);
	if (claim.n && !str_eq(claim, checksum) && !str_eq(claim, bare))
		return err_set(e, EILSEQ, "the parts do not match %s",
		               checksum_algorithm_of(claim)->header);
	return 0;
}

/* For an upload that announced nothing: what the completion claims, or else the CRC of the whole
 * where the parts' own give it without reading. */
static int kind_infer(struct s3 *s, const struct object_page *parts, struct str *out, struct err *e)
{
	struct str type = req_header(s->r, "x-amz-checksum-type"), claim;
	const struct checksum_algorithm *k;

	if (claim_read(s, &claim, e))
		return -1;
	k = checksum_algorithm_of(claim.n ? claim : parts->v[0].checksum);
	for (size_t i = 0; !claim.n && k && i < parts->n; i++)
		if (!k->crc || checksum_algorithm_of(parts->v[i].checksum) != k)
			k = NULL;
	if (!k)
		return type.n ? err_set(e, EBADRQC, "x-amz-checksum-type needs a checksum") : 0;
	if (!type.n)
		type = k->crc ? str_of(checksum_type(claim)) : STR(CHECKSUM_COMPOSITE);
	*out = checksum_text(s->o.a, k, type);
	return type_check(k, type, e);
}

int s3_checksum_complete(struct s3 *s, struct str kind, const struct object_page *parts,
                         struct str *out, struct err *e)
{
	const struct checksum_algorithm *k;
	struct checksum whole;
	int64_t size = 0;
	bool composite;

	if (!kind.n && kind_infer(s, parts, &kind, e))
		return -1;
	for (size_t i = 0; i < parts->n; i++)
		size += parts->v[i].size;
	k = checksum_algorithm_of(kind);
	if (!k)
		return s3_completion_check(s, STR_NONE, size, e);
	composite = str_is(checksum_value(kind), CHECKSUM_COMPOSITE);
	checksum_init(&whole, k);
	for (size_t i = 0; i < parts->n; i++) {
		struct str sum;

		if (s3_checksum_of(s, &parts->v[i], k, &sum, e))
			return -1;
		if (composite)
			checksum_compose(&whole, sum);
		else
			checksum_join(&whole, sum, parts->v[i].size);
	}
	*out = checksum_end(s->o.a, &whole);
	if (composite)
		*out = arena_printf(s->o.a, "%.*s-%zu", STR_ARG(*out), parts->n);
	return s3_completion_check(s, *out, size, e);
}
