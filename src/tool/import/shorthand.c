#include "tool/import/shorthand.h"

struct arena doc_arena;

bool texts_have(struct texts all, const char *text)
{
	EACH_IN (each, all)
		if (same(each, text))
			return true;
	return false;
}

static struct strs slices_of(struct texts all)
{
	struct strs slices = { 0 };

	EACH_IN (text, all)
		APPEND(&slices, str_of(text));
	return slices;
}

const char *texts_join(struct texts all, char between)
{
	struct strs slices = slices_of(all);

	return arena_cstr(&doc_arena, strs_join(&doc_arena, &slices, between));
}

const char *texts_json(struct texts all)
{
	return json_strings(&doc_arena, slices_of(all)).p;
}

struct json *doc_parse(const char *text)
{
	return json_parse_caseless(&doc_arena, str_of(text), NULL);
}

struct json *doc_copy(const struct json *object)
{
	return object && object->type == JSON_OBJECT ? json_copy(&doc_arena, object) : TREE("{}");
}

struct json *doc_with(const struct json *object, const char *path, const struct json *value)
{
	struct json *copy = doc_copy(object);

	json_put(&doc_arena, copy, path, value);
	return copy;
}

struct json *doc_pick(const struct json *object, const char *const *names)
{
	struct json *picked = TREE("{}");

	for (; *names; names++)
		json_set(&doc_arena, picked, *names, json_at(object, *names));
	return picked;
}
