/* Any bytes as a firewall rule: the canonical text of an accepted rule is its own canonical text.
 */
#include "firewall/rule.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	auto_arena a = ARENA_INIT;
	struct fw_match m;
	struct str text;
	struct err e;

	if (fwrule_parse(&a, str_make(p, n), &m, &e))
		return 0;
	text = fwrule_format(&a, &m);
	if (fwrule_parse(&a, text, &m, &e) || !str_eq(fwrule_format(&a, &m), text))
		abort();
	return 0;
}
