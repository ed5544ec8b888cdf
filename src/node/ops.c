/* What the api role asks of this node: streams, terminals, exec, files, figures. The caller's right to the container was
 * checked by the api; the account is looked at again here. */
#include "node/network/door.h"
#include "node/ops.h"
#include "node/image/parts.h"

#include "audit/line.h"
#include "base/clock.h"
#include "image/egress.h"
#include "ipc/rundir.h"
#include "model/barrier.h"
#include "model/node/authority.h"
#include "model/node/node_kind.h"
#include "model/account/sealed_credential.h"
#include "node/authority.h"
#include "node/busy.h"
#include "node/telemetry/telemetry.h"
#include "node/image/fetch.h"
#include "node/network/sync.h"
#include "node/handlers.h"
#include "node/host.h"
#include "node/volume/snapshots.h"
#include "node/container/start_steps.h"
#include "node/system.h"
#include "node/volume/shares.h"
#include "node/volume/transfer.h"
#include "os/facts.h"
#include "os/fd.h"
#include "os/cgroup/io_shares.h"
#include "os/machine.h"
#include "runtime/tmpfs.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysinfo.h>
#include <sys/utsname.h>
#include <unistd.h>

int node_record_of(struct ipc_req *r, struct view_txn *t, struct str account, struct str id, struct container *c, struct err *e)
{
	struct node_role *n = node_of(r);
	int found = view_get(t, r->arena, key_make(r->arena, "c", account, id, STR_NONE), container_fields, c, e);

	if (found < 0)
		return -1;
	if (!found || !str_eq(c->node, n->id))
		return err_set(e, ENOENT, "No such container: %.*s", STR_ARG(id));
	return 0;
}

int node_account_of(struct ipc_req *r, struct view_txn *t, struct str id, struct str *account, struct err *e)
{
	int found = view_get_raw(t, r->arena, key_make(r->arena, "C", id, STR_NONE, STR_NONE), account, e);

	return found < 0 ? -1 : found ? 0 : err_set(e, ENOENT, "No such container: %.*s", STR_ARG(id));
}

/* A call names its account, or a container. */
struct str node_call_owner(struct ipc_req *r, const struct ipc_op *op, const void *in)
{
	struct str account = STR_NONE;
	auto_view t = { 0 };
	struct err ignored;

	for (const struct field *f = op->fields; f && f->kind != F_END; f++)
		if (f->kind == F_STR && strcmp(f->json, "account") == 0)
			return *(const struct str *)((const char *)in + f->off);
	if (op->fields == by_id_fields && view_begin(node_of(r)->view, &t, &ignored) == 0)
		node_account_of(r, &t, ((const struct by_id *)in)->id, &account, &ignored);
	return account;
}

static int op_roles(struct ipc_req *r, void *in, struct err *e)
{
	struct role_report out = { 0 };

	(void)in;
	return rundir_roles(r->arena, node_of(r)->run_path, &out.roles, e) ? -1 : ipc_reply(r, role_report_fields, &out, NULL, 0);
}

static int op_node_log(struct ipc_req *r, void *in, struct err *e)
{
	return rundir_log(r->arena, node_of(r)->run_path, in, e) ? -1 : ipc_reply(r, log_cursor_fields, in, NULL, 0);
}

static int op_facts(struct ipc_req *r, void *in, struct err *e)
{
	(void)in;
	(void)e;
	return ipc_reply(r, text_reply_fields, &(struct text_reply){ facts_text(r->arena) }, NULL, 0);
}

static int op_info(struct ipc_req *r, void *in, struct err *e)
{
	struct node_role *n = node_of(r);
	struct utsname u;
	struct sysinfo mem;
	struct statvfs fs = { 0 };
	auto_fd root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
	struct stat data = { 0 };
	struct io_shares io;
	struct node_info out;

	(void)in;
	(void)e;
	uname(&u);
	sysinfo(&mem);
	fstatvfs(n->rt.data, &fs);
	out = (struct node_info){ .kernel = str_of(u.release), .arch = str_of(u.machine), .cgroup_version = n->rt.cgroups.version == 2 ? STR("2") : STR("1"),
		.cpus = sysconf(_SC_NPROCESSORS_ONLN), .memory = (int64_t)mem.totalram * mem.mem_unit,
		.memory_free = machine_memory_available(), .disk = (int64_t)fs.f_blocks * (int64_t)fs.f_frsize,
		.disk_free = (int64_t)fs.f_bavail * (int64_t)fs.f_frsize, .quotas = n->rt.quotas, .no_soft_limit = n->rt.cgroups.no_soft_limit };
	fstat(n->rt.data, &data);
	out.disks = disk_health_of(r->arena, n->rt.data);
	io = io_shares_read(r->arena, root, data.st_dev);
	out.io_controller = io.controller;
	out.io_problem = io.problem;
	out.warnings = host_warnings(r->arena, out.disks.errors);
	out.now.ns = clock_wall_ns();
	out.shares_tmpfs = tmpfs_can_share();
	out.ulimit_max = runtime_ulimit_max(r->arena);
	out.egress = egress_redact(r->arena, image_host_egress(n->images));
	return ipc_reply(r, node_info_fields, &out, NULL, 0);
}

#define CLIENTS (ROLE_API | ROLE_PEER)                /* of this node, of another one */

const struct ipc_op node_api_ops[] = {
	{ OP_ATTACH,       CLIENTS, stream_call_fields,  sizeof(struct stream_call),  op_attach },
	{ OP_EXEC_START,   CLIENTS, exec_call_fields,    sizeof(struct exec_call),    op_exec_start },
	{ OP_EXEC_SYNC,    CLIENTS, by_id_fields,        sizeof(struct by_id),        op_exec_sync },
	{ OP_FORWARD,      CLIENTS, forward_call_fields, sizeof(struct forward_call), op_forward },
	{ OP_RESIZE,       CLIENTS, resize_call_fields,  sizeof(struct resize_call),  op_resize },
	{ OP_LIMITS,       CLIENTS, container_updated_fields, sizeof(struct container_updated), op_limits },
	{ OP_LOGS,         CLIENTS, logs_call_fields,    sizeof(struct logs_call),    op_logs },
	{ OP_SYSTEM,       CLIENTS, NULL,                0,                           op_system },
	{ OP_DOOR_API_CERTIFICATE, ROLE_API, NULL,       0,                           op_door_api_certificate },
	{ OP_TOP,          CLIENTS, top_call_fields,     sizeof(struct top_call),     op_top },
	{ OP_HEALTH,       CLIENTS, by_id_fields,        sizeof(struct by_id),        op_health },
	{ OP_STATS,        CLIENTS, by_id_fields,        sizeof(struct by_id),        op_stats },
	{ OP_METRICS,      CLIENTS, by_id_fields,        sizeof(struct by_id),        op_metrics },
	{ OP_FIREWALL_LOG, CLIENTS, fw_log_call_fields,  sizeof(struct fw_log_call),  op_firewall_log },
	{ OP_ROLE_METRICS, CLIENTS, NULL,                0,                           op_role_metrics },
	{ OP_ARCHIVE_STAT, CLIENTS, archive_call_fields, sizeof(struct archive_call), op_archive_stat },
	{ OP_ARCHIVE_GET,  CLIENTS, archive_call_fields, sizeof(struct archive_call), op_archive_get },
	{ OP_ARCHIVE_PUT,  CLIENTS, archive_call_fields, sizeof(struct archive_call), op_archive_put },
	{ OP_PULL,         CLIENTS, pull_call_fields,    sizeof(struct pull_call),    op_pull },
	{ OP_LOAD,         CLIENTS, pull_call_fields,    sizeof(struct pull_call),    op_load },
	{ OP_IMPORT,       CLIENTS, pull_call_fields,    sizeof(struct pull_call),    op_import },
	{ OP_COMMIT,       CLIENTS, pull_call_fields,    sizeof(struct pull_call),    op_commit },
	{ OP_IMAGE_HERE,   CLIENTS, image_call_fields,   sizeof(struct image_call),   op_image_here },
	{ OP_BUILD_FETCH,  CLIENTS, pull_call_fields,    sizeof(struct pull_call),    op_build_fetch },
	{ OP_BUILD_OPEN,   CLIENTS, build_file_fields,   sizeof(struct build_file),   op_build_open },
	{ OP_BUILD_FILE,   CLIENTS, build_file_fields,   sizeof(struct build_file),   op_build_file },
	{ OP_BUILD_HOLD,   CLIENTS, build_file_fields,   sizeof(struct build_file),   op_build_hold },
	{ OP_BUILD_HOLDS,  CLIENTS, build_file_fields,   sizeof(struct build_file),   op_build_holds },
	{ OP_BUILD_HASH,   CLIENTS, build_copy_fields,   sizeof(struct build_copy),   op_build_hash },
	{ OP_BUILD_COPY,   CLIENTS, build_copy_fields,   sizeof(struct build_copy),   op_build_copy },
	{ OP_BUILD_INPUTS, CLIENTS, step_inputs_fields,  sizeof(struct step_inputs),  op_build_inputs },
	{ OP_BUILD_ACCEPT, ROLE_PEER, step_socket_fields, sizeof(struct step_socket), op_build_accept },
	{ OP_BUILD_EXPORT, CLIENTS, build_copy_fields,   sizeof(struct build_copy),   op_build_export },
	{ OP_ALERT_POST,   CLIENTS, pull_call_fields,    sizeof(struct pull_call),    op_alert_post },
	{ OP_LOGIN,        CLIENTS, pull_call_fields,    sizeof(struct pull_call),    op_login },
	{ OP_CHANGES,      CLIENTS, by_id_fields,        sizeof(struct by_id),        op_changes },
	{ OP_SIZE,         CLIENTS, by_id_fields,        sizeof(struct by_id),        op_size },
	{ OP_VOLUME_SIZE,  CLIENTS, volume_call_fields,  sizeof(struct volume_call),  op_volume_size },
	{ OP_TRANSFER_RECEIVE, CLIENTS, transfer_call_fields, sizeof(struct transfer_call), op_transfer_receive },
	{ OP_TRANSFER_SEND, CLIENTS, transfer_call_fields, sizeof(struct transfer_call), op_transfer_send },
	{ OP_TRANSFER_MOUNTS, CLIENTS, transfer_call_fields, sizeof(struct transfer_call), op_transfer_mounts },
	{ OP_TRANSFER_STOPPED, CLIENTS, transfer_call_fields, sizeof(struct transfer_call), op_transfer_stopped },
	{ OP_TRANSFER_INSTALL, CLIENTS, transfer_call_fields, sizeof(struct transfer_call), op_transfer_install },
	{ OP_VOLUME_FREEZE, CLIENTS, volume_call_fields, sizeof(struct volume_call),  op_volume_freeze },
	{ OP_SHARE,        ROLE_PEER, share_call_fields, sizeof(struct share_call),   op_share },
	{ OP_RESEAL,       ROLE_PEER, reseal_call_fields, sizeof(struct reseal_call), op_reseal },
	{ OP_SEALED_RENEW, ROLE_API, resealing_fields, sizeof(struct resealing), op_sealed_renew },
	{ OP_CREDENTIAL_OPEN, ROLE_API, sealed_credential_fields, sizeof(struct sealed_credential), op_credential_open },
	{ OP_SYNC,         CLIENTS, volume_call_fields,  sizeof(struct volume_call),  op_sync },
	{ OP_SYNC_IMAGE,   CLIENTS, image_call_fields,   sizeof(struct image_call),   op_sync_image },
	{ OP_SIZES,        CLIENTS, sizes_call_fields,   sizeof(struct sizes_call),   op_sizes },
	{ OP_PUSH,         CLIENTS, pull_call_fields,    sizeof(struct pull_call),    op_push },
	{ OP_SEARCH,       CLIENTS, pull_call_fields,    sizeof(struct pull_call),    op_search },
	{ OP_DESCRIBE,     CLIENTS, pull_call_fields,    sizeof(struct pull_call),    op_describe },
	{ OP_SAVE,         CLIENTS, save_call_fields,    sizeof(struct save_call),    op_save },
	{ OP_EXPORT,       CLIENTS, by_id_fields,        sizeof(struct by_id),        op_export },
	{ OP_SNAPSHOT,     CLIENTS, snapshot_call_fields, sizeof(struct snapshot_call), op_snapshot },
	{ OP_NODE_ROLES,   CLIENTS, NULL,                0,                           op_roles },
	{ OP_NODE_LOG,     CLIENTS, log_cursor_fields,   sizeof(struct log_cursor),   op_node_log },
	{ OP_DOOR_LOG,     CLIENTS, door_log_call_fields, sizeof(struct door_log_call), op_door_log },
	{ OP_AUDIT,        CLIENTS, audit_query_fields,  sizeof(struct audit_query),  op_audit },
	{ OP_NODE_FACTS,   CLIENTS, NULL,                0,                           op_facts },
	{ OP_BUSY,         CLIENTS, busy_call_fields,    sizeof(struct busy_call),    op_busy },
	{ OP_NODE_INFO,    CLIENTS, NULL,                0,                           op_info },
	{ 0 }
};
