/* What the guest program reads: responses, scripts and keys. Replaced keys leave no trace. */
#include "base/arena.h"
#include "guest/text.h"

#include <stdlib.h>

static struct guest_text text_of(struct arena *a, struct str s)
{
	return (struct guest_text){ arena_cstr(a, s), s.n };
}

static struct str merged(struct arena *a, struct str old, struct str keys)
{
	struct guest_text file = { 0 };
	FILE *out = open_memstream(&file.p, &file.n);
	struct str result;

	if (!out)
		abort();
	guest_merge_keys(out, text_of(a, old), text_of(a, keys));
	fclose(out);
	result = arena_str(a, str_make(file.p, file.n));
	free(file.p);
	return result;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	auto_arena a = ARENA_INIT;
	struct str input = str_make(data, size), key = STR("key");
	struct guest_text answer = text_of(&a, input), script = text_of(&a, input);

	if (guest_strip_head(&answer) && !str_ends(input, str_make(answer.p, answer.n)))
		abort();
	guest_normalize(&script);
	if (script.n > size || script.p[script.n])
		abort();
	if (!str_eq(merged(&a, merged(&a, input, input), key), merged(&a, input, key)))
		abort();
	return 0;
}
