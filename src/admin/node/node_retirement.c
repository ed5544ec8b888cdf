#include "admin/node/node_retirement.h"

#include "api/container/sizes.h"
#include "api/handler.h"
#include "api/object/blobs.h"
#include "base/agreed_time.h"
#include "model/project/project.h"
#include "model/volume/removed_volume.h"
#include "model/volume/share.h"
#include "store/backup/restored.h"
#include "store/node/forecast.h"
#include "store/view_records.h"

#include <sys/param.h>

#define ASK_MS 2000

/* --- room --- */

static int64_t resident_bytes(const struct removal_plan *p, const struct volume *v)
{
	struct principal owner = *who(p->r);
	struct req r = { .listener = p->r->listener, .principal = &owner };
	int64_t bytes;

	owner.login = v->account;
	bytes = volume_type_of(&v->options).n ? 0 : api_volume_sizes(&r, v, 1)->bytes;
	arena_release(&r.arena);
	return bytes;
}

static int64_t container_bytes(const struct removal_plan *p, const struct container *c)
{
	struct principal owner = *who(p->r);
	struct req r = { .listener = p->r->listener, .principal = &owner };
	struct size_query q = { c->node, c->id, .bytes = -1 };

	owner.login = c->account;
	api_container_sizes(&r, &q, 1);
	arena_release(&r.arena);
	return q.bytes;
}

struct disk_room {
	int64_t total, largest; /* bytes */
};

/* A size is a node's word, and -1 if that is not known. */
static void room_add(struct disk_room *room, int64_t bytes)
{
	if (bytes > 0 && __builtin_add_overflow(room->total, bytes, &room->total))
		room->total = INT64_MAX;
	room->largest = MAX(room->largest, bytes);
}

/* False if a node does not answer, since it may have the room. */
static bool others_room(const struct removal_plan *p, struct disk_room *out)
{
	struct nodes all = { 0 };
	struct err ignored;

	if (api_nodes(p->r, &all, &ignored))
		return false;
	for (const struct node *n = all.v; n < all.v + all.n; n++) {
		struct node_info info = { 0 };

		if (str_eq(n->id, p->node.id) || node_is_lost(n) || node_is_leaving(n) ||
		    !str_eq(n->group, p->node.group))
			continue;
		if (api_on(p->r, n->id, OP_NODE_INFO, NULL, NULL, node_info_fields, &info, NULL, 0,
		           NULL, NULL, ASK_MS, &ignored))
			return false;
		room_add(out, info.disk_free);
	}
	return true;
}

static struct str disk_shortage(const struct removal_plan *p)
{
	struct disk_room needed = { 0 }, free = { 0 };
	struct arena *a = &p->r->arena;

	if (!others_room(p, &free))
		return STR("");
	for (size_t i = 0; i < p->residents.n; i++)
		room_add(&needed, resident_bytes(p, &p->residents.v[i].volume));
	for (size_t i = 0; i < p->containers.n; i++)
		room_add(&needed, container_bytes(p, &p->containers.v[i]));
	if (needed.total > free.total)
		return arena_printf(a,
		                    "its volumes and containers take %lld MiB, and the other nodes "
		                    "have %lld MiB free",
		                    (long long)(needed.total >> 20), (long long)(free.total >> 20));
	if (needed.largest > free.largest)
		return arena_printf(a,
		                    "its largest volume or container takes %lld MiB, and no other "
		                    "node has more than %lld MiB free",
		                    (long long)(needed.largest >> 20),
		                    (long long)(free.largest >> 20));
	return STR("");
}

static int placement_shortage(const struct removal_plan *p, struct str *out, struct err *e)
{
	auto_view t = { 0 };
	auto_trial *trial = NULL;

	if (api_view(p->r, &t, e))
		return -1;
	trial = trial_new(&t, agreed_now_ns(), e);
	return trial ? forecast_evacuation(trial, &p->r->arena, &p->node, out, e) : -1;
}

int retirement_check_room(const struct removal_plan *p, struct node_removed *out, struct err *e)
{
	if (node_is_lost(&p->node))
		return 0;
	if (placement_shortage(p, &out->no_room, e))
		return -1;
	if (!out->no_room.n)
		out->no_room = disk_shortage(p);
	return 0;
}

/* --- last copies --- */

static void lost_writes_add(struct arena *a, const struct removed_volume *it,
                            struct lost_writes_fates *all)
{
	struct str project = it->label.n ? volume_project(&it->volume) : STR("");
	struct lost_writes_fate *f = all->v;

	while (f < all->v + all->n &&
	       !(it->label.n && str_eq(f->label, it->label) && str_eq(f->project, project) &&
	         str_eq(f->account, it->volume.account)))
		f++;
	if (f == all->v + all->n) {
		ARENA_APPEND(a, all,
		             (struct lost_writes_fate){ arena_str(a, it->volume.account),
		                                        arena_str(a, project),
		                                        .label = arena_str(a, it->label) });
		f = &all->v[all->n - 1];
	}
	strs_add(a, &f->volumes, arena_str(a, it->volume.name));
}

static int kept_writes_list(const struct removal_plan *p, struct view_txn *t,
                            struct node_removed *out, struct err *e)
{
	auto_records all = view_records(t, STR(KEY_REMOVED "/"), removed_volume_fields, e);
	struct arena *a = &p->r->arena;
	struct removed_volume it;

	while (RECORDS_NEXT(&all, &it)) {
		if (!str_eq(it.node, p->node.id) || !str_is(it.reason, REASON_LOST))
			continue;
		if (it.label.n || (it.unsaved && !it.set_aside.ns && !it.container.n))
			lost_writes_add(a, &it, &out->lost_writes);
		else if (it.set_aside.ns)
			strs_add(a, &out->kept_writes,
			         arena_printf(a, "%.*s/%.*s (%.*s)", STR_ARG(it.volume.account),
			                      STR_ARG(it.volume.name),
			                      STR_ARG(str_head(it.id, REMOVED_ID_SHOWN))));
	}
	return all.failed ? -1 : 0;
}

/* `name` is ACCOUNT/ID. */
static bool is_on_live_node(struct view_txn *t, struct arena *a, const struct nodes *all,
                            struct str name)
{
	for (const struct node *n = all->v; n < all->v + all->n; n++)
		if (!node_is_lost(n) && view_count(t, key_make(a, KEY_IMAGE_COPY, n->id, name)))
			return true;
	return false;
}

/* The others copy the images of a node that is up, and pull those of a registry again. */
static int lost_images_list(const struct removal_plan *p, struct view_txn *t, struct strs *out,
                            struct err *e)
{
	struct arena *a = &p->r->arena;
	auto_records held = view_keys(t, key_prefix(a, KEY_IMAGE_COPY, p->node.id), e);
	struct nodes all = { 0 };

	if (!node_is_lost(&p->node))
		return 0;
	if (view_nodes(t, a, &all, e))
		return -1;
	while (view_keys_next(&held)) {
		struct image image = { 0 };
		struct str tag;

		if (is_on_live_node(t, &held.a, &all, held.name))
			continue;
		if (view_get(t, &held.a, key_make(&held.a, KEY_IMAGE, held.name), image_fields,
		             &image, e) < 0)
			return -1;
		tag = image.made_on.n ? image_first_tag(object_tree_of(t, &held.a), &image)
		                      : STR("");
		if (tag.n)
			strs_add(a, out, qualified_name(a, image.account, tag));
	}
	return held.failed ? -1 : 0;
}

int retirement_list_last_copies(const struct removal_plan *p, struct node_removed *out,
                                struct err *e)
{
	auto_view t = { 0 };

	return api_view(p->r, &t, e)
	       ?: kept_writes_list(p, &t, out, e)
	       ?: lost_images_list(p, &t, &out->lost_images, e);
}

/* --- objects --- */

int64_t retirement_copies_due(const struct removal_plan *p, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct blob_groups groups;
	struct storage_view s;
	int64_t due = 0;

	if (api_view(p->r, &t, e) || storage_view_read(&t, &a, &s, e) ||
	    blob_groups_read(&t, &a, &groups, e))
		return -1;
	for (const struct blob_group *g = groups.v; g < groups.v + groups.n; g++)
		if (strs_has(&g->copies.holders, p->node.id) &&
		    placement_judge(&s.holders, &g->copies).needs_copy)
			due += g->blobs;
	return due;
}
