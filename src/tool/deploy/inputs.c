/* A release remembers how its folder was read, so that the next deploy reads the same, and stops
 * where it would lose something. Its inputs are an object:
 *
 *     file, env-file, profile    the values of those flags; OUTSIDE for a path outside the folder
 *     host                       the same, which only a failed first deploy leaves to the next
 *     later-host                 those of services that a deploy has left out (subset.c)
 *     publish, unpublish         the ports that those flags have named last (ports.c)
 *     kept-ports                 those that have been open since before a deploy chose among them
 *     public                     true for a copy without a password (copy_password.c)
 *     variables                  the names that its env files have defined, never their values
 *     folder                     a number that tells this very directory from any copy of it
 *     data                       for each writable bind of the latest folders, its path in the tree
 *                                (api/project/folder_binds.h)
 *
 * Whoever may deploy has written them, so no path that is read may lead out of the folder. */
#include "tool/deploy/deploy.h"

#include "base/scan.h"
#include "codec/text.h"
#include "os/fd.h"
#include "tool/docker_command.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>

#ifndef __APPLE__
#include <sys/syscall.h>
#endif

#define OUTSIDE      ""
#define NO_FILE      "/dev/null"
#define ENV_FILE_MAX (1 << 20)
#define DATA_MAX     (8 << 10) /* bytes of paths in `data` */

/* --- the folder --- */

/* A new clone may get the path and the inode of the one before, but not its time of birth. Where
 * that is unknown, the time of the last change makes a folder seem new too often, which is safe. */
static struct timespec birth_of(const char *path, const struct stat *st)
{
#ifdef __APPLE__
	(void)path;
	return st->st_birthtimespec;
#else
	const uint32_t birth_time = 0x800;
	struct { /* struct statx, which only some versions of musl have */
		uint32_t mask, before[19];
		int64_t seconds;
		uint32_t ns, after[41];
	} x;

	if (syscall(SYS_statx, AT_FDCWD, path, 0, birth_time, &x) || !(x.mask & birth_time))
		return st->st_ctim;
	return (struct timespec){ x.seconds, x.ns };
#endif
}

static uint32_t folder_identify(struct deploy *d)
{
	struct timespec born;
	struct stat st;
	struct str facts;

	if (stat(d->directory, &st))
		return 0;
	born = birth_of(d->directory, &st);
	facts = arena_printf(d->a, "%llu %lld.%ld", (unsigned long long)st.st_ino,
	                     (long long)born.tv_sec, born.tv_nsec);
	return (uint32_t)strtoull(short_hash(d->a, facts), NULL, 16);
}

/* The path from the working directory, after links are resolved, or OUTSIDE. */
static const char *path_inside(struct deploy *d, const char *path)
{
	char top[PATH_MAX], real[PATH_MAX];

	if (strcmp(path, NO_FILE) == 0)
		return NO_FILE;
	if (!realpath(d->top, top) || !realpath(path, real) || !top[1] ||
	    !path_is_within(real, top))
		return OUTSIDE;
	return arena_cstr(d->a, str_drop(str_of(real), strlen(top) + 1));
}

/* --- the flags of the last deploy --- */

static const struct json *last_inputs(const struct deploy *d)
{
	return d->dc.history.inputs;
}

/* Returns what is wrong with one of the paths, or NULL. */
static const char *paths_recall(struct deploy *d, const char *flag, struct strs *out)
{
	const char *lacking = NULL;

	JSON_EACH (it, json_at(last_inputs(d), flag)) {
		const char *path = strcmp(d->top, ".") == 0 || strcmp(it->text, NO_FILE) == 0
		                           ? it->text
		                           : arena_printf(d->a, "%s/%s", d->top, it->text).p;

		if (*it->text && strcmp(path, "-") != 0 && *path_inside(d, path))
			strs_add(d->a, out, str_of(path));
		else
			lacking = *it->text ? it->text : "a file outside the folder";
	}
	return lacking;
}

static void flags_describe(struct arena *a, const char *flag, struct strs values, struct strs *out)
{
	for (size_t i = 0; i < values.n; i++)
		strs_add(a, out, arena_printf(a, "%s %s", flag, shell_quote(a, values.v[i]).p));
}

/* A failed first deploy may not have created the services that would remember them. */
static void hosts_recall(struct deploy *d)
{
	struct strs all = { 0 };
	struct str name, target, service, port;

	if (d->dc.history.state.record.current || d->dc.history.former || d->copy.source)
		return;
	JSON_EACH (flag, json_at(last_inputs(d), "host")) {
		str_cut(str_of(flag->text), '=', &name, &target);
		str_cut(target, ':', &service, &port);
		if (!strs_has(&d->project.hosts, str_of(flag->text)) &&
		    json_member(json_at(d->project.compose, "services"), arena_cstr(d->a, service)))
			strs_add(d->a, &all, str_of(flag->text));
	}
	for (size_t i = 0; i < d->project.hosts.n; i++)
		strs_add(d->a, &all, d->project.hosts.v[i]);
	d->project.hosts = all;
}

/* An env file that is gone must not give way to .env, which may have another copy's secrets. */
int inputs_recall(struct deploy *d, struct err *e)
{
	struct strs used = { 0 };
	const char *lacking;

	if (!d->files.n && !getenv("COMPOSE_FILE")) {
		if ((lacking = paths_recall(d, "file", &d->files)))
			return err_set(
				e, ENOENT,
				"the last deploy of %s has read %s, which is not in this folder; "
				"name the Compose files with -f",
				d->project.name, lacking);
		flags_describe(d->a, "-f", d->files, &used);
	}
	if (!d->env_files.n && !getenv("COMPOSE_ENV_FILES")) {
		d->lacking_env_file = paths_recall(d, "env-file", &d->env_files);
		flags_describe(d->a, "--env-file", d->env_files, &used);
		if (d->lacking_env_file && !d->env_files.n)
			strs_add(d->a, &d->env_files, STR(NO_FILE));
	}
	if (!d->profiles.n && !getenv("COMPOSE_PROFILES")) {
		JSON_EACH (profile, json_at(last_inputs(d), "profile"))
			strs_add(d->a, &d->profiles, str_of(profile->text));
		flags_describe(d->a, "--profile", d->profiles, &used);
	}
	if (used.n && !d->turn.attempts)
		deploy_say(d, "Using %.*s, as the last deploy did",
		           STR_ARG(strs_join(d->a, &used, ' ')));
	return used.n || d->lacking_env_file;
}

/* --- variables --- */

/* Compose reads the values. This finds only the names that have one, and skips the lines of a
 * quoted value. */
void env_file_names(struct arena *a, struct str text, struct strs *names)
{
	char open_quote = 0;

	for (struct str line, name, value; str_next(&text, '\n', &line);) {
		size_t quotes = 0;

		value = line = str_trim(line);
		if (!open_quote) {
			line = str_drop(line,
			                str_starts(line, STR("export ")) ? strlen("export ") : 0);
			if (!str_cut(line, '=', &name, &value) &&
			    !str_cut(line, ':', &name, &value))
				continue;
			name = str_trim(name);
			value = str_trim(value);
			if (!str_is_name(str_drop(name, str_starts(name, STR("_"))), 1, UINT8_MAX))
				continue;
			if (value.n && !str_is(value, "\"\"") && !str_is(value, "''"))
				strs_add(a, names, arena_str(a, name));
			if (!value.n || (value.p[0] != '"' && value.p[0] != '\''))
				continue;
			open_quote = value.p[0];
			value = str_drop(value, 1);
		}
		for (size_t i = 0; i < value.n; i += value.p[i] == '\\' ? 2 : 1)
			quotes += value.p[i] == open_quote;
		if (quotes)
			open_quote = 0;
	}
}

static struct strs variables_defined(struct deploy *d)
{
	struct str usual = arena_printf(d->a, "%s/.env", d->directory), bytes, text;
	struct strs files = d->env_files.n ? d->env_files : (struct strs){ &usual, 1 },
		    names = { 0 };
	struct err unreadable;

	for (size_t i = 0; i < files.n; i++) {
		auto_fd fd = open(files.v[i].p, O_RDONLY | O_NONBLOCK | O_CLOEXEC);

		if (fd >= 0 && read_to_end(d->a, fd, ENV_FILE_MAX, &bytes, &unreadable) == 0 &&
		    text_decode(d->a, bytes, &text, &unreadable) == 0)
			env_file_names(d->a, text, &names);
	}
	return names;
}

static bool is_word_char(char c)
{
	return isalnum((unsigned char)c) || c == '_';
}

static bool mentions(const char *text, const char *name)
{
	for (const char *at = text; *name && (at = strstr(at + 1, name));)
		if (!is_word_char(at[-1]) && !is_word_char(at[strlen(name)]))
			return true;
	return false;
}

/* Whether a service that has a value for this variable would get none. */
static bool would_empty(struct deploy *d, const struct json *spec, const char *setting,
                        struct str *name)
{
	const struct json *service =
		json_member(json_at(d->project.compose, "services"), spec_key(spec));
	struct str value;

	str_cut(str_of(setting), '=', name, &value);
	*name = arena_str(d->a, *name);
	return service && value.n &&
	       !*json_text(json_member(json_at(service, "environment"), name->p), "");
}

/* CI systems set a variable to nothing where its secret is missing. */
static bool environment_has(const char *name)
{
	return *(getenv(name) ?: "");
}

/* A deploy of 0.6.0 has left no names, so there a variable counts that the file still has. */
static struct strs variables_lost(struct deploy *d, struct strs defined)
{
	const struct json *known = json_at(last_inputs(d), "variables");
	struct strs emptied = { 0 }, doubtful = { 0 }, lost = { 0 };
	const char *written;
	struct str name;

	JSON_EACH (spec, stack_last_specs(d->a, &d->dc.stack))
		JSON_EACH (setting, json_at(spec, CONTAINER "Env"))
			if (would_empty(d, spec, setting->text, &name) && !environment_has(name.p))
				strs_add(d->a, last_inputs(d) ? &emptied : &doubtful, name);
	JSON_EACH (it, known)
		if (!environment_has(it->text) && !strs_has(&defined, str_of(it->text)))
			strs_add(d->a, &doubtful, str_of(it->text));
	written = doubtful.n ? compose_read_as_written(d) : NULL;
	for (size_t i = 0; i < doubtful.n; i++)
		if ((!written || mentions(written, doubtful.v[i].p) ||
		     strs_has(&emptied, doubtful.v[i]) || str_is(doubtful.v[i], "COMPOSE_FILE")) &&
		    !strs_has(&lost, doubtful.v[i]))
			strs_add(d->a, &lost, doubtful.v[i]);
	return lost;
}

/* While the environment stands in for the file, its names and its path are remembered. */
static void variables_check(struct deploy *d)
{
	struct strs defined = variables_defined(d), lost;

	json_set(d->a, d->inputs, "variables", json_parse(d->a, json_strings(d->a, defined), NULL));
	if (d->prune || (defined.n && !d->lacking_env_file))
		return;
	json_set(d->a, d->inputs, "variables", json_at(last_inputs(d), "variables"));
	if (d->lacking_env_file)
		json_set(d->a, d->inputs, "env-file", json_at(last_inputs(d), "env-file"));
	if ((lost = variables_lost(d, defined)).n)
		refuse(&d->findings,
		       "%s is missing or empty here, and the last deploy had values for %s; bring "
		       "the file, name it with --env-file, set those variables, or add --prune to "
		       "do "
		       "without them",
		       d->lacking_env_file
		               ?: d->env_files.n ? d->env_files.v[0].p
		                                 : ".env",
		       words_join(d->a, lost));
}

static const char *env_file_path(struct deploy *d, const struct json *entry)
{
	const char *path = json_text(entry, json_has(entry, "path") ? "path" : "");

	return *path == '/' ? path : arena_printf(d->a, "%s/%s", d->directory, path).p;
}

/* Returns the first `env_file` of the service that is missing or empty, or NULL. */
static const char *env_file_lacking(struct deploy *d, const struct json *written)
{
	JSON_EACH (entry, json_at(written, "env_file")) {
		const char *path = env_file_path(d, entry);
		struct stat st;

		if (!strchr(path, '$') && (stat(path, &st) || !st.st_size))
			return path_relative(d, path);
	}
	return NULL;
}

/* Compose passes over an `env_file` that is empty, or missing and not required. `written` is NULL
 * if it cannot say which files there are, so then any loss may be such a one. */
static void env_files_check(struct deploy *d, const struct json *written)
{
	JSON_EACH (spec, d->prune ? NULL : stack_last_specs(d->a, &d->dc.stack)) {
		struct strs lost = { 0 };
		const char *file;
		struct str name;

		JSON_EACH (setting, json_at(spec, CONTAINER "Env"))
			if (would_empty(d, spec, setting->text, &name))
				strs_add(d->a, &lost, name);
		if (!lost.n)
			continue;
		if (!written)
			refuse(&d->findings,
			       "%s would lose the values of %s, and this version of Compose cannot "
			       "say whether an env_file is missing; bring that, or add --prune to "
			       "do "
			       "without them",
			       spec_key(spec), words_join(d->a, lost));
		file = env_file_lacking(d,
		                        json_member(json_at(written, "services"), spec_key(spec)));
		if (file)
			refuse(&d->findings,
			       "%s is missing or empty here, and %s would lose the values of %s; "
			       "bring the file, or add --prune to do without them",
			       file, spec_key(spec), words_join(d->a, lost));
	}
}

/* A CR ends a line only if a comment or a variable follows it. */
bool env_file_has_cr_lines(struct str text)
{
	struct str before, line, name, value;

	while (str_cut(text, '\r', &before, &text)) {
		line = str_trim(str_head(text, str_cspan(text, "\r\n")));
		line = str_drop(line, str_starts(line, STR("export ")) ? strlen("export ") : 0);
		if (str_starts(line, STR("#")) ||
		    (str_cut(line, '=', &name, &value) &&
		     str_is_name(str_trim(str_drop(name, str_starts(name, STR("_")))), 1,
		                 UINT8_MAX)))
			return true;
	}
	return false;
}

/* Compose takes such a file for one comment, or for one long value. */
static int line_ends_check(struct deploy *d, const char *path, struct err *e)
{
	struct stat st; /* what is read from a pipe is lost to Compose */
	auto_fd fd =
		stat(path, &st) == 0 && S_ISREG(st.st_mode) ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	struct err unreadable;
	struct str text;

	if (fd < 0 || read_to_end(d->a, fd, ENV_FILE_MAX, &text, &unreadable) ||
	    !env_file_has_cr_lines(text))
		return 0;
	return err_set(e, EINVAL,
	               "lines of %s end in CR alone, so Compose misses its variables; save it "
	               "with LF or CR LF",
	               *path == '/' && d->directory ? path_relative(d, path) : path);
}

int inputs_check_line_ends(struct deploy *d, struct err *e)
{
	for (size_t i = 0; i < d->env_files.n; i++)
		if (line_ends_check(d, d->env_files.v[i].p, e))
			return -1;
	return d->env_files.n ? 0
	                      : line_ends_check(
					d, arena_printf(d->a, "%s/.env", d->directory ?: ".").p, e);
}

static int services_line_ends_check(struct deploy *d, const struct json *written, struct err *e)
{
	JSON_EACH (service, json_at(d->project.compose, "services"))
		JSON_EACH (entry, json_at(json_member(json_at(written, "services"), service->name),
		                          "env_file"))
			if (line_ends_check(d, env_file_path(d, entry), e))
				return -1;
	return 0;
}

static void emptied_note(struct deploy *d, const struct json *spec)
{
	const struct json *service =
		json_member(json_at(d->project.compose, "services"), spec_key(spec));
	struct strs emptied = { 0 };
	struct str name;

	JSON_EACH (setting, json_at(spec, CONTAINER "Env"))
		if (would_empty(d, spec, setting->text, &name) &&
		    json_member(json_at(service, "environment"), name.p))
			strs_add(d->a, &emptied, name);
	if (emptied.n)
		note(&d->findings, "%s: these have a value now, and will be empty: %s",
		     spec_key(spec), words_join(d->a, emptied));
}

/* --- services --- */

static bool has_left_data(const struct stack *s)
{
	JSON_EACH (spec, s->released)
		JSON_EACH (mount, json_at(spec, CONTAINER "Mounts"))
			if (mount_holds_data(mount) &&
			    json_find(s->volumes, "Name", volume_behind(s, mount)))
				return true;
	return false;
}

/* The name of a project with neither services nor data is free for another application. */
static int services_check(struct deploy *d, struct err *e)
{
	const struct json *specs = has_left_data(&d->dc.stack)
	                                   ? stack_last_specs(d->a, &d->dc.stack)
	                                   : release_of_stack(d->a, &d->dc.stack);
	const struct json *all = NULL;
	struct strs leaving = { 0 };

	JSON_EACH (spec, specs) {
		const char *key = json_text(spec, SPEC_KEY);

		if (!*key || json_member(json_at(d->project.compose, "services"), key))
			continue;
		if (!all && !(all = compose_read_all_profiles(d, e)))
			return -1;
		if (!json_member(json_at(all, "services"), key)) {
			strs_add(d->a, &leaving, str_of(key));
			continue;
		}
		if (!json_member(d->dc.stack.services, spec->name))
			continue;
		strs_add(d->a, &d->dc.untouched, str_of(spec->name));
		note(&d->findings, "%s stays as it is, since its profile is not named", key);
	}
	if (leaving.n && leaving.n == json_count(specs) && !d->prune)
		refuse(&d->findings,
		       "this folder has none of the services that %s has (%s); if it is another "
		       "application, name it with -p, and otherwise add --prune",
		       d->project.name, words_join(d->a, leaving));
	untouched_hide(&d->dc, d->a, d->dc.stack.services);
	return 0;
}

/* Whoever names the env file of staging may have forgotten its -p. */
static void other_env_file_note(struct deploy *d)
{
	const char *was = words_join(d->a, words_of(d->a, json_at(last_inputs(d), "env-file")));
	const char *now = words_join(d->a, words_of(d->a, json_at(d->inputs, "env-file")));

	was = json_at(last_inputs(d), "env-file") ? was : ".env";
	if (json_has(last_inputs(d), "variables") &&
	    (json_first(d->dc.stack.services) || json_first(d->dc.stack.released)) && *was &&
	    *now && strcmp(was, now) != 0)
		note(&d->findings,
		     "%s gets its variables from %s, and no longer from %s; for another project, "
		     "add -p",
		     d->project.name, now, was);
}

int inputs_check(struct deploy *d, struct err *e)
{
	const struct json *written = compose_read_env_files(d);

	if (services_line_ends_check(d, written, e))
		return -1;
	d->folder_id = folder_identify(d);
	d->inputs = json_make(d->a, "{'folder':%lld}", (long long)d->folder_id);
	for (size_t i = 0; i < d->files.n; i++)
		json_append(d->a, d->inputs, "file",
		            json_string(d->a, path_inside(d, d->files.v[i].p)));
	for (size_t i = 0; i < d->env_files.n; i++)
		json_append(d->a, d->inputs, "env-file",
		            json_string(d->a, path_inside(d, d->env_files.v[i].p)));
	for (size_t i = 0; i < d->profiles.n; i++)
		if (d->profiles.v[i].n)
			json_append(d->a, d->inputs, "profile",
			            json_string(d->a, d->profiles.v[i].p));
	d->project.inputs = d->inputs;
	ports_recall(d->a, &d->dc.stack, last_inputs(d), d->inputs);
	hosts_recall(d);
	for (size_t i = 0; i < d->project.hosts.n; i++)
		json_append(d->a, d->inputs, "host", json_string(d->a, d->project.hosts.v[i].p));
	variables_check(d);
	env_files_check(d, written);
	other_env_file_note(d);
	JSON_EACH (spec, stack_last_specs(d->a, &d->dc.stack))
		emptied_note(d, spec);
	return services_check(d, e);
}

static void data_path_add(struct deploy *d, struct json *all, const char *here, const char *there,
                          size_t *bytes)
{
	size_t size = strlen(here) + strlen(there);

	if (json_member(all, here) || strcmp(here, there) == 0 || *bytes + size > DATA_MAX)
		return;
	*bytes += size;
	json_set(d->a, all, here, json_string(d->a, there));
}

/* Those of earlier deploys follow, so that one from CI does not displace the laptop's. */
void inputs_add_data(struct deploy *d)
{
	struct json *all = json_set(d->a, d->inputs, "data", json_make(d->a, "{}"));
	size_t bytes = 0;

	for (size_t i = 0; i < d->project.sources.n; i++) {
		const struct source_file *s = &d->project.sources.v[i];

		if (s->kind == SOURCE_LIVE && s->name)
			data_path_add(d, all, s->key.p, s->name, &bytes);
	}
	JSON_EACH (it, json_at(last_inputs(d), "data"))
		data_path_add(d, all, it->name, it->text, &bytes);
}

bool inputs_have_new_flags(const struct deploy *d)
{
	for (const char *const *flag = ARGV("file", "env-file", "profile", "later-host", "publish",
	                                    "unpublish", "public");
	     *flag; flag++)
		if (!json_alike(json_at(d->inputs, *flag), json_at(last_inputs(d), *flag)))
			return true;
	return false;
}
