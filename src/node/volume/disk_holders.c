#include "node/volume/disk_holders.h"

#include "base/clock.h"
#include "base/map_values.h"
#include "base/version.h"
#include "model/node/tidy.h"
#include "model/object/object.h"
#include "model/volume/removed_volume.h"
#include "node/image/parts.h"
#include "node/report.h"
#include "node/volume/disk_holder.h"
#include "store/view_records.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/statvfs.h>

#define LOOK_MS      1000
#define LOOK_SOON_MS 200    /* while the free space moves */
#define LIMITED_MS   5000   /* between measurements of an active account with a limit */
#define QUOTAS_MS    15000  /* ... of any other, with quotas */
#define COUNTED_MS   300000 /* ... and without */
#define CENSUS_MS    60000
#define PATIENCE_MS  30000              /* for all accounts to be measured once the disk is short */
#define TIGHT        (INT64_C(2) << 30) /* bytes of room */
#define AT_ONCE      4                  /* children that one look starts */
#define BUDGET_MS    10                 /* of one look */
#define REST_FACTOR  20                 /* times the cost of a measurement that could have waited */

static struct {
	struct node_role *n;
	struct loop_timer timer;
	struct map holders; /* login -> struct disk_holder */
	size_t copies_on;
	int64_t size, free;
	int64_t moved; /* the sum of all changes of `free`, in either direction */
	int64_t revision, terms_ms, census_revision, census_ms, rested_ms;
	int64_t short_ms; /* since when the disk is short; or 0 */
	bool needs_verdict, is_sending, is_informed;
} self;

static void look_within(int64_t ms)
{
	if (!self.timer.slot || clock_mono_ms() + ms < self.timer.at_ms)
		loop_after(&self.n->loop, &self.timer, ms);
}

static struct disk_holder *holder_get(struct view_txn *t, struct str login)
{
	struct disk_holder *h = map_get(&self.holders, login);

	if (h)
		return h;
	h = disk_holder_new(self.n, login);
	h->moved = self.moved;
	disk_holder_adopt(h, t);
	disk_holder_read_terms(h, t, self.copies_on);
	map_put(&self.holders, login, h);
	self.needs_verdict = true;
	return h;
}

/* --- who is here --- */

/* `prefix` has keys that go on with <account>/<node>. */
static void census_add(struct view_txn *t, struct str prefix)
{
	auto_records all = view_keys(t, prefix, NULL);
	struct str login, rest;

	while (view_keys_next(&all))
		if (str_cut(all.name, '/', &login, &rest) && str_starts(rest, self.n->id))
			holder_get(t, login);
}

static void census_take(struct view_txn *t)
{
	auto_records stored = view_keys(t, STR(KEY_STORED "/"), NULL);
	struct storage settings = { 0 };
	auto_arena a = ARENA_INIT;
	struct strs logins;

	view_get(t, &a, STR(KEY_STORAGE), storage_fields, &settings, NULL);
	self.copies_on = settings.bucket.n ? 0 : view_count(t, STR(KEY_NODE "/"));
	census_add(t, STR(KEY_SPREAD "/"));
	census_add(t, STR(KEY_REMOVED "/"));
	census_add(t, STR(KEY_DISK_HOLDING "/"));
	runtime_volume_list(&a, &self.n->rt, STR_NONE, &logins, NULL);
	for (size_t i = 0; i < logins.n; i++)
		holder_get(t, logins.v[i]);
	while (self.copies_on && view_keys_next(&stored))
		if (!str_is(stored.name, EXPENDABLE_LOGIN))
			holder_get(t, stored.name);
	self.census_ms = clock_mono_ms();
	self.census_revision = view_revision(t);
}

static void terms_read(struct view_txn *t)
{
	struct disk_holder *h;

	for (size_t at = 0; (h = map_next_value(&self.holders, &at));)
		disk_holder_read_terms(h, t, self.copies_on);
	self.revision = view_revision(t);
	self.terms_ms = clock_mono_ms();
	self.needs_verdict = true;
}

/* --- measuring --- */

/* Its room may be used up, or no longer be what its trees have. With plenty, that can wait. */
static bool is_urgent(const struct disk_holder *h)
{
	int64_t room = disk_holder_room_left(h), least = MIN(room, h->granted);

	if (h->has_new_terms || (self.short_ms && h->measured_ms < self.short_ms))
		return true;
	if (self.short_ms)
		least = MIN(least, self.size / 50);
	if (least < TIGHT && h->is_dirty)
		return true;
	if (!h->is_active && h->measured_ms)
		return false;
	least = MAX(least / 4, DISK_GRAIN);
	return self.moved - h->moved >= least ||
	       (h->measured_ms && least < TIGHT && llabs(room - h->granted) >= least);
}

static bool is_due(const struct disk_holder *h, int64_t now_ms)
{
	int64_t period_ms = h->limit && h->is_active ? LIMITED_MS
	                    : self.n->rt.quotas      ? QUOTAS_MS
	                                             : COUNTED_MS;

	return now_ms >= self.rested_ms && now_ms - h->measured_ms >= period_ms &&
	       (!h->measured_ms || h->is_dirty || self.moved - h->moved >= DISK_GRAIN);
}

static int oldest_first(const void *x, const void *y)
{
	const struct disk_holder *a = *(struct disk_holder *const *)x;
	const struct disk_holder *b = *(struct disk_holder *const *)y;

	return (a->measured_ms > b->measured_ms) - (a->measured_ms < b->measured_ms)
	               ?: str_cmp(a->login, b->login);
}

static int by_login(const void *x, const void *y)
{
	return str_cmp((*(struct disk_holder *const *)x)->login,
	               (*(struct disk_holder *const *)y)->login);
}

static struct disk_holder **holders_sorted(struct arena *a,
                                           int (*order)(const void *, const void *))
{
	struct disk_holder **all = arena_new_n(a, struct disk_holder *, self.holders.n + 1);

	for (size_t at = 0, i = 0; i < self.holders.n; i++)
		all[i] = map_next_value(&self.holders, &at);
	qsort(all, self.holders.n, sizeof(struct disk_holder *), order);
	return all;
}

static void measured(void)
{
	self.needs_verdict = true;
	if (!self.n->rt.quotas)
		look_within(0);
}

static void measure_some(struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	struct disk_holder **all = holders_sorted(&a, oldest_first);
	int64_t began_ms = clock_mono_ms();
	size_t children = 0;

	for (struct disk_holder *h; (h = *all); all++) {
		bool urgent = is_urgent(h);

		if (h->count.fd >= 0 || (!urgent && !is_due(h, began_ms)))
			continue;
		if (children == AT_ONCE || clock_mono_ms() - began_ms > BUDGET_MS ||
		    began_ms - h->measured_ms < MAX(2 * h->cost_ms, LOOK_SOON_MS / 2)) {
			look_within(urgent ? LOOK_SOON_MS : LOOK_MS);
			continue;
		}
		h->moved = self.moved;
		disk_holder_measure(h, t, measured);
		children += h->count.fd >= 0;
		if (!urgent)
			self.rested_ms = MAX(self.rested_ms, began_ms + REST_FACTOR * h->cost_ms);
	}
}

/* --- judging --- */

/* Nobody pays by figures that lack the one who has filled the disk. */
static bool is_informed(struct disk_holder *const *all)
{
	if (!self.short_ms || clock_mono_ms() - self.short_ms > PATIENCE_MS)
		return true;
	for (; *all; all++)
		if ((*all)->measured_ms < self.short_ms || (*all)->count.fd >= 0)
			return self.is_informed;
	return true;
}

static void judge(void)
{
	auto_arena a = ARENA_INIT;
	struct disk_holder **all = holders_sorted(&a, by_login);
	struct disk_share *shares = arena_new_n(&a, struct disk_share, self.holders.n + 1);

	for (size_t i = 0; all[i]; i++) {
		shares[i] = all[i]->share;
		shares[i].bytes = all[i]->bytes + all[i]->removed + all[i]->objects;
	}
	disk_shares_judge(shares, self.holders.n, self.size, self.free);
	self.is_informed = is_informed(all);
	for (size_t i = 0; all[i]; i++) {
		all[i]->share = shares[i];
		all[i]->share.pays &= self.is_informed;
		if (all[i]->is_fresh)
			disk_holder_enforce(all[i], disk_reserve(self.size), self.is_informed);
		all[i]->is_dirty |= !self.is_informed && all[i]->count.fd < 0 && !shares[i].room;
	}
}

static void sent(void *ctx, const struct err *e, struct str payload)
{
	(void)ctx;
	(void)payload;
	self.is_sending = false;
	self.needs_verdict = true;
	if (!e)
		look_within(LOOK_SOON_MS);
}

/* It also forgets the accounts that have nothing here. */
static void report(struct view_txn *t)
{
	struct disk_holdings_report news = { 0 };
	auto_arena a = ARENA_INIT;
	struct cluster dc = { 0 };
	struct disk_holding it;
	struct disk_holder *h;
	bool is_known;

	if (self.is_sending || view_cluster(t, &a, &dc, NULL) != 1 || dc.records < RECORDS_0_9)
		return;
	for (size_t at = 0;
	     news.all.n < DISK_HOLDINGS_MAX && (h = map_next_value(&self.holders, &at));) {
		if (!h->measured_ms)
			continue;
		if (disk_holder_news(h, t, &it, &is_known) &&
		    view_get_raw(t, &a, key_make(&a, KEY_ACCOUNT, h->login), &(struct str){ 0 },
		                 NULL) == 1) {
			ARENA_APPEND(&a, &news.all, it);
			h->reported_ms = clock_mono_ms();
		} else if (!is_known && !h->trees.n && !h->is_active && !h->is_dirty && !it.other &&
		           h->count.fd < 0) {
			disk_holder_free(map_del(&self.holders, h->login));
		}
	}
	self.is_sending = news.all.n;
	if (news.all.n)
		node_command(self.n, STR(OPERATOR_ACCOUNT), CMD_DISK_HOLDINGS,
		             disk_holdings_report_fields, &news, sent, NULL);
}

/* Returns how far the free space has moved. */
static int64_t disk_read(void)
{
	int64_t was = self.free, step;
	struct statvfs fs;

	if (fstatvfs(self.n->rt.data, &fs))
		return 0;
	self.free = (int64_t)(fs.f_bavail * fs.f_frsize);
	step = self.size ? llabs(self.free - was) : 0;
	self.size = (int64_t)(fs.f_blocks * fs.f_frsize);
	self.moved += step;
	if (!disk_is_short(self.size, self.free)) {
		self.short_ms = 0;
	} else if (!self.short_ms) {
		self.short_ms = clock_mono_ms();
		self.is_informed = false;
		self.census_ms = 0;
	}
	return step;
}

static void look(struct loop_timer *timer)
{
	int64_t step = disk_read(), now_ms = clock_mono_ms();
	auto_view t = { 0 };

	loop_after(&self.n->loop, timer, step >= DISK_GRAIN ? LOOK_SOON_MS : LOOK_MS);
	if (!self.n->settled || view_begin(self.n->view, &t, NULL))
		return;
	if (!self.census_ms ||
	    (now_ms - self.census_ms >= CENSUS_MS && view_revision(&t) != self.census_revision))
		census_take(&t);
	if (view_revision(&t) != self.revision &&
	    now_ms - self.terms_ms >= LOOK_SOON_MS + (int64_t)self.holders.n)
		terms_read(&t);
	tidy_follow_disk(self.n, &t, self.short_ms);
	measure_some(&t);
	if (!self.needs_verdict && step < DISK_GRAIN && self.is_informed)
		return;
	self.needs_verdict = false;
	judge();
	report(&t);
}

void disk_holders_open(struct node_role *n)
{
	self.n = n;
	self.timer.fire = look;
	disk_read();
	loop_after(&n->loop, &self.timer, LOOK_MS);
}

/* --- for the other parts of the node --- */

int64_t disk_holder_room(struct view_txn *t, struct str account)
{
	struct disk_holder *h = holder_get(t, account);
	int64_t room;

	disk_holder_read_terms(h, t, self.copies_on);
	h->is_active = true;
	if (!h->measured_ms && self.holders.n > 1)
		judge();
	room = disk_holder_room_left(h);
	h->is_dirty = true;
	return room == DISK_ROOM_ANY ? 0 : MAX(room, 1);
}

void disk_holder_changed(struct str account, bool is_resized)
{
	struct disk_holder *h = map_get(&self.holders, account);

	if (!h)
		return;
	h->is_dirty = true;
	h->has_new_terms |= is_resized && self.n->rt.quotas;
	if (is_urgent(h))
		look_within(LOOK_SOON_MS / 2);
}

struct strs disk_holders_paying(struct arena *a, bool at_once)
{
	const struct disk_holder *h;
	struct strs out = { 0 };

	for (size_t at = 0; (h = map_next_value(&self.holders, &at));)
		if (h->share.pays || (at_once && !h->share.rank))
			strs_add(a, &out, h->login);
	return out;
}

bool disk_holder_pays(struct str account)
{
	const struct disk_holder *h = map_get(&self.holders, account);

	return h && h->share.pays;
}

int disk_holder_check_not_stopped(struct str account, struct err *e)
{
	const struct disk_holder *h = map_get(&self.holders, account);

	if (!h || !h->is_stopped)
		return 0;
	return err_set(e, ENOSPC,
	               "no space left: this node's disk is nearly full, and account %.*s has had "
	               "its share of it; delete files first",
	               STR_ARG(account));
}

bool disk_holder_is_large(struct str account)
{
	const struct disk_holder *h = map_get(&self.holders, account);

	return !h || !h->measured_ms || h->share.is_large;
}

struct full_quotas full_quotas_found(struct arena *a)
{
	struct full_quotas out = { 0 };

	for (struct disk_holder **all = holders_sorted(a, by_login); *all; all++)
		disk_trees_add_full(a, (*all)->login, &(*all)->trees, &out);
	return out;
}

bool full_quotas_are(struct full_quotas told)
{
	auto_arena a = ARENA_INIT;
	struct full_quotas found = full_quotas_found(&a);

	for (size_t i = 0; told.n == found.n && i < told.n; i++) {
		const struct full_quota *x = &told.v[i], *y = &found.v[i];

		if (!str_eq(x->account, y->account) || !str_eq(x->name, y->name) ||
		    x->limit != y->limit || x->of_files != y->of_files)
			return false;
	}
	return told.n == found.n;
}
