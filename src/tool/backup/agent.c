/* `triton backup-agent find|create|save DEST KEEP`, in the container of a scheduled backup. It
 * checks the destination, or does what `triton backup --data` does. With `fetch DEST VOLUME`, it
 * gets a volume for a restore. */
#include "tool/backup/backup.h"

#include "base/rand.h"
#include "codec/hex.h"
#include "codec/json.h"
#include "model/backup/backup_schedule.h"
#include "model/image/image.h"
#include "model/messages.h"
#include "model/service/secret.h"
#include "object/s3_client.h"
#include "os/path.h"
#include "os/trust_store.h"
#include "tool/object/bucket_env.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define PRIVATE      "/run" /* a tmpfs */
#define KEY_FILE     PRIVATE "/key"
#define CLUSTERS_MAX 6 /* that fit into the line of a check */
#define PROBE_MS     3000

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
static int repository_open(struct admin *c, const char *dest, struct restic *repo,
                           struct stored *all, struct err *e)
{
	if (access_install(c, e) || restic_init(repo, &c->arena, dest, KEY_FILE, e))
		return -1;
	if (*dest == '/' && access(dest, W_OK))
		return err_sys(e, "cannot write to %s", dest);
	if (restic_list(repo, all, e) == 0)
		return 0;
	return e->code == EACCES ? err_set(e, EACCES, MSG_WRONG_JOB_KEY "%s", dest) : -1;
}

/* A deletion shows that, as for `triton storage set s3`. restic does not tell. */
static bool bucket_keeps_versions(struct admin *c, const struct restic *repo)
{
	struct arena *a = &c->arena;
	struct str place = str_drop(str_of(repo->location), strlen("s3:"));
	struct str name = arena_printf(a, "probe-%s", rand_hex(a, 16).p);
	struct bucket b = { .key_id = str_of(getenv("AWS_ACCESS_KEY_ID")),
		            .secret = str_of(getenv("AWS_SECRET_ACCESS_KEY")) };
	const char *ca = getenv("SSL_CERT_FILE") ?: trust_store_path();
	struct s3_client client;
	struct err e;

	place.n -= str_ends(place, STR("/"));
	b.url = arena_printf(a, "%s%.*s", str_contains(place, "://") ? "" : "https://",
	                     STR_ARG(place));
	b.region = bucket_env_region(a, b.url);
	if (str_starts(place, STR(BACKUP_AMAZON "/")))
		b.url = arena_printf(a, "https://s3.%.*s%.*s", STR_ARG(b.region),
		                     STR_ARG(str_drop(place, strlen("s3"))));
	if (!ca || admin_file(c, ca, BUCKET_CA_MAX, &b.ca, &e) ||
	    s3_client_init(&client, a, &b, &e))
		return false;
	client.http.connect_ms = PROBE_MS;
	if (s3_client_put(&client, name, name, &e) == 0)
		s3_client_delete(&client, name, &e);
	http_client_release(&client.http);
	return client.versioned;
}

/* Prints one line, and nothing else. */
static int check(struct admin *c, const char *dest, bool create)
{
	auto_buf line = BUF_INIT(ERR_MSG_MAX);
	struct backup_finding found = { 0 };
	struct stored all = { 0 };
	struct err e = { 0 };
	struct restic repo;
	int rc;

	if (!freopen("/dev/null", "w", stderr))
		return 1;
	rc = repository_open(c, dest, &repo, &all, &e);
	if (rc && e.code == ENOENT && !create)
		return puts(BACKUP_CHECK_ABSENT) < 0;
	if (rc && e.code == ENOENT)
		rc = restic_create(&repo, &e);
	if (rc || restic_identify(&repo, &e)) {
		puts(e.msg);
		return 1;
	}
	found.repository = repo.id;
	found.versioned = *dest != '/' && bucket_keeps_versions(c, &repo);
	for (size_t i = all.backups.n; i-- > 0 && found.clusters.n < CLUSTERS_MAX;)
		if (!strs_has(&found.clusters, all.backups.v[i].cluster))
			strs_add(&c->arena, &found.clusters, all.backups.v[i].cluster);
	json_encode(&line, backup_finding_fields, &found);
	printf(BACKUP_CHECK_FOUND "%.*s\n", STR_ARG(buf_as_str(&line)));
	return 0;
}

/* Prints one line, and nothing else. */
static int fetch(struct admin *c, const char *dest, struct str wanted)
{
	struct backup_totals totals = { 0 };
	struct volume v = { 0 };
	struct err e = { 0 };
	struct restic repo;
	struct str id, snapshot, name;

	if (!freopen("/dev/null", "w", stderr) || !str_next(&wanted, '/', &v.account) ||
	    !str_next(&wanted, '/', &v.name) || !str_next(&wanted, '/', &id) ||
	    !str_to_i64(id, &v.past.id))
		return 2;
	str_cut(wanted, '/', &snapshot, &name);
	if (repository_open(c, dest, &repo, &(struct stored){ 0 }, &e) ||
	    backup_stage_volume(c, &repo, name, &v, snapshot, &totals, &e)) {
		puts(e.msg);
		return 1;
	}
	printf(BACKUP_CHECK_FOUND "%lld\n", (long long)totals.began_ns);
	return 0;
}

/* Prints one line, and nothing else. */
static int fetch_images(struct admin *c, const char *dest, struct str wanted)
{
	struct backup_status status = { 0 };
	struct backup_totals totals = { 0 };
	struct err e = { 0 };
	struct restic repo;

	if (!freopen("/dev/null", "w", stderr))
		return 2;
	if (backup_status_get(c, &status, &e) ||
	    repository_open(c, dest, &repo, &(struct stored){ 0 }, &e) ||
	    backup_load_images(c, &repo, backup_last_scheduled(&status), wanted, &totals, &e)) {
		puts(e.msg);
		return 1;
	}
	printf(BACKUP_CHECK_FOUND "%lld\n", (long long)(totals.images - totals.problems));
	return 0;
}

/* Prints one line, and nothing else. */
static int fetch_blobs(struct admin *c, const char *dest, struct str name)
{
	struct backup_totals totals = { 0 };
	struct err e = { 0 };
	struct restic repo;

	if (!freopen("/dev/null", "w", stderr))
		return 2;
	if (repository_open(c, dest, &repo, &(struct stored){ 0 }, &e) ||
	    backup_load_blobs(c, &repo, name, &totals, &e)) {
		puts(e.msg);
		return 1;
	}
	printf(BACKUP_CHECK_FOUND "%lld\n", (long long)totals.objects);
	return 0;
}

/* Damage is a problem of its own. It does not fail the run, which would be repeated every few
 * minutes, and would read all of the repository each time. */
static int take(struct backup_command *c, struct restic *repo)
{
	struct backup_order order = { .by_job = true };
	struct backup_totals totals = { 0 };
	struct err e = { 0 };
	int rc;

	if (!str_to_i64(str_of(c->keep), &order.keep) || order.keep < 0)
		return 2;
	c->admin.http.stall_ms = BACKUP_STALL_MS;
	rc = backup_save(&c->admin, repo, order, &totals, &e);
	if (rc == 0)
		backup_totals_print(&c->admin, &totals, "stored");
	return admin_finish(&c->admin, "backup", rc, &e) && e.code != EUCLEAN;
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
	else if (repository_open(&c->admin, c->dest, &repo, &(struct stored){ 0 }, &e) == 0 &&
	         restic_identify(&repo, &e) == 0)
		return take(c, &repo);
	else if (e.code == ENOENT)
		err_set(&e, ENOENT,
		        "the backups in %s are gone; mount them again, or set the schedule anew",
		        c->dest);
	if (e.code == ENOENT || e.code == EACCES)
		backup_report_damage(&c->admin, status.scheduled.place.repository, &e);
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
	signal(SIGPIPE, SIG_IGN);
	c.dest = argv[2];
	c.keep = argv[3];
	if (strcmp(argv[1], "save") == 0)
		return save(&c);
	if (strcmp(argv[1], BACKUP_AGENT_FETCH) == 0)
		return fetch(&c.admin, c.dest, str_of(argv[3]));
	if (strcmp(argv[1], BACKUP_AGENT_IMAGES) == 0)
		return fetch_images(&c.admin, c.dest, str_of(argv[3]));
	if (strcmp(argv[1], BACKUP_AGENT_BLOBS) == 0)
		return fetch_blobs(&c.admin, c.dest, str_of(argv[3]));
	return check(&c.admin, c.dest, strcmp(argv[1], "create") == 0);
}
