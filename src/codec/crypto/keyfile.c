#include "codec/crypto/keyfile.h"

#include "codec/base64.h"
#include "codec/crypto/der.h"
#include "codec/crypto/pem.h"
#include "codec/text.h"

#include <errno.h>

#define WRAPPED_LINES_MAX 32

struct reader {
	struct arena *a;
	struct str rest;
	int line; /* number of the line read last */
};

static bool line_next(struct reader *r, struct str *line)
{
	if (!r->rest.n)
		return false;
	str_cut(r->rest, '\n', line, &r->rest);
	*line = str_trim(*line);
	r->line++;
	return true;
}

/* Takes the first word off `line`. Blanks inside double quotes do not end it (sshd(8)). */
static struct str word_next(struct str *line)
{
	struct str s = *line;
	bool quoted = false;
	size_t n;

	for (n = 0; n < s.n && (quoted || (s.p[n] != ' ' && s.p[n] != '\t')); n++)
		if (s.p[n] == '"' && (n == 0 || s.p[n - 1] != '\\'))
			quoted = !quoted;
	*line = str_trim(str_drop(s, n));
	return str_head(s, n);
}

static bool is_key_type(struct str word)
{
	return str_starts(word, STR("ssh-")) || str_starts(word, STR("ecdsa-")) ||
	       str_starts(word, STR("sk-"));
}

static int read_openssh(struct reader *r, struct str line, struct keyfile_key *k, struct err *e)
{
	auto_buf plain = BUF_INIT(PUBKEY_LINE_MAX);
	struct str type = word_next(&line);

	if (!is_key_type(type) && is_key_type(line)) {
		k->has_options = true;
		type = word_next(&line);
	}
	buf_str(&plain, type);
	buf_char(&plain, ' ');
	/* A key states its own lengths, so a wrapped one parses exactly when it is whole. */
	for (int i = 0; i < WRAPPED_LINES_MAX; i++) {
		buf_str(&plain, word_next(&line));
		if (!buf_ok(&plain))
			return err_set(e, EINVAL, "the public key is longer than %d bytes",
			               PUBKEY_LINE_MAX);
		if (pubkey_parse_line(r->a, buf_as_str(&plain), &k->key, NULL, e) == 0) {
			k->comment = line;
			return 0;
		}
		if (line.n || !line_next(r, &line) || is_key_type(line) ||
		    str_starts(line, STR("#")))
			break;
	}
	return -1;
}

static int read_rfc4716(struct reader *r, struct keyfile_key *k, struct err *e)
{
	auto_buf body = BUF_INIT(KEYFILE_MAX);
	struct str line, tag, blob;

	while (line_next(r, &line)) {
		auto_buf value = BUF_INIT(KEYFILE_MAX);

		if (str_starts(line, STR("---- END "))) {
			if (!base64_decode(r->a, buf_as_str(&body), &blob))
				return err_set(e, EINVAL, "the SSH2 public key is not base64");
			return pubkey_parse_blob(r->a, blob, &k->key, e);
		}
		if (!str_cut(line, ':', &tag, &line)) {
			buf_str(&body, tag);
			continue;
		}
		buf_str(&value, line);
		while (str_ends(line, STR("\\")) && line_next(r, &line)) {
			value.n--;
			buf_str(&value, line);
		}
		if (str_eq_nocase(tag, STR("Comment")))
			k->comment = arena_str(r->a, text_value(buf_as_str(&value)));
	}
	return err_set(e, EINVAL, "the SSH2 public key has no END line");
}

/* RSAPublicKey (RFC 8017, A.1.1), by way of an SSH blob, whose parser checks the key. */
static int parse_pkcs1(struct arena *a, struct str bytes, struct pubkey *out, struct err *e)
{
	struct der all = der_of(bytes), seq = der_enter(&all, DER_SEQ);
	struct pubkey rsa = { .kind = PUBKEY_RSA };

	if (bytes.n > 1024 || !der_get_uint(&seq, &rsa.n) || !der_get_uint(&seq, &rsa.e) ||
	    !der_done(&seq))
		return err_set(e, EINVAL, "the RSA public key is damaged or has over 4096 bits");
	return pubkey_parse_blob(a, pubkey_blob(a, &rsa), out, e);
}

/* `block`: the text from its BEGIN line on. */
static int read_pem(struct reader *r, struct str block, struct keyfile_key *k, struct err *e)
{
	struct str line;
	struct pem pem;

	if (pem_next(r->a, &block, &pem, e) < 0)
		return -1;
	while (r->rest.n > block.n)
		line_next(r, &line);
	if (str_is(pem.label, "PUBLIC KEY"))
		return pubkey_parse_spki(r->a, pem.bytes, &k->key, e);
	if (str_is(pem.label, "RSA PUBLIC KEY"))
		return parse_pkcs1(r->a, pem.bytes, &k->key, e);
	return err_set(e, EINVAL, "this is a %.*s, not an SSH public key",
	               STR_ARG(str_head(pem.label, 40)));
}

bool keyfile_has(const struct keyfile *f, const struct pubkey *key)
{
	for (size_t i = 0; i < f->n; i++)
		if (pubkey_eq(&f->v[i].key, key))
			return true;
	return false;
}

int keyfile_check_public(struct str text, struct err *e)
{
	if (str_contains(text, "PuTTY-User-Key-File-"))
		return err_set(e, EINVAL,
		               "this is a private PuTTY key (.ppk); `puttygen -L FILE` prints its "
		               "public key");
	if (str_contains(text, "PRIVATE KEY-----") || str_contains(text, "PRIVATE KEY ----"))
		return err_set(e, EINVAL,
		               "this is a private key; give its public key: the .pub file, or what "
		               "`ssh-keygen -y -f FILE` prints");
	return 0;
}

int keyfile_parse(struct arena *a, struct str file, struct keyfile *out, struct err *e)
{
	struct reader r = { .a = a };
	struct str line;

	*out = (struct keyfile){ 0 };
	if (file.n > KEYFILE_MAX)
		return err_set(e, EFBIG, "a key file has at most %d KiB", KEYFILE_MAX >> 10);
	if (text_decode(a, file, &r.rest, e) || keyfile_check_public(r.rest, e))
		return -1;
	for (struct str from = r.rest; line_next(&r, &line); from = r.rest) {
		struct keyfile_key k = { .line = r.line };
		struct err why = { 0 };
		int rc;

		if (!line.n || line.p[0] == '#')
			continue;
		if (str_starts(line, STR("---- BEGIN ")))
			rc = read_rfc4716(&r, &k, &why);
		else if (str_starts(line, STR("-----BEGIN ")) && str_ends(line, STR("-----")))
			rc = read_pem(&r, from, &k, &why);
		else
			rc = read_openssh(&r, text_value(line), &k, &why);
		if (rc)
			return err_set(e, EINVAL, "line %d: %s", k.line, why.msg);
		if (keyfile_has(out, &k.key))
			continue;
		if (out->n == KEYFILE_KEYS_MAX)
			return err_set(e, EINVAL, "a key file has at most %d keys",
			               KEYFILE_KEYS_MAX);
		ARENA_APPEND(a, out, k);
	}
	return out->n ? 0 : err_set(e, EINVAL, "the file has no key, only blank lines or comments");
}
