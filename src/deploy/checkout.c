#include "deploy/checkout.h"

#include "codec/crypto/sha256.h"
#include "codec/hex.h"
#include "codec/rec.h"

#include <errno.h>
#include <sys/stat.h>

static const struct field change_fields[] = {
	FIELD(1, file_change, path, "path", 0),
	FIELD(2, file_change, link, "link", 0),
	FIELD(3, file_change, digest, "digest", 0),
	FIELD(4, file_change, mode, "mode", 0),
	FIELD(5, file_change, uid, "uid", 0),
	FIELD(6, file_change, gid, "gid", 0),
	FIELD(7, file_change, size, "size", 0),
	FIELD(8, file_change, mtime_ns, "mtime_ns", 0),
	FIELD(9, file_change, fate, "fate", 0),
	FIELD(10, file_change, was_there, "was_there", 0),
	FIELD(11, file_change, written, "written", 0),
	FIELD(12, file_change, tracked, "tracked", 0),
	FIELD_END,
};

static const struct field checkout_fields[] = {
	FIELD_LIST(1, checkout, changes, "changes", 0, change_fields, struct file_change),
	FIELD(2, checkout, sets_owner, "sets_owner", 0),
	FIELD(3, checkout, ledger_before, "ledger_before", 0),
	FIELD(4, checkout, ledger_after, "ledger_after", 0),
	FIELD_END,
};

/* --- making one --- */

static int ledger_make(struct arena *a, const struct folder *f, bool before, struct str *out,
                       struct err *e)
{
	auto_buf bytes = BUF_INIT(LEDGER_BYTES_MAX);

	ledger_encode(&bytes, &f->files, str_of(before ? f->present : f->version), before);
	if (!buf_ok(&bytes))
		return err_set(e, E2BIG, "the names of its files have more than %d MiB",
		               LEDGER_BYTES_MAX >> 20);
	*out = arena_str(a, buf_as_str(&bytes));
	return 0;
}

static struct file_change change_of(const struct file_row *row)
{
	return (struct file_change){
		.path = row->path,
		.link = row->link,
		.digest = str_make(row->wanted.digest, sizeof row->wanted.digest),
		.mode = row->wanted.mode,
		.uid = row->wanted.uid,
		.gid = row->wanted.gid,
		.size = row->size,
		.mtime_ns = row->mtime_ns,
		.fate = row->fate,
		.was_there = row->there.mode != 0,
		.written = row->written,
		.tracked = row->tracked,
	};
}

int checkout_make(struct arena *a, struct folder *f, struct checkout *out, struct err *e)
{
	struct file_table *t = &f->files;

	*out = (struct checkout){ .sets_owner = f->rules.sets_owner };
	for (size_t i = 0; i < t->n; i++)
		if (t->v[i]->fate == FILE_SENT || t->v[i]->fate == FILE_DELETED ||
		    !t->v[i]->there.mode)
			ARENA_APPEND(a, &out->changes, change_of(t->v[i]));
	if (folder_count(f, FILE_DELETED) && ledger_make(a, f, true, &out->ledger_before, e))
		return -1;
	f->ledger_stale |= files_note_sent(t, &f->rules) || !str_is(str_of(f->version), f->present);
	return f->ledger_stale && f->version ? ledger_make(a, f, false, &out->ledger_after, e) : 0;
}

static bool changes_files(const struct checkout *c)
{
	for (size_t i = 0; i < c->changes.n; i++)
		if (c->changes.v[i].fate == FILE_SENT || c->changes.v[i].fate == FILE_DELETED)
			return true;
	return false;
}

bool checkout_is_idle(const struct checkout *c)
{
	return !c->ledger_after.n && !changes_files(c);
}

/* --- applying it --- */

/* With `spare`, the node leaves a file that a container has written since the plan. */
static int change_send(struct remote *dc, const struct checkout *c, const struct file_change *it,
                       const char *version, const char *live, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct sync_message m = {
		.kind = it->fate == FILE_DELETED ? SYNC_PRUNE : SYNC_ENTRY,
		.path = arena_printf(&a, "%s%.*s", live, STR_ARG(it->path)),
		.data = it->link,
		.mode = it->mode,
		.uid = it->uid,
		.gid = it->gid,
		.size = it->size,
		.mtime_ns = it->mtime_ns,
		.digest = hex_encode(&a, it->digest),
		.spare = !it->written,
		.sets_owner = c->sets_owner,
	};

	if (m.kind == SYNC_ENTRY && S_ISREG(m.mode)) {
		m.kind = SYNC_COPY;
		m.data = arena_printf(&a, "%s%.*s", version, STR_ARG(it->path));
	}
	return tree_send(dc, &m, e);
}

int checkout_apply(struct remote *dc, const struct checkout *c, const char *version,
                   const char *live, struct err *e)
{
	const struct file_change *first = c->changes.v, *end = first + c->changes.n;
	bool changes = changes_files(c);

	if (c->ledger_before.n && tree_store(dc, ledger_path(dc, live), c->ledger_before, e))
		return -1;
	for (const struct file_change *it = end; it > first; it--)
		if (it[-1].fate == FILE_DELETED && change_send(dc, c, it - 1, version, live, e))
			return -1;
	for (const struct file_change *it = first; it < end; it++)
		if (it->fate == FILE_SENT && change_send(dc, c, it, version, live, e))
			return -1;
	if ((changes && tree_await(dc, e)) ||
	    (c->ledger_after.n && tree_store(dc, ledger_path(dc, live), c->ledger_after, e)))
		return -1;
	return changes;
}

/* A failed deploy takes back what it has created, and leaves what it has deleted to those who could
 * delete it before. */
void checkout_reverse(const struct checkout *undone, struct folder *f)
{
	for (size_t i = 0; i < f->files.n; i++)
		f->files.v[i]->ignored = !f->files.v[i]->wanted.mode;
	for (size_t i = 0; i < undone->changes.n; i++) {
		const struct file_change *was = &undone->changes.v[i];
		struct file_row *row = file_row_find(&f->files, was->path);

		if (!row)
			continue;
		if (!row->wanted.mode) {
			row->requested = was->fate == FILE_SENT && !was->was_there && row->path.n;
			row->ignored = !row->requested;
		} else if (was->fate == FILE_DELETED) {
			row->tracked = was->tracked;
		} else if (!was->was_there && !row->there.mode && row->path.n) {
			row->sent = row->wanted; /* the ledger has forgotten that it was deleted */
			row->tracked = was->tracked;
		}
	}
}

/* --- in the tree --- */

static struct str path_for(struct remote *dc, const char *live)
{
	return arena_printf(dc->a, "%s.next", ledger_path(dc, live).p);
}

int checkout_decode(struct arena *a, struct str bytes, struct checkout *out, struct err *e)
{
	struct undecoded {
		struct strs changes;
	};
	static const struct field as_strings[] = { FIELD(1, undecoded, changes, "changes", 0),
		                                   FIELD_END };

	*out = (struct checkout){ 0 };
	if (rec_count(bytes, as_strings) > 2 * (size_t)BOUND_ENTRIES_MAX)
		return err_set(e, E2BIG, "a checkout has at most %d files", 2 * BOUND_ENTRIES_MAX);
	if (rec_decode(a, bytes, checkout_fields, out, e))
		return -1;
	for (const struct file_change *it = out->changes.v; it < out->changes.v + out->changes.n;
	     it++)
		if ((it->path.n && (it->path.n == 1 || !sync_path_is_clean(it->path))) ||
		    it->link.n > SYNC_PATH_MAX || it->digest.n > SHA256_HEX / 2)
			return err_set(e, EBADMSG, "the list of the files to send is damaged");
	return 0;
}

int checkout_store(struct remote *dc, const struct checkout *c, const char *live,
                   struct str *digest, struct err *e)
{
	auto_buf bytes = BUF_INIT(CHECKOUT_BYTES_MAX);

	rec_encode(&bytes, checkout_fields, c);
	if (!buf_ok(&bytes))
		return err_set(e, E2BIG, "the list of its changes has more than %d MiB",
		               CHECKOUT_BYTES_MAX >> 20);
	*digest = sha256_hex(dc->a, buf_as_str(&bytes));
	return tree_store(dc, path_for(dc, live), buf_as_str(&bytes), e);
}

int checkout_load(struct remote *dc, struct arena *a, const struct operation_checkout *it,
                  struct checkout *out, struct err *e)
{
	auto_buf bytes = BUF_INIT(CHECKOUT_BYTES_MAX);

	if (!it->digest.n)
		return 0;
	if (tree_fetch(dc, path_for(dc, arena_cstr(a, it->live)), &bytes, e))
		return -1;
	if (!str_eq(it->digest, sha256_hex(a, buf_as_str(&bytes))))
		return 0;
	return checkout_decode(a, arena_str(a, buf_as_str(&bytes)), out, e) ?: 1;
}
