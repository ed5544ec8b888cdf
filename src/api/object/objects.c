/* Looking up, listing and changing names; see objects.h. */
#include "api/object/blobs.h"

#include "base/budget.h"
#include "base/clock.h"
#include "cluster/crc32c.h"
#include "codec/rec.h"
#include "store/view_records.h"

#include <errno.h>
#include <stdlib.h>

#define SORTED_MAX 100000 /* entries of a directory that is listed by time */

int object_stat(struct objects o, struct str path, struct object *out, struct err *e)
{
	return object_stat_name(o, (struct object_name){ .path = path }, out, e);
}

int object_stat_name(struct objects o, struct object_name name, struct object *out, struct err *e)
{
	auto_view t = { 0 };
	const struct object *found;
	struct object_walk w;

	if (view_begin(o.api->view, &t, e) ||
	    !(found = object_lookup(object_tree_of(&t, o.a), name, &w, e)))
		return -1;
	*out = *found;
	return 0;
}

/* An entry that may be on the page; borrowed from the transaction. */
struct candidate {
	struct str name, record;
	int64_t ns; /* 0 unless the listing is by time */
};

struct listing {
	const struct object_query *q;
	int64_t marker_ns;
	bool descending;
	struct arena *scratch;
	struct candidate *v;
	size_t n;
};

static int consider(struct listing *l, struct str name, struct str record, struct err *e)
{
	const struct object_query *q = l->q;
	auto_arena a = ARENA_INIT;
	struct object obj = { 0 };
	int order = q->by_time || !q->marker.n ? 0 : str_cmp(name, q->marker);
	int64_t ns = 0;

	if (key_is_folder_name(name)) /* a twin */
		return 0;
	if (rec_decode(&a, record, object_fields, &obj, e))
		return -1;
	if (q->by_time) /* ties break by a hash, which stays the same from page to page */
		ns = obj.mtime.ns / 1000000 * 1000000 + crc32c(0, name.p, name.n) % 1000000;
	if ((obj.directory ? q->no_directories : q->no_objects) ||
	    (q->reverse ? order > 0 : order < 0))
		return 0;
	ARENA_APPEND(l->scratch, l, (struct candidate){ name, record, ns });
	return 0;
}

static int scan_root(struct listing *l, struct view_txn *t, struct str root, struct err *e)
{
	for (size_t i = 0; i < OBJECT_TOPS; i++) {
		struct str path =
			arena_printf(l->scratch, "%.*s/%s", STR_ARG(root), object_tops[i]);
		struct object_walk w;
		const struct object *top = object_find(object_tree_of(t, l->scratch), path, &w, e);

		if (!top ||
		    consider(l, top->name, rec_encode_arena(l->scratch, object_fields, top), e))
			return -1;
	}
	return 0;
}

static int scan_directory(struct listing *l, struct view_txn *t, struct str prefix, struct err *e)
{
	const struct object_query *q = l->q;
	struct str marker = q->by_time ? STR_NONE : str_head(q->marker, OBJECT_NAME_MAX + 1);
	struct str from;
	int rc = 0;

	if (!marker.n)
		marker = q->reverse ? STR("\xff") : STR(""); /* no UTF-8 has that byte */
	from = arena_printf(l->scratch, "%.*s%.*s", STR_ARG(prefix), STR_ARG(marker));
	auto_records s = q->reverse ? view_keys_down(t, prefix, from, e)
	                            : view_keys_from(t, prefix, from, e);

	if (s.failed)
		return -1;
	while (rc == 0 && (q->by_time || l->n < q->limit) && view_keys_next(&s))
		rc = consider(l, s.name, s.val, e);
	return rc;
}

static int by_time_and_name(const void *left, const void *right)
{
	const struct candidate *a = left, *b = right;

	if (a->ns != b->ns)
		return a->ns < b->ns ? -1 : 1;
	return str_cmp(a->name, b->name);
}

/* Makes the sorted times distinct, and drops the entries before the marker. */
static void seek_time(struct listing *l)
{
	for (size_t i = 1; i < l->n; i++)
		if (l->v[i].ns <= l->v[i - 1].ns)
			l->v[i].ns = l->v[i - 1].ns + 1;
	if (!l->q->marker.n)
		return;
	while (l->descending && l->n && l->v[l->n - 1].ns > l->marker_ns)
		l->n--;
	for (; !l->descending && l->n && l->v->ns < l->marker_ns; l->n--)
		l->v++;
}

static int page_fill(struct arena *a, struct listing *l, struct object_page *out, struct err *e)
{
	if (l->n)
		qsort(l->v, l->n, sizeof(*l->v), by_time_and_name);
	if (l->q->by_time)
		seek_time(l);
	out->n = l->n < l->q->limit ? l->n : l->q->limit;
	out->v = arena_new_n(a, struct object, out->n);
	for (size_t i = 0; i < out->n; i++) {
		const struct candidate *c = &l->v[l->descending ? l->n - 1 - i : i];

		out->v[i].name = arena_str(a, c->name);
		if (budget_check(e) ||
		    rec_decode(a, arena_str(a, c->record), object_fields, &out->v[i], e))
			return -1;
		if (l->q->by_time)
			out->v[i].mtime.ns = c->ns;
	}
	return 0;
}

int object_list(struct objects o, struct str path, const struct object_query *q,
                struct object_page *out, struct err *e)
{
	auto_arena scratch = ARENA_INIT;
	auto_view t = { 0 };
	struct listing l = { .q = q, .descending = q->reverse != q->by_time, .scratch = &scratch };
	const struct object *dir;
	struct object_walk w;

	if (q->by_time && q->marker.n && !clock_parse(q->marker, &l.marker_ns))
		return err_set(e, EINVAL, "the marker of a listing by time must be a time");
	if (l.descending && q->marker.n <= strlen("2000-01-01T00:00:00.000Z") &&
	    l.marker_ns < INT64_MAX - 999999)
		l.marker_ns += 999999; /* all of that millisecond */
	budget_work();
	if (view_begin(o.api->view, &t, e) ||
	    !(dir = object_find(object_tree_of(&t, &scratch), path, &w, e)))
		return -1;
	if (!dir->directory)
		return err_set(e, ENOTDIR, "%.*s is not a directory", STR_ARG(path));
	if (q->by_time && dir->size > SORTED_MAX)
		return err_set(e, EINVAL, "%.*s has more than %d entries; list it by name",
		               STR_ARG(path), SORTED_MAX);
	if (w.depth ? scan_directory(&l, &t, object_key(&scratch, w.path.login, dir->id, STR_NONE),
	                             e)
	            : scan_root(&l, &t, w.path.text, e))
		return -1;
	return page_fill(o.a, &l, out, e);
}

int object_command(struct objects o, int cmd, const struct object_change *in, struct object *out,
                   struct err *e)
{
	struct object_change change = *in;
	struct object_path p;

	change.for_client = o.for_client;
	if (object_name_parse(o.a, (struct object_name){ .path = in->path, .flat = in->flat }, &p,
	                      e))
		return -1;
	if (out)
		*out = (struct object){ .name = p.names.n ? p.names.v[p.names.n - 1] : p.login };
	return storage_command(o, p.login, cmd, object_change_fields, &change, object_fields, out,
	                       e);
}

int object_remove(struct objects o, struct str path, struct err *e)
{
	return object_command(o, CMD_OBJECT_REMOVE, &(struct object_change){ .path = path }, NULL,
	                      e);
}

struct strs object_holders(struct objects o, const struct object *obj)
{
	auto_arena scratch = ARENA_INIT;
	struct blob b = { 0 };
	struct err ignored;

	if (obj->blob.n &&
	    blob_get((struct objects){ .api = o.api, .a = &scratch }, obj->blob, &b, &ignored) == 0)
		blob_get(o, b.parts.n ? b.parts.v[0].id : obj->blob, &b, &ignored);
	return b.copies.holders;
}
