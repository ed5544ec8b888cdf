/* Any bytes as the arguments of `docker top`: refused, or columns that exist. */
#include "runtime/ps_args.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

static int find(struct str name)
{
	return name.n && str_find(name, 'x') < 0 ? (int)name.n : -1;
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	struct ps_args args;
	struct err e;

	if (ps_args_parse(str_make(p, n), find, &args, &e))
		return 0;
	if (args.ncolumns == 0 || args.ncolumns > PS_COLUMNS_MAX)
		abort();
	for (size_t i = 0; i < args.ncolumns; i++)
		if (args.columns[i].column < 0)
			abort();
	return 0;
}
