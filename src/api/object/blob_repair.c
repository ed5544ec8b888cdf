/* Repair: makes missing copies and drops surplus ones. The first holder that is up looks after a
 * blob. The leader checks every step, so it does no harm if two nodes think that they are that one.
 */
#include "api/object/blobs.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/map.h"
#include "model/node/group.h"
#include "store/view_records.h"

#include <errno.h>
#include <sys/param.h>

#define TICK_MS        1000
#define TURN_MS        5000 /* for one group, until the most urgent is chosen again */
#define BACKOFF_MAX_MS 600000

/* How far the work on a group has come. Blobs that fail must not keep the others waiting. */
struct progress {
	char after[BLOB_ID_DIGITS + 1];
	int64_t blobs; /* in the group when it was last chosen */
	int64_t backoff_ms, not_before_ms;
};

struct repairer {
	struct api *api;
	struct map groups; /* id -> struct progress, in `a` */
	struct arena a;
};

void blob_pace(int64_t start_ms, int64_t bytes, int64_t rate)
{
	int64_t ahead_ms = start_ms + bytes * 1000 / rate - clock_mono_ms();

	if (ahead_ms > 0)
		clock_sleep_ms(ahead_ms < TURN_MS ? (int)ahead_ms : TURN_MS);
}

int blob_copy(struct blob_writer *to, struct source from, const struct blob_label *label,
              int64_t size, int64_t rate, struct err *e)
{
	int64_t start_ms;

	if (blob_record(to->o, BLOB_CLAIM, to->holders.v[0], to->id, e))
		return -1;
	start_ms = clock_mono_ms();
	for (int64_t at = 0; at < size; at += BLOB_BLOCK) {
		ssize_t n = MIN(size - at, BLOB_BLOCK);
		ssize_t got = source_read_full(from, blob_writer_block(to), (size_t)n, e);

		if (got >= 0 && got < n)
			return err_set(e, EBADMSG, "blob %.*s ends early", STR_ARG(to->id));
		if (got < 0 || blob_writer_send(to, (size_t)n, e))
			return -1;
		blob_pace(start_ms, at + n, rate);
	}
	if (blob_writer_seal(to, label, e))
		return -1;
	return blob_record(to->o, BLOB_CONFIRM, to->holders.v[0], to->id, e);
}

/* From any copy. If none has it, the bytes are still worth copying. */
static struct blob_label label_of(struct objects o, struct str id, const struct blob *b)
{
	const struct strs self = { &o.api->node_id, 1 };
	const struct strs *lists[] = { &self, &b->copies.holders, &b->copies.suspects };
	struct blob_label label = { .size = b->size };
	struct err ignored;

	for (size_t k = 0; k < sizeof(lists) / sizeof(lists[0]); k++)
		for (size_t i = 0; i < lists[k]->n && !label.path.n; i++)
			blob_label_read(o, lists[k]->v[i], id, &label, &ignored);
	return label;
}

static int add_copy(struct objects o, const struct storage_view *s, struct str id,
                    const struct blob *b, struct err *e)
{
	struct object whole = { .blob = id, .size = b->size };
	auto_reader *from = object_open(o, STR_NONE, &whole, 0, b->size, e);
	auto_writer to = {
		.o = o, .id = id, .expendable = b->copies.expendable, .group = b->copies.group
	};
	struct str preferred = b->copies.suspects.n ? b->copies.suspects.v[0] : STR_NONE;
	struct strs skip = { 0 };
	struct blob_label label;

	if (!from)
		return -1;
	label = label_of(o, id, b);
	label.generation = s->generation;
	if (blob_writer_add(&to, &s->holders, &b->copies.holders, &skip, preferred, b->size, e))
		return -1;
	return blob_copy(&to, object_source(from), &label, b->size, s->settings.repair_rate, e);
}

/* The copies that stay are read first: a node may have come back with an empty disk. */
static int drop_copy(struct objects o, const struct storage_view *s, struct str id,
                     const struct blob *b, struct str surplus, struct err *e)
{
	for (size_t i = 0; i < b->copies.holders.n; i++) {
		const struct holder *h = holders_find(&s->holders, b->copies.holders.v[i]);

		if (h && h->up && !str_eq(h->id, surplus) &&
		    blob_verify(o.api, h->id, id, b->size, s->settings.repair_rate, e)) {
			blob_report(o, h->id, id, e);
			return -1;
		}
	}
	return blob_record(o, BLOB_DROP, surplus, id, e);
}

static int repair_blob(struct api *api, struct str id, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct objects o = { .api = api, .a = &a };
	struct storage_view s;
	struct verdict v;
	struct blob b;

	if (storage_view_get(o, &s, e) || blob_get(o, id, &b, e))
		return -1;
	v = placement_judge(&s.holders, &b.copies);
	if (v.needs_copy)
		return add_copy(o, &s, id, &b, e);
	return v.surplus.n ? drop_copy(o, &s, id, &b, v.surplus, e) : 0;
}

int blob_repair_apart(struct api *api, struct str id, struct str node, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct objects o = { .api = api, .a = &a };
	struct storage_view s;
	struct verdict v;
	struct blob b;

	if (storage_view_get(o, &s, e) || blob_get(o, id, &b, e))
		return -1;
	v = placement_judge(&s.holders, &b.copies);
	if (v.health != BLOB_DEGRADED || v.readable != 1 || v.needs_copy ||
	    !strs_has(&b.copies.holders, node))
		return 0;
	return add_copy(o, &s, id, &b, e) ?: 1;
}

/* Moves p->after to the group's next blob. At the end it starts over and returns false. */
static bool advance(struct api *api, struct str group, struct progress *p)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct str prefix = key_prefix(&a, KEY_MEMBER, group);
	struct str from = arena_printf(&a, "%.*s%s!", STR_ARG(prefix), p->after);
	struct pair first;

	p->after[0] = 0;
	if (view_begin(api->view, &t, NULL) == 0 &&
	    view_first(&t, prefix, from, &first, NULL) == 1 &&
	    first.key.n == prefix.n + BLOB_ID_DIGITS)
		memcpy(p->after, first.key.p + prefix.n, BLOB_ID_DIGITS);
	return p->after[0];
}

static void repair_group(struct api *api, const struct blob_group *g, struct progress *p)
{
	int64_t until_ms = clock_mono_ms() + TURN_MS, done = 0, failed = 0;
	struct err e, last = { 0 };

	while (clock_mono_ms() < until_ms && advance(api, g->id, p)) {
		if (repair_blob(api, str_of(p->after), &e) == 0) {
			done++;
		} else if (e.code != ENOENT) {
			failed++;
			last = e;
		}
	}
	if (done)
		log_info("blobs repaired", L("count", done));
	if (failed)
		log_warn("blobs cannot be repaired yet", L("count", failed),
		         L("err", (const char *)last.msg));
	p->blobs = g->blobs;
	p->backoff_ms = done ? 0 : MIN(p->backoff_ms * 3 / 2 + TICK_MS, BACKOFF_MAX_MS);
	p->not_before_ms = clock_mono_ms() + p->backoff_ms;
}

/* Of the groups that this node looks after, the one with the fewest copies. */
static const struct blob_group *most_urgent(struct repairer *r, const struct holders *all,
                                            const struct blob_groups *groups)
{
	const struct blob_group *best = NULL;
	int64_t fewest = INT64_MAX;
	bool idle = true;

	for (const struct blob_group *g = groups->v; g < groups->v + groups->n; g++) {
		struct verdict v = placement_judge(all, &g->copies);
		const struct progress *p = map_get(&r->groups, g->id);

		if (!str_eq(v.repairer, r->api->node_id) || !(v.needs_copy || v.surplus.n))
			continue;
		idle = false;
		if (v.readable < fewest &&
		    (!p || g->blobs > p->blobs || clock_mono_ms() >= p->not_before_ms)) {
			fewest = v.readable;
			best = g;
		}
	}
	if (idle) {
		map_release(&r->groups);
		arena_release(&r->a);
	}
	return best;
}

static bool repair_some(struct repairer *r)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	const struct blob_group *g;
	struct blob_groups groups;
	struct storage_view s;
	struct err e;

	if (view_begin(r->api->view, &t, &e) || storage_view_read(&t, &a, &s, &e) ||
	    blob_groups_read(&t, &a, &groups, &e))
		return false;
	view_end(&t);
	g = most_urgent(r, &s.holders, &groups);
	if (!g || api_fresh(r->api, &a, &e))
		return false;
	if (!map_get(&r->groups, g->id))
		map_put(&r->groups, g->id, arena_new(&r->a, struct progress));
	repair_group(r->api, g, map_get(&r->groups, g->id));
	return true;
}

/* One step for the first account whose blobs are to get its new group. */
static bool regroup_some(struct api *api)
{
	auto_arena a = ARENA_INIT;
	const struct objects o = { .api = api, .a = &a };
	const struct str prefix = STR(KEY_REGROUPING "/");
	struct by_name account;
	auto_view t = { 0 };
	struct pair first;
	struct err e;

	if (view_begin(api->view, &t, &e) || view_first(&t, prefix, prefix, &first, &e) != 1)
		return false;
	account.name = arena_str(&a, str_drop(first.key, prefix.n));
	view_end(&t);
	return storage_command(o, STR_NONE, CMD_BLOBS_REGROUP, by_name_fields, &account, NULL, NULL,
	                       &e) == 0;
}

void *blob_repair_run(void *api)
{
	struct repairer r = { .api = api };

	for (;;)
		if (!regroup_some(api) && !repair_some(&r))
			clock_sleep_ms(TICK_MS);
	return NULL;
}
