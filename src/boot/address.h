/* Puts a lease into effect: address, MTU, routes and resolver. */
#ifndef BOOT_ADDRESS_H
#define BOOT_ADDRESS_H

#include "boot/conf.h"
#include "boot/lease.h"

/* Takes the address off the link that had it. The settings go before the lease. */
int address_apply(struct arena *a, const struct conf *c, struct lease l, struct err *e);
int address_withdraw(struct arena *a, struct err *e);

/* Makes the port and the network in use those that the next boot prefers, once the node is
 * installed. */
void address_remember(struct arena *a);
bool address_was_on(struct arena *a, const char *link);

/* A port that cannot take it only causes a warning. */
void address_set_mtu(struct arena *a, const char *link, const char *mtu);

/* Follows DHCP's lease, and returns only with an error. The caller's process group must then
 * end, which stops the clients. */
int dhcp_run(struct arena *a, const struct conf *c, struct strs links, struct err *e);

#endif
