#include "store/gate/route_book.h"

#include "base/map_values.h"
#include "codec/rec.h"
#include "model/door/route_labels.h"
#include "model/keys.h"
#include "store/db.h"
#include "store/gate/changes.h"
#include "store/scan.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define ROUTES_FEW 4 /* an account gets these as long as any are left */

struct route_book {
	struct map holders;  /* by route: how many backends have it */
	struct map routes;   /* by account */
	struct map backends; /* by account */
};

static void book_release(struct route_book *b)
{
	map_release(&b->holders);
	map_release(&b->routes);
	map_release(&b->backends);
}

/* Returns the new count. */
static size_t count_add(struct map *m, struct str key, int sign)
{
	size_t n = sign > 0 ? map_count(m, key) + 1 : map_count(m, key) - 1;

	map_count_set(m, key, n);
	return n;
}

static void names_count(struct route_book *b, const struct door_backend *backend,
                        const struct strs *names, int sign)
{
	auto_arena a = ARENA_INIT;

	for (size_t i = 0; i < names->n; i++) {
		struct str route =
			arena_printf(&a, "%.*s/%.*s%.*s", STR_ARG(backend->account),
		                     STR_ARG(names->v[i]), STR_ARG(backend->route.options.path));

		if (count_add(&b->holders, route, sign) == (sign > 0 ? 1 : 0))
			count_add(&b->routes, backend->account, sign);
	}
}

/* `sign` is 1 for a backend that comes, and -1 for one that was counted and goes. */
static void backend_count(struct route_book *b, const struct door_backend *backend, int sign)
{
	count_add(&b->backends, backend->account, sign);
	names_count(b, backend, &backend->route.names, sign);
	names_count(b, backend, &backend->route.redirects, sign);
}

/* A record that cannot be read counts neither when it comes nor when it goes. */
static void record_count(struct route_book *b, struct str record, int sign)
{
	struct door_backend backend = { 0 };
	auto_arena a = ARENA_INIT;

	if (record.p && rec_decode(&a, record, door_backend_fields, &backend, NULL) == 0)
		backend_count(b, &backend, sign);
}

bool route_book_covers(const struct db *db, struct str key)
{
	return db->routes && str_starts(key, STR(KEY_DOOR_BACKEND "/"));
}

void route_book_change(struct db *db, struct str was, struct str is)
{
	record_count(db->routes, is, 1);
	record_count(db->routes, was, -1);
}

void route_book_forget(struct db *db)
{
	if (db->routes)
		book_release(db->routes);
	free(db->routes);
	db->routes = NULL;
}

static int count_all(struct txn *t, struct route_book *book, struct err *e)
{
	auto_scan s = scan_keys(t, STR(KEY_DOOR_BACKEND "/"), e);

	while (scan_keys_next(&s))
		record_count(book, s.val, 1);
	return s.rc;
}

/* The door's ports bound the backends, so one pass over these small records is short enough. */
static const struct route_book *book_open(struct txn *t, struct err *e)
{
	if (t->db->routes)
		return t->db->routes;
	t->db->routes = calloc(1, sizeof *t->db->routes);
	if (!t->db->routes)
		abort();
	if (count_all(t, t->db->routes, e))
		route_book_forget(t->db);
	return t->db->routes;
}

/* --- the limits --- */

static int routes_refuse(struct err *e)
{
	return err_set(e, EPERM,
	               "the door serves at most %d routes of an account, and %d in all; see "
	               "`triton door status`",
	               DOOR_NAMES_PER_ACCOUNT, DOOR_NAMES_MAX);
}

/* Once three quarters are taken, each account that takes all it can leaves most of the rest. */
static int share_check(struct str account, size_t own, size_t all, struct err *e)
{
	size_t left = DOOR_NAMES_MAX - all, share = MAX(ROUTES_FEW, left / 8);

	if (left >= DOOR_NAMES_MAX / 4 || own <= share)
		return 0;
	return err_set(e, EPERM,
	               "most of the door's %d routes are taken, so account %.*s can have only %zu "
	               "now; remove some, or serve several names with a wildcard",
	               DOOR_NAMES_MAX, STR_ARG(account), share);
}

static int backends_refuse(struct str account, struct err *e)
{
	return err_set(e, EPERM,
	               "account %.*s has %d containers behind the door, which is the limit; remove "
	               "some",
	               STR_ARG(account), DOOR_BACKENDS_PER_ACCOUNT);
}

/* The backends of one command, as they were and as they are, and those that its new containers
 * will have when they start. */
struct turnover {
	struct route_book was, is, wanted;
};

static void turnover_release(struct turnover *x)
{
	book_release(&x->was);
	book_release(&x->is);
	book_release(&x->wanted);
}

static int turnover_add(struct turnover *x, struct changes *all, const struct change *change,
                        struct err *e)
{
	struct container ct = { 0 };
	struct route_requests routes;
	struct str now = STR_NONE;

	if (txn_get_raw(all->t, change->key, &now, e) < 0)
		return -1;
	if (change_of(change, KEY_DOOR_BACKEND).p) {
		record_count(&x->was, change->was, 1);
		record_count(&x->is, now, 1);
		return 0;
	}
	if (change->was.p || !now.p || str_find_str(now, STR(LABEL_HTTP)) < 0)
		return 0;
	if (change_after(all, change, container_fields, &ct, e) < 0)
		return -1;
	route_labels_parse(&all->a, &ct.config, &routes, NULL);
	for (size_t i = 0; i < routes.n; i++) {
		struct door_backend b = { .account = ct.account, .route = routes.v[i] };

		if (!txn_has(all->t, door_backend_key(&all->a, ct.id, b.route.id)))
			backend_count(&x->wanted, &b, 1);
	}
	return 0;
}

/* How many routes of `these` are held by nothing else, nor by `others`. `booked`: the book counts
 * the backends of `these`. */
static size_t sole_routes(const struct route_book *book, const struct route_book *these,
                          bool booked, const struct route_book *others)
{
	size_t n = 0;

	for (struct map_entry it = { 0 }; map_next_entry(&these->holders, &it);)
		n += !map_count(&others->holders, it.key) &&
		     map_count(&book->holders, it.key) ==
		             (booked ? map_count(&these->holders, it.key) : 0);
	return n;
}

/* A command takes routes for one account. Who is above a limit keeps what they have. */
static int turnover_check(const struct turnover *x, const struct route_book *book,
                          struct str account, struct err *e)
{
	size_t wanted = sole_routes(book, &x->wanted, false, &x->was);
	size_t taken = sole_routes(book, &x->is, true, &x->was) + wanted;
	size_t given = sole_routes(book, &x->was, false, &x->is);
	size_t waiting = map_count(&x->wanted.backends, account);
	size_t own = map_count(&book->routes, account) + wanted, all = book->holders.n + wanted;

	if (taken > given && (own > DOOR_NAMES_PER_ACCOUNT || all > DOOR_NAMES_MAX))
		return routes_refuse(e);
	if (taken > given && share_check(account, own, all, e))
		return -1;
	if (map_count(&x->is.backends, account) + waiting > map_count(&x->was.backends, account) &&
	    map_count(&book->backends, account) + waiting > DOOR_BACKENDS_PER_ACCOUNT)
		return backends_refuse(account, e);
	return 0;
}

int routes_check_limits(struct txn *t, struct txn_mark mark, struct err *e)
{
	static const char *const kinds[] = { KEY_DOOR_BACKEND "/", KEY_CONTAINER "/", NULL };
	__attribute__((cleanup(turnover_release))) struct turnover x = { 0 };
	const struct route_book *book;
	struct map_entry account = { 0 };
	auto_changes all = { 0 };

	changes_collect(&all, t, mark, kinds);
	for (size_t i = 0; i < all.n; i++)
		if (turnover_add(&x, &all, &all.v[i], e))
			return -1;
	if (!map_next_entry(x.is.backends.n ? &x.is.backends : &x.wanted.backends, &account))
		return 0;
	return (book = book_open(t, e)) ? turnover_check(&x, book, account.key, e) : -1;
}
