/* `triton volume`: what the docker command has no words for. */
#include "tool/volume.h"
#include "base/clock.h"
#include "model/admin.h"
#include "model/failover.h"
#include "model/migration.h"
#include "model/volume_restore.h"
#include "model/volume_snapshot.h"
#include "os/fd.h"
#include "tool/commands.h"
#include "tool/request.h"
#include "tool/verbs.h"

#include <errno.h>
#include <unistd.h>

#define MOVES     "/triton/v1/moves"
#define SNAPSHOTS "/triton/v1/snapshots"

#define OUTAGE_MS      20000   /* that any wait survives: an election, a restart */
#define REBOOT_MS      600000  /* of the node that is asked */
#define REPLACE_MS     600000  /* for which a drain waits for the next task to leave */
#define SEARCH_MS      3600000 /* for a file in a snapshot that must be read from its start */
#define POLL_ANSWER_MS 15000   /* then the connection is given up for a new one */

const char volume_usage[] =
	"usage: triton volume list [--all]           volumes and their nodes\n"
	"       triton volume list --removed         files that can still be brought back\n"
	"       triton volume undelete NAME [--to NEW] [--replace]\n"
	"       triton volume purge NAME             delete the removed files of this name now\n"
	"       triton volume move NAME [NODE]       move it with the containers that use it\n"
	"       triton volume moves [--all]          moves that are under way or recent\n"
	"       triton volume abort NAME             give up a move that has not switched\n"
	"       triton volume finalize NAME          delete the old copy now, not after a day\n"
	"       triton volume snapshot NAME [LABEL]  store a snapshot, and print NAME@LABEL\n"
	"       triton volume set NAME KEY=VALUE...  change the schedule or failover\n"
	"       triton volume snapshots [NAME]       also those of volumes that are gone\n"
	"       triton volume restore NAME [LABEL]   go back to a snapshot; default: the latest\n"
	"       triton volume get NAME@LABEL PATH    write a file or directory of it as a tar\n"
	"       triton volume remove-snapshot NAME@LABEL\n"
	"\n"
	"A node keeps the files of a volume that is removed, restored, moved or has failed over,\n"
	"by default for 24 hours. Of several with one name, undelete takes the newest; give an\n"
	"ID from the list in place of NAME for another.\n"
	"\n"
	"A move copies while the containers run, and restarts them on the other node.\n"
	"A restore replaces the files and restarts the containers, on another node if the\n"
	"volume's is lost. Both go on if you interrupt the command. Schedule snapshots,\n"
	"make a new volume from one, and keep a volume on two nodes (experimental) with:\n"
	"\n"
	"  docker volume create -o snapshot=5m,keep=12,keep-hourly=24,keep-daily=7 NAME\n"
	"  docker volume create -o from=NAME@latest NEW\n"
	"  docker volume create -o copies=2,size=20g NAME\n"
	"\n"
	"Without a schedule, a volume gets the data center's default snapshots. Set snapshot=off\n"
	"for none, snapshot=default to get them again, and failover=snapshot or failover=off.\n"
	"In the list, AT RISK is the writes that the loss of the volume's node would cost.\n";

const struct option volume_options[] = {
	ACCOUNT_TARGET_AT(admin, run_dir, as),
	OPTION_VALUE(admin, owner, "account", 0, "LOGIN", "for operators: act on this account"),
	OPTION_SWITCH(admin, all, "all", 0, "for operators: list those of all accounts"),
	OPTION_SWITCH(admin, removed.listed, "removed", 0, "list: show the removed volumes"),
	OPTION_VALUE(admin, removed.to, "to", 0, "NEW", "undelete: give it this name"),
	OPTION_SWITCH(
		admin, removed.replace, "replace", 0,
		"undelete: if the volume exists, exchange its files and restart its containers"),
	OPTION_SWITCH(admin, if_down, "if-down", 0, "restore: refuse if the volume's node is up"),
	OPTION_SWITCH(admin, json, "json", 0, "print JSON"),
	OPTION_END,
};

int volume_request(struct admin *c, const char *method, struct str path, const struct field *f,
                   void *out, struct err *e)
{
	if (str_contains(path, "//") || str_contains(path, "/?") || str_ends(path, STR("/")))
		return err_set(e, EINVAL, "the name is empty");
	if (admin_do(c, method, c->owner ? admin_query(c, path, "account", c->owner) : path, e))
		return -1;
	return f ? admin_decode(c, f, out, e) : 0;
}

void volume_progress(const struct admin *c, struct str line)
{
	static struct str shown;

	if (c->json || str_eq(line, shown))
		return;
	fflush(stdout);
	if (isatty(STDERR_FILENO))
		fprintf(stderr, "\r%.*s\033[K", STR_ARG(line));
	else if (line.n)
		fprintf(stderr, "%.*s\n", STR_ARG(line));
	shown = line;
}

/* Asks about work that goes on in the data center whatever happens to this connection. If it is
 * `patient`, it waits for as long as the data center says that a node or the quorum is missing. */
static int poll_work(struct admin *c, struct str path, bool patient, const struct field *f,
                     void *out, struct err *e)
{
	int answer_ms = c->http.answer_ms, rc;
	int64_t failing_ms = 0;

	c->http.answer_ms = POLL_ANSWER_MS;
	while ((rc = volume_request(c, "GET", path, NULL, NULL, e))) {
		int64_t now_ms = clock_mono_ms();

		if (!failing_ms || (patient && e->code == EAGAIN))
			failing_ms = now_ms;
		if (now_ms - failing_ms > (patient && e->code != EIO ? REBOOT_MS : OUTAGE_MS))
			break;
		volume_progress(
			c, table_clean(&c->arena, arena_printf(&c->arena, "waiting: %s", e->msg)));
		clock_sleep_ms(500);
	}
	c->http.answer_ms = answer_ms;
	return rc ?: admin_decode(c, f, out, e);
}

struct table volume_table(struct admin *c, const char *columns)
{
	return table_make(&c->arena,
	                  arena_printf(&c->arena, "%s%s", c->all ? "ACCOUNT|" : "", columns).p);
}

static int list(struct admin *c, char **word, struct err *e)
{
	const char *columns = "NAME|NODE|STATE|AT RISK|NEXT SNAPSHOT|SNAPSHOT ERROR|LAST RESTORE";
	bool mirrors = false;
	struct table t;
	struct volume_homes all = { 0 };

	if (c->removed.listed)
		return volume_list_removed(c, word, e);
	if (volume_request(c, "GET", str_of(c->all ? VOLUMES "?all=1" : VOLUMES), NULL, NULL, e) ||
	    admin_decode_list(c, volume_home_fields, &all, e))
		return -1;
	if (c->json)
		return admin_puts(c->answer), 0;
	for (size_t i = 0; i < all.n; i++)
		mirrors |= all.v[i].copies.n > 0;
	t = volume_table(
		c, arena_printf(&c->arena, "%s%s", columns, mirrors ? "|STANDBY|COPIES" : "").p);
	for (size_t i = 0; i < all.n; i++) {
		if (c->all)
			table_cell(&t, all.v[i].account);
		table_row(&t, all.v[i].name, all.v[i].node, all.v[i].state, all.v[i].at_risk,
		          table_time(&c->arena, all.v[i].next_snapshot.ns), all.v[i].snapshot_error,
		          all.v[i].last_restore);
		if (!mirrors)
			continue;
		table_cell(&t, all.v[i].standby);
		table_cell(&t, arena_printf(&c->arena, "%.*s%s%.*s", STR_ARG(all.v[i].copies),
		                            all.v[i].copies_error.n ? "; " : "",
		                            STR_ARG(all.v[i].copies_error)));
	}
	table_print(&t, stdout);
	fflush(stdout);
	for (size_t i = 0; i < all.n; i++)
		if (all.v[i].problem.n)
			fprintf(stderr, "warning: %.*s\n",
			        STR_ARG(table_clean(&c->arena, all.v[i].problem)));
	return 0;
}

/* --- moves --- */

static struct str activity_of(struct arena *a, const struct migration *m)
{
	if (!str_is(m->state, "running"))
		return m->state;
	if (m->switched)
		return STR("starting the containers");
	if (m->held)
		return STR("stopping the containers and copying the rest");
	if (m->waiting.n)
		return arena_printf(a, "waiting for %.*s", STR_ARG(m->waiting));
	if (str_is(m->phase, "begin"))
		return m->attempt ? STR("preparing") : STR("queued");
	return arena_printf(a, "copying, %lld%% of %.*s", (long long)migration_percent(m),
	                    STR_ARG(table_size(a, m->bytes_total)));
}

static int follow(struct admin *c, struct migration *m, struct err *e)
{
	struct arena *a = &c->arena;
	struct str path = admin_path(c, MOVES "/", arena_cstr(a, m->id), "?wait=1");
	int rc = 0;

	while (!rc && str_is(m->state, "running")) {
		struct migration now = { 0 };

		volume_progress(c, arena_printf(a, "%.*s: %.*s", STR_ARG(m->name),
		                                STR_ARG(activity_of(a, m))));
		rc = poll_work(c, path, true, migration_fields, &now, e);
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

	return volume_request(c, "POST", path, migration_fields, m, e) ?: follow(c, m, e);
}

static int move(struct admin *c, char **word, struct err *e)
{
	struct migration m = { 0 };
	int rc;

	if (word[1] && !word[1][0])
		return err_set(e, EINVAL, "the name of the node is empty");
	rc = volume_move(c, word[0], word[1], &m, e);
	if (c->json && m.id.n)
		admin_print_json(migration_fields, &m);
	return rc;
}

static int moves(struct admin *c, char **word, struct err *e)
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

static int abort_move(struct admin *c, char **word, struct err *e)
{
	return act(c, word[0], "?action=abort", "aborted", e);
}

static int finalize(struct admin *c, char **word, struct err *e)
{
	return act(c, word[0], "?action=finalize", "finalized", e);
}

/* Adds what has left the node to `all`. The rest is in `stayed`. */
static int evacuate_once(struct admin *c, const char *node, struct evacuation *all,
                         struct evacuation *stayed, struct err *e)
{
	struct evacuation begun = { 0 };
	struct arena *a = &c->arena;

	c->owner = NULL;
	if (volume_request(c, "POST", admin_path(c, "/triton/v1/nodes/", node, "/evacuate"),
	                   evacuation_fields, &begun, e))
		return -1;
	all->kept = begun.kept;
	*stayed = (struct evacuation){ .refused = begun.refused };
	for (size_t i = 0; i < begun.moves.n; i++) {
		struct migration *m = &begun.moves.v[i];
		struct evacuation *outcome;
		int rc;

		c->owner = arena_cstr(a, m->account);
		rc = follow(c, m, e);
		outcome = m->switched ? all : stayed;
		ARENA_APPEND(a, &outcome->moves, *m);
		if (rc)
			strs_add(a, &outcome->refused, arena_printf(a, "%s: %s", c->owner, e->msg));
	}
	return 0;
}

static struct str problem_line(struct arena *a, const struct problem *p)
{
	return table_clean(
		a,
		arena_printf(a, "%.*s: %.*s %.*s stays: %.*s", STR_ARG(p->account),
	                     STR_ARG(p->kind), STR_ARG(p->name),
	                     STR_ARG(p->text.n ? p->text : STR("its replacement is not ready"))));
}

static int leftovers_get(struct admin *c, const char *node, struct node_detail *d, struct err *e)
{
	*d = (struct node_detail){ 0 };
	c->owner = NULL;
	return poll_work(c, admin_path(c, "/triton/v1/nodes/", node, ""), false, node_detail_fields,
	                 d, e);
}

static void print_removed_count(const char *node, const struct node_detail *d)
{
	if (d->removed_volumes)
		printf("Node %s still keeps the files of %lld removed volume%s, which would go "
		       "with "
		       "it; see `triton volume list --removed --all`.\n",
		       node, (long long)d->removed_volumes, d->removed_volumes == 1 ? "" : "s");
}

int node_print_staying(struct admin *c, const char *node, struct err *e)
{
	struct node_detail d;

	if (leftovers_get(c, node, &d, e))
		return -1;
	for (size_t i = 0; i < d.staying.n; i++)
		printf("account %.*s\n", STR_ARG(problem_line(&c->arena, &d.staying.v[i])));
	print_removed_count(node, &d);
	return 0;
}

static size_t count_tasks(const struct problems *all)
{
	size_t n = 0;

	for (size_t i = 0; i < all->n; i++)
		n += str_is(all->v[i].kind, "task");
	return n;
}

/* Waits for the services to replace their tasks, and adds what is left then to `refused`. Moves
 * that were refused have named their containers and volumes already. */
static int await_replacements(struct admin *c, const char *node, const struct strs *kept,
                              struct strs *refused, struct err *e)
{
	int64_t until_ms = 0, fewest = INT64_MAX;
	bool only_tasks = refused->n > 0;
	struct arena *a = &c->arena;
	struct node_detail d;

	for (;; clock_sleep_ms(300)) {
		size_t tasks;

		if (leftovers_get(c, node, &d, e))
			return -1;
		if (d.room.containers < fewest) {
			fewest = d.room.containers;
			until_ms = clock_mono_ms() + REPLACE_MS;
		}
		tasks = count_tasks(&d.leaving);
		if (!tasks || clock_mono_ms() > until_ms)
			break;
		volume_progress(
			c, arena_printf(a, "replacing %zu task%s", tasks, tasks == 1 ? "" : "s"));
	}
	volume_progress(c, STR(""));
	for (size_t i = 0; i < d.staying.n + d.leaving.n; i++) {
		const struct problem *p =
			i < d.staying.n ? &d.staying.v[i] : &d.leaving.v[i - d.staying.n];

		if (str_is(p->kind, "volume") &&
		    strs_has(kept,
		             arena_printf(a, "%.*s/%.*s", STR_ARG(p->account), STR_ARG(p->name))))
			continue;
		if (!only_tasks || str_is(p->kind, "task"))
			strs_add(a, refused, problem_line(a, p));
	}
	return 0;
}

/* Moves that stop the same container cannot run at once, so it takes rounds. A move that has failed
 * or was aborted ends them. */
static int evacuate_in_rounds(struct admin *c, const char *node, struct evacuation *all,
                              struct evacuation *stayed, struct err *e)
{
	size_t before;

	do {
		before = all->moves.n;
		if (evacuate_once(c, node, all, stayed, e))
			return -1;
	} while (stayed->refused.n && !stayed->moves.n && all->moves.n > before);
	return 0;
}

int node_evacuate(struct admin *c, const char *node, struct err *e)
{
	struct evacuation all = { 0 }, stayed;
	struct arena *a = &c->arena;
	struct strs ignored = { 0 };
	struct node_detail left;

	c->http.answer_ms = 600000;
	if (evacuate_in_rounds(c, node, &all, &stayed, e))
		return -1;
	/* Until it has ended, a global task ties its other volumes to one that stays. */
	if (all.kept.n && stayed.refused.n && !stayed.moves.n &&
	    (await_replacements(c, node, &all.kept, &ignored, e) ||
	     evacuate_in_rounds(c, node, &all, &stayed, e)))
		return -1;
	for (size_t i = 0; i < stayed.moves.n; i++)
		ARENA_APPEND(a, &all.moves, stayed.moves.v[i]);
	for (size_t i = 0; i < stayed.refused.n; i++)
		strs_add(a, &all.refused, stayed.refused.v[i]);
	if (await_replacements(c, node, &all.kept, &all.refused, e) ||
	    leftovers_get(c, node, &left, e))
		return -1;
	fflush(stdout);
	if (c->json)
		admin_print_json(evacuation_fields, &all);
	else if (!all.refused.n && all.kept.n)
		printf("Node %s is drained. It keeps only the volumes that global services have on "
		       "each node: %.*s\n",
		       node, STR_ARG(table_clean(a, strs_join(a, &all.kept, ' '))));
	else if (!all.refused.n)
		printf("Node %s is drained, and has no containers or volumes left.\n", node);
	if (!c->json)
		print_removed_count(node, &left);
	for (size_t i = 0; !c->json && i < all.refused.n; i++)
		fprintf(stderr, "account %.*s\n", STR_ARG(table_clean(a, all.refused.v[i])));
	return all.refused.n ? err_set(e, EBUSY,
	                               "node %s is drained, but not everything has moved; fix the "
	                               "causes and repeat the command",
	                               node)
	                     : 0;
}

/* --- snapshots --- */

static int await_snapshot(struct admin *c, struct str path, struct snapshot_plan *plan,
                          struct err *e)
{
	struct arena *a = &c->arena;
	struct str name = plan->name;

	for (int wait_ms = 10; plan->pending; wait_ms += wait_ms < 1000 ? wait_ms / 10 : 0) {
		if (plan->bytes_total)
			volume_progress(c, arena_printf(a, "%.*s: %s, %.*s of %.*s",
			                                STR_ARG(plan->volume),
			                                plan->storing ? "storing" : "cloning",
			                                STR_ARG(table_size(a, plan->bytes_done)),
			                                STR_ARG(table_size(a, plan->bytes_total))));
		clock_sleep_ms(wait_ms);
		*plan = (struct snapshot_plan){ 0 };
		if (poll_work(c, path, false, snapshot_plan_fields, plan, e))
			return -1;
		if (!str_eq(plan->name, name))
			return err_set(e, EIO,
			               "another snapshot has begun; `triton volume snapshots` "
			               "shows whether %.*s was taken",
			               STR_ARG(name));
	}
	return plan->error.n ? err_set(e, EIO, "the snapshot of %.*s failed: %.*s",
	                               STR_ARG(plan->volume), STR_ARG(table_clean(a, plan->error)))
	                     : 0;
}

static int snapshot(struct admin *c, char **word, struct err *e)
{
	struct str path = admin_path(c, VOLUMES "/", word[0], "/snapshot");
	struct snapshot_plan plan = { 0 };
	int rc;

	if (volume_request(c, "POST", admin_query(c, path, "name", word[1]), snapshot_plan_fields,
	                   &plan, e))
		return -1;
	rc = await_snapshot(c, path, &plan, e);
	volume_progress(c, STR(""));
	if (!rc && c->json)
		admin_print_json(snapshot_plan_fields, &plan);
	else if (!rc)
		printf("%.*s@%.*s\n", STR_ARG(plan.volume), STR_ARG(plan.name));
	return rc;
}

/* A word has one option, or several with commas between them. */
static int options_add(struct admin *c, struct str word, struct str *path, struct err *e)
{
	struct arena *a = &c->arena;
	struct str option, key, val;
	bool more;

	do {
		more = str_cut(word, ',', &option, &word);
		if (!str_cut(option, '=', &key, &val) || !val.n || !snapshot_is_option(key))
			return err_set(
				e, EINVAL,
				"cannot set \"%.*s\": only snapshot=INTERVAL|off|default, keep=N, "
				"keep-hourly=N|off, keep-daily=N|off "
				"and failover=snapshot|off can change",
				STR_ARG(str_head(option, 60)));
		*path = admin_query(c, *path, arena_cstr(a, key), arena_cstr(a, val));
	} while (more);
	return 0;
}

static int set(struct admin *c, char **word, struct err *e)
{
	struct str path = admin_path(c, VOLUMES "/", word[0], "/schedule");
	struct arena *a = &c->arena;
	struct volume v = { 0 };

	for (size_t i = 1; word[i]; i++)
		if (options_add(c, str_of(word[i]), &path, e))
			return -1;
	if (volume_request(c, "POST", path, volume_fields, &v, e))
		return -1;
	admin_report(c, "Volume %s has %s.", word[0], snapshot_schedule_text(a, &v.options).p);
	fflush(stdout);
	if (volume_fails_over(&v.options))
		fprintf(stderr, "warning: %s\n", snapshot_failover_risk(a, &v.options).p);
	return 0;
}

static int snapshots(struct admin *c, char **word, struct err *e)
{
	struct table t = table_make(&c->arena, "SNAPSHOT|CREATED|>SIZE|>ADDED");
	struct str path = admin_path(c, SNAPSHOTS "?volume=", word[0], "");
	struct volume_snapshots all = { 0 };

	if (volume_request(c, "GET", path, NULL, NULL, e) ||
	    admin_decode_list(c, volume_snapshot_fields, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		table_cellf(&t, "%.*s@%.*s", STR_ARG(all.v[i].volume), STR_ARG(all.v[i].name));
		table_cell(&t, table_time(&c->arena, all.v[i].created.ns));
		table_cell(&t, table_size(&c->arena, all.v[i].size));
		table_cell(&t, table_size(&c->arena, all.v[i].added));
	}
	admin_report_table(c, &t);
	return 0;
}

static int get(struct admin *c, char **word, struct err *e)
{
	struct str path = admin_path(c, SNAPSHOTS "/", word[0], "/archive");
	char chunk[64 << 10];
	ssize_t n;

	if (c->json || isatty(STDOUT_FILENO))
		return err_set(
			e, EINVAL,
			"the output is a tar archive; without --json, redirect it to a file or "
			"pipe it into `tar x`");
	if (!word[0][0])
		return err_set(e, EINVAL, "the name is empty");
	path = admin_query(c, admin_query(c, path, "account", c->owner), "path", word[1]);
	c->http.answer_ms = SEARCH_MS;
	if (admin_open(c, "GET", path, STR_NONE, e))
		return -1;
	while ((n = http_body_read(&c->http, chunk, sizeof chunk, e)) > 0)
		if (fd_write_all(STDOUT_FILENO, chunk, (size_t)n))
			return err_sys(e, "write the archive");
	return n ? err_wrap(e, "the archive is incomplete, because the connection broke or the "
	                       "snapshot is damaged (see `triton storage check`)")
	         : 0;
}

static int remove_snapshot(struct admin *c, char **word, struct err *e)
{
	if (volume_request(c, "DELETE", admin_path(c, SNAPSHOTS "/", word[0], ""), NULL, NULL, e))
		return -1;
	admin_report(c, "Snapshot %s is removed.", word[0]);
	return 0;
}

/* --- restoring in place --- */

static struct str restore_activity(struct arena *a, const struct volume_restore *r)
{
	if (r->installed)
		return STR("starting the containers");
	if (r->switched)
		return STR("stopping the containers");
	if (!r->bytes_total)
		return STR("preparing");
	if (r->bytes_done >= r->bytes_total)
		return STR("verifying");
	return arena_printf(a, "unpacking, %.*s of %.*s", STR_ARG(table_size(a, r->bytes_done)),
	                    STR_ARG(table_size(a, r->bytes_total)));
}

void volume_warn_unkept(struct admin *c, const struct volume_restore *r)
{
	if (r->unkept.n)
		fprintf(stderr, "warning: the files that %.*s has now will not be kept: %.*s\n",
		        STR_ARG(r->volume), STR_ARG(table_clean(&c->arena, r->unkept)));
}

int volume_await_restore(struct admin *c, struct volume_restore *r, struct err *e)
{
	struct arena *a = &c->arena;
	struct str path = admin_path(c, VOLUMES "/", arena_cstr(a, r->volume), "/restore");
	struct str id = r->id;

	for (int wait_ms = 50; restore_is_running(r); wait_ms += wait_ms < 1000 ? 25 : 0) {
		volume_progress(c, arena_printf(a, "%.*s: %s", STR_ARG(r->volume),
		                                restore_activity(a, r).p));
		clock_sleep_ms(wait_ms);
		*r = (struct volume_restore){ 0 };
		if (poll_work(c, path, true, volume_restore_fields, r, e))
			return err_wrap(e, "cannot follow the restore (see `triton volume list`)");
		if (!str_eq(r->id, id))
			return err_set(e, EIO,
			               "another restore has begun; see `triton volume list`");
	}
	volume_progress(c, STR(""));
	return 0;
}

static void print_restore(struct arena *a, const struct volume_restore *r)
{
	int64_t age_s = (r->finished.ns - r->taken.ns) / NS_PER_SECOND;

	printf("Restored %.*s on node %.*s from %.*s.\n", STR_ARG(r->volume),
	       STR_ARG(r->target_name), STR_ARG(table_clean(a, restore_source_text(r))));
	printf("Its data is %.*s old: as of %.*s.\n", STR_ARG(table_span(a, age_s)),
	       STR_ARG(table_time(a, r->taken.ns)));
	if (r->restarted && !r->error.n)
		printf("Restarted %lld container%s.\n", (long long)r->restarted,
		       r->restarted == 1 ? "" : "s");
	if (r->unkept.n)
		printf("The files that it had are not kept: %.*s.\n",
		       STR_ARG(table_clean(a, r->unkept)));
	else if (r->recorded && r->source_lost)
		printf("If node %.*s comes back, `triton volume undelete` has the files that it "
		       "had.\n",
		       STR_ARG(r->source_name));
	else if (r->recorded && r->source.n)
		puts("To get back the files that it had, see `triton volume list --removed`.");
	else if (r->source_lost)
		printf("If node %.*s comes back, it sets its files aside in <data>/fs/orphans.\n",
		       STR_ARG(r->source_name));
	else if (r->source.n)
		puts("The files that it had stay in <data>/fs/moves for a day, or until the next "
		     "restore.");
	fflush(stdout);
	for (size_t i = 0; i < r->notes.n; i++)
		fprintf(stderr, "warning: %.*s\n", STR_ARG(table_clean(a, r->notes.v[i])));
}

static int restore(struct admin *c, char **word, struct err *e)
{
	struct arena *a = &c->arena;
	struct str path = admin_path(c, VOLUMES "/", word[0], "/restore");
	struct volume_restore r = { 0 };
	int rc;

	if (word[1] && !word[1][0])
		return err_set(e, EINVAL, "the name of the snapshot is empty");
	if (c->if_down)
		path = admin_query(c, path, "if_down", "1");
	if (volume_request(c, "POST", admin_query(c, path, "snapshot", word[1]),
	                   volume_restore_fields, &r, e))
		return -1;
	volume_warn_unkept(c, &r);
	rc = volume_await_restore(c, &r, e);
	volume_progress(c, STR(""));
	if (rc)
		return -1;
	if (c->json)
		admin_print_json(volume_restore_fields, &r);
	else if (r.installed)
		print_restore(a, &r);
	if (!r.installed)
		return err_set(e, EIO, "cannot restore %.*s, %s: %.*s", STR_ARG(r.volume),
		               r.switched ? "and its containers wait for another restore"
		                          : "and nothing was changed",
		               STR_ARG(table_clean(a, r.error)));
	return r.error.n ? err_set(e, EIO, "%.*s", STR_ARG(table_clean(a, r.error))) : 0;
}

int tool_volume(int argc, char **argv)
{
	static const struct admin_verb verbs[] = {
		{ "list", 0, list, ADMIN_TAKES_ALL | ADMIN_TAKES_REMOVED },
		{ "undelete", 1, volume_undelete, ADMIN_TAKES_TO },
		{ "purge", 1, volume_purge, 0 },
		{ "move", 1, move, ADMIN_OPTIONAL_WORD },
		{ "moves", 0, moves, ADMIN_TAKES_ALL },
		{ "abort", 1, abort_move, 0 },
		{ "finalize", 1, finalize, 0 },
		{ "snapshot", 1, snapshot, ADMIN_OPTIONAL_WORD },
		{ "set", 2, set, ADMIN_MORE_WORDS },
		{ "snapshots", 0, snapshots, ADMIN_OPTIONAL_WORD },
		{ "restore", 1, restore, ADMIN_OPTIONAL_WORD | ADMIN_TAKES_IF_DOWN },
		{ "get", 2, get, 0 },
		{ "remove-snapshot", 1, remove_snapshot, 0 },
		{ 0 },
	};

	return admin_verbs("volume", volume_options, verbs, argc, argv);
}
