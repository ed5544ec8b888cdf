#include "unit/store/fixture.h"

#include "model/billing/package.h"

#include <errno.h>

static struct fixture f;

#define MD5_A "aa:aa:aa:aa:aa:aa:aa:aa:aa:aa:aa:aa:aa:aa:aa:aa"
#define MD5_B "bb:bb:bb:bb:bb:bb:bb:bb:bb:bb:bb:bb:bb:bb:bb:bb"

TEST(first_state)
{
	struct cluster cl = { 0 };
	struct account op = { 0 };
	struct package p = { 0 };

	fixture_open(&f);
	CHECK_INT(fixture_count(&f, "p/"), 10);
	CHECK_INT(fixture_count(&f, "d/"), 1);
	CHECK(fixture_get(&f, STR("m/cluster"), cluster_fields, &cl));
	CHECK_STR(cl.name, "dc1");
	CHECK_INT(cl.id.n, 36);
	CHECK(fixture_get(&f, STR("a/operator"), account_fields, &op));
	CHECK(op.operator_);
	CHECK_INT(fixture_count(&f, "N/operator/"), 1);
	CHECK(fixture_get(&f, STR("p/t4-standard-128M"), package_fields, &p));
	CHECK_INT(p.memory, 128 << 20);
	CHECK_ERR(RUN(&f, CMD_CLUSTER_INIT, cluster_init, { .cluster.name = STR("dc2") }), f.e, "already");
	f.from_node = false;
	CHECK_ERR(RUN(&f, CMD_CLUSTER_INIT, cluster_init, { .cluster.name = STR("dc2") }), f.e, "not for clients");
	CHECK_INT(f.e.code, EPERM);
	fixture_close(&f);
}

TEST(packages)
{
	struct package big = { 0 }, own = { 0 };

	fixture_open(&f);
	CHECK_ERR(RUN(&f, CMD_PACKAGE_ADD, package, { .name = STR("big"), .memory = 256ll << 30 }), f.e, "only an operator");
	CHECK_ERR(RUN(&f, CMD_PACKAGE_REMOVE, by_name, { STR("t4-standard-2G") }), f.e, "only an operator");
	f.operator_ = true;
	REQUIRE_OK(fixture_run(&f, CMD_PACKAGE_ADD, package_fields, &(struct package){ .name = STR("big"), .memory = 256ll << 30 }, package_fields, &big), f.e);
	CHECK_INT(big.nano_cpus, 128000000000);           /* half a CPU for each GiB, as in the others */
	CHECK_INT(big.swap, 1024ll << 30);
	CHECK_INT(big.pids, 32768);
	CHECK_INT(big.id.n, 36);
	REQUIRE_OK(fixture_run(&f, CMD_PACKAGE_ADD, package_fields, &(struct package){ .name = STR("own"), .memory = 64 << 20, .nano_cpus = 2000000000,
	           .swap = 1 << 20, .disk = 1 << 30, .pids = 99, .io_weight = 500 }, package_fields, &own), f.e);
	CHECK(own.nano_cpus == 2000000000 && own.swap == 1 << 20 && own.disk == 1 << 30 && own.pids == 99 && own.io_weight == 500);
	CHECK_ERR(RUN(&f, CMD_PACKAGE_ADD, package, { .name = STR("big"), .memory = 1 << 30 }), f.e, "package big exists");
	CHECK_ERR(RUN(&f, CMD_PACKAGE_ADD, package, { .name = STR("a/b"), .memory = 1 << 30 }), f.e, "invalid package name");
	CHECK_ERR(RUN(&f, CMD_PACKAGE_ADD, package, { .name = STR("nil") }), f.e, "memory is 6m to 64t");
	CHECK_ERR(RUN(&f, CMD_PACKAGE_ADD, package, { .name = STR("huge"), .memory = INT64_MAX }), f.e, "memory is 6m to 64t");
	CHECK_ERR(RUN(&f, CMD_PACKAGE_ADD, package, { .name = STR("io"), .memory = 1 << 30, .io_weight = 1001 }), f.e, "10 to 1000");
	CHECK_ERR(RUN(&f, CMD_PACKAGE_REMOVE, by_name, { STR("t4-standard-1G") }), f.e, "stays");
	CHECK_ERR(RUN(&f, CMD_PACKAGE_REMOVE, by_name, { STR("nosuch") }), f.e, "no package nosuch");
	REQUIRE_OK(RUN(&f, CMD_PACKAGE_REMOVE, by_name, { STR("big") }), f.e);
	CHECK_INT(fixture_count(&f, "p/"), 11);
	fixture_close(&f);
}

TEST(accounts)
{
	struct network *n;
	struct account a = { 0 };

	(void)n;
	fixture_open(&f);
	CHECK(fixture_get(&f, STR("a/alice"), account_fields, &a));
	CHECK(!a.operator_);
	CHECK_ERR(RUN(&f, CMD_ACCOUNT_PUT, account_put, { .account.login = STR("bob") }), f.e, "only an operator");
	CHECK_INT(f.e.code, EPERM);
	f.operator_ = true;
	CHECK_ERR(RUN(&f, CMD_ACCOUNT_PUT, account_put, { .account.login = STR("alice") }), f.e, "account alice exists");
	CHECK_INT(f.e.code, EEXIST);
	CHECK_ERR(RUN(&f, CMD_ACCOUNT_PUT, account_put, { .account.login = STR("Not good") }), f.e, "login");
	CHECK_OK(RUN(&f, CMD_ACCOUNT_DISABLE, by_name, { STR("alice") }), f.e);
	a = (struct account){ 0 };
	CHECK(fixture_get(&f, STR("a/alice"), account_fields, &a) && a.disabled);
	CHECK_OK(RUN(&f, CMD_ACCOUNT_ENABLE, by_name, { STR("alice") }), f.e);
	a = (struct account){ 0 };
	CHECK(fixture_get(&f, STR("a/alice"), account_fields, &a) && !a.disabled);
	CHECK_ERR(RUN(&f, CMD_ACCOUNT_ENABLE, by_name, { STR("nobody") }), f.e, "No such account: nobody");
	CHECK_ERR(RUN(&f, CMD_ACCOUNT_RM, by_name, { STR("operator") }), f.e, "cannot be removed");
	CHECK_ERR(RUN(&f, CMD_ACCOUNT_DISABLE, by_name, { STR("operator") }), f.e, "cannot be disabled");
	fixture_close(&f);
}

TEST(records_of_an_account_go_with_it_and_a_neighbours_stay)
{
	static const char *const kinds[] = { "user", "userkey", "role", "policy", "roletag", "accesskey", "vlan", "session", "fr" };
	const size_t n = sizeof kinds / sizeof *kinds;
	struct txn t;

	fixture_open(&f);
	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	for (size_t i = 0; i < 2 * n; i++)
		REQUIRE_OK(txn_put_raw(&t, arena_printf(&f.a, "%s/%s/x", kinds[i % n], i < n ? "alice" : "alice2"), STR(""), &f.e), f.e);
	REQUIRE_OK(txn_commit(&t, (uint64_t)++f.revision, 1, &f.e), f.e);
	f.operator_ = true;
	REQUIRE_OK(RUN(&f, CMD_ACCOUNT_RM, by_name, { STR("alice") }), f.e);
	for (size_t i = 0; i < n; i++) {
		CHECK(!fixture_has(&f, arena_printf(&f.a, "%s/alice/x", kinds[i])));
		CHECK(fixture_has(&f, arena_printf(&f.a, "%s/alice2/x", kinds[i])));
	}
	fixture_close(&f);
}

TEST(removing_an_account)
{
	struct container c;

	fixture_open(&f);
	f.operator_ = true;
	REQUIRE_OK(fixture_create(&f, "web", &c), f.e);
	CHECK_ERR(RUN(&f, CMD_ACCOUNT_RM, by_name, { STR("alice") }), f.e, "still has containers");
	CHECK_INT(f.e.code, EBUSY);
	CHECK_OK(RUN(&f, CMD_KEY_ADD, account_key, { .fingerprint = STR(MD5_A), .line = STR("ssh-rsa AAAA") }), f.e);
	CHECK_OK(RUN(&f, CMD_CONTAINER_REMOVE, container_remove, { .id = c.id }), f.e);
	CHECK_OK(RUN(&f, CMD_NODE_REPORT, node_report, { .id = c.id, .removed = true }), f.e);
	CHECK_OK(RUN(&f, CMD_VOLUME_CREATE, volume, { .name = STR("data") }), f.e);
	CHECK_OK(RUN(&f, CMD_NETWORK_SELF, by_id, { c.endpoints.v[0].network_id }), f.e);
	CHECK_INT(fixture_count(&f, "Z/"), 1);
	CHECK_OK(RUN(&f, CMD_ACCOUNT_RM, by_name, { STR("alice") }), f.e);
	CHECK(fixture_event(&f, "destroy") && fixture_event(&f, "delete")); /* the nodes remove files and networks */
	CHECK_INT(fixture_count(&f, "v/"), 0);
	CHECK_INT(fixture_count(&f, "Z/") + fixture_count(&f, "A/") + fixture_count(&f, "M/") + fixture_count(&f, "q/"), 0);
	CHECK_INT(fixture_count(&f, "a/alice"), 0);
	CHECK_INT(fixture_count(&f, "N/alice/"), 0);
	CHECK_INT(fixture_count(&f, "i/alice/"), 0);
	CHECK_INT(fixture_count(&f, "t/alice/"), 0);
	CHECK_INT(fixture_count(&f, "k/alice/"), 0);
	f.operator_ = false;                          /* what was on its way meanwhile would be nobody's */
	CHECK_ERR(RUN(&f, CMD_VOLUME_CREATE, volume, { .name = STR("late") }), f.e, "No such account: alice");
	CHECK_ERR(RUN(&f, CMD_NETWORK_CREATE, network, { .name = STR("late") }), f.e, "No such account: alice");
	CHECK_INT(fixture_count(&f, "K/"), 0);
	/* A pull that was under way leaves nothing to the next account of that name. */
	CHECK_ERR(RUN(&f, CMD_IMAGE_PUT, image_put, { .image.id = f.image_id }), f.e, "No such account: alice");
	fixture_close(&f);
}

TEST(keys)
{
	struct account_key k = { 0 };

	fixture_open(&f);
	CHECK_OK(RUN(&f, CMD_KEY_ADD, account_key, { .fingerprint = STR(MD5_A), .sha256 = STR("SHA256:abc"), .name = STR("laptop"),
	         .line = STR("ssh-rsa AAAA") }), f.e);
	CHECK(fixture_get(&f, STR("k/alice/" MD5_A), account_key_fields, &k));
	CHECK_STR(k.name, "laptop");
	CHECK(fixture_has(&f, STR("K/" MD5_A "/alice")));
	CHECK_ERR(RUN(&f, CMD_KEY_ADD, account_key, { .fingerprint = STR(MD5_A), .line = STR("ssh-rsa AAAA") }), f.e,
	          "key " MD5_A " is on account alice already");
	CHECK_INT(f.e.code, EEXIST);
	CHECK_ERR(RUN(&f, CMD_KEY_ADD, account_key, { .account = STR("operator"), .fingerprint = STR(MD5_B),
	          .line = STR("ssh-rsa BBBB") }), f.e, "only an operator");
	f.operator_ = true;
	CHECK_ERR(RUN(&f, CMD_KEY_ADD, account_key, { .account = STR("operator"), .fingerprint = STR(MD5_A),
	          .line = STR("ssh-rsa AAAA") }), f.e, "is on account alice already");
	CHECK_OK(RUN(&f, CMD_KEY_ADD, account_key, { .account = STR("operator"), .fingerprint = STR(MD5_B),
	         .line = STR("ssh-rsa BBBB") }), f.e);
	f.operator_ = false;
	CHECK_ERR(RUN(&f, CMD_KEY_ADD, account_key, { .fingerprint = STR("short"), .line = STR("x") }), f.e, "fingerprint");
	CHECK_ERR(RUN(&f, CMD_KEY_RM, account_key, { .fingerprint = STR(MD5_B) }), f.e, "No such key");
	CHECK_OK(RUN(&f, CMD_KEY_RM, account_key, { .fingerprint = STR("SHA256:abc") }), f.e);
	CHECK_INT(fixture_count(&f, "k/alice/"), 0);
	CHECK_INT(fixture_count(&f, "K/" MD5_A), 0);
	CHECK_ERR(RUN(&f, CMD_KEY_RM, account_key, { .fingerprint = STR(MD5_A) }), f.e, "No such key");
	CHECK_INT(f.e.code, ENOENT);
	fixture_close(&f);
}

/* The state is everybody's: one account cannot fill it. */
TEST(what_an_account_may_hold)
{
	static char text[1 << 15];
	struct pair label = { STR("l"), str_make(text, sizeof text) };
	struct txn t;
	char had[16];

	fixture_open(&f);
	f.from_node = false;
	REQUIRE_OK(RUN(&f, CMD_VOLUME_CREATE, volume, { .name = STR("v1"), .labels = { &label, 1 } }), f.e);
	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	CHECK(txn_held(&t, STR("alice")) > (1 << 15) + TXN_WEIGHT_MIN && txn_held(&t, STR("alice")) < (1 << 15) + 4 * TXN_WEIGHT_MIN);
	snprintf(had, sizeof had, "%lld", ACCOUNT_HELD_MAX - 1000); /* as if there were thousands more */
	REQUIRE_OK(txn_put_raw(&t, STR("b/alice"), str_of(had), &f.e), f.e);
	REQUIRE_OK(txn_commit(&t, (uint64_t)++f.revision, 1, &f.e), f.e);
	CHECK_ERR(RUN(&f, CMD_VOLUME_CREATE, volume, { .name = STR("v2"), .labels = { &label, 1 } }), f.e, "account alice has 256 MiB");
	CHECK_INT(f.e.code, EPERM);
	CHECK_INT(fixture_count(&f, "v/alice/"), 1);
	REQUIRE_OK(RUN(&f, CMD_VOLUME_REMOVE, by_name, { STR("v1") }), f.e);
	REQUIRE_OK(RUN(&f, CMD_VOLUME_CREATE, volume, { .name = STR("v2"), .labels = { &label, 1 } }), f.e);
	f.operator_ = true;
	REQUIRE_OK(RUN(&f, CMD_ACCOUNT_RM, by_name, { STR("alice") }), f.e);
	CHECK_INT(fixture_count(&f, "v/alice"), 0);
	fixture_close(&f);
}

static int64_t held_by_alice(void)
{
	struct txn t;
	int64_t held;

	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	held = txn_held(&t, STR("alice"));
	txn_abort(&t);
	return held;
}

/* With 256 MiB of ports, 10 bytes each, an rmi held the leader for 7 s. */
TEST(short_fields_count_for_the_time_that_they_take)
{
	static struct image_history steps[4000];
	static struct published_port ports[1000];
	struct container_create q = { .c.ports = { ports, 1000 } };
	int64_t before;

	fixture_open(&f);
	before = held_by_alice();
	REQUIRE_OK(RUN(&f, CMD_IMAGE_PUT, image_put, { .image = { .id = STR("sha256:0123456789abcdef"), .history = { steps, 4000 } } }), f.e);
	CHECK(held_by_alice() - before >= 4000 * TXN_WEIGHT_FIELD);
	REQUIRE_OK(RUN(&f, CMD_IMAGE_REMOVE, image_remove, { .image_id = STR("sha256:0123456789abcdef") }), f.e);
	CHECK_INT(held_by_alice(), before);
	for (int i = 0; i < 1000; i++)
		ports[i] = (struct published_port){ .container_port = i + 1, .proto = STR("tcp") };
	q.c.image_id = f.image_id;
	REQUIRE_OK(fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields, &q, NULL, NULL), f.e);
	CHECK(held_by_alice() - before >= 3 * 1000 * TXN_WEIGHT_FIELD);
	fixture_close(&f);
}

TEST(who_has_all_he_may_goes_on_and_can_remove)
{
	struct container c;
	struct txn t;

	fixture_open(&f);
	REQUIRE_OK(fixture_create(&f, "web", &c), f.e);
	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_put_raw(&t, STR("b/alice"), arena_printf(&f.a, "%lld", ACCOUNT_HELD_MAX), &f.e), f.e);
	REQUIRE_OK(txn_commit(&t, (uint64_t)++f.revision, 1, &f.e), f.e);
	f.from_node = f.operator_ = true;             /* a pull: the node tells of it */
	CHECK_ERR(RUN(&f, CMD_IMAGE_PUT, image_put, { .image.id = STR("sha256:1") }), f.e, "account alice has 256 MiB");
	f.from_node = f.operator_ = false;
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_START, by_id, { c.id }), f.e);
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_STOP, container_stop, { .id = c.id }), f.e);
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_REMOVE, container_remove, { .id = c.id }), f.e);
	fixture_close(&f);
}

TEST(unknown_and_malformed_commands)
{
	fixture_open(&f);
	CHECK_ERR(RUN(&f, 999, by_name, { STR("x") }), f.e, "unknown command 999");
	CHECK_ERR(fixture_run(&f, CMD_CONTAINER_START, (const struct field[]){ FIELD_END }, "", NULL, NULL), f.e, "No such container");
	for (int i = 1; i < CMD_MAX; i++)
		if (command_name(i)[0])
			CHECK(command_find(i));       /* every number has its function */
	fixture_close(&f);
}

TEST(limits_are_an_operators)
{
	struct account alice = { 0 };
	struct container c = { 0 };

	fixture_open(&f);
	CHECK_ERR(RUN(&f, CMD_ACCOUNT_LIMIT, account_limit, { STR("alice"), { 0, 0, 0, 0, 0, 0 } }), f.e, "only an operator");
	f.operator_ = true;
	REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node, { .id = STR("node1"), .name = STR("n1"), .records = triton_records }), f.e);
	REQUIRE_OK(RUN(&f, CMD_ACCOUNT_LIMIT, account_limit, { STR("alice"), { 1, 5, -1, 0, 0, 0 } }), f.e);
	REQUIRE_OK(RUN(&f, CMD_ACCOUNT_LIMIT, account_limit, { STR("alice"), { -1, 0, 100ll << 30, 0, 0, 0 } }), f.e);
	REQUIRE(fixture_get(&f, STR("a/alice"), account_fields, &alice));
	CHECK(alice.limits.containers == 1 && alice.limits.memory == 0 && alice.limits.disk == 100ll << 30);
	/* A node puts images down with an operator's rights. */
	CHECK_ERR(RUN(&f, CMD_IMAGE_PUT, image_put, { .image = { .id = STR("sha256:1"), .size = 101ll << 30, .layers = { &STR("l"), 1 } } }), f.e, "would store");
	f.operator_ = false;
	REQUIRE_OK(fixture_create(&f, "one", &c), f.e);
	CHECK_ERR(fixture_create(&f, "two", &c), f.e, "its limit is 1");
	CHECK_INT(fixture_count(&f, "c/alice/"), 1);
	fixture_close(&f);
}
