/* Gives the blobs of an account that has changed its group the new one, in steps. Repair then moves
 * their copies (object/placement.h). */
#include "store/cmd/object.h"

#include "model/node/group.h"
#include "store/volume/snapshot_list.h"

#define STEP_BYTES   (256 << 10) /* of writes */
#define STEP_ENTRIES 1000

struct blob_walk {
	struct command_env *c;
	struct str group;
	size_t until;
};

/* Returns 1 if the step has ended before the blob was done. */
static int blob_visit(const struct blob_walk *g, struct str id, struct err *e)
{
	struct blob b;

	if (!id.n || blob_load(g->c, id, &b, e))
		return id.n ? -1 : 0;
	for (size_t i = 0; i < b.parts.n; i++) {
		int rc = blob_visit(g, b.parts.v[i].id, e);

		if (rc)
			return rc;
	}
	if (b.parts.n || str_eq(b.copies.group, g->group))
		return 0;
	if (txn_set(g->c->t).n >= g->until)
		return 1;
	return blob_set_group(g->c, id, &b, g->group, e) ?: blob_save(g->c, id, &b, e);
}

/* `at` is the key of the first entry that is not done. */
static int objects_visit(const struct blob_walk *g, struct str login, struct str *at, struct err *e)
{
	struct command_env *c = g->c;
	struct str prefix = key_prefix(c->a, KEY_OBJECT, login);
	const struct object_tree tree = edit_of(c, login).tree;

	for (int n = 0; n < STEP_ENTRIES; n++) {
		struct object o = { 0 };
		struct pair entry;
		int rc = tree.first(tree.txn, prefix, at->n ? *at : prefix, &entry, e);

		if (rc <= 0)
			return rc;
		*at = arena_str(c->a, entry.key);
		if (txn_get(c->t, c->a, *at, object_fields, &o, e) < 0)
			return -1;
		if ((rc = blob_visit(g, o.blob, e)))
			return rc;
		*at = arena_printf(c->a, "%.*s\x01", STR_ARG(*at));
	}
	return 1;
}

static int default_snapshots_visit(const struct blob_walk *g, struct str login, struct err *e)
{
	const struct object_tree tree = edit_of(g->c, login).tree;
	struct volume_snapshots all[2];
	int rc = snapshots_list_default(tree, login, STR_NONE, &all[0], e)
	                 ?: snapshots_list_drafts(tree, login, STR_NONE, &all[1], e);

	for (size_t k = 0; k < 2; k++)
		for (size_t i = 0; !rc && i < all[k].n; i++)
			rc = blob_visit(g, all[k].v[i].blob, e);
	return rc;
}

COMMAND(cmd_blobs_regroup)
{
	struct str login = ((struct by_name *)in)->name, at;
	struct str key = key_make(c->a, KEY_REGROUPING, login);
	struct blob_walk g = { c, .until = txn_set(c->t).n + STEP_BYTES };
	struct account owner = { 0 };
	int rc;

	if (operators_only(c, e) || account_get(c, login, &owner, e) < 0)
		return -1;
	if ((rc = txn_get_raw(c->t, key, &at, e)) <= 0)
		return rc;
	at = arena_str(c->a, at);
	g.group = owner.group;
	rc = objects_visit(&g, login, &at, e) ?: default_snapshots_visit(&g, login, e);
	return rc < 0 ? -1 : rc ? txn_put_raw(c->t, key, at, e) : txn_del(c->t, key, e);
}
