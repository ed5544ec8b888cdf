/* When the leader lets a door order a certificate. No CA is involved: the reports are made up. */
#include "unit/store/fixture.h"

#include "base/clock.h"
#include "codec/crypto/pem.h"
#include "codec/crypto/x509.h"
#include "model/account/tenancy.h"
#include "model/door/door.h"

#include <errno.h>

static struct fixture f;

static void put(const char *key, const struct field *fields, const void *record)
{
	struct txn t;

	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_put(&t, str_of(key), fields, record, &f.e), f.e);
	REQUIRE_OK(txn_commit(&t, (uint64_t)++f.revision, 1, &f.e), f.e);
}

static void enable(const char *acme)
{
	f.from_node = false;
	REQUIRE_OK(RUN(&f, CMD_DOOR_SET, door, { .enabled = true, .acme = str_of(acme) }), f.e);
	f.from_node = true;
}

static void begin(const char *acme)
{
	struct cluster dc = { 0 };

	fixture_open(&f);
	fixture_get(&f, STR("m/cluster"), cluster_fields, &dc);
	dc.records = triton_records;
	put("m/cluster", cluster_fields, &dc);
	f.operator_ = true;
	f.now_ns = 20000 * NS_PER_DAY; /* 2024-10-04 */
	enable(acme);
}

static struct certificate record(struct str name)
{
	struct certificate cert = { 0 };

	fixture_get(&f, certificate_key(&f.a, name), certificate_fields, &cert);
	return cert;
}

static int64_t minutes_until_order(struct str name)
{
	return (record(name).next_order.ns - f.now_ns + NS_PER_SECOND) / NS_PER_MINUTE;
}

static bool order(const char *account, struct str name)
{
	int64_t before = record(name).attempts;

	REQUIRE_OK(RUN(&f, CMD_DOOR_ORDER, door_order, { name, .account = str_of(account) }), f.e);
	return record(name).attempts > before;
}

static void fails(struct str name, const char *error)
{
	REQUIRE_OK(RUN(&f, CMD_DOOR_REPORT, door_report, { .name = name, .error = str_of(error) }),
	           f.e);
}

static bool issue(const char *account, struct str name)
{
	auto_privkey key = { 0 };
	struct x509_spec spec = { .key = &key.pub,
		                  .subject_cn = STR("leaf"),
		                  .issuer_cn = STR("leaf"),
		                  .not_before = f.now_ns / NS_PER_SECOND,
		                  .not_after = (f.now_ns + 90 * NS_PER_DAY) / NS_PER_SECOND,
		                  .dns = { &name, 1 } };
	struct signer by;
	struct str der;

	if (!order(account, name))
		return false;
	privkey_generate_p256(&f.a, &key);
	by = privkey_signer(&key);
	REQUIRE_OK(x509_make(&f.a, &spec, &by, &der, &f.e), f.e);
	REQUIRE_OK(RUN(&f, CMD_DOOR_REPORT, door_report,
	               { .name = name, .chain = pem_encode(&f.a, "CERTIFICATE", der) }),
	           f.e);
	return record(name).chain.n;
}

/* Returns how many of `count` new names below `domain` get a certificate. */
static int issue_many(const char *account, const char *domain, int count)
{
	static int serial;
	int got = 0;

	while (count--)
		got += issue(account, arena_printf(&f.a, "n%d.%s", serial++, domain));
	return got;
}

TEST(accounts_share_what_lets_encrypt_issues_for_a_registered_domain)
{
	begin(ACME_DEFAULT);
	CHECK_INT(issue_many("ann", "ann.apps.firm.co.uk", 20), 20);
	f.now_ns += 20 * NS_PER_HOUR; /* her orders are back, and 3.6 of her certificates */
	CHECK_INT(issue_many("ann", "ann.apps.firm.co.uk", 20), 13);
	CHECK_INT(issue_many("bob", "firm.co.uk", 20), 11);
	CHECK(!order("eve", STR("eve.apps.firm.co.uk")));
	CHECK(str_contains(record(STR("eve.apps.firm.co.uk")).error, "40 new certificates"));
	CHECK_INT(minutes_until_order(STR("eve.apps.firm.co.uk")), 60);
	CHECK_INT(issue_many("bob", "other.co.uk", 1), 1);
	CHECK_INT(issue_many("bob", "firm.uk", 1), 1);
	f.now_ns += 61 * NS_PER_MINUTE;
	CHECK(issue("eve", STR("eve.apps.firm.co.uk")));
	fixture_close(&f);
}

TEST(greedy_accounts_leave_each_other_one_its_share_of_the_doors_domain)
{
	begin(ACME_DEFAULT);
	put(KEY_DOOR, door_fields,
	    &(struct door){ true, .domain = STR("apps.firm.test"), .acme = STR(ACME_DEFAULT) });
	put(KEY_TENANCY, tenancy_fields, &(struct tenancy){ .on = true });
	CHECK_INT(issue_many("ann", "ann.apps.firm.test", 30), 20);
	CHECK_INT(issue_many("bob", "bob.apps.firm.test", 30), 3);
	CHECK_INT(issue_many("eve", "her-own.test", 30), 30);
	for (int day = 0; day < 14; day++) {
		const char *modest = arena_printf(&f.a, "modest%d", day).p;

		f.now_ns += NS_PER_DAY;
		issue_many("ann", "ann.apps.firm.test", 10);
		issue_many("bob", "bob.apps.firm.test", 10);
		CHECK_INT(issue_many(modest, "modest.apps.firm.test", 3), 3);
	}
	fixture_close(&f);
}

TEST(failing_names_of_one_account_do_not_use_up_the_orders_of_all)
{
	int orders = 0;

	begin(ACME_DEFAULT);
	for (int minute = 0; minute < 60; minute += 2, f.now_ns += 2 * NS_PER_MINUTE)
		for (int i = 0; i < 30; i++)
			orders += order("ann", arena_printf(&f.a, "n%d.firm.test", i));
	CHECK(orders > 130 && orders <= 140);
	fixture_close(&f);
}

TEST(another_ca_has_only_the_limit_on_orders)
{
	begin("https://ca.test/dir");
	CHECK_INT(issue_many("ann", "firm.test", 31), 30);
	CHECK_INT(issue_many("bob", "firm.test", 31), 30);
	fixture_close(&f);
}

TEST(names_whose_dns_is_not_switched_yet_spend_one_order_each)
{
	begin(ACME_DEFAULT);
	for (int round = 0; round < 5; round++) {
		for (int i = 0; i < 16; i++) {
			struct str name = arena_printf(&f.a, "early%d.firm.test", i);

			CHECK(order("ann", name));
			fails(name, "no such host");
		}
		enable(ACME_DEFAULT);
	}
	CHECK_INT(issue_many("ann", "firm.test", 20), 14);
	CHECK_INT(issue_many("bob", "firm.test", 30), 26);
	fixture_close(&f);
}

TEST(the_retry_time_of_the_ca_is_kept)
{
	static const struct {
		const char *error;
		int64_t minutes;
	} cases[] = {
		{ "too many certificates, retry after 2024-10-04 03:22:00 UTC: see", 204 },
		{ "too many, retry after 2024-10-04T00:10:00Z", 12 },
		{ "retry after 2001-01-01 00:00:00 UTC", 2 },
		{ "retry after 2200-01-01 00:00:00 UTC", 7 * 24 * 60 },
		{ "retry after ", 2 },
		{ "retry after lunch", 2 },
	};

	begin(ACME_DEFAULT);
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct str name = arena_printf(&f.a, "n%zu.firm.test", i);

		CHECK(order("ann", name));
		fails(name, cases[i].error);
		CHECK_INT(minutes_until_order(name), cases[i].minutes);
	}
	fixture_close(&f);
}

static int64_t longest_pause_minutes(struct str name)
{
	for (int i = 0; i < 12; i++) {
		f.now_ns = record(name).next_order.ns ?: f.now_ns;
		CHECK(order("ann", name));
		fails(name, "timeout");
	}
	return minutes_until_order(name);
}

TEST(a_renewal_that_fails_is_tried_every_four_hours)
{
	begin(ACME_DEFAULT);
	CHECK_INT(longest_pause_minutes(STR("new.firm.test")), 24 * 60);
	CHECK(issue("ann", STR("old.firm.test")));
	CHECK_INT(longest_pause_minutes(STR("old.firm.test")), 4 * 60);
	fixture_close(&f);
}

static void advise(struct str name, struct field_time expires, int64_t in_ns)
{
	struct door_report report = { .subject = ABOUT_RENEWAL,
		                      .name = name,
		                      .expires = expires,
		                      .renew_at.ns = f.now_ns + in_ns };

	REQUIRE_OK(fixture_run(&f, CMD_DOOR_REPORT, door_report_fields, &report, NULL, NULL), f.e);
}

TEST(the_ca_can_advance_a_renewal_and_nothing_else)
{
	struct str name = STR("www.firm.test"), unknown = STR("new.firm.test");
	struct field_time expires;

	begin(ACME_DEFAULT);
	CHECK(issue("ann", name));
	expires = record(name).expires;
	advise(name, expires, 70 * NS_PER_DAY);
	CHECK_INT(minutes_until_order(name), 60 * 24 * 60);
	advise(name, expires, NS_PER_HOUR);
	CHECK_INT(minutes_until_order(name), 60);
	CHECK(!order("ann", name));
	advise(name, expires, -NS_PER_DAY); /* revoked: due, but not overdue */
	CHECK_INT(minutes_until_order(name), 0);

	CHECK(order("ann", name));
	fails(name, "timeout");
	advise(name, expires, -NS_PER_DAY);
	CHECK_INT(minutes_until_order(name), 2);

	f.now_ns += NS_PER_HOUR;
	CHECK(issue("ann", name));
	advise(name, expires, -NS_PER_DAY); /* from a door that had not seen the new one */
	CHECK_INT(minutes_until_order(name), 60 * 24 * 60);

	advise(unknown, (struct field_time){ 0 }, -NS_PER_DAY);
	CHECK(!record(unknown).name.n);
	fixture_close(&f);
}

TEST(renewals_on_request_are_limited_like_orders)
{
	struct str name = STR("www.firm.test");
	int renewed = 0;

	begin(ACME_DEFAULT);
	CHECK(issue("alice", name));
	CHECK(!order("alice", name));
	for (; renewed < 99 && RUN(&f, CMD_DOOR_RENEW, door_order, { .name = name }) == 0;
	     renewed++)
		CHECK(issue("alice", name));
	CHECK_INT(renewed, 29);
	CHECK_INT(f.e.code, EPERM);
	CHECK(strstr(f.e.msg, "the next order is at 2024-10-04 01:0"));
	CHECK(!order("alice", STR("new.firm.test")) && record(STR("new.firm.test")).limited);
	CHECK_INT(issue_many("bob", "firm.test", 30), 30); /* renewals are no new certificates */
	fixture_close(&f);
}

static void reached(struct str name)
{
	REQUIRE_OK(RUN(&f, CMD_DOOR_REPORT, door_report, { ABOUT_REACHED, .name = name }), f.e);
}

static void retry(struct str name)
{
	REQUIRE_OK(RUN(&f, CMD_DOOR_RENEW, door_order, { name, .retry = true }), f.e);
}

/* The CA is a bucket of five failures, counted in minutes. It refuses the name for ever. */
TEST(a_late_record_is_tried_at_once_and_no_retry_exceeds_the_cas_limit)
{
	begin(ACME_DEFAULT);
	for (int record_minute = 1; record_minute < 100; record_minute += 7) {
		struct str name = arena_printf(&f.a, "late%d.firm.test", record_minute);
		int credit = 60;

		f.now_ns += NS_PER_DAY;
		for (int minute = 0; minute < 120; minute++, f.now_ns += NS_PER_MINUTE) {
			credit += credit < 60;
			if (record_minute % 2)
				retry(name);
			if (minute >= record_minute)
				reached(name);
			if (!order("ann", name)) {
				CHECK(minute != record_minute);
				continue;
			}
			CHECK((credit -= 12) >= 0);
			fails(name, "refused");
		}
	}
	fixture_close(&f);
}

TEST(nothing_hastens_a_good_certificate_or_one_that_the_ca_has_put_off)
{
	struct str good = STR("good.firm.test"), limited = STR("limited.firm.test");

	begin(ACME_DEFAULT);
	CHECK(issue("ann", good) && order("ann", limited));
	fails(limited, "too many, retry after 2024-10-05 00:00:00 UTC");
	for (int i = 0; i < 2; i++) {
		struct str name = i ? good : limited;

		reached(name);
		retry(name);
		CHECK(!order("ann", name));
	}
	fixture_close(&f);
}

static int name_set(const char *name, const char *address)
{
	return RUN(&f, CMD_DOOR_SET, door,
	           { .enabled = true, .dns_name = str_of(name), .address = str_of(address) });
}

static int domain_add(const char *domain)
{
	return RUN(&f, CMD_DOMAIN_CHANGE, domain_change, { STR("ann"), .domain = str_of(domain) });
}

TEST(the_doors_name_hides_no_domain)
{
	begin(ACME_DEFAULT);
	f.from_node = false;
	put("a/ann", account_fields, &(struct account){ .login = STR("ann") });
	REQUIRE_OK(domain_add("shop.example.com"), f.e);
	CHECK_ERR(name_set("shop.example.com", ""), f.e, "would hide the sites");
	CHECK_ERR(name_set("door.example.com", "192.0.2.1"), f.e, "floating address");
	REQUIRE_OK(name_set("door.example.com", ""), f.e);
	CHECK_ERR(domain_add("a.door.example.com"), f.e, "would hide the sites");
}

static int domain_give(const char *account, const char *domain)
{
	return RUN(&f, CMD_DOMAIN_CHANGE, domain_change,
	           { str_of(account), .domain = str_of(domain) });
}

TEST(a_name_below_a_domain_goes_to_another_account_unless_it_is_served)
{
	struct str names[] = { STR("*.shop.test"), STR("*.old.shop.test") },
		   alias = STR("www.shop.test");

	begin(ACME_DEFAULT);
	f.from_node = false;
	put("a/ann", account_fields, &(struct account){ .login = STR("ann") });
	put("backend/1", door_backend_fields,
	    &(struct door_backend){
		    .account = STR("ann"),
		    .route = { .names = { names, 2 }, .redirects = { &alias, 1 } } });
	REQUIRE_OK(domain_give("ann", "shop.test"), f.e);
	CHECK_ERR(domain_give("alice", "shop.test"), f.e, "a domain of account ann");
	CHECK_OK(domain_give("ann", "a.other.test"), f.e);
	CHECK_ERR(domain_give("alice", "other.test"), f.e, "a domain of account ann");
	CHECK_ERR(domain_give("alice", "www.shop.test"), f.e, "ann serves www.shop.test");
	CHECK_ERR(domain_give("alice", "old.shop.test"), f.e, "ann serves *.old.shop.test");
	CHECK_OK(domain_give("alice", "staging.shop.test"), f.e);
	CHECK_OK(domain_give("ann", "shop.test"), f.e);
	CHECK_ERR(domain_give("ann", "staging.shop.test"), f.e, "a domain of account alice");
	fixture_close(&f);
}
