/* `triton datacenter`: settings that apply to all nodes. */
#include "base/clock.h"
#include "model/audit_syslog.h"
#include "model/network/encryption.h"
#include "model/network/outgoing.h"
#include "model/node/failover.h"
#include "model/volume/removed_volume.h"
#include "model/volume/volume_default.h"
#include "tool/commands.h"
#include "tool/request.h"
#include "tool/verbs.h"

#include <errno.h>

#define MOVE_POLLS   60
#define MOVE_POLL_MS 250
#define SWITCH_POLLS 240

const char datacenter_usage[] =
	"usage: triton datacenter show\n"
	"       triton datacenter set tenants on|off\n"
	"       triton datacenter set block-outgoing LIST|none\n"
	"       triton datacenter set public-registries-only on|off\n"
	"       triton datacenter set emulated-vms on|off\n"
	"       triton datacenter set price AMOUNT|none\n"
	"       triton datacenter set on-partition keep|stop\n"
	"       triton datacenter set encryption on|off\n"
	"       triton datacenter set rebalance on|off\n"
	"       triton datacenter set default-snapshot 5m|off\n"
	"       triton datacenter set track-writes on|off\n"
	"       triton datacenter set keep-removed 24h|off\n"
	"       triton datacenter set cloudapi-port PORT\n"
	"       triton datacenter set audit-syslog tcp://HOST[:PORT]|udp://HOST[:PORT]|none\n"
	"       triton datacenter set certificate NAME|none\n"
	"       triton datacenter set door-source private|uplink\n"
	"       triton datacenter rotate [--keep-old] [--force]\n"
	"\n"
	"@set tenants\n"
	"tenants: the data center hosts strangers. New accounts get limits, encryption is turned\n"
	"on if all nodes can, and the status says which promise to tenants does not hold. Until\n"
	"you set them yourself, block-outgoing, public-registries-only and emulated-vms\n"
	"follow it.\n"
	"\n"
	"@set block-outgoing\n"
	"block-outgoing: to what containers cannot connect: private (all private ranges),\n"
	"servers (the nodes' own subnets), subnets, and ports. The entry except:SUBNET opens a\n"
	"part of a closed range. With tenants it is " OUTGOING_DEFAULT ".\n"
	"\n"
	"@set public-registries-only\n"
	"public-registries-only: pulls, log drivers and alerts go only to public addresses,\n"
	"and to the exceptions of block-outgoing.\n"
	"\n"
	"@set block-outgoing, set public-registries-only\n"
	"Neither block-outgoing nor public-registries-only holds for operators, or for accounts\n"
	"with the grant unfiltered.\n"
	"\n"
	"@set emulated-vms\n"
	"emulated-vms: VMs may run without KVM, although they are then only as isolated as\n"
	"containers. With tenants it is off.\n"
	"\n"
	"@set price\n"
	"price: for one GiB of memory and hour. It prices every package, also those that are\n"
	"added later: from today, or from tomorrow if the package has a price already.\n"
	"\n"
	"@set on-partition\n"
	"on-partition: what happens to reschedulable containers whose node has no leader.\n"
	"  keep   They keep running. Across a network partition, two instances may run.\n"
	"  stop   They stop after 15 s, also when serve is down. Each runs at most once.\n"
	"The label " LABEL_ON_PARTITION " overrides this for one container.\n"
	"\n"
	"@set encryption\n"
	"encryption: WireGuard carries container traffic, heartbeats and DRBD between nodes, on\n"
	"the UDP port after that of --peer (2378). Connections stay open. The command waits\n"
	"for all nodes that are up, and fails if one has a problem.\n"
	"\n"
	"@set rebalance\n"
	"rebalance: when a node returns or joins, crowded services spread to it, one task at a\n"
	"time and by the steps of an update. It is on by default.\n"
	"\n"
	"@set default-snapshot\n"
	"default-snapshot: how often volumes without a schedule of their own get a snapshot, if\n"
	"they have changed. These are not billed. A volume opts out with snapshot=off.\n"
	"\n"
	"@set track-writes\n"
	"track-writes: snapshots, backups and moves of large volumes learn from the kernel which\n"
	"pages were written. It is on by default. With off, they read each changed file whole.\n"
	"\n"
	"@set keep-removed\n"
	"keep-removed: how long the files of a removed volume stay for `triton volume undelete`.\n"
	"A shorter time, or off, also deletes those that are kept now.\n"
	"\n"
	"@set cloudapi-port\n"
	"cloudapi-port: moves CloudAPI and the portal on all nodes, which frees 8443 for\n"
	"containers. It overrides the port of `serve --cloudapi`. Each node's API restarts,\n"
	"which ends attached sessions; containers run on.\n"
	"\n"
	"@set audit-syslog\n"
	"audit-syslog: every node also sends the lines of `triton audit` to this server.\n"
	"\n"
	"@set certificate\n"
	"certificate: the portal, CloudAPI and the object store show a certificate from the\n"
	"door's CA to clients that use this name, which must lead to the door.\n"
	"\n"
	"@set door-source\n"
	"door-source: the address from which containers get the door's new connections.\n"
	"  private  One of their own network, so that applications trust X-Forwarded-For.\n"
	"  uplink   One of 198.19.0.0/16. Firewall rules see that range in both cases.\n"
	"\n"
	"@rotate\n"
	"rotate: replaces the data center's CA and the secrets key. Remove or demote a node\n"
	"that you distrust first. Containers run on; each node's API restarts twice. Then\n"
	"every client needs `triton setup` again. If it is interrupted, run it again.\n"
	"\n"
	"@set, rotate\n"
	"A node that is unreachable applies a change when it is back.\n";

const struct option datacenter_options[] = {
	OPTION_SWITCH_OF(
		"rotate", admin, keep_old, "keep-old", 0,
		"rotate: stop before the last step, so that clients with the former CA still work"),
	OPTION_SWITCH_OF("rotate", admin, force, "force", 0,
	                 "rotate: go on without nodes that are up but do not follow"),
	ADMIN_OPTIONS,
	OPTION_END,
};

/* With `change`, makes that first. A failure leaves `out` as it was. */
static int fetch(struct admin *c, const struct datacenter_settings *change,
                 struct datacenter_settings *out, struct err *e)
{
	struct datacenter_settings now = { 0 };

	if (admin_send(c, change ? "POST" : "GET", STR("/triton/v1/datacenter"),
	               datacenter_settings_fields, change, e) ||
	    admin_decode(c, datacenter_settings_fields, &now, e))
		return -1;
	*out = now;
	return 0;
}

static void tenancy_print(struct arena *a, const struct datacenter_settings *now)
{
	printf("tenants       %.*s\n", STR_ARG(now->tenants));
	printf("block-outgoing %.*s\n", STR_ARG(table_clean(a, now->block_outgoing)));
	printf("public-registries-only %.*s\n", STR_ARG(now->public_only));
	if (now->emulated_vms.n)
		printf("emulated-vms  %.*s\n", STR_ARG(now->emulated_vms));
	printf("price         %.*s\n", STR_ARG(now->price));
}

static void print(struct admin *c, const struct datacenter_settings *now)
{
	if (c->json) {
		admin_puts(c->answer);
		return;
	}
	printf("on-partition  %.*s\n", STR_ARG(now->on_partition));
	if (now->audit_syslog.n)
		printf("audit-syslog  %.*s\n", STR_ARG(now->audit_syslog));
	if (now->encryption.n)
		printf("encryption    %.*s\n", STR_ARG(now->encryption));
	for (size_t i = 0; i < now->encryption_problems.n; i++) {
		const struct pair *p = &now->encryption_problems.v[i];

		printf("              node %.*s: %.*s\n", STR_ARG(table_clean(&c->arena, p->key)),
		       STR_ARG(table_clean(&c->arena, p->val)));
	}
	if (now->door_source.n)
		printf("door-source   %.*s\n", STR_ARG(now->door_source));
	if (now->rebalance.n)
		printf("rebalance     %.*s\n", STR_ARG(now->rebalance));
	if (now->keep_removed.n)
		printf("keep-removed  %.*s\n", STR_ARG(now->keep_removed));
	if (now->default_snapshot.n)
		printf("default-snapshot %.*s\n", STR_ARG(now->default_snapshot));
	if (now->track_writes.n)
		printf("track-writes  %.*s\n", STR_ARG(now->track_writes));
	if (now->tenants.n)
		tenancy_print(&c->arena, now);
	if (now->cloudapi_port)
		printf("cloudapi-port %d\n", (int)now->cloudapi_port);
	if (now->pending.n)
		printf("not moved yet %.*s: down, or another program has the port; see `triton "
		       "log` there\n",
		       STR_ARG(strs_join(&c->arena, &now->pending, ',')));
}

static int datacenter_show(struct admin *c, char **word, struct err *e)
{
	struct datacenter_settings now;

	(void)word;
	if (fetch(c, NULL, &now, e))
		return -1;
	print(c, &now);
	return 0;
}

/* The leader checks these. NULL for another name. */
static struct str *tenancy_setting(const char *name, struct datacenter_settings *in)
{
	return strcmp(name, "tenants") == 0                  ? &in->tenants
	       : strcmp(name, "block-outgoing") == 0         ? &in->block_outgoing
	       : strcmp(name, "public-registries-only") == 0 ? &in->public_only
	       : strcmp(name, "emulated-vms") == 0           ? &in->emulated_vms
	       : strcmp(name, "price") == 0                  ? &in->price
	                                                     : NULL;
}

static int parse_setting(char **word, struct datacenter_settings *in, struct err *e)
{
	if (tenancy_setting(word[0], in)) {
		*tenancy_setting(word[0], in) = str_of(word[1]);
		return *word[1] ? 0 : err_set(e, EINVAL, "%s needs a value", word[0]);
	}
	if (strcmp(word[0], "on-partition") == 0) {
		in->on_partition = str_of(word[1]);
		return on_partition_check(word[0], in->on_partition, e);
	}
	if (strcmp(word[0], "encryption") == 0) {
		in->encryption = str_of(word[1]);
		return encryption_value_check(in->encryption, e);
	}
	if (strcmp(word[0], "door-source") == 0) {
		in->door_source = str_of(word[1]);
		return in->door_source.n ? 0
		                         : err_set(e, EINVAL, "door-source is private or uplink");
	}
	if (strcmp(word[0], "rebalance") == 0) {
		in->rebalance = str_of(word[1]);
		return in->rebalance.n ? 0 : err_set(e, EINVAL, "rebalance is on or off");
	}
	if (strcmp(word[0], "default-snapshot") == 0) {
		in->default_snapshot = str_of(word[1]);
		return default_snapshot_parse(in->default_snapshot, &(int64_t){ 0 }, e);
	}
	if (strcmp(word[0], "track-writes") == 0) {
		in->track_writes = str_of(word[1]);
		return in->track_writes.n ? 0 : err_set(e, EINVAL, "track-writes is on or off");
	}
	if (strcmp(word[0], "keep-removed") == 0) {
		in->keep_removed = str_of(word[1]);
		if (!in->keep_removed.n)
			return err_set(e, EINVAL, "keep-removed is off, or a time such as 24h");
		return keep_removed_parse(in->keep_removed, &(int64_t){ 0 }, e);
	}
	if (strcmp(word[0], "cloudapi-port") != 0)
		return err_set(
			e, EINVAL,
			"there is no setting \"%.24s\"; use on-partition, encryption, door-source, "
			"rebalance, keep-removed, track-writes, tenants, block-outgoing, "
			"public-registries-only, emulated-vms, price, "
			"default-snapshot, cloudapi-port, audit-syslog or certificate",
			word[0]);
	if (!str_to_i64(str_of(word[1]), &in->cloudapi_port) || in->cloudapi_port < 1 ||
	    in->cloudapi_port > UINT16_MAX)
		return err_set(e, EINVAL, "cloudapi-port \"%.40s\" is not a number from 1 to 65535",
		               word[1]);
	return 0;
}

/* The API that we ask restarts meanwhile, so a request may fail. */
static void await_move(struct admin *c, struct datacenter_settings *now)
{
	struct err ignored;

	for (int i = 0; i < MOVE_POLLS && now->pending.n; i++) {
		http_client_release(&c->http);
		clock_sleep_ms(MOVE_POLL_MS);
		fetch(c, NULL, now, &ignored);
	}
}

/* Counts the nodes that are up and have not switched, and those of them that say why. */
static size_t count_unswitched(const struct pairs *problems, size_t *stuck)
{
	size_t n = 0;

	*stuck = 0;
	for (const struct pair *p = problems->v; p < problems->v + problems->n; p++) {
		n += !str_is(p->val, ENCRYPTION_LOST);
		*stuck += !str_is(p->val, ENCRYPTION_LOST) && !str_is(p->val, ENCRYPTION_BEHIND);
	}
	return n;
}

static int await_switch(struct admin *c, struct str goal, struct datacenter_settings *now,
                        struct err *e)
{
	bool on = str_is(goal, "on");
	size_t stuck, waiting;

	for (int i = 0; i < SWITCH_POLLS; i++) {
		waiting = count_unswitched(&now->encryption_problems, &stuck);
		if (!waiting && str_eq(now->encryption, goal))
			return 0;
		if (stuck && on)
			break;
		if (i % 20 == 8)
			fprintf(stderr, "waiting for %zu node%s\n", waiting,
			        waiting == 1 ? "" : "s");
		clock_sleep_ms(MOVE_POLL_MS);
		if (fetch(c, NULL, now, e))
			return -1;
	}
	return err_set(e, EAGAIN,
	               "not all nodes have switched; they go on when the problem is solved, and "
	               "`triton datacenter set encryption %s` goes back",
	               on ? "off" : "on");
}

static int audit_syslog_set(struct admin *c, const char *url, struct err *e)
{
	struct audit_syslog in = { .url = strcmp(url, "none") != 0 ? str_of(url) : STR_NONE };
	struct log_dest checked;

	if (strcmp(url, "none") != 0 && audit_syslog_parse(in.url, &checked, e))
		return -1;
	return admin_send(c, "PUT", STR("/triton/v1/audit/syslog"), audit_syslog_fields, &in, e);
}

static int datacenter_set(struct admin *c, char **word, struct err *e)
{
	struct datacenter_settings in = { 0 };
	struct datacenter_settings now;
	int rc = 0;
	bool on;

	if (str_to_switch(str_of(word[1]), &on))
		word[1] = on ? "on" : "off";
	if (strcmp(word[0], "audit-syslog") == 0)
		return audit_syslog_set(c, word[1], e) ? -1 : datacenter_show(c, word, e);
	if (strcmp(word[0], "certificate") == 0)
		return door_certificate_set(c, word[1], e);
	if (parse_setting(word, &in, e) || fetch(c, &in, &now, e))
		return -1;
	if (in.cloudapi_port)
		await_move(c, &now);
	if (in.encryption.n)
		rc = await_switch(c, in.encryption, &now, e);
	print(c, &now);
	if (str_is(in.tenants, "on"))
		tenant_problems_warn(c);
	return rc;
}

int tool_datacenter(int argc, char **argv)
{
	static const struct admin_verb verbs[] = {
		{ "show", 0, datacenter_show, 0 },
		{ "set", 2, datacenter_set, 0 },
		{ "rotate", 0, datacenter_rotate, 0 },
		{ 0 },
	};

	return admin_verbs("datacenter", datacenter_options, verbs, argc, argv);
}
