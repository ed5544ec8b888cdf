/* See worker.h. A rule returns 1 to allow the command, 0 to reject it, or -1. A command
 * that is WORKER_MAY and has no rule here confines itself to c->node. */
#include "store/node/worker.h"

#include "base/clock.h"
#include "base/ip.h"
#include "codec/rec.h"
#include "model/billing/usage.h"
#include "model/container/instance.h"
#include "model/network/port_block.h"
#include "model/node/failover.h"
#include "model/node/node_kind.h"
#include "model/volume/migration.h"
#include "model/volume/removed_volume.h"
#include "object/path.h"
#include "store/cmd/object.h"
#include "store/node/groups.h"

#include <errno.h>

#define PERMIT_NS   (6 * NS_PER_HOUR) /* as long as a commit may take */
#define PERMITS_MAX 64                /* of an account on a node; the oldest go */

static const struct field role_fields[] = { FIELD(95, node, worker, "worker", 0), FIELD_END };

/* Also of a node that was removed and is still linked. */
static bool is_worker(struct command_env *c, struct str id)
{
	struct node n = { 0 };
	struct str val;

	if (txn_get_raw(c->t, key_make(c->a, KEY_NODE, id), &val, NULL) != 1 &&
	    txn_get_raw(c->t, key_make(c->a, KEY_LEAVING_NODE, id), &val, NULL) != 1)
		return false;
	return rec_decode_one(c->a, val, role_fields, &n, NULL) == 0 && n.worker;
}

/* --- containers --- */

/* One that is gone passes: its command knows what to say of it. */
static int owns(struct command_env *c, struct str account, struct str id, struct container *ct,
                struct err *e)
{
	int found = txn_get(c->t, c->a, key_make(c->a, KEY_CONTAINER, account, id),
	                    container_fields, ct, e);

	return found < 0 ? -1 : !found || str_eq(ct->node, c->node);
}

static int own_container(struct command_env *c, void *in, struct err *e)
{
	return owns(c, c->account, ((const struct by_id *)in)->id, &(struct container){ 0 }, e);
}

static int own_probe(struct command_env *c, void *in, struct err *e)
{
	const struct container_probe *q = in;

	return owns(c, q->account, q->id, &(struct container){ 0 }, e);
}

static int own_exec(struct command_env *c, void *in, struct err *e)
{
	const struct exec *q = in;
	struct exec x = { 0 };
	int found = txn_get(c->t, c->a, key_make(c->a, KEY_EXEC, q->account, q->id), exec_fields,
	                    &x, e);

	if (found <= 0)
		return found ? -1 : 1;
	return owns(c, x.account, x.container, &(struct container){ 0 }, e);
}

static int own_detach(struct command_env *c, void *in, struct err *e)
{
	const struct container_event *q = in;

	if (!str_is(q->action, "detach") && !str_is(q->action, "exec_detach"))
		return 0;
	return owns(c, c->account, q->id, &(struct container){ 0 }, e);
}

/* Of a build that this node's demotion has cut off. */
static int own_build_step(struct command_env *c, void *in, struct err *e)
{
	struct container ct = { 0 };
	int rc = owns(c, c->account, ((const struct container_remove *)in)->id, &ct, e);

	return rc <= 0 ? rc : !ct.id.n || pairs_get(&ct.config.labels, STR(LABEL_BUILD));
}

/* What `mdata-put` can do. Tags would open firewalls and change DNS. */
static int own_metadata(struct command_env *c, void *in, struct err *e)
{
	struct instance_change *q = in;

	*q = (struct instance_change){ .id = q->id, .metadata = q->metadata };
	return owns(c, c->account, q->id, &(struct container){ 0 }, e);
}

/* --- images --- */

COMMAND(cmd_commit_permit)
{
	struct commit_permit *q = in;
	struct container ct = { .node = q->node };
	struct strs keys;
	struct str order;

	if (q->node.n && !is_worker(c, q->node))
		return 0;
	if ((!q->node.n && container_load(c, q->container, &ct, e)) ||
	    txn_keys(c->t, c->a, key_prefix(c->a, KEY_COMMIT_PERMIT, ct.node, c->account), SIZE_MAX,
	             &keys, e))
		return -1;
	for (size_t i = 0; i < keys.n; i++) { /* those of commits that failed */
		struct commit_permit old = { 0 };

		if (txn_get(c->t, c->a, keys.v[i], commit_permit_fields, &old, e) < 0)
			return -1;
		if ((old.expires.ns < c->now_ns || keys.n - i >= PERMITS_MAX) &&
		    txn_del(c->t, keys.v[i], e))
			return -1;
	}
	q->expires.ns = c->now_ns + PERMIT_NS;
	order = arena_printf(c->a, "%020lld.%.8s", (long long)c->revision, alloc_id(c).p);
	return txn_put(c->t, key_make(c->a, KEY_COMMIT_PERMIT, ct.node, c->account, order),
	               commit_permit_fields, q, e);
}

/* Uses up the permit. */
static int permitted_commit(struct command_env *c, void *in, struct err *e)
{
	struct image_put *q = in;
	struct str ref = q->refs.n ? q->refs.v[0] : STR_NONE;
	auto_scan s = scan_copies(c, key_prefix(c->a, KEY_COMMIT_PERMIT, c->node, c->account),
	                          commit_permit_fields, e);
	struct commit_permit p;

	if (!str_is(q->action, "commit") || q->refs.n > 1 ||
	    txn_has(c->t, key_make(c->a, KEY_IMAGE, c->account, q->image.id)))
		return 0;
	if (ref.n)
		q->image.step = STR_NONE; /* builds would take it from their cache */
	/* A commit has neither, and a node would lend out the files that they name. */
	q->image.manifest = STR_NONE;
	q->image.packed.n = 0;
	while (SCAN_NEXT(&s, &p))
		if ((!q->container.n || str_eq(p.container, q->container)) && str_eq(p.ref, ref) &&
		    str_eq(p.step, q->image.step) && p.expires.ns >= c->now_ns) {
			int own = worker_image_is_own(c, &q->image, e);

			return own == 1 && txn_del(c->t, s.key, e) ? -1 : own;
		}
	return s.rc;
}

static int existing_images(struct command_env *c, void *in, struct err *e)
{
	struct strs *added = &((struct image_holdings *)in)->added;
	struct str login, id;
	size_t kept = 0;

	(void)e;
	for (size_t i = 0; i < added->n; i++)
		if (txn_has(c->t, key_make(c->a, KEY_IMAGE, added->v[i])) &&
		    str_cut(added->v[i], '/', &login, &id) &&
		    (str_is(login, OPERATOR_ACCOUNT) || group_knows_on(c, c->node, login)))
			added->v[kept++] = added->v[i];
	added->n = kept;
	return 1;
}

/* --- volumes and blobs --- */

/* The old copy's expiry. */
static int own_move_finalized(struct command_env *c, void *in, struct err *e)
{
	const struct migration_step *q = in;
	struct migration m = { 0 };

	if (txn_get(c->t, c->a, key_make(c->a, KEY_MIGRATION, c->account, q->id), migration_fields,
	            &m, e) < 0)
		return -1;
	return str_is(q->action, "finalize") && str_eq(m.source, c->node);
}

/* A copy that nobody asked it to keep could take the place of a real one, so it counts only while
 * the blob is short of copies. */
static int may_claim(struct command_env *c, struct str id, struct err *e)
{
	struct node self = { 0 };
	struct blob b;
	int64_t copies = 0;

	if (blob_load(c, id, &b, e) || node_get(c, c->node, &self, e) < 0)
		return -1;
	if (strs_has(&b.copies.holders, c->node) || strs_has(&b.copies.suspects, c->node))
		return 1;
	if (!group_takes(&self, &(struct account){ .group = b.copies.group }))
		return 0;
	for (size_t i = 0; i < b.copies.holders.n; i++) {
		struct node n = { 0 };
		int found = node_get(c, b.copies.holders.v[i], &n, e);

		if (found < 0 || holder_is_bucket(b.copies.holders.v[i]))
			return found < 0 ? -1 : 0;
		copies += found && !str_is(n.state, "lost");
	}
	return copies < b.copies.wanted;
}

static int own_copies(struct command_env *c, void *in, struct err *e)
{
	const struct blob_change *q = in;

	if (!str_eq(q->holder, c->node) || q->verb == BLOB_DROP)
		return 0;
	return q->verb != BLOB_CLAIM ? 1 : q->ids.n == 1 ? may_claim(c, q->ids.v[0], e) : 0;
}

/* A file of its own, under a new name in lost+found, after a restore or a recovery. */
static int found_blob(struct command_env *c, void *in, struct err *e)
{
	struct object_change *q = in;
	const struct object told = q->object;
	struct object_path p;
	struct cluster dc = { 0 };

	if (cluster_load(c, &dc, e) || object_path_parse(c->a, q->path, &p, e))
		return -1;
	*q = (struct object_change){
		.path = q->path,
		.object = { .blob = told.blob,
		            .size = told.size,
		            .md5 = told.md5,
		            .parts_etag = told.parts_etag,
		            .copies = told.copies,
		            .meta.type = told.meta.type },
		.conditions.none_match = STR("*"),
		.parents = true,
		.holders = { &c->node, 1 },
		.sealed = q->sealed,
	};
	return dc.generation.n &&
	       (str_is(p.login, OPERATOR_ACCOUNT) || group_knows_on(c, c->node, p.login)) &&
	       str_starts(str_drop(p.text, p.login.n + 1), STR("/stor/lost+found"));
}

/* --- the node --- */

static struct str host_of(struct str address)
{
	struct str host = STR_NONE, port;

	host_port_cut(address, &host, &port);
	return host;
}

/* It serves no API, and cannot draw to itself the traffic for a manager that is up. A promoted one
 * counts as a worker until this very command, which has the listeners of its new APIs. */
static int own_record(struct command_env *c, void *in, struct err *e)
{
	struct node *n = in;
	struct str host = host_of(n->address);
	struct nodes all = { 0 };
	struct pairs listeners = { 0 };

	for (size_t i = 0; i < n->listeners.n; i++)
		if (str_is(n->listeners.v[i].key, "peer") || str_is(n->listeners.v[i].key, "dns"))
			pairs_add(c->a, &listeners, n->listeners.v[i].key, n->listeners.v[i].val);
	if (is_worker(c, c->node))
		n->listeners = listeners;
	if (nodes_list(c, &all, e))
		return -1;
	for (const struct node *m = all.v; m < all.v + all.n; m++)
		if (!m->worker && !str_eq(m->id, c->node) && !str_is(m->state, "lost") && host.n &&
		    !str_starts(host, STR("127.")) && str_eq(host, host_of(m->address)))
			return err_set(e, EAGAIN, "%.*s is the address of manager %.*s",
			               STR_ARG(host), STR_ARG(m->name));
	return txn_has(c->t, key_make(c->a, KEY_NODE, c->node));
}

bool sender_acts_for(struct command_env *c, struct str node)
{
	struct nodes all = { 0 };
	struct err ignored;

	return str_eq(c->node, node) ||
	       (nodes_list(c, &all, &ignored) == 0 && str_eq(c->node, node_deputy(&all, node)));
}

int worker_hosts(struct command_env *c, struct str node, struct str account, struct err *e)
{
	struct str key = key_make(c->a, KEY_HOSTED, node, account);

	return !is_worker(c, node) || txn_has(c->t, key) ? 0 : txn_put_raw(c->t, key, STR(""), e);
}

static bool has_hosted(struct command_env *c, struct str account)
{
	return group_knows_on(c, c->node, account) &&
	       (txn_has(c->t, key_make(c->a, KEY_HOSTED, c->node, account)) ||
	        txn_has(c->t, key_make(c->a, KEY_SPREAD, account, c->node)));
}

/* Or it could put the blame for its connections on any account. */
static int hosted_ports(struct command_env *c, void *in, struct err *e)
{
	struct port_uses *wanted = &((struct port_request *)in)->wanted;
	size_t kept = 0;

	(void)e;
	for (size_t i = 0; i < wanted->n; i++)
		if (has_hosted(c, wanted->v[i].account))
			wanted->v[kept++] = wanted->v[i];
	wanted->n = kept;
	return 1;
}

/* Usage is reported after a container has gone, too. */
static int hosted_usage(struct command_env *c, void *in, struct err *e)
{
	struct usage_rows *rows = &((struct usage_put *)in)->rows;
	size_t kept = 0;

	(void)e;
	for (const struct usage_row *row = rows->v; row < rows->v + rows->n; row++)
		if (has_hosted(c, row->account))
			rows->v[kept++] = *row;
	rows->n = kept;
	return 1;
}

/* It may claim to have found a volume only of an account that has had containers on it. */
static int hosted_files(struct command_env *c, void *in, struct err *e)
{
	(void)e;
	return !((const struct removed_report *)in)->name.n ||
	       txn_has(c->t, key_make(c->a, KEY_HOSTED, c->node, c->account));
}

/* Here the operator's account is the network's owner, and no stand-in for the node. */
static int known_account(struct command_env *c, void *in, struct err *e)
{
	(void)in, (void)e;
	return group_knows_on(c, c->node, c->account);
}

static const struct {
	int cmd;
	int (*allows)(struct command_env *c, void *in, struct err *e);
} rules[] = {
	{ CMD_CONTAINER_UNPAUSE, own_container },
	{ CMD_CONTAINER_PROBE, own_probe },
	{ CMD_CONTAINER_EVENT, own_detach },
	{ CMD_CONTAINER_REMOVE, own_build_step },
	{ CMD_EXEC_REPORT, own_exec },
	{ CMD_INSTANCE_EDIT, own_metadata },
	{ CMD_INSTANCE_BOOTED, own_container },
	{ CMD_IMAGE_PUT, permitted_commit },
	{ CMD_IMAGE_HOLDINGS, existing_images },
	{ CMD_MIGRATION_ACTION, own_move_finalized },
	{ CMD_REMOVED_REPORT, hosted_files },
	{ CMD_BLOB_CHANGE, own_copies },
	{ CMD_BLOB_ADOPT, found_blob },
	{ CMD_NODE_REGISTER, own_record },
	{ CMD_USAGE_PUT, hosted_usage },
	{ CMD_PORT_BLOCKS, hosted_ports },
	{ CMD_NETWORK_SELF, known_account },
};

int worker_command_check(struct command_env *c, const struct command_def *d, void *in,
                         struct err *e)
{
	int allowed = 1;

	/* A demoted leader has the keys until another has taken over, and may yet be promoted. */
	if (c->server || !(c->from_worker || is_worker(c, c->node)))
		return 0;
	if (!(d->flags & WORKER_MAY))
		return err_set(e, EPERM,
		               "this node is a worker, and %s is for managers; ask one of them",
		               command_name(d->cmd));
	if (c->account.n && !str_is(c->account, OPERATOR_ACCOUNT) &&
	    !group_knows_on(c, c->node, c->account))
		return err_set(e, EPERM, "this node is a worker of another group than account %.*s",
		               STR_ARG(str_head(c->account, 64)));
	for (size_t i = 0; i < sizeof rules / sizeof *rules; i++)
		if (rules[i].cmd == d->cmd)
			allowed = rules[i].allows(c, in, e);
	if (allowed == 0)
		return err_set(e, EPERM, WORKER_REFUSED " %s; ask a manager", command_name(d->cmd));
	return allowed < 0 ? -1 : 0;
}
