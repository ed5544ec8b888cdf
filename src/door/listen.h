/* The door's ports, and the agent's own sockets. */
#ifndef DOOR_LISTEN_H
#define DOOR_LISTEN_H

#include "door/protocol.h"

#include <sys/socket.h>

/* Listens on 80 and 443 of every address of this network namespace; on neither after an error. */
int door_listen(int listeners[DOOR_LISTENERS], struct err *e);

/* Closing a socket resets the connections in its queue. So a door first pauses its sockets, which
 * then drop each SYN, and gives the handshakes under way this long to reach HAProxy. */
#define DOOR_HANDSHAKE_MS 500

/* These three act on the sockets, and so for every process that holds them. */
void door_listen_pause(const int listeners[DOOR_LISTENERS]);
bool door_listen_resume(const int listeners[DOOR_LISTENERS]); /* false: they have been shut */
bool door_listen_shut(const int listeners[DOOR_LISTENERS]);   /* false: connections still wait */

/* The agent's sockets are abstract, so the node finds them in the door's network namespace. */
int door_socket_listen(const char *name, int type, struct err *e);
int door_socket_connect(int fd, const char *name); /* -1 with errno */
/* Returns a connection on which nothing blocks for long, or -1. `from_node` refuses the door's own
 * processes. */
int door_socket_accept(int listener, bool from_node);

#endif
