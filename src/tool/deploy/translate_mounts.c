/* A service's volumes, binds, secrets and configs. */
#include "tool/deploy/translate.h"

#include "base/find.h"
#include "image/change.h"
#include "model/volume/binds.h"

#include <stdlib.h>
#include <sys/stat.h>

#define MOUNTS CONTAINER "Mounts"

static const char *target_clean(struct arena *a, const char *target)
{
	bool above;

	return arena_cstr(a, path_clean(a, arena_printf(a, "/%s", target), &above));
}

static struct json *mount_add(struct translation *t, const char *type, const char *source,
                              const char *target, bool read_only)
{
	return SPEC_ADD(t, MOUNTS, "{'Type':'%s','Source':'%s','Target':'%s','ReadOnly':%s}", type,
	                source, target_clean(t->a, target), JSON_BOOL_ARG(read_only));
}

static bool is_mounted(const struct translation *t, const char *target)
{
	return json_find(json_at(t->spec, MOUNTS), "Target", target_clean(t->a, target));
}

/* Compose writes a number, or a string in octal. */
static struct json *mode_of(struct arena *a, const struct json *mode)
{
	if (!mode || mode->type != JSON_STRING)
		return json_copy(a, mode);
	return json_number(a, strtol(mode->text, NULL, 8));
}

/* --- files --- */

/* Returns its "File". */
static struct json *file_add(struct translation *t, const struct source_file *s, const char *target)
{
	const struct json *user = s->mode & S_IROTH ? NULL : json_member(t->project->users, t->key);
	bool secret = s->kind == SOURCE_SECRET, has_user = json_has(user, "uid");

	return json_at(SPEC_ADD(t, secret ? CONTAINER "Secrets" : CONTAINER "Configs",
	                        "{'%s':'%s','File':{'Name':'%s','UID':'%d','GID':'%d','Mode':%d}}",
	                        secret ? "SecretName" : "ConfigName", s->name,
	                        target_clean(t->a, target),
	                        (int)(has_user ? json_int(user, "uid") : s->uid),
	                        (int)(has_user ? json_int(user, "gid") : s->gid), (int)s->mode),
	               "File");
}

static void version_add(struct translation *t, const struct source_file *s, const char *target)
{
	const char *image = version_image(t->a, s->version);
	struct json *mount =
		mount_add(t, image ? "image" : "bind", image ?: s->version, target, true);

	if (image)
		json_put(t->a, mount, "ImageOptions/Subpath", json_string(t->a, VERSION_TOP));
}

static void reference_translate(struct translation *t, const char *kind, const char *directory,
                                const struct json *ref)
{
	struct str key = arena_printf(t->a, "%s/%s", kind, json_text(ref, "source"));
	const struct source_file *s = FIND_BY(&t->project->sources, key, key);
	const char *target = json_text(ref, json_has(ref, "target") ? "target" : "source");
	struct json *file;

	if (!s) /* it has been refused */
		return;
	if (*target != '/')
		target = arena_printf(t->a, "%s/%s", directory, target).p;
	if (s->kind == SOURCE_VERSION) {
		version_add(t, s, target);
		return;
	}
	file = file_add(t, s, target);
	if (json_has(ref, "uid"))
		json_set(t->a, file, "UID", json_at(ref, "uid"));
	if (json_has(ref, "gid"))
		json_set(t->a, file, "GID", json_at(ref, "gid"));
	if (json_at(ref, "mode"))
		json_set(t->a, file, "Mode", mode_of(t->a, json_at(ref, "mode")));
}

static void bind_translate(struct translation *t, const struct json *v, struct json *versions)
{
	const char *path = json_text(v, "source"), *target = json_text(v, "target");
	const struct source_file *s = FIND_BY(&t->project->sources, key, str_of(path));
	struct json *mount;

	if (s && (s->kind == SOURCE_CONFIG || s->kind == SOURCE_SECRET)) {
		file_add(t, s, target);
		if (!json_has(v, "read_only"))
			note(t->findings, "%s: %s becomes read-only, as a part of the version",
			     t->key, s->shown);
		return;
	}
	if (s && s->kind == SOURCE_VERSION) {
		version_add(t, s, target);
		return;
	}
	mount = mount_add(t, "bind", s ? s->name : path, target, json_has(v, "read_only"));
	json_put(t->a, mount, "BindOptions/Propagation", json_at(v, "bind/propagation"));
	if (strstr(json_text(mount, "Source"), "{{") || strstr(target, "{{"))
		refuse(t->findings, "%s: a bound path cannot have \"{{\"; rename %s", t->key, path);
	if (!s || s->kind == SOURCE_FOREIGN)
		json_put(t->a, mount, "BindOptions/CreateMountpoint", json_make(t->a, "true"));
	else if (s->kind == SOURCE_LIVE && s->version)
		json_set(t->a, versions, s->name, json_string(t->a, s->version));
	if (s && s->is_pristine && !json_has(v, "read_only") &&
	    !json_find(json_at(t->present, MOUNTS), "Source", s->name))
		note(t->findings,
		     "%s: %s is writable, which keeps the service on one node; add :ro if "
		     "the program only reads it",
		     t->key, s->shown);
}

bool translation_writes_data(const struct translation *t)
{
	JSON_EACH (mount, json_at(t->spec, MOUNTS)) {
		bool is_data = mount_holds_data(mount);

		for (size_t i = 0; i < t->project->sources.n; i++)
			is_data &= !t->project->sources.v[i].is_pristine ||
			           !json_is(mount, "Source", t->project->sources.v[i].name);
		if (is_data)
			return true;
	}
	return false;
}

/* --- volumes --- */

/* Compose's label keeps the project's volumes on one node, and lets Compose use them again. */
static void volume_label(struct translation *t, struct json *mount, const struct json *labels)
{
	struct json *project = json_string(t->a, t->project->name);

	json_put(t->a, mount, "VolumeOptions/Labels/" STACK_LABEL, project);
	json_put(t->a, mount, "VolumeOptions/Labels/" COMPOSE_PROJECT, project);
	if (t->project->is_copy)
		json_put(t->a, mount, "VolumeOptions/Labels/" LABEL_COPY, project);
	JSON_EACH (label, labels)
		json_set(t->a, json_at(mount, "VolumeOptions/Labels"), label->name, label);
}

/* The anonymous volume that the service has had under `docker compose up`, or NULL. */
static const char *inherited_volume(const struct translation *t, const char *target)
{
	const struct json *former =
		json_find(t->stack->containers, "Labels/" COMPOSE_SERVICE, t->key);
	const struct json *last = t->present ?: stack_last_spec(t->stack, t->key);
	const char *name =
		t->present || !former
			? json_text(json_find(json_at(last, MOUNTS), "Target", target), "Source")
			: json_text(json_find(json_at(former, "Mounts"), "Destination", target),
	                            "Name");

	return str_is_hex(str_of(name), 64) ? name : NULL;
}

/* A task would get a new one each time, so each slot gets a named volume. */
static struct json *anonymous_add(struct translation *t, const char *target, bool read_only)
{
	const char *clean = target_clean(t->a, target), *name = inherited_volume(t, clean);
	struct json *mount;

	if (spec_is_job(t->spec))
		return mount_add(t, "volume", "", target, read_only);
	if (name && json_int(t->spec, "Mode/Replicated/Replicas") > 1)
		refuse(t->findings,
		       "%s: its replicas would share the volume that Compose made for %s; run one "
		       "replica, or name a volume there",
		       t->key, clean);
	if (!name)
		name = arena_printf(t->a, "%s_%.8s_{{.%s}}", t->name,
		                    short_hash(t->a, str_of(clean)),
		                    json_at(t->spec, "Mode/Global") ? "Node.ID" : "Task.Slot")
		               .p;
	mount = mount_add(t, "volume", name, target, read_only);
	volume_label(t, mount, NULL);
	return mount;
}

static struct json *named_add(struct translation *t, const struct json *v)
{
	const char *key = json_text(v, "source");
	const struct json *volume = json_member(json_at(t->project->compose, "volumes"), key);
	const char *name = json_has(volume, "name") ? json_text(volume, "name") : key;
	struct json *mount =
		mount_add(t, "volume", name, json_text(v, "target"), json_has(v, "read_only"));

	if (json_has(volume, "external")) {
		if (!json_find(t->stack->volumes, "Name", name))
			refuse(t->findings,
			       "the external volume %s is missing; run `docker volume create %s`",
			       name, name);
		return mount;
	}
	volume_label(t, mount, json_at(volume, "labels"));
	json_put(t->a, mount, "VolumeOptions/Labels/com.docker.compose.volume",
	         json_at(v, "source"));
	json_put(t->a, mount, "VolumeOptions/DriverConfig/Name", json_at(volume, "driver"));
	json_put(t->a, mount, "VolumeOptions/DriverConfig/Options", json_at(volume, "driver_opts"));
	return mount;
}

static void volume_translate(struct translation *t, const struct json *v)
{
	struct json *mount = json_has(v, "source") ? named_add(t, v)
	                                           : anonymous_add(t, json_text(v, "target"),
	                                                           json_has(v, "read_only"));

	if (json_has(v, "volume/labels"))
		volume_label(t, mount, json_at(v, "volume/labels"));
	json_put(t->a, mount, "VolumeOptions/NoCopy", json_at(v, "volume/nocopy"));
	json_put(t->a, mount, "VolumeOptions/Subpath", json_at(v, "volume/subpath"));
}

/* --- the others --- */

static void size_put(struct translation *t, struct json *mount, int64_t bytes)
{
	if (bytes)
		json_put(t->a, mount, "TmpfsOptions/SizeBytes", json_number(t->a, bytes));
}

static void other_translate(struct translation *t, const struct json *v)
{
	struct json *mount = mount_add(t, json_text(v, "type"), json_text(v, "source"),
	                               json_text(v, "target"), json_has(v, "read_only"));

	size_put(t, mount, json_int(v, "tmpfs/size"));
	json_put(t->a, mount, "TmpfsOptions/Mode", mode_of(t->a, json_at(v, "tmpfs/mode")));
	json_put(t->a, mount, "ImageOptions/Subpath", json_at(v, "image/subpath"));
}

/* "/run:size=1m,exec" */
static void tmpfs_translate(struct translation *t, const char *text)
{
	struct str target, options, option, name, value;
	struct json *mount;

	str_cut(str_of(text), ':', &target, &options);
	mount = mount_add(t, "tmpfs", "", arena_cstr(t->a, target), false);
	while (options.n && str_next(&options, ',', &option))
		json_append(
			t->a, mount, "TmpfsOptions/Options",
			str_cut(option, '=', &name, &value)
				? json_make(t->a, "['%.*s','%.*s']", STR_ARG(name), STR_ARG(value))
				: json_make(t->a, "['%.*s']", STR_ARG(name)));
}

static int mount_order(const void *one, const void *other)
{
	return strcmp(json_text(one, "Source"), json_text(other, "Source"))
	               ?: strcmp(json_text(one, "Target"), json_text(other, "Target"));
}

/* Every `docker service update` sorts the mounts, and another order would replace the tasks. */
static void mounts_sort(struct translation *t)
{
	LIST_OF(struct json) mounts = { 0 };

	JSON_EACH (mount, json_at(t->spec, MOUNTS))
		ARENA_APPEND(t->a, &mounts, *mount);
	if (mounts.n < 2)
		return;
	qsort(mounts.v, mounts.n, sizeof *mounts.v, mount_order);
	json_put(t->a, t->spec, MOUNTS, NULL);
	for (size_t i = 0; i < mounts.n; i++)
		json_append(t->a, t->spec, MOUNTS, &mounts.v[i]);
}

void translate_mounts(struct translation *t)
{
	struct json *versions = json_make(t->a, "{}");

	JSON_EACH (v, json_at(t->from, "volumes")) {
		if (json_is(v, "type", "bind"))
			bind_translate(t, v, versions);
		else if (json_is(v, "type", "volume"))
			volume_translate(t, v);
		else
			other_translate(t, v);
	}
	if (versions->first)
		SPEC_PUT(t, SPEC_FILES, "'%s'", json_print(t->a, versions).p);
	JSON_EACH (tmpfs, json_at(t->from, "tmpfs"))
		tmpfs_translate(t, tmpfs->text);
	if (json_int(t->from, "shm_size") && !is_mounted(t, "/dev/shm"))
		size_put(t, mount_add(t, "tmpfs", "", "/dev/shm", false),
		         json_int(t->from, "shm_size"));
	JSON_EACH (ref, json_at(t->from, "secrets"))
		reference_translate(t, "secrets", "/run/secrets", ref);
	JSON_EACH (ref, json_at(t->from, "configs"))
		reference_translate(t, "configs", "", ref);
	JSON_EACH (volume, json_at(t->image, "Config/Volumes"))
		if (!is_mounted(t, volume->name) && strcmp(volume->name, CGROUP_MOUNT) != 0)
			anonymous_add(t, volume->name, false);
	mounts_sort(t);
}
