/* Any bytes as what a server says of itself to `triton install`. Versions are in one order. */
#include "tool/install/install.h"
#include "tool/install/release.h"

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	auto_arena a = ARENA_INIT;
	struct pairs facts = facts_parse(&a, str_make(p, n));
	struct str installed = pairs_value(&facts, "installed");
	struct str running = pairs_value(&facts, "running");

	if (release_compare(installed, running) != -release_compare(running, installed))
		abort();
	return 0;
}
