/* Any bytes as the ledger of a bound directory, with the right checksum, and as an env file. No
 * path of a ledger may lead out of its directory. */
#include "codec/crypto/sha256.h"
#include "tool/deploy/folder.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	auto_buf bytes = BUF_INIT(LEDGER_BYTES_MAX);
	auto_arena a = ARENA_INIT;
	struct file_table t = { 0 };
	unsigned char digest[32];
	struct str version;
	struct sha256 sum;
	struct err e;

	sha256_init(&sum);
	sha256_add(&sum, p, n);
	sha256_end(&sum, digest);
	buf_add(&bytes, p, n);
	buf_add(&bytes, digest, sizeof digest);
	if (ledger_decode(&t, buf_as_str(&bytes), &version, &e) == 0)
		files_merge(&t, &(struct merge_rules){ .writable = true, .prune = true });
	for (size_t i = 0; i < t.n; i++)
		if (str_contains(arena_printf(&a, "/%s/", t.v[i]->path.p), "/../"))
			abort();
	file_table_release(&t);
	env_file_names(&a, str_make(p, n), &(struct strs){ 0 });
	return 0;
}
