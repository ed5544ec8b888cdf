/* The file in which a bound directory remembers what deploys have sent to it. Integers are
 * big-endian, and a text has a length of 4 bytes before it.
 *
 *     "TRITSENT1\n", the version as a text
 *     for each entry: its path as a text, mode (4 bytes), sender (4), tracked (1), digest (32)
 *     the SHA-256 of all that */
#include "deploy/merge.h"

#include "codec/crypto/sha256.h"

#include <arpa/inet.h>
#include <errno.h>

#define MAGIC        STR("TRITSENT1\n")
#define DIGEST_BYTES 32

static void digest_of(struct str bytes, unsigned char out[DIGEST_BYTES])
{
	struct sha256 sum;

	sha256_init(&sum);
	sha256_add(&sum, bytes.p, bytes.n);
	sha256_end(&sum, out);
}

static void text_put(struct buf *b, struct str text)
{
	buf_be32(b, (uint32_t)text.n);
	buf_str(b, text);
}

void ledger_encode(struct buf *b, const struct file_table *t, struct str version, bool before)
{
	unsigned char digest[DIGEST_BYTES];

	buf_str(b, MAGIC);
	text_put(b, version);
	for (size_t i = 0; i < t->n; i++) {
		const struct file_row *row = t->v[i];

		if (!row->sent.mode || (before && row->fate == FILE_DELETED))
			continue;
		text_put(b, row->path);
		buf_be32(b, row->sent.mode);
		buf_be32(b, row->sender);
		buf_char(b, (char)row->tracked);
		buf_add(b, row->sent.digest, DIGEST_BYTES);
	}
	digest_of(buf_as_str(b), digest);
	buf_add(b, digest, DIGEST_BYTES);
}

static bool bytes_take(struct str *rest, size_t n, struct str *out)
{
	*out = str_head(*rest, n);
	*rest = str_drop(*rest, n);
	return out->n == n;
}

static bool number_take(struct str *rest, uint32_t *out)
{
	struct str bytes;

	if (!bytes_take(rest, sizeof *out, &bytes))
		return false;
	memcpy(out, bytes.p, sizeof *out);
	*out = ntohl(*out);
	return true;
}

static bool path_take(struct str *rest, struct str *out)
{
	uint32_t length;

	return number_take(rest, &length) && bytes_take(rest, length, out) &&
	       (!length || (length > 1 && sync_path_is_clean(*out)));
}

/* With `t` NULL, it only checks them. */
static bool entries_read(struct file_table *t, struct str rest)
{
	for (size_t count = 0; rest.n; count++) {
		struct str path, tracked, digest;
		uint32_t mode, sender;
		struct file_row *row;

		if (count == BOUND_ENTRIES_MAX || !path_take(&rest, &path) ||
		    !number_take(&rest, &mode) || !number_take(&rest, &sender) ||
		    !bytes_take(&rest, 1, &tracked) || !bytes_take(&rest, DIGEST_BYTES, &digest))
			return false;
		if (!t)
			continue;
		row = file_row_get(t, path);
		row->sent.mode = mode;
		row->sender = sender;
		row->tracked = tracked.p[0];
		memcpy(row->sent.digest, digest.p, DIGEST_BYTES);
	}
	return true;
}

int ledger_decode(struct file_table *t, struct str bytes, struct str *version, struct err *e)
{
	struct str body = str_head(bytes, bytes.n - DIGEST_BYTES), rest = str_drop(body, MAGIC.n),
		   path;
	unsigned char digest[DIGEST_BYTES];

	digest_of(body, digest);
	if (!str_starts(body, MAGIC) ||
	    !str_eq(str_drop(bytes, body.n), str_make(digest, DIGEST_BYTES)) ||
	    !path_take(&rest, &path) || !entries_read(NULL, rest))
		return err_set(e, EBADMSG, "the list of the files that were sent is damaged");
	entries_read(t, rest);
	*version = arena_str(&t->arena, path);
	return 0;
}
