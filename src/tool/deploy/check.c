/* Asks the data center what it would refuse. */
#include "tool/deploy/deploy.h"

#include "model/messages.h"

#include <errno.h>

#define CHECK_PATH STR("/triton/v1/services/check")
#define PROBE_MS   200

struct json *spec_checkable(struct deploy *d, const struct json *spec)
{
	struct json *copy = json_copy(d->a, spec);

	json_put(d->a, copy, CONTAINER "Mounts", NULL);
	json_put(d->a, copy, "EndpointSpec/Ports", NULL);
	JSON_EACH (label, d->copy.lacks_password ? json_at(spec, "Labels") : NULL)
		if (strcmp(label->text, d->project.password_secret) == 0)
			json_set(d->a, json_at(copy, "Labels"), label->name, NULL);
	JSON_EACH (mount, json_at(spec, CONTAINER "Mounts"))
		if (json_is(mount, "Type", "bind") ||
		                    json_is(mount, "ImageOptions/Subpath", VERSION_TOP)
		            ? (d->without_folder && !d->restores_files &&
		               !mount_holds_data(mount)) ||
		                      json_has(mount, "BindOptions/CreateMountpoint")
		            : !strchr(json_text(mount, "Source"), '{'))
			json_append(d->a, copy, CONTAINER "Mounts", mount);
	JSON_EACH (port, json_at(spec, "EndpointSpec/Ports"))
		if (!stack_has_port(&d->dc.stack, port))
			json_append(d->a, copy, "EndpointSpec/Ports", port);
	return copy;
}

/* The --host for a service that publishes the door's ports. */
static const char *host_advice(struct deploy *d, const char *key)
{
	const char *port = own_https_port(d, key);

	if (!*port)
		return arena_printf(d->a, "--host NAME=%s", key).p;
	return arena_printf(d->a, "--host NAME=%s:%s, or without :%s if it serves no HTTPS itself",
	                    key, port, port)
	        .p;
}

/* The data center's remedies are for the docker command; for two refusals a deploy has its own. */
static void refusal_add(struct deploy *d, const char *key, const char *why)
{
	if (strstr(why, MSG_DOOR_HAS_PORT))
		refuse(&d->findings,
		       "%s: the door has the ports 80 and 443; serve the site with %s", key,
		       host_advice(d, key));
	else if (strstr(why, MSG_HOST_NETWORK))
		refuse(&d->findings,
		       "%s: network_mode host is only for an operator's account; use `ports` "
		       "instead",
		       key);
	else
		refuse(&d->findings, "%s: %s", key, why);
}

static int removal_check(struct deploy *d, const struct json *spec, struct err *e)
{
	struct json *named = json_make(d->a, "{'Name':'%s'}", json_text(spec, "Name"));
	const struct json *verdict;

	json_put(d->a, named, CONTAINER "Image", json_at(spec, CONTAINER "Image"));
	if (!(verdict = remote_send(&d->dc, "POST", CHECK_PATH, named, e)))
		return -1;
	if (json_has(verdict, "removal_refusal"))
		refuse(&d->findings, "%s cannot be removed: %s", spec_key(spec),
		       json_text(verdict, "removal_refusal"));
	return 0;
}

/* The data center knows only the ports that it has opened itself. */
static void listeners_note(struct deploy *d, const struct json *spec)
{
	JSON_EACH (port, json_at(spec, "EndpointSpec/Ports")) {
		struct http_client probe = { .host = d->admin.http.host,
			                     .address = d->admin.http.address,
			                     .port = (uint16_t)json_int(port, "PublishedPort"),
			                     .connect_ms = PROBE_MS };
		struct err closed;

		if (probe.host.n && probe.port && json_is(port, "Protocol", "tcp") &&
		    !stack_has_port(&d->dc.stack, port) &&
		    http_client_connect(&probe, &closed) == 0) {
			d->found_listener = true;
			note(&d->findings,
			     "%s: another program answers on port %d of %.*s, and keeps it; stop "
			     "that, or publish another port",
			     spec_key(spec), probe.port, STR_ARG(probe.host));
		}
		http_client_release(&probe);
	}
}

/* A deploy would only wait for it. A global service goes on without the tasks of a lost node. */
void lost_volumes_refuse(struct deploy *d, const struct json *release)
{
	JSON_EACH (spec, release) {
		JSON_EACH (mount, json_at(spec, CONTAINER "Mounts")) {
			const char *volume = volume_behind(&d->dc.stack, mount);
			const struct str *node =
				pairs_get(&d->dc.history.state.lost_volumes, str_of(volume));

			if (node && !json_at(spec, "Mode/Global"))
				refuse(&d->findings,
				       "%s: its volume %s is on node %.*s, which is lost; "
				       "`triton status` says how to go on",
				       spec_key(spec), volume, STR_ARG(*node));
		}
	}
}

/* The port that the file publishes as 443 beside another as 80, or "". */
const char *own_https_port(struct deploy *d, const char *key)
{
	const struct json *ports =
		json_at(json_member(json_at(d->project.compose, "services"), key), "ports");
	const char *target = json_text(json_find(ports, "published", "443"), "target");

	return json_is(json_find(ports, "published", "80"), "target", target) ? "" : target;
}

int release_check(struct deploy *d, const struct json *release, struct err *e)
{
	struct err why;

	d->hosts = json_make(d->a, "{}");
	if (json_print(d->a, release).n > RELEASE_SPECS_MAX) {
		refuse(&d->findings, "a project has at most %d KiB of specs; split it",
		       RELEASE_SPECS_MAX >> 10);
		return 0;
	}
	if (release_validate(release, d->project.name, &why)) {
		refuse(&d->findings, "%s", why.msg);
		return 0;
	}
	JSON_EACH (spec, release) {
		const struct json *verdict =
			remote_send(&d->dc, "POST", CHECK_PATH, spec_checkable(d, spec), e);

		if (!verdict && e->code != EIO)
			return -1;
		if (!verdict)
			refusal_add(d, spec_key(spec), e->msg);
		if (verdict && !json_has(verdict, "refusals") && !d->served)
			listeners_note(d, spec);
		json_set(d->a, d->hosts, spec->name, json_at(verdict, "hosts"));
		JSON_EACH (refusal, json_at(verdict, "refusals"))
			refusal_add(d, spec_key(spec), refusal->text);
		JSON_EACH (warning, json_at(verdict, "warnings"))
			note(&d->findings, "%s: %s", spec_key(spec), warning->text);
	}
	JSON_EACH (service, d->dc.stack.services)
		if (!json_member(release, service->name) &&
		    removal_check(d, json_at(service, "Spec"), e))
			return -1;
	return 0;
}
