/* The rules for the files of a writable bind (tool/deploy/merge.h), and what they read. */
#include "unit/test.h"

#include "tool/deploy/folder.h"

#include <sys/stat.h>

#define ROUNDS 2000

static const char *const paths[] = { "", "/a", "/a/1", "/a/2", "/a/b", "/a/b/3", "/a-4", "/5" };
#define PATHS (sizeof paths / sizeof *paths)

static bool coin(void)
{
	return test_rand() % 2;
}

/* The names with a digit are files. */
static struct file_state any_state(const struct file_row *row, bool has_parent)
{
	if (row->path.n && (!has_parent || test_rand() % 4 == 0))
		return (struct file_state){ 0 };
	if (!strpbrk(row->path.p, "12345"))
		return (struct file_state){ .mode = S_IFDIR | 0755 };
	return (struct file_state){ .mode = S_IFREG | 0644, .digest = { 1 + test_rand() % 3 } };
}

static void any_table(struct file_table *t)
{
	file_table_release(t);
	for (size_t i = 0; i < PATHS; i++) {
		struct file_row *row = file_row_get(t, str_of(paths[i]));
		const struct file_row *parent = file_row_parent(t, row) ?: row;

		row->wanted = any_state(row, parent->wanted.mode);
		row->stored = row->sent = any_state(row, parent->sent.mode);
		row->there = any_state(row, parent->there.mode);
		row->written = S_ISREG(row->there.mode) && coin();
		row->sender = test_rand() % 3;
		row->tracked = coin();
		row->ignored = !row->wanted.mode && test_rand() % 4 == 0;
	}
}

TEST(merge_loses_nothing_of_a_container_or_of_another_folder)
{
	struct file_table t = { 0 };
	int deleted = 0;

	for (int round = 0; round < ROUNDS; round++) {
		const struct merge_rules rules = { .writable = true, .prune = coin(), .folder = 1 };

		any_table(&t);
		files_merge(&t, &rules);
		for (size_t i = 0; i < t.n; i++) {
			const struct file_row *row = t.v[i], *parent = file_row_parent(&t, row);

			if (row->fate == FILE_DELETED) {
				CHECK(!row->wanted.mode && !row->written && !row->ignored);
				CHECK(file_is_same(&row->there, &row->sent));
				CHECK(rules.prune || row->tracked || row->sender == 1);
				deleted++;
			}
			if (row->fate == FILE_SENT && S_ISREG(row->wanted.mode)) {
				CHECK(!row->written || file_is_same(&row->there, &row->sent));
				CHECK(row->there.mode || !row->sent.mode);
				CHECK(parent->there.mode || parent->fate == FILE_SENT);
			}
			if (row->fate == FILE_STAYS && row->wanted.mode)
				CHECK(file_is_same(&row->wanted, &row->there) ||
				      file_is_same(&row->wanted, &row->sent));
		}
	}
	CHECK(deleted > 0);
}

TEST(merge_has_nothing_left_to_do_after_it_is_carried_out)
{
	const struct merge_rules rules = { .writable = true, .folder = 1 };
	struct file_table t = { 0 };

	for (int round = 0; round < ROUNDS; round++) {
		any_table(&t);
		files_merge(&t, &rules);
		files_note_sent(&t, &rules);
		for (size_t i = 0; i < t.n; i++) {
			struct file_row *row = t.v[i];

			if (file_changes_version(row, &rules))
				row->stored = row->wanted;
			if (row->fate == FILE_SENT || row->fate == FILE_DELETED) {
				row->there = row->wanted;
				row->written = false;
			}
		}
		files_merge(&t, &rules);
		for (size_t i = 0; i < t.n; i++) {
			CHECK(t.v[i]->fate != FILE_SENT && t.v[i]->fate != FILE_DELETED);
			CHECK(!file_changes_version(t.v[i], &rules));
		}
	}
}

TEST(ledger_reads_back_whole_or_not_at_all)
{
	struct file_table t = { 0 }, back = { 0 };
	struct str version;
	struct err e;

	for (int round = 0; round < ROUNDS / 10; round++, file_table_release(&back)) {
		auto_buf b = BUF_INIT(LEDGER_BYTES_MAX);
		size_t at;

		any_table(&t);
		ledger_encode(&b, &t, STR("/version"), false);
		at = test_rand() % b.n;
		CHECK(ledger_decode(&back, str_head(buf_as_str(&b), at), &version, &e) == -1);
		b.p[at] ^= 1;
		CHECK(ledger_decode(&back, buf_as_str(&b), &version, &e) == -1 && !back.n);
		b.p[at] ^= 1;
		REQUIRE_OK(ledger_decode(&back, buf_as_str(&b), &version, &e), e);
		CHECK_STR(version, "/version");
		for (size_t i = 0; i < t.n; i++) {
			const struct file_row *was = t.v[i], *is = file_row_find(&back, was->path);

			CHECK(is ? file_is_same(&was->sent, &is->sent) &&
			                      was->sender == is->sender &&
			                      was->tracked == is->tracked
			         : !was->sent.mode);
		}
	}
}

TEST(env_file_gives_its_names_and_no_part_of_a_value)
{
	auto_arena a = ARENA_INIT;
	struct strs names = { 0 };

	env_file_names(&a,
	               STR("# X=1\r\nexport A=1\r\n B = "
	                   "'one'\nC=\"-----\nc2VjcmV0=\n\\\"\nYWI=\"\n_D: 4\n\nE\nF=\nG=''\n"),
	               &names);
	CHECK_STR(strs_join(&a, &names, ' '), "A B C _D");
	CHECK(env_file_has_cr_lines(STR("# keys\rA=1\r")));
	CHECK(env_file_has_cr_lines(STR("A=1\nB=2\r\rexport _C = 3")));
	CHECK(env_file_has_cr_lines(STR("A=1\r# the end")));
	CHECK(!env_file_has_cr_lines(STR("# keys\r\nA=1\r\r\nB=\"x\ry\"\r")));
}
