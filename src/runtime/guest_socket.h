/* Guest sockets: unix sockets in a container that the api role answers. The socket that a
 * connection arrives on tells which container is asking.
 *
 * A bind mount pins the socket's inode, so the listener must live as long as the container. The
 * shim therefore holds it, and lends it to each new api role over a socket pair (the link) that the
 * node sets up. While no api role runs, connections wait in the backlog.
 *
 * To add a service, give the spec a MOUNT_SOCKET with its name as the source in spec_make(), and
 * add the name to the table in role/guest_sockets.c. */
#ifndef RUNTIME_GUEST_SOCKET_H
#define RUNTIME_GUEST_SOCKET_H

#include "runtime/runtime.h"

#define GUEST_SOCKETS_MAX 4 /* services of one container */

struct guest_sockets {
	struct {
		struct str service;
		int fd;
	} v[GUEST_SOCKETS_MAX];
	size_t n;
	int link; /* -1: not lent */
};

/* The socket of `service` as a detached mount with the ids of `userns`. Its listener is added to
 * `*all`, which is allocated if it is NULL. */
int guest_socket_mount(struct runtime *rt, struct arena *a, struct str id, struct str service,
                       int userns, struct guest_sockets **all, struct err *e);

/* Sends one message per listener, with the service's name. Takes `link` and closes the previous
 * one, which ends that loan. */
int guest_sockets_lend(struct guest_sockets *all, int link, struct err *e);

#endif
