#include "object/flat.h"

#include "codec/crypto/pubkey.h"

#define HASH_DIGITS 40

static struct str hashed_prefix(struct arena *a, const struct flat_map *m, int use, struct str text)
{
	struct str input =
		arena_printf(a, "%c%.*s/%.*s", use, STR_ARG(m->bucket_id), STR_ARG(text));

	return object_key(a, m->login, str_head(hash_sha256_hex(a, input), HASH_DIGITS), STR_NONE);
}

struct str flat_branch_prefix(struct arena *a, const struct flat_map *m, struct str key,
                              size_t level)
{
	if (level)
		return hashed_prefix(a, m, (int)m->kind, str_head(key, level * FLAT_CHUNK));
	return object_key(a, m->login, arena_printf(a, "%.*s.%c", STR_ARG(m->bucket_id), m->kind),
	                  STR_NONE);
}

struct str flat_versions_prefix(struct arena *a, const struct flat_map *m, struct str key)
{
	return hashed_prefix(a, m, 'v', key);
}

struct str flat_branch_key(struct arena *a, const struct flat_map *m, struct str key, size_t level)
{
	struct str chunk = str_head(str_drop(key, (level - 1) * FLAT_CHUNK), FLAT_CHUNK);

	return key_join(a, flat_branch_prefix(a, m, key, level - 1), chunk);
}

struct str flat_entry_key(struct arena *a, const struct flat_map *m, struct str key)
{
	return flat_branch_key(a, m, key, key.n / FLAT_CHUNK + 1);
}

/* Among the keys that begin with `above`, which is whole chunks; `from` is what follows those. */
static int branch_seek(struct object_tree t, const struct flat_map *m, struct str above,
                       struct str from, struct object *out, struct err *e)
{
	struct str prefix = flat_branch_prefix(t.a, m, above, above.n / FLAT_CHUNK);
	struct str start = str_head(from, FLAT_CHUNK);

	for (;;) {
		int found = entry_first(t, prefix, start, out, e);
		struct str chunk = out->name;

		if (found <= 0)
			return found;
		out->name = key_join(t.a, above, chunk);
		if (chunk.n < FLAT_CHUNK)
			return 1;
		found = branch_seek(t, m, out->name,
		                    str_starts(from, chunk) ? str_drop(from, FLAT_CHUNK) : STR(""),
		                    out, e);
		if (found)
			return found;
		start = key_join(t.a, chunk, KEY_JUST_AFTER);
	}
}

int flat_seek(struct object_tree t, const struct flat_map *m, struct str from, struct object *out,
              struct err *e)
{
	return branch_seek(t, m, STR(""), from, out, e);
}
