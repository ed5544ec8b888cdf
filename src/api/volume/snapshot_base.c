#include "api/volume/snapshot_base.h"

#include "api/object/blobs.h"

/* What builds on a snapshot must not inherit damage. It may inherit a pack that repair will see to.
 */
static bool is_sound(struct api *api, const struct holders *all, struct str id, struct str leaving)
{
	auto_arena a = ARENA_INIT;
	struct err ignored;
	struct blob b;

	if (blob_get((struct objects){ .api = api, .a = &a }, id, &b, &ignored))
		return false;
	return placement_judge(all, &b.copies).readable > strs_has(&b.copies.holders, leaving);
}

/* An archive that the account has uploaded is not packed. */
static bool can_build_on(struct api *api, const struct holders *all,
                         const struct volume_snapshot *s)
{
	auto_arena a = ARENA_INIT;
	struct err ignored;
	struct blob b;

	return s->blob.n && !s->foreign &&
	       blob_get((struct objects){ .api = api, .a = &a }, s->blob, &b, &ignored) == 0 &&
	       b.packed && is_sound(api, all, b.parts.v->id, STR(""));
}

struct snapshot_base snapshot_base_choose(struct objects o, const struct volume_snapshots *all,
                                          struct str leaving)
{
	struct snapshot_base base = { 0 };
	struct storage_view storage;
	struct err ignored;

	if (storage_view_get(o, &storage, &ignored))
		return base;
	for (size_t i = all->n; i-- > 0;) {
		const struct volume_snapshot *s = &all->v[i];
		struct object object;
		struct blob b;

		if (!can_build_on(o.api, &storage.holders, s) ||
		    object_stat(o, s->path, &object, &ignored) || !str_eq(object.blob, s->blob) ||
		    blob_get(o, s->blob, &b, &ignored))
			continue;
		base = (struct snapshot_base){ *s, object.id, .manifest = b.parts.v[0] };
		base.manifest_is_sound = is_sound(o.api, &storage.holders, b.parts.v->id, leaving);
		for (size_t k = 1; k < b.parts.n; k++)
			if (is_sound(o.api, &storage.holders, b.parts.v[k].id, leaving))
				ARENA_APPEND(o.a, &base.packs, b.parts.v[k]);
		break;
	}
	return base;
}

struct packs snapshot_base_packs(struct arena *a, const struct snapshot_base *base)
{
	struct packs out = { arena_new_n(a, struct pack, base->packs.n + 1), base->packs.n };

	for (size_t i = 0; i < out.n; i++)
		out.v[i] = (struct pack){ base->packs.v[i].pack, base->packs.v[i].size };
	return out;
}
