#include "runtime/sockets.h"

#include "unit/test.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

static const char lists[] =
	"protocol  size sockets  memory press maxhdr  slab module     cl co di\n"
	"PACKET    1664      2      -1   NI       0   no   kernel      n  n  n\n"
	"MPTCP     2000      1       0   no       0   yes  kernel      y  y  y\n"
	"UNIX-STREAM 1088     10      -1   NI       0   yes  kernel      y  n  n\n"
	"UNIX      1088      5      -1   NI       0   yes  kernel      y  n  n\n"
	"RAW       1216      4      -1   NI       0   yes  kernel      y  y  y\n"
	"UDP-Lite  1152      1      30   NI       0   yes  kernel      y  y  y\n"
	"TCP       2496    100       0   no     192   yes  kernel      y  y  y\n"
	"NETLINK   1096      3      -1   NI       0   no   kernel      n  n  n\n";

TEST(what_is_in_no_list_is_counted)
{
	struct socket_census c;

	REQUIRE(socket_census_parse(STR("sockets: used 130\nTCP: inuse 100\n"), str_of(lists), &c));
	CHECK(c.netlink == 3 && c.packet == 2 && c.unlisted == 10);
	REQUIRE(socket_census_parse(STR("sockets: used 7\n"), str_of(lists), &c)); /* read a moment earlier */
	CHECK_INT(c.unlisted, 0);
	CHECK(!socket_census_parse(STR(""), str_of(lists), &c));
	CHECK(!socket_census_parse(STR("sockets: used 7\n"), STR("protocol\n"), &c));
	CHECK(!socket_census_parse(STR("sockets: used 7\n"), STR("NETLINK 1096 many\n"), &c));
}

/* --- a /proc of the test's own: process 1 has the network, and the others are threads that ask --- */

static struct sockets k;
static int proc;

static void put(int tid, const char *name, const char *format, int n)
{
	char path[64];
	int fd;

	snprintf(path, sizeof path, "%d", tid);
	mkdirat(proc, path, 0755);
	snprintf(path, sizeof path, "%d/%s", tid, name);
	fd = openat(proc, path, O_WRONLY | O_CREAT | O_TRUNC, 0644);
	REQUIRE(dprintf(fd, format, n) > 0);
	close(fd);
}

static void there_are(int netlink, int unlisted)
{
	put(1, "net/sockstat", "sockets: used %d\n", netlink + unlisted);
	put(1, "net/protocols", "NETLINK 1096 %d -1\n", netlink);
}

static void thread_is(int tid, char state)
{
	put(tid, "stat", "7 (a) S (b) %c 1 1", state);
}

static int ask(int tid, int family)
{
	struct seccomp_call c = { .tid = tid, .family = family, .type = SOCK_RAW };

	if (sockets_grant(&k, &c) == 0)
		return 0;
	sockets_count(&k, proc, 1, 100 * k.queue);
	return sockets_grant(&k, &c);
}

static void room_for_100(void)
{
	proc = open(test_dir(), O_PATH | O_DIRECTORY);
	mkdirat(proc, "1", 0755);
	mkdirat(proc, "1/net", 0755);
	there_are(0, 0);
	sockets_count(&k, proc, 1, 0);
	REQUIRE(k.queue > 0);
	sockets_count(&k, proc, 1, 100 * k.queue);
}

TEST(closed_sockets_make_room)
{
	room_for_100();
	there_are(100, 0);
	for (int i = 0; i < 100; i++)
		CHECK_INT(ask(2, AF_NETLINK), 0);
	CHECK_INT(ask(2, AF_NETLINK), ENOBUFS);
	there_are(99, 0);
	CHECK_INT(ask(2, AF_PACKET), ENOBUFS);        /* it may have rings as well */
	CHECK_INT(ask(2, AF_NETLINK), 0);
}

TEST(threads_that_have_not_run_since_their_grant_count)
{
	room_for_100();
	for (int tid = 2; tid < 102; tid++) {
		thread_is(tid, 'R');
		CHECK_INT(ask(tid, AF_NETLINK), 0);
	}
	thread_is(102, 'R');
	CHECK_INT(ask(102, AF_NETLINK), ENOBUFS);
	thread_is(50, 'S');
	CHECK_INT(ask(102, AF_NETLINK), 0);
	CHECK_INT(ask(103, AF_NETLINK), ENOBUFS);
	REQUIRE(unlinkat(proc, "51/stat", 0) == 0);   /* it has ended */
	CHECK_INT(ask(103, AF_NETLINK), 0);
}

TEST(dead_connections_count_only_as_far_as_raw_sockets_were_made)
{
	room_for_100();
	there_are(0, 10000);
	for (int i = 0; i < 300; i++)
		CHECK_INT(ask(2, AF_NETLINK), 0);
	for (int i = 0; i < 100; i++)
		CHECK_INT(ask(2, AF_INET), 0);
	CHECK_INT(ask(2, AF_INET), ENOBUFS);
	there_are(0, 99);
	CHECK_INT(ask(2, AF_INET), 0);
}

TEST(what_cannot_be_counted_is_refused)
{
	proc = open(test_dir(), O_PATH | O_DIRECTORY);
	CHECK_INT(ask(2, AF_NETLINK), ENOBUFS);
	room_for_100();
	CHECK_INT(ask(2, AF_TIPC), EAFNOSUPPORT);
	CHECK_INT(sockets_grant(&k, &(struct seccomp_call){ .family = AF_NETLINK, .protocol = NETLINK_USERSOCK }), EPROTONOSUPPORT);
}
