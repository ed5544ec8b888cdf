/* `triton bind`: lists and removes paths of the account's tree. */
#include "tool/volume/sync.h"

#include "model/volume/binds.h"
#include "tool/request.h"
#include "volume/sync/client.h"

#include <errno.h>
#include <sys/stat.h>

const char bind_usage[] =
	"usage: triton bind list [PATH]\n"
	"       triton bind remove PATH [--force]\n"
	"\n"
	"The files behind your account's bind mounts, from `triton sync` or from containers.\n"
	"@remove\n"
	"`remove` deletes PATH and all below it in the data center; local files stay.\n";

const struct option bind_options[] = {
	OPTION_SWITCH_OF("remove", admin, force, "force", 0,
	                 "remove: remove it even if a container binds it"),
	OPTION_SWITCH(admin, json, "json", 0, "print JSON"),
	AS_OPTION(admin, as),
	ACT_AS_OPTION(admin, act_as),
	OPTION_END,
};

struct row {
	struct str path, type;
	int64_t files, bytes;
};
DEFINE_LIST(rows, struct row);
static const struct field row_fields[] = {
	FIELD(1, row, path, "path", 0),
	FIELD(2, row, type, "type", 0),
	FIELD(3, row, files, "files", 0),
	FIELD(4, row, bytes, "bytes", 0),
	FIELD_END,
};

static bool is_within(struct str path, struct str dir)
{
	return str_starts(path, dir) && (path.n == dir.n || path.p[dir.n] == '/');
}

/* One row for each child of entry `top`, or for itself if it has none. */
static struct rows sum_children(struct arena *a, const struct sync_listing *l, size_t top)
{
	struct rows rows = { 0 };

	for (size_t i = top + 1 < l->n ? top + 1 : top; i < l->n; i++) {
		const struct sync_message *m = &l->v[i];
		const char *type = S_ISDIR(m->mode)   ? "directory"
		                   : S_ISLNK(m->mode) ? "link"
		                                      : "file";

		if (!rows.n || !is_within(m->path, rows.v[rows.n - 1].path))
			ARENA_APPEND(a, &rows,
			             (struct row){ .path = m->path, .type = str_of(type) });
		rows.v[rows.n - 1].files += !S_ISDIR(m->mode);
		rows.v[rows.n - 1].bytes += m->size;
	}
	return rows;
}

static void print_rows(struct admin *c, struct rows rows)
{
	struct table t = table_make(&c->arena, "PATH|TYPE|>FILES|>SIZE");
	auto_buf json = BUF_INIT(SIZE_MAX / 2);

	if (c->json) {
		json_encode_list(&json, row_fields, sizeof *rows.v, &rows);
		admin_puts(buf_as_str(&json));
		return;
	}
	for (size_t i = 0; i < rows.n; i++)
		table_row(&t, rows.v[i].path, rows.v[i].type, table_number(&t, rows.v[i].files),
		          table_size(&c->arena, rows.v[i].bytes));
	table_print(&t, stdout);
}

/* The first sync or bind makes the tree. ENOENT alone may also be a missing profile. */
static bool is_without_tree(const struct err *e)
{
	return strstr(e->msg, BIND_TREE_ABSENT) != NULL;
}

static int list(struct admin *c, char **word, struct err *e)
{
	auto_sync_connection stream = { 0 };
	auto_sync_listing all = { 0 };
	struct str path = STR("/");
	size_t top = 0;

	if (word[0] && sync_absolute(&c->arena, word[0], &path, e))
		return -1;
	if (sync_connect(c, false, &stream, e) ? !is_without_tree(e)
	                                       : sync_list_remote(&stream, path, STR_NONE, &all, e))
		return -1;
	if (!all.n && path.n > 1)
		return err_set(e, ENOENT, "%s: no such path in the account's tree", path.p);
	/* Without a path, start where the tree first branches. */
	while (!word[0] && top + 1 < all.n && is_within(all.v[all.n - 1].path, all.v[top + 1].path))
		top++;
	print_rows(c, sum_children(&c->arena, &all, top));
	return 0;
}

struct listed {
	struct str id;
	struct mount_points mounts;
};
static const struct field listed_fields[] = {
	FIELD(1, listed, id, "Id", 0),
	FIELD_LIST(2, listed, mounts, "Mounts", 0, mount_point_fields, struct mount_point),
	FIELD_END,
};

static int check_unused(struct admin *c, struct str path, struct err *e)
{
	LIST_OF(struct listed) all = { 0 };
	struct pairs folders;
	struct str resolved;

	if (sync_project_folders(c, &folders, e) ||
	    admin_get_list(c, STR("/containers/json?all=1"), listed_fields, &all, e))
		return -1;
	resolved = tree_path_resolve(&c->arena, &folders, path);
	for (size_t i = 0; i < all.n; i++) {
		for (size_t k = 0; k < all.v[i].mounts.n; k++) {
			const struct mount_point *m = &all.v[i].mounts.v[k];

			if (str_is(m->type, "bind") &&
			    (is_within(m->source, path) ||
			     is_within(tree_path_resolve(&c->arena, &folders, m->source),
			               resolved)))
				return err_set(e, EBUSY,
				               "container %.*s binds %.*s; remove it first, or use "
				               "--force",
				               STR_ARG(str_head(all.v[i].id, 12)),
				               STR_ARG(table_clean(&c->arena, m->source)));
		}
	}
	return 0;
}

static int remove_path(struct admin *c, char **word, struct err *e)
{
	auto_sync_connection stream = { 0 };
	struct sync_message removal = { .kind = SYNC_REMOVE }, done = { .kind = SYNC_FLUSH };

	if (sync_absolute(&c->arena, word[0], &removal.path, e))
		return -1;
	if (removal.path.n == 1)
		return err_set(e, EINVAL,
		               "to remove everything, run `docker volume rm " BIND_TREE "`");
	if (sync_connect(c, false, &stream, e) || (!c->force && check_unused(c, removal.path, e)) ||
	    sync_send(&stream, &removal, e))
		return -1;
	return sync_ask(&stream, &done, NULL, NULL, e);
}

int tool_bind(int argc, char **argv)
{
	static const struct admin_verb verbs[] = {
		{ "list", 0, list, ADMIN_OPTIONAL_WORD },
		{ "remove", 1, remove_path, 0 },
		{ 0 },
	};

	return admin_verbs("bind", bind_options, verbs, argc, argv);
}
