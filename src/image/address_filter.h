/* Where the requests that a node makes for an account may go. The kernel's rules see only the
 * connections of containers, and a closed destination may well have a public address. */
#ifndef IMAGE_ADDRESS_FILTER_H
#define IMAGE_ADDRESS_FILTER_H

#include "image/address.h"
#include "model/network/outgoing.h"

/* It is copied. It belongs to the process, and is set before that has threads. */
void address_filter_set(const struct outgoing_filter *filter);
const struct outgoing_filter *address_filter(void); /* valid until it is set again */
/* Grows with each change; 0 until a filter is set. */
int64_t address_filter_version(void);

struct address_scope {
	enum address_class most; /* as for address_find() */
	bool own;                /* likewise */
	bool is_filtered; /* the filter holds, and a private address must be among its exceptions */
	const struct localhost *localhost; /* set: loopback stands for these ports and no others */
};

/* address_find() for a connection to `port`. EACCES if the scope has none of the addresses. */
int address_choose(struct arena *a, const struct address_scope *scope, struct str host, int port,
                   bool udp, struct str *addresses, enum address_class *found, struct err *e);

#endif
