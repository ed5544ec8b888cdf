/* `triton backup schedule` (model/backup/backup_schedule.h). */
#include "tool/backup/backup.h"

#include "codec/hex.h"
#include "model/backup/backup_schedule.h"
#include "tool/image/system_images.h"
#include "tool/object/bucket_env.h"
#include "tool/request.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define KEY_MAX (16 << 10)
#define CA_MAX  (400 << 10)

static void print(struct arena *a, const struct backup_schedule *s)
{
	if (!s->enabled) {
		puts("The data center takes no backups by itself.");
	} else {
		printf("Destination  %.*s\n", STR_ARG(table_clean(a, s->dest)));
		if (s->endpoint.n)
			printf("Endpoint     %.*s\n", STR_ARG(table_clean(a, s->endpoint)));
		printf("Schedule     every %.*s, keeping %s\n", STR_ARG(table_clean(a, s->every)),
		       s->keep ? arena_printf(a, "the last %lld", (long long)s->keep).p : "all");
		printf("Runs on      %.*s%s\n", STR_ARG(s->nodes.n ? s->nodes : STR("any manager")),
		       s->nodes.n && str_find(s->nodes, ',') < 0
		               ? " alone, so not while that node is down"
		               : "");
		printf("Last run     %s (%.*s)\n", table_time(a, s->job.last_run.ns).p,
		       STR_ARG(s->job.state));
		printf("Next run     %s\n",
		       s->paused ? "none, it is paused" : table_time(a, s->job.next_run.ns).p);
	}
	printf("Last good    %s\n", s->last_good.ns ? table_time(a, s->last_good.ns).p : "none");
	if (s->former.n)
		printf("Before       %.*s, whose last good one is of %s\n",
		       STR_ARG(table_clean(a, s->former)), table_time(a, s->former_good.ns).p);
	if (s->enabled)
		printf("Read back    %s%s\n", s->verified.ns ? "all of it since " : "not yet",
		       s->verified.ns ? table_time(a, s->verified.ns).p : "");
	if (s->versioned)
		puts("Warning      " BUCKET_VERSIONS_WARNING);
	if (s->error.n)
		printf("Last error   %.*s\n", STR_ARG(table_clean(a, s->error)));
}

static int access_read(struct backup_command *c, bool of_bucket, struct backup_access *out,
                       struct err *e)
{
	struct arena *a = &c->admin.arena;
	const char *ca = of_bucket ? getenv("SSL_CERT_FILE") : NULL;

	if ((of_bucket && bucket_env_check_lasting(e)) ||
	    admin_file(&c->admin, c->key, KEY_MAX, &out->key, e) ||
	    (ca && *ca && admin_file(&c->admin, ca, CA_MAX, &out->ca, e)))
		return -1;
	out->key = hex_encode(a, out->key);
	if (of_bucket)
		out->env = bucket_env_read(a);
	return 0;
}

static int set(struct backup_command *c, const char *dest, int64_t keep, struct err *e)
{
	struct backup_schedule s = { .dest = str_of(dest),
		                     .every = str_of(c->every ?: "24h"),
		                     .keep = keep,
		                     .exclusive = c->exclusive };
	char path[PATH_MAX];

	if (access_read(c, str_starts(s.dest, STR("s3:")), &s.access, e) ||
	    admin_choose(&c->admin, e))
		return -1;
	/* On a node, a directory is this machine's, as it is for --data. */
	if (c->admin.run_dir && str_find(s.dest, ':') < 0) {
		if ((!c->check && mkdir(dest, 0700) && errno != EEXIST) || !realpath(dest, path))
			return err_sys(e, "cannot %s %s", c->check ? "open" : "create", dest);
		s.dest = str_of(path);
	}
	if (!c->admin.json)
		fprintf(stderr, "Checking %.*s\n", STR_ARG(s.dest));
	c->admin.http.stall_ms = -1;
	if (c->check)
		return admin_send(&c->admin, "POST", STR(BACKUP_SCHEDULE_ROUTE "/check"),
		                  backup_schedule_fields, &s, e);
	return system_image_send(&c->admin, "backup", BACKUP_SCHEDULE_ROUTE, backup_schedule_fields,
	                         &s, e);
}

static int images_restore(struct admin *c, struct err *e)
{
	struct images_restored done = { 0 };

	c->http.stall_ms = -1;
	if (admin_ask(c, "POST", STR(BACKUP_SCHEDULE_ROUTE "/images"), images_restored_fields,
	              &done, e))
		return -1;
	admin_report(c, "Images restored: %lld.", (long long)done.restored);
	if (done.restored < done.lost)
		return err_set(e, ENODATA,
		               "%lld lost images are not in the last backup; deploy, build or pull "
		               "them again",
		               (long long)(done.lost - done.restored));
	return 0;
}

/* Returns what is wrong with the command line, or NULL. */
static const char *misuse(const struct backup_command *c, int words, int64_t *keep)
{
	if (words > 1 || c->dest || c->name || c->full || c->volumes)
		return "schedule takes DEST, and of the flags --key, --every, --keep, --exclusive "
		       "and --check";
	if (c->check && (c->every || c->keep))
		return "--check changes nothing, so it takes neither --every nor --keep";
	if (words ? c->off : c->key || c->every || c->keep || c->check || c->exclusive)
		return "give either DEST with its flags, or --off";
	if (words + c->off + c->now + c->images > 1)
		return "give only one of DEST, --off, --now and --restore-images";
	if (words && !c->key)
		return "--key FILE is missing";
	if (c->keep && (!str_to_i64(str_of(c->keep), keep) || *keep < 1))
		return "--keep takes a number from 1 on";
	return NULL;
}

int backup_schedule_command(struct backup_command *c, int words, char **word)
{
	struct backup_schedule now = { 0 };
	struct err e = { 0 };
	int64_t keep = 0;
	const char *wrong = misuse(c, words, &keep);
	int rc;

	if (wrong)
		return usage_error("backup", wrong);
	if (c->images)
		return admin_finish(&c->admin, "backup", images_restore(&c->admin, &e), &e);
	if (words)
		rc = set(c, word[0], keep, &e);
	else if (c->now)
		rc = admin_do(&c->admin, "POST", STR(BACKUP_SCHEDULE_ROUTE "/run"), &e);
	else
		rc = admin_do(&c->admin, c->off ? "DELETE" : "GET", STR(BACKUP_SCHEDULE_ROUTE), &e);
	rc = rc ?: admin_decode(&c->admin, backup_schedule_fields, &now, &e);
	if (!rc && c->admin.json)
		admin_puts(c->admin.answer);
	else if (!rc && c->check)
		printf("The key opens %s. The schedule %s.\n", word[0],
		       now.matches ? "writes there"
		                   : "does not write there with these credentials");
	else if (!rc)
		print(&c->admin.arena, &now);
	if (!rc && words && !c->check && !c->admin.json)
		fputs("Keep a copy of the key away from this machine and the servers: nothing can "
		      "be "
		      "restored without it.\n",
		      stderr);
	return admin_finish(&c->admin, "backup", rc, &e);
}
