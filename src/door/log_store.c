#include "door/log_store.h"

#include "base/buf.h"
#include "base/map_values.h"

#include <stdlib.h>
#include <sys/param.h>

#define BLOCK_BYTES 8000

/* Whole lines. Old ones go without a copy of the rest. */
struct block {
	struct block *next;
	size_t start, end, size;
	char text[];
};

struct account_log {
	struct block *oldest, *newest;
	size_t bytes;
};

static struct str block_lines(const struct block *b)
{
	return str_make(b->text + b->start, b->end - b->start);
}

static struct str column(struct str line, int index)
{
	struct str text = STR_NONE;

	for (int i = 0; i <= index; i++)
		str_cut(line, ' ', &text, &line);
	return text;
}

/* Drops at least `bytes` of its oldest lines, and with the last of them the account. */
static void account_trim(struct log_store *s, struct str account, size_t bytes)
{
	struct account_log *log = map_get(&s->accounts, account);

	while (bytes && log->oldest) {
		struct block *b = log->oldest;
		struct str lines = block_lines(b);
		size_t cut = MIN(bytes, lines.n) - 1;

		cut += (size_t)str_find(str_drop(lines, cut), '\n') + 1;
		bytes -= MIN(bytes, cut);
		log->bytes -= cut;
		s->bytes -= cut;
		b->start += cut;
		if (b->start == b->end) {
			log->oldest = b->next;
			free(b);
		}
	}
	if (!log->oldest)
		free(map_del(&s->accounts, account));
}

void log_store_release(struct log_store *s)
{
	for (struct map_entry it = { 0 }; map_next_entry(&s->accounts, &it);)
		account_trim(s, it.key, SIZE_MAX);
	map_release(&s->accounts);
}

/* An eighth goes at once, so that the accounts are not searched for each line. */
static void largest_trim(struct log_store *s)
{
	struct str account = STR_NONE;
	size_t most = 0;

	for (struct map_entry it = { 0 }; map_next_entry(&s->accounts, &it);) {
		const struct account_log *log = it.val;

		if (log->bytes > most) {
			account = it.key;
			most = log->bytes;
		}
	}
	account_trim(s, account, most / 8 + 1);
}

/* A quiet account's blocks are small. */
static struct block *block_with_room(struct account_log *log, size_t bytes)
{
	size_t size = MAX(bytes, MIN(log->bytes, BLOCK_BYTES));
	struct block *b = log->newest;

	if (b && b->size - b->end >= bytes)
		return b;
	b = or_die(malloc(sizeof *b + size));
	*b = (struct block){ .size = size };
	*(log->newest ? &log->newest->next : &log->oldest) = b;
	return log->newest = b;
}

void log_store_add(struct log_store *s, struct str line)
{
	struct str account = column(line, 1);
	struct account_log *log = map_get(&s->accounts, account);
	struct block *b;

	if (!door_log_line_is_request(line))
		return;
	if (!log) {
		log = or_die(calloc(1, sizeof *log));
		map_put(&s->accounts, account, log);
	}
	b = block_with_room(log, line.n + 1);
	memcpy(b->text + b->end, line.p, line.n);
	b->end += line.n;
	b->text[b->end++] = '\n';
	log->bytes += line.n + 1;
	s->bytes += line.n + 1;
	while (s->bytes > LOG_STORE_MAX)
		largest_trim(s);
}

static void lines_find(struct arena *a, const struct account_log *log, struct str host,
                       struct strs *out)
{
	struct str line, name, path;

	for (const struct block *b = log->oldest; b; b = b->next)
		for (struct str rest = block_lines(b); str_cut(rest, '\n', &line, &rest);) {
			str_cut(column(line, 2), '/', &name, &path);
			if (!host.n || str_eq(name, host))
				strs_add(a, out, line);
		}
}

struct str log_store_find(const struct log_store *s, struct arena *a,
                          const struct door_log_call *want)
{
	auto_buf text = BUF_INIT(DOOR_LOG_MAX);
	struct strs found = { 0 };
	size_t first, bytes = 0;

	for (struct map_entry it = { 0 }; map_next_entry(&s->accounts, &it);)
		if (!want->account.n || str_eq(it.key, want->account))
			lines_find(a, it.val, want->host, &found);
	if (found.n && !want->account.n) /* each begins with its time */
		qsort(found.v, found.n, sizeof *found.v, str_order);
	for (first = found.n; first && bytes + found.v[first - 1].n < DOOR_LOG_MAX; first--)
		bytes += found.v[first - 1].n + 1;
	for (size_t i = first; i < found.n; i++) {
		buf_str(&text, found.v[i]);
		buf_char(&text, '\n');
	}
	return arena_str(a, buf_as_str(&text));
}
