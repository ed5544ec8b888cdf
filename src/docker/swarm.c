/* /swarm and /nodes. The data center is a swarm from the start. */
#include "docker/swarm.h"

#include "api/container/labels.h"
#include "api/handler.h"
#include "base/clock.h"
#include "base/ip.h"
#include "codec/crypto/pubkey.h"
#include "codec/json_format.h"
#include "codec/rec.h"
#include "model/network/encryption.h"
#include "model/node/node_kind.h"
#include "model/node/node_ssh.h"
#include "model/node/shutdown.h"

#include <errno.h>

#define LIST_MAX  (64 << 20)
#define STATUS_MS 2000

void swarm_object_begin(struct buf *b, struct str id, int64_t version, struct field_time created,
                        struct field_time updated)
{
	char times[2][RFC3339_MAX];
	struct str first = clock_rfc3339(created.ns, times[0]);
	struct str last = clock_rfc3339(updated.ns, times[1]);

	json_printf(b,
	            "{'ID':'%.*s','Version':{'Index':%lld},'CreatedAt':'%.*s','UpdatedAt':'%.*s',",
	            STR_ARG(id), (long long)version, STR_ARG(first), STR_ARG(last));
}

/* --- the swarm --- */

/* HOST:PORT, with the port of the peers, which a single node lacks. */
static struct str manager_address(struct req *r, const struct node *n)
{
	struct str host, port = STR("2377");

	if (who(r)->operator_ && n->address.n)
		return n->address;
	if (n->address.n)
		host_port_cut(n->address, &host, &port);
	host = node_host(n);
	return arena_printf(&r->arena, str_find(host, ':') < 0 ? "%.*s:%.*s" : "[%.*s]:%.*s",
	                    STR_ARG(host), STR_ARG(port));
}

/* Clients expect each part of the spec. Those for which there is no setting here are empty. */
static void render_cluster(struct buf *b, const struct cluster *dc, bool with_tokens)
{
	swarm_object_begin(b, dc->id, 1, dc->created, dc->created);
	json_printf(b,
	            "'Spec':{'Name':'default','Labels':{},"
	            "'Orchestration':{'TaskHistoryRetentionLimit':%d},"
	            "'Raft':{'ElectionTick':0,'HeartbeatTick':0},'Dispatcher':{},'CAConfig':{},"
	            "'TaskDefaults':{},'EncryptionConfig':{'AutoLockManagers':false}},"
	            "'TLSInfo':{},'RootRotationInProgress':false,'DefaultAddrPool':null,"
	            "'SubnetSize':0,'DataPathPort':%d",
	            TASK_HISTORY, VXLAN_PORT);
	if (with_tokens)
		json_printf(b, ",'JoinTokens':{'Worker':'','Manager':''}");
	buf_char(b, '}');
}

/* Compose and Portainer behave differently in an active swarm, so an account has to opt in. */
struct raw swarm_info(struct req *r, struct view_txn *t)
{
	struct arena *a = &r->arena;
	struct cluster dc = { 0 };
	struct nodes all = { 0 };
	auto_buf cluster = BUF_INIT(LIST_MAX);
	struct strs managers = { 0 };
	struct str flag, own = STR("");

	if (!view_count(t, key_prefix(a, KEY_SERVICE, who(r)->login)) &&
	    view_get_raw(t, a, key_make(a, KEY_SWARM, who(r)->login), &flag, NULL) != 1)
		return (struct raw){ json_format(
			a, "{'NodeID':'','NodeAddr':'','LocalNodeState':'inactive',"
			   "'ControlAvailable':true,'Error':'','RemoteManagers':null}") };
	view_cluster(t, a, &dc, NULL);
	view_nodes(t, a, &all, NULL);
	for (const struct node *n = all.v; n < all.v + all.n; n++) {
		if (str_eq(n->id, api_of(r)->node_id))
			own = node_host(n);
		if (!n->worker)
			strs_add(a, &managers,
			         json_format(a, "{'NodeID':'%.*s','Addr':'%s'}", STR_ARG(n->id),
			                     arena_cstr(a, manager_address(r, n))));
	}
	render_cluster(&cluster, &dc, false);
	flag = strs_join(a, &managers, ',');
	return (struct raw){ json_format(
		a,
		"{'NodeID':'%.*s','NodeAddr':'%.*s','LocalNodeState':'active',"
		"'ControlAvailable':true,'Error':'','RemoteManagers':[%.*s],'Nodes':%zu,"
		"'Managers':%zu,'Cluster':%.*s}",
		STR_ARG(api_of(r)->node_id), STR_ARG(own), STR_ARG(flag), all.n, managers.n,
		STR_ARG(buf_as_str(&cluster))) };
}

int swarm_inspect(struct req *r, struct err *e)
{
	auto_buf b = BUF_INIT(LIST_MAX);
	struct cluster dc = { 0 };

	if (api_get(r, STR(KEY_CLUSTER), cluster_fields, &dc, e) < 0)
		return -1;
	render_cluster(&b, &dc, true);
	return reply_json(r, 200, &b, e);
}

static int swarm_set(struct req *r, bool active, struct str answer, struct err *e)
{
	struct str ignored;

	if (req_body(r, REQ_JSON_MAX, &ignored, e) ||
	    api_command(r, CMD_SWARM_SET, swarm_set_fields, &(struct swarm_set){ active }, NULL,
	                NULL, e))
		return -1;
	return reply_text(r, 200, "application/json", answer, e);
}

int swarm_init(struct req *r, struct err *e)
{
	return swarm_set(r, true,
	                 arena_printf(&r->arena, "\"%.*s\"\n", STR_ARG(api_of(r)->node_id)), e);
}

int swarm_leave(struct req *r, struct err *e)
{
	return swarm_set(r, false, STR(""), e);
}

/* --- nodes --- */

struct node_spec {
	struct pairs labels;
	struct str role, availability;
};
static const struct field node_spec_fields[] = {
	FIELD(1, node_spec, labels, "Labels", 0),
	FIELD(2, node_spec, role, "Role", 0),
	FIELD(3, node_spec, availability, "Availability", 0),
	FIELD_END,
};

struct node_status {
	struct str state, address, message;
	bool leader;
};
static const struct field status_fields[] = {
	FIELD(0, node_status, state, "State", 0),
	FIELD(0, node_status, message, "Message", FIELD_OMIT_EMPTY),
	FIELD(0, node_status, address, "Addr", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static const struct field manager_fields[] = {
	FIELD(0, node_status, leader, "Leader", FIELD_OMIT_EMPTY),
	FIELD(0, node_status, state, "Reachability", 0),
	FIELD(0, node_status, address, "Addr", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static struct node_spec spec_of(struct arena *a, const struct node *n)
{
	return (struct node_spec){ node_shown_labels(a, n),
		                   n->worker ? STR("worker") : STR("manager"),
		                   n->availability.n ? n->availability : STR("active") };
}

/* A node's record counts no versions; a digest shows a change as well. */
static int64_t version_of(struct arena *a, const struct node *n)
{
	struct node_spec spec = spec_of(a, n);
	struct str digest = hash_sha256_hex(a, rec_encode_arena(a, node_spec_fields, &spec));
	int64_t version = 0;

	for (size_t i = 0; i < 6; i++)
		version = version << 7 | digest.p[i];
	return version;
}

/* Its id in the Raft configuration; 0 if none is known. */
static int64_t leader_server(struct req *r)
{
	struct state_status status = { 0 };
	struct err ignored;

	if (api_role_call(r, api_of(r)->state, OP_STATE_STATUS, NULL, NULL, state_status_fields,
	                  &status, STATUS_MS, &ignored))
		return 0;
	return status.leader_server;
}

static void render_node(struct req *r, const struct node *n, int64_t leader, struct buf *b)
{
	struct node_spec spec = spec_of(&r->arena, n);
	struct node_status status = { node_is_lost(n) ? STR("down") : STR("ready"), node_host(n),
		                      .message = n->shutdown ? node_state_name(n) : STR_NONE };
	struct node_status manager = { node_is_lost(n) ? STR("unreachable") : STR("reachable"),
		                       manager_address(r, n),
		                       .leader = leader && n->server == leader };

	swarm_object_begin(b, n->id, version_of(&r->arena, n), n->joined, n->seen);
	json_printf(b, "'Spec':");
	json_encode(b, node_spec_fields, &spec);
	json_printf(
		b,
		",'Description':{'Hostname':'%.*s','Platform':{'Architecture':'%.*s','OS':'linux'},"
		"'Resources':{'NanoCPUs':%lld,'MemoryBytes':%lld},"
		"'Engine':{'EngineVersion':'%s','Plugins':[{'Type':'Network','Name':'bridge'},"
		"{'Type':'Network','Name':'overlay'},{'Type':'Volume','Name':'local'}]},"
		"'TLSInfo':{}},'Status':",
		STR_ARG(n->name), STR_ARG(n->arch), (long long)n->cpus * 1000000000,
		(long long)n->memory, ENGINE_VERSION);
	json_encode(b, status_fields, &status);
	if (!n->worker) {
		json_printf(b, ",'ManagerStatus':");
		json_encode(b, manager_fields, &manager);
	}
	buf_char(b, '}');
}

static bool has_labels(struct arena *a, const struct filters *f, const struct node *n)
{
	const struct pairs shown = node_shown_labels(a, n);
	const struct strs *wanted = filters_get(f, "node.label");
	struct filter as_label = { STR("label"), wanted ? *wanted : (struct strs){ 0 } };

	return filters_match_labels(f, &shown) &&
	       filters_match_labels(&(struct filters){ &as_label, wanted != NULL }, &shown);
}

int swarm_nodes_get(struct req *r, struct err *e)
{
	static const char *const allowed[] = { "id",         "label", "membership", "name",
		                               "node.label", "role",  NULL };
	auto_buf b = BUF_INIT(LIST_MAX);
	int64_t leader = leader_server(r);
	struct filters f;
	struct nodes all;

	if (filters_parse(&r->arena, req_query(r, "filters"), allowed, &f, e) ||
	    api_nodes(r, &all, e))
		return -1;
	for (const struct node *n = all.v; n < all.v + all.n; n++) {
		if (!filters_match_prefix(&f, "id", n->id) ||
		    !filters_match_prefix(&f, "name", n->name) ||
		    !filters_match(&f, "role", spec_of(&r->arena, n).role) ||
		    !filters_match(&f, "membership", STR("accepted")) ||
		    !has_labels(&r->arena, &f, n))
			continue;
		render_node(r, n, leader, json_array_next(&b));
	}
	return reply_json(r, 200, json_array_end(&b), e);
}

static const struct node *node_of(struct req *r, struct err *e)
{
	struct str ref = req_var(r, "id");
	const struct node *found = NULL;
	size_t matches = 0;
	struct nodes all;

	if (api_nodes(r, &all, e))
		return NULL;
	for (size_t i = 0; i < all.n; i++) {
		if (str_eq(all.v[i].name, ref))
			return &all.v[i];
		if (str_starts(all.v[i].id, ref) && !matches++)
			found = &all.v[i];
	}
	if (matches > 1)
		return err_set_null(e, EINVAL, "node %.*s is ambiguous (%zu matches found)",
		                    STR_ARG(ref), matches);
	return found ?: err_set_null(e, ENOENT, "node %.*s not found", STR_ARG(str_head(ref, 100)));
}

int swarm_node_inspect(struct req *r, struct err *e)
{
	auto_buf b = BUF_INIT(LIST_MAX);
	const struct node *n = node_of(r, e);

	if (!n)
		return -1;
	render_node(r, n, leader_server(r), &b);
	return reply_json(r, 200, &b, e);
}

int swarm_node_update(struct req *r, struct err *e)
{
	const struct node *n = node_of(r, e);
	struct node_spec spec = { 0 };
	struct node_update update;
	struct pairs shown;
	int64_t version;

	if (!n || req_json(r, node_spec_fields, &spec, e) ||
	    req_query_i64(r, "version", 0, &version, e))
		return -1;
	if (spec.role.n && !str_eq(spec.role, spec_of(&r->arena, n).role))
		return err_set(e, ENOTSUP,
		               "the role of a node is changed with triton node promote or demote");
	if (version != version_of(&r->arena, n))
		return err_set(e, EBUSY, "update out of sequence: node %.*s has changed; try again",
		               STR_ARG(n->name));
	update = (struct node_update){ .id = n->id,
		                       .availability = spec.availability,
		                       .labels = spec.labels };
	shown = node_shown_labels(&r->arena, n);
	for (size_t i = 0; i < shown.n; i++)
		if (!pairs_get(&spec.labels, shown.v[i].key))
			strs_add(&r->arena, &update.labels_rm, shown.v[i].key);
	if (labels_admit(&r->arena, &spec.labels, ON_NODE, &n->labels, e) ||
	    api_command(r, CMD_NODE_UPDATE, node_update_fields, &update, NULL, NULL, e))
		return -1;
	return reply_text(r, 200, "text/plain", STR(""), e);
}

int swarm_node_remove(struct req *r, struct err *e)
{
	if (!node_of(r, e))
		return -1;
	return err_set(e, ENOTSUP,
	               "docker node rm is not supported; an operator uses triton node remove");
}
