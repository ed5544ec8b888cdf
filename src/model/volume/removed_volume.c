#include "model/volume/removed_volume.h"

#include "base/clock.h"
#include "model/keys.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

const struct field removed_volume_fields[] = {
	FIELD(1, removed_volume, node, "node", 0),
	FIELD(2, removed_volume, id, "id", 0),
	FIELD(3, removed_volume, reason, "reason", 0),
	FIELD_OBJ(4, removed_volume, volume, "volume", 0, volume_fields),
	FIELD_OBJ(5, removed_volume, whole, "whole", FIELD_OMIT_EMPTY, volume_fields),
	FIELD(6, removed_volume, roles, "roles", 0),
	FIELD(7, removed_volume, successor, "successor", 0),
	FIELD(8, removed_volume, move, "move", 0),
	FIELD(9, removed_volume, copy, "copy", 0),
	FIELD(10, removed_volume, removed, "removed", 0),
	FIELD(11, removed_volume, set_aside, "set_aside", 0),
	FIELD(12, removed_volume, bytes, "bytes", 0),
	FIELD(13, removed_volume, undeleted_as, "undeleted_as", 0),
	FIELD(14, removed_volume, found, "found", 0),
	FIELD(15, removed_volume, unsaved, "unsaved", FIELD_OMIT_EMPTY),
	FIELD(16, removed_volume, installed, "installed", FIELD_NO_JSON),
	FIELD(17, removed_volume, origin.snapshot, "origin", FIELD_NO_JSON),
	FIELD(18, removed_volume, origin.installed, "origin_installed", FIELD_NO_JSON),
	FIELD(19, removed_volume, container, "container", FIELD_OMIT_EMPTY),
	FIELD(20, removed_volume, label, "label", FIELD_OMIT_EMPTY),
	FIELD(22, removed_volume, unchecked, "unchecked", FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(removed_volume, unknown),
	FIELD_END,
};

const struct field removed_request_fields[] = {
	FIELD(1, removed_request, ids, "ids", 0),
	FIELD(2, removed_request, ref, "ref", 0),
	FIELD(3, removed_request, to, "to", 0),
	FIELD(4, removed_request, replace, "replace", 0),
	FIELD_END,
};

const struct field removed_report_fields[] = {
	FIELD(1, removed_report, id, "id", 0),
	FIELD(2, removed_report, bytes, "bytes", 0),
	FIELD(3, removed_report, missing, "missing", 0),
	FIELD(4, removed_report, name, "name", 0),
	FIELD(5, removed_report, reason, "reason", 0),
	FIELD(6, removed_report, move, "move", 0),
	FIELD(7, removed_report, created, "created", 0),
	FIELD(8, removed_report, removed, "removed", 0),
	FIELD_END,
};

const struct field removed_listing_fields[] = {
	FIELD(1, removed_listing, id, "id", 0),
	FIELD(2, removed_listing, account, "account", 0),
	FIELD(3, removed_listing, name, "name", 0),
	FIELD(4, removed_listing, node, "node", 0),
	FIELD(5, removed_listing, reason, "reason", 0),
	FIELD(6, removed_listing, state, "state", 0),
	FIELD(7, removed_listing, removed, "removed", 0),
	FIELD(8, removed_listing, expires, "expires", FIELD_OMIT_EMPTY),
	FIELD(9, removed_listing, size, "size", 0),
	FIELD(10, removed_listing, node_closed, "node_closed", FIELD_OMIT_EMPTY),
	FIELD_END,
};

struct str removed_volume_key(struct arena *a, const struct removed_volume *it)
{
	return key_make(a, KEY_REMOVED, it->volume.account, it->node, it->id);
}

bool removed_key_is_of_node(struct str key, struct str node)
{
	struct str account, rest, its_node;

	return str_cut(str_drop(key, strlen(KEY_REMOVED "/")), '/', &account, &rest) &&
	       str_cut(rest, '/', &its_node, &rest) && str_eq(its_node, node);
}

int keep_removed_parse(struct str text, int64_t *ns, struct err *e)
{
	*ns = 0;
	if (str_is(text, "off"))
		return 0;
	if (clock_parse_span(text.n ? text : STR(KEEP_REMOVED_DEFAULT), ns) &&
	    *ns >= NS_PER_SECOND && *ns <= 366 * NS_PER_DAY)
		return 0;
	return err_set(e, EINVAL,
	               "keep-removed is off, or a time from 1s to 366d such as 24h, and not "
	               "\"%.*s\"",
	               STR_ARG(str_head(text, 40)));
}

bool removed_volume_is_pinned(const struct removed_volume *it)
{
	return it->unchecked || (it->found && str_is(it->reason, REASON_LOST));
}

/* The time counts from the node's report, so that a node which was down for days keeps them too.
 * What a lost node had is in no snapshot, and nobody has asked to delete it, so no setting shortens
 * its day. The old copy of a move ends with the record of that move, which lasts a day. */
int64_t removed_volume_expiry(const struct removed_volume *it, int64_t keep_ns)
{
	if (!it->set_aside.ns || removed_volume_is_pinned(it))
		return 0;
	if (str_is(it->reason, REASON_LOST))
		keep_ns = MAX(keep_ns, NS_PER_DAY);
	if (str_is(it->reason, REASON_MOVED))
		keep_ns = MIN(keep_ns, NS_PER_DAY);
	return it->set_aside.ns + keep_ns;
}

static int oldest_first(const struct removed_volume *a, const struct removed_volume *b)
{
	return (a->removed.ns > b->removed.ns) - (a->removed.ns < b->removed.ns)
	               ?: str_cmp(a->id, b->id);
}

static int newest_first(const void *x, const void *y)
{
	return oldest_first(y, x);
}

/* The old copy of a move has no file that its volume lacks. */
static int expendable_first(const void *x, const void *y)
{
	const struct removed_volume *a = x, *b = y;

	return str_is(b->reason, REASON_MOVED) - str_is(a->reason, REASON_MOVED)
	               ?: oldest_first(a, b);
}

void removed_volumes_sort_newest(struct removed_volumes *all)
{
	if (all->n)
		qsort(all->v, all->n, sizeof *all->v, newest_first);
}

void removed_volumes_sort_expendable(struct removed_volumes *all)
{
	if (all->n)
		qsort(all->v, all->n, sizeof *all->v, expendable_first);
}

static bool is_named_as_whole(const struct removed_volume *it, struct str ref)
{
	return it->whole.name.n && str_eq(it->whole.name, ref);
}

int removed_volumes_named(struct arena *a, const struct removed_volumes *all, struct str ref,
                          struct removed_volumes *out, struct err *e)
{
	*out = (struct removed_volumes){ 0 };
	for (const struct removed_volume *it = all->v; it < all->v + all->n; it++)
		if (str_eq(it->volume.name, ref) || is_named_as_whole(it, ref))
			ARENA_APPEND(a, out, *it);
	removed_volumes_sort_newest(out);
	if (out->n)
		return 0;
	for (const struct removed_volume *it = all->v; it < all->v + all->n; it++)
		if (ref.n >= REMOVED_ID_MIN && str_starts(it->id, ref))
			ARENA_APPEND(a, out, *it);
	if (out->n > 1)
		return err_set(e, EINVAL, "%zu removed volumes have an id that begins with %.*s",
		               out->n, STR_ARG(ref));
	if (out->n)
		return 0;
	return err_set(e, ENOENT,
	               "no files of a volume %.*s are kept; `triton volume list --removed` shows "
	               "those that are, and `triton volume snapshots` the snapshots",
	               STR_ARG(str_head(ref, 80)));
}

/* A move that came later must not hide what the user has lost. The node volumes that one command
 * has removed come back together. */
void removed_volumes_choose(struct removed_volumes *named, struct str ref)
{
	struct removed_volume best = named->v[0];
	size_t n = 0;

	for (size_t i = named->n; i-- > 0;)
		if (!str_is(named->v[i].reason, REASON_MOVED))
			best = named->v[i];
	for (size_t i = 0; i < named->n; i++) {
		const struct removed_volume it = named->v[i];

		if (str_eq(it.id, best.id) ||
		    (is_named_as_whole(&it, ref) && it.removed.ns == best.removed.ns &&
		     it.whole.created.ns == best.whole.created.ns &&
		     str_eq(it.reason, best.reason)))
			named->v[n++] = it;
	}
	named->n = n;
}

struct str removed_volume_new_name(struct arena *a, const struct removed_volume *it, struct str ref,
                                   struct str to)
{
	if (!to.n)
		return it->volume.name;
	if (!is_named_as_whole(it, ref))
		return to;
	return arena_printf(a, "%.*s%.*s", STR_ARG(to),
	                    STR_ARG(str_drop(it->volume.name, it->whole.name.n)));
}
