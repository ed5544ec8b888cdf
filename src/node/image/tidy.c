/* A round asks the leader about one account after the other, stage by stage. It ends with the first
 * stage that frees anything, so that the next round measures the disk again before it takes more.
 */
#include "node/image/parts.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/map_values.h"
#include "codec/rec.h"
#include "model/image/build.h"
#include "model/node/tidy.h"
#include "node/report.h"
#include "sched/copies.h"
#include "store/image/image_census.h"
#include "store/view_records.h"

#include <sys/statvfs.h>

#define GOAL_PART 5    /* of the disk is free */
#define REST_MS   5000 /* after a round, for its files to go */

static struct {
	struct arena arena;
	struct strs accounts; /* empty between rounds */
	size_t next;
	struct tidy ask;
	int64_t count, rested_ms;
	bool is_exhausted; /* the last round of this shortage has freed nothing */
} self;

int64_t tidy_bytes_lacking(const struct node_role *n)
{
	struct statvfs fs;

	if (fstatvfs(n->rt.data, &fs) || !disk_is_short((int64_t)fs.f_blocks, (int64_t)fs.f_bavail))
		return 0;
	return (int64_t)((fs.f_blocks / GOAL_PART - fs.f_bavail) * fs.f_frsize);
}

bool tidy_is_urgent(const struct node_role *n)
{
	struct statvfs fs;

	return fstatvfs(n->rt.data, &fs) == 0 &&
	       disk_is_nearly_full((int64_t)(fs.f_blocks * fs.f_frsize),
	                           (int64_t)(fs.f_bavail * fs.f_frsize));
}

/* An image that is not recorded here may be about to be, so its files stay unless it has its two
 * copies. Without its configuration, this node has only layers that it shares with another. */
static void files_delete(struct node_role *n)
{
	auto_map elsewhere = { 0 };
	struct image_census census;
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };

	if (n->holdings_in_flight || view_begin(n->view, &t, NULL) ||
	    image_census_take(&t, &a, &census, NULL))
		return;
	for (const struct census_image *m = census.images.v; m < census.images.v + census.images.n;
	     m++) {
		size_t enough =
			image_blobs_have(n->rt.data, &(struct image){ .id = m->id }) ? COPIES : 1;

		if (m->copies >= enough &&
		    !view_count(&t, key_make(&a, KEY_IMAGE_COPY, n->id, m->account, m->id)))
			map_put(&elsewhere, key_make(&a, KEY_IMAGE, m->account, m->id), n);
	}
	view_end(&t);
	images_sweep_without(n, &elsewhere);
}

static void round_end(struct node_role *n)
{
	static const char *const what[] = { "surplus copies of images", "build cache",
		                            "pulled images" };

	if (self.count)
		log_info("the disk is short of space, so the node has deleted what it can do "
		         "without",
		         L("what", what[self.ask.stage]), L("count", self.count));
	self.is_exhausted = !self.count;
	self.rested_ms = clock_mono_ms() + REST_MS;
	self.accounts = (struct strs){ 0 };
	arena_release(&self.arena);
	files_delete(n);
	if (self.count)
		loop_after(&n->loop, &n->sweep, 0); /* which empties the trash */
}

/* An account that fails, because it was removed for example, does not hold up the others. */
static void ask_next(void *ctx, const struct err *e, struct str payload)
{
	struct node_role *n = ctx;
	struct tidy done = { 0 };

	if (!e)
		rec_decode(&self.arena, payload, tidy_fields, &done, NULL);
	self.count += done.count;
	self.ask.bytes -= done.bytes;
	if (done.count && self.ask.stage == TIDY_COPIES)
		files_delete(n); /* before the node records them as its copies again */
	if (self.next == self.accounts.n && !self.count && self.ask.stage + 1 < TIDY_STAGES) {
		self.ask.stage++;
		self.next = 0;
	}
	if (self.next == self.accounts.n || self.ask.bytes <= 0)
		round_end(n);
	else
		node_command(n, self.accounts.v[self.next++], CMD_NODE_TIDY, tidy_fields, &self.ask,
		             ask_next, n);
}

static bool has_something(struct node_role *n, struct view_txn *t, struct str login)
{
	auto_arena a = ARENA_INIT;

	return view_count(t, n->alone ? key_prefix(&a, KEY_IMAGE, login)
	                              : key_prefix(&a, KEY_IMAGE_COPY, n->id, login)) ||
	       view_count(t, key_make(&a, KEY_VOLUME, login, STR(BUILD_CACHE_PREFIX)));
}

static bool is_building(struct node_role *n)
{
	const struct local *l;

	for (size_t at = 0; (l = map_next_value(&n->locals, &at));)
		if (pairs_get(&l->rec.config.labels, STR(LABEL_BUILD)))
			return true;
	return !list_empty(&n->workers);
}

void tidy_sweep(struct node_role *n, struct view_txn *t)
{
	int64_t bytes = tidy_bytes_lacking(n);

	if (!bytes || self.accounts.n || clock_mono_ms() < self.rested_ms)
		return;
	auto_records all = view_keys(t, STR(KEY_ACCOUNT "/"), NULL);

	while (view_keys_next(&all))
		if (has_something(n, t, all.name))
			strs_add(&self.arena, &self.accounts, arena_str(&self.arena, all.name));
	self.ask = (struct tidy){ .bytes = bytes, .building = is_building(n) };
	self.count = 0;
	self.next = 0;
	if (self.accounts.n)
		ask_next(n, NULL, STR_NONE);
	else
		self.is_exhausted = true;
}

void tidy_follow_disk(struct node_role *n, struct view_txn *t, bool is_short)
{
	self.is_exhausted &= is_short;
	if (is_short && !self.is_exhausted)
		tidy_sweep(n, t);
}

bool tidy_is_exhausted(void)
{
	return self.is_exhausted;
}
