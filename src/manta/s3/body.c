#include "manta/s3/body.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>

#define LINE_BYTES    256
#define TRAILER_LINES 8

struct body {
	struct arena *a;
	struct source from;
	const struct sigv4 *sig;
	bool chunked, is_signed, done;
	uint64_t left;     /* of the chunk */
	struct sha256 sum; /* of the chunk, or of a body without chunks */
	char previous[SHA256_HEX], claimed[SHA256_HEX]; /* signatures of chunks */
	char line[LINE_BYTES];
	struct s3_sum *result; /* NULL: no checksum is computed */
	struct checksum checksum;
	struct str expected; /* base64 */
	bool in_trailer;
};

static int checksum_verify(struct body *b, struct err *e)
{
	b->result->text = checksum_end(b->a, &b->checksum);
	if ((b->expected.p || b->in_trailer) &&
	    !str_eq(checksum_value(b->result->text), b->expected))
		return err_set(e, EILSEQ, "the content does not match %s",
		               b->checksum.algorithm->header);
	return 0;
}

static int malformed(struct err *e)
{
	return err_set(e, EBADMSG, "the aws-chunked body is malformed or cut short");
}

/* Into b->line, without its end. 1, 0 at the end of the body, or -1. */
static int line_read(struct body *b, struct err *e)
{
	for (size_t n = 0; n < sizeof(b->line); n++) {
		ssize_t got = source_read(b->from, b->line + n, 1, e);

		if (got <= 0)
			return got || !n ? (int)got : malformed(e);
		if (b->line[n] == '\n') {
			b->line[n && b->line[n - 1] == '\r' ? n - 1 : n] = 0;
			return 1;
		}
	}
	return malformed(e);
}

static int signature_verify(struct body *b, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str found, expected;
	char digest[DIGEST_TEXT + 1];

	if (!b->is_signed)
		return 0;
	expected = b->sig->payload;
	sha256_digest(&b->sum, digest);
	found = digest_hex(str_of(digest));
	if (b->chunked) {
		found = sigv4_sign_chunk(&a, b->sig, str_make(b->previous, SHA256_HEX), found);
		expected = str_make(memcpy(b->previous, b->claimed, SHA256_HEX), SHA256_HEX);
		sha256_init(&b->sum);
	}
	return sigv4_equal(found, expected) ? 0
	                                    : err_set(e, b->chunked ? EKEYREJECTED : EPROTO,
	                                              "the content is not what was signed");
}

static int chunk_begin(struct body *b, struct err *e)
{
	struct str prefix = STR(";chunk-signature=");
	int rc = line_read(b, e);
	char *end;

	if (rc <= 0 || !isxdigit((unsigned char)b->line[0]))
		return rc < 0 ? -1 : malformed(e);
	b->left = strtoull(b->line, &end, 16);
	if (!b->is_signed)
		return *end ? malformed(e) : 0;
	if (!str_starts(str_of(end), prefix) || strlen(end) != prefix.n + SHA256_HEX)
		return malformed(e);
	memcpy(b->claimed, end + prefix.n, SHA256_HEX);
	return 0;
}

static int chunk_end(struct body *b, struct err *e)
{
	int rc = line_read(b, e);

	if (rc <= 0 || b->line[0])
		return rc < 0 ? -1 : malformed(e);
	return signature_verify(b, e);
}

/* A trailer's own signature adds nothing: it covers only a checksum of signed chunks. */
static int trailer_read(struct body *b, struct err *e)
{
	for (int i = 0; i < TRAILER_LINES; i++) {
		int rc = line_read(b, e);
		struct str name, value;

		if (rc <= 0)
			return rc;
		if (!str_cut(str_of(b->line), ':', &name, &value) ||
		    str_eq_nocase(name, STR("x-amz-trailer-signature")))
			continue;
		if (!b->in_trailer || !str_eq_nocase(name, str_of(b->checksum.algorithm->header)))
			return err_set(e, EBADRQC, "x-amz-trailer does not announce this trailer");
		b->expected = arena_str(b->a, str_trim(value));
	}
	return malformed(e);
}

static int finish(struct body *b, struct err *e)
{
	if (signature_verify(b, e) || (b->chunked && trailer_read(b, e)) ||
	    (b->result && checksum_verify(b, e)))
		return -1;
	b->done = true;
	return 0;
}

static ssize_t payload_read(void *ctx, void *to, size_t n, struct err *e)
{
	struct body *b = ctx;
	ssize_t got;

	if (b->done)
		return 0;
	if (!b->left && chunk_begin(b, e))
		return -1;
	if (!b->left)
		return finish(b, e);
	got = source_read(b->from, to, n < b->left ? n : b->left, e);
	if (got < 0)
		return -1;
	if (!got)
		return b->chunked ? malformed(e) : finish(b, e);
	if (b->is_signed)
		sha256_add(&b->sum, to, (size_t)got);
	if (b->result)
		checksum_add(&b->checksum, str_make(to, (size_t)got));
	b->left -= (uint64_t)got;
	return !b->left && chunk_end(b, e) ? -1 : got;
}

static void checksum_begin(struct body *b, const struct checksum_algorithm *k, struct s3_sum *sum)
{
	if (!k)
		return;
	checksum_init(&b->checksum, k);
	b->result = sum;
}

static int checksum_choose(struct body *b, const struct http_head *h, struct s3_sum *sum,
                           struct err *e)
{
	struct str trailer = http_header(h, "x-amz-trailer");
	struct str named = http_header(h, "x-amz-sdk-checksum-algorithm");
	const struct checksum_algorithm *sent = NULL;

	for (const struct checksum_algorithm *k = checksum_algorithms; sum && k->name; k++) {
		struct str value = http_header(h, k->header);
		bool in_trailer = str_eq_nocase(trailer, str_of(k->header));

		if (!value.p && !in_trailer)
			continue;
		if (sent || (value.p && in_trailer))
			return err_set(e, EBADRQC,
			               "a request has at most one x-amz-checksum header");
		if (value.p && !checksum_is_valid(b->a, k, value))
			return err_set(e, EBADRQC, "%s must be %zu bytes in base64", k->header,
			               k->bytes);
		sent = k;
		b->expected = value;
		b->in_trailer = in_trailer;
	}
	if (trailer.n && !b->in_trailer)
		return err_set(e, ENOTSUP, "trailer %.*s is not supported", STR_ARG(trailer));
	if (named.n && !checksum_algorithm_of(named))
		return err_set(e, ENOTSUP, "the checksum algorithm %.*s is not supported",
		               STR_ARG(named));
	if (sent && sum->required && sent != sum->required)
		return err_set(e, EBADRQC, "the upload's checksum is %s, not %s",
		               sum->required->name, sent->name);
	if (sum)
		checksum_begin(b, sent ?: sum->required ?: checksum_algorithm_of(named), sum);
	return 0;
}

struct source s3_summed(struct arena *a, struct source from, struct s3_sum *sum)
{
	struct body *b = arena_new(a, struct body);

	*b = (struct body){ .a = a, .from = from, .left = UINT64_MAX };
	checksum_begin(b, sum->required, sum);
	return (struct source){ payload_read, b };
}

int s3_body_open(struct arena *a, const struct http_head *h, const struct sigv4 *sig,
                 struct s3_sum *sum, struct source *body, int64_t *size, struct err *e)
{
	struct str length = http_header(h, "x-amz-decoded-content-length");
	bool signed_chunks = str_starts(sig->payload, STR("STREAMING-" SIGV4_ALGORITHM "-PAYLOAD"));
	struct body *b = arena_new(a, struct body);

	*b = (struct body){
		.a = a,
		.from = *body,
		.sig = sig,
		.chunked =
			signed_chunks || str_is(sig->payload, "STREAMING-UNSIGNED-PAYLOAD-TRAILER"),
		.is_signed = signed_chunks || str_is_hex(sig->payload, SHA256_HEX),
	};
	if (signed_chunks && !sig->scope.n)
		return err_set(e, EBADRQC, "signed chunks need Signature Version 4");
	if (!b->chunked && !b->is_signed && !str_is(sig->payload, SIGV4_UNSIGNED))
		return err_set(e, EINVAL, "x-amz-content-sha256 has an unknown value");
	*size = b->chunked ? -1 : h->length;
	if (length.p && (!str_to_i64(length, size) || *size < 0))
		return err_set(e, EINVAL, "x-amz-decoded-content-length must be a number of bytes");
	if (checksum_choose(b, h, sum, e))
		return -1;
	b->left = b->chunked ? 0 : UINT64_MAX;
	bytes_copy(b->previous, sig->signature.p, str_head(sig->signature, SHA256_HEX).n);
	sha256_init(&b->sum);
	*body = (struct source){ payload_read, b };
	return 0;
}
