#include "api/volume/removed_volumes.h"

#include "api/handler.h"
#include "base/clock.h"
#include "codec/rec.h"
#include "model/node/disk_holding.h"
#include "model/volume/removed_volume.h"
#include "store/view_records.h"

/* The causes in the event "purge" (store/cmd/removed_volume.c). */
static const struct {
	const char *cause, *sentence;
} causes[] = {
	{ "disk full", "their node was short of disk space" },
	{ "disk limit", "they did not fit into the account's disk limit" },
	{ "too many", "the account had too many removed volumes" },
	{ "expired", "their time was over" },
	{ "purged", "they were purged" },
	{ "finalized", "their move was finalized" },
	{ "node removed", "their node was removed" },
};

int64_t removed_count_on(struct view_txn *t, struct str node)
{
	auto_records all = view_records(t, STR(KEY_REMOVED "/"), removed_volume_fields, NULL);
	struct removed_volume it;
	int64_t count = 0;

	while (RECORDS_NEXT(&all, &it))
		count += str_eq(it.node, node) && !str_is(it.reason, REASON_MOVED) &&
		         (!it.container.n || it.set_aside.ns);
	return count;
}

bool api_pays_for_room(struct req *r, struct str account, struct str node)
{
	struct disk_holding it = { 0 };

	api_get(r, key_make(&r->arena, KEY_DISK_HOLDING, account, node), disk_holding_fields, &it,
	        &(struct err){ 0 });
	return it.pays;
}

static bool is_purge_of(const struct event *ev, struct str account, struct str ref)
{
	return str_is(ev->type, "volume") && str_is(ev->action, "purge") &&
	       str_eq(ev->account, account) &&
	       (str_eq(ev->id, ref) ||
	        (ref.n >= REMOVED_ID_MIN && str_starts(pairs_value(&ev->attributes, "id"), ref)));
}

static const char *last_cause(struct view_txn *t, struct str account, struct str ref,
                              int64_t since_ns)
{
	auto_records all = view_keys(t, STR(KEY_EVENT "/"), NULL);
	const char *found = "";

	while (view_keys_next(&all)) {
		struct event ev = { 0 };

		/* There are many events, so most are passed over without decoding. */
		if (!str_contains(all.val, "purge") ||
		    rec_decode(&all.a, all.val, event_fields, &ev, NULL) || ev.time.ns < since_ns ||
		    !is_purge_of(&ev, account, ref))
			continue;
		for (size_t i = 0; i < sizeof causes / sizeof *causes; i++)
			if (str_is(pairs_value(&ev.attributes, "cause"), causes[i].cause))
				found = causes[i].sentence;
	}
	return found;
}

struct str api_removed_why_gone(struct req *r, struct str ref, int64_t since_ns)
{
	auto_view t = { 0 };

	return str_of(api_view(r, &t, NULL) ? "" : last_cause(&t, who(r)->login, ref, since_ns));
}

static bool keeps_none(struct req *r)
{
	struct str setting = STR_NONE;
	auto_view t = { 0 };

	return api_view(r, &t, NULL) == 0 &&
	       view_get_raw(&t, &r->arena, STR(KEY_KEEP_REMOVED), &setting, NULL) == 1 &&
	       str_is(setting, "off");
}

static bool has_replaced_files(struct req *r, const struct volume_restore *restore)
{
	struct str prefix = key_prefix(&r->arena, KEY_REMOVED, restore->account, restore->source);
	struct removed_volumes all = { 0 };
	struct err ignored;

	api_list(r, prefix, removed_volume_fields, sizeof *all.v, &all, &ignored);
	for (const struct removed_volume *it = all.v; it < all.v + all.n; it++)
		if (str_eq(it->volume.name, restore->volume) &&
		    it->removed.ns >= restore->created.ns)
			return true;
	return false;
}

/* The disk is asked before the records, because giving the files up may end its shortage. */
void api_restore_check_kept(struct req *r, struct volume_restore *restore)
{
	bool running = restore_is_running(restore), is_short;

	if (!restore->source.n || restore->source_lost ||
	    (running ? restore->switched : !restore->recorded))
		return;
	if (keeps_none(r)) {
		restore->unkept = STR("keep-removed is off");
		return;
	}
	is_short = api_pays_for_room(r, restore->account, restore->source);
	if (!running && !has_replaced_files(r, restore))
		restore->unkept = api_removed_why_gone(r, restore->volume, restore->created.ns);
	else if (is_short)
		restore->unkept =
			arena_printf(&r->arena, "node %.*s has less than a sixth of its disk free",
		                     STR_ARG(restore->source_name));
}
