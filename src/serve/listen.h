/* The sockets that serve hands to its roles. */
#ifndef ROLE_LISTEN_H
#define ROLE_LISTEN_H

#include "base/err.h"

/* `text`: "HOST:PORT", the host may be a name or empty; "" is off. Blocks on the resolver. Returns a socket, -2 when off, -1; errors name the flag. */
int listen_tcp(const char *flag, const char *text, struct err *e);

int listen_udp(const char *flag, int tcp, const char *text, struct err *e); /* at the address of `tcp`, which is `text` */

int listen_unix(int run, struct err *e);              /* docker.sock in that directory, root's alone */

/* A UDP socket that can only receive, at the address of the TCP socket `peer`, which is `text`. */
int listen_heartbeats(int peer, const char *text, struct err *e);

#endif
