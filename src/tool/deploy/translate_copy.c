/* Keeps a copy apart from its source and from the world (store/project/copy.c has the rules). */
#include "tool/deploy/translate.h"

#include "base/find.h"
#include "model/door/door.h"
#include "model/volume/binds.h"

#define OUTWARD_LABELS "triton.schedule* triton.network.* triton.cns.* triton.cmon.*"

/* --- the file --- */

static void definition_own(struct arena *a, const struct project *p, struct json *it)
{
	it->type = JSON_OBJECT;
	json_set(a, it, "name", json_string(a, arena_printf(a, "%s_%s", p->name, it->name).p));
	json_set(a, it, "external", NULL);
}

/* A volume's options would give it a schedule, a second copy, or somebody else's files. */
void copy_model_fit(struct project *p, struct findings *f)
{
	if (!p->is_copy)
		return;
	JSON_EACH (volume, json_at(p->compose, "volumes")) {
		definition_own(f->a, p, volume);
		if (!json_is(volume, "driver_opts/type", "tmpfs") &&
		    !json_is(volume, "driver_opts/scope", "node"))
			json_set(f->a, volume, "driver_opts", NULL);
	}
	JSON_EACH (network, json_at(p->compose, "networks")) {
		definition_own(f->a, p, network);
		if (!p->online)
			json_put(f->a, network, "labels/" LABEL_OFFLINE, json_string(f->a, "true"));
	}
}

/* --- a service --- */

static void labels_drop(struct translation *t, struct str patterns, const char *path)
{
	struct json *labels = json_at(t->spec, path);

	JSON_EACH (label, json_copy(t->a, labels))
		for (struct str rest = patterns, one; str_next(&rest, ' ', &one);)
			if (str_glob(one, str_of(label->name)))
				json_set(t->a, labels, label->name, NULL);
}

/* A name of --host stands in for the names that the file gives to the same service. So the routes
 * of other services under that name, such as one for /api, come along. */
static const char *hosts_replace(const struct translation *t, const char *in_file)
{
	struct strs names = { 0 };

	JSON_EACH (host, t->hosts) {
		const struct json *service = json_member(json_at(t->project->compose, "services"),
		                                         json_text(host, "service"));

		if (*in_file && (json_is(service, "labels/" LABEL_HTTP_HOST, in_file) ||
		                 json_is(service, "deploy/labels/" LABEL_HTTP_HOST, in_file)))
			strs_add(t->a, &names, str_of(host->name));
	}
	return arena_cstr(t->a, strs_join(t->a, &names, ','));
}

/* The options of the first route, such as its password, stay for the names of --host. */
static void routes_replace(struct translation *t)
{
	struct json *labels = json_at(t->spec, "Labels");
	const struct json *written = json_copy(t->a, labels);

	JSON_EACH (label, written) {
		struct str name = str_of(label->name),
			   route = str_head(name, (size_t)(str_rfind(name, '.') + 1));
		const char *key = arena_printf(t->a, "%.*shost", STR_ARG(route)).p;
		const char *hosts = hosts_replace(t, json_text(json_member(written, key), ""));

		if (!str_starts(name, STR(LABEL_HTTP)))
			continue;
		if (str_is(name, key))
			json_set(t->a, labels, key, *hosts ? json_string(t->a, hosts) : NULL);
		else if (str_ends(name, STR(".redirect")) ||
		         !(*hosts ||
		           (str_is(route, LABEL_HTTP) && json_find(t->hosts, "service", t->key))))
			json_set(t->a, labels, label->name, NULL);
	}
}

static void binds_check(struct translation *t)
{
	const char *own = arena_printf(t->a, PROJECTS_PATH "/%s", t->project->name).p;

	JSON_EACH (mount, json_at(t->spec, CONTAINER "Mounts")) {
		const char *source = json_text(mount, "Source");

		if (!json_is(mount, "Type", "bind") || path_is_within(source, own))
			continue;
		if (mount_holds_data(mount))
			refuse(t->findings,
			       "%s: a copy would write to %s, which all projects share; add :ro, "
			       "or "
			       "bind a path of the folder",
			       t->key, source);
		else if (!t->project->online && str_ends(str_of(source), STR("/docker.sock")))
			refuse(t->findings,
			       "%s: Docker's socket would let the copy reach the outside; leave "
			       "the "
			       "service out with a profile, or make the copy with --online",
			       t->key);
	}
}

/* A scheduled job stays, with nothing to complete, for `triton service run`. */
void translate_copy(struct translation *t)
{
	if (!t->project->is_copy)
		return;
	if (json_has(t->from, "network_mode") && !json_is(t->from, "network_mode", "none"))
		refuse(t->findings, "%s: a copy needs networks of its own; remove network_mode",
		       t->key);
	if (json_has(t->spec, "Labels/" LABEL_SCHEDULE))
		SPEC_PUT(t, "Mode", "{'ReplicatedJob':{'MaxConcurrent':1,'TotalCompletions':0}}");
	labels_drop(t, STR(OUTWARD_LABELS), "Labels");
	labels_drop(t, STR(OUTWARD_LABELS), CONTAINER "Labels");
	if (!t->project->online) {
		json_put(t->a, t->spec, "TaskTemplate/LogDriver", NULL);
		json_put(t->a, t->spec, CONTAINER "DNSConfig/Nameservers", NULL);
	}
	routes_replace(t);
	binds_check(t);
}

void translate_copy_password(struct translation *t)
{
	const char *secret = t->project->password_secret;
	struct route_requests routes = spec_routes(t->a, secret ? t->spec : NULL);

	for (const struct route_request *r = routes.v; r < routes.v + routes.n; r++)
		if (!r->options.users.n && !str_is(r->options.path, ACME_CHALLENGE_PATH))
			json_set(t->a, json_at(t->spec, "Labels"), route_label(t->a, r, "users").p,
			         json_string(t->a, secret));
}

/* --- where its data comes from --- */

/* The name of an anonymous volume ends with its replica, unless Compose has made it. */
static const char *name_for(struct arena *a, const char *mounted, const char *source)
{
	const char *replica = strrchr(source, '_');
	size_t fixed = strcspn(mounted, "{");

	if (!mounted[fixed])
		return mounted;
	return arena_printf(a, "%.*s%s", (int)fixed, mounted, replica ? replica + 1 : "1").p;
}

/* A volume is found by its name in the file. An anonymous or external one has none there, and is
 * found by the place where it is mounted. Returns whether there is any. */
static bool mount_match(struct arena *a, const struct json *spec, const struct json *mount,
                        const struct json *volumes, struct json *out)
{
	const char *key = json_text(mount, "VolumeOptions/Labels/com.docker.compose.volume");
	const char *place = arena_printf(a, "%s:%s", spec_key(spec), json_text(mount, "Target")).p;
	bool found = false;

	JSON_EACH (v, volumes) {
		const char *name = name_for(a, json_text(mount, "Source"), json_text(v, "name"));

		if (json_has(v, "key") ? !json_is(v, "key", key)
		                       : !json_find(json_at(v, "mounts"), "", place))
			continue;
		if (volume_holds_binds(str_of(json_text(v, "name"))))
			continue;
		found = true;
		if (!json_member(out, name) || json_has(v, "mounts"))
			json_set(a, out, name, json_at(v, "name"));
	}
	return found;
}

struct json *copy_volumes_match(const struct project *p, const struct json *release,
                                const struct json *volumes, struct findings *f)
{
	struct json *out = json_make(f->a, "{}"), *empty = json_make(f->a, "{}");

	JSON_EACH (spec, release)
		JSON_EACH (mount, json_at(spec, CONTAINER "Mounts"))
			if (json_is(mount, "Type", "volume") && json_has(mount, "Source") &&
			    (json_has(mount, "VolumeOptions/DriverConfig/Options") ||
			     !mount_match(f->a, spec, mount, volumes, out)))
				json_set(f->a, empty, json_text(mount, "Source"),
				         json_make(f->a, "'%s: %s'", spec_key(spec),
				                   json_text(mount, "Target")));
	JSON_EACH (it, empty)
		if (!json_member(out, it->name))
			note(f,
			     "%s starts empty, since no volume of the source can be copied there",
			     it->text);
	JSON_EACH (v, volumes)
		if (json_has(v, "bound"))
			json_set(f->a, out, project_volume_name(f->a, str_of(p->name)).p,
			         json_at(v, "name"));
	return out;
}
