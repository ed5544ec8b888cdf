/* Applies block-outgoing to the requests that a node makes for a tenant. The kernel's rules see
 * only the connections of containers, and a closed destination may well have a public address. */
#ifndef IMAGE_ADDRESS_FILTER_H
#define IMAGE_ADDRESS_FILTER_H

#include "model/outgoing.h"

/* It is copied. It belongs to the process, and is set before that has threads. */
void address_filter_set(const struct outgoing_filter *filter);
const struct outgoing_filter *address_filter(void); /* valid until it is set again */
/* Grows with each change; 0 until a filter is set. */
int64_t address_filter_version(void);

/* Takes the closed ones out of a result of address_find(). EACCES if none is left. */
int address_filter_apply(struct arena *a, struct str host, int port, bool udp,
                         struct str *addresses, struct err *e);

#endif
