#include "store/books.h"

#include "model/keys.h"
#include "sched/limits.h"
#include "store/db.h"
#include "store/gate/route_book.h"
#include "store/scan.h"

#include <errno.h>
#include <stdlib.h>

struct book {
	struct holdings h;
	bool            whole;
	size_t          next_n;                       /* until it is: the records with keys below this one are counted */
	char            next[TXN_KEY_MAX];
};

static struct str book_next(const struct book *b)
{
	return str_make(b->next, b->next_n);
}

static void book_free(struct book *b)
{
	holdings_release(&b->h);
	free(b);
}

static struct str account_of(struct str key)          /* "" when it is of no kind that is counted */
{
	struct str account, rest;

	return key.n > 2 && key.p[0] && strchr(HOLDINGS_KINDS, key.p[0]) && key.p[1] == '/' && str_cut(str_drop(key, 2), '/', &account, &rest) ? account : STR("");
}

static struct book *book_with(const struct db *db, struct str key)
{
	struct book *b = db->books.n ? map_get(&db->books, account_of(key)) : NULL;

	return b && (b->whole || str_cmp(key, book_next(b)) < 0) ? b : NULL;
}

bool books_cover(const struct db *db, struct str key)
{
	return book_with(db, key) || route_book_covers(db, key);
}

void books_change(struct db *db, struct str key, struct str was, struct str is)
{
	struct book *b = book_with(db, key);

	if (route_book_covers(db, key))
		route_book_change(db, was, is);
	if (b && ((was.p && holdings_remove(&b->h, key.p[0], was, &(struct err){ 0 })) || (is.p && holdings_add(&b->h, key.p[0], is, &(struct err){ 0 }))))
		book_free(map_del(&db->books, account_of(key))); /* who counts anew says what is wrong with it */
}

void books_forget(struct db *db)
{
	struct str account;
	void *b;

	for (size_t at = 0; map_next(&db->books, &at, &account, &b);)
		book_free(b);
	map_release(&db->books);
	route_book_forget(db);
}

/* 0: it is whole now; 1: there is more. */
static int count_more(struct txn *t, struct str account, struct book *b, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str from = arena_str(&a, book_next(b));
	size_t bytes = 0;
	int rc = 0;

	for (const char *kind = HOLDINGS_KINDS; *kind && rc == 0; kind++) {
		struct str prefix = key_prefix(&a, ((char[]){ *kind, 0 }), account, STR_NONE);
		auto_scan s = scan_keys_from(t, prefix, str_cmp(from, prefix) > 0 ? from : prefix, e);

		while (rc == 0 && scan_keys_next(&s)) {
			if (bytes < BOOKS_STEP) {
				bytes += s.key.n + s.val.n;
				rc = holdings_add(&b->h, s.key.p[0], s.val, e);
			} else {
				memcpy(b->next, s.key.p, s.key.n);
				b->next_n = s.key.n;
				rc = 1;
			}
		}
		rc = rc ?: s.rc;
	}
	b->whole = rc == 0;
	return rc;
}

int books_read(struct txn *t, struct str account, struct limits *out, struct err *e)
{
	struct book *b = map_get(&t->db->books, account);
	int rc;

	if (!b) {
		b = calloc(1, sizeof *b);
		if (!b)
			abort();
		map_put(&t->db->books, account, b);
	}
	rc = b->whole ? 0 : count_more(t, account, b, e);
	if (rc < 0) {
		book_free(map_del(&t->db->books, account));
		return -1;
	}
	if (rc)
		return err_set(e, EINPROGRESS, "what account %.*s holds is being counted", STR_ARG(account));
	*out = holdings_sum(&b->h);
	return 0;
}
