#include "store/view_records.h"

#include "codec/rec.h"

struct view_records view_records(struct view_txn *t, struct str prefix, const struct field *f,
                                 struct err *e)
{
	struct view_records all = { .fields = f, .e = e };

	all.failed = view_scan(t, &all.scan, prefix, e) != 0;
	return all;
}

bool view_records_next(struct view_records *all, void *out, size_t size)
{
	while (!all->failed && view_next(&all->scan, &all->key, &all->val)) {
		arena_release(&all->a);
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
