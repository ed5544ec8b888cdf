/* The command lines of backups with data, their schedule, and what they print. */
#include "tool/backup/backup.h"

#include "base/clock.h"
#include "tool/request.h"

#include <signal.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define RETRY_NS (15 * NS_PER_MINUTE)

static const struct field totals_fields[] = {
	FIELD(0, backup_totals, name, "name", 0),
	FIELD(0, backup_totals, objects, "objects", 0),
	FIELD(0, backup_totals, images, "images", 0),
	FIELD(0, backup_totals, volumes, "volumes", 0),
	FIELD(0, backup_totals, instances, "instances", 0),
	FIELD(0, backup_totals, bytes, "bytes", 0),
	FIELD(0, backup_totals, read, "read", FIELD_OMIT_EMPTY),
	FIELD(0, backup_totals, kept, "kept", FIELD_OMIT_EMPTY),
	FIELD(0, backup_totals, sent, "sent", FIELD_OMIT_EMPTY),
	FIELD(0, backup_totals, lost.images, "lost_images", FIELD_OMIT_EMPTY),
	FIELD(0, backup_totals, lost.objects, "lost_objects", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static const struct field stored_fields[] = {
	FIELD(0, stored_backup, name, "name", 0),
	FIELD(0, stored_backup, datacenter, "datacenter", 0),
	FIELD(0, stored_backup, cluster, "datacenter_id", 0),
	FIELD(0, stored_backup, complete, "complete", 0),
	FIELD(0, stored_backup, partial, "partial", FIELD_OMIT_EMPTY),
	FIELD(0, stored_backup, damaged, "damaged", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static const struct field saved_volume_fields[] = {
	FIELD(0, saved_volume, backup, "backup", 0),
	FIELD(0, saved_volume, account, "account", 0),
	FIELD(0, saved_volume, name, "name", 0),
	FIELD(0, saved_volume, size, "size", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static int finish(struct admin *c, const char *command, int rc, const struct err *e)
{
	backup_progress_end();
	return admin_finish(c, command, rc, e);
}

void backup_totals_print(struct admin *c, const struct backup_totals *t, const char *outcome)
{
	struct str lost = backup_losses_text(&c->arena, t->lost);

	backup_progress_end();
	if (c->json) {
		admin_print_json(totals_fields, t);
		return;
	}
	printf("Backup %.*s is %s. Objects: %lld, images: %lld, volumes: %lld", STR_ARG(t->name),
	       outcome, (long long)t->objects, (long long)t->images, (long long)t->volumes);
	if (t->instances)
		printf(", instances: %lld", (long long)t->instances);
	printf("; %.*s", STR_ARG(table_size(&c->arena, t->bytes)));
	if (t->sent)
		printf(", of which %.*s were new", STR_ARG(table_size(&c->arena, t->sent)));
	puts(".");
	if (lost.n)
		printf("It lacks %s.\n", lost.p);
}

static int prepare(struct backup_command *c, const char *dest, struct restic *repo, struct err *e)
{
	signal(SIGPIPE, SIG_IGN);
	c->admin.http.stall_ms = BACKUP_STALL_MS;
	return restic_init(repo, &c->admin.arena, dest, c->key, e);
}

/* --- triton backup --- */

static int save(struct admin *c, struct restic *repo, int64_t keep, bool full)
{
	struct backup_totals totals = { 0 };
	struct err e = { 0 };
	int rc = backup_save(c, repo, (struct backup_order){ .keep = keep, .full = full }, &totals,
	                     &e);

	if (rc == 0)
		backup_totals_print(c, &totals, "stored");
	return finish(c, "backup", rc, &e);
}

/* Each backup is a process of its own, so nothing accumulates. */
static _Noreturn void save_every(struct admin *c, struct restic *repo, int64_t keep,
                                 int64_t every_ns)
{
	for (;;) {
		int64_t began_ns = clock_wall_ns(), due_ns;
		pid_t pid = fork();
		int status = 1;

		if (pid == 0) {
			prctl(PR_SET_PDEATHSIG, SIGTERM);
			exit(save(c, repo, keep, false));
		}
		if (pid < 0 || waitpid(pid, &status, 0) < 0)
			perror("triton backup");
		due_ns = status ? clock_wall_ns() + MIN(every_ns, RETRY_NS) : began_ns + every_ns;
		while (clock_wall_ns() < due_ns && clock_wall_ns() >= began_ns)
			clock_sleep_ms(1000);
	}
}

static int save_command(struct backup_command *c, int words)
{
	int64_t keep = 0, every_ns = 0;
	struct err e = { 0 };
	struct restic repo;

	if (words || c->name || c->volumes)
		return usage_error("backup",
		                   "--data takes neither a file nor --backup or --volumes");
	if (c->full && c->every)
		return usage_error("backup", "--full is for a single backup, not for --every");
	if (c->keep && (!str_to_i64(str_of(c->keep), &keep) || keep < 1))
		return usage_error("backup", "--keep takes a number from 1 on");
	if (c->every && (!clock_parse_span(str_of(c->every), &every_ns) ||
	                 every_ns < NS_PER_SECOND || every_ns > NS_PER_SECOND * 366 * 86400))
		return usage_error("backup",
		                   "--every takes an interval from 1s to 366d, such as 24h");
	if (prepare(c, c->dest, &repo, &e) || admin_choose(&c->admin, &e))
		return finish(&c->admin, "backup", -1, &e);
	if (every_ns)
		save_every(&c->admin, &repo, keep, every_ns);
	return save(&c->admin, &repo, keep, c->full);
}

static int list(struct admin *c, struct restic *repo, struct err *e)
{
	struct table t = table_make(&c->arena, "BACKUP|DATA CENTER|ID|STATE");
	auto_buf json = BUF_INIT(64 << 20);
	struct stored_backups all;
	struct stored stored;

	if (restic_list(repo, &stored, e))
		return -1;
	all = stored.backups;
	if (c->json) {
		json_encode_list(&json, stored_fields, sizeof *all.v, &all);
		admin_puts(buf_as_str(&json));
		return 0;
	}
	for (size_t i = 0; i < all.n; i++)
		table_row(&t, all.v[i].name, all.v[i].datacenter, str_head(all.v[i].cluster, 8),
		          str_of(all.v[i].complete  ? "complete"
		                 : all.v[i].partial ? "partial"
		                 : all.v[i].damaged ? "damaged"
		                                    : "incomplete"));
	table_print(&t, stdout);
	return 0;
}

static int list_volumes(struct admin *c, struct restic *repo, const char *name, struct err *e)
{
	struct table t = table_make(&c->arena, "BACKUP|VOLUME|>SIZE");
	auto_buf json = BUF_INIT(64 << 20);
	struct saved_volumes all;

	if (backup_list_volumes(repo, str_of(name), &all, e))
		return -1;
	backup_progress_end();
	if (c->json) {
		json_encode_list(&json, saved_volume_fields, sizeof *all.v, &all);
		admin_puts(buf_as_str(&json));
		return 0;
	}
	for (const struct saved_volume *v = all.v; v < all.v + all.n; v++) {
		table_cell(&t, v->backup);
		table_cellf(&t, "%.*s/%.*s", STR_ARG(v->account), STR_ARG(v->name));
		table_cell(&t, v->size ? table_size(&c->arena, v->size) : STR_NONE);
	}
	table_print(&t, stdout);
	return 0;
}

static int verify(struct backup_command *c, struct restic *repo, struct err *e)
{
	struct backup_totals totals = { 0 };

	if (backup_verify(repo, str_of(c->name), BACKUP_WHOLE, &totals, e))
		return -1;
	backup_totals_print(&c->admin, &totals, "intact");
	return 0;
}

int backup_data_command(struct backup_command *c, int words, char **word)
{
	bool lists = words == 2 && strcmp(word[0], "list") == 0;
	bool verifies = words == 2 && strcmp(word[0], "verify") == 0;
	struct err e = { 0 };
	struct restic repo;
	int rc;

	if (!c->dest && !lists && !verifies)
		return usage_error("backup", "give --data DEST, `list DEST` or `verify DEST`");
	if (!c->key)
		return usage_error("backup", "--key FILE is missing");
	if (c->dest)
		return save_command(c, words);
	if (c->keep || c->every || c->full)
		return usage_error("backup", "--keep, --every and --full go with --data");
	if (lists ? c->name && !c->volumes : c->volumes)
		return usage_error("backup",
		                   "--volumes goes with list, --backup with that or with verify");
	rc = prepare(c, word[1], &repo, &e);
	if (!rc && c->volumes)
		rc = list_volumes(&c->admin, &repo, c->name, &e);
	else if (!rc)
		rc = lists ? list(&c->admin, &repo, &e) : verify(c, &repo, &e);
	return finish(&c->admin, "backup", rc, &e);
}

/* --- triton restore --- */

bool backup_is_dest(const char *word)
{
	struct stat st;

	return stat(word, &st) ? str_starts(str_of(word), STR("s3:")) : S_ISDIR(st.st_mode);
}

static int pick(struct backup_command *c, struct restic *repo, struct err *e)
{
	struct backup_totals t = { 0 };

	if ((c->volume ? backup_pick_volume : backup_pick_objects)(c, repo, &t, e))
		return -1;
	backup_progress_end();
	if (c->admin.json)
		admin_print_json(totals_fields, &t);
	else if (c->volume)
		printf("Volume %s is restored from backup %.*s.\n", c->to ?: c->volume,
		       STR_ARG(t.name));
	else
		printf("Objects restored from backup %.*s: %lld.\n", STR_ARG(t.name),
		       (long long)t.objects);
	if (t.kept && !c->admin.json)
		printf("Objects that exist and were left as they are: %lld; --force replaces "
		       "them.\n",
		       (long long)t.kept);
	return 0;
}

int restore_data_command(struct backup_command *c, int words, char **word)
{
	struct backup_totals totals = { 0 };
	struct err e = { 0 };
	bool picks = c->volume || c->objects;
	struct restic repo;
	int rc;

	if (words != !c->dest)
		return usage_error("restore", "give either DEST or --data DEST");
	if (picks ? !c->dest || (c->volume && c->objects) : c->to || c->admin.force)
		return usage_error(
			"restore",
			"to get one thing back, give --data and either --volume or --objects");
	if (!c->dest && c->admin.json)
		return usage_error("restore", "--json goes with --data");
	if (c->dest && ((c->name && !picks) || c->data_dir))
		return usage_error("restore",
		                   "--backup and --data-dir belong to the step before --data");
	if (!c->dest && (c->admin.as || c->admin.run_dir))
		return usage_error("restore", "--as and --run-dir go with --data");
	if (!c->key)
		return usage_error("restore", "--key FILE is missing");
	rc = prepare(c, c->dest ?: word[0], &repo, &e);
	if (!rc && !c->dest)
		rc = backup_load_state(&repo, str_of(c->name), c->data_dir ?: RESTORE_DATA_DIR, &e);
	else if (!rc && picks)
		rc = pick(c, &repo, &e);
	else if (!rc && (rc = backup_load_data(&c->admin, &repo, &totals, &e)) == 0)
		backup_totals_print(&c->admin, &totals, "restored");
	return finish(&c->admin, "restore", rc, &e);
}
