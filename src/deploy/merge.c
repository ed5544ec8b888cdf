#include "deploy/merge.h"

#include "codec/crypto/sha256.h"
#include "codec/hex.h"

#include <stdlib.h>
#include <sys/stat.h>

/* --- the table --- */

void file_table_release(struct file_table *t)
{
	map_release(&t->index);
	arena_release(&t->arena);
	*t = (struct file_table){ 0 };
}

struct file_row *file_row_find(const struct file_table *t, struct str path)
{
	return map_get(&t->index, path.n ? path : STR("/"));
}

struct file_row *file_row_get(struct file_table *t, struct str path)
{
	struct file_row *row = file_row_find(t, path);

	if (row)
		return row;
	row = arena_new(&t->arena, struct file_row);
	row->path = arena_str(&t->arena, path);
	t->v = arena_more(&t->arena, t->v, t->n, sizeof(void *));
	t->v[t->n++] = row;
	map_put(&t->index, path.n ? path : STR("/"), row);
	return row;
}

struct file_row *file_row_parent(const struct file_table *t, const struct file_row *row)
{
	ptrdiff_t slash = str_rfind(row->path, '/');

	return slash < 0 ? NULL : file_row_find(t, str_head(row->path, (size_t)slash));
}

struct file_state file_state_of(const struct sync_message *entry)
{
	struct file_state s = { entry->mode, entry->uid, entry->gid, { 0 } };
	struct sha256 sum;

	if (S_ISLNK(entry->mode)) {
		sha256_init(&sum);
		sha256_add(&sum, entry->data.p, entry->data.n);
		sha256_end(&sum, s.digest);
	} else if (str_is_hex(entry->digest, SHA256_HEX)) {
		hex_read(s.digest, sizeof s.digest, entry->digest);
	}
	return s;
}

bool file_has_digest(const struct file_state *s)
{
	static const unsigned char unknown[sizeof s->digest];

	return memcmp(s->digest, unknown, sizeof unknown) != 0;
}

static bool has_same_contents(const struct file_state *x, const struct file_state *y)
{
	if (!x->mode || (x->mode ^ y->mode) & S_IFMT)
		return false;
	return S_ISDIR(x->mode) ||
	       (file_has_digest(x) && memcmp(x->digest, y->digest, sizeof x->digest) == 0);
}

bool file_is_same(const struct file_state *x, const struct file_state *y)
{
	return has_same_contents(x, y) && (!S_ISREG(x->mode) || !((x->mode ^ y->mode) & 0755));
}

/* --- deciding --- */

/* Only regular files have a mark that tells who wrote them. */
static bool is_of_container(const struct file_row *row)
{
	return (row->written || !S_ISREG(row->there.mode)) &&
	       !has_same_contents(&row->there, &row->sent);
}

/* A mode that a container has set stays, until the release changes the mode. */
static enum file_fate fate_of_wanted(const struct file_row *row, const struct merge_rules *rules)
{
	bool is_news = !file_is_same(&row->wanted, &row->sent);

	if (!row->there.mode && (!row->sent.mode || row->requested || !row->path.n))
		return FILE_SENT;
	if (!row->there.mode)
		return is_news ? FILE_STAYS_DELETED : FILE_STAYS;
	if (has_same_contents(&row->wanted, &row->there)) {
		bool has_other_owner = rules->sets_owner && !S_ISLNK(row->there.mode) &&
		                       !row->written && row->there.uid != row->wanted.uid;

		return has_other_owner || (is_news && !file_is_same(&row->wanted, &row->there))
		               ? FILE_SENT
		               : FILE_STAYS;
	}
	if (!is_of_container(row) || row->requested)
		return FILE_SENT;
	if (has_same_contents(&row->wanted, &row->sent))
		return FILE_STAYS;
	return row->sent.mode ? FILE_CONFLICTS : FILE_FOREIGN;
}

static bool may_go(const struct file_row *row, const struct merge_rules *rules)
{
	if (!rules->writable)
		return true;
	return !row->ignored && (rules->prune || row->tracked || row->requested ||
	                         (row->sender && row->sender == rules->folder));
}

static enum file_fate fate_of_unwanted(const struct file_row *row, const struct merge_rules *rules)
{
	if (row->ignored || row->written || !has_same_contents(&row->there, &row->sent))
		return FILE_STAYS;
	return may_go(row, rules) ? FILE_DELETED : FILE_SPARED;
}

/* Children come first here. A directory is made for what is sent into it, and stays for what stays.
 */
static void parent_follow(struct file_row *parent, const struct file_row *row)
{
	if (row->fate == FILE_SENT && parent->wanted.mode && !parent->there.mode)
		parent->fate = FILE_SENT;
	if (row->there.mode && row->fate != FILE_DELETED && parent->fate == FILE_DELETED)
		parent->fate = FILE_STAYS;
	if (row->stored.mode && !row->leaves_version)
		parent->leaves_version = false;
}

static int row_order(const void *one, const void *other)
{
	const struct file_row *const *x = one, *const *y = other;

	return str_cmp((*x)->path, (*y)->path);
}

void files_merge(struct file_table *t, const struct merge_rules *rules)
{
	qsort(t->v, t->n, sizeof(void *), row_order);
	for (size_t i = 0; i < t->n; i++) {
		struct file_row *row = t->v[i];

		row->leaves_version = !row->wanted.mode && may_go(row, rules);
		if (rules->writable)
			row->fate =
				(row->wanted.mode ? fate_of_wanted : fate_of_unwanted)(row, rules);
	}
	for (size_t i = t->n; i-- > 0;) {
		struct file_row *parent = file_row_parent(t, t->v[i]);

		if (parent)
			parent_follow(parent, t->v[i]);
	}
}

bool file_changes_version(const struct file_row *row, const struct merge_rules *rules)
{
	if (!row->wanted.mode)
		return row->stored.mode && row->leaves_version;
	if (!file_is_same(&row->wanted, &row->stored))
		return true;
	if (rules->writable || S_ISLNK(row->wanted.mode))
		return false;
	return (row->wanted.mode ^ row->stored.mode) & 0755 ||
	       (rules->sets_owner && row->wanted.uid != row->stored.uid);
}

bool files_note_sent(struct file_table *t, const struct merge_rules *rules)
{
	bool changed = false;

	for (size_t i = 0; i < t->n; i++) {
		struct file_row *row = t->v[i];
		bool is_in_place =
			row->fate == FILE_SENT || has_same_contents(&row->wanted, &row->there);
		const struct file_row was = *row;

		if (is_in_place) {
			if (!row->sender || !has_same_contents(&row->wanted, &row->sent))
				row->sender = rules->folder;
			row->sent = row->wanted;
		} else if (row->fate == FILE_DELETED || (row->leaves_version && !row->there.mode)) {
			row->sent.mode = 0;
		}
		changed |= was.sender != row->sender || ((was.sent.mode || row->sent.mode) &&
		                                         !file_is_same(&was.sent, &row->sent));
	}
	return changed;
}
