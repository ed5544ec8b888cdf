/* `triton backup` and `triton restore`: the state of a data center as one file, and a first node of it again from that file.
 * The file holds the authority's key. */
#include "base/find.h"
#include "tool/admin.h"
#include "tool/backup/backup.h"
#include "tool/commands.h"
#include "tool/tty.h"

#include "base/clock.h"
#include "base/likeness.h"
#include "base/rand.h"
#include "base/version.h"
#include "codec/hex.h"
#include "codec/json.h"
#include "codec/crypto/seal.h"
#include "model/backup/backup_schedule.h"
#include "model/node/node_kind.h"
#include "os/fd.h"
#include "os/path.h"
#include "portable/client.h"
#include "store/backup/backup.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define PEM_BYTES (64 << 10)
#define VIEW_MS   5000

const char backup_usage[] =
	"usage: triton backup --data DEST --key FILE [--keep N] [--every SPAN] [--full]\n"
	"       triton backup list DEST --key FILE [--volumes [--backup NAME]]\n"
	"       triton backup verify DEST --key FILE [--backup NAME]\n"
	"       triton backup schedule [DEST --key FILE [--every SPAN] [--keep N] | --off | --now | --restore-images]\n"
	"       triton backup schedule DEST --key FILE --check\n"
	"       triton backup FILE\n"
	"\n"
	"@-\n"
	"With --data it saves the state, objects, images, volumes and the disks of instances: encrypted, and only what DEST lacks.\n"
	"@\n"
	"DEST is a directory, or s3://BUCKET/PREFIX with the usual AWS_ variables. It needs restic.\n"
	"@verify\n"
	"`verify` reads it all back.\n"
	"@schedule\n"
	"Make a key with `openssl rand -hex 32 >FILE`, and keep a copy elsewhere: nothing can be restored without it.\n"
	"\n"
	"@schedule\n"
	"With `schedule` the data center takes such backups by itself: now, and then every 24h unless you give --every. A directory\n"
	"is then one of the managers'. Without DEST it shows the schedule.\n"
	"\n"
	"@-\n"
	"With FILE it writes only the state, as it is at this moment, and the authority to a new file. Images, volumes and what\n"
	"containers wrote are not in it. The file holds every secret of the data center: keep it safe.\n"
	"Of objects it has the names, and the content of those up to 1 KiB; the rest is in DATA_DIR/objects on the nodes.\n"
	"FILE may be - for the standard output. Works without a quorum, with a warning.\n";

const char restore_usage[] =
	"usage: triton restore DEST --key FILE [--backup NAME]\n"
	"       triton restore --data DEST --key FILE\n"
	"       triton restore --data DEST --key FILE --volume ACCOUNT/NAME [--backup NAME] [--to NEW] [--force]\n"
	"       triton restore --data DEST --key FILE --objects PATH [--backup NAME] [--to PATH] [--force]\n"
	"       triton restore FILE\n"
	"\n"
	"Makes a new data directory from what `triton backup` wrote. `triton serve` on it is the only node of the data center as it\n"
	"was then; others join it with new tokens. The nodes of then are shown as lost; `triton node remove` forgets them.\n"
	"\n"
	"For a backup with data, then run `triton restore --data`: it brings back objects, images, volumes and disks, and can be repeated.\n"
	"With --volume or --objects it brings only that into the running data center, and replaces nothing without --force.\n"
	"\n"
	"A backup in a FILE holds no data: pulled images are pulled again, and `triton status` counts what has no content.\n"
	"Objects above 1 KiB are lost until `triton storage adopt` has taken in the old nodes' data directories: keep those.\n"
	"\n"
	"If one node has survived, use `triton recover` there instead: it keeps containers, images and volumes.\n";

const struct option backup_options[] = {
	OPTION_VALUE(backup_command, dest, "data", 0, "DEST", "@-\n" "back up the data as well, to this directory or bucket"),
	OPTION_VALUE(backup_command, key, "key", 0, "FILE", "the key that DEST is encrypted with"),
	OPTION_VALUE(backup_command, keep, "keep", 0, "N", "@schedule\n" "afterwards delete all but the last N good backups (default: keep all)"),
	OPTION_VALUE(backup_command, every, "every", 0, "SPAN", "@schedule\n" "back up at this interval, such as 24h; with --data, the command keeps running"),
	OPTION_SWITCH(backup_command, check, "check", 0, "schedule: leave the schedule as it is, and only try the key on DEST"),
	OPTION_SWITCH(backup_command, exclusive, "exclusive", 0, "schedule: set no schedule if DEST belongs to another data center"),
	OPTION_SWITCH(backup_command, off, "off", 0, "schedule: end the schedule"),
	OPTION_SWITCH(backup_command, now, "now", 0, "schedule: begin the schedule's next backup at once"),
	OPTION_SWITCH(backup_command, images, "restore-images", 0, "schedule: get the images that no node has any more from the schedule's last backup"),
	OPTION_VALUE(backup_command, name, "backup", 0, "NAME", "verify: this backup (default: the latest good one); list: the volumes of this backup"),
	OPTION_SWITCH(backup_command, full, "full", 0, "@-\n" "read everything, also what DEST has already"),
	OPTION_SWITCH(backup_command, volumes, "volumes", 0, "list: show the volumes that each backup has"),
	ADMIN_TARGET_OPTIONS(backup_command),
	OPTION_SWITCH(backup_command, admin.json, "json", 0, "print JSON"),
	OPTION_END
};
const struct option restore_options[] = {
	OPTION_VALUE(backup_command, data_dir, "data-dir", 0, "DIR", "the new data directory (default /var/lib/triton)"),
	OPTION_VALUE(backup_command, key, "key", 0, "FILE", "the key that DEST is encrypted with"),
	OPTION_VALUE(backup_command, name, "backup", 0, "NAME", "one of `triton backup list` (default: the latest good one)"),
	OPTION_VALUE(backup_command, dest, "data", 0, "DEST", "the second step: fill the running data center with the data"),
	OPTION_VALUE(backup_command, volume, "volume", 0, "ACCOUNT/NAME", "restore only this volume"),
	OPTION_VALUE(backup_command, objects, "objects", 0, "PATH", "restore only this object or directory, such as /ann/stor/reports"),
	OPTION_VALUE(backup_command, to, "to", 0, "NEW", "restore it under another name: NAME, ACCOUNT/NAME or a path"),
	OPTION_SWITCH(backup_command, admin.force, "force", 0, "replace what exists; a volume's containers are restarted"),
	ADMIN_TARGET_OPTIONS(backup_command),
	OPTION_SWITCH(backup_command, admin.json, "json", 0, "print JSON"),
	OPTION_END
};

/* One word is wanted: the file. 0: go on; else the exit status. */
static int one_word(const char *command, int words, struct err *e)
{
	if (words == 1)
		return 0;
	if (words >= 0)
		err_set(e, EINVAL, "it takes one file; `triton help %s` shows how", command);
	fprintf(stderr, "triton %s: %s\n", command, e->msg);
	return 2;
}

/* --- backup --- */

struct where { struct str root; };
static const struct field where_fields[] = { FIELD(1, where, root, "DockerRootDir", FIELD_REQUIRED), FIELD_END };

static int text_at(struct admin *c, const char *dir, const char *name, struct str *out, struct err *e)
{
	return admin_file(c, arena_cstr(&c->arena, arena_printf(&c->arena, "%s/%s", dir, name)), PEM_BYTES, out, e);
}

static int backup_local(struct admin *c, const char *path, struct err *e)
{
	struct backup_head h = { .version = str_of(triton_version), .made.ns = clock_wall_ns() };
	struct where w = { 0 };
	auto_view t = { 0 };
	struct view *v;
	struct str answer;
	const char *dir;
	int64_t revision;
	int rc;

	/* A list is fresh by a majority, or is said to be old: else what was acknowledged anywhere before now is in this node's state when the
	 * answer comes. */
	if (admin_call(c, "GET", STR("/volumes"), STR_NONE, &answer, e) || admin_call(c, "GET", STR("/info"), STR_NONE, &answer, e) ||
	    json_decode(&c->arena, answer, where_fields, &w, e))
		return -1;
	dir = arena_cstr(&c->arena, w.root);
	if (access(arena_printf(&c->arena, "%s/" WORKER_MARKER, dir).p, F_OK) == 0)
		return err_set(e, EPERM, "this node is a worker, and has not the keys that a backup needs; take it on a manager");
	if (text_at(c, dir, "node", &h.node, e) || text_at(c, dir, "ca/cert.pem", &h.ca_cert, e) || text_at(c, dir, "ca/key.pem", &h.ca_key, e))
		return -1;
	h.node = str_trim(h.node);
	v = view_open(arena_cstr(&c->arena, arena_printf(&c->arena, "%s/state", dir)), VIEW_MS, e);
	if (!v)
		return -1;
	rc = view_begin(v, &t, e) || backup_write(&t, path, &c->arena, &h, &revision, e) ? -1 : 0;
	view_end(&t);
	view_close(v);
	return rc;
}

static int backup_remote(struct admin *c, const char *path, struct err *e)
{
	struct arena *a = &c->arena;
	auto_privkey once = { 0 };
	struct backup_export x;
	struct str body, point;
	int rc;

	privkey_generate_p256(a, &once);
	point = hex_encode(a, once.pub.q);
	if (admin_open(c, "POST", STR("/triton/v1/backup"), arena_printf(a, "{\"point\":\"%.*s\"}", STR_ARG(point)), e) ||
	    http_body(&c->http, a, BACKUP_EXPORT_MAX, &body, e) || backup_export_parse(a, body, &x, e) ||
	    unseal(a, &once, x.head.ca_key, &x.head.ca_key, e))
		return -1;
	rc = backup_export_save(&x, path, a, e);
	secret_wipe((char *)x.head.ca_key.p, x.head.ca_key.n);
	return rc;
}

int backup_to(struct admin *c, const char *path, struct err *e)
{
	if (admin_choose(c, e))
		return -1;
	return CLIENT_BUILD || c->as || strcmp(c->run_dir, BACKUP_AGENT_API) == 0 ? backup_remote(c, path, e) : backup_local(c, path, e);
}

/* Through a temporary file, which has no name any more when the reader can block or leave. */
static int backup_to_stdout(struct admin *c, struct err *e)
{
	char dir[] = "/tmp/triton-backup.XXXXXX", chunk[64 << 10];
	auto_fd fd = -1;
	const char *path;
	ssize_t n;

	if (isatty(STDOUT_FILENO))
		return err_set(e, EINVAL, "the output is a terminal; redirect it to a file");
	if (!mkdtemp(dir))
		return err_sys(e, "create %s", dir);
	path = arena_printf(&c->arena, "%s/backup", dir).p;
	if (backup_to(c, path, e) == 0 && (fd = open(path, O_RDONLY | O_CLOEXEC)) < 0)
		err_sys(e, "open %s", path);
	unlink(path);
	rmdir(dir);
	if (fd < 0)
		return -1;
	while ((n = read(fd, chunk, sizeof(chunk))) != 0)
		if (n < 0 || fd_write_all(STDOUT_FILENO, chunk, (size_t)n))
			return err_sys(e, "copy the backup to the output");
	return 0;
}

struct written { struct str file, datacenter; int64_t revision; };
static const struct field written_fields[] = {
	FIELD(1, written, file, "file", 0),
	FIELD(2, written, datacenter, "datacenter", 0),
	FIELD(3, written, revision, "revision", 0),
	FIELD_END
};

static int backup(struct admin *c, const char *path, struct err *e)
{
	struct backup_head h;
	int64_t revision;

	if (strcmp(path, "-") == 0)
		return c->json ? err_set(e, EINVAL, "--json needs the standard output; name a file for the backup") : backup_to_stdout(c, e);
	if (!c->json && tty_confirm_file(path, "the state, with every secret of the data center,", e))
		return -1;
	if (backup_to(c, path, e) || backup_check(path, &c->arena, &h, &revision, e))
		return -1;
	if (c->json) {
		admin_print_json(written_fields, &(struct written){ str_of(path), h.datacenter, revision });
		return 0;
	}
	printf("The state of data center %.*s at revision %lld is in %s. It holds the key of the authority: keep it safe.\n",
	       STR_ARG(h.datacenter), (long long)revision, path);
	puts("Of objects above 1 KiB it has only the names.");
	return 0;
}

/* The verb that this name of a file probably is, or NULL. "lsit" is one, but "last" and "list.1" are not. */
static const char *verb_meant(const char *word)
{
	static const char *const verbs[] = { "schedule", "list", "verify" };

	if (str_lists(STR("show now"), ' ', str_of(word)))
		return "schedule";
	for (size_t i = 0; i < sizeof verbs / sizeof *verbs && !strpbrk(word, "/.-_0123456789"); i++) {
		bool has_other_letters = word[strspn(word, verbs[i])];

		if (likeness(str_of(word), str_of(verbs[i])) >= (has_other_letters ? 80 : 75))
			return verbs[i];
	}
	return NULL;
}

int tool_backup(int argc, char **argv)
{
	struct backup_command c = { .admin = ADMIN_INIT };
	struct err e = { 0 };
	int words = options_parse(backup_options, "backup", argc, argv, &c, &e), rc;
	const char *verb;

	umask(077);
	if (words > 0 && strcmp(argv[1], "schedule") == 0)
		return backup_schedule_command(&c, words - 1, argv + 2);
	if (words >= 0 && (c.check || c.exclusive))
		words = err_set(&e, EINVAL, "--%s goes with `triton backup schedule`", c.check ? "check" : "exclusive");
	if (words >= 0 && (c.off || c.now || c.images))
		words = err_set(&e, EINVAL, "--%s goes with `triton backup schedule`", c.off ? "off" : c.now ? "now" : "restore-images");
	if (words >= 0 && (c.dest || c.key || c.keep || c.every || c.name || c.full || c.volumes ||
	                   (words == 2 && (strcmp(argv[1], "verify") == 0 || strcmp(argv[1], "list") == 0))))
		return CLIENT_BUILD ? admin_finish(&c.admin, "backup", err_set(&e, ENOTSUP, "a backup with data" NEEDS_LINUX), &e)
		                    : backup_data_command(&c, words, argv + 1);
	if (words == 1 && strcmp(argv[1], "status") == 0)
		words = err_set(&e, EINVAL, "`triton status` shows the last backup, and `triton backup schedule` the schedule. "
		                "To write the state to a file of this name, give ./status");
	if (words == 1 && (verb = verb_meant(argv[1])))
		words = err_set(&e, EINVAL, "did you mean `triton backup %s%s`? To write the state to a file of this name, give ./%s", verb,
		                strcmp(verb, "schedule") ? " DEST --key FILE" : "", argv[1]);
	rc = one_word("backup", words, &e);
	if (rc)
		return rc;
	rc = backup(&c.admin, argv[1], &e);
	return admin_finish(&c.admin, "backup", rc, &e);
}

/* --- restore --- */

static int must_be_empty(const char *path, int dir, struct err *e)
{
	int again = openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *d = again < 0 ? NULL : fdopendir(again);
	struct dirent *n;
	bool empty = true;

	if (!d)
		return err_sys(e, "open %s", path);
	while ((n = readdir(d)))
		empty &= strcmp(n->d_name, ".") == 0 || strcmp(n->d_name, "..") == 0 || strcmp(n->d_name, "lost+found") == 0; /* of a new ext4 */
	closedir(d);
	return empty ? 0 : err_set(e, EEXIST, "%s is not empty; restore makes a new data directory (for a surviving node, see `triton help recover`)", path);
}

static int make_dir(int dir, const char *name, struct err *e)
{
	int fd = mkdirat(dir, name, 0700) ? -1 : openat(dir, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	return fd < 0 || fsync(dir) ? err_sys(e, "create %s", name) : fd;
}

/* The certificate comes last: with it the directory belongs to the data center (serve/datadir.h). */
static int authority(int dir, const struct backup_head *h, struct err *e)
{
	auto_fd ca = make_dir(dir, "ca", e);

	return ca < 0 || path_write(ca, "key.pem", h->ca_key, 0600, true, e) || path_write(ca, "cert.pem", h->ca_cert, 0644, true, e) ||
	       fsync(ca) ? -1 : 0;
}

static int identity(struct arena *a, int dir, struct str node, uint64_t server, const struct backup_head *h, struct err *e)
{
	return path_write(dir, "node", arena_printf(a, "%.*s\n", STR_ARG(node)), 0644, true, e) ||
	       path_write(dir, "joined", arena_printf(a, "%llu %.*s %.*s\n", (unsigned long long)server, STR_ARG(h->datacenter), STR_ARG(h->suffix)),
	                  0644, true, e) ? -1 : 0;
}

int restore_from(const char *path, const char *data_dir, struct str data, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str node = rand_hex(&a, 32);
	uint64_t server = (rand_u64() >> 1) | 1;
	struct backup_head h = { 0 };
	int64_t revision;

	if (geteuid())
		return err_set(e, EPERM, "it makes a data directory for triton serve, as root");
	if (backup_check(path, &a, &h, &revision, e))
		return -1;
	if (mkdir(data_dir, 0711) && errno != EEXIST)
		return err_sys(e, "create %s", data_dir);
	auto_fd dir = open(data_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (dir < 0)
		return err_sys(e, "open %s", data_dir);
	if (must_be_empty(data_dir, dir, e))
		return -1;
	auto_fd state = make_dir(dir, "state", e);
	auto_fd log = state < 0 ? -1 : make_dir(state, "log", e);

	if (log < 0 || backup_restore(path, arena_cstr(&a, arena_printf(&a, "%s/state/log", data_dir)), server, node, data, e) ||
	    identity(&a, dir, node, server, &h, e) || authority(dir, &h, e) || fsync(dir))
		return err_wrap(e, "%s is half made; remove it", data_dir);
	printf("%s holds data center %.*s as it was at revision %lld. Start it: triton serve --data-dir %s\n", data_dir,
	       STR_ARG(h.datacenter), (long long)revision, data_dir);
	if (!data.n)
		puts("If it had objects, then run `triton storage adopt OLD_DATA_DIR` for each old disk.");
	return 0;
}

int tool_restore(int argc, char **argv)
{
	struct backup_command c = { .admin = ADMIN_INIT };
	struct err e = { 0 };
	int words = options_parse(restore_options, "restore", argc, argv, &c, &e), rc;

	if (words >= 0 && (c.dest || c.key || c.name || c.admin.as || c.admin.run_dir || c.volume || c.objects || c.to ||
	                   c.admin.force || c.admin.json || (words == 1 && backup_is_dest(argv[1]))))
		return restore_data_command(&c, words, argv + 1);
	rc = one_word("restore", words, &e);
	if (rc)
		return rc;
	rc = restore_from(argv[1], c.data_dir ?: RESTORE_DATA_DIR, STR_NONE, &e);
	if (rc)
		fprintf(stderr, "triton restore: %s\n", e.msg);
	return rc ? 1 : 0;
}
