/* From plans to HAProxy's commands. */
#include "door/sites.h"

#include "codec/crypto/pem.h"
#include "codec/crypto/x509.h"
#include "unit/test.h"

#include <errno.h>

#define POOL " pool-max-conn -1 pool-purge-delay 5s"

static struct arena arena;
static struct sites sites;
static struct strs sent;
static struct strs edits; /* of maps, with the first line of their payload */
static const char *stats = "";
static struct pairs sessions; /* an id, or "" for the list -> what HAProxy shows */

static int haproxy(struct arena *a, struct str command, struct str *reply, struct err *e)
{
	struct str line, rest;

	(void)a, (void)e;
	str_cut(command, '\n', &line, &rest);
	*reply = STR("");
	if (str_starts(line, STR("show stat"))) {
		*reply = str_of(stats);
		return 0;
	}
	if (str_starts(line, STR("show sess"))) {
		*reply = pairs_value(&sessions,
		                     arena_cstr(&arena, str_drop(line, sizeof "show sess")));
		return 0;
	}
	if (str_contains(line, " map ")) {
		str_cut(rest, '\n', &rest, &command);
		strs_add(&arena, &edits,
		         arena_printf(&arena, "%.*s%.*s", STR_ARG(line), STR_ARG(rest)));
		*reply = str_starts(line, STR("prepare")) ? STR("New version created: 1\n")
		                                          : STR("");
		return 0;
	}
	strs_add(&arena, &sent, arena_str(&arena, line));
	if (str_find_str(line, STR(" ssl ")) >= 0 || str_starts(line, STR("add server")) ||
	    str_starts(line, STR("del server")))
		*reply = STR("registered Transaction Success deleted");
	return 0;
}

static struct str commands(void)
{
	struct str all = strs_join(&arena, &sent, ';');

	sent = (struct strs){ 0 };
	return all;
}

static struct str apply(struct door_site site, struct sites_news *news)
{
	struct door_plan plan = { .sites = { &site, site.host.n != 0 } };
	struct sites_news unread = { 0 };
	struct err e;

	sites.run = haproxy;
	CHECK_OK(sites_apply(&sites, &arena, &plan, 0, news ?: &unread, &e), e);
	return commands();
}

static struct str drain(int64_t now_ms)
{
	struct strs draining = { 0 };
	struct err e;

	CHECK_OK(sites_drain(&sites, &arena, now_ms, &draining, &e), e);
	return strs_join(&arena, &draining, ' ');
}

static struct str pem_for(struct str name)
{
	auto_privkey key = { 0 };
	auto_buf out = BUF_INIT(4096);
	struct signer signer;
	struct str der;
	struct err e;

	privkey_generate_p256(&arena, &key);
	signer = privkey_signer(&key);
	REQUIRE_OK(x509_make(&arena,
	                     &(struct x509_spec){ .key = &key.pub,
	                                          .subject_cn = name,
	                                          .issuer_cn = name,
	                                          .not_after = 1,
	                                          .dns = { &name, 1 } },
	                     &signer, &der, &e),
	           e);
	buf_puts(&out, "a comment\n\nshutdown frontend https\n");
	REQUIRE_OK(privkey_ec_pem(&key, &out, &e), e);
	buf_str(&out, pem_encode(&arena, "CERTIFICATE", der));
	return arena_str(&arena, buf_as_str(&out));
}

static void sites_release(struct sites *s)
{
	for (struct site *site = s->slots; site < s->slots + DOOR_NAMES_MAX; site++) {
		buf_wipe(&site->pem);
		buf_wipe(&site->users);
		buf_release(&site->allow);
		for (int i = 0; i < DOOR_MAPS; i++)
			buf_release(&site->lines[i]);
		free(site->servers);
	}
	buf_release(&s->proxies_map);
	memset(s, 0, sizeof *s);
}

static void finish(void)
{
	sites_release(&sites);
	arena_release(&arena);
}

TEST(a_new_server_comes_before_the_old_one_goes_and_that_drains)
{
	struct door_server old = { .port = 2000 }, new = { 2001, .h2c = true };
	struct door_site site = { .host = STR("a.test"), .servers = { &old, 1 } };

	CHECK_STR(apply(site, NULL),
	          "add server b0/s2000 " DOOR_BACKENDS_IP ":2000" POOL ";enable server b0/s2000");
	CHECK_STR(apply(site, NULL), "");
	CHECK_INT(edits.n, 2);
	site.servers.v = &new;
	CHECK_STR(apply(site, NULL),
	          "add server b0/s2001 " DOOR_BACKENDS_IP ":2001 proto h2" POOL ";"
	          "enable server b0/s2001;disable server b0/s2000");
	stats = "# pxname,svname,qcur,qmax,scur\nb0,s2001,0,0,0,9\nb0,s2000,0,0,2,9\n";
	CHECK_STR(drain(60000), "2000");
	stats = "# pxname,svname,qcur,qmax,scur\nb0,s2001,0,0,5,9\nb0,s2000,0,0,0,9\n";
	CHECK_STR(drain(1), "");
	CHECK_STR(commands(), "");
	drain(60000);
	CHECK_STR(commands(), "del server b0/s2000");
	CHECK_STR(apply((struct door_site){ 0 }, NULL), "disable server b0/s2001");
	CHECK_INT(edits.n, 4);
	finish();
}

static struct str swept(int64_t now_ms)
{
	while (sites_streams_close(&sites, now_ms))
		;
	return commands();
}

TEST(only_the_streams_of_the_server_that_a_plan_names_are_closed)
{
	struct door_server task = { .port = 2000 };
	struct door_streams_end end = { 2000, 7 };
	struct door_site site = { .host = STR("a.test"), .servers = { &task, 1 }, .holds = true };
	const struct str stream =
		STR(" backend=b0 (id=7)\n server=s2000 (id=1)\n task nice=1 calls");

	pairs_add(&arena, &sessions, STR(""),
	          STR("0x1: proto=tcpv4 fe=door be=b0 srv=s2000 ts=00 age=9s calls=3\n"
	              "0x2: proto=tcpv4 fe=door be=b0 srv=s2000 ts=00 age=9s calls=3\n"
	              "0x3: proto=tcpv4 fe=door be=b0 srv=s2000 ts=00 age=0s calls=3\n"
	              "0x4: proto=tcpv4 fe=door be=b0 srv=s20001 ts=00 age=9s calls=3\n"
	              "0x5: proto=tcpv4 fe=door be=b0 srv=s2000 ts=00 age=9s calls=3\n"
	              "0x6: proto=unix_stream fe=GLOBAL be=<NONE> srv=<none> age=9s\nbe=\n"));
	pairs_add(&arena, &sessions, STR("0x1"), stream);
	pairs_add(&arena, &sessions, STR("0x2"),
	          STR(" backend=b0 \n server=s2000 \n nice=0 calls"));
	pairs_add(&arena, &sessions, STR("0x3"), stream);
	pairs_add(&arena, &sessions, STR("0x4"), stream);
	pairs_add(&arena, &sessions, STR("0x5"),
	          STR(" backend=b1 \n server=s2000 \n nice=1 calls"));
	apply(site, NULL);
	CHECK_STR(swept(0), "");

	site.streams_ends = (typeof(site.streams_ends)){ &end, 1 };
	apply(site, NULL);
	CHECK_STR(swept(0), "shutdown session 0x1");
	apply(site, NULL);
	CHECK_STR(swept(60000), "");

	site.servers.n = 0;
	end.serial++;
	apply(site, NULL);
	CHECK_STR(swept(0), "shutdown session 0x1");
	CHECK_STR(swept(100), "");
	CHECK_STR(swept(1000), "shutdown session 0x1");
	drain(1000);
	CHECK_STR(swept(60000), "");
	finish();
}

TEST(a_site_without_tasks_holds_requests_and_a_burst_is_no_load)
{
	struct door_server task = { .port = 2000 };
	struct door_site site = { .host = STR("a.test"), .holds = true, .measured = true };
	struct err e;

	CHECK_STR(apply(site, NULL), "add server b0/s-1 127.1.0.1:81" POOL ";enable server b0/s-1");
	CHECK_INT(sites_measure(&sites, &arena, 0, &e), 0);
	CHECK(sites_wake(&sites, ip_of_v4(0x7f010001), 0));
	stats = "# pxname\nb0,BACKEND,0,0,50,50,0,50\n";
	sites_measure(&sites, &arena, 1000, &e);
	site.servers = (typeof(site.servers)){ &task, 1 };
	CHECK(str_ends(apply(site, NULL), STR("enable server b0/s2000;disable server b0/s-1")));
	sites_measure(&sites, &arena, 2000, &e);
	CHECK_STR(sites_open_requests(&sites, &arena, 2000).v[0].val, "0");
	sites_measure(&sites, &arena, 3000, &e);
	CHECK_STR(sites_open_requests(&sites, &arena, 3000).v[0].val, "50");
	CHECK_INT(sites_open_requests(&sites, &arena, 60000).n, 0);
	finish();
}

static struct str map_edits(void)
{
	struct str all = strs_join(&arena, &edits, ';');

	edits = (struct strs){ 0 };
	return all;
}

static struct strs change(struct door_site *v, size_t n, struct str gone)
{
	struct door_plan plan = { .sites = { v, n },
		                  .changes = true,
		                  .gone = { &gone, gone.n != 0 } };
	struct sites_news news = { 0 };
	struct err e;

	sites.run = haproxy;
	CHECK_OK(sites_apply(&sites, &arena, &plan, 0, &news, &e), e);
	return news.homeless;
}

static void fill(size_t count, struct door_server *server)
{
	for (size_t i = 0; i < count; i++)
		change(&(struct door_site){ .host = arena_printf(&arena, "h%zu.test", i),
		                            .servers = { server, 1 } },
		       1, STR_NONE);
	commands();
	map_edits();
}

#define ROUTES " " DOOR_DIR "/routes.map "

TEST(a_change_costs_its_own_commands_and_an_allow_list_outlasts_its_route)
{
	struct door_site a = { .host = STR("a.test"), .options.allow = STR("10.0.0.0/8") };

	fill(100, &(struct door_server){ .port = 2000 });
	change(&a, 1, STR_NONE);
	CHECK(str_ends(map_edits(), STR("allow.map <<1/8/0a 1;add map" ROUTES
	                                "<<a.test/ b100||a.test|+allow|/||0|1")));
	a.options.allow = STR("11.0.0.0/8");
	change(&a, 1, STR_NONE);
	CHECK_STR(map_edits(), "add map " DOOR_DIR "/allow.map <<2/8/0b 1;"
	                       "set map" ROUTES "a.test/ b100||a.test|+allow|/||0|2");
	a.options.allow = STR_NONE;
	change(&a, 1, STR_NONE);
	CHECK_STR(map_edits(), "set map" ROUTES "a.test/ b100||a.test||/||0|0");
	change(NULL, 0, a.host);
	CHECK(str_ends(map_edits(), STR(";del map" ROUTES "a.test/")));
	CHECK_STR(commands(), "");
	CHECK_INT(sites_hosts(&sites, &arena).n, 100);
	finish();
}

TEST(former_allow_lists_go_once_they_are_most_of_the_map)
{
	struct door_site a = { .host = STR("a.test") };
	int replaced = 0;

	for (int i = 0; i < 2000; i++) {
		a.options.allow = arena_printf(&arena, "10.%d.0.0/17", i % 2);
		change(&a, 1, STR_NONE);
		replaced += str_contains(map_edits(), "commit map");
	}
	CHECK(replaced >= 1 && replaced <= 5);
	finish();
}

TEST(a_slot_gets_its_next_site_only_when_no_request_is_left_in_it)
{
	struct door_server next = { .port = 2001 };
	struct door_site site = { .host = STR("next.test"), .servers = { &next, 1 } };

	fill(DOOR_NAMES_MAX, &(struct door_server){ .port = 2000 });
	stats = "# pxname\nb7,BACKEND,0,0,1,1,0,1\n";
	CHECK_INT(change(&site, 1, STR("h7.test")).n, 1);
	CHECK_STR(commands(), "disable server b7/s2000;shutdown sessions server b7/s2000");
	stats = "# pxname\nb7,BACKEND,0,0,0,1,0,1\n";
	CHECK_INT(change(&site, 1, STR_NONE).n, 0);
	CHECK(str_ends(commands(), STR("enable server b7/s2001")));
	finish();
}

TEST(a_bad_secret_is_reported_and_leaves_the_old_certificate)
{
	struct door_site site = { .host = STR("a.b.test"),
		                  .version = STR("1"),
		                  .pem = pem_for(STR("*.b.test")),
		                  .from_secret = true };
	struct sites_news news = { 0 };

	CHECK(str_ends(apply(site, &news), STR("add ssl crt-list " DOOR_CRT_LIST " <<")));
	site.pem = pem_for(STR("other.test"));
	CHECK_STR(apply(site, &news), "");
	site.pem = STR("hunter2");
	CHECK_STR(apply(site, &news), "");
	REQUIRE(news.reports.n == 3);
	CHECK_STR(news.reports.v[0].error, "");
	CHECK_STR(news.reports.v[1].error, "it has no certificate for a.b.test");
	CHECK(str_starts(news.reports.v[2].error, STR("it must hold")));
	CHECK(sites.slots[0].listed);
	finish();
}

TEST(no_text_of_a_secret_or_a_name_becomes_a_command)
{
	auto_buf out = BUF_INIT(DOOR_PEM_MAX);
	struct err e;

	REQUIRE_OK(site_pem_clean(&arena, STR("a.test"), pem_for(STR("a.test")), &out, &e), e);
	CHECK(str_starts(buf_as_str(&out), STR("-----BEGIN CERTIFICATE")));
	CHECK(str_find_str(buf_as_str(&out), STR("shutdown")) < 0 &&
	      str_find_str(buf_as_str(&out), STR("\n\n")) < 0);
	CHECK_STR(apply((struct door_site){ .host = STR("a.test;shutdown frontend https") }, NULL),
	          "");
	finish();
}

TEST(a_wildcard_comes_after_the_names_below_it_and_goes_before_them)
{
	struct door_site both[] = { { .host = STR("*.a.test"),
		                      .options.path = STR("/a/long/path") },
		                    { .host = STR("b.a.test") } };

	map_edits();
	change(both, 2, STR_NONE);
	CHECK(str_ends(map_edits(), STR("add map" ROUTES "<<b.a.test/ b1||b.a.test||/||0|0")));
	apply((struct door_site){ 0 }, NULL);
	CHECK(str_ends(map_edits(), STR("del map" ROUTES "b.a.test/")));
	finish();
}

TEST(the_exclusions_of_a_wildcard_come_before_it_and_go_after_it)
{
	struct str name = STR("b.a.test");
	struct door_site both[] = {
		{ .host = STR("*.a.test"), .excluded = { &name, 1 } },
		{ .host = STR("*.a.test"), .options.path = STR("/p"), .excluded = { &name, 1 } },
	};
	struct str edits;

	map_edits();
	change(both, 2, STR_NONE);
	edits = map_edits();
	CHECK(str_contains(edits, "add map" ROUTES "<<!b.a.test/ none"));
	CHECK_INT(str_rfind(edits, '!'), str_find(edits, '!'));
	apply((struct door_site){ 0 }, NULL);
	CHECK(str_ends(map_edits(), STR("del map" ROUTES "!b.a.test/")));
	name = STR("b.a.test/ b1\n");
	CHECK(!door_site_is_valid(both));
	finish();
}

TEST(only_a_change_of_the_trusted_proxies_reaches_haproxy)
{
	struct door_plan plan = { .proxies = STR("192.0.2.9/24,;show map,2001:db8::1") };
	struct sites_news news = { 0 };
	struct err e;

	sites.run = haproxy;
	map_edits();
	CHECK_OK(sites_apply(&sites, &arena, &plan, 0, &news, &e), e);
	CHECK_STR(buf_as_str(&sites.proxies_map), "192.0.2.0/24 1\n2001:db8::1/128 1\n");
	CHECK(str_contains(map_edits(), "commit map"));
	CHECK_OK(sites_apply(&sites, &arena, &plan, 0, &news, &e), e);
	CHECK_STR(map_edits(), "");
	plan.proxies = STR_NONE;
	CHECK_OK(sites_apply(&sites, &arena, &plan, 0, &news, &e), e);
	CHECK(str_contains(map_edits(), "commit map") && !sites.proxies_map.n);
	finish();
}
