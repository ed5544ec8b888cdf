#include "role/arp.h"

#include "base/log.h"
#include "ipc/spawn.h"
#include "overlay/arp_reader.h"
#include "role/confine.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#define PACKETS_MAX 8192 /* for one reply, so that a flood holds nobody up */

static int start(int argc, char **argv, struct err *e)
{
	static const char *const calls[] = { "read",    "write",      "recvfrom", "munmap",
		                             "madvise", "exit_group", NULL };
	unsigned uid = argc == 2 ? (unsigned)strtoul(argv[1], NULL, 10) : 0;

	if (!uid || spawn_fd("channel", 0) < 0)
		return err_set(e, EINVAL, "the ARP reader is started by triton serve");
	return confine(&(struct sandbox){ .syscalls = calls }, uid, "", e);
}

int role_arp(int argc, char **argv)
{
	int packets = spawn_fd("packets", 0), channel = spawn_fd("channel", 0);
	struct arp_event events[ARP_EVENTS_MAX];
	struct err e;
	char request;

	log_open("arp", 2, LOG_INFO);
	if (start(argc, argv, &e)) {
		log_failed("the ARP reader cannot start", &e);
		return 1;
	}
	while (read(channel, &request, 1) == 1) {
		size_t n = 0;

		for (int i = 0;
		     i < PACKETS_MAX && n < ARP_EVENTS_MAX && arp_receive(packets, &events[n]); i++)
			n += events[n].kind != ARP_OTHER;
		if (write(channel, events, n * sizeof *events) < 0)
			break;
	}
	_exit(0);
}
