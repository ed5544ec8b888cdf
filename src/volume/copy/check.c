/* Compares the files that a move has patched with what it has sent of them. Nobody writes to them
 * after the switch, so this takes no part of the pause, and relies on no tracking. */
#include "volume/copy/parts.h"

#include "os/path.h"
#include "volume/copy/page_sums.h"

#include <errno.h>
#include <fcntl.h>

#define PATH_SHOWN 64 /* bytes; the caller adds the remedy */

struct check {
	struct copy *copy;
	struct arena arena;
	char *block;
	bool is_partial; /* something could not be compared */
};

static bool needs_check(const struct copy_node *n)
{
	bool needs = n->patched && n->sums;

	for (size_t i = 0; !needs && i < n->nchildren; i++)
		needs = needs_check(&n->children[i]);
	return needs;
}

bool copy_needs_check(const struct copy *c)
{
	bool needs = false;

	for (size_t i = 0; !needs && i < c->count; i++)
		needs = needs_check(&c->trees[i].index);
	return needs;
}

/* *wrong becomes the offset of a page that differs, or -1. */
static int pages_compare(struct check *k, const struct copy_node *n, int fd, int64_t *wrong,
                         struct err *e)
{
	for (int64_t at = 0; (at = lseek(fd, at, SEEK_DATA)) >= 0; at += COPY_BLOCK) {
		at -= at % COPY_BLOCK;
		if (file_read_padded(fd, at, k->block, COPY_BLOCK, e) || copy_report(k->copy, e))
			return -1;
		*wrong = page_sums_compare(n->sums, at, k->block);
		if (*wrong >= 0)
			return 0;
	}
	if (errno != ENXIO)
		return err_sys(e, "look for holes");
	*wrong = page_sums_find_uncompared(n->sums);
	return 0;
}

/* A file that has changed since the last pass proves nothing: the old copy may be in use again. */
static int file_check(struct check *k, const struct copy_node *n, int fd, struct str path,
                      struct err *e)
{
	int64_t wrong = -1;
	struct stat st;

	if (pages_compare(k, n, fd, &wrong, e))
		return -1;
	k->is_partial |= wrong >= 0 || page_sums_are_partial(n->sums);
	if (wrong < 0 || fstat(fd, &st) || !copy_stamp_matches(&n->stamp, &st))
		return 0;
	tracking_distrust(&k->copy->tracking);
	path = str_drop(path, path.n > PATH_SHOWN ? path.n - PATH_SHOWN : 0);
	return err_set(e, EILSEQ, "%s is wrong near byte %lld", path_printable(&k->arena, path).p,
	               (long long)wrong);
}

static int dir_check(struct check *k, const struct copy_node *parent, int dir, struct str above,
                     struct err *e)
{
	for (size_t i = 0; i < parent->nchildren; i++) {
		const struct copy_node *n = &parent->children[i];
		struct stat st = { .st_mode = n->kind == COPY_IS_DIR ? S_IFDIR : S_IFREG };
		auto_arena a = ARENA_INIT;
		auto_fd fd = -1;
		struct str path;
		int rc = needs_check(n) ? copy_reopen(dir, n->name, &st, &fd, e) : VANISHED;

		if (rc == VANISHED) {
			k->is_partial |= needs_check(n);
			continue;
		}
		path = arena_printf(&a, "%.*s/%s", STR_ARG(above), n->name);
		if (rc || (S_ISDIR(st.st_mode) ? dir_check : file_check)(k, n, fd, path, e))
			return -1;
	}
	return 0;
}

int copy_check(struct copy *c, struct err *e)
{
	struct check k = { .copy = c };
	int rc = 0;

	k.block = arena_alloc(&k.arena, COPY_BLOCK);
	for (size_t i = 0; !rc && i < c->count; i++)
		rc = dir_check(&k, &c->trees[i].index, c->trees[i].read_fd, STR("."), e);
	arena_release(&k.arena);
	return !rc && k.is_partial ? err_set(e, ENOBUFS, "not all of it could be compared") : rc;
}
