/* The authoritative server without the state: zone, responses, flags and sockets. */
#include "dns/listener.h"
#include "dns/respond.h"
#include "dns/wire.h"
#include "unit/test.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

static struct arena a;
static struct zone zone;
static struct err e;

static void fill(uint32_t hosts)
{
	zone_add_apex(&zone, STR("z"), &(struct strs){ &STR("ns.example"), 1 });
	for (uint32_t i = 0; i < hosts; i++) {
		zone_add_address(&zone, arena_printf(&a, "h%u.inst.z", i), 0, ip_of_v4(i));
		zone_add_address(&zone, STR("all.svc.z"), 0, ip_of_v4(i));
	}
}

static struct str query(const char *name, enum dns_type type)
{
	auto_buf b = BUF_INIT(DNS_UDP_MAX);

	buf_add(&b, "\0\7\0\0\0\1\0\0\0\0\0\0", HEADER);
	name_wire(str_of(name), &b);
	put16(&b, type);
	put16(&b, CLASS_IN);
	return arena_str(&a, buf_as_str(&b));
}

static struct str respond(struct str q, struct dns_client client)
{
	auto_buf b = BUF_INIT(1 << 20);

	dns_respond(&zone, q, client, &b);
	return arena_str(&a, buf_as_str(&b));
}

TEST(a_name_keeps_its_highest_rank_in_any_order)
{
	fill(0);
	for (int round = 0; round < 200; round++) {
		struct str name = arena_printf(&a, "s%d.z", round);
		unsigned members[3] = { 0 }, got = 0;

		for (uint64_t n = 1 + test_rand() % 12; n--;) {
			int rank = (int)(test_rand() % 3);
			uint32_t host = (uint32_t)(test_rand() % 8);

			members[rank] |= 1u << host;
			zone_add_address(&zone, name, rank, ip_of_v4(host));
		}
		for (const struct zone_record *r = zone_find(&zone, name)->records; r; r = r->next)
			got += 1u << ip_v4(r->ip);
		CHECK_INT(got, members[members[2] ? 2 : members[1] ? 1 : 0]);
	}
}

TEST(invalid_names_stay_out_of_the_zone)
{
	const char *bad[] = { "*.z",  "a b.z", "a..z", ".z",
		              "a.z.", "a.y",   "",     arena_printf(&a, "%064d.z", 0).p };

	fill(0);
	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
		zone_add_address(&zone, str_of(bad[i]), 0, ip_of_v4(1));
	CHECK_INT(zone.names.n, 1);
}

TEST(a_wildcard_covers_only_what_is_missing_below_its_name)
{
	fill(1);
	zone_add_address(&zone, STR("web.svc.manta.z"), 0, ip_of_v4(8));
	zone_add_wildcard(&zone, STR("manta.z"), ip_of_v4(7));
	CHECK_INT(ip_v4(zone_match(&zone, STR("a.b.manta.z"))->records->ip), 7);
	CHECK_INT(ip_v4(zone_match(&zone, STR("web.svc.manta.z"))->records->ip), 8);
	CHECK(!zone_match(&zone, STR("db.svc.manta.z")) && !zone_match(&zone, STR("other.z")));
}

TEST(reverse_names_round_trip)
{
	for (int i = 0; i < 200; i++) {
		struct cidr host = { { .family = i % 2 ? 4 : 6 }, i % 2 ? 32 : 128 };
		struct ip back;

		for (int k = 0; k < host.bits / 8; k++)
			host.ip.b[k] = (uint8_t)test_rand();
		CHECK(dns_reverse(zone_reverse_name(&a, host), &back) && ip_eq(back, host.ip));
	}
}

TEST(large_responses_need_tcp)
{
	struct dns_client udp = { 0 }, secondary = { .tcp = true, .may_transfer = true };
	size_t records = 0, messages = 0;

	fill(5000);
	CHECK(dns_truncated(respond(query("all.svc.z", DNS_A), udp)));
	CHECK_INT(u16(respond(query("all.svc.z", DNS_A), secondary), 8), ZONE_RRSET_MAX);
	for (struct str m = respond(query("z", DNS_AXFR), secondary); m.n; messages++) {
		records += u16(m, 8);
		m = str_drop(m, 2u + u16(m, 0));
	}
	CHECK_INT(records, 5000 + ZONE_RRSET_MAX + 3);
	CHECK(messages > 2);
	secondary.tcp = false;
	CHECK_INT(u16(respond(query("z", DNS_AXFR), secondary), 2), QR | DNS_REFUSED);
}

TEST(a_throttled_response_is_never_larger_than_its_query)
{
	fill(10);
	for (int i = 0; i < 5000; i++) {
		struct str q = query("all.svc.z", DNS_A);

		((char *)q.p)[test_rand() % q.n] = (char)test_rand();
		q.n -= test_rand() % 2;
		CHECK(respond(q, (struct dns_client){ .throttled = true }).n <= q.n);
	}
}

static int parse(const char *servers, const char *secondaries, struct dns_config *c)
{
	return dns_config_parse(&a, STR("dc.test"), str_of(servers), str_of(secondaries), c, &e);
}

TEST(flags)
{
	struct dns_config c;

	REQUIRE_OK(parse("NS.Example.com., ::1,::1", "192.0.2.1,[::1]:5353", &c), e);
	CHECK_STR(strs_join(&a, &c.servers, ' '), "ns.example.com ::1");
	CHECK(c.nsecondaries == 2 && c.secondaries[0].port == 53 && c.secondaries[1].port == 5353);
	CHECK_ERR(parse("192.0.2.300", "", &c), e, "give an IP address");
	CHECK_ERR(parse("ns.dc.test", "", &c), e, "inside the zone");
	CHECK_ERR(parse("", "192.0.2.1:65536", &c), e, "IP or IP:PORT");
	CHECK_ERR(parse("", "192.0.2.0/24", &c), e, "IP or IP:PORT");
}

static const struct zone *the_zone(struct dns_listener *l, struct str name)
{
	(void)l;
	(void)name;
	return &zone;
}

static struct loop loop;
static struct dns_config config;
static struct dns_listener listener = { .loop = &loop, .config = &config, .zone = the_zone };

static void start(void)
{
	struct sockaddr_in at = { .sin_family = AF_INET,
		                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	int udp = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0);
	int tcp = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);

	fill(1);
	REQUIRE(!bind(udp, (void *)&at, sizeof at) && !bind(tcp, (void *)&at, sizeof at));
	REQUIRE(!listen(tcp, 8) && !loop_init(&loop, &e));
	REQUIRE_OK(dns_listener_start(&listener, udp, tcp, &e), e);
}

static int connect_to(int server, int type)
{
	struct sockaddr_in at;
	socklen_t size = sizeof at;
	int fd = socket(AF_INET, type, 0);

	REQUIRE(!getsockname(server, (void *)&at, &size) && !connect(fd, (void *)&at, size));
	loop_step(&loop, 0, &e);
	return fd;
}

static struct str exchange(int fd, struct str bytes)
{
	static char response[DNS_UDP_MAX];
	ssize_t n;

	send(fd, bytes.p, bytes.n, MSG_NOSIGNAL);
	while ((n = recv(fd, response, sizeof response, MSG_DONTWAIT)) < 0)
		loop_step(&loop, 10, &e);
	return str_make(response, (size_t)n);
}

TEST(a_flood_is_truncated)
{
	struct str q = query("h0.inst.z", DNS_A);
	int fd, full = 0;

	start();
	fd = connect_to(listener.udp.fd, SOCK_DGRAM);
	while (!dns_truncated(exchange(fd, q)))
		REQUIRE(++full < 20 * DNS_RATE_MAX);
	CHECK(full >= DNS_RATE_MAX);
	dns_listener_stop(&listener);
}

TEST(an_answer_does_not_wait_for_the_ack_of_the_previous_one)
{
	int accepted, on = 0;

	start();
	accepted = connect_to(listener.tcp.fd, SOCK_STREAM) + 1;
	while (!listener.nconnections)
		loop_step(&loop, 10, &e);
	REQUIRE(!getsockopt(accepted, IPPROTO_TCP, TCP_NODELAY, &on, &(socklen_t){ sizeof on }));
	CHECK_INT(on, 1);
	dns_listener_stop(&listener);
}

TEST(idle_connections_make_room)
{
	struct str q = query("h0.inst.z", DNS_A);
	int fd = -1;

	start();
	for (int i = 0; i < DNS_CONNECTIONS_MAX + 10; i++)
		fd = connect_to(listener.tcp.fd, SOCK_STREAM);
	for (int i = 0; i < 2; i++) {
		send(fd, (char[]){ 0, (char)q.n }, 2, 0);
		loop_step(&loop, 0, &e);
		CHECK_INT(u16(exchange(fd, q), 8), 1);
	}
	CHECK_INT(listener.nconnections, DNS_CONNECTIONS_MAX);
	CHECK_INT(exchange(fd, STR("\xff\xff")).n, 0); /* too long: closed */
	dns_listener_stop(&listener);
}
