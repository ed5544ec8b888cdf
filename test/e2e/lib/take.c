/* Takes up from inside a container what the kernel counts for the whole machine, and holds it. Built static by 58-counts.sh; not part of the
 * product.
 *
 *   take KIND N      says "ready" and how many it got; the kinds are in the table below */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/if_packet.h>
#include <linux/netlink.h>
#include <mqueue.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static int aio(int i)       { unsigned long ctx = 0; (void)i; return (int)syscall(SYS_io_setup, 65536, &ctx); } /* at once what there is by default */
static int inotify(int i)   { (void)i; return inotify_init1(0); }
static int terminals(int i) { (void)i; return open("/dev/ptmx", O_RDWR | O_NOCTTY); }
static int signals(int i)   { (void)i; return sigqueue(getpid(), SIGRTMIN + 3, (union sigval){ 0 }); }

static int queues(int i)
{
	char name[16];

	snprintf(name, sizeof name, "/q%d", i);
	return (int)mq_open(name, O_RDWR | O_CREAT, 0600, NULL);
}

/* Below the working directory, each with a path of 50 KB: next to nothing on the disk. */
static int names(int i)
{
	char name[251];

	snprintf(name, sizeof name, "%0250d", i);
	for (int depth = 0; i == 0 && depth < 200; depth++) {
		if (mkdir(name, 0755) == 0 && chdir(name) == 0)
			continue;
		if (errno != ENAMETOOLONG || chdir("..")) /* AppArmor limits paths to 8 KiB */
			return -1;
		break;
	}
	return i ? link("first", name) : (int)write(creat("first", 0644), "12345", 5);
}

/* On the one inode of all eventfd, epoll, timerfd and signalfd descriptors of the machine. */
static int ranges(int i) { return fcntl(eventfd(0, 0), F_SETLK, &(struct flock){ .l_type = F_RDLCK, .l_start = 2 * i, .l_len = 1 }); }
static int flocks(int i) { (void)i; return flock(eventfd(0, 0), LOCK_SH | LOCK_NB); }

static int figures(int i)                             /* on a file that the node reads */
{
	static int fd;

	if (i == 0 && (fd = open("/sys/fs/cgroup/memory.stat", O_RDONLY)) < 0)
		fd = open("/sys/fs/cgroup/memory/memory.stat", O_RDONLY);
	return fcntl(fd, F_SETLK, &(struct flock){ .l_type = F_RDLCK, .l_start = 2 * (1000000 - i), .l_len = 1 });
}

/* --- the kernel's memory: each is a socket that holds as much as it can --- */

static char junk[60000];

static int roomy(int family, int type, int protocol)
{
	int s = socket(family, type | SOCK_NONBLOCK, protocol), most = 4 << 20;

	setsockopt(s, SOL_SOCKET, SO_RCVBUF, &most, sizeof most);
	setsockopt(s, SOL_SOCKET, SO_SNDBUF, &most, sizeof most);
	return s;
}

static struct sockaddr_in loopback(int i)             /* an address for each, so that nobody shares another's packets */
{
	return (struct sockaddr_in){ .sin_family = AF_INET, .sin_port = htons(9), .sin_addr = { htonl(INADDR_LOOPBACK + 1 + (unsigned)i) } };
}

static int flood(int s, const void *to, socklen_t size)
{
	int room = 0;

	getsockopt(s, SOL_SOCKET, SO_RCVBUF, &room, &(socklen_t){ sizeof room });
	for (; room > 0; room -= (int)sizeof junk)
		sendto(s, junk, sizeof junk, 0, to, size);
	return s;
}

static int unfinished(int i)                          /* a datagram that waits for its end */
{
	struct sockaddr_in to = loopback(i);

	return (int)sendto(socket(AF_INET, SOCK_DGRAM, 0), junk, sizeof junk, MSG_MORE, (struct sockaddr *)&to, sizeof to);
}

static int locks(int i)                               /* few on each file: the kernel walks them all for the next */
{
	static int fd;

	if (i % 50 == 0)
		fd = memfd_create("locked", 0);
	return fcntl(fd, F_SETLK, &(struct flock){ .l_type = F_RDLCK, .l_start = 2 * (i % 50), .l_len = 1 });
}

static int rings(int i)                               /* each larger than the last: 1 MiB, 2 MiB... */
{
	struct tpacket_req ring = { .tp_block_size = 1 << 20, .tp_block_nr = (unsigned)i + 1, .tp_frame_size = 1 << 20, .tp_frame_nr = (unsigned)i + 1 };

	return setsockopt(socket(AF_PACKET, SOCK_RAW, 0), SOL_PACKET, i % 2 ? PACKET_TX_RING : PACKET_RX_RING, &ring, sizeof ring);
}

static int netlink(int i)                             /* the kernel's refusal quotes the request */
{
	(void)i;
	memcpy(junk, &(struct nlmsghdr){ .nlmsg_len = sizeof junk, .nlmsg_type = 0x7fff, .nlmsg_flags = NLM_F_REQUEST }, sizeof(struct nlmsghdr));
	return flood(roomy(AF_NETLINK, SOCK_RAW, NETLINK_ROUTE), NULL, 0);
}

static int to_itself(int i, int type, int protocol)
{
	struct sockaddr_in at = loopback(i);
	int s = roomy(AF_INET, type, protocol);

	return bind(s, (struct sockaddr *)&at, sizeof at) ? -1 : flood(s, &at, sizeof at);
}

static int raw(int i)   { return to_itself(i, SOCK_RAW, 253); }
static int udp(int i)   { return to_itself(i, SOCK_DGRAM, 0); }
static int pings(int i) { junk[0] = 8; return to_itself(i, SOCK_DGRAM, IPPROTO_ICMP); } /* echo requests */

static int packets(int i)
{
	struct sockaddr_ll at = { .sll_family = AF_PACKET, .sll_protocol = htons((uint16_t)(0x9000 + i)), .sll_ifindex = 1, .sll_halen = 6 };
	int s = roomy(AF_PACKET, SOCK_DGRAM, 0);

	return bind(s, (struct sockaddr *)&at, sizeof at) ? -1 : flood(s, &at, sizeof at);
}

static int tcp(int i)
{
	struct sockaddr_in at = loopback(i);
	int listener = roomy(AF_INET, SOCK_STREAM, 0), s = roomy(AF_INET, SOCK_STREAM, 0);

	if (bind(listener, (struct sockaddr *)&at, sizeof at) || listen(listener, 1))
		return -1;
	connect(s, (struct sockaddr *)&at, sizeof at);
	return accept(listener, NULL, NULL) < 0 ? -1 : flood(s, NULL, 0);
}

static int hidden(int i)                              /* in none of the kernel's lists then */
{
	int s = raw(i);

	return s < 0 ? -1 : connect(s, &(struct sockaddr){ .sa_family = AF_UNSPEC }, sizeof(struct sockaddr));
}

static int closed(int i)  { (void)i; return close(socket(AF_NETLINK, SOCK_RAW, NETLINK_ROUTE)); }
static int family(int i)  { (void)i; return socket(AF_XDP, SOCK_RAW, 0); }
static int between(int i) { (void)i; return socket(AF_NETLINK, SOCK_RAW, NETLINK_USERSOCK); }

static const struct { const char *name; int (*one)(int i); } kinds[] = {
	{ "aio", aio }, { "inotify", inotify }, { "terminals", terminals }, { "queues", queues }, { "signals", signals }, { "names", names },
	{ "rings", rings }, { "netlink", netlink }, { "raw", raw }, { "udp", udp }, { "pings", pings }, { "packets", packets }, { "tcp", tcp },
	{ "hidden", hidden }, { "closed", closed }, { "family", family }, { "between", between }, { "ranges", ranges }, { "flocks", flocks },
	{ "figures", figures }, { "unfinished", unfinished }, { "locks", locks },
};

int main(int argc, char **argv)
{
	int want = argc == 3 ? atoi(argv[2]) : 0, got = 0;
	struct rlimit files;
	sigset_t all;

	getrlimit(RLIMIT_NOFILE, &files);
	files.rlim_cur = files.rlim_max;
	setrlimit(RLIMIT_NOFILE, &files);
	sigfillset(&all);
	sigprocmask(SIG_BLOCK, &all, NULL);
	for (size_t k = 0; k < sizeof kinds / sizeof *kinds; k++)
		while (want && strcmp(argv[1], kinds[k].name) == 0 && got < want && kinds[k].one(got) >= 0)
			got++;
	printf("ready\n%d\n", got);
	fflush(stdout);
	for (;;)
		pause();
}
