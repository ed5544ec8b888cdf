/* How the client finds its way: relative URLs, proxy settings, name lookup, dead addresses. */
#include "http/client.h"

#include "http/dial.h"
#include "http/resolve.h"
#include "unit/codec/keytool.h"
#include "unit/test.h"

#include <arpa/inet.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <unistd.h>

static struct arena a;
static struct err e;

TEST(references_resolve_as_in_rfc_3986)
{
	static const char *const rows[][2] = {
		{ "g", "a/b/c/g" },       { "/g", "a/g" },
		{ "//g", "g/" },          { "?y", "a/b/c/d;p?y" },
		{ "#s", "a/b/c/d;p?q" },  { ".", "a/b/c/" },
		{ "..", "a/b/" },         { "../../../g", "a/g" },
		{ "g/../h", "a/b/c/h" },  { "g?y/../x", "a/b/c/g?y/../x" },
		{ "./s:1", "a/b/c/s:1" }, { "HTTPS://g/x", "g/x" },
	};
	struct url base;

	REQUIRE_OK(url_parse(&a, STR("http://a/b/c/d;p?q"), &base, &e), e);
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		struct url u = base;

		CHECK_OK(url_resolve(&a, &u, str_of(rows[i][0]), &e), e);
		CHECK_STR(arena_printf(&a, "%.*s%.*s", STR_ARG(u.host), STR_ARG(u.path)),
		          rows[i][1]);
	}
	CHECK_ERR(url_resolve(&a, &base, STR("a b"), &e), e, "escaped");
	CHECK_ERR(url_resolve(&a, &base, STR("file:///x"), &e), e, "not an http");
}

TEST(proxy_settings)
{
	static const char *const direct[] = { "a.test", "x.A.test", "x.b.test", "x.c.test",
		                              "d.test", "10.1.2.3", "fd00::1",  "fd00::2" };
	static const char *const proxied[] = { "xa.test", "b.test", "c.test", "e.test",
		                               "192.0.2.1" };
	struct str list = STR("a.test, .b.test,*.c.test,,d.test:443,e.test:80,10.0.0.0/8,2.1,"
	                      "fd00::1,[fd00::2]:443");
	struct http_proxy p;

	for (size_t i = 0; i < sizeof direct / sizeof *direct; i++)
		CHECK(proxy_is_bypassed(list, str_of(direct[i]), 443));
	for (size_t i = 0; i < sizeof proxied / sizeof *proxied; i++)
		CHECK(!proxy_is_bypassed(list, str_of(proxied[i]), 443));
	CHECK(proxy_is_bypassed(STR("*"), STR("x"), 1));
	REQUIRE_OK(proxy_parse(&a, STR("u:p@s%73@[fd00::1]:3128/"), &p, &e), e);
	CHECK_STR(url_authority(&a, p.host, p.port, 0), "[fd00::1]:3128");
	CHECK_STR(p.authorization, "Proxy-Authorization: Basic dTpwQHNz\r\n");
	CHECK_STR(proxy_redact(&a, STR("u:p://@s@h")), "xxxxx:xxxxx@h");
	CHECK_ERR(proxy_parse(&a, STR("socks5://h"), &p, &e), e, "only http://");
}

static void isolate(void)
{
	if (unshare(CLONE_NEWNET | CLONE_NEWNS))
		SKIP("needs root and namespaces");
	REQUIRE(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	REQUIRE(KEYTOOL("ip", "link", "set", "lo", "up") == 0);
}

static int listen_at(const char *address, uint16_t port, int type)
{
	struct sockaddr_in at = { .sin_family = AF_INET, .sin_port = htons(port) };
	int fd = socket(AF_INET, type, 0);

	at.sin_addr.s_addr = inet_addr(address);
	REQUIRE(bind(fd, (struct sockaddr *)&at, sizeof at) == 0);
	REQUIRE(type != SOCK_STREAM || listen(fd, 0) == 0);
	return fd;
}

TEST(a_silent_address_does_not_hold_up_the_next)
{
	struct str v[] = { STR("127.0.0.1"), STR("127.0.0.2"), STR("127.0.0.3") };

	isolate();
	listen_at("127.0.0.1", 80, SOCK_STREAM);
	listen_at("127.0.0.3", 80, SOCK_STREAM);
	CHECK_OK(dial((struct strs){ v, 1 }, 80, -1, &e), e); /* fills the backlog */
	CHECK_ERR(dial((struct strs){ v, 1 }, 80, 50, &e), e, "timed out");
	CHECK_ERR(dial((struct strs){ v + 1, 1 }, 80, -1, &e), e, "refused");
	CHECK_OK(dial((struct strs){ v, 3 }, 80, -1, &e), e);
}

static void answer_truncated(int udp)
{
	struct sockaddr from;
	socklen_t size = sizeof from;
	unsigned char m[512];
	ssize_t n = recvfrom(udp, m, sizeof m, 0, &from, &size);

	m[2] = 0x83;
	m[3] = 0x80;
	sendto(udp, m, (size_t)n, 0, &from, size);
}

static void answer_in_full(int fd)
{
	static const unsigned char record[] = {
		0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 9, 0, 4, 192, 0, 2, 7
	};
	unsigned char m[512];

	while (recv(fd, m, 2, MSG_WAITALL) == 2 && recv(fd, m + 2, m[1], MSG_WAITALL) > 12) {
		m[4] = 0x81;
		m[5] = 0x80;
		if (m[m[1] - 1] == 1) { /* the question is for type A */
			m[9] = 1;
			memcpy(m + 2 + m[1], record, sizeof record);
			m[1] += sizeof record;
		}
		send(fd, m, m[1] + 2u, 0);
	}
	close(fd);
}

/* Knows minio.lan alone. */
static void answer_with(int fd, unsigned char rcode)
{
	unsigned char m[512];
	ssize_t n = recv(fd, m, 2, MSG_PEEK | MSG_WAITALL) == 2
	                    ? recv(fd, m, m[1] + 2u, MSG_PEEK | MSG_WAITALL)
	                    : 0;

	if (rcode == 3 && memmem(m, (size_t)n, "\5minio\3lan", 11)) {
		answer_in_full(fd);
		return;
	}
	recv(fd, m, (size_t)n, 0);
	m[4] = 0x81;
	m[5] = 0x80 | rcode;
	send(fd, m, (size_t)n, 0);
	close(fd);
}

TEST(a_confined_lookup_tries_other_servers_the_search_list_and_the_last_address)
{
	static const unsigned char rcodes[] = { 2, 5, 3 }; /* SERVFAIL, REFUSED, NXDOMAIN */
	const char *conf = keytool_path(&a, "resolv.conf");
	struct resolver_files files;
	struct pollfd p[3];
	struct strs found;
	pid_t server;

	isolate();
	keytool_write(conf, STR("nameserver 127.0.0.7\nnameserver 127.0.0.8\nnameserver 127.0.0.9\n"
	                        "domain old\nsearch other\tlan # comment\noptions ndots:2\n"));
	if (mount(conf, "/etc/resolv.conf", NULL, MS_BIND, NULL))
		SKIP("there is no /etc/resolv.conf to mount over");
	files = resolver_files_read(&a);
	CHECK_STR(strs_join(&a, &files.search, ' '), "other lan");
	CHECK_INT(files.ndots, 2);
	for (int i = 0; i < 3; i++)
		p[i] = (struct pollfd){ listen_at(files.servers.v[i].p, 53, SOCK_STREAM), POLLIN,
			                0 };
	server = fork();
	REQUIRE(server >= 0);
	while (server == 0) {
		if (poll(p, 3, 20000) <= 0)
			_exit(0);
		for (int i = 0; i < 3; i++)
			if (p[i].revents)
				answer_with(accept(p[i].fd, NULL, NULL), rcodes[i]);
	}
	CHECK_OK(resolve_confined(&a, &files, STR("minio"), &found, &e), e);
	CHECK_STR(strs_join(&a, &found, ' '), "192.0.2.7");
	CHECK_ERR(resolve_confined(&a, &files, STR("minio."), &found, &e), e, "no such host");
	files.servers.n = 2;
	CHECK_OK(resolve_confined(&a, &files, STR("minio"), &found, &e), e);
	CHECK_STR(strs_join(&a, &found, ' '), "192.0.2.7");
	CHECK_ERR(resolve_confined(&a, &files, STR("other"), &found, &e), e, "no name server");
	kill(server, SIGKILL);
}

TEST(a_truncated_answer_is_fetched_over_tcp)
{
	const char *conf = keytool_path(&a, "resolv.conf");
	struct pollfd p[2] = { { .events = POLLIN }, { .events = POLLIN } };
	struct strs found = { 0 };
	pid_t server;

	isolate();
	keytool_write(conf, STR("nameserver 127.0.0.9\n"));
	if (mount(conf, "/etc/resolv.conf", NULL, MS_BIND, NULL))
		SKIP("there is no /etc/resolv.conf to mount over");
	p[0].fd = listen_at("127.0.0.9", 53, SOCK_DGRAM);
	p[1].fd = listen_at("127.0.0.9", 53, SOCK_STREAM);
	server = fork();
	REQUIRE(server >= 0);
	while (server == 0) {
		if (poll(p, 2, 20000) <= 0)
			_exit(0);
		if (p[0].revents)
			answer_truncated(p[0].fd);
		else
			answer_in_full(accept(p[1].fd, NULL, NULL));
	}
	CHECK_OK(resolve_host(&a, STR("registry.test"), &found, &e), e);
	CHECK_STR(strs_join(&a, &found, ' '), "192.0.2.7");
	kill(server, SIGKILL);
}
