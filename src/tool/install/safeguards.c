/* The steps of --backup and --alert, and the key of the backups. */
#include "tool/install/install.h"

#include "base/clock.h"
#include "base/rand.h"
#include "codec/base64.h"
#include "http/client.h"
#include "model/alert.h"
#include "model/messages.h"
#include "os/fd.h"
#include "tool/admin.h"
#include "tool/object/bucket_env.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_MAX     (400 << 10)
#define KEY_DIGITS   64
#define BACKUP_EVERY "24h"
#define BACKUP_KEEP  14

/* --- the key --- */

static const char *own_directory(struct install *i)
{
	return arena_printf(i->a, "%s/.triton", getenv("HOME") ?: "").p;
}

const char *backup_key_path(struct install *i)
{
	return i->flags.backup_key ?: arena_printf(i->a, "%s/backup.key", own_directory(i)).p;
}

/* link() never replaces a key, and an interruption leaves no half of one. */
static int key_make(struct install *i, const struct step *step, struct err *e)
{
	const char *path = backup_key_path(i);
	char *fresh = arena_cstr(i->a, arena_printf(i->a, "%s.XXXXXX", path));
	struct str key = arena_printf(i->a, "%s\n", rand_hex(i->a, KEY_DIGITS).p);
	auto_fd fd = -1;
	int rc = 0;

	(void)step;
	mkdir(own_directory(i), 0700);
	fd = mkstemp(fresh);
	if (fd < 0 || fd_write_all(fd, key.p, key.n) || fsync(fd) || link(fresh, path))
		rc = err_sys(e, "cannot write %s", path);
	unlink(fresh);
	return rc;
}

static int file_encode(struct install *i, const char *path, struct str *out, struct err *e)
{
	struct admin reader = ADMIN_INIT;
	struct str text;
	int rc = admin_file(&reader, path, FILE_MAX, &text, e);

	if (rc == 0)
		*out = base64_encode(i->a, text);
	arena_release(&reader.arena);
	return rc;
}

int host_call_with_key(struct install *i, struct host *h, const char *const *call,
                       struct str *output, struct err *e)
{
	const char *ca_path = getenv("SSL_CERT_FILE"), *dest = call[1];
	struct str key, ca = STR("");
	struct strs words = { 0 };

	if (file_encode(i, backup_key_path(i), &key, e) ||
	    (ca_path && *ca_path && file_encode(i, ca_path, &ca, e)))
		return -1;
	strs_add(i->a, &words, STR("with_key"));
	strs_add(i->a, &words, key);
	strs_add(i->a, &words, ca);
	for (char **variable = environ; *variable; variable++)
		if (str_starts(str_of(*variable), STR("AWS_")))
			strs_add(i->a, &words, str_of(*variable));
	for (; *call; call++)
		strs_add(i->a, &words, str_of(*call));
	if (host_call(i, h, subprocess_argv(i->a, words), output, e) == 0)
		return 0;
	if (strstr(e->msg, MSG_WRONG_KEY) || strstr(e->msg, MSG_WRONG_JOB_KEY))
		return err_set(e, EACCES,
		               "%s" MSG_WRONG_KEY "%s; give the right one as --backup-key",
		               backup_key_path(i), dest);
	return -1;
}

/* --- the flags --- */

static int dest_check(const char *flag, const char *dest, struct err *e)
{
	if (!dest || *dest == '/')
		return 0;
	if (!str_starts(str_of(dest), STR("s3:")))
		return err_set(e, EINVAL,
		               "%s takes s3://BUCKET/PREFIX, or an absolute path on the first host",
		               flag);
	if (!str_of(getenv("AWS_ACCESS_KEY_ID")).n || !str_of(getenv("AWS_SECRET_ACCESS_KEY")).n)
		return err_set(e, EINVAL, "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for %s",
		               dest);
	return 0;
}

int safeguards_check_flags(struct install *i, struct err *e)
{
	const struct install_flags *f = &i->flags;
	struct stat st;
	struct url url;

	if (f->backup_key && !f->backup && !f->restore)
		return err_set(e, EINVAL, "--backup-key goes with --backup or --restore");
	if (f->backup_key && (strcmp(f->backup_key, "-") == 0 ||
	                      (stat(f->backup_key, &st) == 0 && !S_ISREG(st.st_mode))))
		return err_set(e, EINVAL, "--backup-key takes a regular file");
	if (f->restore && file_encode(i, backup_key_path(i), &(struct str){ 0 }, e))
		return err_wrap(e, "--restore needs the backup's key, as --backup-key FILE");
	if (f->alert && url_parse(i->a, str_of(f->alert), &url, e))
		return err_wrap(e, "--alert");
	if (str_starts(str_of(f->backup), STR("s3:")) && bucket_env_check_lasting(e))
		return -1;
	return dest_check("--backup", f->backup, e) ?: dest_check("--restore", f->restore, e);
}

/* --- backups --- */

static int schedule_read(struct install *i, struct err *e)
{
	struct str text;

	i->schedule = (struct backup_schedule){ 0 };
	return manager_call(i, &text, e, "backup", "schedule", "--json")
	               ?: json_decode(i->a, text, backup_schedule_fields, &i->schedule, e);
}

static bool backup_is_running(const struct backup_status *b)
{
	for (size_t k = 0; k < b->runs.n; k++)
		if (clock_wall_ns() < b->runs.v[k].expires.ns)
			return true;
	return false;
}

/* Waits for as long as a backup runs. Reading it back has no lease that would show the job's death,
 * so that gets the time of one, and as long again as the backup has taken. */
static int await_backup(struct install *i, struct field_time former, struct err *e)
{
	const struct backup_status before = i->dc.status.backup;
	bool error_is_old = before.error.n;
	int64_t began_ms = clock_mono_ms(), took_ms = 0;

	for (struct patience p = { 0 }; patience_wait(i, &p, 1, "backups to finish");) {
		const struct backup_status *b = &i->dc.status.backup;

		if (survey_status(i, e))
			return -1;
		if (backup_scheduled_good(b).started.ns > former.ns)
			return 0;
		if (b->scheduled.damage.n && b->scheduled.checked.ns != before.scheduled.checked.ns)
			return err_set(e, EIO,
			               "the backups are damaged, so give --backup another "
			               "destination: %.*s",
			               STR_ARG(b->scheduled.damage));
		if (b->error.n && !error_is_old && !b->runs.n)
			return err_set(e, EIO, "the backup has failed: %.*s", STR_ARG(b->error));
		error_is_old &= !b->runs.n;
		if (backup_is_running(b))
			took_ms = clock_mono_ms() - began_ms;
		if (backup_is_running(b) ||
		    (b->scheduled.pending.name.n &&
		     clock_mono_ms() - began_ms < 2 * took_ms + BACKUP_LEASE_S * 1000))
			patience_renew(&p);
	}
	return err_set(e, ETIMEDOUT,
	               "no backup has been taken and read back yet, so do not count on one; "
	               "`triton backup schedule` shows how far it is");
}

/* A restored data center goes on with the backups that it came from, if it had a schedule. */
static const char *wanted_dest(const struct install *i)
{
	return i->flags.backup ?: i->schedule.paused ? i->flags.restore : NULL;
}

/* Returns 1 if this machine's key opens the schedule's repository, with the schedule's credentials.
 * Only a wrong key is an error: the step that sets the schedule may get further. */
static int schedule_matches(struct install *i, const char *dest, struct err *e)
{
	struct backup_schedule tried = { 0 };
	struct str text;

	if (host_call_with_key(i, i->manager, ARGV("backup_schedule", dest, "--check"), &text, e))
		return e->code == EACCES ? -1 : 0;
	return json_decode(i->a, text, backup_schedule_fields, &tried, e) ?: tried.matches;
}

static int schedule_set(struct install *i, const struct step *step, struct err *e)
{
	const struct backup_schedule *s = &i->schedule;
	const char *every, *keep;
	struct backup_schedule now = { 0 };
	struct str text;

	(void)step;
	if (schedule_read(i, e))
		return -1;
	every = s->enabled ? arena_cstr(i->a, s->every) : BACKUP_EVERY;
	keep = arena_printf(i->a, "--keep=%lld", s->enabled ? (long long)s->keep : BACKUP_KEEP).p;
	if (host_call_with_key(i, i->manager,
	                       ARGV("backup_schedule", wanted_dest(i), "--exclusive", "--every",
	                            every, s->enabled && !s->keep ? NULL : keep),
	                       &text, e) ||
	    json_decode(i->a, text, backup_schedule_fields, &now, e))
		return -1;
	if (now.versioned)
		install_remark(i, BUCKET_VERSIONS_WARNING);
	return await_backup(i, now.last_good, e);
}

static int backup_take(struct install *i, const struct step *step, struct err *e)
{
	(void)step;
	if (schedule_read(i, e) || manager_call(i, NULL, e, "backup", "schedule", "--now"))
		return -1;
	/* Any other failure is among the problems at the end. */
	if (await_backup(i, i->schedule.last_good, e) && e->code == ETIMEDOUT)
		install_remark(i, "%s", e->msg);
	return 0;
}

/* Whether a node that has the schedule's directory stays. */
static bool dest_stays(const struct install *i)
{
	struct str rest = i->schedule.nodes, name;

	while (rest.n && str_next(&rest, ',', &name)) {
		bool leaves = false;

		EACH_LEAVER (l, i)
			leaves |= l->node && str_eq(l->name, name);
		EACH_NODE (d, i)
			if (!leaves && str_eq(d->node.name, name))
				return true;
	}
	return !i->schedule.nodes.n;
}

/* A volume that was restored elsewhere needs a new one to have a copy outside again. */
static bool backup_predates_removal(const struct install *i)
{
	EACH_LEAVER (l, i)
		if (l->node || l->noted_s > i->schedule.last_good.ns / NS_PER_SECOND)
			return true;
	return false;
}

static struct str endpoint_of(struct install *i, const char *dest)
{
	struct pairs env = bucket_env_read(i->a);

	return backup_endpoint(str_of(dest), &env);
}

/* A bucket may keep its name at another provider. Releases up to 0.6.0 have noted no endpoint. */
static bool is_scheduled_dest(struct install *i, const char *dest)
{
	const struct backup_schedule *s = &i->schedule;

	return str_is(s->dest, dest) &&
	       (!s->endpoint.n || str_eq(s->endpoint, endpoint_of(i, dest)));
}

/* Returns 1 if the schedule needs no change, or -1. */
static int schedule_is_current(struct install *i, const char *dest, struct err *e)
{
	const struct backup_schedule *s = &i->schedule;

	if (!is_scheduled_dest(i, dest) || s->error.n || !s->last_good.ns || !dest_stays(i))
		return 0;
	if (access(backup_key_path(i), F_OK) == 0)
		return schedule_matches(i, dest, e);
	install_warn(i, NULL,
	             "this machine lacks the backups' key, %s, so their settings and credentials "
	             "stay as they are; make sure that you have a copy, since nothing can be "
	             "restored without it",
	             backup_key_path(i));
	return 1;
}

static void plan_schedule(struct install *i, const char *dest)
{
	bool has_key = access(backup_key_path(i), F_OK) == 0;
	struct str endpoint = endpoint_of(i, dest);

	if (!has_key && is_scheduled_dest(i, dest))
		install_fail(i, NULL,
		             "the backups in %s have a key already; give it as --backup-key", dest);
	else if (!has_key)
		plan_add(i, (struct step){ .run = key_make }, "make the backup key %s",
		         backup_key_path(i));
	if (*dest == '/')
		install_warn(i, NULL,
		             "unless %s is a mount of another machine, the backups are lost "
		             "with their server",
		             dest);
	plan_add(i, (struct step){ .run = schedule_set }, "back up to %s%s%.*s, now and every %s",
	         dest, endpoint.n ? " at " : "", STR_ARG(endpoint),
	         i->schedule.enabled ? arena_cstr(i->a, i->schedule.every) : BACKUP_EVERY);
}

static int plan_backups(struct install *i, struct err *e)
{
	const struct backup_schedule *s = &i->schedule;
	const char *dest;
	int is_current;

	if (!i->flags.backup && !i->flags.restore && !i->flags.remove)
		return 0;
	if (i->manager && schedule_read(i, e) && i->manager->runs_this)
		return -1;
	dest = wanted_dest(i);
	is_current = dest ? schedule_is_current(i, dest, e) : 1;
	if (is_current < 0)
		return -1;
	if (!is_current)
		plan_schedule(i, dest);
	else if (!dest_stays(i))
		install_warn(i, NULL,
		             "the backups in %.*s are only on %.*s, so no more are taken; "
		             "give --backup another destination",
		             STR_ARG(s->dest), STR_ARG(s->nodes));
	else if (s->enabled && !s->paused && backup_predates_removal(i))
		plan_add(i, (struct step){ .run = backup_take }, "take a backup");
	return 0;
}

/* --- alerts --- */

/* The data center does not show a URL again, so the receiver's name tells whether it has this one.
 */
static const char *receiver_name(struct install *i)
{
	return arena_printf(i->a, "install-%.6s", hash_sha256_hex(i->a, str_of(i->flags.alert)).p)
	        .p;
}

static const char *receiver_account(const struct install *i)
{
	return i->operator_.name ?: OPERATOR_ACCOUNT;
}

static int alert_add(struct install *i, const struct step *step, struct err *e)
{
	(void)step;
	return host_call(i, i->manager,
	                 ARGV("alert_add", i->flags.alert, receiver_name(i), receiver_account(i)),
	                 NULL, e);
}

static void plan_alert(struct install *i)
{
	struct str key = arena_printf(i->a, KEY_ALERT_RECEIVER "/%s/%s", receiver_account(i),
	                              receiver_name(i));
	struct str record = STR_NONE;

	if (!i->manager || manager_call(i, &record, NULL, "state", "dump", key.p) || !record.n)
		plan_add(i, (struct step){ .run = alert_add },
		         "send alerts to the webhook, beginning with a test");
}

int plan_safeguards(struct install *i, struct err *e)
{
	if (i->flags.alert)
		plan_alert(i);
	return plan_backups(i, e);
}
