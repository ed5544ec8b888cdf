/* Backups with data (docs/backup.md). The command runs wherever an operator can reach the API, and
 * streams one tar archive to restic, which splits, deduplicates and encrypts it:
 *
 *   state                    what `triton backup FILE` writes
 *   blobs/ID                 the bytes of objects, among them the snapshots of volumes
 *   images/ACCOUNT/ID/...    the files of `docker save`
 *   volumes/ACCOUNT/NAME     empty: the volume has the snapshot BACKUP_SNAPSHOT_PREFIX<backup>
 *   end                      a line for each thing that is missing, up to a limit
 */
#ifndef TOOL_BACKUP_BACKUP_H
#define TOOL_BACKUP_BACKUP_H

#include "model/backup.h"
#include "tool/admin.h"
#include "tool/backup/restic.h"

#define BACKUP_SNAPSHOT_PREFIX "triton-backup-"
#define RESTORE_DATA_DIR       "/var/lib/triton"

struct backup_command { /* of `triton backup` and `triton restore` */
	struct admin admin;
	bool off;
	const char *dest, *key, *keep, *every, *name, *data_dir;
};

/* --- the state alone (tool/backup.c) --- */

int backup_to(struct admin *c, const char *path, struct err *e);
/* `data`: as for backup_restore(). */
int restore_from(const char *path, const char *data_dir, struct str data, struct err *e);

/* --- command.c: these return the exit status --- */

int backup_data_command(struct backup_command *c, int words, char **word);
int restore_data_command(struct backup_command *c, int words, char **word);
int backup_schedule_command(struct backup_command *c, int words, char **word); /* schedule.c */
int backup_agent_main(int argc, char **argv);                                  /* agent.c */
bool backup_is_dest(const char *word);
void backup_status_print(struct arena *a, const struct backup_status *s);

/* --- save.c, load.c --- */

struct backup_totals {
	struct str name;
	int64_t objects, images, volumes, bytes;
	int64_t sent;     /* bytes that were new to the destination */
	int64_t problems; /* things that were left out */
};

/* `keep` 0: all. Fails also if it stored a backup that has problems. */
int backup_save(struct admin *c, struct restic *repo, int64_t keep, struct backup_totals *out,
                struct err *e);
/* An empty `name` is the latest good backup. */
int backup_verify(struct restic *repo, struct str name, struct backup_totals *out, struct err *e);
int backup_load_state(struct restic *repo, struct str name, const char *data_dir, struct err *e);
int backup_load_data(struct admin *c, struct restic *repo, struct backup_totals *out,
                     struct err *e);

/* --- common.c --- */

/* A request whose answer, if `f` is given, is decoded into `a`. */
int backup_call(struct admin *c, struct arena *a, const char *method, struct str target,
                const struct field *f, void *out, struct err *e);
int backup_list(struct admin *c, struct arena *a, struct str target, const struct field *f,
                size_t size, void *list, struct err *e);
/* `before` may be NULL. */
int backup_step(struct admin *c, const struct backup_step *q, struct backup_status *before,
                struct err *e);
/* "/triton/v1/volumes/NAME/VERB?account=ACCOUNT" */
struct str backup_volume_path(struct arena *a, struct str account, struct str volume,
                              const char *verb);
int backup_remove_snapshot(struct admin *c, struct str account, struct str volume, struct str name,
                           struct err *e);
/* Did the node reject that one request, rather than go away? */
bool backup_was_rejected(const struct err *e);

/* On stderr: a line that is rewritten on a terminal, else one every ten seconds. */
void backup_progress(const struct backup_totals *t, const char *doing);
void backup_progress_end(void);
/* Counts and prints `why`, and returns it as a line. */
struct str backup_problem(struct backup_totals *t, struct arena *a, const struct err *why);

/* A path in a new private directory below $TMPDIR. */
struct scratch {
	char dir[256], path[272];
};
int scratch_make(struct scratch *s, struct err *e);
void scratch_remove(struct scratch *s); /* fine when zeroed, and twice */
#define auto_scratch __attribute__((cleanup(scratch_remove))) struct scratch

#endif
