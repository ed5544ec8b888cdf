#include "door/log_store.h"

#include "base/buf.h"
#include "base/map_values.h"

#include <stdlib.h>

static struct str column(struct str line, int index)
{
	struct str text = STR_NONE;

	for (int i = 0; i <= index; i++)
		str_cut(line, ' ', &text, &line);
	return text;
}

static void account_drop(struct log_store *s, struct str account)
{
	struct buf *lines = map_del(&s->accounts, account);

	s->bytes -= lines->n;
	buf_release(lines);
	free(lines);
}

void log_store_release(struct log_store *s)
{
	for (struct map_entry it = { 0 }; map_next_entry(&s->accounts, &it);)
		account_drop(s, it.key);
	map_release(&s->accounts);
}

/* An eighth goes at once, and the rest is copied, so that its memory goes too. */
static void largest_trim(struct log_store *s)
{
	struct buf kept = BUF_INIT(SIZE_MAX), *lines = NULL;
	struct str account = STR_NONE, rest, cut_off;

	for (struct map_entry it = { 0 }; map_next_entry(&s->accounts, &it);)
		if (!lines || ((struct buf *)it.val)->n > lines->n) {
			account = it.key;
			lines = it.val;
		}
	if (!lines)
		return;
	str_cut(str_drop(buf_as_str(lines), lines->n / 8), '\n', &cut_off, &rest);
	if (!rest.n) {
		account_drop(s, account);
		return;
	}
	buf_str(&kept, rest);
	s->bytes -= lines->n - kept.n;
	buf_release(lines);
	*lines = kept;
}

void log_store_add(struct log_store *s, struct str line)
{
	struct str account = column(line, 1);
	struct buf *lines = map_get(&s->accounts, account);

	if (!door_log_line_is_request(line))
		return;
	if (!lines) {
		lines = or_die(malloc(sizeof *lines));
		*lines = BUF_INIT(SIZE_MAX);
		map_put(&s->accounts, account, lines);
	}
	buf_str(lines, line);
	buf_char(lines, '\n');
	s->bytes += line.n + 1;
	while (s->bytes > LOG_STORE_MAX)
		largest_trim(s);
}

static void lines_find(struct arena *a, const struct buf *lines, struct str host, struct strs *out)
{
	struct str rest = buf_as_str(lines), line, name, path;

	while (str_cut(rest, '\n', &line, &rest)) {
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
