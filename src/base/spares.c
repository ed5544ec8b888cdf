#include "base/spares.h"

#include <stdlib.h>

#define SPARES_MAX 32
#define BYTES_MAX  (8u << 20)

struct spare {
	void *block;
	size_t size;
};

static _Thread_local struct spare spares[SPARES_MAX];
static _Thread_local size_t count, bytes;
static _Thread_local bool keeping;

void spares_keep(bool on)
{
	keeping = on;
	if (!on)
		spares_trim();
}

void spares_trim(void)
{
	while (count) {
		count--;
		bytes -= spares[count].size;
		free(spares[count].block);
	}
}

void *spares_take(size_t *size)
{
	for (size_t i = count; i-- > 0;) {
		struct spare found = spares[i];

		if (found.size < *size || found.size / 2 >= *size)
			continue;
		spares[i] = spares[--count];
		bytes -= found.size;
		*size = found.size;
		return found.block;
	}
	return NULL;
}

void spares_give(void *block, size_t size)
{
	if (!keeping || count == SPARES_MAX || bytes + size > BYTES_MAX) {
		free(block);
		return;
	}
	spares[count++] = (struct spare){ block, size };
	bytes += size;
}
