#include "api/container/labels.h"

#include "api/service/services.h"
#include "base/likeness.h"
#include "model/container/vm.h"
#include "model/door/route_labels.h"
#include "model/network/cns.h"
#include "model/network/firewall.h"
#include "model/network/pool.h"
#include "model/node/failover.h"
#include "model/node/node_address.h"
#include "model/node/node_ssh.h"
#include "model/project/compose_rules.h"
#include "model/project/deploy.h"
#include "model/service/service_endpoint.h"
#include "sched/scale.h"

#include <ctype.h>
#include <errno.h>

#define KEY_COMPARED   80 /* bytes of a key that are shown */
#define SHOWN(s)       STR_ARG(str_head(s, KEY_COMPARED))
#define PREFIX_PERCENT 80 /* one letter of six may be wrong */
#define NEAR_PERCENT   60 /* from this likeness on, a key counts as misspelt */
#define WARNINGS_MAX   10

#define CONTAINERS (ON_CONTAINER | ON_VM | ON_TASK)
#define SERVICES   (ON_SERVICE | ON_TASK)
#define ROUTED     (CONTAINERS | ON_SERVICE)
#define ANYWHERE   (~0u)

static int firewall_check(struct arena *a, struct pair label, struct err *e)
{
	bool guarded;

	(void)a;
	return firewall_label_parse(label.val, &guarded, e);
}

static int partition_check(struct arena *a, struct pair label, struct err *e)
{
	(void)a;
	return on_partition_check("a partition", label.val, e);
}

static int port_check(struct arena *a, struct pair label, struct err *e)
{
	int64_t port;

	(void)a;
	if (str_to_i64(label.val, &port) && port >= 1 && port <= 65535)
		return 0;
	return err_set(e, EINVAL, "label %.*s takes a port from 1 to 65535", SHOWN(label.key));
}

static int path_check(struct arena *a, struct pair label, struct err *e)
{
	bool valid = str_starts(label.val, STR("/")) || str_is(label.val, "none");

	(void)a;
	for (size_t i = 0; i < label.val.n; i++)
		valid = valid && isgraph((unsigned char)label.val.p[i]);
	return valid ? 0
	             : err_set(e, EINVAL, "label %.*s takes a path such as /health, or none",
	                       SHOWN(label.key));
}

static int public_ip_check(struct arena *a, struct pair label, struct err *e)
{
	(void)a;
	if (address_is_public_ipv4(label.val))
		return 0;
	return err_set(e, EINVAL, "label " LABEL_PUBLIC_IP " must be a public IPv4 address");
}

static int ssh_check(struct arena *a, struct pair label, struct err *e)
{
	(void)a;
	if (ssh_word_is_plain(label.val))
		return 0;
	return err_set(e, EINVAL, "label %.*s takes one word of letters, digits and @.:_-+/~",
	               SHOWN(label.key));
}

const struct label label_table[] = {
	{ LABEL_HTTP_HOST, ROUTED, route_label_check, "host names at the door" },
	{ LABEL_HTTP_PORT, ROUTED, route_label_check, "the container's port" },
	{ LABEL_HTTP_PROTOCOL, ROUTED, route_label_check, "what that port speaks" },
	{ LABEL_HTTP_CERTIFICATE, ROUTED, route_label_check, "a secret with a certificate" },
	{ LABEL_HTTP "path", ROUTED, route_label_check, "the route's path" },
	{ LABEL_HTTP "strip", ROUTED, route_label_check, "takes that path off" },
	{ LABEL_HTTP_REDIRECT, ROUTED, route_label_check, "names that redirect to the host" },
	{ LABEL_HTTP "allow", ROUTED, route_label_check, "addresses that may connect" },
	{ LABEL_HTTP_USERS, ROUTED, route_label_check, "a secret with a password file" },
	{ LABEL_HTTP "sticky", ROUTED, route_label_check, "keeps a browser with one task" },
	{ LABEL_HTTP "http2", ROUTED, route_label_check, "`false` keeps clients to HTTP/1.1" },
	{ LABEL_HTTP_TIMEOUT, ROUTED, route_label_check, "the longest wait or silence" },
	{ LABEL_HTTP "*.*", ROUTED, route_label_check, "the same for a further route" },
	{ LABEL_POOL, ROUTED, NULL, "an address pool" },

	{ LABEL_SCALE "min", SERVICES, scale_label_check, "the fewest tasks" },
	{ LABEL_SCALE "max", SERVICES, scale_label_check, "the most tasks" },
	{ LABEL_SCALE "requests", SERVICES, scale_label_check, "open requests for each task" },
	{ LABEL_SCALE "idle", SERVICES, scale_label_check, "the time before it sleeps" },
	{ LABEL_SCHEDULE, SERVICES, schedule_label_check, "when a job runs" },
	{ LABEL_SCHEDULE_ZONE, SERVICES, schedule_label_check, "its time zone" },
	{ LABEL_RUN_TIMEOUT, SERVICES, schedule_label_check, "the longest run" },
	{ LABEL_ADDRESS, ON_SERVICE, NULL, "its address in a pool" },
	{ LABEL_READY_PORT, ON_SERVICE, port_check, "the port that shows that a task is ready" },
	{ LABEL_READY_PATH, ON_SERVICE, path_check, "the path that a deploy asks for, or `none`" },

	{ LABEL_CNS_SERVICES, CONTAINERS, cns_label_check, "its services in DNS" },
	{ LABEL_CNS_STATUS, CONTAINERS, cns_label_check, "`down` leaves them" },
	{ LABEL_CNS_DISABLE, CONTAINERS, cns_label_check, "removes its names" },
	{ LABEL_CNS_PTR, CONTAINERS, cns_label_check, "its PTR record" },
	{ "triton.cmon.groups", CONTAINERS, NULL, "its groups for Prometheus" },
	{ LABEL_FIREWALL, CONTAINERS, firewall_check, "`on` applies the firewall's rules" },
	{ LABEL_ON_PARTITION, CONTAINERS, partition_check, "`keep` or `stop` on a lost node" },

	{ LABEL_VM_FIRMWARE, ON_VM, vm_label_check, "`bios` or `uefi`" },
	{ LABEL_VM_DISKS, ON_VM, vm_label_check, "sizes of further disks" },

	{ LABEL_VM, ON_NODE, vm_label_check, "how it runs VMs" },
	{ LABEL_CNS_ADDRESS, ON_NODE, cns_label_check, "its addresses in DNS" },
	{ LABEL_PUBLIC_IP, ON_NODE, public_ip_check, "its public address behind NAT" },
	{ LABEL_SSH, ON_NODE, ssh_check, "the `USER@HOST` that `triton install` got" },
	{ LABEL_SSH_KEY, ON_NODE, ssh_check, "the key file that it got with `-k`" },
	{ LABEL_RETIRING, ON_NODE, ssh_check, "`triton install --remove` has drained it" },

	/* Clients copy these from one object to the next, and images inherit them. */
	{ .key = "triton.placement.spread", .places = ANYWHERE },
	{ .key = "triton.vm.accelerator", .places = ANYWHERE },
	{ .key = "com.triton.backup.dest", .places = ANYWHERE },
	{ .key = "com.triton.backup.keep", .places = ANYWHERE },
	{ .key = "com.triton.backup.nodes", .places = ANYWHERE },
	{ .key = "com.triton.build", .places = ANYWHERE },
	{ .key = "com.triton.build.cache", .places = ANYWHERE },
	{ .key = "com.triton.chosen-package", .places = ANYWHERE },
	{ .key = "com.triton.content", .places = ANYWHERE },
	{ .key = "com.triton.door", .places = ANYWHERE },
	{ .key = "com.triton.import", .places = ANYWHERE },
	{ .key = "com.triton.import.helper", .places = ANYWHERE },
	{ .key = "com.triton.initial-files", .places = ANYWHERE },
	{ .key = "com.triton.job", .places = ANYWHERE },
	{ .key = "com.triton.node", .places = ANYWHERE },
	{ .key = "com.triton.system", .places = ANYWHERE },
	{ 0 },
};

/* --- finding a row --- */

static const struct label *row_of(struct str key)
{
	for (const struct label *row = label_table; row->key; row++)
		if (str_glob(str_of(row->key), key))
			return row;
	return NULL;
}

/* As in "trition.http.allow": the first part is nearly "triton", and the rest is one of ours. */
static bool prefix_is_misspelt(struct str key, struct str *name)
{
	auto_arena a = ARENA_INIT;
	struct str first;

	if (!str_cut(key, '.', &first, name) || likeness(first, STR("triton")) < PREFIX_PERCENT)
		return false;
	return row_of(arena_printf(&a, "triton.%.*s", STR_ARG(*name))) != NULL;
}

/* Returns whether the key is meant for triton's name space, and cuts that prefix off. */
static bool name_of(struct str key, struct str *name)
{
	static const struct str prefixes[] = { STR("triton."), STR("com.triton.") };

	key = str_trim(key);
	for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++) {
		*name = str_drop(key, prefixes[i].n);
		if (str_eq_nocase(str_head(key, prefixes[i].n), prefixes[i]))
			return true;
	}
	return prefix_is_misspelt(key, name);
}

/* NULL if no label that users set is like it. */
static const struct label *nearest_row(struct str key)
{
	const struct label *nearest = NULL;
	size_t best = NEAR_PERCENT - 1;
	struct str typed, known;

	name_of(key, &typed);
	for (const struct label *row = label_table; row->key; row++) {
		size_t score;

		name_of(str_of(row->key), &known);
		score = row->meaning ? likeness(typed, known) : 0;
		if (score > best) {
			best = score;
			nearest = row;
		}
	}
	return nearest;
}

/* --- judging a label --- */

struct str label_places_text(struct arena *a, unsigned places)
{
	struct strs names = { 0 };
	struct str text;

	if (places & (ON_CONTAINER | ON_VM))
		strs_add(a, &names, places & ON_CONTAINER ? STR("a container") : STR("a VM"));
	if (places & ON_SERVICE)
		strs_add(a, &names, STR("a service"));
	if (places & ON_NODE)
		strs_add(a, &names, STR("a node"));
	text = names.v[0];
	for (size_t i = 1; i < names.n; i++)
		text = arena_printf(a, "%.*s or %.*s", STR_ARG(text), STR_ARG(names.v[i]));
	return text;
}

static int unknown_report(struct str key, struct err *e)
{
	const struct label *nearest = nearest_row(key);

	if (nearest)
		return err_set(e, EINVAL, "label %.*s is unknown; did you mean %s?", SHOWN(key),
		               nearest->key);
	return err_set(e, EINVAL,
	               "label %.*s is unknown and has no effect; docs/labels.md lists triton's, "
	               "and your own need another prefix",
	               SHOWN(key));
}

static int misplaced_report(struct arena *a, struct str key, const struct label *row,
                            enum label_place place, struct err *e)
{
	if (place == ON_SERVICE && row->places & ON_TASK)
		return err_set(e, EINVAL,
		               "label %.*s has no effect on a service; give it to its containers, "
		               "with --container-label or with `labels` outside `deploy`",
		               SHOWN(key));
	if (place == ON_TASK && row->places & ON_SERVICE)
		return err_set(e, EINVAL,
		               "label %.*s has no effect on a service's containers; give it to the "
		               "service, with --label or with `labels` below `deploy`",
		               SHOWN(key));
	return err_set(e, EINVAL, "label %.*s has no effect here; it belongs on %s", SHOWN(key),
	               label_places_text(a, row->places).p);
}

static int label_check(struct arena *a, struct pair label, enum label_place place, struct err *e)
{
	const struct label *row;
	struct str name;

	if (!name_of(label.key, &name))
		return 0;
	row = row_of(label.key);
	if (!row)
		return unknown_report(label.key, e);
	if (!(row->places & place))
		return misplaced_report(a, label.key, row, place, e);
	if (row->parse && row->parse(a, label, e))
		return err_wrap(e, "label %.*s", SHOWN(label.key));
	return 0;
}

int labels_check(struct arena *a, const struct pairs *labels, enum label_place place, struct err *e)
{
	for (size_t i = 0; i < labels->n; i++)
		if (label_check(a, labels->v[i], place, e))
			return -1;
	return 0;
}

int labels_require_known(const struct pairs *labels, const char *prefix, struct err *e)
{
	for (size_t i = 0; i < labels->n; i++)
		if (str_starts(labels->v[i].key, str_of(prefix)) && !row_of(labels->v[i].key))
			return unknown_report(labels->v[i].key, e);
	return 0;
}

void labels_warn(struct arena *a, const struct pairs *labels, enum label_place place,
                 struct strs *warnings)
{
	size_t count = 0;
	struct err why;

	for (size_t i = 0; i < labels->n && count < WARNINGS_MAX; i++) {
		if (label_check(a, labels->v[i], place, &why)) {
			strs_add(a, warnings, arena_printf(a, "The %s", why.msg));
			count++;
		}
	}
}

int labels_admit(struct arena *a, const struct pairs *labels, enum label_place place,
                 const struct pairs *accepted, struct err *e)
{
	for (const struct pair *l = labels->v; l < labels->v + labels->n; l++) {
		struct str name;

		if (!name_of(l->key, &name) || pairs_get(accepted, l->key))
			continue;
		if ((row_of(l->key) || nearest_row(l->key)) && label_check(a, *l, place, e))
			return -1;
	}
	return 0;
}
