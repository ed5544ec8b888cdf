/* The routes of `triton volume list --removed`, `undelete` and `purge`. */
#include "admin/door/routes.h"

#include "api/handler.h"
#include "api/volume/removed_volumes.h"
#include "model/volume/removed_volume.h"
#include "model/volume/volume_restore.h"

#include <errno.h>

static int describe(struct req *r, const struct removed_volumes *all, struct removed_listings *out,
                    struct err *e)
{
	struct str setting = STR_NONE;
	struct arena *a = &r->arena;
	struct nodes_seen seen = { 0 };
	auto_view t = { 0 };
	int64_t keep_ns;

	*out = (struct removed_listings){ arena_new_n(a, struct removed_listing, all->n), all->n };
	if (api_view(r, &t, e) || view_get_raw(&t, a, STR(KEY_KEEP_REMOVED), &setting, e) < 0 ||
	    keep_removed_parse(setting, &keep_ns, e))
		return -1;
	for (size_t i = 0; i < all->n; i++) {
		const struct removed_volume *it = &all->v[i];
		const struct node *n = node_seen(r, &t, &seen, it->node);
		const char *state = it->set_aside.ns ? "kept" : "pending";
		struct volume_restore restore = { 0 };

		if (it->undeleted_as.n &&
		    view_get(&t, a, key_make(a, KEY_RESTORE, it->volume.account, it->undeleted_as),
		             volume_restore_fields, &restore, e) < 0)
			return -1;
		if (restore_claims(&restore, it->id))
			state = "undeleting";
		out->v[i] = (struct removed_listing){
			.id = it->id,
			.account = it->volume.account,
			.name = it->volume.name,
			.node = n ? n->name : STR(""),
			.reason = it->reason,
			.state = str_of(node_is_lost(n) ? "unreachable" : state),
			.removed = it->removed,
			.expires.ns = removed_volume_expiry(it, keep_ns),
			.size = it->set_aside.ns ? it->bytes : -1,
			.node_closed = n && node_is_leaving(n),
		};
	}
	return 0;
}

/* A node that is short of room gives them up long before they expire. */
static void mark_at_risk(struct req *r, const struct removed_volumes *all,
                         struct removed_listings *shown)
{
	for (size_t i = 0; i < all->n; i++) {
		struct removed_listing *it = &shown->v[i];
		struct str node = all->v[i].node;

		if ((!str_is(it->state, "kept") && !str_is(it->state, "pending")) ||
		    removed_volume_is_pinned(&all->v[i]))
			continue;
		if (api_pays_for_room(r, all->v[i].volume.account, node)) {
			it->state = STR(REMOVED_AT_RISK);
			it->expires.ns = 0;
		}
	}
}

static int reply_listings(struct req *r, const struct removed_volumes *all, struct err *e)
{
	struct removed_listings out;

	if (describe(r, all, &out, e))
		return -1;
	mark_at_risk(r, all, &out);
	return reply_array(r, removed_listing_fields, sizeof *out.v, &out, e);
}

int admin_removed_volumes(struct req *r, struct err *e)
{
	struct removed_volumes all = { 0 };
	struct str prefix;

	if (admin_choose_prefix(r, KEY_REMOVED, &prefix, e) ||
	    api_list(r, prefix, removed_volume_fields, sizeof *all.v, &all, e))
		return -1;
	removed_volumes_sort_newest(&all);
	return reply_listings(r, &all, e);
}

static int find(struct req *r, struct removed_volumes *named, struct err *e)
{
	struct removed_volumes all = { 0 };
	struct str ref = req_var(r, "name"), why;

	if (admin_choose_account(r, e) ||
	    api_list(r, key_prefix(&r->arena, KEY_REMOVED, who(r)->login), removed_volume_fields,
	             sizeof *all.v, &all, e))
		return -1;
	if (removed_volumes_named(&r->arena, &all, ref, named, e) == 0)
		return 0;
	/* A user's roles may not have reached that volume. */
	why = e->code == ENOENT && !who(r)->user.n ? api_removed_why_gone(r, ref, 0) : STR("");
	if (!why.n)
		return -1;
	return err_set(e, ENOENT,
	               "no files of a volume %.*s are kept any more, because %.*s; `triton volume "
	               "snapshots` shows the snapshots",
	               STR_ARG(str_head(ref, 80)), STR_ARG(why));
}

static void request_fill(struct req *r, const struct removed_volumes *named,
                         struct removed_request *q)
{
	q->ref = req_var(r, "name");
	for (size_t i = 0; i < named->n; i++)
		strs_add(&r->arena, &q->ids, named->v[i].id);
}

/* Answers with what an undelete of this name would bring back. */
int admin_removed_volume_show(struct req *r, struct err *e)
{
	struct removed_volumes named;

	if (find(r, &named, e))
		return -1;
	removed_volumes_choose(&named, req_var(r, "name"));
	return reply_listings(r, &named, e);
}

int admin_volume_undelete(struct req *r, struct err *e)
{
	struct removed_request q = { .to = req_query(r, "to"),
		                     .replace = req_query_bool(r, "replace") };
	struct undeleted out = { 0 };
	struct removed_volumes named;

	if (q.replace && who(r)->user.n)
		return err_set(e, EPERM,
		               "only the account itself may replace the files of a volume; bring "
		               "them back under a new name with --to");
	if (find(r, &named, e))
		return -1;
	removed_volumes_choose(&named, req_var(r, "name"));
	request_fill(r, &named, &q);
	if (api_command(r, CMD_VOLUME_UNDELETE, removed_request_fields, &q, undeleted_fields, &out,
	                e)) {
		if (e->code == ENOSPC) /* a conflict, not a fault of the server */
			e->code = EBUSY;
		return -1;
	}
	for (size_t i = 0; i < out.restores.n; i++)
		api_restore_check_kept(r, &out.restores.v[i]);
	return reply_array(r, volume_restore_fields, sizeof *out.restores.v, &out.restores, e);
}

int admin_volume_purge(struct req *r, struct err *e)
{
	struct removed_request q = { 0 };
	struct removed_volumes named;

	if (find(r, &named, e))
		return -1;
	request_fill(r, &named, &q);
	if (api_command(r, CMD_VOLUME_PURGE, removed_request_fields, &q, NULL, NULL, e))
		return -1;
	return reply_listings(r, &named, e);
}
