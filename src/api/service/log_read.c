/* Reading the kept logs of a service. No transaction stays open while a segment is read: a segment
 * that grows meanwhile keeps its offsets, and one that expires is passed by. */
#include "api/service/kept_logs.h"

#include "base/budget.h"
#include "codec/rec.h"

#include <errno.h>
#include <sys/param.h>

struct pass {
	struct api *api;
	struct log_search *s;
	struct log_want **wants; /* those that are not empty */
	size_t count;
	bool counting; /* it goes backwards, to find where the tails begin */
	struct buf room;
	char *block;
};

static int segment_seek(struct objects o, struct view_txn *t, struct str login, int64_t end,
                        bool down, struct log_segment *out, struct err *e)
{
	struct view_scan scan;
	struct str key, val;
	bool found;

	*out = (struct log_segment){ 0 };
	if (view_scan_from(t, &scan, key_prefix(o.a, KEY_LOG_SEGMENT, login),
	                   log_segment_key(o.a, login, end), e))
		return -1;
	scan.down = down;
	found = view_next(&scan, &key, &val);
	view_scan_end(&scan);
	return found ? rec_decode(o.a, arena_str(o.a, val), log_segment_fields, out, e) ?: 1 : 0;
}

int log_segment_find(struct objects o, struct str login, int64_t offset, bool down,
                     struct log_segment *out, struct err *e)
{
	auto_view t = { 0 };
	int found = view_begin(o.api->view, &t, e)
	                    ?: segment_seek(o, &t, login, offset + !down, false, out, e);

	if (found < 0 || !down || (found && out->start < offset))
		return found;
	return segment_seek(o, &t, login, offset, true, out, e);
}

struct object_reader *log_segment_open(struct objects o, struct str owner,
                                       const struct log_segment *s, int64_t from, int64_t to,
                                       struct err *e)
{
	const struct object whole = { .blob = s->blob, .size = s->end - s->start };

	return object_open(o, owner, &whole, from - s->start, to - from, e);
}

/* While counting, `begin` is how far back a tail reaches so far. */
static bool needs(const struct pass *p, const struct log_want *w, int64_t from, int64_t to)
{
	return from < w->to && to > w->from && (!p->counting || w->begin > w->from);
}

static int part_take(struct pass *p, const struct log_part *part, int64_t at, struct err *e)
{
	struct log_search *s = p->s;
	struct log_want *w = map_get(&s->tasks, part->task) ?: &s->others;
	struct logs_line line = { 0 };
	struct str block;

	if (!str_eq(part->service, s->service) || (s->only.n && !str_eq(part->task, s->only)) ||
	    !needs(p, w, at, at + 1) || part->newest_ns < s->since_ns)
		return 0;
	if (p->counting) {
		w->found += part->lines;
		return 0;
	}
	block = log_lines_unpack(part->packed, p->block);
	while (log_lines_next(&block, &line))
		if ((w->tail < 0 || w->found-- <= w->tail) && s->emit(s, part, &line, e))
			return -1;
	return 0;
}

/* Returns 1 if the segment was replaced before it could be opened. */
static int segment_read(struct pass *p, struct objects o, const struct log_segment *seg, int64_t at,
                        int64_t to, struct err *e)
{
	struct log_search *s = p->s;
	auto_reader *reader = NULL;
	bool needed = false;
	struct err why;

	for (size_t i = 0; i < p->count && !needed; i++)
		needed = needs(p, p->wants[i], at, to);
	if (!needed || seg->newest_ns < s->since_ns || !strs_has(&seg->services, s->service))
		return 0;
	reader = log_segment_open(o, s->account, seg, at, to, &why);
	while (reader && at < to) {
		auto_arena a = ARENA_INIT;
		struct log_part part;
		ssize_t n;

		budget_rest();
		n = log_part_read(&a, object_source(reader), &p->room, &part, &why);
		if (n <= 0)
			break;
		budget_work();
		if (part_take(p, &part, at, e) || s->emit(s, &part, NULL, e))
			return -1;
		at += n;
	}
	if (!reader && why.code == ENOENT)
		return 1;
	if (at < to)
		s->unreadable = why;
	return 0;
}

/* Returns whether a tail needs lines from before `at`. */
static bool tails_reach(struct pass *p, int64_t at)
{
	bool more = false;

	for (struct log_want **w = p->wants; w < p->wants + p->count; w++) {
		if ((*w)->begin <= (*w)->from)
			continue;
		(*w)->begin = MAX((*w)->from, MIN((*w)->begin, at));
		if ((*w)->found >= (*w)->tail)
			(*w)->from = (*w)->begin;
		more |= (*w)->begin > (*w)->from;
	}
	return more;
}

static int pass_run(struct pass *p, struct err *e)
{
	int64_t from = INT64_MAX, to = 0;

	for (size_t i = 0; i < p->count; i++) {
		from = MIN(from, p->wants[i]->from);
		to = MAX(to, p->wants[i]->to);
	}
	while (from < to && (!p->counting || tails_reach(p, to))) {
		auto_arena a = ARENA_INIT;
		struct objects o = { p->api, &a };
		struct log_segment seg;
		int rc = log_segment_find(o, p->s->account, p->counting ? to : from, p->counting,
		                          &seg, e);

		if (rc <= 0 || seg.end <= from || seg.start >= to)
			return MIN(rc, 0);
		rc = segment_read(p, o, &seg, MAX(from, seg.start), MIN(to, seg.end), e);
		if (rc < 0)
			return -1;
		if (rc == 0 && p->counting)
			to = seg.start;
		else if (rc == 0)
			from = seg.end;
	}
	return 0;
}

int log_search_run(struct api *api, struct log_search *s, struct err *e)
{
	struct pass p = { .api = api, .s = s, .room = BUF_INIT(LOG_PART_MAX), .counting = true };
	struct log_want *w = &s->others;
	auto_arena a = ARENA_INIT;
	size_t at = 0;
	struct str id;
	int rc;

	p.wants = arena_new_n(&a, struct log_want *, s->tasks.n + 1);
	do {
		w->found = 0;
		w->begin = w->tail < 0 ? w->from : w->to;
		if (w->from < w->to)
			p.wants[p.count++] = w;
	} while (map_next(&s->tasks, &at, &id, (void **)&w));
	p.block = p.count ? arena_alloc(&a, LOG_PACKED_MAX) : NULL;
	rc = pass_run(&p, e);
	p.counting = false;
	rc = rc ?: pass_run(&p, e);
	for (size_t i = 0; i < p.count; i++)
		*p.wants[i] = (struct log_want){ p.wants[i]->to, p.wants[i]->to, .tail = -1 };
	buf_release(&p.room);
	return rc;
}
