#include "codec/json_tree.h"

static struct json *value_new(struct arena *a, enum json_type type, const char *text)
{
	struct json *j = arena_new(a, struct json);

	*j = (struct json){ .type = type, .name = "", .text = text };
	return j;
}

static struct json *adopt(struct json *parent, const char *name, struct json *child)
{
	child->name = name;
	*(parent->last ? &parent->last->next : &parent->first) = child;
	parent->last = child;
	return child;
}

static struct json *value_read(struct json_reader *r, bool caseless)
{
	struct json *j = value_new(r->a, json_peek(r), "");
	struct str text;

	j->caseless = caseless;
	if (j->type == JSON_OBJECT) {
		for (json_enter_object(r); json_next_member(r, &text);) {
			const char *name = arena_cstr(r->a, text);

			adopt(j, name, value_read(r, caseless));
		}
	} else if (j->type == JSON_ARRAY) {
		for (json_enter_array(r); json_next_item(r);)
			adopt(j, "", value_read(r, caseless));
	} else if (j->type == JSON_STRING ? json_read_str(r, &text) : json_read_raw(r, &text)) {
		j->text = j->type == JSON_NULL ? "" : arena_cstr(r->a, text);
	}
	return j;
}

static struct json *parse(struct arena *a, struct str text, bool caseless, struct err *e)
{
	struct json_reader r = json_reader_of(a, text);
	struct json *j = value_read(&r, caseless);

	return json_finish(&r, e) ? NULL : j;
}

struct json *json_parse(struct arena *a, struct str text, struct err *e)
{
	return parse(a, text, false, e);
}

struct json *json_parse_caseless(struct arena *a, struct str text, struct err *e)
{
	return parse(a, text, true, e);
}

static void value_write(struct buf *b, const struct json *j)
{
	if (!j || j->type == JSON_NULL) {
		buf_puts(b, "null");
	} else if (j->type == JSON_STRING) {
		json_quote(b, str_of(j->text));
	} else if (j->type == JSON_OBJECT || j->type == JSON_ARRAY) {
		buf_char(b, j->type == JSON_OBJECT ? '{' : '[');
		JSON_EACH (child, j) {
			if (j->type == JSON_OBJECT)
				json_printf(b, "'%s':", child->name);
			value_write(b, child);
			buf_puts(b, child->next ? "," : "");
		}
		buf_char(b, j->type == JSON_OBJECT ? '}' : ']');
	} else {
		buf_puts(b, j->text);
	}
}

struct str json_print(struct arena *a, const struct json *j)
{
	auto_buf b = BUF_INIT(SIZE_MAX);

	value_write(&b, j);
	return arena_str(a, buf_as_str(&b));
}

/* --- reading --- */

static bool is_named(const struct json *object, const struct json *member, struct str name)
{
	return object->caseless ? str_eq_nocase(name, str_of(member->name))
	                        : str_is(name, member->name);
}

static struct json *member_named(const struct json *object, struct str name)
{
	struct json *found = NULL;

	JSON_EACH (member, object) {
		if (object->type != JSON_OBJECT || !is_named(object, member, name))
			continue;
		found = member;
		if (!object->caseless)
			break;
	}
	return found;
}

struct json *json_member(const struct json *object, const char *name)
{
	return member_named(object, str_of(name));
}

struct json *json_at(const struct json *j, const char *path)
{
	for (struct str rest = str_of(path), name; rest.n && str_next(&rest, '/', &name);)
		j = member_named(j, name);
	return j && j->type != JSON_NULL ? (struct json *)j : NULL;
}

const char *json_text(const struct json *j, const char *path)
{
	j = json_at(j, path);
	return j ? j->text : "";
}

int64_t json_int(const struct json *j, const char *path)
{
	int64_t n;

	return str_to_i64(str_of(json_text(j, path)), &n) ? n : 0;
}

bool json_is(const struct json *j, const char *path, const char *text)
{
	return strcmp(json_text(j, path), text) == 0;
}

size_t json_count(const struct json *j)
{
	size_t n = 0;

	JSON_EACH (child, j)
		n++;
	return n;
}

struct json *json_find(const struct json *list, const char *path, const char *text)
{
	JSON_EACH (item, list)
		if (json_is(item, path, text))
			return item;
	return NULL;
}

bool json_has(const struct json *j, const char *path)
{
	j = json_at(j, path);
	JSON_EACH (child, j)
		if (j->type == JSON_ARRAY || json_has(child, ""))
			return true;
	if (!j || !*j->text)
		return false;
	return j->type == JSON_STRING || (!json_is(j, "", "0") && !json_is(j, "", "false"));
}

static bool members_alike(const struct json *x, const struct json *y)
{
	JSON_EACH (member, x)
		if (member == json_member(x, member->name) &&
		    !json_alike(member, json_member(y, member->name)))
			return false;
	JSON_EACH (member, y)
		if (!json_member(x, member->name) && json_has(member, ""))
			return false;
	return true;
}

bool json_alike(const struct json *x, const struct json *y)
{
	if (!x || !y || x->type != y->type)
		return !json_has(x, "") && !json_has(y, "");
	if (x->type == JSON_OBJECT)
		return members_alike(x, y);
	if (x->type != JSON_ARRAY)
		return strcmp(x->text, y->text) == 0;
	for (x = x->first, y = y->first; x && y; x = x->next, y = y->next)
		if (!json_alike(x, y))
			return false;
	return !x && !y;
}

/* --- writing --- */

struct json *json_string(struct arena *a, const char *text)
{
	return value_new(a, JSON_STRING, arena_cstr(a, str_of(text)));
}

struct json *json_number(struct arena *a, int64_t n)
{
	return value_new(a, JSON_NUMBER, arena_printf(a, "%lld", (long long)n).p);
}

struct json *json_copy(struct arena *a, const struct json *j)
{
	struct json *copy;

	if (!j)
		return NULL;
	copy = value_new(a, j->type, arena_cstr(a, str_of(j->text)));
	copy->caseless = j->caseless;
	JSON_EACH (child, j)
		adopt(copy, arena_cstr(a, str_of(child->name)), json_copy(a, child));
	return copy;
}

void json_sort(struct json *j)
{
	struct json *unsorted = json_first(j);

	JSON_EACH (child, j)
		json_sort(child);
	if (!unsorted || j->type != JSON_OBJECT)
		return;
	j->first = NULL;
	while (unsorted) {
		struct json *member = unsorted, **link = &j->first;

		unsorted = member->next;
		while (*link && strcmp((*link)->name, member->name) <= 0)
			link = &(*link)->next;
		member->next = *link;
		*link = member;
		if (!member->next)
			j->last = member;
	}
}

/* A removed member keeps its `next`, so a loop over the members may remove the one that it is at.
 */
static void member_remove(struct json *object, const char *name)
{
	object->last = NULL;
	for (struct json **link = &object->first; *link;) {
		if (is_named(object, *link, str_of(name))) {
			*link = (*link)->next;
		} else {
			object->last = *link;
			link = &(*link)->next;
		}
	}
}

struct json *json_set(struct arena *a, struct json *object, const char *name,
                      const struct json *value)
{
	struct json *copy = json_copy(a, value);

	if (!object)
		return NULL;
	member_remove(object, name);
	return copy ? adopt(object, arena_cstr(a, str_of(name)), copy) : NULL;
}

struct json *json_put(struct arena *a, struct json *j, const char *path, const struct json *value)
{
	struct str name, rest;
	struct json *inner;

	if (!str_cut(str_of(path), '/', &name, &rest))
		return json_set(a, j, path, value);
	inner = member_named(j, name);
	if (value && (!inner || inner->type != JSON_OBJECT))
		inner = json_set(a, j, arena_cstr(a, name), value_new(a, JSON_OBJECT, ""));
	return json_put(a, inner, rest.p, value);
}

struct json *json_append(struct arena *a, struct json *j, const char *path,
                         const struct json *value)
{
	struct json *list = json_at(j, path);

	if (value && (!list || list->type != JSON_ARRAY))
		list = json_put(a, j, path, value_new(a, JSON_ARRAY, ""));
	return list && value ? adopt(list, "", json_copy(a, value)) : NULL;
}
