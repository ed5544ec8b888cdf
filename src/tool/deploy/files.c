/* Decides what each bind, secret and config becomes, and reads it from this machine. */
#include "tool/deploy/deploy.h"

#include "base/find.h"
#include "base/pattern.h"
#include "codec/crypto/sha256.h"
#include "model/secret.h"
#include "os/path.h"
#include "tool/docker_command.h"
#include "tool/sync.h"
#include "volume/sync/walk.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>

/* Bound files leave half of a service's limits to its secrets and configs. */
#define BOUND_FILES_MAX (SECRET_FILES_MAX / 2)
#define BOUND_BYTES_MAX (SECRET_FILES_BYTES_MAX / 2)

/* The files of a database belong together, so none is ever mixed with those of another copy. */
#define DATABASE_FILES \
	"*.db *.sqlite *.sqlite3 *.db3 *.duckdb *.mdb *.rdb *.aof *-wal *-shm *-journal"
#define DATABASE_MARKERS \
	"PG_VERSION ibdata1 aria_log_control WiredTiger CURRENT appendonlydir node.lock"

struct survey {
	struct deploy *d;
	struct str ignored;
	struct json *unresolved;
	int64_t bound_files, bound_bytes; /* of the service at hand */
};

static bool is_within(const char *path, const char *top)
{
	size_t n = strlen(top);

	return strncmp(path, top, n) == 0 && (n == 1 || !path[n] || path[n] == '/');
}

/* "./conf", "../shared" or ".", which is the same on every laptop. */
static const char *relative_path(struct deploy *d, const char *path)
{
	char *top = arena_cstr(d->a, str_of(d->directory[1] ? d->directory : ""));
	const char *up = ".";

	while (!is_within(path, top)) {
		*strrchr(top, '/') = 0;
		up = up[1] ? arena_printf(d->a, "../%s", up).p : "..";
	}
	return arena_printf(d->a, "%s%s", up, path + strlen(top)).p;
}

/* --- secrets and configs --- */

static int content_name(struct deploy *d, struct source_file *s, const char *called, struct err *e)
{
	char *name = arena_cstr(d->a, arena_printf(d->a, "%s_%s", d->project.name, called));
	struct str digest = sha256_hex(d->a, s->bytes);
	const struct json *answer =
		deploy_send(d, "POST", STR("/triton/v1/secrets/fingerprint"),
	                    json_make(d->a, "{'data':'%s %s %d %.*s'}", d->project.name, called,
	                              s->is_template, STR_ARG(digest)),
	                    e);

	if (!answer)
		return -1;
	for (char *c = name; *c; c++)
		if (!str_name_char(*c, false))
			*c = '-';
	s->name = arena_printf(d->a, "%.*s.%.12s", SECRET_NAME_MAX - 13, name,
	                       json_text(answer, "fingerprint"))
	                  .p;
	return 0;
}

static int content_read(struct deploy *d, struct source_file *s, const char *path, struct err *e)
{
	auto_fd fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return err_sys(e, "cannot read %s", path);
	return read_to_end(d->a, fd, CONFIG_BYTES_MAX, &s->bytes, e) ? err_wrap(e, "%s", path) : 0;
}

/* --- directories --- */

struct listing {
	struct deploy *d;
	struct source_file *source;
	struct sha256 sum;
	const char *database; /* the last one found */
	size_t files;
};

static bool is_database(const char *path, uint32_t mode)
{
	struct str rest = S_ISDIR(mode) ? STR(DATABASE_MARKERS) : STR(DATABASE_FILES), word;
	auto_arena a = ARENA_INIT;

	while (str_next(&rest, ' ', &word))
		if (S_ISDIR(mode)
		            ? access(arena_printf(&a, "%s/%.*s", path, STR_ARG(word)).p, F_OK) == 0
		            : str_glob(word, str_of(strrchr(path, '/') + 1)))
			return true;
	return false;
}

static struct str sum_hex(struct arena *a, const struct sha256 *sum)
{
	char digest[DIGEST_TEXT + 1];

	sha256_digest(sum, digest);
	return arena_str(a, digest_hex(str_of(digest)));
}

static int digest_take(struct arena *a, struct sync_message *file, struct err *e)
{
	auto_fd fd = open(file->path.p, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	char chunk[64 << 10];
	struct sha256 sum;
	ssize_t n = -1;

	sha256_init(&sum);
	while (fd >= 0 && (n = fd_read_full(fd, chunk, sizeof chunk)) > 0)
		sha256_add(&sum, chunk, (size_t)n);
	if (n < 0)
		return err_sys(e, "cannot read %.*s", STR_ARG(file->path));
	file->digest = sum_hex(a, &sum);
	return 0;
}

/* The hash leaves out what differs between two checkouts: times, owners and the umask. */
static int entry_add(void *ctx, const struct sync_message *found, struct err *e)
{
	struct listing *l = ctx;
	struct folder *folder = l->source->folder;
	struct sync_message entry = *found;
	struct arena *a = l->d->a;
	struct str line;

	entry.path = arena_str(a, entry.path);
	entry.data = arena_str(a, entry.data);
	if (l->source->kind == SOURCE_LIVE &&
	    !(l->database && is_within(entry.path.p, l->database)))
		l->database = is_database(entry.path.p, entry.mode) ? entry.path.p : NULL;
	if (l->database == entry.path.p)
		note(&l->d->findings,
		     "%s looks like a database, so it is sent only if the data center has no data "
		     "there yet",
		     relative_path(l->d, l->database));
	if (l->database) {
		ARENA_APPEND(a, &folder->databases, entry);
		return 0;
	}
	if (S_ISREG(entry.mode) && digest_take(a, &entry, e))
		return -1;
	line = arena_printf(a, "%o %.*s %zu %.*s%s", entry.mode & (S_IFMT | 0755),
	                    STR_ARG(entry.digest), entry.data.n, STR_ARG(entry.data),
	                    entry.path.p + folder->path.n);
	sha256_add(&l->sum, line.p, line.n + 1);
	l->files += !S_ISDIR(entry.mode) || folder->versioned.n;
	ARENA_APPEND(a, &folder->versioned, entry);
	return 0;
}

static int folder_read(struct survey *v, struct source_file *s, const char *path, struct err *e)
{
	struct listing l = { .d = v->d, .source = s };
	struct sync_walk walk = {
		.root = str_of(path), .excludes = STR("**/.git"), .each = entry_add, .ctx = &l
	};
	char real[PATH_MAX];

	if (is_within(path, v->d->directory)) {
		walk.base = str_of(v->d->directory);
		walk.excludes = v->ignored;
	}
	s->folder = arena_new(v->d->a, struct folder);
	s->folder->path = walk.root;
	sha256_init(&l.sum);
	if (!realpath(path, real))
		return err_sys(e, "cannot read %s", path);
	if (sync_walk(&walk, AT_FDCWD, real, e))
		return -1;
	if (!s->folder->versioned.n && !s->folder->databases.n)
		return err_set(e, EINVAL, "%s is neither a file nor a directory", path);
	if (l.files || s->kind == SOURCE_VERSION)
		s->version = tree_version_path(v->d, s->shown, sum_hex(v->d->a, &l.sum).p);
	if (s->kind == SOURCE_VERSION)
		s->name = s->version;
	return 0;
}

/* --- binds --- */

/* Returns 1 if the path is in the project's directory or the file names it by "..", 0, or -1.
 * Nothing else leaves this machine: /etc or ~/.ssh in a file mean those of a server. */
static int is_of_project(struct survey *v, const char *key, const struct json *bind, struct err *e)
{
	const struct json *volumes;

	if (is_within(json_text(bind, "source"), v->d->directory))
		return 1;
	if (!v->unresolved && !(v->unresolved = compose_read_unresolved(v->d, e)))
		return -1;
	volumes = json_at(json_member(json_at(v->unresolved, "services"), key), "volumes");
	return *json_text(json_find(volumes, "target", json_text(bind, "target")), "source") == '.';
}

/* Whether a container can write to the path or below it. With `through_parent`, only by a bind of a
 * directory above it. */
static bool is_writable(struct deploy *d, const char *path, bool through_parent)
{
	JSON_EACH (service, json_at(d->project.compose, "services")) {
		JSON_EACH (bind, json_at(service, "volumes")) {
			const char *other = json_text(bind, "source");

			if (json_is(bind, "type", "bind") && !json_has(bind, "read_only") &&
			    (is_within(other, path) ? !through_parent : is_within(path, other)))
				return true;
		}
	}
	return false;
}

static bool is_data(struct deploy *d, const char *path, const struct stat *st)
{
	return is_writable(d, path,
	                   S_ISREG(st->st_mode) && st->st_size && !is_database(path, st->st_mode));
}

/* A file that everybody may read belongs to root, so that it is the same from every laptop. */
static int bound_file_read(struct survey *v, struct source_file *s, const struct stat *st,
                           struct err *e)
{
	s->kind = st->st_mode & S_IROTH ? SOURCE_CONFIG : SOURCE_SECRET;
	s->mode = st->st_mode & 0755;
	if (s->kind == SOURCE_SECRET) {
		s->uid = st->st_uid;
		s->gid = st->st_gid;
	}
	v->bound_files++;
	v->bound_bytes += st->st_size;
	return content_read(v->d, s, s->key.p, e)
	               ?: content_name(v->d, s, strrchr(s->key.p, '/') + 1, e);
}

static int bind_read(struct survey *v, struct source_file *s, struct err *e)
{
	const char *path = s->key.p;
	struct deploy *d = v->d;
	struct stat st;
	int live;

	if (tree_open(d, e))
		return -1;
	s->kind = SOURCE_LIVE;
	s->shown = relative_path(d, path);
	s->name = tree_live_path(d, s->shown);
	if (s->shown[1] == '/' && pattern_ignored(v->ignored, str_of(s->shown + 2)))
		return 0;
	if (stat(path, &st)) {
		if (errno != ENOENT)
			return err_sys(e, "cannot read %s", path);
		note(&d->findings,
		     "%s is not on this machine, so it is a directory of the data center alone",
		     s->shown);
		return 0;
	}
	live = is_data(d, path, &st) ? 1 : tree_is_written(d, s->name, e);
	if (live < 0)
		return -1;
	if (!live && S_ISREG(st.st_mode) && st.st_size && st.st_size <= SECRET_BYTES_MAX &&
	    v->bound_files < BOUND_FILES_MAX && v->bound_bytes + st.st_size <= BOUND_BYTES_MAX)
		return bound_file_read(v, s, &st, e);
	if (!live && !is_writable(d, path, false))
		s->kind = SOURCE_VERSION;
	return folder_read(v, s, path, e);
}

/* A volume with `o: bind` is another way to write a bind. */
static void bound_volume_convert(struct deploy *d, struct json *mount)
{
	const struct json *volume =
		json_member(json_at(d->project.compose, "volumes"), json_text(mount, "source"));
	const char *device = json_text(volume, "driver_opts/device");
	struct err ignored;
	struct str path;

	if (*device == '.') /* Compose resolves it only if the file names the driver */
		device = arena_printf(d->a, "%s/%s", d->directory, device).p;
	if (!json_is(mount, "type", "volume") || !json_is(volume, "driver_opts/o", "bind") ||
	    *device != '/' ||
	    sync_absolute(d->a,
	                  arena_printf(d->a, "%s/%s", device, json_text(mount, "volume/subpath")).p,
	                  &path, &ignored) ||
	    !is_within(arena_cstr(d->a, path), d->directory))
		return;
	json_set(d->a, mount, "type", json_string(d->a, "bind"));
	json_set(d->a, mount, "source", json_string(d->a, arena_cstr(d->a, path)));
}

static int bind_survey(struct survey *v, const char *key, const struct json *bind, struct err *e)
{
	const char *path = json_text(bind, "source");
	struct source_file s = { .key = str_of(path), .shown = path, .name = path };
	struct err why;
	int ours;

	if (*path != '/' || FIND_BY(&v->d->project.sources, key, s.key))
		return 0;
	if ((ours = is_of_project(v, key, bind, e)) < 0)
		return -1;
	if (ours && bind_read(v, &s, &why))
		refuse(&v->d->findings, "%s: %s%s", key, why.msg,
		       why.code == EACCES ? "; to leave it out, list it in .tritonignore" : "");
	ARENA_APPEND(v->d->a, &v->d->project.sources, s);
	return 0;
}

/* --- the file's secrets and configs --- */

/* A file that cannot be a secret or config, such as an empty one, is bound as Compose binds it. */
static int definition_read(struct survey *v, struct source_file *s, const struct json *it,
                           struct err *e)
{
	const char *file = json_text(it, "file"), *text = json_text(it, "content");
	const char *variable = json_text(it, "environment");
	int most = s->kind == SOURCE_SECRET ? SECRET_BYTES_MAX : CONFIG_BYTES_MAX;
	struct stat st;

	if (*file && stat(file, &st) == 0) {
		s->mode |= st.st_mode & 0111;
		if (!S_ISREG(st.st_mode) || !st.st_size || st.st_size > most) {
			s->kind = SOURCE_VERSION;
			return tree_open(v->d, e) ?: folder_read(v, s, file, e);
		}
	}
	if (*variable && compose_variable(v->d, variable, &text, e))
		return -1;
	s->bytes = str_of(text);
	if (*file && content_read(v->d, s, file, e))
		return -1;
	if (!s->bytes.n && *variable)
		return err_set(e, EINVAL, "the variable %s is empty; set it here or in .env",
		               variable);
	if (!s->bytes.n || s->bytes.n > (size_t)most)
		return err_set(e, EINVAL, "it must have 1 to %d bytes; use `file` instead", most);
	return content_name(v->d, s, it->name, e);
}

static int external_find(struct deploy *d, const char *noun, const char *name, struct err *e)
{
	struct str target = target_filtered(d->a, arena_printf(d->a, "/%ss", noun).p,
	                                    json_format(d->a, "{'names':['%s']}", name));
	const struct json *found = deploy_get(d, d->a, target, e);

	if (found && !found->first)
		return err_set(e, ENOENT,
		               "it is external, and missing; run `docker %s create %s FILE`", noun,
		               name);
	return found ? 0 : -1;
}

static void reference_survey(struct survey *v, enum source_kind kind, const struct json *ref)
{
	const char *noun = kind == SOURCE_SECRET ? "secret" : "config";
	struct deploy *d = v->d;
	struct str key = arena_printf(d->a, "%ss/%s", noun, json_text(ref, "source"));
	const struct json *it = json_at(d->project.compose, key.p);
	struct source_file s = { .key = key,
		                 .kind = kind,
		                 .shown = key.p,
		                 .name = json_text(it, "name"),
		                 .mode = 0444,
		                 .is_template = json_has(it, "template_driver") };
	struct err why;

	if (FIND_BY(&d->project.sources, key, key))
		return;
	if (json_has(it, "external") ? external_find(d, noun, s.name, &why)
	                             : definition_read(v, &s, it, &why))
		refuse(&d->findings, "%s %s: %s", noun, json_text(ref, "source"), why.msg);
	else
		ARENA_APPEND(d->a, &d->project.sources, s);
}

int files_survey(struct deploy *d, struct err *e)
{
	struct survey v = { .d = d };

	if (sync_read_ignored(d->a, d->directory, &v.ignored, e))
		return -1;
	v.ignored = arena_printf(d->a, "**/.git\n%.*s", STR_ARG(v.ignored));
	JSON_EACH (service, json_at(d->project.compose, "services"))
		JSON_EACH (mount, json_at(service, "volumes"))
			bound_volume_convert(d, mount);
	JSON_EACH (service, json_at(d->project.compose, "services")) {
		v.bound_files = v.bound_bytes = 0;
		JSON_EACH (bind, json_at(service, "volumes"))
			if (json_is(bind, "type", "bind") &&
			    bind_survey(&v, service->name, bind, e))
				return -1;
		JSON_EACH (ref, json_at(service, "secrets"))
			reference_survey(&v, SOURCE_SECRET, ref);
		JSON_EACH (ref, json_at(service, "configs"))
			reference_survey(&v, SOURCE_CONFIG, ref);
	}
	sync_disconnect(&d->tree.stream);
	return 0;
}
