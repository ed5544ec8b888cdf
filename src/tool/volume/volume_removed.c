/* `triton volume list --removed`, `undelete` and `purge`. */
#include "tool/volume/volume.h"

#include "base/find.h"
#include "model/volume/binds.h"
#include "model/volume/migration.h"
#include "model/volume/removed_volume.h"
#include "tool/verbs.h"

#include <errno.h>

#define REMOVED "/triton/v1/removed-volumes"

static int fetch(struct admin *c, const char *method, struct str path, struct removed_listings *out,
                 struct err *e)
{
	*out = (struct removed_listings){ 0 };
	return volume_request(c, method, path, NULL, NULL, e)
	               ?: admin_decode_list(c, removed_listing_fields, out, e);
}

static struct str size_of(struct admin *c, const struct removed_listing *it)
{
	return it->size < 0 ? STR("") : table_size(&c->arena, it->size);
}

int volume_list_removed(struct admin *c, char **word, struct err *e)
{
	struct table t = volume_table(c, "NAME|ID|NODE|REASON|STATE|>SIZE|REMOVED|EXPIRES");
	struct removed_listings all;

	(void)word;
	if (fetch(c, "GET", str_of(c->all ? REMOVED "?all=1" : REMOVED), &all, e))
		return -1;
	for (const struct removed_listing *it = all.v; it < all.v + all.n; it++) {
		if (c->all)
			table_cell(&t, it->account);
		table_row(&t, it->name, str_head(it->id, REMOVED_ID_SHOWN), it->node, it->reason,
		          it->state, size_of(c, it), table_time(&c->arena, it->removed.ns),
		          table_time(&c->arena, it->expires.ns));
	}
	admin_report_table(c, &t);
	return 0;
}

int volume_purge(struct admin *c, char **word, struct err *e)
{
	struct removed_listings gone;

	if (fetch(c, "DELETE", admin_path(c, REMOVED "/", word[0], ""), &gone, e))
		return -1;
	if (c->json)
		admin_puts(c->answer);
	for (const struct removed_listing *it = gone.v; !c->json && it < gone.v + gone.n; it++)
		printf("Purged %.*s (%.*s) on node %.*s.\n", STR_ARG(it->name),
		       STR_ARG(str_head(it->id, REMOVED_ID_SHOWN)), STR_ARG(it->node));
	return 0;
}

/* The files come back where they lie, so the volume whose place they take moves there first. */
static int move_to_files(struct admin *c, const char **ref, struct err *e)
{
	struct volume_homes homes = { 0 };
	const struct volume_home *home;
	struct removed_listings chosen;
	struct arena *a = &c->arena;

	if (fetch(c, "GET", admin_path(c, REMOVED "/", *ref, ""), &chosen, e) ||
	    volume_request(c, "GET", STR(VOLUMES), NULL, NULL, e) ||
	    admin_decode_list(c, volume_home_fields, &homes, e))
		return -1;
	if (chosen.n != 1 || str_is(chosen.v->state, "unreachable") || chosen.v->node_closed)
		return 0;
	home = FIND_BY(&homes, name, c->removed.to ? str_of(c->removed.to) : chosen.v->name);
	if (!home || !home->node.n || str_eq(home->node, chosen.v->node) ||
	    str_is(home->state, "unreachable"))
		return 0;
	/* The move leaves a removed volume of this name too, so from here on only the id is sure.
	 */
	*ref = arena_cstr(a, chosen.v->id);
	return volume_move(c, arena_cstr(a, home->name), arena_cstr(a, chosen.v->node),
	                   &(struct migration){ 0 }, e);
}

static void print_undelete(struct arena *a, const struct volume_restore *r)
{
	printf("Volume %.*s is back on node %.*s, with the files that were set aside at %.*s.\n",
	       STR_ARG(r->volume), STR_ARG(r->target_name), STR_ARG(table_time(a, r->taken.ns)));
	if (r->restarted && !r->error.n)
		printf("Restarted %lld container%s.\n", (long long)r->restarted,
		       r->restarted == 1 ? "" : "s");
	if (r->unkept.n)
		printf("The files that it had are not kept: %.*s.\n",
		       STR_ARG(table_clean(a, r->unkept)));
	fflush(stdout);
	for (size_t i = 0; i < r->notes.n; i++)
		fprintf(stderr, "warning: %.*s\n", STR_ARG(table_clean(a, r->notes.v[i])));
}

/* A restore of the tree has replaced the projects' volumes too. */
static void mention_projects(struct arena *a, const struct removed_listings *all)
{
	struct strs named = { 0 };

	for (const struct removed_listing *it = all->v; it < all->v + all->n; it++) {
		if (!volume_name_project(it->name).n || !str_is(it->reason, REASON_REPLACED) ||
		    strs_has(&named, it->name))
			continue;
		strs_add(a, &named, it->name);
		printf("Project %.*s stays as it is. To undo its last restore: triton volume "
		       "undelete %.*s --replace\n",
		       STR_ARG(volume_name_project(it->name)), STR_ARG(it->name));
	}
}

/* The newest of a name may be the empty volume of a second deploy. The files that were replaced
 * have the name of their volume, whatever was typed. */
static void mention_others(struct admin *c, struct str typed, const struct volume_restores *done)
{
	struct removed_listings all;
	struct err ignored;

	if (fetch(c, "GET", STR(REMOVED), &all, &ignored))
		return;
	if (FIND_BY(done, volume, STR(BIND_TREE)))
		mention_projects(&c->arena, &all);
	for (const struct removed_listing *it = all.v; it < all.v + all.n; it++)
		if ((str_eq(it->name, typed) || FIND_BY(done, volume, it->name)) &&
		    !str_is(it->reason, REASON_MOVED) && !str_is(it->state, REMOVED_AT_RISK))
			printf("Also kept: %.*s as of %.*s (%.*s), with the id %.*s.\n",
			       STR_ARG(it->name), STR_ARG(table_time(&c->arena, it->removed.ns)),
			       STR_ARG(it->reason), STR_ARG(str_head(it->id, REMOVED_ID_SHOWN)));
}

static int check_outcome(struct arena *a, const struct volume_restore *r, struct err *e)
{
	if (!r->installed)
		return err_set(e, EIO, "cannot bring %.*s back: %.*s; %s", STR_ARG(r->volume),
		               STR_ARG(table_clean(a, r->error)),
		               r->switched ? "try again with --replace" : "nothing was changed");
	return r->error.n ? err_set(e, EIO, "%.*s", STR_ARG(table_clean(a, r->error))) : 0;
}

int volume_undelete(struct admin *c, char **word, struct err *e)
{
	struct volume_restores all = { 0 };
	auto_buf json = BUF_INIT(64 << 20);
	const char *ref = word[0];
	struct str path;
	int rc = 0;

	if (c->removed.to && !c->removed.to[0])
		return err_set(e, EINVAL, "the name after --to is empty");
	if (c->removed.replace && move_to_files(c, &ref, e))
		return -1;
	path = admin_query(c, admin_path(c, REMOVED "/", ref, "/undelete"), "to", c->removed.to);
	if (volume_request(c, "POST",
	                   admin_query(c, path, "replace", c->removed.replace ? "1" : "0"), NULL,
	                   NULL, e) ||
	    admin_decode_list(c, volume_restore_fields, &all, e))
		return -1;
	for (struct volume_restore *r = all.v; r < all.v + all.n; r++) {
		volume_warn_unkept(c, r);
		if (volume_await_restore(c, r, e))
			return -1;
		if (!c->json && r->installed)
			print_undelete(&c->arena, r);
		buf_char(&json, r == all.v ? '[' : ',');
		json_encode(&json, volume_restore_fields, r);
		rc |= check_outcome(&c->arena, r, e);
		if (r->installed)
			volume_follow_rejoin(c, r);
	}
	for (const struct volume_restore *r = all.v; !rc && r < all.v + all.n; r++)
		rc = r->notes.n ? migrations_await(c, r->volume, e) : 0;
	buf_char(&json, ']');
	if (c->json)
		admin_puts(buf_as_str(&json));
	else if (!rc)
		mention_others(c, str_of(word[0]), &all);
	return rc;
}
