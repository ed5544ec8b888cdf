#include "tool/import/document.h"

struct arena doc_arena;

bool texts_have(struct texts all, const char *text)
{
	EACH_IN (each, all)
		if (same(each, text))
			return true;
	return false;
}

const char *texts_join(struct texts all, char between)
{
	struct strs slices = { 0 };

	EACH_IN (text, all)
		APPEND(&slices, str_of(text));
	return arena_cstr(&doc_arena, strs_join(&doc_arena, &slices, between));
}

/* Unlike json_read_raw(), this copies nothing. */
static struct str read_value(struct json_reader *r)
{
	enum json_type type = json_peek(r);
	struct str from = r->rest;

	return json_skip(r) && type != JSON_NULL ? str_head(from, from.n - r->rest.n) : STR("");
}

static struct str find(const char *doc, const char *path)
{
	struct str at = str_of(doc), rest = str_of(path), wanted, name;

	while (rest.n && str_next(&rest, '/', &wanted)) {
		auto_arena a = ARENA_INIT;
		struct json_reader r = json_reader_of(&a, at);

		at = STR("");
		for (json_enter_object(&r); json_next_member(&r, &name);) {
			struct str value = read_value(&r);

			if (str_eq_nocase(name, wanted))
				at = value;
		}
	}
	return at;
}

const char *doc_get(const char *doc, const char *path)
{
	return arena_cstr(&doc_arena, find(doc, path));
}

const char *doc_object(const char *doc, const char *path)
{
	return find(doc, path).n ? doc_get(doc, path) : "{}";
}

const char *doc_text(const char *doc, const char *path)
{
	struct json_reader r = json_reader_of(&doc_arena, find(doc, path));
	struct str text;

	return json_read_str(&r, &text) ? arena_cstr(&doc_arena, text) : "";
}

int64_t doc_number(const char *doc, const char *path)
{
	int64_t n;

	return str_to_i64(find(doc, path), &n) ? n : 0;
}

bool doc_true(const char *doc, const char *path)
{
	return str_is(find(doc, path), "true");
}

struct texts doc_items(const char *doc, const char *path)
{
	struct json_reader r = json_reader_of(&doc_arena, find(doc, path));
	struct texts items = { 0 };

	for (json_enter_array(&r); json_next_item(&r);) {
		struct str value = read_value(&r);

		if (value.n)
			APPEND(&items, arena_cstr(&doc_arena, value));
	}
	return items;
}

struct members doc_members(const char *doc, const char *path)
{
	struct json_reader r = json_reader_of(&doc_arena, find(doc, path));
	struct members members = { 0 };
	struct str name;

	for (json_enter_object(&r); json_next_member(&r, &name);)
		APPEND(&members, (struct member){ arena_cstr(&doc_arena, name),
		                                  arena_cstr(&doc_arena, read_value(&r)) });
	return members;
}

const char *doc_set(const char *doc, const char *path, const char *value)
{
	struct str head, rest;
	struct texts kept = { 0 };
	bool deeper = str_cut(str_of(path), '/', &head, &rest);
	const char *name = arena_cstr(&doc_arena, head);

	if (!*value && !find(doc, path).n)
		return doc;
	if (deeper)
		value = doc_set(doc_get(doc, name), rest.p, value);
	EACH_IN (m, doc_members(doc, ""))
		if (!str_eq_nocase(str_of(m.name), head))
			APPEND(&kept, JSON("'%s':%s", m.name, *m.value ? m.value : "null"));
	if (*value)
		APPEND(&kept, JSON("'%s':%s", name, value));
	return TEXT("{%s}", texts_join(kept, ','));
}

const char *doc_pick(const char *doc, const char *const *names)
{
	const char *picked = "{}";

	for (; *names; names++)
		picked = doc_set(picked, *names, doc_get(doc, *names));
	return picked;
}

const char *doc_list(struct texts items)
{
	return TEXT("[%s]", texts_join(items, ','));
}

const char *doc_strings(struct texts all)
{
	struct texts quoted = { 0 };

	EACH_IN (text, all)
		APPEND(&quoted, JSON("'%s'", text));
	return doc_list(quoted);
}
