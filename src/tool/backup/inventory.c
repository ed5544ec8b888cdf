#include "tool/backup/inventory.h"

#include "base/find.h"
#include "codec/json.h"
#include "model/object/object.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#define LIST_MAX     (64 << 20)
#define PROBLEMS_MAX (64 << 10)

const struct field piece_fields[] = {
	FIELD(0, piece, name, "name", FIELD_REQUIRED),
	FIELD(0, piece, archive, "archive", FIELD_OMIT_EMPTY),
	FIELD(0, piece, position, "position", FIELD_OMIT_EMPTY),
	FIELD(0, piece, size, "size", 0),
	FIELD(0, piece, hashed, "hashed", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field alias_fields[] = {
	FIELD(0, alias, name, "name", FIELD_REQUIRED),
	FIELD(0, alias, piece, "piece", FIELD_REQUIRED),
	FIELD_END,
};

static const struct field tree_fields[] = {
	FIELD(0, saved_tree, name, "name", FIELD_REQUIRED),
	FIELD(0, saved_tree, created_ns, "created_ns", 0),
	FIELD(0, saved_tree, size, "size", 0),
	FIELD(0, saved_tree, manifest_at, "manifest_at", 0),
	FIELD(0, saved_tree, manifest_size, "manifest_size", 0),
	FIELD(0, saved_tree, snapshot_ns, "snapshot_ns", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field inventory_lists_fields[] = {
	FIELD_LIST(0, inventory_lists, archives, "archives", 0, piece_fields, struct piece),
	FIELD_LIST(0, inventory_lists, trees, "trees", 0, tree_fields, struct saved_tree),
	FIELD_LIST(0, inventory_lists, gaps, "gaps", FIELD_OMIT_EMPTY, backup_gap_fields,
	           struct backup_gap),
	FIELD_END,
};

struct inventory inventory_of(struct restic *repo, struct backup_totals *totals, const char *doing)
{
	return (struct inventory){ repo, totals, doing, .manifests = -1,
		                   .problems = BUF_INIT(PROBLEMS_MAX) };
}

void inventory_pause(struct inventory *c)
{
	restic_abort(c->repo, NULL);
	if (c->reader)
		tar_reader_free(c->reader);
	c->reader = NULL;
}

void inventory_release(struct inventory *c)
{
	inventory_pause(c);
	scratch_remove(&c->state);
	fd_close(&c->manifests);
	map_release(&c->pieces);
	map_release(&c->broken);
	buf_release(&c->problems);
	arena_release(&c->a);
}

const struct saved_tree *inventory_tree(const struct inventory *c, struct str tree)
{
	return FIND_BY(&c->lists.trees, name, tree);
}

int piece_order(const void *a, const void *b)
{
	const struct piece *x = a, *y = b;

	return str_cmp(x->archive, y->archive)
	               ?: (x->position > y->position) - (x->position < y->position);
}

/* They are layers/sha256:HEX, or in the first format images/ACCOUNT/ID/blobs/sha256/HEX. */
struct str piece_hash(struct str name)
{
	struct str hex = str_drop(name, name.n > SHA256_HEX ? name.n - SHA256_HEX : 0);
	bool of_image = str_starts(name, STR("layers/")) ||
	                (str_starts(name, STR("images/")) && str_contains(name, "/blobs/sha256/"));

	return of_image && str_is_hex(hex, SHA256_HEX) ? hex : STR_NONE;
}

bool piece_has_hash(struct str name, const struct sha256 *sum)
{
	char digest[DIGEST_TEXT + 1];

	sha256_digest(sum, digest);
	return str_eq(digest_hex(str_of(digest)), piece_hash(name));
}

struct pieces inventory_pieces(const struct inventory *c, struct arena *a, struct str prefix)
{
	struct pieces found = { arena_new(a, struct piece), 0 };

	for (struct map_entry it = { 0 }; map_next_entry(&c->pieces, &it);) {
		const struct piece *p = it.val;

		if (str_starts(it.key, prefix) &&
		    (str_eq(it.key, p->name) || !str_starts(p->name, prefix)))
			ARENA_APPEND(a, &found, *p);
	}
	qsort(found.v, found.n, sizeof *found.v, piece_order);
	return found;
}

void inventory_alias(struct inventory *c, struct alias alias)
{
	struct piece *piece = map_get(&c->pieces, alias.piece);

	if (piece)
		map_put(&c->pieces, alias.name, piece);
}

int inventory_choose(struct inventory *c, struct str name, struct err *e)
{
	const struct stored_backups *all = &c->stored.backups;

	if (restic_list(c->repo, &c->stored, e))
		return -1;
	for (size_t i = 0; i < all->n; i++) {
		if (!name.n && !str_eq(all->v[i].cluster, all->v[0].cluster))
			return err_set(e, ENOTUNIQ,
			               "%s has backups of several data centers; choose one from "
			               "`triton backup list` with --backup",
			               c->repo->dest);
		if (name.n ? str_eq(all->v[i].name, name) : all->v[i].complete || all->v[i].partial)
			c->backup = all->v[i];
	}
	if (!c->backup.id.n)
		return err_set(e, ENOENT, "%s has no backup %.*s; see `triton backup list`",
		               c->repo->dest, STR_ARG((name.n ? name : STR("that is complete"))));
	if (!name.n && !str_eq(all->v[all->n - 1].id, c->backup.id))
		fputs("triton: warning: there is a newer, incomplete backup; see `triton backup "
		      "list`\n",
		      stderr);
	c->totals->name = c->backup.name;
	return 0;
}

/* --- tar files --- */

static int start_reading(struct inventory *c, const struct stored_backup *b, struct err *e)
{
	const struct tar_limits limits = { .max_entries = INT64_MAX, .max_size = OBJECT_SIZE_MAX };

	inventory_pause(c);
	if (restic_read_begin(c->repo, b, e))
		return -1;
	c->reader = tar_reader_new(source_of_fd(&c->repo->stream), &limits);
	c->archive = b->name;
	c->position = 0;
	return 0;
}

/* If restic has failed, that is the cause. */
static int damaged(struct inventory *c, struct err *e)
{
	restic_abort(c->repo, e);
	inventory_pause(c);
	map_count_set(&c->broken, c->archive, (size_t)c->position);
	e->code = EBADMSG;
	return err_wrap(e, "backup %.*s cannot be read", STR_ARG(c->backup.name));
}

static int next_entry(struct inventory *c, struct err *e)
{
	int rc = tar_next(c->reader, &c->entry, e);

	backup_progress(c->totals, c->doing);
	c->position++;
	if (rc == 0)
		err_set(e, EBADMSG, "it ends early");
	return rc > 0 ? 0 : damaged(c, e);
}

static int copy_entry(struct inventory *c, tar_write_fn *write, void *ctx, struct err *e)
{
	for (struct str bytes;;) {
		if (tar_data(c->reader, &bytes, e))
			return damaged(c, e);
		if (!bytes.n)
			return 0;
		if (write && write(ctx, bytes.p, bytes.n, e))
			return -1;
		c->totals->bytes += (int64_t)bytes.n;
		backup_progress(c->totals, c->doing);
	}
}

static int collect(void *buf, const void *p, size_t n, struct err *e)
{
	(void)e;
	buf_add(buf, p, n);
	return 0;
}

/* --- the head --- */

static int read_state(struct inventory *c, bool state, struct err *e)
{
	auto_fd fd = -1;

	if (start_reading(c, &c->backup, e) || next_entry(c, e))
		return -1;
	if (!str_is(c->entry.name, "state"))
		return err_set(e, EBADMSG, "backup %.*s does not begin with the state",
		               STR_ARG(c->backup.name));
	if (!state)
		return 0;
	if (scratch_make(&c->state, e))
		return -1;
	fd = open(c->state.path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	return fd < 0 ? err_sys(e, "create %s", c->state.path)
	              : copy_entry(c, scratch_write, &fd, e);
}

int inventory_open(struct inventory *c, bool state, struct err *e)
{
	auto_buf json = BUF_INIT(LIST_MAX);

	if (read_state(c, state, e) || next_entry(c, e))
		return -1;
	c->first_format = !str_is(c->entry.name, "lists");
	if (c->first_format)
		return 0;
	if (copy_entry(c, collect, &json, e) ||
	    json_decode(&c->a, buf_as_str(&json), inventory_lists_fields, &c->lists, e))
		return -1;
	return next_entry(c, e);
}

static int read_pieces(struct inventory *c, struct err *e)
{
	auto_buf json = BUF_INIT(LIST_MAX);
	struct pieces some = { 0 };

	if (copy_entry(c, collect, &json, e) ||
	    json_decode_list(&c->a, buf_as_str(&json), piece_fields, sizeof *some.v, &some, e))
		return -1;
	for (size_t i = 0; i < some.n; i++)
		map_put(&c->pieces, some.v[i].name, &some.v[i]);
	return 0;
}

static int read_aliases(struct inventory *c, struct err *e)
{
	auto_buf json = BUF_INIT(LIST_MAX);
	auto_arena a = ARENA_INIT;
	struct aliases some = { 0 };

	if (copy_entry(c, collect, &json, e) ||
	    json_decode_list(&a, buf_as_str(&json), alias_fields, sizeof *some.v, &some, e))
		return -1;
	for (size_t i = 0; i < some.n; i++)
		inventory_alias(c, some.v[i]);
	return 0;
}

static int read_entry(struct inventory *c, struct err *e)
{
	struct str name = arena_str(&c->a, c->entry.name);
	struct piece *piece;

	if (str_is(name, "index"))
		return read_pieces(c, e);
	if (str_is(name, "aliases"))
		return read_aliases(c, e);
	if (str_is(name, "manifests") && c->manifests < 0) {
		c->manifests = scratch_file(e);
		return c->manifests < 0 ? -1 : copy_entry(c, scratch_write, &c->manifests, e);
	}
	if (!c->first_format)
		return err_set(e, ENOTSUP, "backup %.*s is of a later release; use that one",
		               STR_ARG(c->backup.name));
	if (str_starts(name, STR("volumes/"))) {
		ARENA_APPEND(&c->a, &c->lists.trees, (struct saved_tree){ .name = name });
		return 0;
	}
	piece = arena_new(&c->a, struct piece);
	*piece = (struct piece){ name, c->backup.name, c->position, c->entry.size, false };
	map_put(&c->pieces, name, piece);
	return 0;
}

int inventory_read_index(struct inventory *c, struct err *e)
{
	scratch_remove(&c->state);
	while (!str_is(c->entry.name, "end"))
		if (read_entry(c, e) || next_entry(c, e))
			return -1;
	if (copy_entry(c, collect, &c->problems, e))
		return -1;
	inventory_pause(c);
	return 0;
}

/* --- pieces --- */

/* restic cannot seek, so a piece that lies behind us means to start over. */
static int seek(struct inventory *c, const struct piece *piece, struct err *e)
{
	const struct stored_backup *b =
		c->first_format ? &c->backup : stored_find(&c->stored.archives, piece->archive);
	size_t broken = map_count(&c->broken, piece->archive);

	if (!b || (broken && (size_t)piece->position >= broken))
		return err_set(e, EBADMSG, "backup %.*s cannot be read: its archive %.*s %s %s",
		               STR_ARG(c->backup.name), STR_ARG(piece->archive),
		               b ? "is unreadable in" : "was deleted from", c->repo->dest);
	if ((!c->reader || !str_eq(c->archive, b->name) || piece->position <= c->position) &&
	    start_reading(c, b, e))
		return -1;
	while (c->position < piece->position)
		if (next_entry(c, e))
			return -1;
	if (c->position && str_eq(c->entry.name, piece->name) && c->entry.size == piece->size)
		return 0;
	err_set(e, EBADMSG, "%.*s is not where its index says", STR_ARG(piece->name));
	return damaged(c, e);
}

struct hashing_writer {
	struct sha256 sum;
	tar_write_fn *write; /* may be NULL */
	void *ctx;
};

static int hash_and_write(void *ctx, const void *p, size_t n, struct err *e)
{
	struct hashing_writer *w = ctx;

	sha256_add(&w->sum, p, n);
	return w->write ? w->write(w->ctx, p, n, e) : 0;
}

static int copy_hashed_entry(struct inventory *c, struct str name, tar_write_fn *write, void *ctx,
                             struct err *e)
{
	struct hashing_writer w = { .write = write, .ctx = ctx };

	sha256_init(&w.sum);
	if (copy_entry(c, hash_and_write, &w, e))
		return -1;
	if (piece_has_hash(name, &w.sum))
		return 0;
	return err_set(e, EBADMSG,
	               "backup %.*s is damaged: the layer sha256:%.*s was stored with other bytes; "
	               "pull or load its image again, and take a new backup",
	               STR_ARG(c->backup.name), STR_ARG(piece_hash(name)));
}

int inventory_read(struct inventory *c, struct str name, tar_write_fn *write, void *ctx,
                   struct err *e)
{
	const struct piece *piece = map_get(&c->pieces, name);

	if (!piece)
		return err_set(e, ENOENT, "backup %.*s lacks its content", STR_ARG(c->backup.name));
	if (seek(c, piece, e))
		return -1;
	return piece_hash(name).n ? copy_hashed_entry(c, name, write, ctx, e)
	                          : copy_entry(c, write, ctx, e);
}
