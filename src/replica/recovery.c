#include "replica/recovery.h"

#include "base/clock.h"
#include "base/rand.h"
#include "base/version.h"
#include "cluster/engine.h"
#include "cluster/lineage.h"
#include "codec/rec.h"
#include "model/account/account.h"
#include "model/keys.h"
#include "model/network/serial.h"
#include "os/path.h"
#include "store/account/loss.h"
#include "store/commands.h"
#include "store/snapshot.h"

#include <errno.h>
#include <fcntl.h>

#define SCRATCH "recovery-scratch"

#define auto_disk  __attribute__((cleanup(disk_dir_close))) struct disk_dir
#define auto_abort __attribute__((cleanup(txn_abort))) struct txn

static int replay_entry(struct recovery *r, struct logfile *log, struct str *conf, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_abort t = { 0 };
	struct log_entry entry;

	if (logfile_read(log, r->db.applied + 1, &a, &entry, e) || txn_begin(&t, &r->db, e) ||
	    (entry.type == LOG_COMMAND && txn_apply(&t, entry.data, e)))
		return -1;
	if (entry.type == LOG_CHANGE)
		*conf = arena_str(&r->arena, entry.data);
	return txn_commit(&t, entry.index, entry.term, e);
}

/* `conf` is the last configuration in the log. */
static int replay(struct recovery *r, struct disk *disk, struct str *conf, struct err *e)
{
	struct snap_meta snap;
	struct logfile *log;
	int rc = 0;

	if (snap_find(disk, &r->arena, &snap, e) ||
	    (snap.index && snapshot_load(&r->db, disk, &snap, e)))
		return -1;
	log = logfile_open(disk, snap.index, snap.term, e);
	if (!log)
		return -1;
	*conf = snap.conf;
	r->server = logfile_server(log);
	r->term = logfile_term(log);
	while (rc == 0 && r->db.applied < logfile_last(log))
		rc = replay_entry(r, log, conf, e);
	logfile_close(log);
	return rc;
}

static int read_members(struct recovery *r, struct str conf, struct err *e)
{
	struct arena *a = &r->arena;
	auto_abort t = { 0 };
	struct engine_server *servers;
	struct strs keys;
	size_t n;

	if (engine_conf_decode(conf, a, &servers, &n, e) || txn_begin(&t, &r->db, e) ||
	    txn_get(&t, a, STR(KEY_CLUSTER), cluster_fields, &r->cluster, e) < 0 ||
	    txn_keys(&t, a, STR(KEY_NODE "/"), SIZE_MAX, &keys, e))
		return -1;
	for (size_t i = 0; i < n; i++)
		r->voters += servers[i].voter;
	r->nodes = arena_new_n(a, struct recovery_node, keys.n);
	for (; r->n_nodes < keys.n; r->n_nodes++) {
		struct recovery_node *node = &r->nodes[r->n_nodes];

		if (txn_get(&t, a, keys.v[r->n_nodes], node_fields, &node->record, e) < 0)
			return -1;
		for (size_t i = 0; i < n; i++)
			node->voter |=
				servers[i].voter && servers[i].id == (uint64_t)node->record.server;
		if ((uint64_t)node->record.server == r->server)
			r->self = node;
	}
	return 0;
}

int recovery_open(struct recovery *r, const char *state_dir, struct err *e)
{
	struct arena *a = &r->arena;
	auto_disk log = { .dir = -1 };
	struct str conf;

	*r = (struct recovery){ .db.dir = -1 };
	r->state = open(state_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (r->state < 0)
		return err_sys(e, "open %s", state_dir);
	if (lineage_read(a, r->state, &r->lineage, e) || path_remove_tree(r->state, SCRATCH, e))
		return -1;
	if (mkdirat(r->state, SCRATCH, 0700))
		return err_sys(e, "create state/" SCRATCH);
	if (db_open(&r->db, arena_printf(a, "%s/" SCRATCH, state_dir).p, "scratch", e) ||
	    disk_dir_open(&log, arena_printf(a, "%s/log", state_dir).p, e) ||
	    replay(r, &log.disk, &conf, e) || read_members(r, conf, e))
		return err_wrap(e, "read the log");
	if (r->cluster.records > triton_records)
		return err_set(
			e, EPERM,
			"the state has record format %lld; use the newer triton that wrote it",
			(long long)r->cluster.records);
	if (!r->self)
		return err_set(e, ENODATA,
		               "this node was removed or has not received the state yet; recover "
		               "another survivor, or use `triton restore`");
	return 0;
}

static int set_node_state(struct command_env *env, struct str id, bool up, struct err *e)
{
	struct node_update in = { .id = id, .state = up ? STR("up") : STR("lost") };
	struct str payload = rec_encode_arena(env->a, node_update_fields, &in), result;

	return command_run(env, CMD_NODE_STATE, payload, &result, e) && e->code != EALREADY ? -1
	                                                                                    : 0;
}

/* The first revision of the new lineage. Join tokens go, since their use may be in a lost entry. */
static int first_revision(struct recovery *r, struct err *e)
{
	auto_abort t = { 0 };
	struct loss undone = loss_of_recovery();
	int64_t events = 0;
	struct command_env env = {
		.t = &t,
		.a = &r->arena,
		.account = STR(OPERATOR_ACCOUNT),
		.operator_ = true,
		.from_node = true,
		.node = r->self->record.id,
		.revision = (int64_t)r->db.applied + 1,
		.now_ns = clock_wall_ns(),
		.event_n = &events,
	};

	r->cluster.generation = rand_hex(&r->arena, 32);
	r->cluster.serial_base += SERIAL_RECOVERY_STEP;
	if (txn_begin(&t, &r->db, e) || txn_del_all(&t, STR(KEY_JOIN_TOKEN "/"), e) ||
	    txn_put(&t, STR(KEY_CLUSTER), cluster_fields, &r->cluster, e))
		return -1;
	for (const struct recovery_node *n = r->nodes; n < r->nodes + r->n_nodes; n++)
		if ((n == r->self || !n->reachable) &&
		    set_node_state(&env, n->record.id, n == r->self, e))
			return -1;
	if (losses_record(&env, &(struct losses){ &undone, 1 }, e))
		return -1;
	return txn_commit(&t, r->db.applied + 1, ++r->term, e);
}

static int write_log(struct recovery *r, struct disk *disk, struct err *e)
{
	struct engine_server me = { r->server, r->self->record.id, true };
	struct snap_meta meta = { .index = r->db.applied,
		                  .term = r->term,
		                  .conf_index = r->db.applied };
	struct snapshot snapshot;
	int rc = 0;

	if (engine_conf_encode(&me, 1, &r->arena, &meta.conf, e) ||
	    snapshot_begin(&snapshot, &r->db, disk, &meta, e))
		return -1;
	while (rc == 0)
		rc = snapshot_step(&snapshot, 1 << 20, e);
	snapshot_abort(&snapshot);
	return rc < 0 ? -1 : logfile_create(disk, r->server, meta.index, meta.term, e);
}

int recovery_commit(struct recovery *r, struct err *e)
{
	struct str id = rand_hex(&r->arena, LINEAGE_ID);
	auto_disk staged = { .dir = -1 };

	r->lineage = arena_printf(&r->arena, "%.*s%.*s", STR_ARG(r->lineage), STR_ARG(id));
	disk_dir_init(&staged, lineage_stage(r->state, r->lineage, e));
	if (staged.dir < 0 || first_revision(r, e) || write_log(r, &staged.disk, e))
		return -1;
	return lineage_commit(r->state, r->lineage, e);
}

void recovery_close(struct recovery *r)
{
	db_close(&r->db);
	if (r->state >= 0)
		path_remove_tree(r->state, SCRATCH, NULL);
	fd_close(&r->state);
	arena_release(&r->arena);
}
