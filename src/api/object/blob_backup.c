/* Blobs by id, for backups with data. */
#include "api/object/blobs.h"

#include "store/view_records.h"

#include <errno.h>

/* Adds the holders below `prefix` that have the blob as garbage. */
static int add_former_holders(struct objects o, struct str prefix, struct str id, struct strs *out,
                              struct err *e)
{
	auto_view t = { 0 };
	struct str val;

	if (view_begin(o.api->view, &t, e))
		return -1;
	auto_records holders = view_keys(&t, prefix, e);

	while (view_keys_next(&holders))
		if (view_get_raw(&t, o.a, garbage_key(o.a, holders.name, id), &val, e) == 1)
			strs_add(o.a, out, arena_str(o.a, holders.name));
	return holders.failed ? -1 : 0;
}

struct object_reader *blob_backup_open(struct objects o, struct str id, int64_t size, struct err *e)
{
	struct blob b;

	if (blob_get(o, id, &b, e)) {
		/* As suspects, whose failures are not reported. */
		b = (struct blob){ .size = size, .copies.wanted = 1 };
		if (e->code != ENOENT ||
		    add_former_holders(o, STR(KEY_NODE "/"), id, &b.copies.suspects, e) ||
		    add_former_holders(o, STR(KEY_BUCKET "/"), id, &b.copies.suspects, e))
			return NULL;
	}
	if (b.size != size || b.parts.n)
		return err_set_null(e, EINVAL, "blob %.*s is no file of that size", STR_ARG(id));
	return blob_open(o, id, &b, e);
}

static bool is_readable(struct objects o, struct str id, const struct blob *b)
{
	struct blob_label label = { 0 };
	struct err ignored;

	for (size_t i = 0; i < b->copies.holders.n; i++) {
		struct str holder = b->copies.holders.v[i];
		struct node n = { 0 };

		storage_get(o, key_make(o.a, KEY_NODE, holder), node_fields, &n, &ignored);
		if ((n.server || holder_is_bucket(holder)) &&
		    blob_label_read(o, holder, id, &label, &ignored) == 0)
			return true;
	}
	return false;
}

/* A blob of an external bucket goes back there: nothing moves it between a bucket and nodes. */
static int add_holder(struct blob_writer *w, const struct storage_view *storage,
                      const struct blob *b, struct err *e)
{
	const struct strs *were = b->copies.holders.n ? &b->copies.holders : &b->copies.suspects;

	w->group = b->copies.group;
	if (were->n && holder_is_bucket(were->v[0]))
		return blob_writer_add_bucket(w, were->v[0], e);
	return blob_writer_add(w, &storage->holders, &w->holders, &(struct strs){ 0 }, STR_NONE,
	                       b->size, e);
}

int blob_backup_restore(struct objects o, struct str id, struct source from, struct err *e)
{
	auto_writer w = { .o = o, .id = id };
	struct storage_view storage;
	struct blob_label label = { 0 };
	struct blob b;

	if (blob_get(o, id, &b, e))
		return e->code == ENOENT ? 0 : -1;
	if (b.parts.n || is_readable(o, id, &b))
		return 0;
	if (storage_view_get(o, &storage, e) || add_holder(&w, &storage, &b, e))
		return -1;
	label.generation = storage.generation;
	label.size = b.size;
	label.copies = b.copies.wanted;
	if (blob_copy(&w, from, &label, b.size, INT64_MAX, e) == 0)
		return 0;
	/* A restored volume's schedule deletes old snapshots while they are coming back. */
	return e->code == ENOENT && blob_get(o, id, &b, &(struct err){ 0 }) ? 0 : -1;
}
