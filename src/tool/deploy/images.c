/* Builds and pulls, through the docker command, which has the user's credentials. It is not
 * `docker compose build`: that labels an image with Compose's version, so each laptop would build
 * another one. */
#include "tool/deploy/deploy.h"

#include "base/clock.h"
#include "base/find.h"
#include "os/path.h"
#include "store/backup/restored.h"
#include "tool/docker_command.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/wait.h>

#define READ_BY_DOCKER                                                                           \
	"docker_* buildx_* buildkit_* *_proxy ld_* dyld_* ssl_cert_* godebug xdg_* tmpdir home " \
	"path"
#define WORKS_MAX 4 /* at a time */
#define QUIET_MS  10000
#define POLL_MS   5

/* One run of docker. Services with the same build, or the same image, share it. */
struct work {
	const struct json *service;
	struct strs keys, argv;
	struct strs env; /* before that of this process */
	char *id_file;
	pid_t pid;
	int output;
	off_t shown; /* bytes of that */
	bool done;
};
DEFINE_LIST(works, struct work);

static const struct json *services_of(const struct deploy *d)
{
	return d->subset.services ?: json_at(d->project.compose, "services");
}

static const char *own_repository(struct deploy *d, const char *key)
{
	return arena_lower(d->a, arena_printf(d->a, "%s-%s", d->project.name, key)).p;
}

static const char *image_name(struct deploy *d, const struct json *service)
{
	return json_has(service, "image") ? json_text(service, "image")
	                                  : own_repository(d, service->name);
}

/* The service whose build makes this one's image, or NULL. */
static const struct json *builder_of(struct deploy *d, const struct json *service)
{
	if (json_at(service, "build"))
		return service;
	JSON_EACH (other, services_of(d))
		if (json_at(other, "build") && json_is(service, "image", image_name(d, other)))
			return other;
	return NULL;
}

/* --- names that last --- */

/* A registry's digest lets each node pull for its own CPU. Any other image gets a tag. */
static struct str pinned_name(struct deploy *d, const struct json *service,
                              const struct json *image)
{
	struct str name = str_of(image_name(d, service)), untagged = name, repository, digest;

	if (str_find(name, '@') >= 0)
		return name;
	if (str_rfind(name, ':') > str_rfind(name, '/'))
		untagged = str_head(name, (size_t)str_rfind(name, ':'));
	JSON_EACH (known, builder_of(d, service) ? NULL : json_at(image, "RepoDigests")) {
		str_cut(str_of(known->text), '@', &repository, &digest);
		if (str_eq(untagged, repository) ||
		    str_glob(arena_printf(d->a, "docker.io*/%.*s", STR_ARG(repository)), untagged))
			return arena_printf(d->a, "%s@%s", name.p, digest.p);
	}
	return arena_printf(d->a, "%s:" PINNED_TAG "%.12s", own_repository(d, service->name),
	                    str_drop(str_of(json_text(image, "Id")), strlen("sha256:")).p);
}

/* EIO if the account lacks it, and EPERM if its name is not to be trusted in this project. */
static struct json *image_inspect(struct deploy *d, const char *name, struct err *e)
{
	struct str target = admin_path(&d->admin, "/images/", name, "/json");
	struct str checked =
		admin_query(&d->admin, admin_path(&d->admin, "/triton/deploy/images/", name, ""),
	                    "project", d->project.name);
	struct json *image = remote_get(&d->dc, d->a, checked, e);
	struct err absent;

	if (!image && e->code == EIO && remote_get(&d->dc, d->a, target, &absent))
		e->code = EPERM;
	return image;
}

static int image_look(struct deploy *d, const struct json *service, const char *name, struct err *e)
{
	struct json *image = image_inspect(d, name, e);

	if (!image)
		return -1;
	json_set(d->a, image, "Pinned", json_string(d->a, pinned_name(d, service, image).p));
	json_set(d->a, d->project.images, service->name, image);
	return 0;
}

int images_pin(struct deploy *d, struct err *e)
{
	JSON_EACH (image, d->project.images) {
		const char *pinned = json_text(image, "Pinned");
		struct str repository, tag, target;

		if (strchr(pinned, '@') || json_find(json_at(image, "RepoTags"), "", pinned))
			continue;
		str_cut(str_of(pinned), ':', &repository, &tag);
		target = arena_printf(d->a, "/images/%s/tag?repo=%.*s&tag=%s",
		                      json_text(image, "Id"), STR_ARG(repository), tag.p);
		if (!remote_send(&d->dc, "POST", target, NULL, e))
			return -1;
	}
	return 0;
}

/* --- what the account has --- */

/* NULL for a build that has none on this machine. */
static const char *dockerfile_of(struct arena *a, const struct json *build)
{
	const char *context = json_text(build, "context");
	const char *file =
		json_has(build, "dockerfile") ? json_text(build, "dockerfile") : "Dockerfile";

	if (*context != '/' || json_has(build, "dockerfile_inline"))
		return NULL;
	return *file == '/' ? file : arena_printf(a, "%s/%s", context, file).p;
}

/* A loaded image has no registry, and a digest has nothing newer. */
static bool can_be_updated(const struct json *service, const struct json *image)
{
	return json_has(image, "RepoDigests") && !strchr(json_text(service, "image"), '@') &&
	       !json_is(service, "pull_policy", "never");
}

/* Whether the service runs the registry's image, and its tag has since been given to another. Any
 * user who may deploy can do that. */
static bool was_retagged(struct deploy *d, const struct json *service, const struct json *image)
{
	const struct json *present =
		json_find(d->dc.stack.services, "Spec/" SPEC_KEY, service->name);

	return image && d->dc.history.state.has_users &&
	       !json_is(service, "pull_policy", "never") &&
	       !strchr(json_text(image, "Pinned"), '@') &&
	       str_starts(str_of(json_text(present, "Spec/" CONTAINER "Image")),
	                  arena_printf(d->a, "%s@", image_name(d, service)));
}

static bool needs_pull(struct deploy *d, const struct json *service)
{
	struct str policy = str_of(json_text(service, "pull_policy"));
	const struct json *image = json_member(d->project.images, service->name);

	return !image || json_has(image, "Config/Labels/" LABEL_CONTENT) ||
	       (d->pull && (can_be_updated(service, image) || was_retagged(d, service, image))) ||
	       (policy.n && !str_lists(STR("missing if_not_present never build"), ' ', policy));
}

int images_look(struct deploy *d, struct err *e)
{
	d->project.images = json_make(d->a, "{}");
	JSON_EACH (service, services_of(d)) {
		const char *name = image_name(d, service),
			   *file = dockerfile_of(d->a, json_at(service, "build"));
		bool built = builder_of(d, service);

		if (image_look(d, service, name, e) && e->code != EIO &&
		    !(e->code == EPERM && (built || d->pull)))
			return -1;
		if (file && access(file, R_OK))
			refuse(&d->findings, "%s: cannot read %s: %s; correct `build`",
			       service->name, file, strerror(errno));
		if (!built && needs_pull(d, service) && json_is(service, "pull_policy", "never"))
			refuse(&d->findings,
			       "%s: the image %s is missing, and pull_policy is never; pull or "
			       "load it",
			       service->name, name);
		if (!built && !needs_pull(d, service) &&
		    was_retagged(d, service, json_member(d->project.images, service->name)))
			refuse(&d->findings,
			       "%s: somebody has given the name %s to an image that is not from "
			       "its registry; add --pull, or set `pull_policy: never` to run that "
			       "image",
			       service->name, name);
		if (d->pull && !built && !needs_pull(d, service))
			note(&d->findings,
			     "%s: %s is not pulled, since it has a digest, is from no registry, or "
			     "has pull_policy never",
			     service->name, name);
		if (d->dry_run && (built || needs_pull(d, service)))
			note(&d->findings, "a dry run neither builds nor pulls, so a deploy may "
			                   "find more new images");
	}
	return 0;
}

/* --- docker's arguments --- */

#define ARGUMENT(d, w, ...) strs_add((d)->a, &(w)->argv, arena_printf((d)->a, __VA_ARGS__))

/* A list gives a flag for each item, and a map one for each NAME=VALUE. */
static const struct {
	const char *key, *flag;
} build_flags[] = {
	{ "cache_from", "cache-from" },
	{ "extra_hosts", "add-host" },
	{ "labels", "label" },
	{ "network", "network" },
	{ "no_cache", "no-cache" },
	{ "no_cache_filter", "no-cache-filter" },
	{ "pull", "pull" },
	{ "shm_size", "shm-size" },
	{ "ssh", "ssh" },
	{ "tags", "tag" },
	{ "target", "target" },
};

static void flags_add(struct deploy *d, struct work *w, const char *flag, const struct json *value)
{
	if (*json_text(value, ""))
		ARGUMENT(d, w, "--%s=%s", flag, value->text);
	JSON_EACH (item, value)
		if (item->type != JSON_NULL)
			ARGUMENT(d, w, "--%s=%s%s%s", flag, item->name, *item->name ? "=" : "",
			         item->text);
}

/* A value in the environment does not show in the list of processes. But docker itself would heed
 * some names there, and a proxy's address must not send its requests elsewhere. */
static void build_argument_add(struct deploy *d, struct work *w, const struct json *argument)
{
	struct str rest = STR(READ_BY_DOCKER), pattern,
		   name = arena_lower(d->a, str_of(argument->name));
	const char *own = getenv(argument->name);
	bool is_heeded = own && strcmp(own, argument->text) != 0;

	while (!own && str_next(&rest, ' ', &pattern))
		is_heeded |= str_glob(pattern, name);
	if (is_heeded) {
		ARGUMENT(d, w, "--build-arg=%s=%s", argument->name, argument->text);
		return;
	}
	ARGUMENT(d, w, "--build-arg=%s", argument->name);
	strs_add(d->a, &w->env, arena_printf(d->a, "%s=%s", argument->name, argument->text));
}

static int secret_add(struct deploy *d, struct work *w, const struct json *ref, struct err *e)
{
	const struct json *secret =
		json_member(json_at(d->project.compose, "secrets"), json_text(ref, "source"));
	const char *id = json_text(ref, json_has(ref, "target") ? "target" : "source");
	const char *variable = json_text(secret, "environment"), *value;

	if (!*variable) {
		ARGUMENT(d, w, "--secret=id=%s,\"src=%s\"", id, json_text(secret, "file"));
		return 0;
	}
	if (compose_variable(d, variable, &value, e))
		return -1;
	if (value)
		setenv(variable, value, 0);
	ARGUMENT(d, w, "--secret=id=%s,env=%s", id, variable);
	return 0;
}

/* The service that a context such as "service:base" names, or NULL. */
static const struct json *context_service(struct deploy *d, const struct json *context)
{
	struct str kind, key;

	return str_cut(str_of(context->text), ':', &kind, &key) && str_is(kind, "service")
	               ? json_member(services_of(d), key.p)
	               : NULL;
}

/* No registry has that image. */
static bool builds_on_a_service(struct deploy *d, const struct json *build)
{
	JSON_EACH (context, json_at(build, "additional_contexts"))
		if (context_service(d, context))
			return true;
	return false;
}

static int build_arguments(struct deploy *d, struct work *w, const struct json *build,
                           struct err *e)
{
	auto_fd id = -1;

	w->id_file = arena_cstr(
		d->a, arena_printf(d->a, "%s/triton-image-XXXXXX", getenv("TMPDIR") ?: "/tmp"));
	if ((id = mkstemp(w->id_file)) < 0)
		return err_sys(e, "cannot write %s", w->id_file);
	ARGUMENT(d, w, "--iidfile=%s", w->id_file);
	for (size_t i = 0; i < w->keys.n; i++)
		ARGUMENT(d, w, "--tag=%s",
		         image_name(d, json_member(services_of(d), w->keys.v[i].p)));
	for (size_t i = 0; i < sizeof build_flags / sizeof *build_flags; i++)
		flags_add(d, w, build_flags[i].flag, json_at(build, build_flags[i].key));
	if (d->pull && !builds_on_a_service(d, build))
		ARGUMENT(d, w, "--pull");
	JSON_EACH (argument, json_at(build, "args"))
		if (argument->type != JSON_NULL)
			build_argument_add(d, w, argument);
	JSON_EACH (context, json_at(build, "additional_contexts")) {
		const struct json *base = context_service(d, context);

		ARGUMENT(d, w, "--build-context=%s=%s%s", context->name,
		         base ? "docker-image://" : "", base ? image_name(d, base) : context->text);
	}
	JSON_EACH (limit, json_at(build, "ulimits"))
		ARGUMENT(d, w, "--ulimit=%s=%s:%s", limit->name,
		         json_text(limit, limit->first ? "soft" : ""),
		         json_text(limit, limit->first ? "hard" : ""));
	JSON_EACH (ref, json_at(build, "secrets"))
		if (secret_add(d, w, ref, e))
			return -1;
	ARGUMENT(d, w, "--file=%s", json_has(build, "dockerfile_inline") ? "-"
		: dockerfile_of(d->a, build) ?: json_text(build, "dockerfile"));
	return 0;
}

/* --- running docker --- */

static bool is_same_work(const struct json *one, const struct json *other)
{
	return json_alike(json_at(one, "build"), json_at(other, "build")) &&
	       json_is(one, "platform", json_text(other, "platform")) &&
	       (json_at(one, "build") || json_is(one, "image", json_text(other, "image")));
}

static struct works works_list(struct deploy *d)
{
	struct works all = { 0 };

	JSON_EACH (service, services_of(d)) {
		const struct json *maker = builder_of(d, service) ?: service;
		size_t i = 0;

		if (!json_at(maker, "build") && !needs_pull(d, service))
			continue;
		while (i < all.n && !is_same_work(all.v[i].service, maker))
			i++;
		if (i == all.n)
			ARENA_APPEND(d->a, &all, (struct work){ .service = maker });
		strs_add(d->a, &all.v[i].keys, str_of(service->name));
	}
	return all;
}

static bool work_must_wait(struct deploy *d, const struct works *all, const struct work *w)
{
	JSON_EACH (context, json_at(w->service, "build/additional_contexts")) {
		const struct json *base = context_service(d, context);

		for (size_t i = 0; base && i < all->n; i++)
			if (!all->v[i].done && strs_has(&all->v[i].keys, str_of(base->name)))
				return true;
	}
	return false;
}

static int work_start(struct deploy *d, struct work *w, struct err *e)
{
	const struct json *build = json_at(w->service, "build");
	auto_fd in = unnamed_file(str_of(json_text(build, "dockerfile_inline")), e);

	if (in < 0 || (w->output = unnamed_file(STR(""), e)) < 0)
		return -1;
	ARGUMENT(d, w, "docker");
	ARGUMENT(d, w, build ? "build" : "pull");
	flags_add(d, w, "platform", json_at(w->service, "platform"));
	if (build && build_arguments(d, w, build, e))
		return -1;
	ARGUMENT(d, w, "--");
	ARGUMENT(d, w, "%s", json_text(w->service, build ? "build/context" : "image"));
	deploy_say(d, "%s the image of %s", build ? "Building" : "Pulling",
	           words_join(d->a, w->keys));
	for (char **own = environ; *own; own++)
		strs_add(d->a, &w->env, str_of(*own));
	w->pid = subprocess_start(&(struct subprocess){ .argv = subprocess_argv(d->a, w->argv),
	                                                .env = subprocess_argv(d->a, w->env),
	                                                .in = in,
	                                                .out = w->output,
	                                                .errors = w->output },
	                          e);
	return w->pid < 0 ? -1 : 0;
}

static void output_show(struct work *w)
{
	char chunk[4096];

	for (ssize_t n; (n = pread(w->output, chunk, sizeof chunk, w->shown)) > 0; w->shown += n)
		fwrite(chunk, 1, (size_t)n, stderr);
}

/* Returns its exit status. Its output is shown if it fails or takes long. */
static int work_await(struct work *w)
{
	int64_t quiet_until_ms = clock_mono_ms() + QUIET_MS;
	siginfo_t ended = { 0 };
	int status;

	while (waitid(P_PID, (id_t)w->pid, &ended, WEXITED | WNOHANG | WNOWAIT) == 0 &&
	       !ended.si_pid) {
		if (clock_mono_ms() > quiet_until_ms)
			output_show(w);
		clock_sleep_ms(POLL_MS);
	}
	status = subprocess_wait(w->pid);
	if (status || w->shown)
		output_show(w);
	return status;
}

/* A build is known by its id, since another deploy may move the tag meanwhile. */
static int work_finish(struct deploy *d, struct work *w, struct err *e)
{
	int status = work_await(w);
	auto_fd output = w->output, id = w->id_file ? open(w->id_file, O_RDONLY | O_CLOEXEC) : -1;
	struct str image = str_of(image_name(d, w->service));

	w->done = true;
	if (w->id_file)
		unlink(w->id_file);
	if (status)
		return err_set(e, EIO, "the image of %s could not be %s; no service has changed",
		               words_join(d->a, w->keys), w->id_file ? "built" : "pulled");
	if (id >= 0 && read_to_end(d->a, id, 256, &image, e))
		return -1;
	for (size_t i = 0; i < w->keys.n; i++)
		if (image_look(d, json_member(services_of(d), w->keys.v[i].p), image.p, e))
			return -1;
	return 0;
}

/* Returns how many have run, or -1. */
static int batch_run(struct deploy *d, struct works *all, struct err *e)
{
	struct work *batch[WORKS_MAX];
	struct err later;
	int n = 0, rc = 0;

	for (size_t i = 0; i < all->n && n < WORKS_MAX && !rc; i++) {
		if (all->v[i].done || work_must_wait(d, all, &all->v[i]))
			continue;
		rc = work_start(d, &all->v[i], e);
		if (!rc)
			batch[n++] = &all->v[i];
	}
	for (int i = 0; i < n; i++)
		rc |= work_finish(d, batch[i], rc ? &later : e);
	return rc ?: n;
}

int images_make(struct deploy *d, struct err *e)
{
	struct works all = works_list(d);

	if (all.n && docker_command_aim(&d->admin, e))
		return -1;
	/* The images are for the nodes' CPU, and are built there. */
	unsetenv("DOCKER_DEFAULT_PLATFORM");
	unsetenv("BUILDX_BUILDER");
	setenv("DOCKER_CLI_HINTS", "false", 1);
	for (size_t done = 0; done < all.n;) {
		int n = batch_run(d, &all, e);

		if (n <= 0)
			return n
			               ?: err_set(e, EINVAL,
			                          "the additional_contexts of the builds form a "
			                          "circle");
		done += (size_t)n;
	}
	return 0;
}
