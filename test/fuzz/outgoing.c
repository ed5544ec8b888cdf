/* Any bytes as the setting block-outgoing. */
#include "model/network/outgoing.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	auto_arena a = ARENA_INIT;
	struct outgoing_block b;
	size_t items;

	if (outgoing_parse(&a, str_make((const char *)data, size), &b, NULL))
		return 0;
	items = b.exceptions.n + b.ports[0].n + b.ports[1].n;
	if (items > OUTGOING_ITEMS_MAX || size > OUTGOING_TEXT_MAX + strlen(OUTGOING_PRIVATE ","))
		abort();
	items += b.addresses[0].n + b.addresses[1].n;
	if (!items && !b.servers && !str_is(str_make((const char *)data, size), OUTGOING_NONE))
		abort();
	return 0;
}
