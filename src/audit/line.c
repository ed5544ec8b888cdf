#include "audit/line.h"

#include "base/clock.h"
#include "base/find.h"
#include "codec/json.h"

#define VALUE_MAX 1024

static const struct field change_fields[] = {
	FIELD(0, audit_change, command, "command", 0),
	FIELD(0, audit_change, id, "id", FIELD_OMIT_EMPTY),
	FIELD(0, audit_change, name, "name", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field audit_line_fields[] = {
	FIELD(0, audit_line, time, "time", FIELD_REQUIRED),
	FIELD(0, audit_line, node, "node", FIELD_OMIT_EMPTY),
	FIELD(0, audit_line, event, "event", FIELD_REQUIRED),
	FIELD(0, audit_line, api, "api", 0),
	FIELD(0, audit_line, account, "account", FIELD_OMIT_EMPTY),
	FIELD(0, audit_line, user, "user", FIELD_OMIT_EMPTY),
	FIELD(0, audit_line, key, "key", FIELD_OMIT_EMPTY),
	FIELD(0, audit_line, address, "address", FIELD_OMIT_EMPTY),
	FIELD(0, audit_line, origin, "origin", FIELD_OMIT_EMPTY),
	FIELD(0, audit_line, owner, "owner", FIELD_OMIT_EMPTY),
	FIELD(0, audit_line, method, "method", 0),
	FIELD(0, audit_line, host, "host", FIELD_OMIT_EMPTY),
	FIELD(0, audit_line, path, "path", 0),
	FIELD(0, audit_line, query, "query", FIELD_OMIT_EMPTY),
	FIELD(0, audit_line, container, "container", FIELD_OMIT_EMPTY),
	FIELD_LIST(0, audit_line, changes, "changes", FIELD_OMIT_EMPTY, change_fields,
	           struct audit_change),
	FIELD(0, audit_line, more_changes, "more_changes", FIELD_OMIT_EMPTY),
	FIELD(0, audit_line, status, "status", 0),
	FIELD(0, audit_line, request_id, "request_id", 0),
	FIELD(0, audit_line, dropped, "dropped", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field audit_gap_fields[] = {
	FIELD(0, audit_gap, node, "missing", 0),
	FIELD(0, audit_gap, message, "message", 0),
	FIELD_END,
};

const struct field audit_query_fields[] = {
	FIELD(1, audit_query, account, "account", 0),
	FIELD(2, audit_query, tenant, "tenant", 0),
	FIELD(3, audit_query, event, "event", 0),
	FIELD(4, audit_query, match, "match", 0),
	FIELD(5, audit_query, since_ns, "since_ns", 0),
	FIELD(6, audit_query, until_ns, "until_ns", 0),
	FIELD(7, audit_query, limit, "limit", 0),
	FIELD(8, audit_query, node, "node", 0),
	FIELD_END,
};

/* The decoder rejects a NUL, so with one a request could hide its line. */
static struct str cut(struct arena *a, struct str s, size_t max)
{
	char *copy;

	s = str_head(s, max);
	if (!str_has_nul(s))
		return s;
	copy = arena_cstr(a, s);
	for (size_t i = 0; i < s.n; i++)
		if (!copy[i])
			copy[i] = '?';
	return str_make(copy, s.n);
}

static void cut_strings(struct arena *a, const struct field *f, void *object, size_t max)
{
	for (; f->kind != F_END; f++)
		if (f->kind == F_STR) {
			struct str *s = (struct str *)((char *)object + f->off);

			*s = cut(a, *s, max);
		}
}

static void encode_cut(struct arena *a, const struct audit_line *entry, size_t max,
                       struct buf *line)
{
	struct audit_change changes[AUDIT_CHANGES_MAX];
	struct pair query[AUDIT_QUERY_MAX];
	struct audit_line out = *entry;

	cut_strings(a, audit_line_fields, &out, max);
	out.changes = (struct audit_changes){ changes, 0 };
	for (size_t i = 0; i < entry->changes.n && i < AUDIT_CHANGES_MAX; i++) {
		changes[out.changes.n++] = entry->changes.v[i];
		cut_strings(a, change_fields, &changes[i], max);
	}
	out.query = (struct pairs){ query, 0 };
	for (size_t i = 0; i < entry->query.n && i < AUDIT_QUERY_MAX; i++)
		query[out.query.n++] = (struct pair){ cut(a, entry->query.v[i].key, max),
			                              cut(a, entry->query.v[i].val, max) };
	line->n = 0;
	line->overflow = false;
	line->max = AUDIT_LINE_MAX;
	json_encode(line, audit_line_fields, &out);
	buf_char(line, '\n');
}

void audit_encode(struct arena *a, const struct audit_line *entry, struct buf *line)
{
	size_t max = VALUE_MAX;

	do {
		encode_cut(a, entry, max, line);
		max /= 2;
	} while (!buf_ok(line));
}

bool audit_time_of(struct str line, int64_t *wall_ns)
{
	const struct str prefix = STR("{\"time\":\"");
	struct str time, rest;

	return str_starts(line, prefix) && str_cut(str_drop(line, prefix.n), '"', &time, &rest) &&
	       clock_parse(time, wall_ns);
}

/* The search ends before the first nested object, whose members a client may name. */
struct str audit_account_of(struct str line)
{
	const struct str member = STR(",\"account\":\"");
	struct str head, rest;
	ptrdiff_t at;

	str_cut(str_drop(line, 1), '{', &head, &rest);
	at = str_find_str(head, member);
	if (at < 0)
		return STR("");
	str_cut(str_drop(head, (size_t)at + member.n), '"', &head, &rest);
	return head;
}

bool audit_is_event(struct str word)
{
	return str_lists(STR("change exec attach copy export login refusal"), ' ', word);
}

static bool contains(struct str text, struct str part)
{
	return !part.n || memmem(text.p, text.n, part.p, part.n);
}

static bool is_selected(const struct audit_query *q, const struct audit_line *entry)
{
	return entry->time.ns > 0 && entry->time.ns >= q->since_ns &&
	       (!q->until_ns || entry->time.ns < q->until_ns) && audit_is_event(entry->event) &&
	       (!q->event.n || str_eq(q->event, entry->event)) &&
	       (!q->account.n || str_eq(q->account, entry->account) ||
	        str_eq(q->account, entry->owner));
}

bool audit_select(const struct audit_query *q, struct str line, struct buf *out)
{
	auto_arena a = ARENA_INIT;
	struct audit_line entry = { 0 };
	struct err ignored;

	/* Most lines end here, which costs far less than decoding them. */
	if (!line.n || line.n > AUDIT_LINE_MAX || !contains(line, q->account) ||
	    !contains(line, q->event) || !contains(line, q->match))
		return false;
	if (json_decode(&a, line, audit_line_fields, &entry, &ignored) || !is_selected(q, &entry))
		return false;
	if (q->tenant && entry.account.n && !str_eq(entry.account, q->account))
		entry.user = entry.key = entry.address = entry.origin = STR_NONE;
	if (q->tenant)
		entry.dropped = 0;
	entry.node = q->node;
	audit_encode(&a, &entry, out);
	return contains(buf_as_str(out), q->match); /* what was hidden must not match */
}
