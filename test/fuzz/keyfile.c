/* Any bytes as a text file, a pasted value and a file of public keys. */
#include "codec/crypto/keyfile.h"
#include "codec/text.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	auto_arena a = ARENA_INIT;
	struct str in = str_make(p, n), text;
	struct err e = { 0 };
	struct keyfile f;

	if (text_decode(&a, in, &text, &e) == 0 && (!str_is_utf8(text) || str_has_nul(text)))
		abort();
	if (str_find(text_unwrap(&a, in), '\n') >= 0)
		abort();
	if (keyfile_parse(&a, in, &f, &e))
		return 0;
	for (size_t i = 0; i < f.n; i++)
		if (pubkey_bits(&f.v[i].key) < 256 || !str_is_utf8(f.v[i].comment))
			abort();
	return 0;
}
