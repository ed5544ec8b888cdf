/* A file of SSH public keys: OpenSSH lines (also with authorized_keys options, in quotes, or
 * wrapped by a mail program), RFC 4716 and PEM blocks, in any mix, between blank lines and
 * comments. Pure; results live in `a`. */
#ifndef CODEC_CRYPTO_KEYFILE_H
#define CODEC_CRYPTO_KEYFILE_H

#include "codec/crypto/pubkey.h"

#define KEYFILE_MAX      (64 << 10) /* bytes */
#define KEYFILE_KEYS_MAX 100

struct keyfile_key {
	struct pubkey key;
	struct str comment;
	bool has_options; /* of authorized_keys: from="...", no-pty */
	int line;         /* where it begins, from 1 */
};

DEFINE_LIST(keyfile, struct keyfile_key);

/* EINVAL, with the way to the public half, when `text` holds a private key or a PuTTY .ppk. */
int keyfile_check_public(struct str text, struct err *e);

/* All keys of the file, at least one, each once. Errors: EFBIG; EINVAL, which names the line. */
int keyfile_parse(struct arena *a, struct str file, struct keyfile *out, struct err *e);

bool keyfile_has(const struct keyfile *f, const struct pubkey *key);

#endif
