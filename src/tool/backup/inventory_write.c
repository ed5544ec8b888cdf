/* Stores the pieces of a new backup, and decides which of the previous backup's it takes over. */
#include "tool/backup/inventory.h"

#include "base/rand.h"
#include "codec/json.h"
#include "os/fd.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>

/* A restore reads an archive from its start, so they should be small. Each one costs a start of
 * restic, which reads its whole index, so they grow with the backup. */
#define ARCHIVE_MIN_BYTES (INT64_C(1) << 30)
#define ARCHIVE_MAX_BYTES (INT64_C(16) << 30)
#define SMALL_BYTES       (64 << 20)
#define SMALL_MAX         8 /* archives of that size that a backup takes over */
#define INDEX_STEP        1000
#define CHUNK             (64 << 10)

static struct piece *archive_named(const struct inventory *c, struct str name)
{
	for (size_t i = c->lists.archives.n; i-- > 0;)
		if (str_eq(c->lists.archives.v[i].name, name))
			return &c->lists.archives.v[i];
	return NULL;
}

static int largest_first(const void *a, const void *b)
{
	const struct piece *x = a, *y = b;

	return (x->size < y->size) - (x->size > y->size);
}

/* An archive can only be deleted whole. So that none is kept for a few of its pieces, and a restore
 * does not have to open hundreds, the half-dead and the smallest ones go out of use. */
void inventory_retire(struct inventory *previous)
{
	struct pieces *archives = &previous->lists.archives;
	auto_map live = { 0 }; /* an archive's name -> bytes */
	size_t kept = 0, small = 0;

	for (struct map_entry it = { 0 }; map_next_entry(&previous->pieces, &it);) {
		const struct piece *p = it.val;

		if (str_eq(it.key, p->name))
			map_count_set(&live, p->archive,
			              map_count(&live, p->archive) + (size_t)p->size);
	}
	if (archives->n)
		qsort(archives->v, archives->n, sizeof *archives->v, largest_first);
	for (const struct piece *a = archives->v; a < archives->v + archives->n; a++)
		if (stored_find(&previous->stored.archives, a->name) &&
		    (int64_t)map_count(&live, a->name) * 2 >= a->size &&
		    (a->size >= SMALL_BYTES || ++small <= SMALL_MAX))
			archives->v[kept++] = *a;
		else
			map_del(&live, a->name);
	archives->n = kept;
	for (struct map_entry it = { 0 }; map_next_entry(&previous->pieces, &it);)
		if (!map_count(&live, ((struct piece *)it.val)->archive))
			map_del(&previous->pieces, it.key);
}

bool inventory_reuse(struct inventory *c, const struct inventory *previous, struct str name)
{
	struct piece *piece = map_get(&previous->pieces, name);

	if (map_get(&c->pieces, name))
		return true;
	if (!piece || (piece_hash(name).n && !piece->hashed))
		return false;
	if (!map_get(&c->pieces, piece->name)) {
		if (!archive_named(c, piece->archive))
			ARENA_APPEND(&c->a, &c->lists.archives,
			             *archive_named(previous, piece->archive));
		map_put(&c->pieces, piece->name, piece);
		c->totals->bytes += piece->size;
	}
	inventory_alias(c, (struct alias){ name, piece->name });
	return true;
}

/* --- tar files --- */

static int to_restic(void *ctx, const void *p, size_t n, struct err *e)
{
	struct inventory *c = ctx;

	backup_progress(c->totals, c->doing);
	if (fd_write_all(c->repo->stream, p, n) == 0)
		return 0;
	err_sys(e, "write to restic");
	restic_abort(c->repo, e);
	return -1;
}

static int begin_file(struct inventory *c, const struct stored_backup *b, struct err *e)
{
	tar_writer_init(&c->writer, to_restic, c);
	c->archive = b->name;
	c->position = 0;
	return restic_write_begin(c->repo, b, e);
}

static int end_file(struct inventory *c, struct err *e)
{
	if (!c->archive.n)
		return 0;
	c->archive = STR_NONE;
	return tar_write_end(&c->writer, e) ? -1 : restic_write_end(c->repo, &c->totals->sent, e);
}

/* The header has promised `size` bytes, so zeros stand in for what `from` does not deliver. */
static int write_entry(struct inventory *c, struct str name, int64_t size, struct source from,
                       struct err *e)
{
	const struct tar_entry header = { .name = name, .mode = 0600, .size = size };
	bool failed = false;
	char chunk[CHUNK];

	c->position++;
	if (tar_write_header(&c->writer, &header, e))
		return -1;
	while (size) {
		ssize_t want = MIN(size, CHUNK);
		ssize_t n = failed ? want : source_read(from, chunk, (size_t)want, e);

		if (n <= 0) {
			if (n == 0)
				err_set(e, EIO, "it ends early");
			failed = true;
			memset(chunk, 0, sizeof chunk);
			continue;
		}
		if (tar_write_data(&c->writer, chunk, (size_t)n, e))
			return -1;
		size -= n;
		c->totals->bytes += n;
		c->totals->read += n;
	}
	if (failed)
		e->code = EIO;
	return failed ? -1 : 0;
}

static int archive_ensure(struct inventory *c, struct err *e)
{
	int64_t most = MIN(MAX(c->totals->read / 16, ARCHIVE_MIN_BYTES), ARCHIVE_MAX_BYTES);
	struct stored_backup archive = c->backup;

	if (c->archive.n && archive_named(c, c->archive)->size < most)
		return 0;
	archive.name = rand_hex(&c->a, 16);
	archive.is_archive = true;
	ARENA_APPEND(&c->a, &c->lists.archives, (struct piece){ .name = archive.name });
	return end_file(c, e) ? -1 : begin_file(c, &archive, e);
}

int inventory_add(struct inventory *c, struct str name, int64_t size, struct source from,
                  struct err *e)
{
	struct piece *piece = arena_new(&c->a, struct piece);
	bool hashed = piece_hash(name).n > 0;
	struct hashing hashing;

	hashing_init(&hashing, from);
	if (archive_ensure(c, e))
		return -1;
	*piece =
		(struct piece){ arena_str(&c->a, name), c->archive, c->position + 1, size, hashed };
	archive_named(c, c->archive)->size += size;
	if (write_entry(c, piece->name, size, hashed ? source_of_hashing(&hashing) : from, e))
		return -1;
	if (hashed && !piece_has_hash(name, &hashing.sum))
		return err_set(
			e, EIO,
			"its layer sha256:%.12s is damaged on its node; remove the image, and "
			"pull or load it again",
			piece_hash(name).p);
	map_put(&c->pieces, name, piece);
	return 0;
}

/* --- the head --- */

static int write_file(struct inventory *c, struct str name, int fd, struct err *e)
{
	struct stat st;

	if (fstat(fd, &st) || lseek(fd, 0, SEEK_SET))
		return err_sys(e, "read the temporary file of the %s", name.p);
	return write_entry(c, name, st.st_size, source_of_fd(&fd), e);
}

static int write_json(struct inventory *c, const char *name, struct buf *json, struct err *e)
{
	int rc = buf_ok(json) ? tar_write_file(&c->writer, name, 0600, buf_as_str(json), e)
	                      : err_set(e, E2BIG, "the backup's %s is too long", name);

	json->n = 0;
	return rc;
}

static int write_aliases(struct inventory *c, struct buf *json, struct err *e)
{
	struct aliases all = { 0 };

	for (struct map_entry it = { 0 }; map_next_entry(&c->pieces, &it);) {
		const struct piece *p = it.val;

		if (!str_eq(it.key, p->name))
			ARENA_APPEND(&c->a, &all, (struct alias){ it.key, p->name });
	}
	for (size_t i = 0; i < all.n; i += INDEX_STEP) {
		json_encode_list(json, alias_fields, sizeof *all.v,
		                 &(struct aliases){ all.v + i, MIN(all.n - i, INDEX_STEP) });
		if (write_json(c, "aliases", json, e))
			return -1;
	}
	return 0;
}

static int write_head(struct inventory *c, int state, struct err *e)
{
	struct pieces all = inventory_pieces(c, &c->a, STR(""));
	auto_buf json = BUF_INIT(64 << 20);

	json_encode(&json, inventory_lists_fields, &c->lists);
	if (begin_file(c, &c->backup, e) || write_file(c, STR("state"), state, e) ||
	    write_json(c, "lists", &json, e))
		return -1;
	for (size_t i = 0; i < all.n; i += INDEX_STEP) {
		json_encode_list(&json, piece_fields, sizeof *all.v,
		                 &(struct pieces){ all.v + i, MIN(all.n - i, INDEX_STEP) });
		if (write_json(c, "index", &json, e))
			return -1;
	}
	if (write_aliases(c, &json, e) || write_file(c, STR("manifests"), c->manifests, e) ||
	    tar_write_file(&c->writer, "end", 0600, buf_as_str(&c->problems), e))
		return -1;
	return end_file(c, e);
}

static void need(struct inventory *c, struct str backup)
{
	if (backup.n && !strs_has(&c->backup.needs, backup))
		strs_add(&c->a, &c->backup.needs, backup);
}

int inventory_store(struct inventory *c, int state, struct err *e)
{
	if (end_file(c, e) || restic_list(c->repo, &c->stored, e))
		return -1;
	for (size_t i = 0; i < c->lists.archives.n; i++) {
		struct str name = c->lists.archives.v[i].name;

		if (!stored_find(&c->stored.archives, name))
			return err_set(e, ESTALE,
			               "data was deleted from %s during the backup; run it again",
			               c->repo->dest);
		strs_add(&c->a, &c->backup.uses, name);
	}
	c->backup.complete = !c->totals->problems;
	c->backup.partial = c->lists.gaps.n;
	for (size_t i = 0; i < c->lists.gaps.n; i++) {
		need(c, c->lists.gaps.v[i].whole.name);
		need(c, c->lists.gaps.v[i].clean.name);
	}
	return write_head(c, state, e);
}
