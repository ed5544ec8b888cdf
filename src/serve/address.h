/* Which of the machine's addresses a node advertises when its flags say 0.0.0.0. The first start
 * chooses, and <data>/address keeps the choice as "ADDRESS LINK". A node of an older release has no
 * such file, and keeps its first address. Nothing here sends a packet. */
#ifndef SERVE_ADDRESS_H
#define SERVE_ADDRESS_H

#include "base/arena.h"
#include "base/err.h"
#include "base/ip.h"

struct home {
	struct ip ip; /* family 0: none was chosen */
	char link[16];
};

/* By the route to `peer`, or else by the default route. IPv6 only if there is no IPv4. */
struct home home_choose(struct ip peer);

/* That address if the machine has it, or else another one of that link, or else family 0. */
struct ip home_address(const struct home *h);

struct home home_load(int data_dir);
int home_store(int data_dir, const struct home *h, struct err *e);

#endif
