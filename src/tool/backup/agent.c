/* `triton backup-agent find|create|save DEST KEEP`, in the container of a scheduled backup. It
 * checks the destination, or does what `triton backup --data` does. With `fetch DEST VOLUME`, it
 * gets a volume for a restore. */
#include "tool/backup/backup.h"

#include "base/clock.h"
#include "codec/crypto/pubkey.h"
#include "codec/hex.h"
#include "codec/json.h"
#include "model/backup_schedule.h"
#include "model/image.h"
#include "model/secret.h"
#include "os/path.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define PRIVATE  "/run" /* a tmpfs */
#define KEY_FILE PRIVATE "/key"

static int access_install(struct admin *c, struct err *e)
{
	auto_fd dir = open(PRIVATE, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct arena *a = &c->arena;
	struct backup_access access = { 0 };
	struct str json, key;

	if (admin_file(c, BACKUP_AGENT_ACCESS, SECRET_BYTES_MAX, &json, e) ||
	    json_decode(a, json, backup_access_fields, &access, e))
		return -1;
	if (!hex_decode(a, access.key, &key))
		return err_set(e, EINVAL, "the key is not in hex");
	for (const struct pair *v = access.env.v; v < access.env.v + access.env.n; v++)
		setenv(arena_cstr(a, v->key), arena_cstr(a, v->val), 1);
	if (access.ca.n)
		setenv("SSL_CERT_FILE", PRIVATE "/ca", 1);
	return path_write(dir, "key", key, 0600, false, e)
	               ?: path_write(dir, "ca", access.ca, 0600, false, e);
}

/* ENOENT: there is no repository. */
static int repository_open(struct admin *c, const char *dest, struct restic *repo, struct err *e)
{
	struct stored all;

	if (access_install(c, e) || restic_init(repo, &c->arena, dest, KEY_FILE, e))
		return -1;
	if (*dest == '/' && access(dest, W_OK))
		return err_sys(e, "cannot write to %s", dest);
	if (restic_list(repo, &all, e) == 0)
		return 0;
	return e->code == EACCES
	               ? err_set(e, EACCES, "the key does not open the backups in %s", dest)
	               : -1;
}

/* Prints one line, and nothing else. Each repository has a file `config` of its own. */
static int check(struct admin *c, const char *dest, bool create)
{
	struct str config = STR("");
	struct err e = { 0 };
	struct restic repo;
	int rc;

	if (!freopen("/dev/null", "w", stderr))
		return 1;
	rc = repository_open(c, dest, &repo, &e);
	if (rc && e.code == ENOENT && !create)
		return puts(BACKUP_CHECK_ABSENT) < 0;
	if (rc && e.code == ENOENT)
		rc = restic_create(&repo, &e);
	if (!rc && *dest == '/')
		rc = admin_file(c, arena_printf(&c->arena, "%s/config", dest).p, 1 << 16, &config,
		                &e);
	printf("%s%s\n", rc ? "" : BACKUP_CHECK_FOUND,
	       rc ? e.msg : hash_sha256_hex(&c->arena, config).p);
	return rc != 0;
}

/* A backup is named after the time at which it began. */
static int64_t time_of(struct arena *a, struct str backup)
{
	struct tm t = { 0 };

	return strptime(arena_cstr(a, backup), "%Y%m%d-%H%M%S", &t) ? timegm(&t) * NS_PER_SECOND
	                                                            : 0;
}

/* Prints one line, and nothing else. */
static int fetch(struct admin *c, const char *dest, struct str wanted)
{
	struct backup_totals totals = { 0 };
	struct volume v = { 0 };
	struct err e = { 0 };
	struct restic repo;
	struct str created;

	if (!freopen("/dev/null", "w", stderr) || !str_next(&wanted, '/', &v.account) ||
	    !str_next(&wanted, '/', &v.name) || !str_next(&wanted, '/', &created) ||
	    !str_to_i64(created, &v.created.ns))
		return 2;
	if (repository_open(c, dest, &repo, &e) ||
	    backup_stage_volume(c, &repo, &v, wanted, &totals, &e)) {
		puts(e.msg);
		return 1;
	}
	printf(BACKUP_CHECK_FOUND "%lld\n", (long long)time_of(&c->arena, totals.name));
	return 0;
}

/* Prints one line, and nothing else. */
static int fetch_images(struct admin *c, const char *dest, struct str wanted)
{
	struct backup_totals totals = { 0 };
	struct err e = { 0 };
	struct restic repo;

	if (!freopen("/dev/null", "w", stderr))
		return 2;
	if (repository_open(c, dest, &repo, &e) ||
	    backup_load_images(c, &repo, wanted, &totals, &e)) {
		puts(e.msg);
		return 1;
	}
	printf(BACKUP_CHECK_FOUND "%lld\n", (long long)(totals.images - totals.problems));
	return 0;
}

/* Half-restored data must not push good backups out, nor must a restore that is only a test. And a
 * repository that has gone, as with a disk that is not mounted, is a failure, and not a reason to
 * begin another. */
static int save(struct backup_command *c)
{
	struct backup_status status = { 0 };
	struct err e = { 0 }, ignored;
	struct restic repo;

	if (backup_status_get(&c->admin, &status, &e))
		return admin_finish(&c->admin, "backup", -1, &e);
	if (status.restoring.n)
		err_set(&e, EBUSY, "no backup is taken until `triton restore --data` has finished");
	else if (status.inherited)
		err_set(&e, EBUSY, BACKUP_PAUSED);
	else if (repository_open(&c->admin, c->dest, &repo, &e) == 0)
		return backup_data_command(c, 0, NULL);
	else if (e.code == ENOENT)
		err_set(&e, ENOENT,
		        "the backups in %s are gone; mount them again, or set the schedule anew",
		        c->dest);
	backup_step(&c->admin,
	            &(struct backup_step){ STR("end"), STR(BACKUP_JOB), .error = str_of(e.msg) },
	            NULL, &ignored);
	return admin_finish(&c->admin, "backup", -1, &e);
}

int backup_agent_main(int argc, char **argv)
{
	struct backup_command c = { .admin.run_dir = BACKUP_AGENT_API, .key = KEY_FILE };

	if (argc != 4)
		return 2;
	umask(077);
	c.dest = argv[2];
	c.keep = strcmp(argv[3], "0") == 0 ? NULL : argv[3];
	if (strcmp(argv[1], "save") == 0)
		return save(&c);
	if (strcmp(argv[1], BACKUP_AGENT_FETCH) == 0)
		return fetch(&c.admin, c.dest, str_of(argv[3]));
	if (strcmp(argv[1], BACKUP_AGENT_IMAGES) == 0)
		return fetch_images(&c.admin, c.dest, str_of(argv[3]));
	return check(&c.admin, c.dest, strcmp(argv[1], "create") == 0);
}
