#include "store/view_records.h"

#include "codec/rec.h"

struct view_records view_records(struct view_txn *t, struct str prefix, const struct field *f,
                                 struct err *e)
{
	struct view_records all = { .fields = f, .e = e };

	all.failed = view_scan(t, &all.scan, prefix, e) != 0;
	return all;
}

struct view_records view_keys(struct view_txn *t, struct str prefix, struct err *e)
{
	return view_records(t, prefix, NULL, e);
}

bool view_keys_next(struct view_records *all)
{
	if (all->failed || !view_next(&all->scan, &all->key, &all->val))
		return false;
	arena_release(&all->a);
	all->name = str_drop(all->key, all->scan.prefix.n);
	return true;
}

bool view_records_next(struct view_records *all, void *out, size_t size)
{
	while (view_keys_next(all)) {
		memset(out, 0, size);
		if (rec_decode(&all->a, all->val, all->fields, out, all->e) == 0)
			return true;
		all->failed = all->e != NULL;
	}
	return false;
}

void view_records_end(struct view_records *all)
{
	view_scan_end(&all->scan);
	arena_release(&all->a);
}

int view_first(struct view_txn *t, struct str prefix, struct str from, struct pair *out,
               struct err *e)
{
	struct view_scan s;
	bool found;

	if (view_scan_from(t, &s, prefix, from, e))
		return -1;
	found = view_next(&s, &out->key, &out->val);
	view_scan_end(&s);
	return found;
}
