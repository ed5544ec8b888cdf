#include "api/volume/drbd_volumes.h"

#include "model/keys.h"
#include "model/node/group.h"

static struct node node_of(struct view_txn *t, struct arena *a, struct str id)
{
	struct node n = { 0 };

	view_get(t, a, key_make(a, KEY_NODE, id), node_fields, &n, NULL);
	return n;
}

/* Without both nodes there are not two current copies, whatever the record allows. */
static bool has_both(struct view_txn *t, struct arena *a, const struct drbd_volume *m)
{
	return !str_is(node_of(t, a, m->home).state, "lost") &&
	       !str_is(node_of(t, a, m->standby).state, "lost");
}

static struct str error_of(struct arena *a, const struct drbd_volume *m, const struct node *home,
                           const struct node *standby, bool has_groups)
{
	bool lost = str_is(home->state, "lost");

	if (lost && !m->in_sync)
		return STR("the standby lacks writes; wait for the home, or restore a snapshot");
	if (m->stuck.n && !lost && drbd_volume_is_offered(m))
		return m->stuck;
	if (m->stuck.n && (lost || m->home_error.n || node_is_leaving(home)))
		return arena_printf(a, "it stays on %.*s: %.*s", STR_ARG(home->name),
		                    STR_ARG(m->stuck));
	if (m->home_error.n)
		return arena_printf(a, "%.*s: %.*s", STR_ARG(home->name), STR_ARG(m->home_error));
	if (m->standby_error.n)
		return arena_printf(a, "%.*s: %.*s", STR_ARG(standby->name),
		                    STR_ARG(m->standby_error));
	if (m->standby.n)
		return STR_NONE;
	return has_groups ? STR("no other active node in its account's group has DRBD and room")
	                  : STR("no other active node has DRBD and room");
}

int drbd_volume_summarize(struct view_txn *t, struct arena *a, const struct volume *v,
                          struct drbd_volume_summary *out, struct err *e)
{
	struct node home, standby;
	struct drbd_volume m = { 0 };

	*out = (struct drbd_volume_summary){ 0 };
	if (!volume_has_two_copies(&v->options))
		return 0;
	if (view_get(t, a, drbd_volume_key(a, v->account, v->name), drbd_volume_public_fields, &m,
	             e) < 0)
		return -1;
	home = node_of(t, a, v->node);
	standby = node_of(t, a, m.standby);
	*out = (struct drbd_volume_summary){ home.name, standby.name, STR("alone"), STR_NONE };
	if (!v->node.n) {
		out->copies = STR("not used yet");
	} else if (!m.id.n) {
		out->error = STR("it was restored where DRBD is missing; create a volume from a "
		                 "snapshot of it");
	} else {
		out->copies = has_both(t, a, &m) ? drbd_volume_state(a, &m) : out->copies;
		out->error = error_of(a, &m, &home, &standby, view_count(t, STR(KEY_GROUPS)));
	}
	return 0;
}

int drbd_volume_census_take(struct view_txn *t, struct drbd_volume_census *out, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct drbd_volumes all = { 0 };

	if (view_list(t, &a, STR(KEY_DRBD_VOLUME "/"), drbd_volume_public_fields, sizeof *all.v,
	              &all, e))
		return -1;
	*out = (struct drbd_volume_census){ .volumes = (int64_t)all.n };
	for (size_t i = 0; i < all.n; i++)
		out->degraded += !all.v[i].in_sync || !has_both(t, &a, &all.v[i]);
	return 0;
}
