/* Decides what each bind, secret and config becomes, and reads it from this machine. */
#include "tool/deploy/folder.h"

#include "base/find.h"
#include "codec/crypto/sha256.h"
#include "image/change.h"
#include "model/service/secret.h"
#include "model/volume/binds.h"
#include "os/path.h"
#include "tool/docker_command.h"
#include "tool/volume/sync.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>

/* Bound files leave half of a service's limits to its secrets and configs. */
#define BOUND_FILES_MAX (SECRET_FILES_MAX / 2)
#define BOUND_BYTES_MAX (SECRET_FILES_BYTES_MAX / 2)

struct survey {
	struct deploy *d;
	const char *key; /* of the service at hand */
	struct json *unresolved;
	int64_t bound_files, bound_bytes; /* likewise */
};

const char *path_relative(struct deploy *d, const char *path)
{
	char *top = arena_cstr(d->a, str_of(d->directory[1] ? d->directory : ""));
	const char *up = ".";

	while (!path_is_within(path, top)) {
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
		remote_send(&d->dc, "POST", STR("/triton/v1/secrets/fingerprint"),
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

/* --- what the services have now --- */

/* The mount, secret or config that the service has at this path, or NULL. */
static const struct json *present_at(const struct survey *v, const char *target)
{
	const struct json *spec = stack_last_spec(&v->d->dc.stack, v->key);
	bool above;

	target = arena_cstr(v->d->a,
	                    path_clean(v->d->a, arena_printf(v->d->a, "/%s", target), &above));
	return json_find(json_at(spec, CONTAINER "Mounts"), "Target", target)
	       ?: json_find(json_at(spec, CONTAINER "Secrets"), "File/Name", target)
	       ?: json_find(json_at(spec, CONTAINER "Configs"), "File/Name", target);
}

/* The version that it is, or NULL. */
static const char *version_of(struct deploy *d, const struct json *mount)
{
	struct str source = str_of(json_text(mount, "Source"));

	if (json_is(mount, "ImageOptions/Subpath", VERSION_TOP) && digest_is(source))
		return version_path(d, digest_hex(source));
	return path_is_within(source.p, tree_path(&d->dc, "/versions").p) ? source.p : NULL;
}

bool outside_note(struct deploy *d, const struct source_file *s, const char *path)
{
	char top[PATH_MAX], real[PATH_MAX];

	if (!realpath(d->directory, top) || !realpath(path, real))
		return true;
	if (str_lists(str_of(real + (path_is_within(real, top) ? strlen(top) : 0)), '/',
	              STR(".git")))
		return false;
	if (!path_is_within(real, top))
		note(&d->findings, "%s is sent from outside the folder: %s", s->shown, real);
	return true;
}

/* --- binds --- */

/* Returns 1 if the path is in the project's directory or the file names it by "..", 0, or -1.
 * Nothing else leaves this machine: /etc or ~/.ssh in a file mean those of a server. */
static int is_of_project(struct survey *v, const char *key, const struct json *bind, struct err *e)
{
	const struct json *volumes;

	if (path_is_within(json_text(bind, "source"), v->d->directory))
		return 1;
	if (!v->unresolved && !(v->unresolved = compose_read_unresolved(v->d, e)))
		return -1;
	volumes = json_at(json_member(json_at(v->unresolved, "services"), key), "volumes");
	return *json_text(json_find(volumes, "target", json_text(bind, "target")), "source") == '.';
}

static bool any_writes(const struct json *services, const char *path, bool through_parent)
{
	JSON_EACH (service, services) {
		JSON_EACH (bind, json_at(service, "volumes")) {
			const char *other = json_text(bind, "source");

			if (json_is(bind, "type", "bind") && !json_has(bind, "read_only") &&
			    (path_is_within(other, path) ? !through_parent
			                                 : path_is_within(path, other)))
				return true;
		}
	}
	return false;
}

/* Whether a container can write to the path or below it. With `through_parent`, only by a bind of a
 * directory above it. */
static bool is_writable(struct deploy *d, const char *path, bool through_parent)
{
	return any_writes(json_at(d->project.compose, "services"), path, through_parent) ||
	       any_writes(d->tools, path, through_parent);
}

static bool is_data(struct deploy *d, const char *path, const struct stat *st)
{
	return is_writable(d, path,
	                   S_ISREG(st->st_mode) && st->st_size &&
	                           !path_is_database(path, st->st_mode));
}

/* A file that everybody may read belongs to root, so that it is the same from every laptop. */
static void mode_take(struct source_file *s, const struct stat *st)
{
	s->mode = st->st_mode & 0755;
	if (!(st->st_mode & S_IROTH) && st->st_uid <= UINT16_MAX) {
		s->uid = st->st_uid;
		s->gid = st->st_gid <= UINT16_MAX ? st->st_gid : 0;
	}
}

/* It becomes a secret, since every user who may look at the account can read a config. */
static int bound_file_read(struct survey *v, struct source_file *s, const struct stat *st,
                           struct err *e)
{
	s->kind = SOURCE_SECRET;
	s->version = NULL;
	mode_take(s, st);
	v->bound_files++;
	v->bound_bytes += st->st_size;
	return content_read(v->d, s, s->key.p, e)
	               ?: content_name(v->d, s, strrchr(s->key.p, '/') + 1, e);
}

static int bind_miss(struct deploy *d, const struct source_file *s, const struct json *present,
                     struct err *e)
{
	if ((json_at(present, "File") || version_of(d, present)) && !d->prune)
		return err_set(
			e, ENOENT,
			"%s is not on this machine, but the last deploy had it; bring it, or "
			"add --prune to have an empty directory in its place",
			s->shown);
	if (json_is(present, "Source", s->name))
		note(&d->findings,
		     "%s is not on this machine; the server keeps what the plan does not delete",
		     s->shown);
	else
		note(&d->findings,
		     "%s is not on this machine, so it is a directory of the data center alone",
		     s->shown);
	return 0;
}

static bool fits_a_secret(const struct survey *v, const struct stat *st)
{
	return S_ISREG(st->st_mode) && st->st_size && st->st_size <= SECRET_BYTES_MAX &&
	       v->bound_files < BOUND_FILES_MAX && v->bound_bytes + st->st_size <= BOUND_BYTES_MAX;
}

/* What a container has written stays data, also once its bind is read-only. */
static int bind_read(struct survey *v, struct source_file *s, const struct json *present,
                     struct err *e)
{
	const char *path = s->key.p;
	struct deploy *d = v->d;
	struct str excludes, base;
	struct stat st;
	int writers;

	if (tree_open(d, e) || ignored_read(d, path, &excludes, &base, e))
		return -1;
	s->kind = SOURCE_LIVE;
	s->shown = path_relative(d, path);
	s->name = tree_live_path(d, s->shown);
	s->version = stack_version_at(d->a, &d->dc.stack, s->name);
	if (is_ignored(excludes, base, s->key) || !outside_note(d, s, path))
		return 0;
	if (stat(path, &st))
		return errno == ENOENT ? bind_miss(d, s, present, e)
		                       : err_sys(e, "cannot read %s", path);
	writers = is_data(d, path, &st) ? 1 << WRITER_CONTAINER
	                                : tree_writers(d, tree_source_path(d, s->name), e);
	if (writers < 0)
		return -1;
	if (writers & 1 << WRITER_CONTAINER)
		return folder_list(d, s, path, e);
	s->is_pristine = deploy_has_tree(d) && is_writable(d, path, false);
	if (!s->is_pristine && fits_a_secret(v, &st))
		return bound_file_read(v, s, &st, e);
	if (!is_writable(d, path, false)) {
		s->kind = SOURCE_VERSION;
		s->version = version_of(d, present);
	}
	return folder_list(d, s, path, e);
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
	    !path_is_within(arena_cstr(d->a, path), d->directory))
		return;
	json_set(d->a, mount, "type", json_string(d->a, "bind"));
	json_set(d->a, mount, "source", json_string(d->a, arena_cstr(d->a, path)));
}

static void failure_refuse(struct deploy *d, const char *subject, const struct err *why)
{
	refuse(&d->findings, "%s: %s%s", subject, why->msg,
	       why->code == EACCES ? "; to leave it out, list it in .tritonignore" : "");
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
	if (ours && bind_read(v, &s, present_at(v, json_text(bind, "target")), &why)) {
		failure_refuse(v->d, key, &why);
		s.kind = SOURCE_LIVE;
	} else if (s.kind == SOURCE_LIVE && !deploy_has_tree(v->d)) {
		refuse(&v->d->findings,
		       "%s: an operator's account has no place for the data of %s; add :ro, or use "
		       "an ordinary account (`triton account add`)",
		       key, s.shown);
	}
	ARENA_APPEND(v->d->a, &v->d->project.sources, s);
	return 0;
}

/* --- the file's secrets and configs --- */

/* A CI job writes an empty file, or an empty line, where its secret is missing. */
static int emptied_check(struct deploy *d, const struct source_file *s, const char *file,
                         const struct json *present, struct err *e)
{
	bool is_blank = !s->bytes.n || str_is(s->bytes, "\n") || str_is(s->bytes, "\r\n");

	if (d->prune || !is_blank || !json_has(present, "SecretName") ||
	    json_is(present, "SecretName", s->name))
		return 0;
	return err_set(e, EINVAL,
	               "%s is empty here, and the last deploy had a value; fill it, or add --prune "
	               "to do without",
	               path_relative(d, file));
}

/* A file that cannot be a secret or config, such as an empty one, is bound as Compose binds it. */
static int definition_read(struct survey *v, struct source_file *s, const struct json *it,
                           const struct json *present, struct err *e)
{
	const char *file = json_text(it, "file"), *text = json_text(it, "content");
	const char *variable = json_text(it, "environment");
	int most = s->kind == SOURCE_SECRET ? SECRET_BYTES_MAX : CONFIG_BYTES_MAX;
	struct stat st;

	if (*file && stat(file, &st) == 0) {
		if (!outside_note(v->d, s, file))
			return err_set(e, EINVAL, "%s is in .git, which is never sent", file);
		/* A deploy of 0.6.0 has let everybody read it, and the program may rely on that. */
		if ((json_int(present, "File/Mode") & 0666) == 0444)
			s->mode |= st.st_mode & 0111;
		else
			mode_take(s, &st);
		if (S_ISREG(st.st_mode) && !st.st_size && emptied_check(v->d, s, file, present, e))
			return -1;
		if (!S_ISREG(st.st_mode) || !st.st_size || st.st_size > most) {
			s->kind = SOURCE_VERSION;
			s->version = version_of(v->d, present);
			return folder_list(v->d, s, file, e);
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
	if (content_name(v->d, s, it->name, e))
		return -1;
	return *file ? emptied_check(v->d, s, file, present, e) : 0;
}

static int external_find(struct deploy *d, const char *noun, const char *name, struct err *e)
{
	struct str target = target_filtered(d->a, arena_printf(d->a, "/%ss", noun).p,
	                                    json_format(d->a, "{'names':['%s']}", name));
	const struct json *found = remote_get(&d->dc, d->a, target, e);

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
	const char *target = json_text(ref, json_has(ref, "target") ? "target" : "source");
	struct source_file s = { .key = key,
		                 .kind = kind,
		                 .shown = key.p,
		                 .name = json_text(it, "name"),
		                 .mode = 0444,
		                 .is_template = json_has(it, "template_driver") };
	struct err why;

	if (FIND_BY(&d->project.sources, key, key))
		return;
	if (kind == SOURCE_SECRET && *target != '/')
		target = arena_printf(d->a, "/run/secrets/%s", target).p;
	if (json_has(it, "external") ? external_find(d, noun, s.name, &why)
	                             : definition_read(v, &s, it, present_at(v, target), &why))
		refuse(&d->findings, "%s %s: %s", noun, json_text(ref, "source"), why.msg);
	else
		ARENA_APPEND(d->a, &d->project.sources, s);
}

int files_survey(struct deploy *d, struct err *e)
{
	struct survey v = { .d = d };

	tools_find(d);
	JSON_EACH (service, json_at(d->project.compose, "services"))
		JSON_EACH (mount, json_at(service, "volumes"))
			bound_volume_convert(d, mount);
	JSON_EACH (service, json_at(d->project.compose, "services")) {
		if (!project_deploys(&d->project, service->name))
			continue;
		v.key = service->name;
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
	if (tools_survey(d, e) || origin_survey(d, e))
		return -1;
	sync_disconnect(&d->dc.tree);
	return 0;
}

/* --- comparing --- */

static void comparison_end(struct deploy *d)
{
	sync_disconnect(&d->dc.tree);
	for (size_t i = 0; i < d->overwrites.n; i++)
		if (!strs_has(&d->overwritten, d->overwrites.v[i]))
			refuse(&d->findings,
			       "--overwrite %s names no file of a writable bind that is sent",
			       shell_quote(d->a, d->overwrites.v[i]).p);
}

void files_compare(struct deploy *d)
{
	struct err why;

	owners_choose(d);
	for (size_t i = 0; i < d->project.sources.n; i++) {
		struct source_file *s = &d->project.sources.v[i];

		if (!s->folder)
			continue;
		if (folder_compare(d, s, &why)) {
			failure_refuse(d, s->shown, &why);
			continue;
		}
		folder_report(d, s->folder);
		if (s->kind == SOURCE_LIVE && (!s->tool || tool_source_is_due(s)))
			ARENA_APPEND(d->a, &d->checkouts, s->folder);
	}
	if (project_wants_volume(d))
		d->dc.stack.bound_volume = project_volume_name(d->a, str_of(d->project.name)).p;
	comparison_end(d);
}

/* Going back deletes what a deploy from the folder of that release would. */
static int version_compare(struct deploy *d, const char *live, const char *version, struct err *e)
{
	struct folder *f = arena_new(d->a, struct folder);

	for (size_t i = 0; i < d->checkouts.n; i++)
		if (strcmp(d->checkouts.v[i]->live, live) == 0)
			return 0;
	*f = (struct folder){ .live = live,
		              .version = version,
		              .rules = { .prune = d->prune, .folder = d->folder_id } };
	if (!d->dc.history.state.record.operation)
		f->present = stack_version_at(d->a, &d->dc.stack, live);
	ARENA_APPEND(d->a, &d->checkouts, f);
	if (tree_open(d, e) || folder_read_version(&d->dc, f, e))
		return -1;
	folder_limit_to_present(f);
	overwrites_mark(d, f);
	files_merge(&f->files, &f->rules);
	folder_report(d, f);
	return 0;
}

/* A path that was empty in that release has no version, so only its mount names it. */
void files_compare_release(struct deploy *d, const struct json *release)
{
	struct err why;

	JSON_EACH (spec, release)
		JSON_EACH (version, spec_versions(d->a, spec))
			if (version_compare(d, version->name, version->text, &why))
				failure_refuse(d, spec_key(spec), &why);
	JSON_EACH (spec, release)
		JSON_EACH (mount, json_at(spec, CONTAINER "Mounts"))
			if (stack_version_at(d->a, &d->dc.stack, json_text(mount, "Source")) &&
			    version_compare(d, json_text(mount, "Source"), NULL, &why))
				failure_refuse(d, spec_key(spec), &why);
	comparison_end(d);
}
