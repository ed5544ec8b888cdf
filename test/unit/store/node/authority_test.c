/* The commands of a rotation, and what they let be sealed for which key. */
#include "store/sealed.h"
#include "unit/store/fixture.h"

#include "base/version.h"
#include "model/account/sealed_credential.h"
#include "model/container/initial_files.h"
#include "model/door/door.h"
#include "model/service/secret.h"

#include <errno.h>

static struct fixture f;
static struct secrets_key former, present;

static void key_new(struct secrets_key *out)
{
	auto_privkey ca = { 0 };

	privkey_generate_p256(&f.a, &ca);
	secrets_key_derive(&f.a, &ca, out);
}

static void put(const char *key, const struct field *fields, const void *record)
{
	struct txn t;

	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_put(&t, str_of(key), fields, record, &f.e), f.e);
	REQUIRE_OK(txn_commit(&t, (uint64_t)++f.revision, 1, &f.e), f.e);
}

static void begin(void)
{
	struct cluster dc = { 0 };

	fixture_open(&f);
	fixture_get(&f, STR("m/cluster"), cluster_fields, &dc);
	dc.records = triton_records;
	put("m/cluster", cluster_fields, &dc);
	f.operator_ = true;
	key_new(&former);
	key_new(&present);
}

static void end(void)
{
	secrets_key_wipe(&former);
	secrets_key_wipe(&present);
	fixture_close(&f);
}

static struct str sealed_for(const struct secrets_key *k)
{
	struct str out;

	REQUIRE_OK(secret_seal(&f.a, &k->sealer, STR("plain"), &out, &f.e), f.e);
	return out;
}

static struct str fingerprint_for(const struct secrets_key *k)
{
	return secret_fingerprint_with_id(&f.a, &k->sealer, STR("scope"), STR("plain"));
}

static int secret_create(const char *name, const struct secrets_key *k, bool is_config)
{
	return RUN(&f, CMD_SECRET_PUT, secret_put,
	           { .name = str_of(name),
	             .is_config = is_config,
	             .bytes = is_config ? sealed_for(&former) : sealed_for(k),
	             .fingerprint = fingerprint_for(k) });
}

static int rotate(const char *from, const char *to, int number, const char *manager)
{
	struct pair keys = { str_of(manager), STR("sealed") };

	return RUN(&f, CMD_AUTHORITY_ROTATE, authority_rotation,
	           { str_of(from),
	             str_of(to),
	             sealer_key_id(&f.a, &present.sealer),
	             STR("pem"),
	             number,
	             { &keys, 1 } });
}

static int finish(const char *fingerprint)
{
	return RUN(&f, CMD_AUTHORITY_FINISH, authority_named,
	           { .fingerprint = str_of(fingerprint) });
}

/* The first record that is left. Its key is empty if there is none. */
static struct resealing next_resealing(void)
{
	struct str id = sealer_key_id(&f.a, &present.sealer);
	struct resealing out = { 0 };
	struct strs keys = { 0 };
	struct sealed_record it;
	struct txn t;
	struct sealed_source from = { .txn = &t };

	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	if (sealed_records_stale(from, &f.a, id, 1, &keys, &f.e) > 0 &&
	    sealed_record_stale(from, &f.a, keys.v[0], id, &it, &f.e) == 1)
		out = (struct resealing){ keys.v[0], str_head(*it.value, RESEALING_WAS_BYTES),
			                  it.is_fingerprint ? fingerprint_for(&present)
			                                    : sealed_for(&present) };
	txn_abort(&t);
	return out;
}

static int reseal(struct resealing q)
{
	return fixture_run(&f, CMD_AUTHORITY_RESEAL, resealing_fields, &q, NULL, NULL);
}

TEST(it_ends_only_when_every_kind_of_record_is_sealed_again)
{
	struct str old;
	int count = 0;

	begin();
	old = sealed_for(&former);
	REQUIRE_OK(secret_create("secret", &former, false), f.e);
	REQUIRE_OK(secret_create("config", &former, true), f.e); /* its bytes only look sealed */
	put("f/alice/c/a/0", initial_chunk_fields,
	    &(struct initial_chunk){ .data = old, .sealed = true });
	put("f/alice/c/b/0", initial_chunk_fields, &(struct initial_chunk){ .data = old });
	put(KEY_ACCESSKEY "/alice/1", accesskey_fields, &(struct accesskey){ .sealed = old });
	put(KEY_BUCKET "/1", bucket_fields, &(struct bucket){ .sealed = old });
	put(KEY_DOOR, door_fields, &(struct door){ .account_key = old });
	put(KEY_ACME_BINDING, sealed_credential_fields,
	    &(struct sealed_credential){ .sealed = old });
	put(KEY_CERTIFICATE "/a.test", certificate_fields, &(struct certificate){ .key = old });
	put(KEY_CERTIFICATE "/b.test", certificate_fields, &(struct certificate){ .attempts = 1 });
	REQUIRE_OK(rotate("one", "two", 2, "node1"), f.e);
	for (struct resealing q; count < 20 && (q = next_resealing()).key.n; count++) {
		CHECK_INT(finish("two"), -1);
		CHECK_INT(f.e.code, EBUSY);
		REQUIRE_OK(reseal(q), f.e);
	}
	CHECK_INT(count, 9);
	CHECK_INT(finish("one"), -1);
	CHECK_INT(finish("two"), 0);
	CHECK_INT(finish("two"), 0);
	end();
}

TEST(a_value_that_was_set_meanwhile_is_not_overwritten)
{
	struct bucket newer = { 0 }, got = { 0 };
	struct resealing q;

	begin();
	put(KEY_BUCKET "/1", bucket_fields, &(struct bucket){ .sealed = sealed_for(&former) });
	REQUIRE_OK(rotate("one", "two", 2, "node1"), f.e);
	q = next_resealing();
	newer.sealed = sealed_for(&former);
	put(KEY_BUCKET "/1", bucket_fields, &newer);
	REQUIRE_OK(reseal(q), f.e);
	CHECK(fixture_get(&f, q.key, bucket_fields, &got) && str_eq(got.sealed, newer.sealed));
	end();
}

TEST(nothing_is_stored_for_a_retired_key)
{
	auto_secrets_key oldest = { 0 };

	begin();
	REQUIRE_OK(rotate("one", "two", 2, "node1"), f.e);
	REQUIRE_OK(finish("two"), f.e);
	CHECK_INT(secret_create("late", &former, false), -1);
	CHECK_INT(f.e.code, EAGAIN);
	CHECK_INT(fixture_count(&f, KEY_SECRET_DATA "/"), 0);
	CHECK_INT(secret_create("late", &present, false), 0);
	CHECK_INT(secret_create("config", &present, true), 0);

	oldest = former; /* of a node that returns during the next rotation */
	former = present;
	key_new(&present);
	REQUIRE_OK(rotate("two", "three", 3, "node1"), f.e);
	CHECK_INT(secret_create("a", &oldest, false), -1);
	CHECK_INT(secret_create("b", &former, false), 0);
	CHECK_INT(secret_create("c", &present, false), 0);
	end();
}

TEST(rotations_go_in_order_and_keys_only_to_managers)
{
	struct authority now = { 0 };

	begin();
	put("d/node2", node_fields, &(struct node){ .id = STR("node2"), .worker = true });
	put("T/token", join_token_fields, &(struct join_token){ .hash = STR("token") });
	CHECK_INT(rotate("one", "two", 2, "node2"), -1);
	CHECK_INT(rotate("one", "two", 2, "removed"), -1);
	f.operator_ = false;
	CHECK_INT(rotate("one", "two", 2, "node1"), -1);
	f.operator_ = true;
	CHECK_INT(rotate("one", "two", 2, "node1"), 0);
	CHECK_INT(fixture_count(&f, "T/"), 0);
	CHECK_INT(rotate("one", "rival", 2, "node1"), 0);
	CHECK_INT(rotate("two", "three", 3, "node1"), -1);
	CHECK_INT(finish("two"), 0);
	CHECK_INT(rotate("rival", "three", 3, "node1"), -1);
	CHECK_INT(rotate("two", "three", 3, "node1"), 0);
	CHECK(fixture_get(&f, STR(KEY_AUTHORITY), authority_fields, &now));
	CHECK_STR(strs_join(&f.a, &now.former, ','), "two,one");
	end();
}

TEST(a_value_opens_with_the_key_that_it_names_and_a_bare_one_with_either)
{
	struct secrets_key both;
	struct str bare, plain;

	begin();
	both = present;
	both.former = former.key;
	both.has_former = true;
	REQUIRE_OK(seal(&f.a, former.key.pub.q, STR("plain"), &bare, &f.e), f.e);
	CHECK_INT(sealed_size(bare), 5);
	CHECK_INT(sealed_size(sealed_for(&former)), 5);
	CHECK_INT(secret_open(&f.a, &both, bare, &plain, &f.e), 0);
	CHECK_INT(secret_open(&f.a, &both, sealed_for(&former), &plain, &f.e), 0);
	CHECK_INT(secret_open(&f.a, &both, sealed_for(&present), &plain, &f.e), 0);
	CHECK_STR(plain, "plain");
	CHECK_INT(secret_open(&f.a, &present, sealed_for(&former), &plain, &f.e), -1);
	CHECK_INT(f.e.code, EAGAIN);
	CHECK_INT(
		secret_open(&f.a, &both, sealed_relabel(&f.a, &present.sealer, bare), &plain, &f.e),
		-1);
	CHECK_INT(f.e.code, EBADMSG);
	end();
}
