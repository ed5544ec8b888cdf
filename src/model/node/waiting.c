#include "model/node/waiting.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

const struct field waiting_fields[] = {
	FIELD(1, waiting, code, "code", 0),
	FIELD(2, waiting, key, "key", 0),
	FIELD(3, waiting, name, "name", 0),
	FIELD(4, waiting, address, "address", 0),
	FIELD(5, waiting, role, "role", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field waiting_report_fields[] = {
	FIELD_LIST(1, waiting_report, machines, "machines", 0, waiting_fields, struct waiting),
	FIELD_END,
};

struct str join_code(struct arena *a, struct str key)
{
	uint64_t bits = strtoull(arena_cstr(a, str_head(key, 16)), NULL, 16);
	char digits[12];

	for (size_t i = 0; i < sizeof(digits); i++, bits <<= 5)
		digits[i] = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"[bits >> 59];
	return arena_printf(a, "%.4s-%.4s-%.4s", digits, digits + 4, digits + 8);
}

static int next_digit(struct str *rest)
{
	while (rest->n) {
		int c = toupper((unsigned char)rest->p[0]);

		*rest = str_drop(*rest, 1);
		if (c != '-' && c != ' ')
			return c == 'O' ? '0' : c == 'I' || c == 'L' ? '1' : c;
	}
	return EOF;
}

bool join_code_matches(struct str code, struct str typed)
{
	int digit;

	while ((digit = next_digit(&code)) == next_digit(&typed))
		if (digit == EOF)
			return true;
	return false;
}

bool waiting_add(struct waiting_table *t, const struct waiting *w, int64_t now_ms)
{
	size_t kept = 0, same_address = 0;
	struct waiting_entry *entry;

	for (size_t i = 0; i < t->n; i++)
		if (t->v[i].until_ms > now_ms && !str_is(w->key, t->v[i].key)) {
			same_address += str_is(w->address, t->v[i].address);
			t->v[kept++] = t->v[i];
		}
	t->n = kept;
	if (t->n == WAITING_MAX || same_address == WAITING_PER_ADDRESS)
		return false;
	entry = &t->v[t->n++];
	snprintf(entry->key, sizeof(entry->key), "%.*s", STR_ARG(w->key));
	snprintf(entry->name, sizeof(entry->name), "%.*s", STR_ARG(w->name));
	snprintf(entry->address, sizeof(entry->address), "%.*s", STR_ARG(w->address));
	entry->until_ms = now_ms + WAITING_EXPIRY_MS;
	return true;
}

void waiting_remove(struct waiting_table *t, struct str key)
{
	for (size_t i = 0; i < t->n; i++)
		if (str_is(key, t->v[i].key))
			t->v[i].until_ms = 0;
}

struct waiting_list waiting_all(const struct waiting_table *t, struct arena *a, int64_t now_ms)
{
	struct waiting_list out = { arena_new_n(a, struct waiting, t->n), 0 };

	for (const struct waiting_entry *w = t->v; w < t->v + t->n; w++)
		if (w->until_ms > now_ms)
			out.v[out.n++] = (struct waiting){
				.code = join_code(a, str_of(w->key)),
				.key = arena_str(a, str_of(w->key)),
				.name = arena_str(a, str_of(w->name)),
				.address = arena_str(a, str_of(w->address)),
			};
	return out;
}
