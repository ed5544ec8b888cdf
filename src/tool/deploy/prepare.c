/* What comes before the services change, and the tidying after it. */
#include "tool/deploy/deploy.h"

#include "base/clock.h"
#include "codec/base64.h"
#include "model/deploy.h"

#include <errno.h>
#include <time.h>

#define MADE_LABEL                                                                     \
	"deploy.triton.version" /* on the secrets and configs that a deploy may remove \
	                         */
#define POLL_MS     50
#define PROGRESS_MS 5000

static struct json *request_for(struct deploy *d, const char *name, const struct json *definition)
{
	struct json *body = json_make(d->a, "{'Name':'%s'}", name);

	json_set(d->a, body, "Labels", json_at(definition, "labels"));
	json_put(d->a, body, "Labels/" STACK_LABEL, json_string(d->a, d->project.name));
	return body;
}

/* `names` has pairs of paths: in the file, and in the request. */
static void members_copy(struct arena *a, const struct json *from, struct json *to,
                         const char *const *names)
{
	for (; *names; names += 2)
		json_put(a, to, names[1], json_at(from, names[0]));
}

/* Every network spans the nodes, whichever of the two drivers the file names. */
static int network_create(struct deploy *d, const char *name, struct err *e)
{
	static const char *const members[] = { "driver_opts", "Options",      "enable_ipv4",
		                               "EnableIPv4",  "enable_ipv6",  "EnableIPv6",
		                               "internal",    "Internal",     "ipam/driver",
		                               "IPAM/Driver", "ipam/options", "IPAM/Options",
		                               NULL };
	static const char *const of_subnet[] = {
		"subnet",   "Subnet",  "gateway",       "Gateway",
		"ip_range", "IPRange", "aux_addresses", "AuxiliaryAddresses",
		NULL
	};
	const struct json *network =
				  json_find(json_at(d->project.compose, "networks"), "name", name),
			  *made;
	struct json *body = request_for(d, name, network);

	if (!network)
		return err_set(e, ENOENT, "the network %s has been removed; create it again", name);
	json_set(d->a, body, "Driver", json_string(d->a, "overlay"));
	json_set(d->a, body, "Attachable", json_make(d->a, "true"));
	members_copy(d->a, network, body, members);
	JSON_EACH (subnet, json_at(network, "ipam/config"))
		members_copy(d->a, subnet,
		             json_append(d->a, body, "IPAM/Config", json_make(d->a, "{}")),
		             of_subnet);
	if (!(made = deploy_send(d, "POST", STR("/networks/create"), body, e)))
		return err_wrap(e, "network %s", name);
	json_set(d->a, json_append(d->a, d->stack.networks, "", body), "Id", json_at(made, "Id"));
	return 0;
}

static int content_create(struct deploy *d, const struct source_file *s, struct err *e)
{
	const struct json *definition = json_at(d->project.compose, s->key.p);
	bool secret = s->kind == SOURCE_SECRET;
	struct json *present = secret ? d->stack.secrets : d->stack.configs, *body;

	if (!s->bytes.n || json_find(present, "Spec/Name", s->name))
		return 0;
	body = request_for(d, s->name, definition);
	json_put(d->a, body, "Labels/" MADE_LABEL, json_string(d->a, s->shown));
	json_put(d->a, body, "Templating/Name", json_at(definition, "template_driver"));
	json_set(d->a, json_append(d->a, present, "", json_make(d->a, "{}")), "Spec", body);
	json_set(d->a, body, "Data",
	         json_string(d->a, arena_cstr(d->a, base64_encode(d->a, s->bytes))));
	if (!deploy_send(d, "POST", secret ? STR("/secrets/create") : STR("/configs/create"), body,
	                 e))
		return err_wrap(e, "%s", s->shown);
	return 0;
}

/* --- snapshots --- */

static const char *snapshot_name(struct arena *a)
{
	int64_t now_ns = clock_wall_ns();
	char digits[DEPLOY_SNAPSHOT_DIGITS];
	struct tm now;

	strftime(digits, sizeof digits, "%Y%m%d%H%M%S",
	         gmtime_r(&(time_t){ now_ns / NS_PER_SECOND }, &now));
	return arena_printf(a, DEPLOY_SNAPSHOT "%s%03d", digits, (int)(now_ns / NS_PER_MS % 1000))
	        .p;
}

static struct str snapshot_target(struct deploy *d, const char *volume)
{
	return admin_path(&d->admin, "/triton/v1/volumes/", volume, "/snapshot");
}

/* With `name` NULL, it waits for any that is being taken, such as an interrupted deploy's. */
static int snapshot_await(struct deploy *d, const char *volume, const char *name, struct err *e)
{
	struct str target = snapshot_target(d, volume);

	for (int64_t said_ms = clock_mono_ms();; clock_sleep_ms(POLL_MS)) {
		auto_arena a = ARENA_INIT;
		const struct json *status = deploy_get(d, &a, target, e);

		if (!status)
			return -1;
		if (name && !json_is(status, "name", name))
			return err_set(e, EIO, "another snapshot has begun");
		if (name && json_has(status, "error"))
			return err_set(e, EIO, "%s", json_text(status, "error"));
		if (!json_has(status, "pending"))
			return 0;
		if (clock_mono_ms() - said_ms < PROGRESS_MS)
			continue;
		said_ms = clock_mono_ms();
		deploy_say(d, "%s: %s of %s", volume,
		           table_size(&a, json_int(status, "bytes_done")).p,
		           table_size(&a, json_int(status, "bytes_total")).p);
	}
}

static int snapshot_take(struct deploy *d, const struct json *homes, const char *volume,
                         const char *name, struct err *e)
{
	if (!json_has(json_find(homes, "name", volume), "node")) /* no container has used it */
		return 0;
	deploy_say(d, "Taking a snapshot of %s", volume);
	if (snapshot_await(d, volume, NULL, e) ||
	    !deploy_send(d, "POST",
	                 admin_query(&d->admin, snapshot_target(d, volume), "name", name), NULL,
	                 e) ||
	    snapshot_await(d, volume, name, e))
		return err_wrap(e, "no snapshot of %s (--no-snapshot deploys without)", volume);
	strs_add(d->a, &d->snapshots, arena_printf(d->a, "%s@%s", volume, name));
	return 0;
}

int deploy_prepare(struct deploy *d, const struct plan *plan, struct err *e)
{
	const char *snapshot = snapshot_name(d->a);
	const struct json *homes = NULL;

	for (size_t i = 0; i < plan->steps.n; i++)
		JSON_EACH (on, json_at(plan->steps.v[i].spec, "TaskTemplate/Networks"))
			if (!json_find(d->stack.networks, "Name", json_text(on, "Target")) &&
			    network_create(d, json_text(on, "Target"), e))
				return -1;
	for (size_t i = 0; i < d->project.sources.n; i++)
		if (content_create(d, &d->project.sources.v[i], e))
			return -1;
	if (images_pin(d, e) || tree_upload(d, e))
		return -1;
	if (plan->snapshots.n && !(homes = deploy_get(d, d->a, STR("/triton/v1/volumes"), e)))
		return -1;
	for (size_t i = 0; i < plan->snapshots.n; i++)
		if (snapshot_take(d, homes, plan->snapshots.v[i].p, snapshot, e))
			return -1;
	return 0;
}

/* --- tidying --- */

static void contents_tidy(struct deploy *d, const char *path, const struct json *all,
                          const char *in_use)
{
	struct err ignored;

	JSON_EACH (it, all)
		if (json_has(it, "Spec/Labels/" MADE_LABEL) &&
		    !strstr(in_use, json_text(it, "Spec/Name")))
			deploy_send(d, "DELETE",
			            admin_path(&d->admin, path, json_text(it, "Spec/Name"), ""),
			            NULL, &ignored);
}

/* Each of these names has a hash in it, so it is in use if its text occurs anywhere. The services
 * come with their previous specs, which `docker service rollback` needs. */
void deploy_tidy(struct deploy *d)
{
	const char *in_use = arena_printf(d->a, "%s%s", json_print(d->a, d->stack.services).p,
	                                  json_print(d->a, d->history).p)
	                             .p;

	contents_tidy(d, "/secrets/", d->stack.secrets, in_use);
	contents_tidy(d, "/configs/", d->stack.configs, in_use);
	images_tidy(d, in_use);
	tree_tidy(d, in_use);
}
