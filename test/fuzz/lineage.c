/* Any bytes as the lineage that another node sends. */
#include "cluster/lineage.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	const struct str a = STR("0123abcd"), b = str_make(p, n);

	/* Two nodes never yield to each other, and what is accepted is safe in a file name. */
	if (lineage_compare(a, b) == LINEAGE_NEWER &&
	    (lineage_compare(b, a) != LINEAGE_OLDER || str_find(b, '/') >= 0))
		abort();
	return 0;
}
