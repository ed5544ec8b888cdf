#include "tool/backup/restic.h"

#include "base/clock.h"
#include "base/map_values.h"
#include "codec/json.h"
#include "model/backup/backup.h"
#include "model/backup/backup_schedule.h"
#include "model/messages.h"
#include "os/fd.h"
#include "os/subprocess.h"
#include "tool/object/bucket_env.h"
#include "tool/table.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>

#define HEAD_PATH    "/triton.tar"
#define ARCHIVE_PATH "/data.tar"
#define OUTPUT_MAX   (64 << 20)
#define ERRORS_MAX   4096
#define STOP_WAIT_MS 5000
#define POLL_MS      20
#define RETRIES_MAX  2 /* of a listing; restic 0.18 would go on for 15 minutes */
#define RETRYING     "retrying after"
#define RETRIED      "operation successful after"

static const char *s3_location(struct arena *a, struct str dest)
{
	struct pairs env = bucket_env_read(a);

	return arena_printf(a, "s3:%.*s/%.*s", STR_ARG(backup_endpoint(dest, &env)),
	                    STR_ARG(str_drop(dest, strlen("s3://"))))
	        .p;
}

int restic_init(struct restic *r, struct arena *a, const char *dest, const char *key, struct err *e)
{
	struct str text = str_of(dest);
	ptrdiff_t colon = str_find(text, ':'), slash = str_find(text, '/');
	struct stat st;

	*r = (struct restic){ a, dest, dest, key, .stream = -1, .output = -1, .errors = -1 };
	if (str_starts(text, STR("s3://")))
		r->location = s3_location(a, text);
	else if (text.n && (colon < 0 || (slash >= 0 && slash < colon)))
		r->location = arena_printf(a, "local:%s", dest).p;
	else if (!str_starts(text, STR("s3:")))
		return err_set(e, EINVAL, "\"%s\" is neither a directory nor s3://BUCKET/PREFIX",
		               dest);
	/* Without keys, restic would ask a cloud's metadata service for minutes. */
	if (str_starts(text, STR("s3:")) &&
	    !(getenv("AWS_ACCESS_KEY_ID") && getenv("AWS_SECRET_ACCESS_KEY")))
		return err_set(e, EINVAL, "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for %s",
		               dest);
	if (str_starts(text, STR("s3:")) && !getenv("AWS_DEFAULT_REGION") && getenv("AWS_REGION"))
		r->has_region = setenv("AWS_DEFAULT_REGION", getenv("AWS_REGION"), 1) == 0;
	if (stat(key, &st) || access(key, R_OK))
		return err_sys(e, "cannot read the key %s", key);
	if (!S_ISREG(st.st_mode) || !st.st_size)
		return err_set(e, EINVAL, "the key %s is empty, or not a regular file", key);
	return 0;
}

/* --- the child --- */

static int prepare_child(struct err *e)
{
	unsetenv("RESTIC_PASSWORD_COMMAND");
	unsetenv("RESTIC_REPOSITORY_FILE");
	/* On SIGINT, restic removes its lock. */
	return prctl(PR_SET_PDEATHSIG, SIGINT) ? err_sys(e, "start restic") : 0;
}

/* With `out` -1, the output goes to r->output. */
static int start(struct restic *r, const char *const *args, int in, int out, struct err *e)
{
	struct str common[] = { STR("restic"),       STR("--no-cache"),      STR("--repo"),
		                str_of(r->location), STR("--password-file"), str_of(r->key) };
	struct strs words = { common, sizeof common / sizeof *common };
	struct subprocess p = { .in = in, .prepare = prepare_child };
	auto_arena a = ARENA_INIT;

	while (*args)
		strs_add(&a, &words, str_of(*args++));
	fd_close(&r->output);
	fd_close(&r->errors);
	r->output = memfd_create("output", MFD_CLOEXEC);
	p.errors = r->errors = memfd_create("errors", MFD_CLOEXEC);
	p.out = out >= 0 ? out : r->output;
	p.argv = subprocess_argv(&a, words);
	r->pid = subprocess_start(&p, e);
	if (r->pid < 0 && e && (e->code == ENOENT || e->code == EACCES || e->code == ENOTDIR))
		return err_set(e, ENOEXEC, "restic is missing; install it (`apt install restic`)");
	return r->pid < 0 ? -1 : 0;
}

/* The last `max` bytes. */
static struct str tail_of(struct arena *a, int fd, off_t max)
{
	off_t end = lseek(fd, 0, SEEK_END), size = MAX(MIN(end, max), 0);
	char *p = arena_alloc(a, (size_t)size);
	ssize_t n = pread(fd, p, (size_t)size, end - size);

	return str_make(p, (size_t)MAX(n, 0));
}

static int quote(struct restic *r, struct str said, struct err *e)
{
	bool is_elsewhere = str_contains(said, "301 Moved") || str_contains(said, "region");
	auto_arena a = ARENA_INIT;

	return err_set(e, ECOMM, "%s: restic: %.*s%s", r->dest, STR_ARG(table_clean(&a, said)),
	               is_elsewhere ? "; set AWS_REGION to the bucket's region, and "
	                              "AWS_DEFAULT_REGION to no other"
	                            : "");
}

static int explain(struct restic *r, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str all = tail_of(&a, r->errors, ERRORS_MAX), rest = all, line;
	struct str said = STR("it ended without a message");

	if (str_contains(all, "wrong password"))
		return err_set(e, EACCES, "%s" MSG_WRONG_KEY "%s", r->key, r->dest);
	if (str_contains(all, "no space left"))
		return err_set(e, ENOSPC, "%s is full; make room there and run this again",
		               r->dest);
	while (!str_contains(said, "Fatal") && str_next(&rest, '\n', &line))
		said = str_trim(line).n ? line : said;
	if (str_contains(said, "config file") &&
	    (str_contains(said, "no such file") || str_contains(said, "does not exist")))
		return err_set(e, ENOENT, "there are no backups in %s", r->dest);
	return quote(r, said, e);
}

/* Leaves the child to be reaped. */
static bool is_running(const struct restic *r)
{
	siginfo_t info = { 0 };

	return waitid(P_PID, (id_t)r->pid, &info, WEXITED | WNOHANG | WNOWAIT) == 0 && !info.si_pid;
}

/* Returns how many retries the child has reported lately, and the last one's cause. */
static size_t count_retries(struct restic *r, struct arena *a, struct str *cause)
{
	struct str rest = tail_of(a, r->errors, ERRORS_MAX), line, pause;
	size_t count = 0;

	while (str_next(&rest, '\n', &line)) {
		ptrdiff_t at = str_find_str(line, STR(RETRYING));

		count += at >= 0 && str_cut(str_drop(line, (size_t)at), ':', &pause, cause);
	}
	*cause = table_clean(a, str_trim(*cause));
	return count;
}

/* Waits for the child's end, and tells the user of its retries. Fails if there are `limit` of them;
 * the child then still runs. */
static int watch(struct restic *r, size_t limit, struct err *e)
{
	for (off_t seen = 0; is_running(r); clock_sleep_ms(POLL_MS)) {
		auto_arena a = ARENA_INIT;
		struct str cause = STR_NONE;
		struct stat st;
		size_t count;

		if (fstat(r->errors, &st) || st.st_size == seen)
			continue;
		seen = st.st_size;
		count = count_retries(r, &a, &cause);
		if (count >= limit && str_contains(cause, "bucket") &&
		    str_contains(cause, "does not exist"))
			return err_set(e, ENOENT, "there are no backups in %s", r->dest);
		if (count >= limit)
			return quote(r, cause, e);
		if (count)
			fprintf(stderr, "%s: restic tries again: %.*s\n", r->dest, STR_ARG(cause));
	}
	return 0;
}

static int finish(struct restic *r, struct err *e)
{
	int status;

	fd_close(&r->stream);
	watch(r, SIZE_MAX, NULL);
	status = subprocess_wait(r->pid);
	r->pid = 0;
	return status ? explain(r, e) : 0;
}

static int run(struct restic *r, const char *const *args, struct err *e)
{
	return start(r, args, DEV_NULL, -1, e) ? -1 : finish(r, e);
}

void restic_abort(struct restic *r, struct err *e)
{
	struct pollfd stream = { r->stream, POLLRDHUP, 0 };
	int64_t until_ms = clock_mono_ms() + STOP_WAIT_MS;

	if (r->pid <= 0)
		return;
	if (poll(&stream, 1, 0) == 1) { /* it has closed its end */
		finish(r, e);
		return;
	}
	/* The stream stays open until it is gone: its end would complete the backup. */
	kill(r->pid, SIGINT);
	while (is_running(r)) {
		if (clock_mono_ms() > until_ms)
			kill(r->pid, SIGKILL);
		clock_sleep_ms(POLL_MS);
	}
	finish(r, NULL);
}

/* --- the repository --- */

struct listed {
	struct str id;
	struct strs tags;
};

static const struct field listed_fields[] = {
	FIELD(0, listed, id, "id", FIELD_REQUIRED),
	FIELD(0, listed, tags, "tags", 0),
	FIELD_END,
};

static struct str tag_value(const struct listed *l, const char *prefix)
{
	for (size_t i = 0; i < l->tags.n; i++)
		if (str_starts(l->tags.v[i], str_of(prefix)))
			return str_drop(l->tags.v[i], strlen(prefix));
	return STR_NONE;
}

/* A backup of the first format was tagged once it was known to be complete, or else got a mark.
 * That names its backup as restic's summary did, which may be by the start of the id. */
static struct str find_mark(const struct listed *all, size_t count, struct str id)
{
	for (size_t i = 0; i < count; i++) {
		struct str marked = tag_value(&all[i], "completes=");

		if (marked.n && str_starts(id, marked) && str_is_hex(all[i].id, 64))
			return all[i].id;
	}
	return STR_NONE;
}

static struct stored_backup describe(struct arena *a, const struct listed *l)
{
	struct stored_backup b = {
		.id = l->id,
		.name = tag_value(l, "archive="),
		.datacenter = tag_value(l, "datacenter="),
		.cluster = tag_value(l, "cluster="),
		.complete = strs_has(&l->tags, STR("complete")),
		.partial = strs_has(&l->tags, STR("partial")),
	};

	b.is_archive = b.name.n > 0;
	if (!b.is_archive)
		b.name = tag_value(l, "name=");
	for (size_t i = 0; i < l->tags.n; i++)
		if (str_starts(l->tags.v[i], STR("uses=")))
			strs_add(a, &b.uses, str_drop(l->tags.v[i], strlen("uses=")));
		else if (str_starts(l->tags.v[i], STR("needs=")))
			strs_add(a, &b.needs, str_drop(l->tags.v[i], strlen("needs=")));
	return b;
}

/* restic leaves out what it cannot load, or even the whole list, and still exits with 0. It only
 * warns, in words that differ between releases. So any line counts, but those about retries. */
static struct str listing_warning(struct restic *r)
{
	struct str rest = tail_of(r->a, r->errors, OUTPUT_MAX), line;

	while (str_next(&rest, '\n', &line))
		if (str_trim(line).n && !str_contains(line, RETRYING) &&
		    !str_contains(line, RETRIED))
			return table_clean(r->a, str_head(str_trim(line), ERR_MSG_MAX / 2));
	return STR_NONE;
}

static int list(struct restic *r, struct err *e)
{
	if (start(r, ARGV("snapshots", "--no-lock", "--json", "--tag", "triton"), DEV_NULL, -1, e))
		return -1;
	if (watch(r, RETRIES_MAX, e) == 0)
		return finish(r, e);
	restic_abort(r, NULL);
	return -1;
}

/* AWS_REGION may be meant for another program. Without a region, restic asks the bucket. */
static int list_in_any_region(struct restic *r, struct err *e)
{
	bool may_be_wrong = r->has_region;

	r->has_region = false;
	if (list(r, e) == 0)
		return 0;
	if (!may_be_wrong || e->code != ECOMM)
		return -1;
	unsetenv("AWS_DEFAULT_REGION");
	return list(r, e);
}

int restic_list(struct restic *r, struct stored *out, struct err *e)
{
	LIST_OF(struct listed) all = { 0 };

	*out = (struct stored){ 0 };
	if (list_in_any_region(r, e) || json_decode_list(r->a, tail_of(r->a, r->output, OUTPUT_MAX),
	                                                 listed_fields, sizeof *all.v, &all, e))
		return -1;
	out->warning = listing_warning(r);
	if (out->warning.n && !r->warned)
		fprintf(stderr,
		        "triton: warning: part of %s cannot be read, so a backup, even the latest, "
		        "may "
		        "be left out or seem damaged: restic: %.*s\n",
		        r->dest, STR_ARG(out->warning));
	r->warned |= out->warning.n > 0;
	out->backups.v = arena_new_n(r->a, struct stored_backup, all.n);
	out->archives.v = arena_new_n(r->a, struct stored_backup, all.n);
	for (size_t i = 0; i < all.n; i++) {
		struct stored_backup b = describe(r->a, &all.v[i]);
		struct stored_backups *list = b.is_archive ? &out->archives : &out->backups;

		b.mark = b.is_archive ? STR_NONE : find_mark(all.v, all.n, b.id);
		b.complete |= b.mark.n > 0;
		if (str_is_hex(b.id, 64) && str_is_name(b.name, 1, 64))
			list->v[list->n++] = b;
	}
	qsort(out->backups.v, out->backups.n, sizeof *out->backups.v, str_order);
	qsort(out->archives.v, out->archives.n, sizeof *out->archives.v, str_order);
	for (struct stored_backup *b = out->backups.v; b < out->backups.v + out->backups.n; b++) {
		for (size_t i = 0; i < b->uses.n; i++)
			b->damaged |= !stored_find(&out->archives, b->uses.v[i]);
		b->complete &= !b->damaged;
		b->partial &= !b->damaged;
	}
	return 0;
}

const struct stored_backup *stored_find(const struct stored_backups *all, struct str name)
{
	return bsearch(&name, all->v, all->n, sizeof *all->v, str_order);
}

int restic_create(struct restic *r, struct err *e)
{
	return run(r, ARGV("init"), e);
}

void restic_resume(struct restic *r)
{
	if (run(r, ARGV("unlock"), NULL) == 0) /* only locks whose process is gone */
		run(r, ARGV("rebuild-index"), NULL);
}

int restic_identify(struct restic *r, struct err *e)
{
	struct listed config = { 0 };

	if (r->id.n)
		return 0;
	if (run(r, ARGV("cat", "config", "--no-lock", "--quiet"), e) ||
	    json_decode(r->a, tail_of(r->a, r->output, ERRORS_MAX), listed_fields, &config, e))
		return -1;
	if (!str_is_hex(config.id, 64))
		return err_set(e, EPROTO, "%s has no valid id", r->dest);
	r->id = config.id;
	return 0;
}

/* Without a lock, which would keep backups from running and needs write access. */
static int check(struct restic *r, const char *extent, struct err *e)
{
	struct str errors, first, rest;

	if (run(r, ARGV("check", "--no-lock", extent), e) == 0)
		return 0;
	errors = str_trim(tail_of(r->a, r->errors, OUTPUT_MAX));
	if (!str_contains(errors, "repository contains errors") &&
	    !str_contains(errors, "LoadIndex"))
		return -1;
	str_cut(errors, '\n', &first, &rest);
	return err_set(e, EBADMSG, "%s: restic: repository contains errors: %.*s", r->dest,
	               STR_ARG(table_clean(r->a, str_head(first, ERR_MSG_MAX / 2))));
}

int restic_check(struct restic *r, int64_t parts, struct err *e)
{
	if (!parts || parts == BACKUP_WHOLE)
		return check(r, parts ? "--read-data" : NULL, e);
	for (int i = 0; i < BACKUP_PARTS; i++)
		if (parts >> i & 1 &&
		    check(r, arena_printf(r->a, "--read-data-subset=%d/%d", i + 1, BACKUP_PARTS).p,
		          e))
			return -1;
	return 0;
}

static int forget(struct restic *r, const struct strs *ids, bool prune, struct err *e)
{
	const char **args = arena_new_n(r->a, const char *, ids->n + 3);

	args[0] = "forget";
	for (size_t i = 0; i < ids->n; i++)
		args[i + 1] = arena_cstr(r->a, ids->v[i]);
	args[ids->n + 1] = prune ? "--prune" : NULL;
	return ids->n ? run(r, args, e) : 0;
}

int restic_prune(struct restic *r, const struct stored *all, struct str cluster, int64_t keep,
                 bool archives, struct err *e)
{
	struct strs old = { 0 }, unused = { 0 };
	auto_map used = { 0 }, needed = { 0 };

	/* The archives of a backup that is not listed would seem unused. */
	if (all->warning.n)
		return err_set(e, ECOMM,
		               "part of %s cannot be read; check it with `triton backup verify`: "
		               "restic: %.*s",
		               r->dest, STR_ARG(all->warning));
	for (size_t i = all->backups.n; i-- > 0;) {
		struct stored_backup *b = &all->backups.v[i];
		bool ours = str_eq(b->cluster, cluster);

		if (ours && !keep && !map_get(&needed, b->name)) {
			strs_add(r->a, &old, b->id);
			if (b->mark.n)
				strs_add(r->a, &old, b->mark);
			continue;
		}
		for (size_t k = 0; keep && k < b->needs.n; k++)
			map_put(&needed, b->needs.v[k], b);
		keep -= ours && keep && (b->complete || b->partial);
		for (size_t k = 0; k < b->uses.n; k++)
			map_put(&used, b->uses.v[k], b);
	}
	for (size_t i = 0; archives && i < all->archives.n; i++)
		if (str_eq(all->archives.v[i].cluster, cluster) &&
		    !map_get(&used, all->archives.v[i].name))
			strs_add(r->a, &unused, all->archives.v[i].id);
	if (!old.n && !unused.n)
		return 0;
	/* The backups go first, so that an interruption leaves none without its archives. */
	if (run(r, ARGV("unlock"), e) || forget(r, &old, !unused.n, e))
		return -1;
	return forget(r, &unused, true, e);
}

/* --- one tar file --- */

static const char *path_of(const struct stored_backup *b)
{
	return b->is_archive ? ARCHIVE_PATH : HEAD_PATH;
}

/* To restic, the end of its input completes the backup. A socket that is closed with a byte unread
 * gives the other side ECONNRESET instead, so our death cannot pass for the end. */
int restic_write_begin(struct restic *r, const struct stored_backup *b, struct err *e)
{
	const char **args = arena_new_n(r->a, const char *, b->uses.n + b->needs.n + 9);
	size_t n = 0;
	auto_fd theirs = -1;

	if (fd_socket_pair(SOCK_STREAM, &r->stream, &theirs, e))
		return -1;
	if (fd_write_all(theirs, "", 1))
		return err_sys(e, "write to a socket");
	for (const char *const *word = ARGV("backup", "--json", "--quiet", "--force", "--stdin",
	                                    "--stdin-filename", path_of(b) + 1);
	     *word; word++)
		args[n++] = *word;
	args[n++] = arena_printf(r->a, "--tag=triton,%s=%.*s,datacenter=%.*s,cluster=%.*s%s",
	                         b->is_archive ? "archive" : "name", STR_ARG(b->name),
	                         STR_ARG(b->datacenter), STR_ARG(b->cluster),
	                         b->complete  ? ",complete"
	                         : b->partial ? ",partial"
	                                      : "")
	                    .p;
	for (size_t i = 0; i < b->uses.n; i++)
		args[n++] = arena_printf(r->a, "--tag=uses=%.*s", STR_ARG(b->uses.v[i])).p;
	for (size_t i = 0; i < b->needs.n; i++)
		args[n++] = arena_printf(r->a, "--tag=needs=%.*s", STR_ARG(b->needs.v[i])).p;
	return start(r, args, theirs, -1, e);
}

struct summary {
	struct str id;
	int64_t added;
};

static const struct field summary_fields[] = {
	FIELD(0, summary, id, "snapshot_id", FIELD_REQUIRED),
	FIELD(0, summary, added, "data_added", 0),
	FIELD_END,
};

int restic_write_end(struct restic *r, int64_t *added, struct err *e)
{
	struct summary summary = { 0 };
	struct str text;

	recv(r->stream, &(char){ 0 }, 1, MSG_DONTWAIT);
	if (finish(r, e))
		return -1;
	text = tail_of(r->a, r->output, ERRORS_MAX);
	if (json_decode(r->a, str_drop(text, (size_t)MAX(str_rfind(text, '{'), 0)), summary_fields,
	                &summary, e))
		return err_wrap(e, "restic's summary");
	*added += summary.added;
	return 0;
}

int restic_read_begin(struct restic *r, const struct stored_backup *b, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_fd theirs = -1;
	int ends[2];

	if (fd_pipe_wide(ends, e))
		return -1;
	r->stream = ends[0];
	theirs = ends[1];
	return start(r, ARGV("dump", "--no-lock", "--quiet", arena_cstr(&a, b->id), path_of(b)),
	             DEV_NULL, theirs, e);
}
