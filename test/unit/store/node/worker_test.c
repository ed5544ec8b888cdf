/* A worker walks the table of commands, the requests between nodes and the messages of the log.
 * node1 is a manager; node2, the worker, and node3 each have a container of alice's. */
#include "store/node/worker.h"
#include "unit/store/fixture.h"

#include "base/version.h"
#include "codec/crypto/pubkey.h"
#include "codec/rec.h"
#include "model/op.h"
#include "model/volume/share.h"
#include "model/volume/volume_restore.h"
#include "object/tree.h"
#include "replica/message.h"
#include "sched/copies.h"

#include <errno.h>

#include "model/command_list.h" /* for the payloads */
#undef DECLARE

#define GIB    (1ll << 30)
#define WORKER STR("node2")
#define BLOB   STR("0123456789abcdef01234567")

static struct fixture f;
static struct container own, other;

static void put(struct str key, const struct field *fields, const void *record)
{
	struct txn t;

	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_put(&t, key, fields, record, &f.e), f.e);
	REQUIRE_OK(txn_commit(&t, (uint64_t)++f.revision, 1, &f.e), f.e);
}

static struct str alices(const char *prefix, struct str id)
{
	return key_make(&f.a, prefix, STR("alice"), id, STR_NONE);
}

static int set_role(const char *id, bool worker)
{
	struct str sender = f.node;
	int rc;

	f.node = STR("node1");
	f.operator_ = true;
	rc = RUN(&f, CMD_NODE_KIND, node_kind_change, { str_of(id), worker });
	f.node = sender;
	return rc;
}

static struct container running_on(const char *node)
{
	struct container_create q = { .c = { .image_id = f.image_id,
		                             .config.image = STR("busybox") } };
	struct container c = { 0 };

	pairs_set(&f.a, &q.c.config.labels, STR("com.docker.swarm.constraints"),
	          arena_printf(&f.a, "[\"node==%s\"]", node));
	f.node = STR_NONE;
	REQUIRE_OK(fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields, &q,
	                       container_fields, &c),
	           f.e);
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_START, by_id, { c.id }), f.e);
	f.node = c.node;
	fixture_started(&f, c.id);
	return fixture_container(&f, c.id);
}

static int register_at(int i, int host)
{
	f.node = arena_printf(&f.a, "node%d", i);
	return RUN(&f, CMD_NODE_REGISTER, node,
	           { .id = f.node,
	             .hostname = f.node,
	             .address = arena_printf(&f.a, "10.0.0.%d:2377", host),
	             .records = triton_records,
	             .cpus = 8,
	             .memory = 8 * GIB,
	             .disk = 800 * GIB });
}

/* From here on the worker sends, and claims to be an operator. */
static void begin(void)
{
	fixture_open(&f);
	for (int i = 1; i <= 3; i++)
		REQUIRE_OK(register_at(i, i), f.e);
	REQUIRE_OK(set_role("node2", true), f.e);
	own = running_on("node2");
	other = running_on("node3");
	f.node = WORKER;
}

#define REJECTED(call) CHECK_ERR(call, f.e, "this node is a worker")

static const struct {
	int cmd;
	unsigned flags;
	const struct field *fields;
	size_t size;
} commands[] = {
#define DECLARE(constant, number, name, type, function, flags) \
	{ constant, flags, type##_fields, sizeof(struct type) },
#include "model/command_list.h"
#undef DECLARE
};

TEST(each_command_of_nodes_has_a_decision)
{
	for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
		unsigned decision = commands[i].flags & (WORKER_MAY | MANAGERS_ONLY);

		if (decision == (WORKER_MAY | MANAGERS_ONLY) ||
		    (commands[i].flags & FROM_NODE && !decision))
			test_failed(__FILE__, __LINE__,
			            "%s needs either WORKER_MAY or MANAGERS_ONLY",
			            command_name(commands[i].cmd));
	}
}

/* Whoever adds one says here what confines it, and tests that. */
TEST(a_worker_may_send_only_these_commands)
{
	static const int allowed[] = {
		/* by a rule: the tests below */
		CMD_CONTAINER_UNPAUSE,
		CMD_CONTAINER_PROBE,
		CMD_CONTAINER_EVENT,
		CMD_CONTAINER_REMOVE,
		CMD_EXEC_REPORT,
		CMD_INSTANCE_EDIT,
		CMD_INSTANCE_BOOTED,
		CMD_IMAGE_PUT,
		CMD_IMAGE_HOLDINGS,
		CMD_MIGRATION_ACTION,
		CMD_BLOB_CHANGE,
		CMD_BLOB_ADOPT,
		CMD_NODE_REGISTER,
		CMD_USAGE_PUT,
		CMD_PORT_BLOCKS,
		/* they compare the record's node with the sender */
		CMD_NODE_REPORT,
		CMD_TASK_LISTENS,
		CMD_MIGRATION_STEP,
		CMD_DRBD_VOLUME_STEP,
		CMD_NODE_TIDY,
		CMD_REMOVED_TIDY,
		CMD_NODE_DISK,
		/* they write under the sender's id */
		CMD_DISK_HOLDINGS,
		CMD_NODE_SHUTDOWN,
		CMD_TASK_RELEASE,
		CMD_SERVICE_LOADS,
		CMD_VOLUME_SET_ASIDE,
		CMD_REMOVED_REPORT,
		CMD_NETWORK_SELF,
		CMD_BLOB_DISK,
		CMD_POOL_REPORT,
		CMD_TUNNEL_REPORT,
		CMD_DRBD_VOLUME_DISCARDED,
	};

	begin();
	for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
		bool listed = false, rejected;

		for (size_t k = 0; k < sizeof allowed / sizeof *allowed; k++)
			listed |= allowed[k] == commands[i].cmd;
		rejected = fixture_run(&f, commands[i].cmd, commands[i].fields,
		                       arena_alloc(&f.a, commands[i].size), NULL, NULL) &&
		           f.e.code == EPERM && strstr(f.e.msg, "is for managers");
		if (rejected == listed)
			test_failed(__FILE__, __LINE__, "%s is %s", command_name(commands[i].cmd),
			            listed ? "rejected" : "not rejected");
	}
	fixture_close(&f);
}

TEST(it_reports_only_of_its_own_containers)
{
	struct pair tag = { STR("role"), STR("true") };
	const struct map_edit edit = { .set = { &tag, 1 } };

	begin();
	put(alices("x", STR("x1")), exec_fields,
	    &(struct exec){ .id = STR("x1"), .account = f.account, .container = other.id });
	REJECTED(RUN(
		&f, CMD_EXEC_REPORT, exec,
		{ .id = STR("x1"), .account = f.account, .container = own.id, .exited = true }));
	REJECTED(RUN(&f, CMD_CONTAINER_UNPAUSE, by_id, { other.id }));
	REJECTED(RUN(&f, CMD_INSTANCE_BOOTED, by_id, { other.id }));
	REJECTED(RUN(&f, CMD_INSTANCE_EDIT, instance_change, { .id = other.id, .metadata = edit }));
	REJECTED(RUN(&f, CMD_CONTAINER_PROBE, container_probe,
	             { .id = other.id, .account = f.account }));
	REJECTED(RUN(&f, CMD_CONTAINER_EVENT, container_event,
	             { .id = other.id, .action = STR("detach") }));
	REJECTED(RUN(&f, CMD_CONTAINER_EVENT, container_event,
	             { .id = own.id, .action = STR("destroy") }));
	REJECTED(RUN(&f, CMD_CONTAINER_REMOVE, container_remove, { .id = own.id, .force = true }));
	CHECK_OK(RUN(&f, CMD_CONTAINER_EVENT, container_event,
	             { .id = own.id, .action = STR("detach") }),
	         f.e);
	CHECK_OK(RUN(&f, CMD_INSTANCE_EDIT, instance_change,
	             { .id = own.id, .tags = edit, .metadata = edit }),
	         f.e);
	own = fixture_container(&f, own.id);
	CHECK(!pairs_get(&own.config.labels, tag.key));

	fixture_exited(&f, other.id, 1);
	fixture_exited(&f, own.id, 1);
	CHECK_INT(fixture_container(&f, other.id).status, STATUS_RUNNING);
	CHECK_INT(fixture_container(&f, own.id).status, STATUS_EXITED);
	fixture_close(&f);
}

static int commit(const char *id, const char *ref)
{
	struct str name = str_of(ref);

	return RUN(&f, CMD_IMAGE_PUT, image_put,
	           { .image = { .id = str_of(id), .step = STR("cached") },
	             .refs = { &name, 1 },
	             .action = STR("commit"),
	             .container = own.id });
}

TEST(it_records_only_the_image_that_a_client_has_committed)
{
	struct str names[] = { STR("alice/sha256:new"), STR("alice/sha256:none") };
	struct image made = { 0 };

	begin();
	REJECTED(commit("sha256:new", "app:1"));
	f.node = STR("node1");
	REQUIRE_OK(RUN(&f, CMD_COMMIT_PERMIT, commit_permit,
	               { .container = own.id, .ref = STR("app:1") }),
	           f.e);
	f.node = WORKER;
	REJECTED(commit("sha256:new", "busybox:latest"));
	REJECTED(commit(f.image_id.p, "app:1"));
	CHECK_OK(commit("sha256:new", "app:1"), f.e);
	CHECK(fixture_get(&f, alices("i", STR("sha256:new")), image_fields, &made) && !made.step.n);
	REJECTED(commit("sha256:again", "app:1"));
	CHECK_OK(RUN(&f, CMD_IMAGE_HOLDINGS, image_holdings, { .added = { names, 2 } }), f.e);
	CHECK_INT(fixture_count(&f, "H/node2/"), 1);
	fixture_close(&f);
}

static int put_step(const char *id, const char *step)
{
	return RUN(
		&f, CMD_IMAGE_PUT, image_put,
		{ .image = { .id = str_of(id), .step = str_of(step) }, .action = STR("commit") });
}

TEST(it_records_only_the_step_that_a_build_has_asked_for)
{
	struct image made = { 0 };

	begin();
	REJECTED(
		RUN(&f, CMD_COMMIT_PERMIT, commit_permit, { .node = WORKER, .step = STR("copy") }));
	f.node = STR("node1");
	REQUIRE_OK(RUN(&f, CMD_COMMIT_PERMIT, commit_permit, { .container = own.id }), f.e);
	f.node = WORKER;
	REJECTED(put_step("sha256:new", "copy"));
	f.node = STR("node1");
	REQUIRE_OK(
		RUN(&f, CMD_COMMIT_PERMIT, commit_permit, { .node = WORKER, .step = STR("copy") }),
		f.e);
	f.node = WORKER;
	REJECTED(put_step("sha256:new", "another"));
	REJECTED(commit("sha256:new", "app:1"));
	CHECK_OK(put_step("sha256:new", "copy"), f.e);
	CHECK(fixture_get(&f, alices("i", STR("sha256:new")), image_fields, &made) &&
	      str_is(made.step, "copy"));
	REJECTED(put_step("sha256:again", "copy"));
	fixture_close(&f);
}

static int put_image(const char *action, const char *id, const char *layer, const char *blob)
{
	struct str layers[] = { STR("sha256:base"), str_of(layer) };
	struct str blobs[] = { STR("sha256:base.gz"), str_of(blob) };

	return RUN(&f, CMD_IMAGE_PUT, image_put,
	           { .image = { .id = str_of(id), .layers = { layers, 2 }, .blobs = { blobs, 2 } },
	             .action = str_of(action) });
}

TEST(its_commit_cannot_name_the_layers_of_another_account)
{
	begin();
	f.node = STR("node1");
	REQUIRE_OK(put_image("pull", "sha256:ours", "sha256:shared", "sha256:shared.gz"), f.e);
	for (int i = 0; i < 2; i++)
		REQUIRE_OK(RUN(&f, CMD_COMMIT_PERMIT, commit_permit, { .container = own.id }), f.e);
	f.account = STR(OPERATOR_ACCOUNT);
	REQUIRE_OK(put_image("pull", "sha256:theirs", "sha256:private", "sha256:private.gz"), f.e);
	REQUIRE_OK(put_image("pull", "sha256:also", "sha256:shared", "sha256:shared.zst"), f.e);
	f.account = STR("alice");
	f.node = WORKER;
	REJECTED(put_image("commit", "sha256:new", "sha256:private", "sha256:top.gz"));
	REJECTED(put_image("commit", "sha256:new", "sha256:top", "sha256:private.gz"));
	REJECTED(put_image("commit", "sha256:new", "sha256:top", "sha256:theirs"));
	REJECTED(put_image("commit", "sha256:theirs", "sha256:top", "sha256:top.gz"));
	REJECTED(put_image("commit", "sha256:private.gz", "sha256:top", "sha256:top.gz"));
	CHECK_OK(put_image("commit", "sha256:new", "sha256:top", "sha256:top.gz"), f.e);
	CHECK_OK(put_image("commit", "sha256:newer", "sha256:shared", "sha256:shared.zst"), f.e);
	fixture_close(&f);
}

static int copy_change(enum blob_verb verb, struct str holder)
{
	struct str id = BLOB;

	return RUN(&f, CMD_BLOB_CHANGE, blob_change, { verb, holder, { &id, 1 } });
}

static int adopt(const char *path, struct str blob)
{
	struct str holder = STR("node3");

	return RUN(&f, CMD_BLOB_ADOPT, object_change,
	           { .path = str_of(path),
	             .object = { .blob = blob,
	                         .size = 1,
	                         .copies = 2,
	                         .md5 = STR("0123456789abcdef") },
	             .holders = { &holder, 1 } });
}

TEST(it_speaks_only_of_its_own_copies)
{
	struct str holders[] = { STR("node1"), STR("node3") },
		   found = STR("ffffffffffffffffffffffff");
	struct cluster dc = { 0 };
	struct blob b = { .size = 1, .links = 1, .copies = { 2, { holders, 2 }, { 0 } } };

	begin();
	put(blob_key(&f.a, BLOB), blob_fields, &b);
	for (enum blob_verb verb = BLOB_CLAIM; verb <= BLOB_COLLECTED; verb++)
		REJECTED(copy_change(verb, STR("node3")));
	REJECTED(copy_change(BLOB_CLAIM, WORKER)); /* it could push out a real one */
	b.copies.holders.n = 1;
	put(blob_key(&f.a, BLOB), blob_fields, &b);
	CHECK_OK(copy_change(BLOB_CLAIM, WORKER), f.e);

	REJECTED(adopt("/alice/stor/lost+found/file", found));
	REQUIRE(fixture_get(&f, STR("m/cluster"), cluster_fields, &dc));
	dc.generation = STR("restored");
	put(STR("m/cluster"), cluster_fields, &dc);
	REJECTED(adopt("/alice/public/index.html", found));
	CHECK_OK(adopt("/alice/stor/lost+found/file", found), f.e);
	b = (struct blob){ 0 };
	REQUIRE(fixture_get(&f, blob_key(&f.a, found), blob_fields, &b));
	CHECK_STR(strs_join(&f.a, &b.copies.holders, ' '), WORKER);
	fixture_close(&f);
}

TEST(it_cannot_change_what_it_is_or_bill_a_stranger)
{
	struct usage_row rows[] = {
		{ usage_hour(&f.a, 1700000000000000000),
		  STR("alice"),
		  { .package = STR("p"), .ms = 1 },
		  STR_NONE },
		{ usage_hour(&f.a, 1700000000000000000),
		  STR("operator"),
		  { .package = STR("p"), .ms = 1 },
		  STR_NONE },
	};
	struct node n = { 0 };

	begin();
	CHECK_OK(RUN(&f, CMD_USAGE_PUT, usage_put, { 1, { rows, 2 } }), f.e);
	CHECK_INT(fixture_count(&f, "Y/"), 1);
	CHECK_ERR(register_at(2, 1), f.e, "the address of manager n1");
	CHECK_OK(register_at(2, 9), f.e);
	CHECK(fixture_get(&f, STR("d/node2"), node_fields, &n) && n.worker);

	CHECK_OK(set_role("node3", true), f.e);
	CHECK_ERR(set_role("node1", true), f.e, "the last manager");
	CHECK_OK(set_role("node2", false), f.e);
	CHECK_OK(RUN(&f, CMD_CONTAINER_EVENT, container_event,
	             { .id = other.id, .action = STR("top") }),
	         f.e);
	fixture_close(&f);
}

/* --- joining --- */

static bool joins_as_worker(int i, const char *role, bool by_code, bool system_image)
{
	struct node_join q = { .token = by_code ? STR_NONE : arena_printf(&f.a, "secret%d", i),
		               .node = { .id = arena_printf(&f.a, "%032d", i),
		                         .name = STR("new"),
		                         .key = arena_printf(&f.a, "%064d", i),
		                         .records = triton_records },
		               .system_image = system_image };
	struct node_joined out = { 0 };

	REQUIRE_OK(RUN(&f, CMD_TOKEN_CREATE, join_token,
	               { .hash = by_code ? q.node.key : hash_sha256_hex(&f.a, q.token),
	                 .for_key = by_code,
	                 .role = str_of(role),
	                 .expires.ns = f.now_ns + 1000000000 }),
	           f.e);
	REQUIRE_OK(fixture_run(&f, CMD_NODE_JOIN, node_join_fields, &q, node_joined_fields, &out),
	           f.e);
	return out.node.worker;
}

TEST(machines_beyond_the_third_are_workers_unless_told_otherwise)
{
	struct node first = { 0 };

	fixture_open(&f);
	REQUIRE_OK(register_at(1, 1), f.e);
	REQUIRE(fixture_get(&f, STR("d/node1"), node_fields, &first));
	first.server = 1;
	put(STR("d/node1"), node_fields, &first);
	f.operator_ = true;
	CHECK(joins_as_worker(2, "worker", false, false));
	CHECK(!joins_as_worker(3, "", true, false));
	CHECK(!joins_as_worker(4, "", false, true));
	CHECK(joins_as_worker(5, "", true, false));
	CHECK(joins_as_worker(6, "", false, true));
	CHECK(!joins_as_worker(7, "manager", true, true));
	CHECK(!joins_as_worker(8, "", false, false));
	fixture_close(&f);
}

/* --- requests to other nodes --- */

/* A process opens a database once, so the view takes the fixture's place. */
static struct view *view_instead(void)
{
	struct view *v;
	char boot[64];

	REQUIRE_OK(db_boot_id(boot, &f.e), f.e);
	REQUIRE_OK(db_close_clean(&f.db, &f.e), f.e);
	db_close(&f.db);
	REQUIRE_OK(db_open(&f.db, test_dir(), boot, &f.e), f.e);
	REQUIRE_OK(db_ready(&f.db, &f.e), f.e);
	db_close(&f.db);
	v = view_open(test_dir(), 1000, &f.e);
	REQUIRE(v);
	return v;
}

struct ask {
	int op;
	struct str body;
};
#define ASK(op, type, ...)                                                           \
	{                                                                            \
		op, rec_encode_arena(&f.a, type##_fields, &(struct type)__VA_ARGS__) \
	}

static bool is_allowed(struct view_txn *t, int64_t op, struct str body)
{
	return worker_request_check(t, &(struct worker_request){ WORKER, STR("node3"), op, body },
	                            &f.e) == 0;
}

static struct str image_not_kept_there(int *next)
{
	const struct node all[] = { { .id = STR("node1") },
		                    { .id = WORKER },
		                    { .id = STR("node3") } };
	struct image image = { .account = f.account };

	do
		image.id = arena_printf(&f.a, "sha256:%064d", ++*next);
	while (copies_keeps(all, 3, &(struct account){ 0 }, image.id, STR_NONE, WORKER));
	put(alices("i", image.id), image_fields, &image);
	return image.id;
}

static void give(struct container *c, struct str image, struct mount_point *mount)
{
	struct migration m = { .id = c->id,
		               .account = f.account,
		               .state = STR("running"),
		               .source = c->node,
		               .target = STR("node3") };

	c->image_id = image;
	c->mounts = (struct mount_points){ mount, 1 };
	put(alices("c", c->id), container_fields, c);
	pairs_add(&f.a, &m.containers, c->id, c->node);
	put(alices(KEY_MIGRATION, m.id), migration_fields, &m);
}

TEST(other_nodes_do_for_it_only_what_it_needs)
{
	struct mount_point socket = { .type = STR("socket") };
	struct str alice = STR("alice"), mine, theirs;
	auto_view t = { 0 };
	int next = 0;

	begin();
	mine = image_not_kept_there(&next);
	theirs = image_not_kept_there(&next);
	give(&own, mine, &socket);
	give(&other, theirs, &socket);
	REJECTED(RUN(&f, CMD_MIGRATION_ACTION, migration_step,
	             { .id = other.id, .action = STR("finalize") }));
	REJECTED(RUN(&f, CMD_MIGRATION_ACTION, migration_step,
	             { .id = own.id, .action = STR("abort") }));
	CHECK(RUN(&f, CMD_MIGRATION_STEP, migration_step,
	          { .id = other.id, .action = STR("commit") }) &&
	      f.e.code == ESTALE);

	const struct ask needed[] = {
		ASK(OP_SAVE, save_call, { alice, .refs = { &mine, 1 } }),
		ASK(OP_IMAGE_HERE, image_call, { alice, mine }),
		ASK(OP_TRANSFER_RECEIVE, transfer_call, { .account = alice, .id = own.id }),
		ASK(OP_TRANSFER_STOPPED, transfer_call, { .account = alice, .id = own.id }),
		ASK(OP_TRANSFER_INSTALL, transfer_call, { .account = alice, .id = own.id }),
		ASK(OP_SHARE, share_call, { .account = alice, .container = own.id }),
		ASK(OP_RESEAL, reseal_call, { .account = alice, .container = own.id }),
		ASK(OP_GUEST_DOCKER, stream_call, { .id = own.id, .account = alice }),
	}, foreign[] = {
		{ 0, STR("") },
		ASK(0, save_call, { alice, .refs = { &theirs, 1 } }),
		ASK(0, save_call, { alice, .refs = { (struct str[]){ mine, theirs }, 2 } }),
		ASK(0, image_call, { alice, theirs }),
		ASK(0, transfer_call, { .account = alice, .id = other.id }),
		ASK(0, share_call, { .account = alice, .container = other.id }),
		ASK(0, reseal_call, { .account = alice, .container = other.id }),
		ASK(0, stream_call, { .id = other.id, .account = alice }),
	};

	REQUIRE_OK(view_begin(view_instead(), &t, &f.e), f.e);
	for (int op = -1; op < 1024; op++) {
		const struct ask *wanted = NULL;

		for (size_t i = 0; i < sizeof needed / sizeof *needed; i++)
			wanted = needed[i].op == op ? &needed[i] : wanted;
		if (wanted && !is_allowed(&t, op, wanted->body))
			test_failed(__FILE__, __LINE__, "operation %d is rejected", op);
		for (size_t i = 0; !wanted && i < sizeof needed / sizeof *needed; i++)
			CHECK(!is_allowed(&t, op, needed[i].body));
		for (size_t i = 0; i < sizeof foreign / sizeof *foreign; i++)
			if (is_allowed(&t, op, foreign[i].body))
				test_failed(__FILE__, __LINE__,
				            "operation %d is allowed with body %zu", op, i);
	}
	CHECK(!is_allowed(&t, OP_SAVE + 0x10000, needed[0].body));
	CHECK(!is_allowed(&t, OP_TRANSFER_INSTALL,
	                  rec_encode_arena(&f.a, transfer_call_fields,
	                                   &(struct transfer_call){ .kind = TRANSFER_REPLACE,
	                                                            .account = alice,
	                                                            .id = own.id })));
}

TEST(it_never_speaks_for_the_log)
{
	for (int type = 0; type <= MSG_TYPES; type++)
		CHECK_INT(message_is_for_workers(str_make(&(char){ (char)type }, 1)),
		          type == MSG_FORWARD || type == MSG_FRESH || type == MSG_FOLLOW ||
		                  type == MSG_CHUNK_ACK);
}

TEST(a_key_from_before_the_upgrade_is_sealed_once)
{
	struct accesskey k = { .id = STR("alice_1"), .secret = STR("plain") };
	struct str key;

	fixture_open(&f);
	key = alices(KEY_ACCESSKEY, k.id);
	REQUIRE_OK(fixture_run(&f, CMD_ACCESSKEY_ADD, accesskey_fields, &k, NULL, NULL), f.e);
	CHECK_ERR(RUN(&f, CMD_CREDENTIAL_SEAL, sealed_credential, { key, STR("one") }), f.e,
	          "operator");
	f.operator_ = true;
	CHECK_OK(RUN(&f, CMD_CREDENTIAL_SEAL, sealed_credential, { key, STR("one") }), f.e);
	CHECK_OK(RUN(&f, CMD_CREDENTIAL_SEAL, sealed_credential, { key, STR("two") }), f.e);
	k = (struct accesskey){ 0 };
	CHECK(fixture_get(&f, key, accesskey_fields, &k) && !k.secret.n && str_is(k.sealed, "one"));
	fixture_close(&f);
}

#if __has_include("model/sealed.h")
#include "model/sealed.h"

/* What a rotation does not seal again becomes unreadable. */
TEST(a_rotation_covers_access_keys_and_buckets)
{
	struct sealed_record record;

	CHECK_OK(sealed_record_decode(&f.a, STR(KEY_ACCESSKEY "/a/a_1"), STR(""), &record, &f.e),
	         f.e);
	CHECK_OK(sealed_record_decode(&f.a, STR(KEY_BUCKET "/s3:1"), STR(""), &record, &f.e), f.e);
}
#endif
