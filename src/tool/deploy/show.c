/* What a deploy prints. */
#include "tool/deploy/deploy.h"

#include "base/clock.h"
#include "base/find.h"
#include "model/door/door.h"
#include "model/volume/binds.h"
#include "tool/request.h"

#include <sys/param.h>

#define REPORT_MS        5000
#define CERTIFICATE_MS   30000
#define ANONYMOUS_DIGITS 64
#define ANNOUNCED_BYTES  (8 << 20)
#define POLL_MS          250

void deploy_say(const struct deploy *d, const char *format, ...)
{
	FILE *to = d->admin.json ? stderr : stdout;
	auto_arena a = ARENA_INIT;
	const char *line;
	va_list ap;

	va_start(ap, format);
	line = table_clean(&a, arena_vprintf(&a, format, ap)).p;
	va_end(ap);
	if (d->said) {
		buf_printf(d->said, "%s\n", line);
		return;
	}
	fprintf(to, "%s\n", line);
	fflush(to);
}

void show_sending(struct deploy *d, const char *path, int64_t bytes)
{
	if (bytes >= ANNOUNCED_BYTES)
		deploy_say(d, "Sending %s (%s)", path, table_size(d->a, bytes).p);
}

void show_refusals(struct deploy *d)
{
	if (d->served)
		return;
	fprintf(stderr, "%s cannot be deployed:\n", d->project.name);
	for (size_t i = 0; i < d->findings.refusals.n; i++)
		fprintf(stderr, "  %s\n", table_clean(d->a, d->findings.refusals.v[i]).p);
}

void show_notes(struct deploy *d, size_t shown)
{
	for (size_t i = shown; i < d->findings.notes.n; i++)
		deploy_say(d, "Note: %s", d->findings.notes.v[i].p);
}

/* --- the plan --- */

static bool gets_new_tasks(const struct step *step)
{
	return step->replaces_tasks || step->action == ACTION_RESTART;
}

static bool stops_all_tasks_first(const struct step *step)
{
	const struct json *spec = step->spec;

	return gets_new_tasks(step) && !spec_is_job(spec) &&
	       !json_is(spec, "UpdateConfig/Order", "start-first") &&
	       json_int(spec, "Mode/Replicated/Replicas") <=
	               (json_int(spec, "UpdateConfig/Parallelism") ?: INT64_MAX);
}

static const char *effect_of(struct deploy *d, const struct step *step)
{
	const struct json *spec = step->spec;

	if (step->action == ACTION_REMOVE)
		return step->in_the_way
		               ? "its volumes stay; connections fail until its successor is ready"
		               : "its volumes stay";
	if (!step->present &&
	    json_find(d->dc.stack.containers, "Labels/" COMPOSE_SERVICE, spec_key(spec)))
		return "takes over from `docker compose`, with a pause";
	if ((step->action != ACTION_UPDATE && step->action != ACTION_RESTART) || spec_is_job(spec))
		return "";
	if (step->in_the_way)
		return "pauses, since it is created anew";
	/* With a free order, only its task shows whether it can be replaced without a pause. */
	if (!stops_all_tasks_first(step))
		return gets_new_tasks(step) && spec_has_rule(spec, RULE_FREE_ORDER) ? ""
		                                                                    : "no pause";
	return spec_writes(spec)
	               ? arena_printf(d->a, "pauses, since it writes to %s", spec_writes(spec)).p
	               : "pauses, since it stops first";
}

/* An image's labels can give routes too, which only the data center's answer has. */
static struct strs hosts_of(struct deploy *d, const struct json *spec)
{
	struct strs hosts = spec_hosts(d->a, spec);

	JSON_EACH (host, json_member(d->hosts, json_text(spec, "Name")))
		if (!strs_has(&hosts, str_of(host->text)))
			strs_add(d->a, &hosts, str_of(host->text));
	return hosts;
}

static struct strs public_of(struct deploy *d, const struct plan *plan)
{
	struct arena *a = d->a;
	struct strs all = { 0 };

	for (size_t i = 0; i < plan->steps.n; i++) {
		const struct json *spec =
			plan->steps.v[i].action == ACTION_REMOVE ? NULL : plan->steps.v[i].spec;
		struct strs hosts = hosts_of(d, spec);

		for (size_t k = 0; k < hosts.n; k++)
			strs_add(a, &all,
			         arena_printf(a, "https://%s (%s)", hosts.v[k].p, spec_key(spec)));
		JSON_EACH (port, json_at(spec, "EndpointSpec/Ports"))
			strs_add(a, &all,
			         arena_printf(a, "port %s/%s (%s:%s)",
			                      json_has(port, "PublishedPort")
			                              ? json_text(port, "PublishedPort")
			                              : "ANY",
			                      json_text(port, "Protocol"), spec_key(spec),
			                      json_text(port, "TargetPort")));
		if (json_find(json_at(spec, "TaskTemplate/Networks"), "Target", "host"))
			strs_add(a, &all, arena_printf(a, "every port of %s", spec_key(spec)));
	}
	return all;
}

/* A name or a port stays open if only the service behind it changes. */
static bool is_among(struct strs all, struct str public)
{
	ptrdiff_t service = str_find(public, '(');

	for (size_t i = 0; i < all.n && service > 0; i++)
		if (str_starts(all.v[i], str_head(public, (size_t)service)))
			return true;
	return strs_has(&all, public);
}

void show_public(struct deploy *d, const struct plan *plan)
{
	struct strs opened = public_of(d, plan), closed = { 0 }, again = { 0 }, before;
	struct plan present = { 0 };

	JSON_EACH (service, d->dc.stack.services)
		ARENA_APPEND(d->a, &present.steps,
		             (struct step){ .spec = json_at(service, "Spec") });
	before = public_of(d, &present);
	for (size_t i = 0; i < before.n; i++)
		if (!is_among(opened, before.v[i]))
			strs_add(d->a, &closed, before.v[i]);
	for (size_t i = 0; d->without_folder && i < opened.n; i++) /* an old release's */
		if (!is_among(before, opened.v[i]))
			strs_add(d->a, &again, opened.v[i]);
	if (opened.n)
		deploy_say(d, "Open to the world: %s", words_join(d->a, opened));
	if (again.n)
		deploy_say(d, "Newly open: %s", words_join(d->a, again));
	if (closed.n)
		deploy_say(d, "No longer open: %s", words_join(d->a, closed));
	opened_routes_note(d, plan);
}

/* A removed service gets its names back only if the file still has it. */
static void former_hosts_note(struct deploy *d, const struct plan *plan)
{
	struct strs former = d->dc.history.state.record.hosts;
	bool creates = false;

	for (const struct step *step = plan->steps.v; step < plan->steps.v + plan->steps.n;
	     step++) {
		if (hosts_of(d, step->spec).n || hosts_of(d, json_at(step->present, "Spec")).n)
			return;
		creates |= step->action == ACTION_CREATE;
	}
	if (creates && former.n)
		note(&d->findings,
		     "%s led to a service that was removed, and will lead nowhere; add --host "
		     "%.*s=SERVICE",
		     words_join(d->a, former), STR_ARG(former.v[0]));
}

/* The door holds only the requests that it sends to a service itself. */
static void pauses_note(struct deploy *d, const struct plan *plan)
{
	struct strs keys = { 0 };

	for (size_t i = 0; i < plan->steps.n; i++) {
		const struct step *step = &plan->steps.v[i];

		if (stops_all_tasks_first(step) && !spec_hosts(d->a, step->spec).n &&
		    !json_has(step->present, "Progress/compose"))
			strs_add(d->a, &keys, str_of(spec_key(step->spec)));
	}
	if (keys.n)
		note(&d->findings,
		     "%s: connections fail during the pause, so a proxy such as nginx answers 502. "
		     "If two versions can run at once (never those of a database), set "
		     "`order: start-first` under deploy.update_config",
		     words_join(d->a, keys));
}

/* The name of an anonymous volume says nothing, so its service and path are added. */
static struct str volume_shown(struct arena *a, const struct plan *plan, struct str name)
{
	for (size_t i = 0; i < plan->steps.n && str_is_hex(name, ANONYMOUS_DIGITS); i++) {
		const struct json *spec = plan->steps.v[i].spec;
		const struct json *mount =
			json_find(json_at(spec, CONTAINER "Mounts"), "Source", name.p);

		if (mount)
			return arena_printf(a, "%.12s (%s:%s)", name.p, spec_key(spec),
			                    json_text(mount, "Target"));
	}
	return name;
}

/* The paths in the account's tree to which its services write. */
static struct strs shared_paths(struct deploy *d, const struct plan *plan)
{
	struct strs paths = { 0 };

	for (size_t i = 0; i < plan->steps.n && deploy_has_tree(d); i++) {
		JSON_EACH (mount, json_at(plan->steps.v[i].spec, CONTAINER "Mounts")) {
			const char *source = json_text(mount, "Source");
			const struct json *volume = json_find(d->dc.stack.volumes, "Name", source);

			if (*source != '/')
				source = volume ? json_text(volume, "Options/device")
				                : json_text(mount, "VolumeOptions/DriverConfig/"
				                                   "Options/device");
			if (mount_holds_data(mount) &&
			    strcmp(volume_behind(&d->dc.stack, mount), BIND_TREE) == 0 && *source &&
			    !strs_has(&paths, str_of(source)))
				strs_add(d->a, &paths, str_of(source));
		}
	}
	return paths;
}

static void tree_note(struct deploy *d, const struct plan *plan)
{
	struct strs paths = shared_paths(d, plan);

	if (paths.n)
		note(&d->findings,
		     "the account's tree, which all projects share, holds %s; a restore of this "
		     "project leaves that as it is",
		     words_join(d->a, paths));
}

static const char *release_describe(struct deploy *d)
{
	const struct release_entry *entry = history_release(&d->dc.history, d->release);

	if (!entry)
		return "the deploy before";
	return arena_printf(d->a, "release %lld%s%.*s", (long long)entry->number,
	                    entry->commit.n ? " of commit " : "",
	                    STR_ARG(str_head(entry->commit, 7)))
	        .p;
}

static void cost_show(struct deploy *d)
{
	const char *least = json_text(d->cost, "least"), *most = json_text(d->cost, "most");
	const bool is_fixed = strcmp(least, most) == 0;

	if (*most)
		deploy_say(d, "Cost: %s%s%s%s%s a month%s", is_fixed ? "" : least,
		           is_fixed ? "" : " to ", most, json_has(d->cost, "currency") ? " " : "",
		           json_text(d->cost, "currency"),
		           json_has(d->cost, "has_jobs") ? ", and the minutes of its jobs" : "");
}

void show_plan(struct deploy *d, const struct plan *plan)
{
	struct strs volumes = { 0 };
	int width = 0;

	deploy_say(d, "Plan for %s in account %s, from %s:", d->project.name,
	           admin_account(&d->admin),
	           d->without_folder ? release_describe(d) : words_join(d->a, d->files_read));
	for (size_t i = 0; i < plan->steps.n; i++)
		width = MAX(width, (int)strlen(spec_key(plan->steps.v[i].spec)));
	for (size_t i = 0; i < plan->steps.n; i++) {
		const struct step *step = &plan->steps.v[i];
		const char *effect = effect_of(d, step);
		struct str line =
			arena_printf(d->a, "%-*s  %-7s  %s%s%s", width, spec_key(step->spec),
		                     step_action_name(step->action), step_changes_text(d->a, step),
		                     step->changes.n && *effect ? "; " : "", effect);

		deploy_say(d, "  %.*s", STR_ARG(str_trim(line)));
	}
	for (size_t i = 0; i < d->deletions.n; i++)
		deploy_say(d, "It %s", d->deletions.v[i].p);
	for (size_t i = 0; i < plan->snapshots.n; i++)
		strs_add(d->a, &volumes, volume_shown(d->a, plan, plan->snapshots.v[i]));
	if (volumes.n)
		deploy_say(d, "Snapshots first: %s", words_join(d->a, volumes));
	JSON_EACH (copied, d->copy.volumes)
		deploy_say(d, "%s gets a copy of %s%s%s", copied->name, copied->text,
		           d->copy.label ? "@" : "", d->copy.label ?: "");
	show_public(d, plan);
	cost_show(d);
	if (plan->changes)
		stale_checkout_note(d);
	former_hosts_note(d, plan);
	pauses_note(d, plan);
	differences_note(d, plan);
	tree_note(d, plan);
	running_migrations_note(d, plan);
	removed_data_note(d, plan);
	mount_changes_note(d, plan);
	show_notes(d, 0);
}

/* --- the end --- */

/* The tree holds the files of the account's other projects too, so it is not to be restored. */
void show_snapshots(struct deploy *d)
{
	const char *label = json_text(d->operation, "snapshot");
	struct plan present =
		release_plan(d->a, &d->dc.stack, release_of_stack(d->a, &d->dc.stack), true);
	const struct project_snapshot *listed =
		FIND_BY(&d->dc.history.state.record.snapshots, label, str_of(label));
	bool has_release = listed && listed->release;
	struct strs paths = shared_paths(d, &present);
	struct str volume, name;

	if (!has_release && !json_has(d->operation, "snapshots"))
		return;
	deploy_say(d,
	           "Data is not rolled back. To get it as it was before this deploy, without later "
	           "writes:");
	if (has_release)
		deploy_say(d, "  triton project restore %s %s", d->project.name, label);
	JSON_EACH (it, json_at(d->operation, "snapshots")) {
		str_cut(str_of(it->text), '@', &volume, &name);
		if (!str_is(volume, BIND_TREE) && !has_release)
			deploy_say(d, "  triton volume restore %s %s", shell_quote(d->a, volume).p,
			           shell_quote(d->a, name).p);
		for (size_t k = 0; k < paths.n && str_is(volume, BIND_TREE); k++)
			deploy_say(d, "  triton volume get %s %s >files%.0zu.tar",
			           shell_quote(d->a, str_of(it->text)).p,
			           shell_quote(d->a, paths.v[k]).p, k ? k + 1 : 0);
	}
}

/* The failure may be from before the DNS record. The leader decides whether it is tried again. */
static bool order_retry(struct deploy *d, const char *host)
{
	struct str target = admin_path(&d->admin, "/triton/v1/door/renew/", host, "?retry=1");

	return admin_do(&d->admin, "POST", target, &(struct err){ 0 }) == 0;
}

/* The address should work once it is shown. A CA that is slow or refuses fails no deploy. */
static void certificate_await(struct deploy *d, const char *host, int64_t until_ms)
{
	bool waits = d->operation; /* This deploy has changed something. */

	for (bool first = true;; first = false) {
		auto_arena a = ARENA_INIT;
		struct err ignored;
		const struct json *door = remote_get(&d->dc, &a, STR("/triton/v1/door"), &ignored);
		const struct json *route = json_find(json_at(door, "routes"), "name", host);
		const char *problem =
			json_is(route, "problem", DOOR_NOT_YET) ? "" : json_text(route, "problem");

		if (!json_has(door, "enabled") || !route || json_has(route, "expires") ||
		    json_has(route, "secret"))
			return;
		if (*problem && first && order_retry(d, host)) {
			waits = true;
		} else if (*problem || !waits || clock_mono_ms() > until_ms) {
			deploy_say(d, "%s has no certificate yet; see `triton door status`%s%s",
			           host, *problem ? ": " : "", problem);
			return;
		}
		if (first)
			deploy_say(d, "Waiting for the certificate of %s", host);
		clock_sleep_ms(POLL_MS);
	}
}

/* The address of a pool comes first among a service's own, and is the only one without a subnet. */
static struct str port_address(struct deploy *d, const struct json *service,
                               const struct json *port)
{
	struct str own =
		str_of(json_text(json_first(json_at(service, "Endpoint/VirtualIPs")), "Addr"));
	struct str host = str_ends(own, STR("/32")) ? str_head(own, own.n - strlen("/32"))
	                                            : d->admin.http.host;
	struct str both = url_authority(d->a, host, (uint16_t)json_int(port, "PublishedPort"), 0);

	return arena_printf(d->a, "%.*s%s", STR_ARG(both),
	                    json_is(port, "Protocol", "udp") ? "/udp" : "");
}

/* A change of ports alone can be over before a node has tried to open them. */
static void taken_ports_await(struct deploy *d)
{
	int64_t until_ms = clock_mono_ms() + REPORT_MS;
	struct err ignored;

	while (d->found_listener && clock_mono_ms() < until_ms &&
	       services_refresh(&d->dc, &ignored) == 0) {
		JSON_EACH (service, d->dc.stack.services)
			if (json_at(service, "Progress/taken_ports"))
				return;
		clock_sleep_ms(POLL_MS);
	}
}

/* Warns if it does not lead to the service on every node. */
static bool port_is_taken(struct deploy *d, const struct json *service, const struct json *port)
{
	struct str key = arena_printf(d->a, "%lld/%s", (long long)json_int(port, "PublishedPort"),
	                              json_text(port, "Protocol"));
	const struct json *why = json_member(json_at(service, "Progress/taken_ports"), key.p);

	if (why) {
		note(&d->findings, "%s: %s", service->name, why->text);
		deploy_say(d, "Warning: %s: %s", service->name, why->text);
	}
	return why;
}

struct strs show_addresses(struct deploy *d)
{
	int64_t until_ms = clock_mono_ms() + CERTIFICATE_MS;
	struct strs all = { 0 };

	JSON_EACH (service, d->dc.stack.services) {
		struct strs hosts = hosts_of(d, json_at(service, "Spec"));

		for (size_t i = 0; i < hosts.n; i++) {
			struct str url = arena_printf(d->a, "https://%s", hosts.v[i].p);

			if (strs_has(&all, url))
				continue;
			certificate_await(d, hosts.v[i].p, until_ms);
			strs_add(d->a, &all, url);
		}
	}
	taken_ports_await(d);
	JSON_EACH (service, d->dc.stack.services)
		JSON_EACH (port, json_at(service, "Endpoint/Ports"))
			if (!port_is_taken(d, service, port))
				strs_add(d->a, &all, port_address(d, service, port));
	if (all.n)
		deploy_say(d, "%s is at %s", d->project.name, words_join(d->a, all));
	else if (d->subset.named.n) /* the others may have its addresses */
		deploy_say(d, "Deployed %s of %s", words_join(d->a, d->project.only),
		           d->project.name);
	else
		deploy_say(
			d,
			"%s is deployed, with no public address; --host NAME=SERVICE gives it one",
			d->project.name);
	return all;
}

void show_json(struct deploy *d, const struct plan *plan, const char *outcome,
               struct strs addresses, const char *error)
{
	struct arena *a = d->a;
	struct json *all = json_make(
		a,
		"{'project':'%s','outcome':'%s','error':'%s','files':%s,'refusals':%s,'notes':%s,"
		"'public':%s,'snapshots':%s,'addresses':%s,'services':[]}",
		d->project.name ?: "", outcome, error, json_strings(a, d->files_read).p,
		json_strings(a, d->findings.refusals).p, json_strings(a, d->findings.notes).p,
		json_strings(a, public_of(d, plan)).p,
		json_strings(a, d->dry_run ? plan->snapshots
	                                   : words_of(a, json_at(d->operation, "snapshots")))
			.p,
		json_strings(a, addresses).p);

	json_set(a, all, "deleted", json_parse(a, json_strings(a, d->deleted), NULL));
	json_set(a, all, "snapshot", json_string(a, json_text(d->operation, "snapshot")));
	json_set(a, all, "cost", json_has(d->cost, "most") ? d->cost : NULL);
	json_set(a, all, "copied", d->copy.volumes);
	json_set(a, all, "password", d->copy.password ? json_string(a, d->copy.password) : NULL);
	json_set(a, all, "release",
	         json_number(a, json_int(d->operation, "release")
	                                ?: d->dc.history.state.record.current));
	json_set(a, all, "operation", json_at(d->operation, "number"));
	for (size_t i = 0; i < plan->steps.n; i++) {
		const struct step *step = &plan->steps.v[i];

		json_append(a, all, "services",
		            json_make(a,
		                      "{'name':'%s','service':'%s','action':'%s','changes':%s,'"
		                      "effect':'%s'}",
		                      spec_key(step->spec), step->name.p,
		                      step_action_name(step->action),
		                      json_strings(a, step->changes).p, effect_of(d, step)));
	}
	admin_puts(json_print(a, all));
}
