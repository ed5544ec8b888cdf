/* `triton volume`: what the docker command has no words for. */
#include "tool/volume/volume.h"
#include "base/clock.h"
#include "base/find.h"
#include "deploy/spec.h"
#include "model/admin.h"
#include "model/messages.h"
#include "model/node/failover.h"
#include "model/volume/migration.h"
#include "model/volume/volume_restore.h"
#include "model/volume/volume_snapshot.h"
#include "os/fd.h"
#include "tool/commands.h"
#include "tool/request.h"
#include "tool/verbs.h"

#include <errno.h>
#include <unistd.h>

#define SNAPSHOTS "/triton/v1/snapshots"

#define OUTAGE_MS      20000   /* that any wait survives: an election, a restart */
#define REBOOT_MS      600000  /* of the node that is asked */
#define SEARCH_MS      3600000 /* for a file in a snapshot that must be read from its start */
#define POLL_ANSWER_MS 15000   /* then the connection is given up for a new one */

const char volume_usage[] =
	"usage: triton volume list [--all]           volumes and their nodes\n"
	"       triton volume list --removed         files that can still be brought back\n"
	"       triton volume undelete NAME [--to NEW] [--replace]\n"
	"       triton volume purge NAME             delete its removed files now\n"
	"       triton volume move NAME [NODE]       also its containers and its project\n"
	"       triton volume gather PROJECT [NODE]  put all its volumes on one node\n"
	"       triton volume moves [--all]          moves that are under way or recent\n"
	"       triton volume abort NAME             give up a move that has not switched\n"
	"       triton volume finalize NAME          delete a move's old copy now\n"
	"       triton volume snapshot NAME [LABEL]  take one, and print NAME@LABEL\n"
	"       triton volume set NAME KEY=VALUE...  change the size, schedule or failover\n"
	"       triton volume snapshots [NAME]       also those of volumes that are gone\n"
	"       triton volume restore NAME [LABEL]   go back to that snapshot\n"
	"       triton volume get NAME [PATH]        write its files as a tar archive\n"
	"       triton volume get NAME@LABEL [PATH]  the same from a snapshot\n"
	"       triton volume remove-snapshot NAME@LABEL\n"
	"\n"
	"@list, undelete, purge, finalize\n"
	"A node keeps the files of a volume that is removed, restored, moved or has failed over,\n"
	"by default for 24 hours.\n"
	"@undelete\n"
	"Of several with one name, undelete takes the newest; give an ID from the list\n"
	"in place of NAME for another.\n"
	"\n"
	"@move, gather, moves, abort\n"
	"A move copies while the containers run, and restarts them on the other node.\n"
	"@restore\n"
	"A restore replaces the files and restarts the containers, on another node if the\n"
	"volume's is lost. Then it needs no LABEL, and takes the newest copy.\n"
	"@move, gather, restore\n"
	"The data center goes on if you interrupt the command.\n"
	"\n"
	"@get\n"
	"Without a LABEL, get shows the volume at one instant, and needs no room in your limits.\n"
	"\n"
	"@snapshot, set\n"
	"Schedule snapshots, or make a new volume from one, with:\n"
	"\n"
	"  docker volume create -o snapshot=5m,keep=12,keep-hourly=24,keep-daily=7 NAME\n"
	"  docker volume create -o from=NAME@latest NEW\n"
	"\n"
	"@-\n"
	"Keep a volume on two nodes (experimental) with:\n"
	"\n"
	"  docker volume create -o copies=2,size=20g NAME\n"
	"\n"
	"@snapshot, snapshots, set\n"
	"Without a schedule, a volume gets the data center's default snapshots.\n"
	"@set\n"
	"Set snapshot=off for none, snapshot=default to get them again, and\n"
	"failover=snapshot or failover=off.\n"
	"@list\n"
	"In the list, AT RISK is the writes that the loss of the volume's node would cost.\n";

const struct option volume_options[] = {
	ADMIN_TARGET_AT(admin, run_dir, as),
	ACT_AS_OPTION(admin, act_as),
	OPTION_VALUE(admin, owner, "account", 0, "LOGIN", "for operators: act on this account"),
	OPTION_SWITCH_OF("list moves", admin, all, "all", 0,
	                 "@list, moves\n"
	                 "for operators: list those of all accounts"),
	OPTION_SWITCH_OF("list", admin, removed.listed, "removed", 0,
	                 "list: show the removed volumes"),
	OPTION_VALUE_OF("undelete", admin, removed.to, "to", 0, "NEW",
	                "undelete: give it this name"),
	OPTION_SWITCH_OF(
		"undelete", admin, removed.replace, "replace", 0,
		"undelete: if the volume exists, exchange its files and restart its containers"),
	OPTION_SWITCH_OF("move", admin, alone, "alone", 0,
	                 "move: leave the other volumes of its project"),
	OPTION_SWITCH_OF("restore", admin, if_down, "if-down", 0,
	                 "restore: refuse if the volume's node is up"),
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

int volume_poll(struct admin *c, struct str path, bool patient, const struct field *f, void *out,
                struct err *e)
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
	for (const struct volume_home *v = all.v; v < all.v + all.n; v++)
		if (v->whole_files.n)
			fprintf(stderr,
			        "note: the last snapshot of %.*s read whole files, because %.*s\n",
			        STR_ARG(table_clean(&c->arena, v->name)),
			        STR_ARG(table_clean(&c->arena, v->whole_files)));
	return 0;
}

/* --- snapshots --- */

/* For when a later snapshot has begun. Nodes before 0.8.0 refuse the name. */
static int ask_by_name(struct admin *c, struct str path, struct str name,
                       struct snapshot_plan *plan, struct err *e)
{
	*plan = (struct snapshot_plan){ 0 };
	path = admin_query(c, path, "name", arena_cstr(&c->arena, name));
	if (volume_request(c, "GET", path, snapshot_plan_fields, plan, e) ||
	    !str_eq(plan->name, name))
		return err_set(e, EIO,
		               "another snapshot has begun; `triton volume snapshots` "
		               "shows whether %.*s was taken",
		               STR_ARG(name));
	return 0;
}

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
		if (volume_poll(c, path, false, snapshot_plan_fields, plan, e))
			return -1;
		if (!str_eq(plan->name, name) && ask_by_name(c, path, name, plan, e))
			return -1;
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
		if (!str_cut(option, '=', &key, &val) || !val.n ||
		    !(snapshot_is_option(key) || str_is(key, "size")))
			return err_set(e, EINVAL,
			               "cannot set \"%.*s\": only size=SIZE, "
			               "snapshot=INTERVAL|off|default, keep=N, "
			               "keep-hourly=N|off, keep-daily=N|off "
			               "and failover=snapshot|off can change",
			               STR_ARG(str_head(option, 60)));
		*path = admin_query(c, *path, arena_cstr(a, key), arena_cstr(a, val));
	} while (more);
	return 0;
}

static int set(struct admin *c, char **word, struct err *e)
{
	struct str path = admin_path(c, VOLUMES "/", word[0], "/schedule"), size;
	struct arena *a = &c->arena;
	struct volume v = { 0 };

	for (size_t i = 1; word[i]; i++)
		if (options_add(c, str_of(word[i]), &path, e))
			return -1;
	if (volume_request(c, "POST", path, volume_fields, &v, e))
		return -1;
	size = pairs_value(&v.options, "size");
	if (str_contains(path, "size=") &&
	    !str_contains(path, arena_printf(a, "size=%.*s", STR_ARG(size.n ? size : STR("?"))).p))
		return err_set(
			e, ENOTSUP,
			"volume %s keeps its size, since that node's release cannot change it; "
			"finish the upgrade",
			word[0]);
	admin_report(c, "Volume %s has %s%s.", word[0],
	             size.n ? arena_printf(a,
	                                   "size=%.*s, which takes a node with disk quotas, and ",
	                                   STR_ARG(size))
	                              .p
	                    : "",
	             snapshot_schedule_text(a, &v.options).p);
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
	for (size_t i = 0; i < all.n; i++) {
		struct err why;

		if (snapshot_check_trusted(&all.v[i], &why))
			fprintf(stderr, "warning: %s\n", why.msg);
	}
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
	path = admin_query(c, admin_query(c, path, "account", c->owner), "path", word[1] ?: "/");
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
	admin_report(c, "Snapshot %s is removed. " SNAPSHOT_SPACE_NOTE, word[0]);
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
		if (volume_poll(c, path, true, volume_restore_fields, r, e))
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

static int restore_report(struct admin *c, const struct volume_restore *r, struct err *e)
{
	struct arena *a = &c->arena;

	if (r->installed && !c->json)
		print_restore(a, r);
	if (!r->installed)
		return err_set(e, EIO, "cannot restore %.*s, %s: %.*s", STR_ARG(r->volume),
		               r->switched ? "and its containers wait for another restore"
		                           : "and nothing was changed",
		               STR_ARG(table_clean(a, r->error)));
	if (r->error.n)
		return err_set(e, EIO, "%.*s", STR_ARG(table_clean(a, r->error)));
	return 0;
}

/* Follows the restores of the volumes that go with that of `first`, and appends them to `out`. */
static int set_await(struct admin *c, const struct volume_restore *first,
                     struct volume_restores *out, struct err *e)
{
	struct arena *a = &c->arena;

	if (first->with.n && !c->json) {
		printf("These volumes of its project are restored together: %s.\n",
		       table_clean(a, str_of(words_join(a, first->with))).p);
		fflush(stdout);
	}
	for (size_t i = 0; i < first->with.n; i++) {
		struct str path =
			admin_path(c, VOLUMES "/", arena_cstr(a, first->with.v[i]), "/restore");
		struct volume_restore r = { 0 };

		if (str_eq(first->with.v[i], first->volume))
			continue;
		if (volume_poll(c, path, true, volume_restore_fields, &r, e) ||
		    volume_await_restore(c, &r, e))
			return -1;
		ARENA_APPEND(a, out, r);
	}
	return 0;
}

static int restore(struct admin *c, char **word, struct err *e)
{
	struct str path = admin_path(c, VOLUMES "/", word[0], "/restore");
	struct volume_restores others = { 0 };
	struct volume_restore r = { 0 };
	struct strs parts = { 0 }, with;
	int rc;

	if (word[1] && !word[1][0])
		return err_set(e, EINVAL, "the name of the snapshot is empty");
	if (tree_restore_confirm(c, word[0], word[1], &parts, e))
		return -1;
	if (c->if_down)
		path = admin_query(c, path, "if_down", "1");
	if (volume_request(c, "POST", admin_query(c, path, "snapshot", word[1]),
	                   volume_restore_fields, &r, e)) {
		if (!c->json && strstr(e->msg, MSG_NAME_A_SNAPSHOT))
			snapshots(c, word, &(struct err){ 0 }); /* a user may be unable to list */
		fflush(stdout);
		return -1;
	}
	if (r.installed && !restore_is_running(&r) && !c->json) {
		printf("%.*s has been restored with its project already, so nothing was changed.\n",
		       STR_ARG(r.volume));
		return 0;
	}
	with = r.with;
	volume_warn_unkept(c, &r);
	rc = set_await(c, &r, &others, e) || volume_await_restore(c, &r, e) ||
	     volumes_await_restores(c, parts, e);
	volume_progress(c, STR(""));
	if (rc)
		return -1;
	r.with = with;
	if (c->json)
		admin_print_json(volume_restore_fields, &r);
	rc = restore_report(c, &r, e);
	for (size_t i = 0; i < others.n; i++)
		rc |= restore_report(c, &others.v[i], rc ? &(struct err){ 0 } : e);
	for (size_t i = 0; !rc && i < others.n; i++)
		rc = others.v[i].notes.n ? migrations_await(c, others.v[i].volume, e) : 0;
	return !rc && r.notes.n ? migrations_await(c, r.volume, e) : rc;
}

int tool_volume(int argc, char **argv)
{
	static const struct admin_verb verbs[] = {
		{ "list", 0, list, 0 },
		{ "undelete", 1, volume_undelete, 0 },
		{ "purge", 1, volume_purge, 0 },
		{ "move", 1, volume_move_verb, ADMIN_OPTIONAL_WORD },
		{ "gather", 1, volume_gather, ADMIN_OPTIONAL_WORD },
		{ "moves", 0, volume_list_moves, 0 },
		{ "abort", 1, volume_abort_move, 0 },
		{ "finalize", 1, volume_finalize_move, 0 },
		{ "snapshot", 1, snapshot, ADMIN_OPTIONAL_WORD },
		{ "set", 2, set, ADMIN_MORE_WORDS },
		{ "snapshots", 0, snapshots, ADMIN_OPTIONAL_WORD },
		{ "restore", 1, restore, ADMIN_OPTIONAL_WORD },
		{ "get", 1, get, ADMIN_OPTIONAL_WORD },
		{ "remove-snapshot", 1, remove_snapshot, 0 },
		{ 0 },
	};

	return admin_verbs("volume", volume_options, verbs, argc, argv);
}
