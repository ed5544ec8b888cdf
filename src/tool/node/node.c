/* `triton node`: the machines of the data center. */
#include "tool/admin.h"
#include "tool/commands.h"
#include "tool/table.h"

#include "base/clock.h"
#include "codec/json.h"
#include "model/admin.h"
#include "model/node/node_kind.h"
#include "model/node/shutdown.h"
#include "model/node/waiting.h"
#include "tool/node/regroup.h"
#include "tool/verbs.h"
#include "tool/volume/volume.h"

#include <errno.h>

#define ROLE_WAIT_MS 60000

const char node_usage[] =
	"usage: triton node list\n"
	"       triton node show NODE\n"
	"       triton node df NODE                 lists the containers and volumes that take the most of its disk\n"
	"       triton node report NODE [FILE]      writes its state and log to a new file for a bug report; - is stdout\n"
	"       triton node accept [CODE]           admits the machine whose console shows CODE; without one, lists who waits\n"
	"       triton node promote NODE            a worker becomes a manager: it gets the keys, and may vote\n"
	"       triton node demote NODE             a manager becomes a worker, and wipes the keys\n"
	"       triton node group NODE GROUP        it runs only the accounts of that group; the work of others moves away\n"
	"       triton node drain NODE              nothing new comes; containers that can move do\n"
	"       triton node drain NODE --move-data  also moves volumes and all containers, with their files\n"
	"       triton node activate NODE\n"
	"       triton node label NODE KEY=VALUE    for constraints: docker run -e constraint:KEY==VALUE\n"
	"       triton node label NODE KEY          takes the label away\n"
	"       triton node remove NODE [--force]   it is gone for good; the volumes of a lost node are restored on others\n"
	"       triton node reboot NODE\n"
	"       triton node poweroff NODE\n"
	"       triton node upgrade NODE|--all FILE  boots FILE (triton-system.img); falls back if that fails\n"
	"       triton node disk list NODE\n"
	"       triton node disk key NODE           prints the recovery key of its encrypted data\n"
	"       triton node disk replace NODE DISK  puts DISK in place of a mirror's missing or failed half\n"
	"\n"
	"NODE is a name, an id, or how an id begins.\n"
	"@reboot, poweroff, upgrade, disk\n"
	"Only nodes that run triton's system image can be rebooted, powered off or upgraded from\n"
	"here, or have their disks managed.\n";

const struct option node_options[] = {
	OPTION_SWITCH_OF("disk remove", admin, force, "force", 0, "remove: delete what the refusal has named; disk replace: erase what is on DISK"),
	OPTION_SWITCH_OF("remove", admin, give_up_objects, "give-up-objects", 0, "remove: lose the objects that only this node has, but force nothing else"),
	OPTION_SWITCH_OF("remove", admin, dry_run, "dry-run", 0, "remove: only print what would be saved and what would be lost"),
	OPTION_SWITCH_OF("upgrade", admin, all, "all", 0, "upgrade: one node after the other, the leader last"),
	OPTION_SWITCH_OF("drain", admin, move_data, "move-data", 0, "drain: move volumes and containers with their files, and wait"),
	OPTION_SWITCH_OF("accept", admin, worker, "worker", 0, "accept: as a worker (the default once there are three managers)"),
	OPTION_SWITCH_OF("accept", admin, manager, "manager", 0, "accept: as a manager"),
	OPTION_SWITCH_OF("group", admin, yes, "yes", 'y', "group: carry out the plan without asking"),
	ADMIN_OPTIONS,
	OPTION_END
};

static struct str availability_of(const struct node *n)
{
	return n->availability.n ? n->availability : STR("active");
}

static struct str labels_of(struct admin *c, const struct node *n)
{
	struct str all = STR_NONE;

	for (size_t i = 0; i < n->labels.n; i++)
		all = arena_printf(&c->arena, "%.*s%s%.*s=%.*s", STR_ARG(all), i ? "," : "", STR_ARG(n->labels.v[i].key), STR_ARG(n->labels.v[i].val));
	return all;
}

static int node_list(struct admin *c, char **word, struct err *e)
{
	struct table t = table_make(&c->arena, "NAME|ID|STATE|AVAILABILITY|>CONTAINERS|>CPUS|>MEMORY|>RESERVED|ADDRESS|ROLE|GROUP|LABELS");
	struct node_details all = { 0 };
	struct str answer;

	(void)word;
	if (admin_call(c, "GET", STR("/triton/v1/nodes"), STR_NONE, &answer, e))
		return -1;
	if (c->json)
		return admin_puts(answer), 0;
	if (json_decode_list(&c->arena, answer, node_detail_fields, sizeof(*all.v), &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		const struct node *n = &all.v[i].node;
		const struct node_room *r = &all.v[i].room;

		table_cell(&t, n->name);
		table_cell(&t, str_head(n->id, 12));
		table_cellf(&t, "%.*s%s", STR_ARG(node_state_name(n)), c->old ? " (stale)" : "");
		table_cell(&t, availability_of(n));
		table_cellf(&t, "%lld", (long long)r->containers);
		table_cellf(&t, "%lld", (long long)n->cpus);
		table_cell(&t, table_size(&c->arena, n->memory));
		table_cell(&t, table_size(&c->arena, r->kept.memory + r->elastic.memory));
		table_cell(&t, n->address);
		table_cell(&t, node_kind_name(n));
		table_cell(&t, group_shown(&c->arena, n->group, n->former_group));
		table_cell(&t, labels_of(c, n));
	}
	table_hide_if_all(&t, "GROUP", STR(GROUP_DEFAULT));
	table_print(&t, stdout);
	return 0;
}

static int node_show(struct admin *c, char **word, struct err *e)
{
	struct arena *a = &c->arena;
	struct node_detail d = { 0 };
	const struct node_room *r = &d.room;
	struct str answer;
	char joined[RFC3339_MAX], seen[RFC3339_MAX];

	if (admin_call(c, "GET", admin_path(c, "/triton/v1/nodes/", word[0], ""), STR_NONE, &answer, e))
		return -1;
	if (c->json)
		return admin_puts(answer), 0;
	if (json_decode(a, answer, node_detail_fields, &d, e))
		return -1;
	printf("Node          %.*s (%.*s, %.*s)\nId            %.*s\n", STR_ARG(table_clean(a, d.node.name)), STR_ARG(node_state_name(&d.node)),
	       STR_ARG(availability_of(&d.node)), STR_ARG(d.node.id));
	printf("Role          %.*s\n", STR_ARG(node_kind_name(&d.node)));
	if (d.node.group.n || d.node.former_group.n)
		printf("Group         %.*s\n", STR_ARG(group_shown(a, d.node.group, d.node.former_group)));
	if (d.node.hostname.n && !str_eq(d.node.hostname, d.node.name))
		printf("Host          %.*s\n", STR_ARG(table_clean(a, d.node.hostname)));
	if (d.node.address.n)
		printf("Address       %.*s\n", STR_ARG(d.node.address));
	for (size_t i = 0; i < d.node.other_ips.n; i++)
		printf("%-14s%.*s\n", i ? "" : "Other IPs", STR_ARG(table_clean(a, d.node.other_ips.v[i])));
	printf("System        %.*s, Linux %.*s, %.*s; triton %.*s\n", STR_ARG(d.node.os), STR_ARG(d.node.kernel), STR_ARG(d.node.arch),
	       STR_ARG(d.node.version));
	printf("Joined        %.*s, started %.*s\n", STR_ARG(clock_rfc3339(d.node.joined.ns, joined)), STR_ARG(clock_rfc3339(d.node.seen.ns, seen)));
	printf("Containers    %lld\n", (long long)r->containers);
	printf("CPUs          %lld, %.2f reserved\n", (long long)d.node.cpus, (double)(r->kept.nano_cpus + r->elastic.nano_cpus) / 1e9);
	printf("Memory        %.*s, %.*s reserved for containers of a stated size, %.*s for others\n", STR_ARG(table_size(a, d.node.memory)),
	       STR_ARG(table_size(a, r->kept.memory)), STR_ARG(table_size(a, r->elastic.memory)));
	if (r->has.memory && r->has.memory < d.node.memory)
		printf("              %s is the node's own reserve; containers can have %s\n",
		       table_size(a, d.node.memory - r->has.memory).p, table_size(a, r->has.memory).p);
	printf("Disk          %.*s\n", STR_ARG(table_size(a, d.node.disk)));
	printf("Labels        %.*s\n", STR_ARG(d.node.labels.n ? labels_of(c, &d.node) : STR("none")));
	return d.staying.n || d.removed_volumes ? node_print_staying(c, word[0], e) : 0;
}

static int list_waiting(struct admin *c, struct err *e)
{
	struct table t = table_make(&c->arena, "CODE|NAME|ADDRESS");
	struct waiting_list all = { 0 };
	struct str answer;

	if (admin_call(c, "GET", STR("/triton/v1/waiting"), STR_NONE, &answer, e))
		return -1;
	if (c->json)
		return admin_puts(answer), 0;
	if (json_decode_list(&c->arena, answer, waiting_fields, sizeof(*all.v), &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		table_cell(&t, all.v[i].code);
		table_cell(&t, all.v[i].name);
		table_cell(&t, all.v[i].address);
	}
	if (all.n)
		table_print(&t, stdout);
	puts(all.n ? "\nAnybody can ask to join, and a manager gets every secret: compare the code with the machine's console."
		   : "No machine is waiting. Start one with: triton serve --join ADDRESS");
	return 0;
}

static int node_accept(struct admin *c, char **word, struct err *e)
{
	struct waiting w = { 0 };
	struct str answer;

	if (!word[0])
		return list_waiting(c, e);
	if (!word[0][0])
		return err_set(e, EINVAL, "the code is empty; `triton node accept` lists the waiting machines");
	if (c->worker && c->manager)
		return err_set(e, EINVAL, "give --worker or --manager, not both");
	if (admin_call(c, "POST", admin_path(c, "/triton/v1/waiting/", word[0], c->worker ? "?role=worker" : c->manager ? "?role=manager" : ""), STR_NONE, &answer, e))
		return -1;
	if (c->json)
		return admin_puts(answer), 0;
	if (json_decode(&c->arena, answer, waiting_fields, &w, e))
		return -1;
	printf("Node %.*s (%.*s) has joined%s.\n", STR_ARG(w.name), STR_ARG(w.address), str_is(w.role, "worker") ? " as a worker" : "");
	return 0;
}

/* A node that was asked about itself restarts its api role meanwhile, so a failed request is no error. */
static int role_wait(struct admin *c, struct role_answer *out, const char *wanted, struct err *e)
{
	struct str path = admin_path(c, "/triton/v1/nodes/", arena_cstr(&c->arena, out->id), ""), answer;

	for (int64_t until = clock_mono_ms() + ROLE_WAIT_MS; !str_is(out->role, wanted); clock_sleep_ms(100)) {
		struct node_detail d = { 0 };

		if (admin_call(c, "GET", path, STR_NONE, &answer, e) == 0 && json_decode(&c->arena, answer, node_detail_fields, &d, e) == 0)
			out->role = d.role;
		if (clock_mono_ms() > until || str_is(d.node.state, "lost"))
			return err_set(e, ETIMEDOUT, "node %.*s does not respond, and is still %.*s; it goes on by itself when it is back%s", STR_ARG(out->name),
			               STR_ARG(out->role), str_is(out->role, "demoting") ? ". Until then it has the keys" : "");
	}
	return 0;
}

static int role_change(struct admin *c, const char *node, bool worker, struct err *e)
{
	struct role_answer out = { 0 };
	struct str answer;

	if (admin_call(c, "POST", admin_path(c, "/triton/v1/nodes/", node, worker ? "/demote" : "/promote"), STR_NONE, &answer, e) ||
	    json_decode(&c->arena, answer, role_answer_fields, &out, e))
		return -1;
	if (!(out.asked && c->as) && role_wait(c, &out, worker ? "worker" : "manager", e))
		return -1;
	if (c->json)
		return admin_print_json(role_answer_fields, &out), 0;
	if (!worker) {
		printf("Node %.*s is a manager.\n", STR_ARG(out.name));
		return 0;
	}
	printf(str_is(out.role, "worker") ? "Node %.*s is a worker, and has wiped the keys.\n"
	                                  : "Node %.*s becomes a worker, and stops serving clients: run `triton setup` with a manager.\n", STR_ARG(out.name));
	puts("A copy of the keys may remain on its disk or elsewhere. Replace them: triton datacenter rotate");
	if (out.managers < MANAGERS_ADVISED)
		printf("With fewer than %d managers, the loss of one can stop all changes.\n", MANAGERS_ADVISED);
	return 0;
}

static int node_promote(struct admin *c, char **word, struct err *e)
{
	return role_change(c, word[0], false, e);
}

static int node_demote(struct admin *c, char **word, struct err *e)
{
	return role_change(c, word[0], true, e);
}

static int change(struct admin *c, const char *node, const struct node_request *q, struct err *e)
{
	auto_buf body = BUF_INIT(64 << 10);
	struct str answer;

	json_encode(&body, node_request_fields, q);
	return admin_call(c, "POST", admin_path(c, "/triton/v1/nodes/", node, ""), buf_as_str(&body), &answer, e);
}

static int node_drain(struct admin *c, char **word, struct err *e)
{
	if (c->move_data)
		return node_evacuate(c, word[0], e);
	if (change(c, word[0], &(struct node_request){ .availability = STR("drain") }, e))
		return -1;
	if (!c->json)
		printf("Node %s is drained: nothing new comes to it, and what can move goes elsewhere. `triton node list` counts what is still there.\n", word[0]);
	return c->json ? 0 : node_print_staying(c, word[0], e);
}

static int node_activate(struct admin *c, char **word, struct err *e)
{
	if (change(c, word[0], &(struct node_request){ .availability = STR("active") }, e))
		return -1;
	if (!c->json)
		printf("Node %s is active.\n", word[0]);
	return 0;
}

static int node_label(struct admin *c, char **word, struct err *e)
{
	struct node_request q = { 0 };
	struct str key, val;

	if (str_cut(str_of(word[1]), '=', &key, &val))
		pairs_set(&c->arena, &q.labels, key, val);
	else
		strs_add(&c->arena, &q.labels_rm, key);
	if (change(c, word[0], &q, e))
		return -1;
	if (!c->json)
		printf("Node %s %s label %.*s.\n", word[0], q.labels.n ? "has" : "is without", STR_ARG(key));
	return 0;
}

int tool_node(int argc, char **argv)
{
	static const struct admin_verb verbs[] = {
		{ "list",     0, node_list,     0 },
		{ "show",     1, node_show,     0 },
		{ "df",       1, node_df,       0 },
		{ "report",   1, node_report_write, ADMIN_OPTIONAL_WORD },
		{ "accept",   0, node_accept,   ADMIN_OPTIONAL_WORD },
		{ "group",    2, node_group,    0 },
		{ "promote",  1, node_promote,  0 },
		{ "demote",   1, node_demote,   0 },
		{ "drain",    1, node_drain, 0 },
		{ "activate", 1, node_activate, 0 },
		{ "label",    2, node_label,    0 },
		{ "reboot",   1, node_reboot,   0 },
		{ "poweroff", 1, node_poweroff, 0 },
		{ "upgrade",  1, node_upgrade,  ADMIN_OPTIONAL_WORD },
		{ "disk",     2, node_disk,     ADMIN_OPTIONAL_WORD },
		{ "remove",   1, node_remove, 0 },
		{ 0 }
	};

	return admin_verbs("node", node_options, verbs, argc, argv);
}
