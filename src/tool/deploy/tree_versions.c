/* A data center of 0.6.0 has the versions of bound paths in the account's tree, at
 * /deploy/PROJECT/versions/BIND/HASH. */
#include "tool/deploy/folder.h"

#include "codec/crypto/sha256.h"
#include "tool/sync.h"

#include <sys/stat.h>

#define HASH_DIGITS 16

const char *tree_version_path(struct deploy *d, const struct folder *f)
{
	char digest[DIGEST_TEXT + 1];
	struct sha256 sum;

	sha256_init(&sum);
	for (size_t i = 0; i < f->files.n; i++) {
		const struct file_row *row = f->files.v[i];

		if (!row->wanted.mode)
			continue;
		sha256_add(&sum, row->path.p, row->path.n + 1);
		sha256_add(&sum, &row->wanted, sizeof row->wanted);
	}
	sha256_digest(&sum, digest);
	return arena_printf(d->a, "%s/%s/%.*s", tree_path(d, "/versions").p,
	                    short_hash(d->a, str_of(f->shown)), HASH_DIGITS,
	                    digest_hex(str_of(digest)).p)
	        .p;
}

/* The node copies what the present version has. */
int tree_version_store(struct deploy *d, const struct folder *f, struct err *e)
{
	struct sync_plan plan = { .from = str_of(f->path), .to = str_of(f->version) };
	auto_arena a = ARENA_INIT;

	for (size_t i = 0; i < f->files.n; i++) {
		const struct file_row *row = f->files.v[i];
		struct sync_message m = row_message(&a, row, f->version);

		if (S_ISREG(m.mode) && file_is_same(&row->wanted, &row->stored)) {
			m.kind = SYNC_COPY;
			m.data = arena_printf(&a, "%s%s", f->present, row->path.p);
		}
		if (m.mode && !str_eq(m.data, m.path))
			sync_plan_add(&a, &plan, m);
	}
	return tree_push(d, f->shown, &plan, e);
}

struct found {
	struct arena *a;
	struct strs paths;
};

static int path_add(void *ctx, const struct sync_message *entry, struct err *e)
{
	struct found *all = ctx;

	(void)e;
	strs_add(all->a, &all->paths, arena_str(all->a, entry->path));
	return 0;
}

void tree_versions_tidy(struct deploy *d)
{
	const struct sync_message list = { .path = tree_path(d, "/versions"),
		                           .data = STR("*/*/*") };
	struct found all = { .a = d->a };
	const char *in_use = NULL;
	struct err ignored;

	if (tree_exists(d) && tree_list(d, list, path_add, &all, &ignored) == 0 && all.paths.n)
		in_use = history_in_use(d);
	for (size_t i = all.paths.n; in_use && i-- > 0;) {
		struct str path =
			arena_printf(d->a, "%.*s%s", STR_ARG(list.path), all.paths.v[i].p);

		if (!strstr(in_use, path.p))
			tree_send(d, &(struct sync_message){ SYNC_REMOVE, .path = path }, &ignored);
	}
	if (in_use)
		tree_await(d, &ignored);
	sync_disconnect(&d->tree.stream);
}
