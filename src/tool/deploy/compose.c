/* Compose reads the folder: it merges the files, .env, env_file, extends, include and profiles. */
#include "tool/deploy/deploy.h"

#include "base/dirname.h"
#include "os/path.h"
#include "tool/deploy/model.h"
#include "tool/docker_command.h"
#include "tool/volume/sync.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <stdlib.h>

#define HOW_TO_GET                                                                             \
	"this needs the docker command with Compose 2.20 or later, but no Docker daemon; see " \
	"https://docs.docker.com/compose/install/"

static void flag_add(struct arena *a, struct strs *argv, const char *flag, struct strs values)
{
	for (size_t i = 0; i < values.n; i++)
		strs_add(a, argv, arena_printf(a, "%s=%.*s", flag, STR_ARG(values.v[i])));
}

/* Empty without Compose. */
static struct str version_read(struct arena *a)
{
	const struct subprocess p = { .argv = ARGV("docker", "compose", "version", "--short"),
		                      .errors = DEV_NULL };
	struct str version;
	struct err ignored;

	if (docker_command_read(a, p, STR(""), &version, &ignored))
		return STR("");
	return str_drop(version, version.p[0] == 'v');
}

static bool is_usable(struct arena *a)
{
	struct str version = version_read(a);

	return version.n && !str_glob(STR("1.*"), version) && !str_glob(STR("2.?.*"), version) &&
	       !str_glob(STR("2.1?.*"), version);
}

/* The output is meant to be read by Compose again, so it has each $ twice. */
static struct str dollars_halve(struct arena *a, struct str text)
{
	char *out = arena_alloc(a, text.n);
	size_t n = 0;

	for (size_t i = 0; i < text.n; i++) {
		out[n++] = text.p[i];
		i += str_starts(str_drop(text, i), STR("$$"));
	}
	return str_make(out, n);
}

static struct strs command_line(struct deploy *d, struct strs flags, const char *option)
{
	struct strs argv = { 0 };

	strs_add(d->a, &argv, STR("docker"));
	strs_add(d->a, &argv, STR("compose"));
	for (size_t i = 0; i < flags.n; i++)
		strs_add(d->a, &argv, flags.v[i]);
	flag_add(d->a, &argv, "--env-file", d->env_files);
	strs_add(d->a, &argv, STR("config"));
	strs_add(d->a, &argv, STR("--format=json"));
	if (option)
		strs_add(d->a, &argv, str_of(option));
	return argv;
}

/* Only the first run keeps Compose's warnings. */
static struct json *config(struct deploy *d, struct strs flags, const char *option,
                           struct str input, struct err *e)
{
	auto_fd errors = unnamed_file(STR(""), e);
	struct strs argv = command_line(d, flags, option);
	struct str output = STR(""), said;
	int status;

	if (errors < 0)
		return NULL;
	status = docker_command_read(
		d->a, (struct subprocess){ .argv = subprocess_argv(d->a, argv), .errors = errors },
		input, &output, e);
	if (status && !is_usable(d->a))
		return err_set_null(e, ENOENT, HOW_TO_GET);
	if (status < 0)
		return NULL;
	if ((status || !d->project.compose) && lseek(errors, 0, SEEK_SET) == 0 &&
	    read_to_end(d->a, errors, 1 << 20, &said, e) == 0)
		d->compose_said = said;
	if (status)
		return model_failure(said, e);
	return model_parse(dollars_halve(d->a, output), &d->findings, e);
}

static struct strs project_flags(struct deploy *d)
{
	struct strs flags = { 0 };

	flag_add(d->a, &flags, "--file", d->files);
	flag_add(d->a, &flags, "--profile", d->profiles);
	if (d->name)
		strs_add(d->a, &flags, arena_printf(d->a, "--project-name=%s", d->name));
	return flags;
}

static struct json *project_config(struct deploy *d, const char *option, struct err *e)
{
	return config(d, project_flags(d), option, STR(""), e);
}

struct json *compose_read_unresolved(struct deploy *d, struct err *e)
{
	return project_config(d, "--no-path-resolution", e);
}

static struct json *config_of_all(struct deploy *d, const char *option, struct err *e)
{
	struct strs named = d->profiles;
	struct findings kept = d->findings;
	struct json *all;

	d->profiles = (struct strs){ &STR("*"), 1 };
	d->findings = (struct findings){ .a = d->a };
	all = project_config(d, option, e);
	d->profiles = named;
	d->findings = kept;
	return all;
}

struct json *compose_read_all_profiles(struct deploy *d, struct err *e)
{
	return config_of_all(d, NULL, e);
}

struct json *compose_read_all_unresolved(struct deploy *d, struct err *e)
{
	return config_of_all(d, "--no-path-resolution", e);
}

/* If Compose cannot read the first file alone, every port counts as the other's. */
struct json *compose_read_base(struct deploy *d)
{
	struct deploy alone = *d;
	struct err unreadable;

	if (!d->has_override || !compose_may_have(d, "ports"))
		return NULL;
	alone.files = (struct strs){ d->files_read.v, 1 };
	alone.findings = (struct findings){ .a = d->a };
	return project_config(&alone, "--no-consistency", &unreadable) ?: json_make(d->a, "{}");
}

const char *compose_read_as_written(struct deploy *d)
{
	struct strs argv = command_line(d, project_flags(d), "--no-interpolate");
	const struct subprocess p = { .argv = subprocess_argv(d->a, argv), .errors = DEV_NULL };
	struct str text;
	struct err ignored;

	return docker_command_read(d->a, p, STR(""), &text, &ignored) || !text.n ? NULL : text.p;
}

/* Compose 2.26 fails on a bind such as "${A:-./a}:/a:ro", and before 2.25 it drops the key. */
struct json *compose_read_env_files(struct deploy *d)
{
	const char *text = compose_may_have(d, "env_file") ? compose_read_as_written(d) : "{}";
	struct str version;
	struct err unreadable;

	if (!text)
		return NULL;
	if (strcmp(text, "{}") != 0 && !strstr(text, "env_file")) {
		version = version_read(d->a);
		if (str_glob(STR("2.2?.*"), version) && str_cmp(version, STR("2.25")) < 0)
			return NULL;
	}
	return json_parse(d->a, str_of(text), &unreadable);
}

const char *compose_default_name(struct deploy *d)
{
	struct str directory = STR("/");
	struct err ignored;
	char *name, *end;

	if (d->name || getenv("COMPOSE_PROJECT_NAME"))
		return d->name ?: getenv("COMPOSE_PROJECT_NAME");
	sync_absolute(d->a, d->files.n ? dirname(arena_cstr(d->a, d->files.v[0])) : ".", &directory,
	              &ignored);
	end = name = strrchr(arena_cstr(d->a, arena_lower(d->a, directory)), '/') + 1;
	for (const char *c = name; *c; c++)
		if (str_name_char(*c, end == name) && *c != '.')
			*end++ = *c;
	*end = 0;
	return name;
}

/* `config --environment` is too new, and its output is ambiguous for a value with line breaks. */
int compose_variable(struct deploy *d, const char *name, const char **value, struct err *e)
{
	struct str flags[] = { STR("--file=-"), STR("--project-name=probe"),
		               arena_printf(d->a, "--project-directory=%s", d->directory) };
	const struct json *found;

	if ((*value = getenv(name)))
		return 0;
	found = config(
		d, (struct strs){ flags, 3 }, NULL,
		json_format(d->a, "{'services':{'it':{'image':'it','environment':['%s']}}}", name),
		e);
	if (!found)
		return -1;
	found = json_at(json_member(json_at(found, "services/it/environment"), name), "");
	*value = found ? found->text : NULL;
	return 0;
}

/* --- which files it has read; the output does not say --- */

static bool mentions_files(struct arena *a, const char *env_file)
{
	auto_fd fd = open(env_file, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	struct str text;

	return fd >= 0 && read_to_end(a, fd, 1 << 20, &text, NULL) == 0 &&
	       str_contains(text, "COMPOSE_FILE");
}

bool compose_may_have(struct deploy *d, const char *key)
{
	for (size_t i = 0; i < d->files_read.n; i++) {
		auto_fd fd = open(d->files_read.v[i].p, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
		struct str text, line;

		if (fd < 0 || read_to_end(d->a, fd, 1 << 20, &text, NULL) || str_has_nul(text))
			return true;
		while (str_next(&text, '\n', &line))
			if (!str_starts(str_trim(line), STR("#")) &&
			    (str_contains(line, key) || str_contains(line, "include:") ||
			     str_contains(line, "extends:")))
				return true;
	}
	return !d->files_read.n;
}

static int files_of_environment(struct deploy *d, struct err *e)
{
	const char *list = getenv("COMPOSE_FILE"),
		   *separator = getenv("COMPOSE_PATH_SEPARATOR") ?: ":";
	bool mentioned = mentions_files(d->a, ".env");

	for (size_t i = 0; i < d->env_files.n; i++)
		mentioned |= mentions_files(d->a, d->env_files.v[i].p);
	if (mentioned && compose_variable(d, "COMPOSE_FILE", &list, e))
		return -1;
	for (struct str rest = str_of(list), one; rest.n && str_next(&rest, *separator, &one);)
		strs_add(d->a, &d->files_read, arena_str(d->a, one));
	return 0;
}

static bool first_add(struct deploy *d, const char *prefix, const char *const *names)
{
	for (; *names; names++) {
		struct str path = arena_printf(d->a, "%s%s", prefix, *names);

		if (access(path.p, F_OK) == 0) {
			strs_add(d->a, &d->files_read, path);
			return true;
		}
	}
	return false;
}

static void files_by_default(struct deploy *d)
{
	const char *prefix = "", *levels = d->directory;

	while (!first_add(
		d, prefix,
		ARGV("compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"))) {
		if (!levels)
			return;
		levels = strchr(levels + 1, '/');
		prefix = arena_printf(d->a, "../%s", prefix).p;
	}
	d->has_override =
		first_add(d, prefix,
	                  ARGV("compose.override.yml", "compose.override.yaml",
	                       "docker-compose.override.yml", "docker-compose.override.yaml"));
	if (d->has_override)
		note(&d->findings, "%s is often meant for development; leave it out with -f %s",
		     d->files_read.v[1].p, d->files_read.v[0].p);
}

static int directory_set(struct deploy *d, const char *typed, struct err *e)
{
	struct str path;

	if (sync_absolute(d->a, typed, &path, e))
		return -1;
	d->directory = arena_cstr(d->a, path);
	return 0;
}

int compose_read(struct deploy *d, struct err *e)
{
	if (strs_has(&d->files, STR("-")))
		return err_set(e, EINVAL, "-f takes a file, not the standard input");
	d->project.compose = NULL;
	d->project.compose = project_config(d, NULL, e);
	if (!d->project.compose)
		return -1;
	d->project.name = json_text(d->project.compose, "name");
	if (!*d->project.name)
		return err_set(e, EINVAL, HOW_TO_GET);
	d->files_read = d->files;
	d->has_override = false;
	if (directory_set(d, ".", e) || (!d->files.n && files_of_environment(d, e)))
		return -1;
	if (!d->files_read.n)
		files_by_default(d);
	return d->files_read.n ? directory_set(d, dirname(arena_cstr(d->a, d->files_read.v[0])), e)
	                       : 0;
}

/* --- for commands that only need to know the project --- */

/* A folder that is deployed with -f may have no file under a name that Compose looks for. */
static bool has_other_file(void)
{
	glob_t found;

	if (glob("*compose*.y*ml", 0, NULL, &found))
		return false;
	globfree(&found);
	return true;
}

bool compose_project_find(struct deploy *d)
{
	const char *name;
	struct err unread;

	if (directory_set(d, ".", &unread))
		return false;
	files_by_default(d);
	if (!d->files_read.n && !getenv("COMPOSE_FILE") && !getenv("COMPOSE_PROJECT_NAME") &&
	    !mentions_files(d->a, ".env") && !has_other_file())
		return false;
	d->project.compose = compose_read_all_profiles(d, &unread);
	if (!d->project.compose) /* a variable may lack its value here */
		d->project.compose =
			json_parse(d->a, str_of(compose_read_as_written(d) ?: "{}"), &unread);
	name = json_text(d->project.compose, "name");
	d->files = d->files_read;
	d->project.name = *name && !strchr(name, '$') ? name : compose_default_name(d);
	return true;
}
