/* `triton sync`: copies local files to the same paths in the account's tree. */
#include "tool/volume/sync.h"

#include "base/clock.h"
#include "codec/json_format.h"
#include "codec/text.h"
#include "model/volume/binds.h"
#include "os/fd.h"
#include "tool/request.h"
#include "volume/sync/client.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>

#define IGNORE_FILE     ".tritonignore"
#define IGNORE_FILE_MAX (32 << 10)
#define PATH_SHOWN      100 /* bytes; the remedy must fit */
#define WATCH_MS        200
#define RETRY_MS        2000

const char sync_usage[] =
	"usage: triton sync [--watch] [--delete] [--exclude PATTERN]... [FLAGS] PATH...\n"
	"\n"
	"Copies files to the same paths in your account's tree, where bind mounts find them:\n"
	"\n"
	"    triton sync . && docker compose up\n"
	"\n"
	"Only files with another size, time or mode are sent. A file " IGNORE_FILE " in PATH\n"
	"lists what to leave out, in the syntax of .dockerignore. If a container has written\n"
	"a file that would be sent, it sends nothing, and names that file.\n";

struct root {
	struct str path, excludes;
	struct sync_listing synced; /* empty before the first round */
};

struct sync_command {
	struct admin admin;
	const char *exclude, *exclude_from;
	bool watch, prune, keep, overwrite, quiet;
	struct root *roots;
	size_t n;
};

const struct option sync_options[] = {
	OPTION_SWITCH(sync_command, watch, "watch", 'w', "keep sending changes until interrupted"),
	OPTION_SWITCH(sync_command, prune, "delete", 0, "delete synced files that are gone here"),
	OPTION_SWITCH(sync_command, keep, "keep-changed", 0,
	              "spare the files that a container has written"),
	OPTION_SWITCH(sync_command, overwrite, "overwrite", 0, "replace or delete those files"),
	OPTION_VALUE(sync_command, exclude, "exclude", 0, "PATTERN", "leave out; may be repeated"),
	OPTION_VALUE(sync_command, exclude_from, "exclude-from", 0, "FILE",
	             "read more patterns, such as .dockerignore"),
	OPTION_SWITCH(sync_command, quiet, "quiet", 'q', "print only errors"),
	OPTION_SWITCH(sync_command, admin.json, "json", 0, "print one line of JSON per sync"),
	AS_OPTION(sync_command, admin.as),
	ACT_AS_OPTION(sync_command, admin.act_as),
	OPTION_END,
};

static int read_patterns(struct arena *a, const char *path, struct strs *out, struct err *e)
{
	auto_fd fd = open(path, O_RDONLY | O_CLOEXEC);
	char bytes[IGNORE_FILE_MAX + 1];
	ssize_t n = fd < 0 ? -1 : fd_read_full(fd, bytes, sizeof bytes);
	struct str text;

	if (n < 0)
		return err_sys(e, "cannot read %s", path);
	if (n > IGNORE_FILE_MAX)
		return err_set(e, EFBIG, "%s is longer than %d bytes", path, IGNORE_FILE_MAX);
	if (text_decode(a, str_make(bytes, (size_t)n), &text, e))
		return err_wrap(e, "%s", path);
	strs_add(a, out, text);
	return 0;
}

int sync_read_ignored(struct arena *a, const char *directory, struct str *patterns, struct err *e)
{
	struct strs all = { 0 };

	if (read_patterns(a, arena_printf(a, "%s/" IGNORE_FILE, directory).p, &all, e) &&
	    e->code != ENOENT && e->code != ENOTDIR)
		return -1;
	*patterns = all.n ? all.v[0] : STR("");
	return 0;
}

static int root_init(struct arena *a, struct root *r, const char *typed, struct str patterns,
                     struct err *e)
{
	struct str own;

	if (sync_absolute(a, typed, &r->path, e))
		return -1;
	if (r->path.n == 1)
		return err_set(e, EINVAL, "/ is this whole machine; name the project's directory");
	if (access(r->path.p, R_OK))
		return err_sys(e, "cannot read %s", r->path.p);
	if (sync_read_ignored(a, r->path.p, &own, e))
		return -1;
	r->excludes = arena_printf(a, "%.*s\n%.*s", STR_ARG(own), STR_ARG(patterns));
	return 0;
}

/* On a terminal, the next line overwrites this one. */
void sync_show_progress(int64_t sent, int64_t planned)
{
	static int64_t shown_ms;
	auto_arena a = ARENA_INIT;
	int64_t now = clock_mono_ms();
	bool terminal = isatty(STDERR_FILENO);

	if (!shown_ms)
		shown_ms = now;
	if (sent >= planned || now - shown_ms < (terminal ? 200 : 5000))
		return;
	shown_ms = now;
	fprintf(stderr, "Sent %.*s of %.*s%s", STR_ARG(table_size(&a, sent)),
	        STR_ARG(table_size(&a, planned)), terminal ? "\033[K\r" : "\n");
}

static void show_totals(const struct sync_command *c, const struct sync_totals *t)
{
	long long files = t->files, deleted = t->deleted, unchanged = t->unchanged;
	auto_arena a = ARENA_INIT;

	if (c->admin.json)
		puts(json_format(&a, "{'files':%lld,'bytes':%lld,'deleted':%lld,'unchanged':%lld}",
		                 files, (long long)t->bytes, deleted, unchanged)
		             .p);
	else if (!c->quiet)
		printf("Sent %lld file%s (%.*s) to %s; %lld deleted, %lld unchanged.\n", files,
		       files == 1 ? "" : "s", STR_ARG(table_size(&a, t->bytes)),
		       admin_account(&c->admin), deleted, unchanged);
	fflush(stdout);
}

/* A project that came from Compose has its live data at the path of its folder, so the habit of
 * `triton sync .` would replace that with the laptop's. */
static int live_data_check(struct admin *c, struct strs changed, struct err *e)
{
	struct pairs folders = { 0 };

	if (changed.n && sync_project_folders(c, &folders, e))
		return -1;
	for (size_t i = 0; i < changed.n; i++) {
		auto_arena a = ARENA_INIT;
		struct str path = tree_path_resolve(&a, &folders, changed.v[i]), below;
		struct str project = tree_path_project(path, &below);

		if (project.n)
			return err_set(e, EEXIST,
			               "%s is live data of project %.*s, so nothing was sent; use "
			               "`triton deploy`, or add --keep-changed",
			               table_clean(&a, changed.v[i]).p, STR_ARG(project));
	}
	return 0;
}

static int changed_refuse(struct arena *a, struct strs changed, struct err *e)
{
	struct str first = changed.v[0];

	first = str_drop(first, first.n > PATH_SHOWN ? first.n - PATH_SHOWN : 0);
	return err_set(e, EEXIST,
	               "a container has written %s%s; list such files in " IGNORE_FILE
	               ", or add --keep-changed to send the others, or --overwrite",
	               table_clean(a, first).p,
	               changed.n > 1 ? arena_printf(a, " and %zu more", changed.n - 1).p : "");
}

/* Only the first round has listed the tree already. */
static int push(struct sync_command *c, const struct root *r, bool listed, struct sync_plan *plan,
                struct sync_stream *s, struct sync_totals *totals, struct err *e)
{
	auto_sync_listing there = { 0 };
	auto_arena a = ARENA_INIT;
	struct strs changed;

	if (sync_connect(&c->admin, true, s, e) ||
	    (!listed && sync_list_remote(s, r->path, r->excludes, &there, e)))
		return -1;
	changed = sync_find_changed(&a, plan, listed ? &r->synced : &there, !c->overwrite);
	if (!c->keep && live_data_check(&c->admin, changed, e))
		return -1;
	if (changed.n && !c->keep && !c->overwrite)
		return changed_refuse(&a, changed, e);
	for (size_t i = 0; i < changed.n && !c->quiet; i++)
		fprintf(stderr, "%s %s, which a container has changed\n",
		        c->keep ? "Keeping" : "Overwriting", table_clean(&a, changed.v[i]).p);
	return sync_push(s, plan, c->quiet ? NULL : sync_show_progress, totals, e);
}

/* Later rounds compare with the round before, and connect only if something has changed. */
static int sync_root(struct sync_command *c, struct root *r, struct sync_stream *s,
                     struct sync_totals *totals, struct err *e)
{
	auto_sync_listing now = { 0 };
	auto_arena a = ARENA_INIT;
	bool first = !r->synced.n;
	struct sync_plan plan;

	if (sync_list_local(r->path, r->excludes, &now, e))
		return -1;
	if (first && (sync_connect(&c->admin, true, s, e) ||
	              sync_list_remote(s, r->path, r->excludes, &r->synced, e)))
		return -1;
	plan = sync_compare(&a, &r->synced, &now, c->prune);
	totals->unchanged += plan.unchanged;
	if ((plan.n || plan.prune.n) && push(c, r, first, &plan, s, totals, e))
		return -1;
	sync_listing_release(&r->synced);
	r->synced = now;
	now = (struct sync_listing){ 0 };
	return 0;
}

static int sync_round(struct sync_command *c, struct err *e)
{
	auto_sync_connection stream = { 0 };
	struct sync_totals totals = { 0 };

	for (size_t i = 0; i < c->n; i++) {
		if (sync_root(c, &c->roots[i], &stream, &totals, e)) {
			sync_listing_release(&c->roots[i].synced);
			return -1;
		}
	}
	if (stream.write)
		show_totals(c, &totals);
	return 0;
}

/* Polls, less often for a large tree: inotify misses changes on shared folders and in WSL. */
static _Noreturn void watch(struct sync_command *c)
{
	struct err last = { 0 }, e = { 0 };

	for (;;) {
		int64_t before_ms = clock_cpu_ms(), pause_ms;

		if (sync_round(c, &e) == 0)
			e = (struct err){ 0 };
		else if (strcmp(e.msg, last.msg) != 0)
			fprintf(stderr, "triton sync: %s (still watching)\n", e.msg);
		last = e;
		pause_ms = WATCH_MS + 10 * (clock_cpu_ms() - before_ms);
		clock_sleep_ms(e.code || pause_ms > RETRY_MS ? RETRY_MS : (int)pause_ms);
	}
}

static int run(struct sync_command *c, char **paths, const struct strs *files,
               const struct strs *patterns, struct err *e)
{
	struct arena *a = &c->admin.arena;
	struct strs all = { 0 };

	for (size_t i = 0; i < files->n; i++)
		if (read_patterns(a, files->v[i].p, &all, e))
			return -1;
	strs_add(a, &all, strs_join(a, patterns, '\n'));
	for (size_t i = 0; i < c->n; i++)
		if (root_init(a, &c->roots[i], paths[i], strs_join(a, &all, '\n'), e))
			return -1;
	if (sync_round(c, e))
		return -1;
	if (c->watch)
		watch(c);
	return 0;
}

int tool_sync(int argc, char **argv)
{
	struct sync_command c = { 0 };
	struct strs patterns = options_take_repeated(&c.admin.arena, "--exclude", &argc, argv);
	struct strs files = options_take_repeated(&c.admin.arena, "--exclude-from", &argc, argv);
	struct err e = { 0 };
	int rc, words = options_parse(sync_options, "sync", argc, argv, &c, &e);

	if (words == 0)
		err_set(&e, EINVAL, "name the files to copy, as in `triton sync .`");
	if (words <= 0)
		return admin_misuse("sync", e.msg);
	if (c.keep && c.overwrite)
		return admin_misuse("sync", "give either --keep-changed or --overwrite");
	signal(SIGPIPE, SIG_IGN);
	c.n = (size_t)words;
	c.roots = arena_new_n(&c.admin.arena, struct root, c.n);
	rc = run(&c, argv + 1, &files, &patterns, &e);
	for (size_t i = 0; i < c.n; i++)
		sync_listing_release(&c.roots[i].synced);
	return admin_finish(&c.admin, "sync", rc, &e);
}
