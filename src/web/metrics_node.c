/* Metrics of a node and of the data center. A role that does not answer costs only its own. */
#include "web/metrics.h"

#include "api/handler.h"
#include "api/object/objects.h"
#include "api/volume/drbd_volumes.h"
#include "base/version.h"
#include "codec/exposition.h"
#include "http/request_metrics.h"
#include "ipc/rundir.h"
#include "model/backup/backup.h"
#include "model/metrics.h"
#include "model/node/room.h"
#include "store/image/image_census.h"
#include "store/service/routes.h"

#define KIND(name) LABELS({ "kind", STR(name) })

static int ask_node(struct req *r, struct str id, int op, const struct field *f, void *answer,
                    struct err *e)
{
	return api_on(r, id, op, NULL, NULL, f, answer, NULL, 0, NULL, NULL, METRICS_CALL_MS, e);
}

static int write_machine(struct req *r, struct str id, struct buf *out, struct err *e)
{
	struct node_info info = { 0 };
	struct role_report report = { 0 };
	struct metric_family f;

	if (ask_node(r, id, OP_NODE_INFO, node_info_fields, &info, e) ||
	    ask_node(r, id, OP_NODE_ROLES, role_report_fields, &report, e))
		return -1;
	metric_gauge(out, "triton_node_cpus", "CPUs of the machine.", info.cpus);
	f = metric_family(out, "triton_node_memory_bytes", "gauge", "Memory of the machine.");
	metric_sample(f, KIND("total"), info.memory);
	metric_sample(f, KIND("available"), info.memory_free);
	f = metric_family(out, "triton_node_disk_bytes", "gauge", "Disk of the data directory.");
	metric_sample(f, KIND("total"), info.disk);
	metric_sample(f, KIND("available"), info.disk_free);
	metric_gauge(out, "triton_node_filesystem_errors",
	             "Errors that ext4 has met since its last check; 1 if XFS has shut down.",
	             info.disks.errors);
	if (info.disks.raid.n) {
		f = metric_family(out, "triton_node_raid_disks", "gauge",
		                  "Disks of the md array below the data directory.");
		metric_sample(f, KIND("wanted"), info.disks.wanted);
		metric_sample(f, KIND("active"), info.disks.active);
	}
	f = metric_family(out, "triton_role_restarts_total", "counter", "Restarts by serve.");
	for (size_t i = 0; i < report.roles.n; i++)
		metric_sample(f, LABELS({ "role", report.roles.v[i].name }),
		              report.roles.v[i].restarts);
	return 0;
}

static int write_reserved(struct req *r, struct str id, struct buf *out, struct err *e)
{
	struct node_room room = { 0 };
	struct metric_family f;

	if (api_get(r, key_make(&r->arena, KEY_ROOM, id), node_room_fields, &room, e) < 0)
		return -1;
	f = metric_family(out, "triton_node_promised_bytes", "gauge",
	                  "Reserved for containers of a stated size.");
	metric_sample(f, KIND("memory"), room.kept.memory);
	metric_sample(f, KIND("disk"), room.kept.disk);
	metric_gauge(out, "triton_node_containers", "Containers placed here.", room.containers);
	return 0;
}

static void write_api(struct api *api, struct buf *out)
{
	struct metric_family f = metric_family(out, "triton_build_info", "gauge", "The version.");

	metric_sample(f, LABELS({ "version", str_of(triton_version) }), 1);
	f = metric_family(out, "triton_certificate_expiry_timestamp_seconds", "gauge",
	                  "When a certificate expires.");
	metric_sample(f, LABELS({ "certificate", STR("authority") }), api->ca_expires);
	metric_sample(f, LABELS({ "certificate", STR("server") }), api->cert_expires);
	request_metrics_write(out);
}

static void write_roles(struct req *r, struct buf *out)
{
	struct role_metrics node = { 0 }, state = { 0 };
	struct err ignored;

	buf_str(out, role_metrics_read(&r->arena, "api").text);
	if (!ask_node(r, api_of(r)->node_id, OP_ROLE_METRICS, role_metrics_fields, &node, &ignored))
		buf_str(out, node.text);
	if (!api_role_call(r, api_of(r)->state, OP_ROLE_METRICS, NULL, NULL, role_metrics_fields,
	                   &state, METRICS_CALL_MS, &ignored))
		buf_str(out, state.text);
}

/* Returns whether this node leads. */
static bool write_replica(struct req *r, struct buf *out)
{
	struct state_status s = { 0 };
	struct err ignored;
	bool answered = api_role_call(r, api_of(r)->state, OP_STATE_STATUS, NULL, NULL,
	                              state_status_fields, &s, METRICS_CALL_MS, &ignored) == 0;

	metric_gauge(out, "triton_state_quorum", "1 if this node reaches a leader with a majority.",
	             answered && !who(r)->stale);
	if (!answered)
		return false;
	metric_gauge(out, "triton_state_leader", "1 if this node is the leader.", s.leader);
	metric_gauge(out, "triton_state_term", "The Raft term.", s.term);
	metric_gauge(out, "triton_state_revision", "The last applied log entry.", s.revision);
	metric_gauge(out, "triton_state_voters", "Nodes that vote.", s.voters);
	metric_gauge(out, "triton_state_log_bytes", "Size of the Raft log.", s.log_bytes);
	return s.leader;
}

static int write_containers(struct req *r, struct view_txn *t, struct buf *out, struct err *e)
{
	struct containers all = { 0 };
	struct metric_family f =
		metric_family(out, "triton_containers", "gauge", "Containers of all accounts.");

	if (view_list(t, &r->arena, STR(KEY_CONTAINER "/"), container_brief_fields, sizeof *all.v,
	              &all, e))
		return -1;
	for (int64_t status = STATUS_CREATED; status <= STATUS_DEAD; status++) {
		int64_t count = 0;

		for (size_t i = 0; i < all.n; i++)
			count += all.v[i].status == status;
		metric_sample(f, LABELS({ "state", str_of(container_status_name(status)) }), count);
	}
	return 0;
}

static int write_routes(struct req *r, struct view_txn *t, struct buf *out, struct err *e)
{
	struct metric_family f;
	struct routes all;

	if (routes_read(t, &r->arena, &all, e))
		return -1;
	f = metric_family(out, "triton_route_ready", "gauge",
	                  "Containers that get a name's requests.");
	for (const struct route *route = all.v; route < all.v + all.n; route++)
		if (route->served)
			metric_sample(f,
			              LABELS({ "host", route->name },
			                     { "path", route->options.path },
			                     { "account", route->account }),
			              route_ready(route));
	f = metric_family(out, "triton_route_certificate_expiry_timestamp_seconds", "gauge",
	                  "When a name's ACME certificate expires; 0 before the first.");
	for (const struct route *route = all.v; route < all.v + all.n; route++)
		if (route->served && !route->secret.n && !route->repeats)
			metric_sample(
				f, LABELS({ "host", route->name }, { "account", route->account }),
				route->certificate.expires.ns / NS_PER_SECOND);
	return 0;
}

static int write_datacenter(struct req *r, struct buf *out, struct err *e)
{
	auto_view t = { 0 };
	struct image_census census;
	struct storage_health storage = { 0 };
	struct backup_status backup = { 0 };
	struct drbd_volume_census mirrors;
	struct metric_family f;

	if (api_view(r, &t, e) || image_census_take(&t, &r->arena, &census, e) ||
	    storage_health_read(&t, &storage, e) || write_containers(r, &t, out, e) ||
	    write_routes(r, &t, out, e) || drbd_volume_census_take(&t, &mirrors, e))
		return -1;
	f = metric_family(out, "triton_node_up", "gauge",
	                  "0 once the leader has declared it lost.");
	for (const struct node *n = census.nodes.v; n < census.nodes.v + census.nodes.n; n++)
		metric_sample(f, LABELS({ "node", n->name }), !node_is_lost(n));
	f = metric_family(out, "triton_short_of_copies", "gauge", "Things with too few copies.");
	metric_sample(f, KIND("images"), image_census_short(&census));
	metric_sample(f, KIND("objects"), storage.degraded + storage.unavailable);
	metric_sample(f, KIND("volumes"), mirrors.degraded);
	metric_gauge(out, "triton_objects_lost", "Objects of which no node has a good copy.",
	             storage.lost);
	metric_gauge(out, "triton_objects", "Objects stored.", storage.objects);
	if (view_get(&t, &r->arena, STR(KEY_BACKUP), backup_status_fields, &backup, e) == 1)
		metric_gauge(out, "triton_backup_last_good_timestamp_seconds",
		             "When the last complete backup with data began; 0 if none was.",
		             backup.last_good.ns / NS_PER_SECOND);
	return 0;
}

int metrics_of_node(struct req *r, struct str id, struct buf *out, struct err *e)
{
	struct err ignored;

	if (write_reserved(r, id, out, e))
		return -1;
	if (!str_eq(id, api_of(r)->node_id))
		return write_machine(r, id, out, e);
	write_machine(r, id, out, &ignored);
	write_api(api_of(r), out);
	write_roles(r, out);
	/* From every node, these series would grow with the square of the nodes. */
	return write_replica(r, out) || who(r)->stale ? write_datacenter(r, out, e) : 0;
}
