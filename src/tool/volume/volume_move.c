/* `triton volume move`, `gather`, `moves`, `abort` and `finalize`. */
#include "tool/volume/volume.h"

#include <errno.h>

#define MOVES "/triton/v1/moves"

static struct str activity_of(struct arena *a, const struct migration *m)
{
	if (!str_is(m->state, "running"))
		return m->state;
	if (m->switched)
		return m->downtime_ms ? STR("checking the copy") : STR("starting the containers");
	if (m->held)
		return STR("stopping the containers and copying the rest");
	if (m->waiting.n)
		return arena_printf(a, "waiting for %.*s", STR_ARG(m->waiting));
	if (str_is(m->phase, "begin") && !m->attempt)
		return STR("queued");
	if (str_is(m->phase, "begin"))
		return m->containers.n ? STR("preparing the images on the new node")
		                       : STR("preparing");
	return arena_printf(a, "copying, %lld%% of %.*s", (long long)migration_percent(m),
	                    STR_ARG(table_size(a, m->bytes_total)));
}

int volume_follow_move(struct admin *c, struct migration *m, struct err *e)
{
	struct arena *a = &c->arena;
	struct str path = admin_path(c, MOVES "/", arena_cstr(a, m->id), "?wait=1");
	int rc = 0;

	while (!rc && str_is(m->state, "running")) {
		struct migration now = { 0 };

		volume_progress(c, arena_printf(a, "%.*s: %.*s", STR_ARG(m->name),
		                                STR_ARG(activity_of(a, m))));
		rc = volume_poll(c, path, true, migration_fields, &now, e);
		if (!rc)
			*m = now;
	}
	volume_progress(c, STR(""));
	if (rc)
		return err_wrap(e, "cannot follow the move of %.*s (see `triton volume moves`)",
		                STR_ARG(m->name));
	if (str_is(m->state, "aborted") && m->error.n)
		return err_set(e, EIO, "the move of %.*s was aborted: %.*s", STR_ARG(m->name),
		               STR_ARG(table_clean(a, m->error)));
	if (!m->switched)
		return err_set(e, EIO, "%.*s stays on node %.*s; the move to %.*s %s%.*s",
		               STR_ARG(m->name), STR_ARG(m->source_name), STR_ARG(m->target_name),
		               m->error.n ? "failed: " : "was ",
		               STR_ARG(m->error.n ? table_clean(a, m->error) : m->state));
	if (m->error.n)
		return err_set(e, EIO, "%.*s", STR_ARG(table_clean(a, m->error)));
	if (c->json)
		return 0;
	printf("Moved %.*s to node %.*s: %.*s in %zu volume%s", STR_ARG(m->name),
	       STR_ARG(m->target_name), STR_ARG(table_size(a, m->bytes_total)), m->volumes.n,
	       m->volumes.n == 1 ? "" : "s");
	if (m->containers.n)
		printf(" and %zu container%s, with a pause of %.1f s", m->containers.n,
		       m->containers.n == 1 ? "" : "s", (double)m->downtime_ms / 1000);
	else if (m->paused_users)
		printf(", with a pause of %.1f s", (double)m->downtime_ms / 1000);
	if (m->paused_users)
		printf("; %lld of its users kept running", (long long)m->paused_users);
	puts(".");
	return 0;
}

int volume_move(struct admin *c, const char *name, const char *node, struct migration *m,
                struct err *e)
{
	struct str path = admin_query(c, admin_path(c, VOLUMES "/", name, "/move"), "node", node);

	if (c->alone)
		path = admin_query(c, path, "alone", "1");
	return volume_request(c, "POST", path, migration_fields, m, e)
	               ?: volume_follow_move(c, m, e);
}

/* The files are back whatever becomes of that move. */
void volume_follow_rejoin(struct admin *c, const struct volume_restore *undelete)
{
	struct str path = admin_path(c, MOVES "/", arena_cstr(&c->arena, undelete->volume), "");
	struct migration m = { 0 };
	struct err why;

	if (volume_request(c, "GET", path, migration_fields, &m, &why) == 0 &&
	    m.created.ns >= undelete->finished.ns && volume_follow_move(c, &m, &why))
		fprintf(stderr, "warning: %s\n", why.msg);
}

int volume_move_verb(struct admin *c, char **word, struct err *e)
{
	struct migration m = { 0 };
	int rc;

	if (word[1] && !word[1][0])
		return err_set(e, EINVAL, "the name of the node is empty");
	rc = volume_move(c, word[0], word[1], &m, e);
	if (rc && m.companions.n && str_is(m.state, "failed"))
		err_set(e, e->code, "%s. With --alone, the other volumes of its project stay",
		        arena_cstr(&c->arena, str_of(e->msg)));
	if (c->json && m.id.n)
		admin_print_json(migration_fields, &m);
	return rc;
}

/* Each request begins the next move, until none is needed. */
static int gather(struct admin *c, char **word, struct migrations *done, struct err *e)
{
	struct str path = admin_query(c, admin_path(c, "/triton/v1/projects/", word[0], "/gather"),
	                              "node", word[1]);

	while (done->n < MIGRATION_MEMBERS_MAX) {
		struct migration m = { 0 };
		int rc;

		if (volume_request(c, "POST", path, NULL, NULL, e))
			return -1;
		if (!c->answer.n)
			return 0;
		if (admin_decode(c, migration_fields, &m, e))
			return -1;
		rc = volume_follow_move(c, &m, e);
		ARENA_APPEND(&c->arena, done, m);
		if (rc)
			return -1;
	}
	return err_set(e, EBUSY, "something else keeps moving the volumes of %s", word[0]);
}

int volume_gather(struct admin *c, char **word, struct err *e)
{
	static const struct field fields[] = {
		FIELD_LIST(0, evacuation, moves, "moves", 0, migration_fields, struct migration),
		FIELD_END,
	};
	struct evacuation done = { 0 };
	int rc;

	if (word[1] && !word[1][0])
		return err_set(e, EINVAL, "the name of the node is empty");
	rc = gather(c, word, &done.moves, e);
	if (c->json)
		admin_print_json(fields, &done);
	else if (!rc)
		printf("The volumes of %s are on one node.\n", word[0]);
	return rc;
}

int volume_list_moves(struct admin *c, char **word, struct err *e)
{
	struct table t = volume_table(c, "NAME|FROM|TO|>VOLUMES|>CONTAINERS|>SIZE|STATE|ERROR");
	struct migrations all = { 0 };

	(void)word;
	if (volume_request(c, "GET", str_of(c->all ? MOVES "?all=1" : MOVES), NULL, NULL, e) ||
	    admin_decode_list(c, migration_fields, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		const struct migration *m = &all.v[i];

		if (c->all)
			table_cell(&t, m->account);
		table_row(&t, m->name, m->source_name, m->target_name,
		          table_number(&t, (int64_t)m->volumes.n),
		          table_number(&t, (int64_t)m->containers.n),
		          table_size(&c->arena, m->bytes_total), activity_of(&c->arena, m),
		          m->error);
	}
	admin_report_table(c, &t);
	return 0;
}

static int act(struct admin *c, const char *name, const char *query, const char *done,
               struct err *e)
{
	if (volume_request(c, "POST", admin_path(c, MOVES "/", name, query), NULL, NULL, e))
		return -1;
	admin_report(c, "The move of %s is %s.", name, done);
	return 0;
}

int volume_abort_move(struct admin *c, char **word, struct err *e)
{
	return act(c, word[0], "?action=abort", "aborted", e);
}

int volume_finalize_move(struct admin *c, char **word, struct err *e)
{
	return act(c, word[0], "?action=finalize", "finalized", e);
}
